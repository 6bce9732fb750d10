using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Postgres.Replication.Io;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Sessions.Io;
using Npgsql;

namespace Millrace.Connect.Postgres.Checks.Io;

/// <summary>Checks the server's settings, the user's privileges and the replication slot.</summary>
internal sealed class ServerChecks(NpgsqlConnection sql, ConnectorConfig config)
{
    /// <summary>
    /// The first PostgreSQL version that enables logical decoding on demand when a logical slot exists.
    /// </summary>
    private const int FirstWithoutWalLevel = 19;

    private const string FactsSql = $"""
        SELECT current_setting('wal_level'),
               r.rolsuper OR r.rolreplication OR EXISTS (
                   SELECT FROM pg_roles m WHERE m.rolname = 'rds_replication' AND pg_has_role(m.oid, 'MEMBER')),
               pg_has_role('pg_read_all_stats', 'USAGE'),
               (SELECT count(*) FROM pg_replication_slots)::int, current_setting('max_replication_slots')::int,
               (SELECT count(*) FROM pg_stat_replication)::int, current_setting('max_wal_senders')::int,
               current_setting('max_slot_wal_keep_size') = '-1',
               (SELECT string_agg(format('SELECT pg_drop_replication_slot(%L);', slot_name), ' or ')
                FROM pg_replication_slots WHERE NOT active), ({PostgresProvider.RoleSql}), ({SynchronousStandbys.Sql}),
               (SELECT nullif(current_setting(name), '0') FROM pg_settings WHERE name = 'idle_replication_slot_timeout')
        FROM pg_roles r WHERE r.rolname = current_user
        """;

    private readonly string _slot = config[PostgresProperties.SlotName];
    private readonly string _user = config[PostgresProperties.User];

    public async Task<List<Finding>> RunAsync(CancellationToken cancellation)
    {
        var slot = config[PostgresProperties.SnapshotMode] == "initial_only"
            ? null : await ReplicationSlot.ReadAsync(sql, _slot, cancellation);
        var found = new List<Finding>();
        await using (var command = new NpgsqlCommand(FactsSql, sql))
        {
            await using var reader = await command.ExecuteReaderAsync(cancellation);
            await reader.ReadAsync(cancellation);
            found.AddRange(OfSettings(reader, slot));
        }
        found.AddRange(await new SessionChecks(sql, config).HintsAsync(cancellation));
        if (slot is not { IsSynced: true })
            found.AddRange(await StandbyChecks.RunAsync(sql, config, hasSlot: slot is not null, cancellation));
        if (slot is not null)
            found.AddRange(await OfSlotAsync(slot, cancellation));
        else if ((await OldTransactions.ReadAsync(sql, cancellation)).Names is { } old)
            found.Add(Hint("old_transactions", $"slot creation waits for these transactions: {old}",
                "end them, or wait"));
        return found;
    }

    private IEnumerable<Finding> OfSettings(NpgsqlDataReader facts, ReplicationSlot? slot)
    {
        var user = PostgresEndpoint.Quoted(_user);
        var provider = new PostgresProvider(facts.IsDBNull(9) ? null : facts.GetString(9));
        var isLogical = facts.GetString(0) == "logical"
            || (facts.GetString(0) == "replica" && sql.PostgreSqlVersion.Major >= FirstWithoutWalLevel);
        if (!isLogical && PostgresErrors.WalLevel() is var level)
            yield return new Finding("wal_level", level.Problem, provider.EnableDecoding ?? level.Remedy);
        if (!facts.GetBoolean(1))
            yield return new Finding("replication_privilege", $"user {_user} lacks the REPLICATION attribute",
                provider.GrantReplication(user));
        if (!facts.GetBoolean(2))
            yield return Hint("stats_privilege", $"user {_user} cannot see other users' transactions, so those that "
                + "retain WAL cannot be identified", $"GRANT pg_read_all_stats TO {user};");
        var (slots, maxSlots, senders, maxSenders) =
            (facts.GetInt32(3), facts.GetInt32(4), facts.GetInt32(5), facts.GetInt32(6));
        if (slot is null && slots >= maxSlots)
            yield return new Finding("slots_exhausted", $"all {maxSlots} replication slots are in use",
                provider.Raise("max_replication_slots", slots + 10)
                + (facts.IsDBNull(8) ? "" : $", or drop an unused slot: {facts.GetString(8)}"));
        if (slot is not { Active: true } && senders >= maxSenders)
            yield return new Finding("senders_exhausted", $"all {maxSenders} WAL senders are in use",
                provider.Raise("max_wal_senders", senders + 10))
            {
                Severity = Severity.Wait,
            };

        // A connector that has run before continues by itself after the fix.
        if (StandbyGuard.AppliesTo(config) && SynchronousStandbys.Check(facts.GetString(10), config.Name) is { } sync)
            yield return sync.Severity == Severity.Hint || slot is null ? sync : sync with { Severity = Severity.Wait };
        if (facts.GetBoolean(7))
            yield return Hint("wal_without_limit", "max_slot_wal_keep_size is -1: while the connector is down its slot "
                + "retains WAL without limit, until the disk is full",
                (provider.Set("max_slot_wal_keep_size", "51200")
                    ?? "ALTER SYSTEM SET max_slot_wal_keep_size = '50GB'; SELECT pg_reload_conf();")
                + " (a slot that exceeds the limit is invalidated)");
        if (!facts.IsDBNull(11) && config[PostgresProperties.SnapshotMode] != "initial_only")
            yield return Hint("slot_idle_timeout", $"idle_replication_slot_timeout is {facts.GetString(11)}: a longer "
                + "pause, outage or initial snapshot of a connector invalidates its slot, which is a gap",
                provider.Set("idle_replication_slot_timeout", "0")
                    ?? "ALTER SYSTEM SET idle_replication_slot_timeout = 0; SELECT pg_reload_conf();");
    }

    private async Task<List<Finding>> OfSlotAsync(ReplicationSlot slot, CancellationToken cancellation)
    {
        if (slot.Plugin != "pgoutput" || slot.Database != config[PostgresProperties.Database])
            return
            [
                new Finding("slot_of_another",
                    $"replication slot {_slot} belongs to plug-in '{slot.Plugin}' in database '{slot.Database}'",
                    "choose another slot.name; each connector needs its own"),
            ];
        await using var command = new NpgsqlCommand("""
            SELECT pg_is_in_recovery(), (SELECT application_name FROM pg_stat_activity WHERE pid = $1)
            """, sql);
        command.Parameters.Add(new NpgsqlParameter { Value = slot.ActivePid ?? 0 });
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        await reader.ReadAsync(cancellation);
        if (slot.IsSynced && reader.GetBoolean(0))
            return
            [
                new Finding("standby",
                    $"this server is a standby, and replication slot {_slot} is a copy of its primary's",
                    "SELECT pg_promote(); if it is to take over") { Severity = Severity.Wait },
            ];
        if (slot.ActivePid is not { } pid)
            return [];
        var user = reader.IsDBNull(1) ? "" : reader.GetString(1);
        var remedy = $"stop it, or choose another slot.name; SELECT pg_terminate_backend({pid}); ends its connection";
        return user == $"millrace {config.Name}"
            ? [Hint("slot_in_use", $"the connector is already running (server process {pid})", "none needed")]
            :
            [
                new Finding("slot_in_use", $"replication slot {_slot} is in use by process {pid} ({user})", remedy)
                {
                    Severity = Severity.Wait,
                },
            ];
    }

    private static Finding Hint(string name, string problem, string remedy) =>
        new(name, problem, remedy) { Severity = Severity.Hint };
}
