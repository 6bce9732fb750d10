using System.Text.Json;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Transforms;

/// <summary>
/// Debezium's ExtractNewDocumentState: replaces an event of MongoDB with its document as a struct, and the JSON text
/// in its key with a typed value. Other records pass through. Updates of documents that have been deleted since are
/// dropped, and so are truncates unless a pipeline follows them.
/// </summary>
internal sealed class ExtractNewDocumentState : ITransform
{
    /// <summary>For a relational sink: the header of a whole document that may have lost fields.</summary>
    public const string RemovesHeader = "__millrace.removes";

    private const string Id = "_id";
    private readonly DocumentEvents _events;
    private readonly DocumentValues _values;
    private readonly string _deletes;
    private readonly bool _rewritesWithId;
    private readonly string? _delimiter;
    private readonly bool _refusesIncrements;
    private readonly bool _keepsTruncates;
    private readonly bool _marksRemovals;
    private readonly Action<Finding>? _found;
    private readonly FieldReference[] _fields;
    private readonly FieldReference[] _headers;

    public ExtractNewDocumentState(TransformOptions options)
    {
        _events = new DocumentEvents(options);
        _deletes = ExtractNewRecordState.DeleteModeOf(options);
        _rewritesWithId = options.Flag("delete.tombstone.handling.mode.rewrite-with-id", false);
        _refusesIncrements = !options.MayTruncate;
        _keepsTruncates = options.KeepsDrops;
        _marksRemovals = options.KeepsRemovedFields;
        _found = options.IsInPipeline ? options.Found : null;
        var delimiter = options.Text("flatten.struct.delimiter", "_");
        _delimiter = options.Flag("flatten.struct", false) ? delimiter : null;
        _fields = FieldReference.Of(options, "add.fields");
        _headers = FieldReference.Of(options, "add.headers");
        var names = new NameAdjustment(options.Choice("field.name.adjustment.mode",
            options.Flag("sanitize.field.names", false) ? "avro" : "none", "none", "avro", "avro_unicode"));
        _values = new DocumentValues(options.Choice("array.encoding", "array", "array", "document") == "document",
            names.Field, keepsKinds: options.IsInPipeline);
    }

    private bool Rewrites => _deletes.StartsWith("rewrite", StringComparison.Ordinal);

    public ConnectRecord? Apply(ConnectRecord record) => _events.Converted(record, () =>
    {
        if (record.Value.IsNull)
        {
            return _deletes != "rewrite-with-tombstone" ? null : WithKey(record) with
            {
                Headers = [.. record.Headers,
                    .. _headers.Where(h => h.IsOperation).Select(h => RecordHeader.Text(h.Name, "d"))],
            };
        }
        if (DocumentEvents.EnvelopeOf(record) is not { } envelope)
            return record;
        var operation = envelope["op"].Text;
        if (operation == "t" && !_keepsTruncates)
            _found?.Invoke(new Finding("truncate_skipped",
                $"the source has dropped or renamed the collection of {record.Topic}, and the target keeps its rows",
                "none is needed. Save the rows before the name is used again, because a copy can then delete them")
            { Severity = Severity.Hint });
        if (operation == "t")
            return _keepsTruncates ? record : null;
        if (operation == "d" && _deletes == "drop")
            return null;
        var isPartial = operation == "u" && envelope["after"].IsNull;
        if (isPartial && record.Headers.Any(header => header.Name == DocumentEvents.DeletedHeader))
            return null;
        var value = operation == "d" && !Rewrites ? null : RowOf(record, envelope, isDeleted: operation == "d");
        var marks = isPartial ? Partial(envelope) : _marksRemovals && operation == "u" ? Removing(envelope) : [];
        return WithKey(record) with
        {
            ValueSchema = value?.Schema,
            Value = Value.Of(value),
            Headers = _headers.Length + marks.Length == 0 ? record.Headers
                : [.. record.Headers, .. _headers.Select(h => h.Header(envelope)), .. marks],
        };
    });

    public ConnectRecord? Locate(ConnectRecord row) => _deletes is "drop" or "rewrite" ? null : WithKey(row);

    /// <summary>A replacement has no description of its change.</summary>
    private RecordHeader[] Removing(Struct envelope)
    {
        var removed = envelope.Child("updateDescription")?["removedFields"];
        var mayRemove = removed is not { } paths || (!paths.IsNull
            && paths.Items.Any(path => _delimiter is not null || !path.Text!.Contains('.', StringComparison.Ordinal)));
        return mayRemove ? [RecordHeader.Text(RemovesHeader, null)] : [];
    }

    /// <summary>Tells sinks that the row has only the changed fields, and whether those say all of the change.
    /// </summary>
    private RecordHeader[] Partial(Struct envelope)
    {
        var update = envelope.Child("updateDescription");
        var setsWholeFields =
            update is not null && IsEmpty(update["removedFields"]) && IsEmpty(update["truncatedArrays"])
            && DocumentText.Parse(update["updatedFields"].Text ?? "{}").EnumerateObject().All(IsWhole);
        return [RecordHeader.Text(PartialRows.Header, setsWholeFields ? PartialRows.Fields : PartialRows.Paths)];

        static bool IsEmpty(Value paths) => paths.IsNull || paths.Items.Count == 0;

        // A flattened document replaces all columns of its earlier members, which are not known here.
        bool IsWhole(JsonProperty field) => !field.Name.Contains('.', StringComparison.Ordinal)
            && (_delimiter is null || _values.Of(field.Value, field.Name).Schema.Fields is null);
    }

    private Struct RowOf(ConnectRecord record, Struct envelope, bool isDeleted)
    {
        var name = envelope.Schema.Name is { } full ? full[..Math.Max(0, full.LastIndexOf('.'))] : record.Topic;
        var whole = envelope[isDeleted ? "before" : "after"].Text;
        var json = DocumentText.Parse(whole ?? envelope.Child("updateDescription")?["updatedFields"].Text ?? "{}");
        if (_refusesIncrements && !isDeleted && whole?.Contains("$timestamp", StringComparison.Ordinal) != false)
            DocumentValues.RefuseIncrements(json);
        var members = MembersOf(_values.Of(json, name).Value.Struct
            ?? throw new FormatException("the event's document is not a JSON object")).ToList();
        if (whole is null && !isDeleted)
            AddId();
        if (Rewrites)
            members.Add((new Field("__deleted", Schema.Boolean.AsOptional()), Value.Of(isDeleted)));
        if (whole is null && isDeleted && _rewritesWithId)
            AddId();
        members.AddRange(_fields.Select(f => (new Field(f.Name, f.Schema(envelope.Schema)), f.Value(envelope))));
        if (_delimiter is not null)
            members = [.. members.SelectMany(member => Flattened(member.Field, member.Value))];
        if (members.CountBy(member => member.Field.Name).FirstOrDefault(group => group.Value > 1).Key is { } twice)
            throw new FormatException($"two fields have the name {twice}");
        return _events.StructOf(name, members, isDocument: true);

        void AddId()
        {
            if (IdOf(record) is { } id && _values.Of(id, $"{name}.{Id}") is var (schema, value))
                members.Add((new Field(Id, schema), value));
        }
    }

    private ConnectRecord WithKey(ConnectRecord record)
    {
        if (IdOf(record) is not { } id)
            return record;
        var (schema, value) = _values.Of(id, "null.id"); // Debezium's name, which registered schemas have
        var key = _events.StructOf(null, [.. MembersOf(record.Key.Struct!)
            .Select(member => member.Field.Name == "id" ? (new Field("id", schema), value) : member)]);
        return record with { KeySchema = key.Schema, Key = Value.Of(key) };
    }

    private IEnumerable<(Field Field, Value Value)> Flattened(Field field, Value value) =>
        field.Schema.Fields?.SelectMany((inner, i) =>
            Flattened(inner with { Name = field.Name + _delimiter + inner.Name }, value.Struct?.Values[i] ?? default))
        ?? [(field, value)];

    private static JsonElement? IdOf(ConnectRecord record) =>
        record.Key.Struct?["id"] is { Kind: DataKind.String } id ? DocumentText.Parse(id.Text!) : null;

    private static IEnumerable<(Field Field, Value Value)> MembersOf(Struct row) => row.Schema.Fields!.Zip(row.Values);
}
