using System.Collections.Immutable;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Rules;
using Millrace.Pipelines.Rules.Cascades;
using Millrace.Pipelines.Rules.Modes;
using Millrace.Pipelines.Rules.Pseudonyms;

namespace Millrace.Pipelines.Control;

/// <summary>Refuses the tables of a sink that is not stored yet which could not keep their modes.</summary>
/// <param name="stored">The rules that the target has been written with.</param>
internal sealed class ModePlan(ConnectorConfig sink, ImmutableDictionary<string, TableRule> stored)
{
    public const string Impossible = RuleNeeds.ImpossibleMode;

    /// <param name="written">The full names of the tables that the target has already.</param>
    public IEnumerable<Finding> Check(List<SurveyedTable> tables, IEnumerable<string> written)
    {
        var rules = PipelineDefinition.RulesOf(sink.Given);
        var pseudonyms = PseudonymRules.Of(sink.Given);
        var mirrors = written.Where(name => stored.GetValueOrDefault(name)?.Mode is null).ToHashSet();
        var usual = Tenancy.Of(sink.Given).SourceName is null ? null : TableRule.SharedMirror;
        var cascades = new TableRules(source: null, sink.Given);
        foreach (var table in tables)
        {
            var name = table.Names.FullName;
            if (MissedCascades.OfVersions(table.Published, cascades) is { } missed)
                yield return new Finding(usual is null ? Impossible : LayoutPlan.Unfit, missed,
                    $"leave the table out with --exclude {table.Listed}. If those actions never run, give "
                    + "--ignore-cascades");
            var rule = rules.GetValueOrDefault(name) ?? new TableRule(table.Names);
            if ((rule.Mode ?? usual) is not { } mode)
                continue;
            var remove = usual is null ? "remove --mode" : "leave the table out with --exclude";
            if (rule.Where is not null)
                yield return Refusal(rule, "a row that leaves its filter would count as deleted", "remove --where");
            else if (rule.Mode is not null && mirrors.Contains(name))
                yield return Refusal(rule, "the target has it as a mirror", "leave the table out with --exclude, "
                    + "rename it in the target, and then give --include together with --mode");
            else if (stored.GetValueOrDefault(name)?.Mode is null
                && !ModeLimits.TryGetColumns(mode, pseudonyms.Apply(table.Published), out _, out var obstacle))
                yield return Refusal(rule, obstacle, $"{remove}, or such a column with --exclude-columns");
        }
    }

    private static Finding Refusal(TableRule rule, string reason, string fix) => rule.Mode is null
        ? new(LayoutPlan.Unfit, $"table {rule.Table.FullName} cannot be copied with --source-name: {reason}", fix)
        : new(Impossible, $"table {rule.Table.FullName} cannot have the mode {rule.Mode}: {reason}", fix);
}
