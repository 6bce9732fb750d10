using Millrace.Connect.Postgres.Sessions;

namespace Millrace.Connect.Postgres.Replication.Io;

/// <summary>Names what our sessions wait for. pg_locks shows that to any user, unlike pg_stat_activity.</summary>
internal static class SessionWaits
{
    /// <summary>Selects a text such as "transaction 731 (process 4711, user app)", or no row.</summary>
    /// <param name="applicationName">The start of the names of the waiting sessions.</param>
    public static string Sql(string applicationName) => $"""
        SELECT concat(coalesce('transaction ' || l.transactionid, 'a lock on ' || l.relation::regclass, 'a lock'),
            (SELECT format(' (prepared as %L)', gid) FROM pg_prepared_xacts WHERE transaction = l.transactionid),
            (SELECT concat(' (process ', b.pid, ', user ' || b.usename, ', since ' || b.xact_start::timestamptz(0), ')')
             FROM pg_stat_activity b WHERE b.pid = ANY (pg_blocking_pids(l.pid)) LIMIT 1))
        FROM pg_locks l JOIN pg_stat_activity a USING (pid)
        WHERE NOT l.granted AND starts_with(a.application_name, left({PostgresEndpoint.Literal(applicationName)}, 63))
        LIMIT 1
        """;
}
