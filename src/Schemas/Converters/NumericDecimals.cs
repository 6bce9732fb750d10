using System.Text;
using System.Text.Json;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Schemas.Converters;

/// <summary>The JsonConverter's decimal.format=NUMERIC: decimals as JSON numbers instead of Base64 text.</summary>
internal static class NumericDecimals
{
    /// <summary>Copies a value's JSON with its decimals, at any depth, as numbers.</summary>
    public static void Write(Schema schema, ReadOnlySpan<byte> json, JsonOutput output)
    {
        if (!HasDecimals(schema))
        {
            output.Raw(json);
            return;
        }
        var reader = new Utf8JsonReader(json);
        reader.Read();
        var copied = 0;
        Visit(schema, ref reader, json, ref copied, output);
        output.Raw(json[copied..]);
    }

    /// <summary>Returns the schema with its decimal default values as numbers.</summary>
    public static Schema WithDefaults(Schema schema)
    {
        var output = new JsonOutput();
        if (schema.Default is { } json)
            Write(schema, Encoding.UTF8.GetBytes(json), output);
        return schema with
        {
            Default = schema.Default is null ? null : Encoding.UTF8.GetString(output.Written),
            Fields = schema.Fields?.Select(field => field with { Schema = WithDefaults(field.Schema) }).ToList(),
        };
    }

    public static bool HasDecimals(Schema? schema) => schema is not null && (LogicalTypes.IsDecimal(schema)
        || HasDecimals(schema.Items ?? schema.Values) || schema.Fields?.Any(f => HasDecimals(f.Schema)) == true);

    private static void Visit(
        Schema? schema, ref Utf8JsonReader reader, ReadOnlySpan<byte> json, ref int copied, JsonOutput output)
    {
        if (reader.TokenType == JsonTokenType.String && LogicalTypes.IsDecimal(schema))
        {
            output.Raw(json[copied..(int)reader.TokenStartIndex]);
            output.Raw(LogicalTypes.DecimalText(schema!, Value.OfBytes(reader.GetBytesFromBase64())));
            copied = (int)reader.BytesConsumed;
        }
        if (reader.TokenType is not (JsonTokenType.StartArray or JsonTokenType.StartObject))
            return;
        for (var i = 0; reader.Read() && reader.TokenType is not (JsonTokenType.EndArray or JsonTokenType.EndObject);)
        {
            if (reader.TokenType != JsonTokenType.PropertyName)
                Visit(schema?.Fields?[i++].Schema ?? schema?.Items ?? schema?.Values, ref reader, json, ref copied,
                    output);
        }
    }
}
