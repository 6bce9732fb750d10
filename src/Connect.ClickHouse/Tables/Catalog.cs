using System.Collections.Concurrent;
using Millrace.Connect.ClickHouse.Sessions;
using Millrace.Pipelines.Definitions;
using static Millrace.Connect.ClickHouse.Sessions.SqlText;

namespace Millrace.Connect.ClickHouse.Tables;

/// <summary>Reads the definitions of a database's tables. Each call asks whether one has changed. Thread-safe.
/// </summary>
internal sealed class Catalog(Session session)
{
    private readonly ConcurrentDictionary<string, Table> _known = new();

    private string InDatabase => $"database = {Literal(session.DatabaseName)}";

    public async Task<Table?> FindAsync(string name, CancellationToken cancellation)
    {
        var entries = await session.QueryAsync<TableEntry>($"""
            SELECT uuid AS id, create_table_query AS creation, engine_full AS Engine, sorting_key AS sortingKey,
                arrayStringConcat(dependencies_table, ', ') AS views,
                toBool({SqlText.Version} >= [26, 7]) AS hasAllYears
            FROM system.tables WHERE {InDatabase} AND name = {Literal(name)}
            """, cancellation);
        if (entries is not [var entry])
            return null;
        if (_known.TryGetValue(name, out var known) && known.Entry == entry)
            return known;
        var columns = await session.QueryAsync<ColumnEntry>($"""
            SELECT name, type, default_kind AS defaultKind, comment,
                toBool(is_in_sorting_key OR is_in_partition_key) AS places
            FROM system.columns WHERE {InDatabase} AND table = {Literal(name)} ORDER BY position
            """, cancellation);
        return _known[name] = new Table(name, entry, columns);
    }

    /// <summary>The tables' UUIDs by their names, which begin with a prefix.</summary>
    public async Task<Dictionary<string, string>> IdsAsync(string prefix, CancellationToken cancellation) =>
        (await session.QueryAsync<Listed>(
            $"SELECT name, uuid FROM system.tables WHERE {InDatabase} AND startsWith(name, {Literal(prefix)})",
            cancellation)).ToDictionary(table => table.Name, table => table.Uuid);

    /// <exception cref="ConnectorException">The database does not exist.</exception>
    public async Task<DatabaseEntry> DatabaseAsync(CancellationToken cancellation) =>
        (await session.QueryAsync<DatabaseEntry>(
            "SELECT engine, toBool(getSetting('cloud_mode')) AS isCloud FROM system.databases "
            + $"WHERE name = {Literal(session.DatabaseName)}", cancellation)).FirstOrDefault()
        ?? throw new ConnectorException($"ClickHouse has no database {session.DatabaseName}, or hides it from the user",
            $"run CREATE DATABASE {Quoted(session.DatabaseName)}, and check the user's grants");

    private sealed record Listed(string Name, string Uuid);
}

/// <summary>A row of system.databases.</summary>
internal sealed record DatabaseEntry(string Engine, bool IsCloud)
{
    /// <summary>Whether each DDL statement reaches all replicas.</summary>
    public bool IsReplicated => IsCloud || Engine == "Replicated";

    /// <summary>What follows the columns of a new table. ClickHouse Cloud chooses a shared engine by itself.</summary>
    public string StorageOf(string engine, IEnumerable<string> order, bool deduplicates, StoreLayout? layout = null) =>
        $"ENGINE = {(IsReplicated && !IsCloud ? "Replicated" : "")}{engine} {Layouts.ClausesOf(layout, order)} "
        + "SETTINGS allow_nullable_key = 1"
        + (IsCloud ? "" : ", fsync_after_insert = 1, fsync_part_directory = 1, min_rows_to_fsync_after_merge = 1")
        + (deduplicates && !IsReplicated ? ", non_replicated_deduplication_window = 10000" : "");
}
