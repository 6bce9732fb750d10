using Millrace.Connect.Jdbc.Migrating;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Fitting;

/// <summary>Finds each <see cref="UsersColumn"/> whose values a copy would replace.</summary>
internal sealed class TakenColumns(Database database, CopyOrder order)
{
    /// <summary>A skipped migration is not stored, nor is one of MySQL after a crash.</summary>
    private bool StoresEachMigration => database.HasTransactionalDdl && database.Settings.SkippedMigrations.Count == 0;

    /// <param name="known">What is stored of the table.</param>
    public async Task<List<Finding>> CheckAsync(WantedTable table, FollowedTable? known, CancellationToken cancellation)
    {
        var conflicts = new List<Finding>();
        if (known is not { Source.Columns.Count: > 0 } || table.Described.Creation is not { Table: var source }
            || !database.Settings.FollowsMigrations)
            return conflicts;
        var gained = source.Columns.Where(it => known.Source.Find(it.Name) is null && it.Uses is null)
            .Where(it => StoresEachMigration || IsMissed(table, it)).ToList();
        if (gained.Count == 0 || await database.DescribeAsync(table.Name, cancellation) is not { } existing)
            return conflicts;
        var former = Lineage.Of(source, known, order.Missed, []).Source;

        // After a rename that MySQL has not logged, a later migration stores the column's former name again.
        var renamedUnlogged = source.Columns.Zip(known.Source.Columns, (now, stored) => (now, stored))
            .Where(it => source.Id is null && source.Find(it.stored.Name) is null && IsAbsent(it.stored.Name))
            .Select(it => it.now.Name);
        var names = gained.Where(it => !IsRenamedAlready(it)).Select(it => it.Name).Except(renamedUnlogged);
        foreach (var column in await UsersColumn.ReadAsync(database, existing, names, cancellation))
        {
            if (!MayBeOfInterruptedCopy(table, column) && await column.CheckAsync(cancellation) is { } conflict)
                conflicts.Add(conflict);
        }
        return conflicts;

        bool IsRenamedAlready(ColumnDefinition column) => former.Find(column.Id)?.Name is { } old
            && (source.Find(old) is not null || old.Equals(column.Name, StringComparison.OrdinalIgnoreCase)
                || IsAbsent(old));

        bool IsAbsent(string column) => existing.Columns.All(it => it.Name != database.Folded(column));
    }

    private bool IsMissed(WantedTable table, ColumnDefinition column) => order.Missed.Any(migration =>
        migration is { Before: { } before, After: { } after } && after.FullName == table.FullName
        && before.Find(table.SourceNameOf(column)) is null && after.Find(table.SourceNameOf(column)) is not null);

    /// <summary>MySQL commits a new column, with the values that it gives the rows, before that is stored.</summary>
    private bool MayBeOfInterruptedCopy(WantedTable table, UsersColumn column) =>
        !database.HasTransactionalDdl && !column.HasConstantDefault && FillsRows(column.Definition)
        && FillsRows(table.Definition?.Find(column.Definition.Name));

    private static bool FillsRows(ColumnDefinition? column) => column is { NotNull: true } or { Default: not null };
}
