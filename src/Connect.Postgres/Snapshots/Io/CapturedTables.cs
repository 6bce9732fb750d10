using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Checks.Io;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Publications.Io;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Tables;
using Millrace.Connect.Postgres.Tables.Io;
using Npgsql;

namespace Millrace.Connect.Postgres.Snapshots.Io;

/// <summary>Finds the captured tables that a signal or command names, and publishes those that it adds.</summary>
internal sealed class CapturedTables(NpgsqlConnection sql, ConnectorConfig config, TableFilter filter)
{
    /// <summary>
    /// Returns the captured tables that the expressions match, in expression order. An expression without a match is
    /// returned as is. A parent resolves to its partitions or children, and a partition without its own topic to its
    /// root.
    /// </summary>
    public async Task<IReadOnlyList<string>> MatchAsync(
        IReadOnlyList<string> expressions, CancellationToken cancellation)
    {
        var all = await TablesAsync(cancellation);
        var captured = filter.Captured(all);
        var found = new List<string>();
        foreach (var expression in expressions)
        {
            var matches = Related(captured, all.FindAll(t => Signal.Matches(expression, t.FullName)));
            found.AddRange(matches.Count > 0 ? matches.Select(t => t.FullName) : [expression]);
        }
        return [.. found.Distinct()];
    }

    /// <summary>Returns the error for the first expression that matches no captured table; null if all match.</summary>
    public async Task<UnreadableTableException?> FindUnknownAsync(
        IReadOnlyList<string> expressions, CancellationToken cancellation)
    {
        var all = await TablesAsync(cancellation);
        var captured = filter.Captured(all);
        foreach (var expression in expressions)
        {
            var matches = all.FindAll(t => Signal.Matches(expression, t.FullName));
            if (Related(captured, matches).Count == 0)
                return matches is not [{ FullName: var name }, ..] ? NoTable(expression) : new UnreadableTableException(
                    "UNKNOWN_SCHEMA", $"connector {config.Name} does not capture {name}",
                    $"run 'millrace cdc add {config.Name} {name}' to capture it with its existing rows");
        }
        return null;
    }

    /// <summary>Publishes more tables and adds them to the filter.</summary>
    /// <returns>The tables that get topics, and the names added to the filter.</returns>
    public async Task<(IReadOnlyList<TableDescription> Tables, IReadOnlyList<string> Names)> AddAsync(
        IReadOnlyList<string> names, CancellationToken cancellation)
    {
        var all = await new Catalog(sql).TablesAsync(null, cancellation);
        var named = all.FindAll(t => names.Contains(t.FullName));
        if (names.Except(named.Select(t => t.FullName)).FirstOrDefault() is { } unknown)
            throw NoTable(unknown);
        var tables = Related([.. all.Where(t => filter.ViaRoot ? !t.IsPartition : t.Kind == 'r')], named);
        await new TableSelection(sql, config, filter).PublishAsync(all, tables, isRequested: true, cancellation);
        var chosen = tables.Concat(filter.ViaRoot ? [] : named).Select(t => t.FullName).Distinct().ToList();
        chosen.ForEach(filter.Add);
        return (tables, chosen);
    }

    /// <summary>Returns the ID that the next transaction will get.</summary>
    public static async Task<uint> NextTransactionAsync(NpgsqlConnection sql, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand($"SELECT {TransactionSnapshot.Sql}", sql);
        var text = (string?)await command.ExecuteScalarAsync(cancellation) ?? "";
        return TransactionSnapshot.Parse(text).Next;
    }

    /// <summary>Returns the tables with topics that hold rows of the named tables.</summary>
    private static List<TableDescription> Related(IReadOnlyList<TableDescription> topics, List<TableDescription> named)
    {
        var oids = named.Select(t => t.Oid).ToHashSet();
        var roots = named.SelectMany(t => t.Ancestors).ToHashSet();
        return [.. topics.Where(
            t => oids.Contains(t.Oid) || roots.Contains(t.Oid) || t.Lineage.Any(parent => oids.Contains(parent.Oid)))];
    }

    /// <summary>
    /// Returns all tables, and takes publish_via_partition_root from the publication because the connector may not have
    /// started.
    /// </summary>
    private async Task<List<TableDescription>> TablesAsync(CancellationToken cancellation)
    {
        filter.ViaRoot = await new Publication(sql, config).ViaRootAsync(cancellation) ?? filter.ViaRoot;
        return await new Catalog(sql).NamesAsync(null, cancellation);
    }

    private UnreadableTableException NoTable(string name) => new("UNKNOWN_SCHEMA",
        $"there is no table {name} in database {config[PostgresProperties.Database]}", "name it as schema.table");
}
