using System.Text;
using Millrace.Connect.Config;
using Millrace.Connect.Sources;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Cdc;

/// <summary>
/// Builds the records that describe no row: heartbeats and transaction boundaries. Each is valid until the next.
/// </summary>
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

    private readonly JsonOutput _output = new();
    private readonly Dictionary<Schema, byte[]> _prefixes = new(ReferenceEqualityComparer.Instance);

    public (Payload Key, Payload Value) Heartbeat(string serverName, long nowMs)
    {
        var key = Key(HeartbeatKeySchema, "\"serverName\":"u8, serverName);
        var start = Open(HeartbeatSchema, settings.ValueSchemas);
        _output.Raw("\"ts_ms\":"u8);
        _output.Long(nowMs);
        return (key, Close(HeartbeatSchema, settings.ValueSchemas, start));
    }

    public (Payload Key, Payload Value) Begin(in SourcePosition position) => Boundary(position, null);

    public (Payload Key, Payload Value) End(in SourcePosition position, IReadOnlyDictionary<string, long> counts) =>
        Boundary(position, counts);

    private (Payload Key, Payload Value) Boundary(in SourcePosition position, IReadOnlyDictionary<string, long>? counts)
    {
        var id = position.Transaction ?? "";
        var key = Key(TransactionKeySchema, "\"id\":"u8, id);
        var start = Open(TransactionValueSchema, settings.ValueSchemas);
        _output.Raw(counts is null ? "\"status\":\"BEGIN\",\"id\":"u8 : "\"status\":\"END\",\"id\":"u8);
        _output.String(id);
        if (counts is null)
            _output.Raw(",\"event_count\":null,\"data_collections\":null"u8);
        else
            WriteCounts(counts);
        _output.Raw(",\"ts_ms\":"u8);
        _output.Long(position.CommitMicros / 1000);
        return (key, Close(TransactionValueSchema, settings.ValueSchemas, start));
    }

    private void WriteCounts(IReadOnlyDictionary<string, long> counts)
    {
        _output.Raw(",\"event_count\":"u8);
        _output.Long(counts.Values.Sum());
        _output.Raw(",\"data_collections\":["u8);
        var separator = ""u8;
        foreach (var (collection, count) in counts)
        {
            _output.Raw(separator);
            _output.Raw("{\"data_collection\":"u8);
            _output.String(collection);
            _output.Raw(",\"event_count\":"u8);
            _output.Long(count);
            _output.Raw((byte)'}');
            separator = ","u8;
        }
        _output.Raw((byte)']');
    }

    private Payload Key(Schema schema, ReadOnlySpan<byte> member, string text)
    {
        _output.Clear();
        var start = Open(schema, settings.KeySchemas);
        _output.Raw(member);
        _output.String(text);
        return Close(schema, settings.KeySchemas, start);
    }

    /// <summary>Writes what precedes the payload's first member, and returns where that starts.</summary>
    private int Open(Schema schema, bool withSchema)
    {
        var start = _output.Length;
        if (!_prefixes.TryGetValue(schema, out var prefix))
            _prefixes[schema] = prefix = Encoding.UTF8.GetBytes($"{{\"schema\":{schema},\"payload\":{{");
        _output.Raw(withSchema ? prefix : "{"u8);
        return start;
    }

    private Payload Close(Schema schema, bool withSchema, int start)
    {
        _output.Raw(withSchema ? "}}"u8 : "}"u8);
        return new Payload(schema, _output.Since(start));
    }
}
