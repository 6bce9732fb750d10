using Millrace.Connect.Data;
using Millrace.Connect.Runtime;

namespace Millrace.Connect.Transforms.Kafka;

/// <summary>A transform of Kafka Connect that changes either the key or the value: its type ends in $Key or $Value.
/// </summary>
internal abstract class PartTransform(TransformOptions options) : ITransform
{
    private readonly bool _replaceNull = options.Flag("replace.null.with.default", true);
    private bool _hasWarned;

    protected bool IsKey { get; } = options.Part switch
    {
        "Key" => true,
        "Value" => false,
        _ => throw options.Wrong("type", "must end in $Key or $Value"),
    };

    protected SchemaCache Schemas { get; } = new();

    public virtual ConnectRecord Apply(ConnectRecord record)
    {
        var before = IsKey ? record.KeySchema : record.ValueSchema;
        var (schema, value) = Change(record, before, IsKey ? record.Key : record.Value);
        // Schemaless data stays schemaless, although a struct always carries a schema for its field names.
        schema = before is null ? null : schema;
        return IsKey ? record with { KeySchema = schema, Key = value }
            : record with { ValueSchema = schema, Value = value };
    }

    public virtual ConnectRecord? Locate(ConnectRecord row) => IsKey ? Apply(row) : row;

    /// <summary>The new key or value with its schema.</summary>
    protected abstract (Schema? Schema, Value Value) Change(ConnectRecord record, Schema? schema, Value value);

    protected static (Schema, Value) Made(Schema schema, IEnumerable<Value> values) =>
        (schema, Value.Of(new Struct(schema, [.. values])));

    /// <summary>The value of a field, as replace.null.with.default says.</summary>
    protected Value Read(Struct row, int index) => _replaceNull ? row.At(index) : row.Values[index];

    protected IEnumerable<Value> Read(Struct row) => row.Values.Select((_, i) => Read(row, i));

    protected Struct StructOf(ConnectRecord record, Value value) => value.Struct
        ?? throw Failure(record, $"its {(IsKey ? "key" : "value")} is not a struct", "check the order of transforms");

    /// <summary>The schema with other fields. Like Kafka, it keeps name, version, doc and parameters only.</summary>
    protected Schema WithFields(ConnectRecord record, Schema schema, IEnumerable<Field> fields)
    {
        var made = schema with { Optional = false, Default = null, Fields = [.. fields] };
        return made.Fields.CountBy(field => field.Name).FirstOrDefault(count => count.Value > 1).Key is { } twice
            ? throw Failure(record, $"it would have two fields named {twice}", "choose another name") : made;
    }

    /// <summary>
    /// Warns once if the fields to hide are nested in a change event, where this transform cannot reach them.
    /// </summary>
    protected void WarnIfNested(ConnectRecord record, IReadOnlyList<string> fields)
    {
        if (_hasWarned || IsKey || record.Envelope is not { } envelope || envelope.Child("after") is not { } row
            || fields.FirstOrDefault(f => envelope.Schema.IndexOf(f) < 0 && row.Schema.IndexOf(f) >= 0) is not { } name)
            return;
        _hasWarned = true;
        options.Log($"{options.Name} does not hide column {name} in {record.Topic}: it sees only the top level of a "
            + $"change event. Put ExtractNewRecordState before it, or use column.exclude.list");
    }

    protected ConnectorException Failure(ConnectRecord record, string why, string remedy) =>
        options.Failure(record, why, remedy);
}
