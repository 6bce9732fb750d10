using System.Globalization;
using System.Text;
using Millrace.Connect.Config;
using Millrace.Connect.Sources;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Cdc;

/// <summary>Builds the records that describe no row: heartbeats and transaction boundaries.</summary>
internal sealed class ControlRecords(ConverterSettings settings)
{
    private const string Namespace = "io.debezium.connector.common.";

    private static readonly Schema HeartbeatKeySchema =
        Schema.Struct(Namespace + "ServerNameKey", 1, new Field("serverName", Schema.String));

    private static readonly Schema HeartbeatSchema =
        Schema.Struct(Namespace + "Heartbeat", 1, new Field("ts_ms", Schema.Int64));

    private static readonly Schema TransactionKeySchema =
        Schema.Struct(Namespace + "TransactionMetadataKey", 1, new Field("id", Schema.String));

    private static readonly Schema TransactionValueSchema = Schema.Struct(Namespace + "TransactionMetadataValue", 1,
        new Field("status", Schema.String), new Field("id", Schema.String),
        new Field("event_count", Schema.Int64.AsOptional()),
        new Field("data_collections", Schema.ArrayOf(Schema.Struct("event.collection", 1,
            new Field("data_collection", Schema.String), new Field("event_count", Schema.Int64)).AsOptional())
            .AsOptional()),
        new Field("ts_ms", Schema.Int64));

    public (Payload Key, Payload Value) Heartbeat(string serverName, long nowMs) => (
        Key(HeartbeatKeySchema, $"{{\"serverName\":{Json(serverName)}}}"),
        Value(HeartbeatSchema, string.Create(CultureInfo.InvariantCulture, $"{{\"ts_ms\":{nowMs}}}")));

    public (Payload Key, Payload Value) Begin(in SourcePosition position)
    {
        var id = Json(position.Transaction ?? "");
        return (Key(TransactionKeySchema, $"{{\"id\":{id}}}"), Value(TransactionValueSchema,
            $"{{\"status\":\"BEGIN\",\"id\":{id},\"event_count\":null,\"data_collections\":null,"
            + string.Create(CultureInfo.InvariantCulture, $"\"ts_ms\":{position.CommitMicros / 1000}}}")));
    }

    public (Payload Key, Payload Value) End(in SourcePosition position, IReadOnlyDictionary<string, long> counts)
    {
        var id = Json(position.Transaction ?? "");
        var collections = string.Join(',', counts.Select(c => string.Create(CultureInfo.InvariantCulture,
            $"{{\"data_collection\":{Json(c.Key)},\"event_count\":{c.Value}}}")));
        return (Key(TransactionKeySchema, $"{{\"id\":{id}}}"), Value(TransactionValueSchema,
            string.Create(CultureInfo.InvariantCulture,
                $"{{\"status\":\"END\",\"id\":{id},\"event_count\":{counts.Values.Sum()},") +
            string.Create(CultureInfo.InvariantCulture,
                $"\"data_collections\":[{collections}],\"ts_ms\":{position.CommitMicros / 1000}}}")));
    }

    private Payload Key(Schema schema, string payload) => With(schema, settings.KeySchemas, payload);

    private Payload Value(Schema schema, string payload) => With(schema, settings.ValueSchemas, payload);

    private static Payload With(Schema schema, bool written, string payload) => new(schema, Encoding.UTF8.GetBytes(
        written ? $"{{\"schema\":{schema},\"payload\":{payload}}}" : payload));

    private static string Json(string text)
    {
        var output = new JsonOutput();
        output.String(text);
        return Encoding.UTF8.GetString(output.Written);
    }
}
