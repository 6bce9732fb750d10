namespace Millrace.Connect.Postgres.Sessions;

/// <summary>
/// Finds the sessions of views by their application names: one holds a view's snapshot, and the others work for it.
/// A view's id has only digits, lower-case letters and underscores.
/// </summary>
internal static class ViewSessions
{
    /// <summary>The server ends a session that we leave in a transaction, as behind a frozen proxy.</summary>
    public const string IdleLimit = "SET idle_in_transaction_session_timeout = '30s'";

    /// <summary>Ends the workers that have lost their holder. No timeout ends one that is blocked in a write.</summary>
    public const string EndAbandonedSql = $"""
        SELECT pg_terminate_backend(pid) FROM pg_stat_activity worker
        WHERE usename = session_user AND application_name LIKE '{Prefix}%{WorkerSuffix}' AND NOT EXISTS (
            SELECT FROM pg_stat_activity WHERE application_name || '{WorkerSuffix}' = worker.application_name)
        """;

    private const string Prefix = "millrace copy:";
    private const string WorkerSuffix = " worker";

    public static string NameOf(string id) => Prefix + id;

    public static string WorkerNameOf(string id) => Prefix + id + WorkerSuffix;

    /// <summary>One name for the sessions of all views. The name of any other session stays as it is.</summary>
    public static string WithoutId(string name) =>
        name.StartsWith(Prefix, StringComparison.Ordinal) ? "millrace copy" : name;

    public static string EndSql(string id) => "SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
        + $"WHERE usename = session_user AND application_name IN ('{NameOf(id)}', '{WorkerNameOf(id)}')";

    /// <summary>Begins the query with which a view polls for the end of a transaction.</summary>
    public static string AwaitNote(uint transaction) => $"/* awaits {transaction} */ ";

    /// <summary>Selects a running transaction that a view polls for, of all views whose ids begin alike.</summary>
    public static string AwaitedSql(string idPrefix) => $"""
        SELECT concat('transaction ', l.transactionid, ' (process ' || l.pid || ')')
        FROM pg_stat_activity a JOIN pg_locks l ON starts_with(a.query, concat('/* awaits ', l.transactionid, ' '))
        WHERE starts_with(a.application_name, '{NameOf(idPrefix)}') AND l.granted LIMIT 1
        """;

    /// <summary>Selects the workers that do not wait for us, of all views whose ids begin alike.</summary>
    public static string WorkingSql(string idPrefix) =>
        $"SELECT pid FROM pg_stat_activity WHERE application_name LIKE '{WorkerNameOf(idPrefix + "%")}' "
        + "AND state = 'active' AND wait_event_type IS DISTINCT FROM 'Client'";

    /// <summary>Selects the process and the table of a statement that waits for a view. For use in a transaction.
    /// </summary>
    public static string BlockedSql(string id) => $"""
        SELECT pg_stat_clear_snapshot();
        SELECT pid, relation::regclass FROM pg_locks
        WHERE NOT granted AND locktype = 'relation' AND pg_blocking_pids(pid)
            && ARRAY(SELECT pid FROM pg_stat_activity WHERE application_name = '{WorkerNameOf(id)}')
        ORDER BY pid LIMIT 1
        """;

    /// <summary>Ends the workers that such statements wait for. Cancelling would not end a blocked write.</summary>
    public static string EndBlockingSql(string id) => $"""
        SELECT pg_terminate_backend(pid) FROM pg_stat_activity
        WHERE usename = session_user AND application_name = '{WorkerNameOf(id)}'
            AND pid IN (SELECT unnest(pg_blocking_pids(pid)) FROM pg_locks WHERE NOT granted AND locktype = 'relation')
        """;
}
