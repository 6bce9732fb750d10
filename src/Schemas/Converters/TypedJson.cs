using System.Text;
using System.Text.Json;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Schemas.Converters;

/// <summary>A value that does not match its schema.</summary>
public sealed class FieldException(string? field, string reason) : FormatException(reason)
{
    /// <summary>The field that holds the value; null for a whole key or value.</summary>
    public string? Field { get; } = field;

    /// <summary>Returns the same error as seen from the struct that has the named field.</summary>
    public FieldException In(string name) => new(Field is null ? name : $"{name}.{Field}", Message);
}

/// <summary>
/// Reads a JSON payload by its schema. Where Kafka's converter would make 0 of a string or drop a member, this refuses
/// the record.
/// </summary>
/// <param name="json">The payload, which the values refer to.</param>
/// <param name="replaceNull">Whether null in an optional field becomes the field's default.</param>
internal readonly struct TypedJson(ReadOnlyMemory<byte> json, bool replaceNull)
{
    /// <inheritdoc cref="JsonRecords.AllowsLostValues"/>
    public bool AllowsLostValues { get; init; }

    /// <exception cref="FieldException">The value does not match the schema.</exception>
    public Value Read(Schema schema, string? field, ref Utf8JsonReader reader)
    {
        switch (reader.TokenType)
        {
            case JsonTokenType.Null when AllowsLostValues && schema.Default is null:
                return default;
            case JsonTokenType.Null:
                return schema.Optional && !replaceNull ? default : Absent(schema, field);
            case JsonTokenType.StartObject when schema.Fields is not null:
                return ReadStruct(schema, ref reader);
            case JsonTokenType.StartArray when schema.Items is { } item:
                var items = new List<Value>();
                while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
                    items.Add(Read(item, field, ref reader));
                return Value.OfItems([.. items]);
            case JsonTokenType.StartObject or JsonTokenType.StartArray when schema.Keys is not null:
                return ReadMap(schema, field, ref reader);
            case JsonTokenType.String when schema.Type == "bytes":
                return reader.TryGetBytesFromBase64(out var bytes) ? Value.OfBytes(bytes)
                    : throw new FieldException(field, "the value is not Base64");
        }
        var value = Value.Read(json, ref reader);
        var fits = value.Kind switch
        {
            DataKind.String => schema.Type == "string"
                || (schema.Type is "double" or "float" && value.Text is "NaN" or "Infinity" or "-Infinity"),
            DataKind.Integer => schema.Type switch
            {
                "int64" or "double" or "float" => true,
                "int32" => value.AsInt64 == (int)value.AsInt64,
                "int16" => value.AsInt64 == (short)value.AsInt64,
                "int8" => value.AsInt64 == (sbyte)value.AsInt64,
                _ => false,
            },
            DataKind.Number => schema.Type is "double" or "float",
            _ => value.Kind == DataKind.Boolean && schema.Type == "boolean",
        };
        return fits ? value
            : value.Kind is DataKind.Integer or DataKind.Number && LogicalTypes.IsDecimal(schema)
                ? Rescaled(schema, field, value)
            : throw new FieldException(field, $"the value is not of its schema's type {schema.Type}");
    }

    /// <summary>Turns a decimal that was written with decimal.format=NUMERIC into its unscaled bytes.</summary>
    private static Value Rescaled(Schema schema, string? field, Value number)
    {
        var exact = DataType.Of(null).ReadNumber(number);
        var scale = LogicalTypes.ScaleOf(schema);
        return exact.HasScale(scale) ? Value.OfBytes(exact.At(scale).ToByteArray(isBigEndian: true))
            : throw new FieldException(field, "the decimal has more digits than its schema's scale");
    }

    private static Value Absent(Schema schema, string? field)
    {
        if (schema.Default is null)
            return schema.Optional ? default : throw new FieldException(field, "the value is null, but is required");
        var standard = Encoding.UTF8.GetBytes(schema.Default);
        var reader = new Utf8JsonReader(standard);
        reader.Read();
        return new TypedJson(standard, replaceNull: false).Read(schema, field, ref reader);
    }

    private Value ReadStruct(Schema schema, ref Utf8JsonReader reader)
    {
        var fields = schema.Fields!;
        var values = new Value[fields.Count];
        Span<bool> seen = fields.Count <= 256 ? stackalloc bool[fields.Count] : new bool[fields.Count];
        for (var i = 0; reader.Read() && reader.TokenType != JsonTokenType.EndObject; i++)
        {
            if (i >= fields.Count || reader.ValueIsEscaped || !Ascii.Equals(reader.ValueSpan, fields[i].Name))
                i = schema.IndexOf(reader.GetString()!);
            if (i < 0)
                throw new FieldException(reader.GetString(), "the field is not in the record's schema");
            reader.Read();
            (values[i], seen[i]) = (Read(fields[i].Schema, fields[i].Name, ref reader), true);
        }
        for (int i; (i = seen.IndexOf(false)) >= 0; seen[i] = true)
            values[i] = Absent(fields[i].Schema, fields[i].Name);
        return Value.Of(new Struct(schema, values));
    }

    /// <summary>Reads an object, or the array of pairs of a map whose keys are not strings.</summary>
    private Value ReadMap(Schema schema, string? field, ref Utf8JsonReader reader)
    {
        var entries = new List<KeyValuePair<Value, Value>>();
        var hasPairs = reader.TokenType == JsonTokenType.StartArray;
        while (reader.Read() && reader.TokenType is not (JsonTokenType.EndObject or JsonTokenType.EndArray))
        {
            if (hasPairs && !(reader.TokenType == JsonTokenType.StartArray && reader.Read()))
                throw NoPair();
            var key = Element(schema.Keys!, field, ref reader);
            reader.Read();
            entries.Add(new(key, Element(schema.Values!, field, ref reader)));
            if (hasPairs && !(reader.Read() && reader.TokenType == JsonTokenType.EndArray))
                throw NoPair();
        }
        return Value.OfEntries([.. entries]);

        FieldException NoPair() => new(field, "an entry of the map is not a pair");
    }

    private Value Element(Schema schema, string? field, ref Utf8JsonReader reader) =>
        reader.TokenType != JsonTokenType.EndArray ? Read(schema, field, ref reader)
            : throw new FieldException(field, "an entry of the map is not a pair");
}
