using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Streams.Planning;

namespace Millrace.Streams.Formats;

/// <summary>
/// Reads and writes the keys or the values of a topic in Avro, Protobuf or JSON Schema, with the registry. A record's
/// schema id decides its format. Calls block when a schema is not cached.
/// </summary>
/// <exception cref="FormatException">Any call, if the data does not fit.</exception>
/// <exception cref="IOException">Any call, if the registry is unavailable.</exception>
internal sealed class RegistryRecords(Relation relation, string topic, bool isKey)
{
    private string Part => isKey ? "key" : "value";

    /// <summary>Keeps NULL in a field that has a default.</summary>
    private RegistryConverter Reader => field ??= Create(new() { ["replace.null.with.default"] = "false" });

    private RegistryConverter Writer =>
        field ??= Create(new() { ["auto.register.schemas"] = "false", ["use.latest.version"] = "true" });

    /// <summary>The subject's latest schema; null if the subject does not exist.</summary>
    public Schema? Latest => field ??= Writer.SchemaOf($"{topic}-{Part}");

    /// <summary>The class of the converter for a relation's format.</summary>
    public static string ConverterOf(Relation relation) => relation.Encoding switch
    {
        Encoding.Json => ConverterPlugins.Json,
        Encoding.Avro => ConverterPlugins.Avro,
        Encoding.Protobuf => ConverterPlugins.Protobuf,
        Encoding.JsonSchema => ConverterPlugins.JsonSchema,
        _ => ConverterPlugins.String,
    };

    public (Schema? Schema, Value Value) Read(ReadOnlySpan<byte> bytes) => Reader.Read(topic, bytes.ToArray());

    /// <summary>Encodes with the subject's latest schema; null if the subject does not exist.</summary>
    public byte[]? FromJson(ReadOnlySpan<byte> json) => Latest is { } schema
        ? Writer.Write(topic, schema, Coercion.To(schema, null, Value.OfJson(json.ToArray()))) : null;

    /// <summary>The transaction metadata of JSON events may be in a registry's format too.</summary>
    private RegistryConverter Create(Dictionary<string, string> settings) => (RegistryConverter)ConverterPlugins.Create(
        relation.Encoding == Encoding.Json ? ConverterPlugins.Avro : ConverterOf(relation), Part,
        settings.UnionBy(relation.Registry.Settings, setting => setting.Key).ToDictionary(), relation.Registry.Own);
}
