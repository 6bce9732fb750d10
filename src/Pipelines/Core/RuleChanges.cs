using System.Collections.Immutable;

namespace Millrace.Pipelines.Core;

/// <summary>Compares the rules that a target was written with to those of the definition. Pure.</summary>
internal static class RuleChanges
{
    /// <summary>Returns a state with these rules, in which each table whose rule has changed needs a copy.</summary>
    public static TargetState Under(this TargetState stored, ImmutableDictionary<string, TableRule> rules)
    {
        var state = stored with { Rules = rules };
        foreach (var (name, table) in stored.Tables)
        {
            var (old, now) = (stored.Rules.GetValueOrDefault(name), rules.GetValueOrDefault(name));
            if (old?.Name != now?.Name && table.Names is { } names && (table.IsOwned || table.Former is not null))
            {
                // The state may have passed over a migration that renames the table, before the rule was moved.
                var moved = stored.Rules.Values.FirstOrDefault(
                    rule => rule.Name == now?.Name && !stored.Tables.ContainsKey(rule.Table.FullName));
                var former = old ?? moved ?? new TableRule(names);
                state = state.With(name, table with { IsOwned = false, Former = [.. table.Former ?? [], former] });
            }

            if ((old?.Where, old?.Name) != (now?.Where, now?.Name) && table.Phase != TablePhase.Deselected)
                state = state.Order([name], CopyReasons.FilterChanged);
            else if (old?.Mode != now?.Mode && table.Phase != TablePhase.Deselected)
                state = state.Order([name], CopyReasons.ModeChanged);
        }

        return state;
    }
}
