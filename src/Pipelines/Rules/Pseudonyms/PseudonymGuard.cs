using Millrace.Connect;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Pseudonyms;

/// <summary>
/// Rules go by names, so this refuses a table in which a hidden column has lost its rule. It remembers the columns by
/// their ids if their table has one, and otherwise follows the migrations. Owned by one task.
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
        return Check(table, OriginOf([migration]), escapes.Concat(rules.ObstaclesOf(table)));
    }

    /// <exception cref="TableRefusedException">A table of the copy needs the user.</exception>
    public void Require(CopyOrder order)
    {
        var isFirst = Known.Count == 0 || order.ContinuesFirstCopy;
        foreach (var described in order.Tables)
        {
            var names = described.Table.Names;
            var table = described.Creation?.Table ?? new TableDefinition(names.Schema, names.Name, [], []);
            var missed = MissedMigrations.Of(table, order.Missed);
            var origin = OriginOf(missed);
            var versions = missed.SelectMany(it => new[] { it.Before, it.After }).OfType<TableDefinition>();
            var problems = rules.ObstaclesOf(described).Concat(versions.SelectMany(it => rules.EscapesOf(it, table)));
            if (missed.Exists(it => it.Before is null) || (!isFirst && IsNew(names.FullName)))
                problems = problems.Concat(CopiesIn(table));

            // Such a table also gets the changes before the view, under the names of their time.
            if (order.Of(names.FullName).KeepsExtraRows || order.Of(names.FullName).MayHaveUsersRows)
                problems = problems.Concat(versions.SelectMany(it => EscapesIn(it, origin)));
            if ((Check(table, origin, problems) ?? OtherFormIn(table)) is { } refusal)
                throw refusal;
        }

        bool IsNew(string table) => order.Incomplete.Contains(table) && order.Foreign.Contains(table);
    }

    /// <summary>The first of some migrations' definitions, for a table without an id; otherwise null.</summary>
    private static TableDefinition? OriginOf(List<Migration> migrations) =>
        migrations is [{ Table.Id: null } first, ..] ? first.Before ?? first.After : null;

    private static bool AreSame(TableDefinition one, TableDefinition other) =>
        one.Id == other.Id && (one.Id is not null || one.FullName == other.FullName);

    private IEnumerable<string> CopiesIn(TableDefinition table) => Known.SelectMany(it => rules.CopiesOf(it, table));

    /// <summary>The earlier definition that has a table's ids of columns; null if none is known.</summary>
    private TableDefinition? FormerOf(TableDefinition table, TableDefinition? origin) =>
        table.Id is null ? origin : Known.Find(it => it.Id == table.Id);

    private IEnumerable<string> EscapesIn(TableDefinition table, TableDefinition? origin) =>
        FormerOf(table, origin) is { } former ? rules.EscapesOf(former, table) : [];

    private TableRefusedException? OtherFormIn(TableDefinition table)
    {
        if (TextForms.OutdatedIn(rules, table).FirstOrDefault() is not (var column, { } rule))
            return null;
        return new TableRefusedException(table.FullName,
            $"{table.FullName}.{column.Name} is {column.Type}, which no command has seen. Its type decides which "
            + "values get one pseudonym")
        {
            Remedy = "run " + Remedy.Alter(pipeline, "--pseudonym", $"{rule.Column}:{rule.Action}"),
        };
    }

    /// <param name="origin">See <see cref="OriginOf"/>.</param>
    private TableRefusedException? Check(TableDefinition table, TableDefinition? origin, IEnumerable<string> problems)
    {
        var earlier = Known.Find(it => AreSame(it, origin ?? table))
            ?? Known.FindLast(it => it.FullName == table.FullName);
        if (NewColumns.StopsOf(rules, FormerOf(table, origin), table, pipeline).FirstOrDefault() is { } stop)
            return new TableRefusedException(table.FullName, stop.Problem) { Remedy = stop.Remedy };
        var heirs = earlier is null ? [] : rules.HeirsOf(earlier, table);
        if (EscapesIn(table, origin).Concat(heirs).Concat(problems).FirstOrDefault() is { } problem)
            return new TableRefusedException(table.FullName, problem)
            {
                Remedy = $"{PseudonymLimits.Fix}. For the last, run "
                    + Remedy.Alter(pipeline, "--exclude", CommandOption.PatternOf(table.ListedName)),
            };
        Known.RemoveAll(it => AreSame(it, table) || AreSame(it, origin ?? table));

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
