using Millrace.Connect.Checks.Io;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres;
using Millrace.Connect.Postgres.Io;
using Millrace.Connect.Runtime;
using Npgsql;

namespace Millrace.Connect.Snapshots.Io;

/// <summary>The tables that the connector captures; more can be added while it streams. Owned by the task that streams.
/// </summary>
internal sealed class CapturedTables(NpgsqlConnection sql, ConnectorConfig config, TableFilter filter)
{
    /// <summary>Called before the publication is changed: what another took out of it must not go unseen.</summary>
    public Func<CancellationToken, Task> CheckPublication { get; init; } = _ => Task.CompletedTask;

    /// <summary>Gets tables that were added, and what the publication lets through then.</summary>
    public Action<IReadOnlyList<TableDescription>, PublicationState> PublicationChanged { get; init; } = (_, _) => { };

    /// <summary>Called when tables were added, before their changes come.</summary>
    public Func<IReadOnlyList<TableDescription>, CancellationToken, Task> TablesAdded { get; init; } =
        (_, _) => Task.CompletedTask;

    /// <summary>The captured tables that the expressions match, in the order of the expressions. One that matches none
    /// stands for itself, and a partitioned table for its partitions.</summary>
    public async Task<IReadOnlyList<string>> MatchAsync(
        IReadOnlyList<string> expressions, CancellationToken cancellation)
    {
        var all = (await new Catalog(sql).TablesAsync(null, cancellation))
            .Where(t => filter.IncludesTable(t.Schema, t.Name)).ToList();
        var found = new List<string>();
        foreach (var expression in expressions)
        {
            var matches = await WithTopicsAsync(
                all, all.Where(t => Signal.Matches(expression, t.FullName)), cancellation);
            found.AddRange(matches.Count > 0 ? matches.Select(t => t.FullName) : [expression]);
        }
        return [.. found.Distinct()];
    }

    /// <summary>What is wrong with the first expression that matches no captured table; null if all do.</summary>
    public async Task<UnreadableTableException?> FindUnknownAsync(
        IReadOnlyList<string> expressions, CancellationToken cancellation)
    {
        var all = await new Catalog(sql).TablesAsync(null, cancellation);
        var captured = all.Where(t => filter.IncludesTable(t.Schema, t.Name)).ToList();
        var unknown = expressions.FirstOrDefault(e => !captured.Exists(t => Signal.Matches(e, t.FullName)));
        if (unknown is null)
            return null;
        return all.Find(t => Signal.Matches(unknown, t.FullName)) is not { FullName: var name } ? NoTable(unknown)
            : new UnreadableTableException("UNKNOWN_SCHEMA", $"connector {config.Name} does not capture {name}",
                $"'millrace cdc add {config.Name} {name}' captures it, with what is in it");
    }

    /// <summary>
    /// Captures more tables. Returns their names, and the first transaction from whose beginning on the stream has
    /// their changes: what older ones wrote may be missing there, so they must have ended before the tables are read.
    /// </summary>
    public async Task<(IReadOnlyList<string> Names, uint Since)> AddAsync(
        IReadOnlyList<string> names, CancellationToken cancellation)
    {
        var all = await new Catalog(sql).TablesAsync(null, cancellation);
        var tables = all.Where(t => names.Contains(t.FullName)).ToList();
        if (names.FirstOrDefault(n => tables.All(t => t.FullName != n)) is { } unknown)
            throw NoTable(unknown);
        tables = await WithTopicsAsync(all, tables, cancellation);
        var publication = new Publication(sql, config);
        var found = await new Preflight(sql, config, filter).TablesAsync(tables, cancellation);
        if (found.Count > 0)
            throw new ConnectorException(found);
        await CheckPublication(cancellation);
        await publication.AddAsync(tables, cancellation);
        if (await publication.StateAsync(cancellation) is { } state)
            PublicationChanged(tables, state);
        foreach (var table in tables)
            filter.Add(table.FullName);
        await TablesAdded(tables, cancellation);
        return ([.. tables.Select(t => t.FullName)], await NextTransactionAsync(sql, cancellation));
    }

    /// <summary>The identity that the next transaction will have.</summary>
    public static async Task<uint> NextTransactionAsync(NpgsqlConnection sql, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand($"SELECT {TransactionSnapshot.Sql}", sql);
        var text = (string?)await command.ExecuteScalarAsync(cancellation) ?? "";
        return TransactionSnapshot.Parse(text).Next;
    }

    private UnreadableTableException NoTable(string name) => new("UNKNOWN_SCHEMA",
        $"there is no table {name} in database {config.String("database.dbname")}", "name it as schema.table");

    /// <summary>The same tables as the topics have them: a root as its partitions, a partition as its root.</summary>
    private async Task<List<TableDescription>> WithTopicsAsync(
        IReadOnlyList<TableDescription> all, IEnumerable<TableDescription> tables, CancellationToken cancellation)
    {
        var found = new List<TableDescription>();
        foreach (var table in tables)
        {
            if (filter.HasTopic(table))
            {
                found.Add(table);
                continue;
            }
            await using var command = new NpgsqlCommand($"SELECT array(SELECT relid::oid FROM pg_partition_tree("
                + $"{table.Oid}) UNION SELECT pg_partition_root({table.Oid})::oid)", sql);
            var family = (uint[])(await command.ExecuteScalarAsync(cancellation))!;
            found.AddRange(all.Where(t => family.Contains(t.Oid) && filter.HasTopic(t)));
        }
        return [.. found.Distinct()];
    }
}
