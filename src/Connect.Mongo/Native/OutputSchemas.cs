using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Schemas.Data;
using Millrace.Schemas.Formats;

namespace Millrace.Connect.Mongo.Native;

/// <summary>Reads the Avro schemas of output.schema.key and output.schema.value. Logical types have no effect.
/// </summary>
internal static class OutputSchemas
{
    /// <summary>A named type that is used many times can expand a short text to any size.</summary>
    private const int MaxTypes = 100_000;

    /// <exception cref="ConfigException">The schema is invalid, or has a type that Kafka Connect lacks.</exception>
    public static Schema Parse(ConnectorConfig config, StringSetting property)
    {
        var types = 0;
        try
        {
            // Names are not checked, because a field's name may be a path such as fullDocument.id.
            var root = ((AvroSchema)ParsedSchema.Parse(SchemaFormat.Avro, config[property], isNew: false)).Root;
            return root.Kind == AvroKind.Record ? Convert(root, []) : throw Refused("must be a record");
        }
        catch (InvalidSchemaException e)
        {
            throw Refused($"is not an Avro schema: {e.Message}");
        }

        Schema Convert(AvroType type, ImmutableHashSet<AvroType> outer) => type.Kind switch
        {
            _ when ++types > MaxTypes => throw Refused($"has more than {MaxTypes} types"),
            AvroKind.Boolean => Schema.Boolean,
            AvroKind.Int => Schema.Int32,
            AvroKind.Long => Schema.Int64,
            AvroKind.Float => Schema.Float,
            AvroKind.Double => Schema.Double,
            AvroKind.Bytes => Schema.Bytes,
            AvroKind.String => Schema.String,
            AvroKind.Array => Schema.ArrayOf(Convert(type.Item!, outer)),
            AvroKind.Map => Schema.MapOf(Schema.String, Convert(type.Item!, outer)),
            AvroKind.Record when outer.Contains(type) => throw Refused($"has {type.FullName} within itself"),
            AvroKind.Record => Schema.Struct(type.FullName, null,
                type.Fields.ConvertAll(field => FieldOf(field, Convert(field.Type, outer.Add(type))))),
            AvroKind.Union when type.Branches.Count == 2
                && type.Branches.FindAll(branch => branch.Kind != AvroKind.Null) is [var only] =>
                Convert(only, outer).AsOptional(),
            AvroKind.Union => throw Refused("may have a union only of null and one other type"),
            _ => throw Refused($"has the type {type.FullName}, which is not supported; use string or bytes"),
        };

        ConfigException Refused(string problem) => new(property, null, problem);
    }

    /// <summary>An optional field has no default. Avro writes bytes as Latin-1, and Kafka Connect as Base64.</summary>
    private static Field FieldOf(AvroField field, Schema schema) => new(field.Name,
        schema.Optional || field.Default is not { ValueKind: not JsonValueKind.Null } json ? schema : schema with
        {
            Default = schema.Type == "bytes" ? JsonSerializer.Serialize(Encoding.Latin1.GetBytes($"{json}"))
                : JsonSerializer.Serialize(json),
        });
}
