using System.Text.Json;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Transforms;

/// <summary>What the transforms of MongoDB's events share. Owned by one task.</summary>
internal sealed class DocumentEvents(TransformOptions options)
{
    /// <summary>Marks an update without its document, which had been deleted when the source looked it up.</summary>
    public const string DeletedHeader = "__millrace.deleted.later";

    /// <summary>In a journal: marks an update whose document was read later, and so may have later changes.</summary>
    public const string LookupHeader = "__millrace.looked.up";

    /// <summary>Says what the text of an event's document leaves open about its BSON.</summary>
    public const string HintsHeader = "__millrace.bson";

    private const int MaxSchemas = 1000;
    private readonly Dictionary<string, Schema> _schemas = new(StringComparer.Ordinal);

    /// <summary>The record's value if it is an event of MongoDB, also if it was read without its schema.</summary>
    public static Struct? EnvelopeOf(ConnectRecord record) =>
        record.Value.Struct is { } value && value.Schema.IndexOf("updateDescription") >= 0
            && value.Schema.IndexOf("op") >= 0 ? value : null;

    /// <summary>Equal schemas become one instance, because later steps cache their work by instance.</summary>
    /// <param name="isDocument">Whether the members are those of one document, so that its nulls have no type.</param>
    public Struct StructOf(string? name, IReadOnlyList<(Field Field, Value Value)> members, bool isDocument = false)
    {
        List<Field> fields = [.. members.Select(member => member.Field)];
        var schema = new Schema("struct") { Name = name, Fields = fields, IsInferred = isDocument };
        if (_schemas.Count >= MaxSchemas)
            _schemas.Clear();
        var text = schema.ToString();
        return new Struct(
            _schemas.TryAdd(text, schema) ? schema : _schemas[text], [.. members.Select(member => member.Value)]);
    }

    /// <summary>Runs a conversion, and reports a document that it cannot take.</summary>
    public ConnectRecord? Converted(ConnectRecord record, Func<ConnectRecord?> convert)
    {
        try
        {
            return convert();
        }
        catch (Exception e) when (e is (FormatException and not FieldException) or JsonException or OverflowException)
        {
            throw options.Failure(record, e is JsonException ? "the event's key or document is not JSON" : e.Message,
                "set array.encoding=document for arrays of mixed types, or remove the field with field.exclude.list");
        }
    }
}
