using System.Text.Json;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Formats;

namespace Millrace.Schemas.Display;

/// <summary>
/// Shows what <see cref="AvroCodec"/> reads as JSON: unions without their branch name, bytes in Base64, and logical
/// types in readable form. Thread-safe.
/// </summary>
internal sealed class AvroDisplay(AvroSchema schema)
{
    private const int MaxDecimalBytes = 256;
    private const int SecondsOfDay = 86400;
    private const long NanosOfSecond = 1_000_000_000;

    private static readonly Dictionary<string, (string Format, long PerSecond, string Zone)> Times = new()
    {
        ["time-millis"] = ("HH:mm:ss", 1_000, ""),
        ["time-micros"] = ("HH:mm:ss", 1_000_000, ""),
        ["timestamp-millis"] = (JsonForms.Moment, 1_000, "Z"),
        ["timestamp-micros"] = (JsonForms.Moment, 1_000_000, "Z"),
        ["timestamp-nanos"] = (JsonForms.Moment, NanosOfSecond, "Z"),
        ["local-timestamp-millis"] = (JsonForms.Moment, 1_000, ""),
        ["local-timestamp-micros"] = (JsonForms.Moment, 1_000_000, ""),
        ["local-timestamp-nanos"] = (JsonForms.Moment, NanosOfSecond, ""),
    };

    private readonly AvroCodec _codec = new(schema.Root);

    /// <summary>The limit is generous, because an absent optional field takes one byte, but its name many.</summary>
    public void Write(Utf8JsonWriter json, ReadOnlyMemory<byte> payload) =>
        Write(json, _codec.Root, _codec.ReadNested(payload), maxBytes: (1 << 20) + 64L * payload.Length);

    private static void Write(Utf8JsonWriter json, AvroNode node, Value value, long maxBytes)
    {
        if (json.BytesCommitted + json.BytesPending > maxBytes)
            throw new FormatException("the payload declares too many items for its size");
        (node, value) = node.Resolve(value);
        if (value.Struct is { } record)
        {
            WriteFields(json, node, record.Values, maxBytes);
        }
        else if (node.Type.Kind == AvroKind.Map)
        {
            json.WriteStartObject();
            foreach (var entry in value.Entries)
            {
                json.WritePropertyName(entry.Key.Utf8.Span);
                Write(json, node.Children[0], entry.Value, maxBytes);
            }
            json.WriteEndObject();
        }
        else if (node.Type.Kind == AvroKind.Array)
        {
            json.WriteStartArray();
            foreach (var item in node.ItemsOf(value))
                Write(json, node.Children[0], item, maxBytes);
            json.WriteEndArray();
        }
        else
        {
            WriteScalar(json, node, value);
        }
    }

    private static void WriteFields(Utf8JsonWriter json, AvroNode node, ArraySegment<Value> values, long maxBytes)
    {
        json.WriteStartObject();
        for (var i = 0; i < values.Count; i++)
        {
            json.WritePropertyName(node.Type.Fields[i].Name);
            Write(json, node.Children[i], values[i], maxBytes);
        }
        json.WriteEndObject();
    }

    private static void WriteScalar(Utf8JsonWriter json, AvroNode node, Value value)
    {
        switch (node.Type.Kind)
        {
            case AvroKind.Null: json.WriteNullValue(); break;
            case AvroKind.Boolean: json.WriteBooleanValue(value.AsBoolean); break;
            case AvroKind.Float: json.WriteNumber(Coercion.FloatOf(value)); break;
            case AvroKind.Double: json.WriteNumber(value.AsDouble); break;
            case AvroKind.String or AvroKind.Enum: json.WriteStringValue(value.Utf8.Span); break;
            case AvroKind.Int or AvroKind.Long when TimeOf(node.Type.LogicalType, value.AsInt64) is { } time:
                json.WriteStringValue(time);
                break;
            case AvroKind.Int or AvroKind.Long: json.WriteNumberValue(value.AsInt64); break;
            case var _ when node.Decimal is { } decimalSchema:
                json.WriteStringValue(value.AsBytes.Length <= MaxDecimalBytes ? Logical.Text(decimalSchema, value)
                    : throw new FormatException($"a decimal has {value.AsBytes.Length} bytes"));
                break;
            default: json.WriteBase64StringValue(value.AsBytes.Span); break;
        }
    }

    private static string? TimeOf(string? logicalType, long count)
    {
        if (logicalType == "date")
            return JsonForms.Time("yyyy-MM-dd", count * SecondsOfDay, 0);
        if (logicalType is null || !Times.TryGetValue(logicalType, out var time))
            return null;
        var (seconds, rest) = Math.DivRem(count, time.PerSecond);
        if (rest < 0)
            (seconds, rest) = (seconds - 1, rest + time.PerSecond);
        var isOutsideDay = time.Format != JsonForms.Moment && seconds is < 0 or >= SecondsOfDay;
        return isOutsideDay ? null
            : JsonForms.Time(time.Format, seconds, rest * (NanosOfSecond / time.PerSecond), time.Zone);
    }
}
