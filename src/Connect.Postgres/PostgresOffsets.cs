using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Connect.Cdc.Tasks;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Publications;
using Millrace.Connect.Postgres.Replication;

namespace Millrace.Connect.Postgres;

/// <summary>
/// Reads and changes a connector's stored position in Kafka Connect's form. The slot is never touched: the next start
/// compares it with the position, and reports a gap if it cannot continue there.
/// </summary>
internal static class PostgresOffsets
{
    public static StoredPosition Of(ConnectorConfig config, string bootstrapServers) => new(
        config, bootstrapServers, StoredState.Keys(config),
            new() { ["server"] = config[CaptureProperties.TopicPrefix] })
    {
        Checked = Checked,
        KeepsState = true,
    };

    private static byte[] Checked(JsonObject offset)
    {
        if (offset["lsn"] is not JsonValue value || !value.TryGetValue(out long lsn) || lsn <= 0)
            throw new FormatException("The offset needs \"lsn\": a positive number, such as SELECT '0/16B3748'::pg_lsn "
                + "- '0/0' returns");
        var json = JsonSerializer.SerializeToUtf8Bytes(offset);
        try
        {
            // In our own offsets both members are the position, and editing only one of them would have no effect.
            if (SourceOffset.FromJson(json) is { SystemId.Length: > 0 } position && position.End.Value != (ulong)lsn)
                throw new FormatException("\"lsn\" and \"lsn_proc\" differ; give both the new position");
        }
        catch (ConnectorException wrong)
        {
            throw new FormatException($"The offset is invalid: {wrong.InnerException?.Message}", wrong);
        }

        return json;
    }
}
