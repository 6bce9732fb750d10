using System.Text;
using Millrace.Connect.Mongo.Events;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;
using MongoDB.Bson;

namespace Millrace.Connect.Mongo.Native;

/// <summary>
/// Derives the schema of one document, as output.schema.infer.value does: every field is optional, _id is first and
/// the others are sorted, and array items of different types are strings.
/// </summary>
internal static class SchemaInference
{
    private const string Root = "default";
    private const string Id = "_id";
    private const string Connect = "org.apache.kafka.connect.data.";

    /// <summary>The type of null and of an empty array's items, which gives way to any other.</summary>
    private static readonly Schema Unknown = Schema.String.AsOptional();

    private static readonly Schema Text = Schema.String.AsOptional();

    /// <exception cref="FormatException">The document is malformed, or has a name twice.</exception>
    public static Schema Of(ReadOnlySpan<byte> document) => StructOf(Root, document) with { Optional = false };

    private static Schema Of(string path, BsonType type, ReadOnlySpan<byte> value) => type switch
    {
        BsonType.Boolean => Schema.Boolean.AsOptional(),
        BsonType.Int32 => Schema.Int32.AsOptional(),
        BsonType.Int64 => Schema.Int64.AsOptional(),
        BsonType.Double => Schema.Double.AsOptional(),
        BsonType.Decimal128 => Schema.Bytes.AsOptional()
            .Named(Connect + "Decimal", 1, ("scale", $"{ExactNumber.Parse(ExtendedJson.DecimalText(value)).Scale}")),
        BsonType.DateTime or BsonType.Timestamp => Schema.Int64.AsOptional().Named(Connect + "Timestamp"),
        BsonType.Binary => Schema.Bytes.AsOptional(),
        BsonType.Document => StructOf(path, value),
        BsonType.Array => ArrayOf(path, value),
        BsonType.Null => Unknown,
        _ => Text,
    };

    private static Schema StructOf(string path, ReadOnlySpan<byte> document)
    {
        var fields = new Dictionary<string, Schema>();
        for (var reader = new RawFields(document); reader.Next();)
        {
            var name = Encoding.UTF8.GetString(reader.Name);
            var below = name == Id || path == Root ? name : $"{path}_{name}";
            if (!fields.TryAdd(name, Of(below, reader.Type, reader.Value)))
                throw new FormatException($"the document has the field {name} twice");
        }
        return Sorted(path, fields.Select(field => new Field(field.Key, field.Value)));
    }

    private static Schema ArrayOf(string path, ReadOnlySpan<byte> array)
    {
        var items = Unknown;
        for (var reader = new RawFields(array); reader.Next();)
            items = Common(items, Of(path, reader.Type, reader.Value));
        return Schema.ArrayOf(items) with { Name = path, Optional = true };
    }

    private static Schema Common(Schema first, Schema second)
    {
        if (ReferenceEquals(first, Unknown) || ReferenceEquals(second, Unknown))
            return ReferenceEquals(first, Unknown) ? second : first;
        return (first.Type, second.Type) switch
        {
            ("array", "array") => first with { Items = Common(first.Items!, second.Items!) },
            ("struct", "struct") => Sorted(first.Name!, first.Fields!.Concat(second.Fields!).GroupBy(
                field => field.Name, field => field.Schema, (name, same) => new Field(name, same.Aggregate(Common)))),
            _ => first == second || first.ToString() == second.ToString() ? first : Text,
        };
    }

    private static Schema Sorted(string name, IEnumerable<Field> fields) => Schema.Struct(name, null,
        fields.OrderBy(field => field.Name != Id).ThenBy(field => field.Name, StringComparer.Ordinal).ToList())
        .AsOptional();
}
