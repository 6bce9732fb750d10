using Millrace.Base;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Transforms.Kafka;

/// <summary>A transform of Kafka Connect that changes either the key or the value: its type ends in $Key or $Value.
/// </summary>
internal abstract class PartTransform(TransformOptions options) : ITransform
{
    private const int MaxMissing = 10_000;
    private readonly bool _replaceNull = options.ReplacesNull();
    private readonly HashSet<(string Field, string Topic)> _missing = [];
    private readonly HashSet<string> _found = [];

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
    /// Reports each field to hide that the row lacks, once for each topic. Only a field's first topic is a finding,
    /// because a transform without a predicate may see thousands of tables.
    /// </summary>
    protected void WarnIfMissing(ConnectRecord record, Struct row, IReadOnlyList<string> fields)
    {
        // Heartbeats, transaction markers and logical messages have no columns.
        if (EventNames.IsOfConnector(row.Schema))
            return;
        for (var i = 0; i < fields.Count && _missing.Count < MaxMissing; i++)
        {
            var name = fields[i];
            if (row.Schema.IndexOf(name) >= 0 || !_missing.Add((name, record.Topic)))
                continue;
            var (problem, remedy) = !IsKey && record.Envelope is not null
                ? ($"{options.Name} does not hide column {name} in {record.Topic}: it sees only the top level of a "
                    + "change event", "put ExtractNewRecordState before it, or use column.exclude.list")
                : ($"{options.Name} does not hide field {name} in {record.Topic}: the {(IsKey ? "key" : "value")} has "
                    + "no such field", "correct the name, or give the transform a predicate that leaves the topic out");
            if (options.Found is { } found && _found.Add(name))
                found(new Finding("transform_without_field", problem, remedy) { Severity = Severity.Hint });
            else
                options.Log($"{problem.As("problem")}. To fix it: {remedy.As("cure")}");
        }
    }

    protected ConnectorException Failure(ConnectRecord record, string why, string remedy) =>
        options.Failure(record, why, remedy);
}
