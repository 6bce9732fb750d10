using System.Diagnostics;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Sinks;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>
/// Shows from PostgreSQL's statistics that only the pipeline has written an activated target. It reads no rows, and
/// leaves nothing on the tables. Owned by one session.
/// 1. The activation, and each later transaction of the pipeline, stores a digest of the tables' counts of writes.
/// 2. A transaction sees one state of other sessions' counts, so its digest adds only its own writes.
/// 3. Any other digest, as after a crash or a rollback, counts as another session's write.
/// 4. The counts lag, so a transaction commits only after other clients have had the time to report their writes.
/// </summary>
internal sealed class Rehearsal(Database database)
{
    private const string Item = "activation";
    private const int Attempts = 3;
    private const string OneState =
        "SELECT set_config(name, 'cache', true) FROM pg_settings WHERE name = 'stats_fetch_consistency'";

    private const string Reported =
        "pg_stat_get_tuples_inserted(oid) + pg_stat_get_tuples_updated(oid) + pg_stat_get_tuples_deleted(oid)";

    private const string Unreported = "pg_stat_get_xact_tuples_inserted(oid) + pg_stat_get_xact_tuples_updated(oid) "
        + "+ pg_stat_get_xact_tuples_deleted(oid)";

    private const string NewState = "SELECT pg_stat_clear_snapshot()::text";

    /// <summary>An idle session reports its last writes within ten seconds.</summary>
    private static readonly TimeSpan ReportDelay = TimeSpan.FromSeconds(11);

    /// <summary>Before version 15, even this session's counts appear with a delay.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(600);

    /// <summary>The clients that may have unreported writes. The state of other logins' sessions can be hidden.
    /// </summary>
    private static readonly string PossibleWriters = $"""
        SELECT pid FROM pg_stat_activity
        WHERE datname = current_database() AND pid <> pg_backend_pid() AND application_name !~ '^millrace'
          AND (state = 'idle' AND clock_timestamp() - state_change > '{ReportDelay}') IS NOT TRUE
          AND EXISTS (SELECT FROM pg_roles r WHERE pg_has_role(usesysid, r.oid, 'MEMBER') AND (
            EXISTS (SELECT FROM pg_class c WHERE c.oid >= 16384 AND (has_table_privilege(r.oid, c.oid, 'DELETE')
              OR has_any_column_privilege(r.oid, c.oid, 'INSERT, UPDATE')))
            OR EXISTS (SELECT FROM pg_proc p WHERE prosecdef AND has_function_privilege(r.oid, p.oid, 'EXECUTE'))))
        """;

    private readonly PipelineStore _store = new(database);

    /// <summary>The tables' OIDs between commas, while a transaction that has passed the check is open.</summary>
    private string? _tables;

    public bool IsOpen => _tables is not null;

    private bool IsPossible => database is PostgresDatabase { WritesAsReplica: true };

    /// <summary>Called at an activation. A repeated one keeps the first digest.</summary>
    public async Task StartAsync(IEnumerable<TableName> tables, CancellationToken cancellation)
    {
        if (!IsPossible || await _store.ReadAsync(Item, cancellation) != "")
            return;
        var oids = tables.Select(name => $"to_regclass({database.Dialect.Literal(database.Dialect.Quote(name))})");
        var withPartitions = (await database.QueryAsync($"""
            SELECT string_agg(coalesce(relid, id)::oid::text, ',')
            FROM unnest(ARRAY[{string.Join(", ", oids)}]::regclass[]) id LEFT JOIN pg_partition_tree(id) ON true
            """, cancellation))[0][0];
        await _store.WriteAsync(Item, await DigestAsync(Among(withPartitions), cancellation), cancellation);
        await database.EndAsync(cancellation);
    }

    public Task ForgetAsync(CancellationToken cancellation) => _store.RemoveAsync(Item, cancellation);

    /// <summary>Opens a transaction, unless others have written the tables or something would act on rows.</summary>
    public async Task<bool> TryBeginAsync(CancellationToken cancellation)
    {
        if (IsOpen)
            return true;
        if (!IsPossible || await _store.ReadAsync(Item, cancellation) is not { Length: > 0 } stored)
            return false;
        var tables = stored.Split(' ')[0];

        // A retry would roll back what the caller has written.
        if (database.IsInTransaction)
            return await CheckAsync();
        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            await database.BeginAsync(cancellation);
            if (await CheckAsync())
                return true;
            await database.AbortAsync(cancellation);
            await Task.Delay(RetryDelay, cancellation);
        }
        return false;

        async Task<bool> CheckAsync()
        {
            await database.QueryAsync(OneState, cancellation);
            if (await IsUnchangedAsync(tables, stored, cancellation))
                _tables = tables;
            return IsOpen;
        }
    }

    /// <summary>Called after a transaction's last write.</summary>
    /// <param name="addsTables">Whether the digest is to cover the new tables that this session has written.</param>
    public async Task SaveAsync(bool addsTables, CancellationToken cancellation)
    {
        await AwaitReportsAsync(_tables!, cancellation);
        var written = $"relkind = 'r' AND oid >= 16384 AND relname !~ '^millrace_' AND {Unreported} > 0";
        var condition = addsTables ? $"{Among(_tables)} OR {written}" : Among(_tables);
        await _store.WriteAsync(Item, await DigestAsync(condition, cancellation), cancellation);
        _tables = null;
    }

    private static string Among(string? tables) => $"oid = ANY ('{{{tables}}}')";

    /// <summary>The tables that another transaction is writing, or that have what acts on a replica too.</summary>
    private static string Obstacles(string tables) => $"""
        SELECT oid FROM pg_class c WHERE {Among(tables)} AND (row_security_active(oid)
          OR EXISTS (SELECT FROM pg_rewrite WHERE ev_class = c.oid)
          OR oid IN (SELECT tgrelid FROM pg_trigger WHERE tgenabled IN ('A', 'R') AND {PostgresDatabase.IsUsersTrigger})
          OR oid IN (SELECT relation FROM pg_locks JOIN pg_database d ON d.oid = database
            WHERE datname = current_database() AND mode = 'RowExclusiveLock' AND pid IS DISTINCT FROM pg_backend_pid())
          OR NOT current_setting('track_counts')::boolean)
        """;

    /// <summary>Fails if the open transaction may have overwritten a write. The next session then stops.</summary>
    private async Task AwaitReportsAsync(string tables, CancellationToken cancellation)
    {
        var digest = await DigestAsync(Among(tables), cancellation);
        List<string?>? awaited = null;
        for (var waiting = Stopwatch.StartNew(); ; await Task.Delay(RetryDelay, cancellation))
        {
            var isOver = waiting.Elapsed > ReportDelay;
            await database.QueryAsync(NewState, cancellation);
            var writers = (await database.QueryAsync(PossibleWriters, cancellation)).ConvertAll(row => row[0]);
            awaited = awaited?.FindAll(writers.Contains) ?? writers;
            if (!await IsUnchangedAsync(tables, digest, cancellation))
                throw new SinkUnavailableException("another session has written the target after its cutover");
            if (isOver || awaited.Count == 0)
                return;
        }
    }

    private async Task<bool> IsUnchangedAsync(string tables, string digest, CancellationToken cancellation) =>
        await database.QueryAsync(Obstacles(tables), cancellation) is []
        && await DigestAsync(Among(tables), cancellation) == digest;

    /// <summary>TRUNCATE counts no rows, but changes the file. Each cutover writes the unlogged tables.</summary>
    private async Task<string> DigestAsync(string condition, CancellationToken cancellation) =>
        (await database.QueryAsync($"""
            SELECT string_agg(oid::text, ',' ORDER BY oid) || ' '
              || md5(string_agg(concat(relfilenode, ':', {Reported} + {Unreported}), ',' ORDER BY oid))
            FROM pg_class WHERE relpersistence = 'p' AND ({condition})
            """, cancellation))[0][0] ?? "";
}
