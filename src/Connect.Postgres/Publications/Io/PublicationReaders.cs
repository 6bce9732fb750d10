using System.Text.RegularExpressions;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Npgsql;

namespace Millrace.Connect.Postgres.Publications.Io;

/// <summary>
/// Finds the other readers of a publication, which PostgreSQL does not record. A streaming session names the
/// publication in its START_REPLICATION command, and a connector that has no slot yet holds an advisory lock.
/// </summary>
internal static partial class PublicationReaders
{
    private const string ReaderLock = "hashtext('millrace publication ' || $1)";

    private const string OwnerSql = $"""
        SELECT coalesce((SELECT pg_has_role(pubowner, 'USAGE') FROM pg_publication WHERE pubname = $1::name), true),
               (SELECT obj_description(oid, 'pg_publication') FROM pg_publication WHERE pubname = $1::name),
               pg_is_in_recovery(),
               ARRAY(SELECT DISTINCT a.application_name FROM pg_locks l JOIN pg_stat_activity a ON a.pid = l.pid
                     WHERE l.locktype = 'advisory' AND a.datname = current_database()
                           AND l.classid = {ReaderLock}::oid AND l.objid <> hashtext($2)::oid)
        """;

    private const string SlotsSql = """
        SELECT s.slot_name::text, coalesce(a.query, ''), coalesce(a.application_name, '')
        FROM pg_replication_slots s LEFT JOIN pg_stat_activity a ON a.pid = s.active_pid
        WHERE s.plugin = 'pgoutput' AND s.database = current_database() AND s.slot_name <> $1 ORDER BY 1
        """;

    /// <summary>The comment on a publication that the connector has created.</summary>
    public static string Mark(ConnectorConfig config) =>
        $"Created by Millrace for replication slot {config[PostgresProperties.SlotName]}";

    /// <summary>Shows other connectors that this one reads the publication, until the session ends.</summary>
    public static async Task JoinAsync(NpgsqlConnection sql, ConnectorConfig config, CancellationToken cancellation)
    {
        await using var command = Command(sql, $"SELECT pg_advisory_lock_shared({ReaderLock}, hashtext($2))",
            config[PostgresProperties.PublicationName], config[PostgresProperties.SlotName]);
        await command.ExecuteNonQueryAsync(cancellation);
    }

    public static async Task<PublicationUse> ReadAsync(
        NpgsqlConnection sql, ConnectorConfig config, CancellationToken cancellation)
    {
        var (name, slot) = (config[PostgresProperties.PublicationName], config[PostgresProperties.SlotName]);
        var (readers, subscriptions, possible) = (new List<string>(), new List<string>(), new List<string>());
        await using (var slots = Command(sql, SlotsSql, slot))
        {
            await using var row = await slots.ExecuteReaderAsync(cancellation);
            while (await row.ReadAsync(cancellation))
            {
                var (other, query) = ($"slot {row.GetString(0)}", row.GetString(1));
                if (PublicationNames().Match(query) is not { Success: true } names)
                    possible.Add(other);
                else if (names.Groups[1].Value.Split(',').Any(
                    n => n.Trim(' ', '"').Equals(name, StringComparison.OrdinalIgnoreCase)))
                    readers.Add(other);

                // Debezium and pg_recvlogical quote the names of options; a subscription does not.
                if (readers.Contains(other) && query.Contains("(proto_version", StringComparison.Ordinal)
                    && !row.GetString(2).StartsWith("millrace", StringComparison.Ordinal))
                    subscriptions.Add(other);
            }
        }
        await using var command = Command(sql, OwnerSql, name, slot);
        await using var owner = await command.ExecuteReaderAsync(cancellation);
        await owner.ReadAsync(cancellation);
        return new PublicationUse(owner.GetBoolean(0), owner.GetValue(1) as string == Mark(config), owner.GetBoolean(2))
        {
            Readers = [.. readers, .. owner.GetFieldValue<string[]>(3)],
            Subscriptions = subscriptions,
            PossibleReaders = possible,
        };
    }

    private static NpgsqlCommand Command(NpgsqlConnection sql, string text, params string[] values)
    {
        var command = new NpgsqlCommand(text, sql);
        foreach (var value in values)
            command.Parameters.Add(new NpgsqlParameter { Value = value });
        return command;
    }

    [GeneratedRegex("""^START_REPLICATION.*publication_names"? +'([^']*)'""")]
    private static partial Regex PublicationNames();
}
