using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>Says what the target does for a pipeline. It quotes no statement, since those have values.</summary>
internal static class ServerActivity
{
    private const string Working = "the target runs a statement";

    /// <summary>A distant target is mostly between two statements, so one that has just ended counts as work.</summary>
    private const int RecentSeconds = 2;

    /// <summary>How long a call counts as work in a product whose sessions the pipeline cannot see.</summary>
    private static readonly TimeSpan UnseenTimeout = TimeSpan.FromHours(1);

    /// <param name="observer">An open session that is none of the others.</param>
    public static async Task<string?> OfAsync(
        IReadOnlyList<Database> sessions, Database observer, CancellationToken cancellation)
    {
        var owners = sessions.Select(session => observer.Dialect.Literal(session.Owner));
        return observer.Settings.Url.Product switch
        {
            Product.Postgres => await OfPostgresAsync(observer, string.Join(", ", owners), cancellation),
            Product.MySql => await OfMySqlAsync(
                observer, string.Join(", ", owners.Select(owner => $"IS_USED_LOCK({owner})")),
                isWriting: sessions.Any(it => it.IsInTransaction || it.BusyFor?.TotalSeconds > RecentSeconds),
                cancellation),
            _ => sessions.Any(session => session.BusyFor < UnseenTimeout) ? "the target has not answered yet" : null,
        };
    }

    private static async Task<string?> OfPostgresAsync(Database observer, string owners, CancellationToken cancellation)
    {
        var found = await observer.QueryAsync($"""
            SELECT (SELECT string_agg(concat('session ', b.pid, ' of user ' || b.usename), ', ')
                    FROM pg_stat_activity b WHERE b.pid = ANY (pg_blocking_pids(a.pid))),
              (SELECT min(relation::regclass::text) FROM pg_locks l
               WHERE l.pid = a.pid AND (NOT granted OR locktype = 'tuple')), wait_event
            FROM pg_stat_activity a WHERE application_name IN ({owners})
              AND (state = 'active' AND wait_event_type IS DISTINCT FROM 'Client'
                OR xact_start IS NOT NULL AND state_change > now() - interval '{RecentSeconds} s') ORDER BY 1
            """, cancellation);
        return found switch
        {
            [] => null,
            [[{ } holders, var table, _], ..] => Locked(table, holders),
            [[_, _, "SyncRep"], ..] => "the target waits for its synchronous standby",
            _ => Working,
        };
    }

    private static async Task<string?> OfMySqlAsync(
        Database observer, string ids, bool isWriting, CancellationToken cancellation)
    {
        var states = await observer.QueryAsync($"""
            SELECT IF(command = 'Sleep', 'one of many', state) FROM information_schema.processlist WHERE id IN ({ids})
              AND (command <> 'Sleep' AND state NOT LIKE '% client' AND state NOT LIKE '% net'
                OR {isWriting} AND time < {RecentSeconds}) ORDER BY time DESC
            """, cancellation);
        if (states is not [[var state], ..])
            return null;
        try
        {
            var waits = await observer.QueryAsync(
                $"SELECT locked_table, blocking_pid FROM sys.innodb_lock_waits WHERE waiting_pid IN ({ids}) UNION ALL "
                + "SELECT object_name, blocking_pid FROM sys.schema_table_lock_waits "
                + $"WHERE waiting_pid IN ({ids}) AND blocking_pid <> waiting_pid", cancellation);
            if (waits is [[var table, var holder], ..])
                return Locked(table, $"session {holder}");
        }
        catch (Exception e) when (observer.FailureOf(e) is not null)
        {
            // Only a user who may read these views sees the holders of locks.
        }
        return $"{Working} ({state})";
    }

    private static string Locked(string? table, string holders) =>
        $"the target waits for a lock{(table is null ? "" : $" in table {table}")}, held by {holders}";
}
