using Millrace.Connect;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Changes;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Rules.Casts.Syntax;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Casts;

/// <summary>
/// Remembers the casts with which a target that derives its types has got each table. Owned by one session.
/// Invariant: a column that has values gets another cast only by a copy of its table.
/// </summary>
internal sealed class StoredCasts(CastRules rules, RuleSession session)
{
    private readonly RuleTables<TableCasts> _tables = session.State.Add<TableCasts>("column_casts");

    /// <summary>By the tables' full names. A table without casts is absent.</summary>
    public IReadOnlyDictionary<string, TableCasts> All => _tables.All;

    /// <summary>Whether a table is stored with other casts than it gets now.</summary>
    public bool IsOutdated(DescribedTable table) =>
        !CastsOf(table).HasSameColumns(StoredOf(table.Table.Names.FullName));

    /// <summary>Gives the tables of a copy their present casts.</summary>
    /// <exception cref="TableRefusedException">A table cannot have them.</exception>
    public void Begin(CopyOrder order)
    {
        foreach (var table in order.Tables)
        {
            var name = table.Table.Names.FullName;
            if (TableCasts.ProblemOf(rules, table) is { } problem)
                throw new TableRefusedException(name, problem) { Remedy = FieldCast.Possible };
            if (IsOutdated(table))
                session.Context.Withdraw(it => it.Name == CastRules.LostFinding && it.Table == name);
            Set(name, CastsOf(table));
        }
        foreach (var warning in order.Missed.SelectMany(rules.LostIn))
            session.Context.Found(warning);
    }

    /// <summary>Returns a migration with the definitions that the target has, and notes the casts after it.</summary>
    /// <param name="row">The schema of the rows after it.</param>
    /// <exception cref="TableRefusedException">Only a copy can follow it.</exception>
    public Migration Follow(Migration migration, Schema? row)
    {
        if (migration.IsDeparture || rules.Texts.Count + All.Count == 0)
            return migration;
        var former = (migration.Before ?? migration.Table).FullName;
        var (before, after) = (StoredOf(former), TableCasts.Of(rules, migration.After));
        if (migration.Before is not null && !(after.FindImpossible(row) is null && before.Survive(migration, after)))
            throw TableRefusedException.CopyFirst(former, CopyReasons.ConcernsCasts);
        _tables.Remove([former]);
        Set(migration.Table.FullName, after);
        return migration with { Before = before.Define(migration.Before), After = after.Define(migration.After) };
    }

    private TableCasts CastsOf(DescribedTable table) => TableCasts.Of(rules, table.Creation?.After);

    private TableCasts StoredOf(string table) => All.GetValueOrDefault(table) ?? TableCasts.None;

    private void Set(string table, TableCasts casts)
    {
        if (casts.Columns.Count > 0)
            _tables.Set(table, casts);
        else
            _tables.Remove([table]);
    }
}
