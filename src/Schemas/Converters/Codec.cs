using Millrace.Schemas.Data;
using Millrace.Schemas.Formats;
using Millrace.Schemas.Json;
using Millrace.Schemas.Serdes;

namespace Millrace.Schemas.Converters;

/// <summary>
/// Encodes and decodes the payloads of one registered schema, and knows that schema in Kafka Connect's data model.
/// Owned by one task.
/// </summary>
internal abstract class Codec
{
    /// <summary>The deepest nesting of a value whose schema is recursive.</summary>
    protected const int MaxDepth = 120;

    /// <summary>Connect's model cannot be recursive, so a type that contains itself continues as JSON text.</summary>
    protected static readonly Schema JsonSchemaOfText = Schema.String.Named("io.debezium.data.Json").AsOptional();

    /// <summary>Named types that are used again are expanded each time, which can multiply a schema's size.</summary>
    private const int MaxTypes = 100_000;

    private int _types;

    public abstract Schema Schema { get; }

    /// <param name="schema">The schema.</param>
    /// <param name="indexes">The path of a Protobuf message.</param>
    /// <exception cref="FormatException">The schema has no form in Connect's model.</exception>
    public static Codec Of(ParsedSchema schema, int[] indexes) => schema switch
    {
        AvroSchema avro => new AvroCodec(avro.Root),
        ProtobufSchema protobuf => new ProtobufCodec(protobuf, MessageAt(protobuf, indexes)),
        _ => new JsonSchemaCodec((JsonSchema)schema),
    };

    /// <summary>Returns a codec that reads the records of one version of a subject as those of the latest.</summary>
    /// <inheritdoc cref="Of(ParsedSchema, int[])"/>
    public static Codec Of(ParsedSchema schema, int[] indexes, ParsedSchema latest) => (schema, latest) switch
    {
        (AvroSchema from, AvroSchema to) => new AvroProjection(new AvroCodec(from.Root), new AvroCodec(to.Root)),
        (ProtobufSchema from, ProtobufSchema to) when MessageAt(from, indexes) is var name => new ProtobufCodec(to,
            to.Messages.ContainsKey(name) ? name : throw new FormatException($"the latest version lacks {name[1..]}")),
        (JsonSchema, JsonSchema to) => new JsonSchemaCodec(to),
        _ => throw new FormatException($"it is {schema.Format.Name()}, and the latest version {latest.Format.Name()}"),
    };

    public static string MessageAt(ProtobufSchema schema, int[] indexes) => schema.MessageAt(indexes)
        ?? throw new FormatException($"its schema has no message at the indexes [{string.Join(',', indexes)}]");

    /// <exception cref="FormatException">The payload does not fit the schema.</exception>
    public abstract (Schema? Schema, Value Value) Read(ReadOnlyMemory<byte> payload);

    /// <exception cref="FieldException">The value does not fit the schema.</exception>
    public abstract void Write(Schema? from, Value value, CodecOptions options, WireOutput output);

    protected static Value AsJsonText(Schema schema, Value value)
    {
        var output = new JsonOutput();
        Logical.WriteJson(schema, value, output);
        return Value.OfUtf8(output.ToArray());
    }

    internal static Value OfJsonText(Value text)
    {
        try
        {
            return Value.OfJson(text.Utf8);
        }
        catch (System.Text.Json.JsonException wrong)
        {
            throw new FieldException(null, $"the value is not valid JSON: {wrong.Message}");
        }
    }

    protected static Value Checked(ReadOnlyMemory<byte> text) => System.Text.Unicode.Utf8.IsValid(text.Span)
        ? Value.OfUtf8(text) : throw new FormatException("a string is not UTF-8");

    protected static int Deeper(int depth) => depth < MaxDepth ? depth + 1
        : throw new FormatException($"it is nested deeper than {MaxDepth} levels");

    protected void CountType()
    {
        if (++_types > MaxTypes)
            throw new FormatException($"its schema expands to more than {MaxTypes} types");
    }
}

/// <summary>How values are written.</summary>
/// <param name="Coercion">Fits them to the schema.</param>
internal sealed record CodecOptions(Coercion Coercion)
{
    /// <summary>Whether JSON has decimals as numbers instead of Base64 text.</summary>
    public bool IsNumeric { get; init; }

    /// <summary>Whether JSON is checked against its schema.</summary>
    public bool Validates { get; init; }
}
