using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Transforms;

/// <summary>
/// Debezium's ExtractNewRecordState ("unwrap"): replaces a change event with its new row. Other records pass through;
/// truncates are dropped.
/// </summary>
internal sealed class ExtractNewRecordState : ITransform
{
    private const string Deleted = "__deleted";
    private const string DeleteMode = "delete.tombstone.handling.mode";
    private static readonly Schema DeletedSchema = Schema.String.AsOptional();

    private readonly SchemaCache _schemas = new();
    private readonly Action<Finding>? _found;
    private readonly bool _mustFollowTruncates;
    private readonly string _deletes;
    private readonly bool _rewrites;
    private readonly string? _topicField;
    private readonly bool _replaceNull;
    private readonly FieldReference[] _fields;
    private readonly FieldReference[] _headers;
    private readonly string? _dropHeader;
    private readonly bool _dropFromKey;
    private readonly bool _keepCompatible;

    public ExtractNewRecordState(TransformOptions options)
    {
        _found = options.Found;
        _deletes = DeleteModeOf(options);
        if (options.Flag("operation.header", false))
            options.Refuse("operation.header", "was removed from Debezium; use add.headers=op");
        _rewrites = _deletes.StartsWith("rewrite", StringComparison.Ordinal);
        _mustFollowTruncates = options is { IsInSink: true, IsInPipeline: false } && _deletes != "drop" && !_rewrites;
        _topicField = options.Optional("route.by.field");
        _replaceNull = options.ReplacesNull();
        _fields = FieldReference.Of(options, "add.fields");
        _headers = FieldReference.Of(options, "add.headers");
        _dropHeader = options.Optional("drop.fields.header.name");
        _dropFromKey = options.Flag("drop.fields.from.key", false);
        _keepCompatible = options.Flag("drop.fields.keep.schema.compatible", true);
    }

    public ConnectRecord? Apply(ConnectRecord record)
    {
        if (record.Value.IsNull)
        {
            // A tombstone has no envelope, so its operation is all that add.headers can take from it.
            return _deletes != "rewrite-with-tombstone" ? null : record with
            {
                Headers = [.. record.Headers,
                    .. _headers.Where(h => h.IsOperation).Select(h => RecordHeader.Text(h.Name, "d"))],
            };
        }
        if (record.Envelope is not { } envelope)
            return record;
        if (_headers.Length > 0)
            record = record with { Headers = [.. record.Headers, .. _headers.Select(h => h.Header(envelope))] };
        if (envelope.Child("after") is { } after)
            return Unwrapped(record, envelope, after, deleted: false);
        if (envelope["op"].Text == "t")
            _found?.Invoke(new Finding("truncate_skipped",
                $"ExtractNewRecordState has dropped a truncate in topic {record.Topic}, so copies keep its rows",
                "delete those rows from the target. To apply truncates, give the sink the events without flattening")
            { Severity = Severity.Hint, IsWrong = _mustFollowTruncates, Table = record.Topic });
        if (envelope["op"].Text != "d" || _deletes == "drop")
            return null;
        return _rewrites && envelope.Child("before") is { } before
            ? Unwrapped(record, envelope, before, deleted: true)
            : record with { Value = default, ValueSchema = null };
    }

    public ConnectRecord? Locate(ConnectRecord row) =>
        _deletes is "drop" or "rewrite" || _topicField is not null || _dropFromKey ? null : row;

    public static string DeleteModeOf(TransformOptions options) => options.Choice(DeleteMode, LegacyDeleteMode(options),
        "drop", "tombstone", "rewrite", "rewrite-with-tombstone", "delete-to-tombstone");

    /// <summary>Maps the two settings of Debezium before 2.5 to a mode; the default if neither is set.</summary>
    private static string LegacyDeleteMode(TransformOptions options)
    {
        var given = new[] { "delete.handling.mode", "drop.tombstones" }.Where(n => options.Optional(n) is not null)
            .ToList();
        var mode = (options.Choice("delete.handling.mode", "drop", "drop", "rewrite", "none"),
            options.Flag("drop.tombstones", true)) switch
        {
            ("drop", true) when given.Count > 0 => "drop",
            ("rewrite", true) => "rewrite",
            ("rewrite", false) => "rewrite-with-tombstone",
            ("none", true) => "delete-to-tombstone",
            _ => "tombstone",
        };
        var remark = options.Optional(DeleteMode) is null ? $"it is read as {DeleteMode}={mode}"
            : $"{DeleteMode} replaces it";
        given.ForEach(name => options.Warn(name, remark));
        return mode;
    }

    private ConnectRecord Unwrapped(ConnectRecord record, Struct envelope, Struct row, bool deleted)
    {
        var drops = Drops(record);
        var schema = _schemas.Get(row.Schema, string.Join(',', drops), s => SchemaOf(s, envelope.Schema, drops));
        var values = new List<Value>(schema.Fields!.Count);
        for (var i = 0; i < row.Values.Count; i++)
        {
            if (!IsDropped(row.Schema.Fields![i], drops))
                values.Add(_replaceNull ? row.At(i) : row.Values[i]);
        }
        values.AddRange(_fields.Select(f => f.Value(envelope)));
        if (_rewrites)
            values.Add(Value.Of(deleted ? "true" : "false"));
        var unwrapped = record with { ValueSchema = schema, Value = Value.Of(new Struct(schema, values)) };
        if (_dropFromKey && drops.Length > 0 && record.Key.Struct is { } key)
            unwrapped = unwrapped with { Key = WithoutFields(key, drops, out var keySchema), KeySchema = keySchema };
        return _topicField is null || row[_topicField].Text is not { Length: > 0 } topic ? unwrapped
            : unwrapped with { Topic = TopicNames.Valid(topic) };
    }

    private Schema SchemaOf(Schema row, Schema envelope, string[] drops) => row with
    {
        Optional = false,
        Fields =
        [
            .. row.Fields!.Where(f => !IsDropped(f, drops)),
            .. _fields.Select(f => new Field(f.Name, f.Schema(envelope))),
            .. _rewrites ? [new Field(Deleted, DeletedSchema)] : Array.Empty<Field>(),
        ],
    };

    /// <summary>The names in the header that ExtractChangedRecordState may have written.</summary>
    private string[] Drops(ConnectRecord record) => _dropHeader is not null
        && record.Header(_dropHeader)?.Value is { IsNull: false } names ? JsonText.Strings(names) : [];

    private bool IsDropped(Field field, string[] drops) =>
        drops.Contains(field.Name) && (field.Schema.Optional || !_keepCompatible);

    private Value WithoutFields(Struct key, string[] drops, out Schema schema)
    {
        var kept = Enumerable.Range(0, key.Values.Count).Where(i => !IsDropped(key.Schema.Fields![i], drops)).ToList();
        schema = _schemas.Get(key.Schema, string.Join(',', drops),
            s => s with { Fields = [.. kept.Select(i => s.Fields![i])] });
        return Value.Of(new Struct(schema, [.. kept.Select(i => key.Values[i])]));
    }
}
