using System.Data.Common;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Ddl;
using Millrace.Connect.Jdbc.Migrating;
using Millrace.Connect.Jdbc.Postgres.Ddl;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;
using MySqlConnector;

namespace Millrace.Connect.Jdbc.Fitting;

/// <summary>Makes tables in PostgreSQL, MySQL or MariaDB ready for the rows of a copy. Single use.</summary>
/// <param name="all">All tables that the pipeline follows or copies.</param>
/// <param name="found">The target's tables before the first change.</param>
internal sealed class DefinedTables(Database database, SchemaEditor editor, FollowedTables followed,
    IEnumerable<TableDifference> all, Dictionary<TableName, TableDefinition> found)
{
    private readonly TargetDefinitions _catalog = new(database);
    private HashSet<string>? _objects;

    /// <param name="known">What is stored of the table.</param>
    public async Task PrepareAsync(TableDifference table, FollowedTable? known, CancellationToken cancellation)
    {
        var present = found.GetValueOrDefault(table.Name);
        if (present is null)
        {
            // Sequences share the table's commit. Other objects stay also if the table is refused.
            var early = table.Table.EarlyPrerequisites;
            if (!early.All(IsSequence))
                await PrepareObjectsAsync(table, early, cancellation);
            var schema = await _catalog.SchemaCreationAsync(database.Settings.Tenancy.TargetSchema, cancellation);
            var sequences = await MissingAsync(table, early, cancellation);
            await editor.AtomicallyAsync(async () =>
            {
                await RunAsync(table, [.. schema, .. sequences], cancellation);
                await CreateAsync(table, cancellation);
            }, cancellation);
        }
        await PrepareObjectsAsync(table, table.Table.Prerequisites, cancellation);
        if (present is null)
            return;
        var isAsStored = FollowedTables.Encode(known) == FollowedTables.Encode(table.Followed(present));
        if (isAsStored && table.Wanted.Ancestors is null && table.Steps(table.Shape(present)).Count == 0)
            return;
        try
        {
            await editor.AtomicallyAsync(() => AlterAsync(table, cancellation), cancellation);
        }
        catch (TableRefusedException e) when (e.InnerException is DbException cause && IsAboutRows(cause))
        {
            var isUndone = database.IsHeld || await database.AbortAsync(cancellation);
            var only = present.HasChildren ? "ONLY " : "";
            var delete = new MigrationStep($"DELETE FROM {only}{database.Dialect.Quote(table.Name)}")
            {
                Drops = "the old rows, which do not fit the new definition and are copied again",
                NeedsSourceRows = true,
                OwnColumns = table.OwnColumns(present),
            };
            await editor.AtomicallyAsync(async () =>
            {
                await RunAsync(table, [delete], cancellation);
                await (isUndone ? AlterAsync(table, cancellation) : ShapeAsync(table, cancellation));
            }, cancellation);
        }
        var (renames, isNew) = (table.Renames(present), known is null && table.Table.MayBeUsers);
        var lost = present.AllParts.ExceptBy(renames.Table.AllParts.Select(part => part.Id), part => part.Id)
            .Where(part => !table.Parts.IsOurs(part) && part.Role != PartRole.PrimaryKey).Select(part => part.Sql);
        editor.ReportDisplaced(table.Table, lost.Concat(table.Displaced(table.Shape(renames.Table), isNew)));
    }

    /// <summary>
    /// A type without a cast is refused only because of the rows: an empty table takes the step's fallback. MySQL has
    /// no class of states for a cut or wrong value, or for a row without a partition.
    /// </summary>
    private static bool IsAboutRows(DbException refusal) =>
        refusal.SqlState is ['2', '2' or '3', ..] or Npgsql.PostgresErrorCodes.CannotCoerce
        || refusal is MySqlException { Number: 1265 or 1366 or 1526 };

    private static bool IsSequence(string sql) => sql.StartsWith("CREATE SEQUENCE ", StringComparison.Ordinal);

    private Task RunAsync(TableDifference table, List<MigrationStep> steps, CancellationToken cancellation) =>
        editor.RunAsync(table.Table.FullName, table.Name, steps, cancellation);

    private async Task PrepareObjectsAsync(
        TableDifference table, IReadOnlyList<string> statements, CancellationToken cancellation)
    {
        if (await MissingAsync(table, statements, cancellation) is [_, ..] missing)
            await editor.AtomicallyAsync(() => RunAsync(table, missing, cancellation), cancellation);
    }

    /// <summary>Returns each statement for an object that the target lacks only once.</summary>
    private async Task<List<MigrationStep>> MissingAsync(
        TableDifference table, IReadOnlyList<string> statements, CancellationToken cancellation)
    {
        if (statements.Count == 0)
            return [];
        _objects ??= await _catalog.ObjectsAsync(cancellation);
        return [.. statements.Where(_objects.Add).Select(sql => SourceCode.Prerequisite(sql, table.Wanted))];
    }

    private async Task CreateAsync(TableDifference table, CancellationToken cancellation)
    {
        var creation = table.Creation();
        await RunAsync(table, table.Steps(creation), cancellation);
        await followed.WriteAsync(table.Name, table.Followed(creation.Table), cancellation);
    }

    private async Task AlterAsync(TableDifference table, CancellationToken cancellation)
    {
        // It may have been a partition of a table that was altered before it.
        var present = await _catalog.FindAsync(table.Name, cancellation);
        if (present is not null && !table.NeedsNewTable(present))
        {
            var renamed = await ChangeAsync(table, present, table.Renames, cancellation);
            if (renamed.Columns.Count < present.Columns.Count)
                await RestoreSequencesAsync(table, cancellation);
            await ShapeAsync(table, cancellation);
            return;
        }
        if (present is not null)
            await RunAsync(table, table.Steps(new Migration(database.Dialect.Product, present, null)), cancellation);
        await RestoreSequencesAsync(table, cancellation);
        await CreateAsync(table, cancellation);
    }

    /// <summary>A dropped column takes its sequence along, which the column that replaces it may call.</summary>
    private Task RestoreSequencesAsync(TableDifference table, CancellationToken cancellation) => RunAsync(table,
        [.. table.Table.Prerequisites.Where(IsSequence)
            .Select(sql => new MigrationStep(sql) { IsOptional = true })], cancellation);

    private async Task ShapeAsync(TableDifference table, CancellationToken cancellation)
    {
        var shaped = await ChangeAsync(table, await ReadAsync(table, cancellation), table.Shape, cancellation);
        await followed.WriteAsync(table.Name, table.Followed(shaped), cancellation);
    }

    private async Task<TableDefinition> ChangeAsync(TableDifference table, TableDefinition present,
        Func<TableDefinition, Migration> change, CancellationToken cancellation)
    {
        var migration = change(present);
        if (TableDifference.Disturbed(migration) is { Count: > 0 } columns)
        {
            await editor.RequireConsentAsync(table.Table.FullName, table.Name, table.Steps(migration), cancellation);
            await UnlinkAsync(table, columns, cancellation);
            migration = change(await ReadAsync(table, cancellation));
        }
        await RunAsync(table, table.Steps(migration), cancellation);
        return migration.Table;
    }

    /// <summary>Drops the foreign keys from and to some columns. The copy's end adds them again.</summary>
    private async Task UnlinkAsync(TableDifference table, HashSet<string> columns, CancellationToken cancellation)
    {
        foreach (var other in all.Where(
            it => it == table || found.GetValueOrDefault(it.Name)?.AllParts.Any(Refers) == true))
        {
            var present = await ReadAsync(other, cancellation);
            var unlinking = other.Unlinking(present, key => (Refers(key) && columns.Overlaps(key.Parent?.Columns ?? []))
                || (other == table && columns.Overlaps(present.NamesOf(key.Columns))));
            await RunAsync(other, other.Steps(unlinking), cancellation);
        }

        bool Refers(PartDefinition key) => key.Parent?.Name == table.Name.Name;
    }

    private async Task<TableDefinition> ReadAsync(TableDifference table, CancellationToken cancellation) =>
        await _catalog.FindAsync(table.Name, cancellation)
        ?? throw new IOException($"table {table.Name} was removed from the target while it was altered");
}
