using Millrace.Connect.Config;
using Millrace.Connect.Mongo.Events;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;
using MongoDB.Bson;

namespace Millrace.Connect.Mongo.Native;

/// <summary>Turns documents into keys or values, as output.format.key or output.format.value says. Owned by one task.
/// </summary>
internal sealed class DocumentFormat
{
    private const int MaxInferredSchemas = 1000;
    private readonly SchemaValues _values;
    private readonly bool _isBson;

    /// <summary>Null if each document has its own.</summary>
    private readonly Schema? _schema;

    /// <summary>The converters know a schema by its object, so documents of one shape get the same one.</summary>
    private readonly Dictionary<string, Schema> _inferred = [];

    /// <param name="config">The connector's properties.</param>
    /// <param name="part">key or value.</param>
    /// <exception cref="ConfigException">The Avro schema is invalid or not supported.</exception>
    public DocumentFormat(ConnectorConfig config, string part)
    {
        var form = config[NativeProperties.OutputJsonFormatter][NativeProperties.Formatters.Length..] switch
        {
            "ExtendedJson" => JsonForm.Canonical,
            "SimplifiedJson" => JsonForm.Simplified,
            _ => JsonForm.Strict,
        };
        _values = new SchemaValues(form, config.AllowedLosses);
        var format = config[part == "key" ? NativeProperties.OutputFormatKey : NativeProperties.OutputFormatValue];
        _isBson = format == "bson";
        HasSchema = format == "schema";
        _schema = !HasSchema ? (_isBson ? Schema.Bytes : Schema.String)
            : part == "value" && config[NativeProperties.OutputSchemaInferValue] ? null
            : OutputSchemas.Parse(
                config, part == "key" ? NativeProperties.OutputSchemaKey : NativeProperties.OutputSchemaValue);
    }

    /// <summary>Whether the result is a struct.</summary>
    public bool HasSchema { get; }

    /// <exception cref="FormatException">The document does not fit the schema exactly.</exception>
    public (Schema Schema, Value Value) Of(ReadOnlySpan<byte> document)
    {
        var schema = _schema ?? Inferred(document);
        return (schema, _isBson ? Value.OfBytes(document.ToArray()) : _values.Of(schema, BsonType.Document, document));
    }

    private Schema Inferred(ReadOnlySpan<byte> document)
    {
        var schema = SchemaInference.Of(document);
        if (_inferred.Count == MaxInferredSchemas)
            _inferred.Clear();
        var text = schema.ToString();
        return _inferred.TryAdd(text, schema) ? schema : _inferred[text];
    }
}
