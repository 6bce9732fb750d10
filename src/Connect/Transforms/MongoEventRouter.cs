using System.Text.Encodings.Web;
using System.Text.Json;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Transforms;

/// <summary>Debezium's outbox router for MongoDB: gives a document to the <see cref="EventRouter"/> as a row.</summary>
internal sealed class MongoEventRouter(TransformOptions options) : ITransform
{
    private static readonly JsonSerializerOptions Indented =
        new() { WriteIndented = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, MaxDepth = 256 };

    /// <summary>A number in the timestamp's field counts milliseconds since 1970.</summary>
    private static readonly Schema Millis = Schema.Int64.Named(LogicalTypes.Timestamp).AsOptional();

    private readonly EventRouter _router = new(options, "collection", "_id");
    private readonly DocumentEvents _events = new(options);
    private readonly DocumentValues _values = new(arraysAsStructs: false, name => name);
    private readonly string _payload = options.Text("collection.field.event.payload", "payload");
    private readonly string? _timestamp = options.Optional("collection.field.event.timestamp");
    private readonly bool _expands = options.Flag("collection.expand.json.payload", false);

    public ConnectRecord? Apply(ConnectRecord record) => _events.Converted(record, () =>
    {
        if (DocumentEvents.EnvelopeOf(record) is not { } envelope || envelope["op"].Text is not ("c" or "r"))
            return _router.Apply(record);
        var name = $"{record.Topic}.Value";
        var row = _events.StructOf(name,
            [.. DocumentText.Parse(envelope["after"].Text ?? "{}").EnumerateObject().Select(field =>
            {
                var (schema, value) = field.Name == _payload && !_expands
                    && field.Value.ValueKind is JsonValueKind.Object or JsonValueKind.Array
                        ? (Schema.String.AsOptional(), Value.Of(JsonSerializer.Serialize(field.Value, Indented)))
                        : _values.Of(field.Value, $"{name}.{field.Name}");
                var isMillis = field.Name == _timestamp && schema.Logical.Kind == LogicalKind.Integer;
                return (new Field(field.Name, isMillis ? Millis : schema), value);
            })]);
        return _router.Apply(record with { Value = Value.Of(envelope.With(envelope.Schema, "after", Value.Of(row))) });
    });
}
