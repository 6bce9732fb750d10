using System.Runtime.CompilerServices;
using System.Text;
using Millrace.Base;
using Millrace.Connect.Cdc;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Sessions.Io;
using Millrace.Connect.Postgres.Tables;
using Millrace.Connect.Postgres.Tables.Io;
using Millrace.Connect.Transforms;
using Npgsql;

namespace Millrace.Connect.Postgres.Streaming;

/// <summary>
/// Debezium's ReselectColumnsPostProcessor: reads from the table the unchanged TOASTed values that the server does not
/// send. Owned by the streaming task. A transaction may be streamed before queries can see it.
/// Invariant: no value is older than the change, so a consumer converges on the table's values. A value may be newer,
/// in which case its own change event follows.
/// </summary>
internal sealed class ReselectedColumns
{
    private const string Processor = "ReselectColumnsPostProcessor";
    private static readonly TimeSpan Backoff = TimeSpan.FromMilliseconds(5);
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
        _publication = config[PostgresProperties.PublicationName];
        // Accepted and ignored: a null in the stream is null in the table, and a cache would save nothing.
        foreach (var without in new[]
        {
            "reselect.null.values", "reselect.cache.enabled", "reselect.cache.type", "reselect.cache.ttl.ms",
            "reselect.cache.max.size", "reselect.cache.max.columns.per.row",
        })
            options.Optional(without);
        options.End();
    }

    private bool IsOn { get; }

    private bool IsOnlyForNewKeys { get; init; }

    /// <summary>Returns the processor that post.processors configures; null if there is none.</summary>
    /// <exception cref="ConfigException">The processor type is unknown or one of its options is invalid.</exception>
    public static ReselectedColumns? Of(ConnectorConfig config)
    {
        ReselectedColumns? reselected = null;
        foreach (var name in config[PostgresProperties.PostProcessors])
        {
            var options = new TransformOptions(name + ".", config.All, _ => { });
            if (!options.Required("type").EndsWith(Processor, StringComparison.Ordinal))
                throw options.Wrong("type", $"is not supported; use io.debezium.processors.reselect.{Processor}");
            reselected = new ReselectedColumns(config, options);
        }
        return reselected is { IsOn: true } ? reselected : null;
    }

    /// <summary>Returns a processor with the default options, which reselects every missing value.</summary>
    public static ReselectedColumns All(ConnectorConfig config) =>
        new(config, new TransformOptions("", new Dictionary<string, string>(), _ => { }));

    /// <summary>
    /// Returns the processor of a capture that feeds topics of rows; null for any other. A row's new key may be in
    /// another partition, whose reader has no earlier values to keep.
    /// </summary>
    public static ReselectedColumns? OfNewKeys(ConnectorConfig config) => !JournalProperties.FeedsRowTopics(config.All)
        ? null
        : new(config, new TransformOptions("", new Dictionary<string, string>(), _ => { })) { IsOnlyForNewKeys = true };

    /// <summary>Whether a key is an option of a post-processor that the properties name.</summary>
    public static bool Owns(IReadOnlyDictionary<string, string> properties, string key) => properties
        .GetValueOrDefault("post.processors", "").Split(',', StringSplitOptions.TrimEntries)
        .Any(name => name.Length > 0 && key.StartsWith(name + ".", StringComparison.Ordinal));

    /// <summary>Fills in the missing values of the change's new row.</summary>
    /// <param name="sql">A session with the connector's text settings.</param>
    /// <param name="table">The row's table.</param>
    /// <param name="relation">Its OID.</param>
    /// <param name="change">The change.</param>
    /// <param name="transaction">The ID of the transaction that made the change.</param>
    /// <param name="log">Receives the reason when a value keeps its placeholder.</param>
    /// <param name="cancellation">Cancels the wait for the transaction to become visible.</param>
    public ValueTask CompleteAsync(NpgsqlConnection sql, TableSchema table, uint relation, RowChange change,
        uint transaction, Action<Notice> log, CancellationToken cancellation) =>
        IsOnlyForNewKeys && !table.ChangesKey(change) ? default
            : ReselectAsync(sql, table, relation, change, transaction, log, cancellation);

    private async ValueTask ReselectAsync(NpgsqlConnection sql, TableSchema table, uint relation, RowChange change,
        uint transaction, Action<Notice> log, CancellationToken cancellation)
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
                _lookups.Add(table, lookup = await LookupAsync(sql, table, relation, key, cancellation));
            var query = lookup.Read.Query($"true, {string.Join(", ", missing.Select(c => TableRead.Column(c.Name)))}",
                lookup.Key.Select((column, i) => column.Compare(KeyComparison.Equal, values[i])));
            while (!await ReadAsync(sql, query, lookup.Read.Access, transaction, cancellation))
                await Task.Delay(Backoff, cancellation);
        }
        catch (PostgresException e)
        {
            Missed($"cannot reselect columns of {table.Schema}.{table.Table}: {e.MessageText} ({e.SqlState})", log);
            return;
        }
        if (_found.Kind(1) == ValueKind.Null)
            Missed($"{table.Schema}.{table.Table} no longer has a row where " + string.Join(" AND ",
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

    /// <summary>
    /// Prepares a table's lookup query. The publication's row filter applies too: the row may no longer match it, and
    /// then its values must not be published.
    /// </summary>
    private async Task<Lookup> LookupAsync(NpgsqlConnection sql, TableSchema schema, uint relation,
        IReadOnlyList<TableColumn> key, CancellationToken cancellation)
    {
        var table = (await new Catalog(sql).NamesAsync([relation], cancellation)).FirstOrDefault()
            ?? new TableDescription(relation, schema.Schema, schema.Table, 'r', 'd');
        var access = await new TableAccessQuery(sql, inTransaction: false).RunAsync([relation], cancellation);
        var read = new TableRead(table, schema, access.GetValueOrDefault(relation) ?? new TableAccess())
        {
            Requested = new HashSet<string>(),
            RowFilter = (await PublishedParts.ReadAsync(sql, _publication, [table], cancellation))[relation].RowFilter,
        };
        var names = key.Select(c => c.Name).ToList();
        return new Lookup(read, await KeyOperators.ReadAsync(sql, read.Source, names, cancellation));
    }

    /// <summary>
    /// Reads the query's snapshot, whether the row exists, and its columns. Returns false if the transaction was not
    /// visible yet.
    /// </summary>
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
            throw new ConnectorException(what, "set reselect.error.handling.mode=warn to keep the placeholder");
        log(what);
    }

    private sealed record Lookup(TableRead Read, List<KeyColumn> Key);
}
