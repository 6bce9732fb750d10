using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Json;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Formats;
using Kind = Google.Protobuf.Reflection.FieldDescriptorProto.Type;

namespace Millrace.Schemas.Display;

/// <summary>
/// Shows the fields that <see cref="ProtobufWire"/> reads in Protobuf's JSON mapping: lowerCamelCase names, 64-bit
/// numbers as strings, and absent fields omitted. Thread-safe.
/// </summary>
internal sealed class ProtobufDisplay(ProtobufSchema schema)
{
    private const int MaxDecimalSize = 1024;
    private const string WellKnown = ".google.protobuf.";

    /// <summary>The well-known types that are written as the value of their only field.</summary>
    private static readonly HashSet<string> Transparent =
    [
        .. new[]
        {
            "Value", "Struct", "ListValue", "DoubleValue", "FloatValue", "Int64Value", "UInt64Value", "Int32Value",
            "UInt32Value", "BoolValue", "StringValue", "BytesValue",
        }.Select(name => WellKnown + name),
    ];

    /// <param name="json">The output.</param>
    /// <param name="payload">The message.</param>
    /// <param name="indexes">The path of its type.</param>
    public void Write(Utf8JsonWriter json, ReadOnlyMemory<byte> payload, int[] indexes) =>
        WriteMessage(json, Codec.MessageAt(schema, indexes), payload);

    private static string DurationOf(long seconds, long nanos) =>
        $"{(seconds < 0 || nanos < 0 ? "-" : "")}{Math.Abs(seconds)}{JsonForms.Fraction(Math.Abs(nanos))}s";

    private static string DecimalOf(ReadOnlySpan<byte> unscaled, int scale)
    {
        if (unscaled.Length > MaxDecimalSize || Math.Abs((long)scale) > MaxDecimalSize)
            throw new FormatException($"a decimal has more than {MaxDecimalSize} bytes or places");
        var text = new BigInteger(unscaled, isBigEndian: true)
            .ToString($"D{Math.Max(0, scale) + 1}", CultureInfo.InvariantCulture);
        return scale > 0 ? text.Insert(text.Length - scale, ".") : text + new string('0', -scale);
    }

    private static string TextOf(Kind type, WireValue value) => type switch
    {
        Kind.TypeString => Encoding.UTF8.GetString(value.Bytes.Span),
        Kind.TypeUint64 or Kind.TypeFixed64 => $"{value.Bits}",
        _ => ProtobufWire.ValueOf(type, value.Bits).Text!,
    };

    private void WriteMessage(Utf8JsonWriter json, string name, ReadOnlyMemory<byte> payload)
    {
        if (schema.LayoutOf(name) is not { } layout)
        {
            json.WriteBase64StringValue(payload.Span); // Some registries know types that no reference declares.
            return;
        }
        var found = ProtobufWire.Split(layout, payload, out _);
        if (name is WellKnown + "Timestamp" or WellKnown + "Duration")
        {
            var (seconds, nanos) = ((long)found[0].Value.Bits, (long)found[1].Value.Bits);
            json.WriteStringValue(name == WellKnown + "Duration" ? DurationOf(seconds, nanos)
                : JsonForms.Time(JsonForms.Moment, seconds, nanos, "Z"));
        }
        else if (name == ".confluent.type.Decimal")
        {
            json.WriteStringValue(DecimalOf(found[0].Value.Bytes.Span, (int)found[2].Value.Bits));
        }
        else if (Transparent.Contains(name))
        {
            var only = Math.Max(0, Array.FindIndex(found, field => field.IsPresent));
            WriteField(json, layout.Members[only], found[only]);
        }
        else
        {
            json.WriteStartObject();
            foreach (var (i, member) in layout.Members.Index().Where(member => found[member.Index].IsPresent))
            {
                json.WritePropertyName(member.Extension is null ? member.Descriptor.JsonName : $"[{member.Extension}]");
                WriteField(json, member, found[i]);
            }
            json.WriteEndObject();
        }
    }

    private void WriteField(Utf8JsonWriter json, ProtoMember member, WireField found)
    {
        if (!member.IsRepeated)
        {
            WriteOne(json, member, found.Value);
        }
        else if (MapEntryOf(member) is { Members: [var key, var value] } entry)
        {
            var entries = new OrderedDictionary<string, WireValue>();
            foreach (var item in found.Items ?? [])
            {
                var parts = ProtobufWire.Split(entry, item.Bytes, out _);
                entries[TextOf(key.Descriptor.type, parts[0].Value)] = parts[1].Value;
            }
            json.WriteStartObject();
            foreach (var (name, content) in entries)
            {
                json.WritePropertyName(name);
                WriteOne(json, value, content);
            }
            json.WriteEndObject();
        }
        else
        {
            json.WriteStartArray();
            foreach (var item in found.Items ?? [])
                WriteOne(json, member, item);
            json.WriteEndArray();
        }
    }

    private void WriteOne(Utf8JsonWriter json, ProtoMember member, WireValue value)
    {
        var field = member.Descriptor;
        switch (field.type)
        {
            case Kind.TypeMessage or Kind.TypeGroup: WriteMessage(json, field.TypeName, value.Bytes); break;
            case Kind.TypeString: json.WriteStringValue(value.Bytes.Span); break;
            case Kind.TypeBytes: json.WriteBase64StringValue(value.Bytes.Span); break;
            case Kind.TypeFloat: json.WriteNumber(BitConverter.UInt32BitsToSingle((uint)value.Bits)); break;
            case Kind.TypeDouble: json.WriteNumber(BitConverter.UInt64BitsToDouble(value.Bits)); break;
            case Kind.TypeEnum when field.TypeName == WellKnown + "NullValue": json.WriteNullValue(); break;
            case Kind.TypeEnum
                when schema.Enums[field.TypeName].Values.Find(it => it.Number == (int)value.Bits) is { } symbol:
                json.WriteStringValue(symbol.Name);
                break;
            case Kind.TypeInt64 or Kind.TypeUint64 or Kind.TypeSint64 or Kind.TypeFixed64 or Kind.TypeSfixed64:
                json.WriteStringValue(TextOf(field.type, value));
                break;
            default: json.WriteRawValue(TextOf(field.type, value)); break;
        }
    }

    /// <summary>Detects a map by its entry's name, because registries that reformat a schema drop the option.</summary>
    private ProtoLayout? MapEntryOf(ProtoMember member) => schema.LayoutOf(member.Descriptor.TypeName) is
    { Descriptor.Fields: [{ Name: "key", Number: 1, TypeName: "" }, { Name: "value", Number: 2 }] } entry
        && entry.Descriptor.Name.Equals(member.Descriptor.Name.Replace("_", "", StringComparison.Ordinal) + "Entry",
            StringComparison.OrdinalIgnoreCase) ? entry : null;
}
