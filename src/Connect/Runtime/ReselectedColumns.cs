using System.Runtime.CompilerServices;
using System.Text;
using Millrace.Connect.Changes;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres;
using Millrace.Connect.Postgres.Io;
using Millrace.Connect.Snapshots;
using Millrace.Connect.Transforms;
using Millrace.Protocol;
using Npgsql;

namespace Millrace.Connect.Runtime;

/// <summary>
/// Debezium's ReselectColumnsPostProcessor: a TOASTed value that did not change, and that the server therefore did not
/// send, is read from the table. Owned by the task that streams.
/// A transaction may be streamed before queries see it. Invariant: no value is older than the change, so that who
/// follows the topic ends with the table's values; one may be newer, and its own change follows.
/// </summary>
internal sealed class ReselectedColumns
{
    private const string Processor = "ReselectColumnsPostProcessor";
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(5);
    private readonly IReadOnlyList<UserPattern> _include;
    private readonly IReadOnlyList<UserPattern> _exclude;
    private readonly bool _byEventKey;
    private readonly bool _fails;
    private readonly string _publication;
    private readonly ConditionalWeakTable<TableSchema, Lookup> _lookups = [];
    private readonly Row _found = new();

    private ReselectedColumns(ConnectorConfig config, TransformOptions options)
    {
        _include = ConnectorConfig.Regexes("reselect.columns.include.list",
            options.Text("reselect.columns.include.list", ""));
        _exclude = ConnectorConfig.Regexes("reselect.columns.exclude.list",
            options.Text("reselect.columns.exclude.list", ""));
        _byEventKey = options.Flag("reselect.use.event.key", false);
        _fails = options.Choice("reselect.error.handling.mode", "warn", "warn", "fail") == "fail";
        IsOn = options.Flag("reselect.unavailable.values", true);
        _publication = config.String("publication.name");
        // A null in the stream is null in the table, and there is nothing to be saved by a cache.
        foreach (var without in new[]
        {
            "reselect.null.values", "reselect.cache.enabled", "reselect.cache.type", "reselect.cache.ttl.ms",
            "reselect.cache.max.size", "reselect.cache.max.columns.per.row",
        })
            options.Optional(without);
        options.End();
    }

    private bool IsOn { get; }

    /// <summary>What post.processors names; null for nothing.</summary>
    /// <exception cref="ConfigException">It is none of Debezium's, or an option of it is wrong.</exception>
    public static ReselectedColumns? Of(ConnectorConfig config)
    {
        ReselectedColumns? reselected = null;
        foreach (var name in config.List("post.processors"))
        {
            var options = new TransformOptions(name + ".", config.All, _ => { });
            if (!options.Required("type").EndsWith(Processor, StringComparison.Ordinal))
                throw options.Wrong("type", $"is not known; there is io.debezium.processors.reselect.{Processor}");
            reselected = new ReselectedColumns(config, options);
        }
        return reselected is { IsOn: true } ? reselected : null;
    }

    /// <summary>Whether a key is an option of a post-processor that the properties name.</summary>
    public static bool Owns(IReadOnlyDictionary<string, string> properties, string key) => properties
        .GetValueOrDefault("post.processors", "").Split(',', StringSplitOptions.TrimEntries)
        .Any(name => name.Length > 0 && key.StartsWith(name + ".", StringComparison.Ordinal));

    /// <summary>Puts the values that are missing into the change's new row.</summary>
    /// <param name="sql">A session with the connector's text settings.</param>
    /// <param name="table">The row's table.</param>
    /// <param name="change">The change.</param>
    /// <param name="transaction">The transaction that made it.</param>
    /// <param name="log">Gets why a value stays the placeholder.</param>
    /// <param name="cancellation">Ends the wait for the transaction to be seen.</param>
    public async ValueTask CompleteAsync(NpgsqlConnection sql, TableSchema table, RowChange change, uint transaction,
        Action<Notice> log, CancellationToken cancellation)
    {
        var missing = change.Operation == Operation.Delete ? [] : table.Columns.Where(c => IsMissing(table, change, c))
            .ToList();
        var key = _byEventKey ? table.Keys : table.Identity;
        if (missing.Count == 0 || key.Count == 0 || key.Any(c => change.After.Kind(c.Index) != ValueKind.Text))
            return;
        var values = key.Select(c => ServerEncoding.ExactText(change.After.Text(c.Index))).ToList();
        try
        {
            if (!_lookups.TryGetValue(table, out var lookup))
                _lookups.Add(table, lookup = await LookupAsync(sql, table, change.RelationId, key, cancellation));
            var query = lookup.Read.Query($"true, {string.Join(", ", missing.Select(c => TableRead.Column(c.Name)))}",
                lookup.Key.Select((column, i) => column.Compare(KeyComparison.Equal, values[i])));
            while (!await ReadAsync(sql, query, lookup.Read.Access, transaction, cancellation))
                await Task.Delay(Pause, cancellation);
        }
        catch (PostgresException e)
        {
            Missed($"{table.Schema}.{table.Table} could not be read for its columns: {e.MessageText}", log);
            return;
        }
        if (_found.Kind(1) == ValueKind.Null)
            Missed($"{table.Schema}.{table.Table} has no row any more where " + string.Join(" AND ",
                key.Select((c, i) => $"{PostgresEndpoint.Quoted(c.Name)} = {PostgresEndpoint.Literal(values[i])}")),
                log);
        else
            for (var i = 0; i < missing.Count; i++)
                change.After.Complete(missing[i].Index, _found, i + 2);
    }

    private bool IsMissing(TableSchema table, RowChange change, TableColumn column)
    {
        if (change.After.Kind(column.Index) != ValueKind.Unchanged
            || (change.BeforeKind == BeforeKind.Full && change.Before.Kind(column.Index) == ValueKind.Text))
            return false;
        var name = $"{table.Schema}.{table.Table}:{column.Name}";
        return (_include.Count == 0 || _include.Any(e => e.IsMatch(name))) && !_exclude.Any(e => e.IsMatch(name));
    }

    /// <summary>The row filter applies too: the row may have left it since, and its values with it.</summary>
    private async Task<Lookup> LookupAsync(NpgsqlConnection sql, TableSchema schema, uint relation,
        IReadOnlyList<TableColumn> key, CancellationToken cancellation)
    {
        var table = (await new Catalog(sql).NamesAsync([relation], cancellation)).FirstOrDefault()
            ?? new TableDescription(relation, schema.Schema, schema.Table, 'r', 'd', []);
        var access = await new TableAccessQuery(sql, inTransaction: false).RunAsync([relation], cancellation);
        var read = new TableRead(table, schema, access.GetValueOrDefault(relation) ?? new TableAccess())
        {
            Requested = new HashSet<string>(),
            RowFilter = (await PublishedParts.ReadAsync(sql, _publication, [table], cancellation))[relation].RowFilter,
        };
        var names = key.Select(c => c.Name).ToList();
        return new Lookup(read, await KeyOperators.ReadAsync(sql, read.Source, names, cancellation));
    }

    /// <summary>Reads what the query saw, whether there is a row, and its columns; false if it did not see the
    /// transaction.</summary>
    private async Task<bool> ReadAsync(
        NpgsqlConnection sql, string query, TableAccess access, uint transaction, CancellationToken cancellation)
    {
        var isRead = false;
        await RunAsync($"BEGIN; {access.Settings}");
        try
        {
            await CopyQuery.ReadAsync(sql,
                $"SELECT {TransactionSnapshot.Sql}, r.* FROM (SELECT) AS one LEFT JOIN ({query} LIMIT 1) AS r ON true",
                line =>
                {
                    CopyText.Parse(line.ToArray(), _found);
                    isRead = true;
                }, cancellation);
        }
        finally
        {
            await RunAsync("ROLLBACK");
        }
        return isRead && TransactionSnapshot.Parse(Encoding.ASCII.GetString(_found.Text(0))).Sees(transaction);

        async Task RunAsync(string statement)
        {
            if (access.Settings.Length == 0)
                return;
            await using var command = new NpgsqlCommand(statement, sql);
            await command.ExecuteNonQueryAsync(cancellation);
        }
    }

    private void Missed(string what, Action<Notice> log)
    {
        if (_fails)
            throw new ConnectorException(what, "set reselect.error.handling.mode=warn to go on with the placeholder");
        log(what);
    }

    private sealed record Lookup(TableRead Read, List<KeyColumn> Key);
}
