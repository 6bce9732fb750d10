using Millrace.Connect.Postgres.Sessions;
using Npgsql;

namespace Millrace.Connect.Postgres.Replication.Io;

/// <summary>A replication slot's row in pg_replication_slots.</summary>
internal sealed record ReplicationSlot(
    string Plugin, string Database, bool Active, int? ActivePid, Lsn ConfirmedFlush, string WalStatus)
{
    /// <summary>The LSN from which the server retains WAL for the slot.</summary>
    public Lsn RestartLsn { get; init; }

    /// <summary>The size of the WAL that the slot retains.</summary>
    public long RetainedBytes { get; init; }

    /// <summary>The end of the server's WAL when the slot was read; 0 if the slot retains nothing.</summary>
    public Lsn ServerEnd => new(RestartLsn.Value + (ulong)RetainedBytes);

    /// <summary>The WAL bytes that can still be written before the slot is invalidated; null without a limit.</summary>
    public long? SafeWalSize { get; init; }

    /// <summary>Whether the server synchronizes the slot to its standbys.</summary>
    public bool IsFailover { get; init; }

    /// <summary>Whether the slot is a standby's synchronized copy of the primary's slot.</summary>
    public bool IsSynced { get; init; }

    /// <summary>Why the server has invalidated the slot; null if it has not, and before PostgreSQL 17.</summary>
    public string? InvalidationReason { get; init; }

    public static async Task<ReplicationSlot?> ReadAsync(
        NpgsqlConnection connection, string name, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand("""
            SELECT plugin, database, active, active_pid, confirmed_flush_lsn::text, wal_status,
                   restart_lsn::text, safe_wal_size, pg_wal_lsn_diff(
                       CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END,
                       restart_lsn)::bigint,
                   coalesce((to_jsonb(s) ->> 'failover')::bool, false),
                   coalesce((to_jsonb(s) ->> 'synced')::bool, false), to_jsonb(s) ->> 'invalidation_reason'
            FROM pg_replication_slots s WHERE slot_name = $1
            """, connection);
        command.Parameters.Add(new NpgsqlParameter { Value = name });
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        if (!await reader.ReadAsync(cancellation))
            return null;
        return new ReplicationSlot(
            reader.IsDBNull(0) ? "" : reader.GetString(0), reader.IsDBNull(1) ? "" : reader.GetString(1),
            reader.GetBoolean(2), reader.IsDBNull(3) ? null : reader.GetInt32(3),
            reader.IsDBNull(4) ? default : Lsn.Parse(reader.GetString(4)),
            reader.IsDBNull(5) ? "lost" : reader.GetString(5))
        {
            RestartLsn = reader.IsDBNull(6) ? default : Lsn.Parse(reader.GetString(6)),
            SafeWalSize = reader.IsDBNull(7) ? null : reader.GetInt64(7),
            RetainedBytes = reader.IsDBNull(8) ? 0 : reader.GetInt64(8),
            IsFailover = reader.GetBoolean(9),
            IsSynced = reader.GetBoolean(10),
            InvalidationReason = reader.IsDBNull(11) ? null : reader.GetString(11),
        };
    }

    /// <summary>Drops the slot if there is one. A slot of another database or plug-in is someone else's.</summary>
    public static async Task DropAsync(NpgsqlConnection connection, string name, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand(
            "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots "
            + "WHERE slot_name = $1 AND database = current_database() AND plugin = 'pgoutput'", connection);
        command.Parameters.Add(new NpgsqlParameter { Value = name });
        await command.ExecuteNonQueryAsync(cancellation);
    }

    /// <summary>Whether a standby can keep a copy of a slot, for which it needs a physical slot of its own.</summary>
    public static async Task<bool> HasStandbyAsync(NpgsqlConnection connection, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand("SELECT current_setting('synchronized_standby_slots') <> '' "
            + "OR EXISTS (SELECT FROM pg_replication_slots WHERE slot_type = 'physical')", connection);
        return await command.ExecuteScalarAsync(cancellation) is true;
    }

    /// <summary>Ends the sessions of a connector's earlier attempts that may hold its slot or locks.</summary>
    public static async Task EndEarlierAsync(
        NpgsqlConnection connection, string applicationName, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand("""
            SELECT pg_terminate_backend(pid) FROM pg_stat_activity
            WHERE usename = session_user AND datname = current_database() AND pid <> pg_backend_pid()
                AND (application_name = left($1, 63)
                    OR (starts_with(application_name, $1 || ' ') AND state_change < now() - interval '15 seconds'))
            """, connection);
        command.Parameters.Add(new NpgsqlParameter { Value = applicationName });
        await command.ExecuteNonQueryAsync(cancellation);
    }

    /// <summary>Ends this user's session that streams from the slot, if it has the given application name.</summary>
    public static async Task DisconnectAsync(
        NpgsqlConnection connection, string name, string applicationName, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand("""
            SELECT pg_terminate_backend(pid) FROM pg_replication_slots JOIN pg_stat_activity ON pid = active_pid
            WHERE slot_name = $1 AND application_name = left($2, 63) AND usename = session_user
            """, connection);
        command.Parameters.Add(new NpgsqlParameter { Value = name });
        command.Parameters.Add(new NpgsqlParameter { Value = applicationName });
        await command.ExecuteNonQueryAsync(cancellation);
    }
}
