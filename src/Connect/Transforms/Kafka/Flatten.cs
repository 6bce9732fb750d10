using Millrace.Schemas.Data;

namespace Millrace.Connect.Transforms.Kafka;

/// <summary>Kafka Connect's Flatten: the fields of nested structs become fields of the outermost one.</summary>
internal sealed class Flatten(TransformOptions options) : PartTransform(options)
{
    private readonly string _delimiter = options.Given("delimiter") ?? ".";

    protected override (Schema?, Value) Change(ConnectRecord record, Schema? schema, Value value)
    {
        if (value.IsNull)
            return (schema, value);
        var row = StructOf(record, value);
        return Made(Schemas.Get(row.Schema, "", s => WithFields(record, s, Fields(record, s, "", s.Optional))),
            Values(row.Schema, value));
    }

    /// <summary>The members of a struct that is null or unchanged are so too.</summary>
    private IEnumerable<Value> Values(Schema schema, Value owner) => schema.Fields!.SelectMany((field, i) =>
        field.Schema.Fields is not null ? Values(field.Schema, owner.Struct?.Values[i] ?? owner)
        : [owner.Struct is { } row ? Read(row, i) : owner]);

    private IEnumerable<Field> Fields(ConnectRecord record, Schema schema, string prefix, bool isOptional) =>
        schema.Fields!.SelectMany(field => field.Schema.Type switch
        {
            "struct" =>
                Fields(record, field.Schema, prefix + field.Name + _delimiter, isOptional || field.Schema.Optional),
            "map" => throw Failure(record, $"{prefix}{field.Name} is a map", "set hstore.handling.mode=json"),
            _ => [new Field(prefix + field.Name, isOptional ? field.Schema.AsOptional() : field.Schema)],
        });
}
