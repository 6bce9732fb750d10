using Millrace.Connect.Cdc.Migrations;
using Millrace.Connect.Config;
using Millrace.Connect.Migrations;
using Millrace.Connect.Postgres.Tables;
using Millrace.Schemas.Tables;
using Npgsql;

namespace Millrace.Connect.Postgres.Migrations.Io;

/// <summary>Describes tables for a copy, in the open transaction of its view.</summary>
internal sealed class TableCreations(NpgsqlConnection sql, TableFilter filter, ConnectorConfig config)
{
    private readonly Definitions _catalog = new(sql, filter);

    /// <summary>Returns each table's difference from nothing.</summary>
    public async Task<Dictionary<uint, Migration>> ReadAsync(uint[] oids, CancellationToken cancellation)
    {
        await _catalog.QueryAsync($"SAVEPOINT definitions; {PostgresDefinitions.Session}", cancellation);
        var tables = await _catalog.ReadAsync(oids, ColumnDetails.ForDdl, cancellation);
        var obstacles = await _catalog.ObstaclesAsync(oids, cancellation);
        var objects = await _catalog.ObjectsAsync(cancellation);
        await _catalog.QueryAsync("ROLLBACK TO definitions; RELEASE definitions", cancellation);
        var hidden = new HiddenColumns(config, TableStep.AliasesOf);
        return tables.ToDictionary(table => table.Key, table =>
            new Migration(TableStep.Product, null, hidden.Apply(AsNew(table.Value)))
            {
                Prerequisites = objects.StatementsFor(table.Value),
                Dependents = objects.DependentsOf(table.Value),
                NeededTables = objects.CountTablesFor(table.Value) is > 0 and var count ? count : null,
                Problem = obstacles.GetValueOrDefault(table.Key),
            });
    }

    /// <summary>Whether the capture has published just the definitions that the view has.</summary>
    /// <param name="state">The capture's state at the view's position.</param>
    /// <param name="tables">Full names; null for all.</param>
    public async Task<bool> AgreesAsync(
        string? state, IReadOnlyCollection<string>? tables, CancellationToken cancellation)
    {
        if (state is null || TrackedTables.Parse(System.Text.Encoding.UTF8.GetBytes(state))?.Tables is not { } known)
            return !config[MigrationProperties.Provide];
        var names = tables?.ToHashSet();
        uint[] oids = [.. (await _catalog.CapturedAsync(null, cancellation))
            .Where(table => names?.Contains(table.FullName) != false).Select(table => table.Oid)];
        if (sql.PostgreSqlVersion.Major < MigrationWatch.FirstVersion)
        {
            // Without the watch, a migration is published only with its table's next change.
            var masks = new MaskCheck(config, new HiddenColumns(config, TableStep.AliasesOf));
            masks.Remember(known.Values.Select(table => table.State));
            foreach (var (oid, table) in await _catalog.ReadAsync(oids, ColumnDetails.ForDdl, cancellation))
                masks.Require(new Migration(TableStep.Product, known.GetValueOrDefault(oid)?.State, table));
            return true;
        }
        var fingerprints = await _catalog.FingerprintsAsync(oids, cancellation);
        var published = known.Values.Where(table => names?.Contains(table.State.FullName) != false
            && config.ReaderSelection?.Selects(table.State.FullName) != false).ToList();
        return published.Count == fingerprints.Count && published.TrueForAll(
            table => !table.IsLoose && table.Fingerprint == fingerprints.GetValueOrDefault(table.Oid, ""));
    }

    private static TableDefinition AsNew(TableDefinition table) => table with
    {
        Columns = [.. table.Columns.Select(column => column with { Fill = null, IsFilled = false })],
        Parts = [.. table.AllParts.Where(part => part.Sql.Length > 0)],
    };
}
