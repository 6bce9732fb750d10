using Millrace.Connect;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Pseudonyms;

/// <summary>
/// Rules go by names, so this remembers the hidden columns by their ids, and refuses a table in which one of them has
/// lost its rule. Owned by one task.
/// </summary>
internal sealed class PseudonymGuard(PseudonymRules rules, string pipeline)
{
    /// <summary>The tables with hidden columns. Dropped ones stay, since a copy may outlive its original.</summary>
    public List<TableDefinition> Known { get; } = [];

    /// <summary>Returns null, and remembers the table, if the target may get the migration.</summary>
    public TableRefusedException? Check(Migration migration)
    {
        if (migration.After is not { } table)
            return null;
        var escapes = migration.Before is { } before ? rules.EscapesOf(before, table) : CopiesIn(table);
        return Check(table, escapes.Concat(rules.ObstaclesOf(table)));
    }

    /// <exception cref="TableRefusedException">A table of the copy needs the user.</exception>
    public void Require(CopyOrder order)
    {
        var isFirst = Known.Count == 0 || order.ContinuesFirstCopy;
        var missed = order.Missed.ToLookup(migration => migration.Table.Id);
        foreach (var described in order.Tables)
        {
            var names = described.Table.Names;
            var table = described.Creation?.Table ?? new TableDefinition(names.Schema, names.Name, [], []);
            var versions = missed[table.Id].SelectMany(it => new[] { it.Before, it.After }).OfType<TableDefinition>();
            var problems = rules.ObstaclesOf(described).Concat(versions.SelectMany(it => rules.EscapesOf(it, table)));
            if (missed[table.Id].Any(it => it.Before is null) || (!isFirst && IsNew(names.FullName)))
                problems = problems.Concat(CopiesIn(table));

            // Such a table also gets the changes before the view, under the names of their time.
            if (order.Of(names.FullName).KeepsExtraRows || order.Of(names.FullName).MayHaveUsersRows)
                problems = problems.Concat(versions.SelectMany(EscapesIn));
            if (Check(table, problems) is { } refusal)
                throw refusal;
        }

        bool IsNew(string table) => order.Incomplete.Contains(table) && order.Foreign.Contains(table);
    }

    private IEnumerable<string> CopiesIn(TableDefinition table) => Known.SelectMany(it => rules.CopiesOf(it, table));

    private IEnumerable<string> EscapesIn(TableDefinition table) =>
        Known.Where(it => it.Id is not null && it.Id == table.Id).SelectMany(it => rules.EscapesOf(it, table));

    private TableRefusedException? Check(TableDefinition table, IEnumerable<string> problems)
    {
        var earlier = Known.Find(it => it.Id == table.Id) ?? Known.FindLast(it => it.FullName == table.FullName);
        var same = earlier?.Id == table.Id ? earlier : null;
        if (NewColumns.StopsOf(rules, same, table, pipeline).FirstOrDefault() is { } stop)
            return new TableRefusedException(table.FullName, stop.Problem) { Remedy = stop.Remedy };
        var heirs = earlier is null ? [] : rules.HeirsOf(earlier, table);
        if (EscapesIn(table).Concat(heirs).Concat(problems).FirstOrDefault() is { } problem)
            return new TableRefusedException(table.FullName, problem)
            {
                Remedy = $"{PseudonymLimits.Fix}. For the last, run "
                    + Remedy.Alter(pipeline, "--exclude", CommandOption.PatternOf(table.ListedName)),
            };
        Known.RemoveAll(it => it.Id == table.Id);

        // Some migrations do not say what a generated column is computed from.
        var columns = table.Columns.Select(it => new ColumnDefinition(it.Id, it.Name, "")
        {
            Uses = it.Uses ?? (it.Generated is null ? null : earlier?.Find(it.Id)?.Uses),
        });
        if (rules.HidesAny(table))
            Known.Add(new TableDefinition(table.Schema, table.Name, [.. columns], []) { Id = table.Id });
        return null;
    }
}
