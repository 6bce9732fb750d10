using System.Text.Json;
using Millrace.Schemas.Data;
using Millrace.Streams.Operators;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Formats;

/// <summary>Reads the keys of a relation's records, and compares their fields with its PRIMARY KEY.</summary>
internal sealed class KeyDecoder
{
    /// <summary>A registry's record begins with a zero and the id of its schema.</summary>
    private const int FrameBytes = 5;

    private readonly Relation _relation;
    private readonly RowFields _fields;
    private readonly JsonRow _json;
    private readonly JsonFrame _frame = new();
    private readonly RegistryRecords? _registry;
    private readonly MongoDocuments? _documents;
    private byte[] _checkedFrame = [];
    private FieldMatch? _checked;
    private Mismatch? _mismatch;

    public KeyDecoder(Relation relation, EventModes? modes)
    {
        var columns = (relation.Key ?? []).Select(index => (index, relation.Columns[index])).ToList();
        if (relation.IsDebezium && columns is [(_, { Name: MongoDocuments.IdField })])
            _documents = new MongoDocuments(relation, columns);
        if (relation.HasCopies)
            columns.Add((Source.WidthOf(relation) - 1, new Column(Relation.CopyField, SqlType.BigInt)));
        if (relation.Encoding is not (Encoding.Json or Encoding.Raw))
            _registry = new RegistryRecords(relation, relation.Topic!, isKey: true);
        _relation = relation;
        _fields = new RowFields(relation, columns, modes);
        _json = new JsonRow(_fields);
    }

    /// <summary>Reads a record of the key's columns. A key of one column may also be its value or its text.</summary>
    public void Read(ReadOnlySpan<byte> key, Datum[] row)
    {
        if (_relation.Key is [var column] && IsKafkaKey(key, _relation.Columns[column].Type))
        {
            row[column] = KafkaKeys.Read(key, _relation.Columns[column].Type);
            return;
        }
        if (IsInRegistry(key))
        {
            var (schema, value) = _registry!.Read(key);
            Read(schema, value, row);
            return;
        }
        var json = _relation.Encoding == Encoding.Raw ? default : _frame.Payload(key);
        var isText = json is not [(byte)'{' or (byte)'"', ..] && (json == key || json.IsEmpty);
        if (isText && _relation.Key is [var only])
        {
            row[only] = SqlText.Parse(key, _relation.Columns[only].Type);
            return;
        }
        if (_documents?.TryReadKey(json, row) == true)
            return;
        var reader = new Utf8JsonReader(json);
        reader.Read();
        _json.Use(_frame.Schema);
        if (_relation.Key is [_] && reader.TokenType != JsonTokenType.StartObject)
            _json.ReadScalar(ref reader, row);
        else
            _json.Read(ref reader, row);
    }

    /// <summary>Returns null also for a key that has no fields or cannot be read, since the value may suffice.
    /// </summary>
    public Mismatch? Check(ReadOnlySpan<byte> key)
    {
        if (_relation.HasKafkaKey)
            return null;
        try
        {
            var match = IsInRegistry(key) ? MatchInRegistry(key) : MatchJson(key);
            if (!ReferenceEquals(match, _checked))
                _mismatch = match is null ? null : Mismatch.OfKey(_relation, match);
            _checked = match;
            return _mismatch;
        }
        catch (Exception e) when (e is JsonException or FormatException or InvalidOperationException or SqlException)
        {
            return null;
        }
    }

    private bool IsKafkaKey(ReadOnlySpan<byte> key, SqlType type) =>
        _relation.HasKafkaKey || (!IsInRegistry(key) && KafkaKeys.IsBinaryInteger(key, type));

    private bool IsInRegistry(ReadOnlySpan<byte> key) =>
        _registry is not null && key.Length >= FrameBytes && key[0] == 0;

    private void Read(Schema? schema, Value key, Datum[] row)
    {
        if (key.Struct is not { } record)
            _fields.Read(0, "", schema, key, row);
        else if (_documents is not null && record["id"].Kind == DataKind.String)
            _documents.ReadId(record["id"].Text!, row);
        else
            _fields.Read(record, row);
    }

    private FieldMatch? MatchInRegistry(ReadOnlySpan<byte> key)
    {
        if (key[..FrameBytes].SequenceEqual(_checkedFrame))
            return _checked;
        _checkedFrame = key[..FrameBytes].ToArray();
        _checked = null;
        _mismatch = null;
        return _registry!.Read(key).Value.Struct is { } record ? _fields.Match(record.Schema) : null;
    }

    private FieldMatch? MatchJson(ReadOnlySpan<byte> key)
    {
        _checkedFrame = [];
        if (_relation.Encoding == Encoding.Raw || key is not [(byte)'{', ..])
            return null;
        var reader = new Utf8JsonReader(_frame.Payload(key));
        if (!reader.Read() || reader.TokenType != JsonTokenType.StartObject)
            return null;
        _json.Use(_frame.Schema);
        _json.Read(ref reader, null);
        return _json.Match;
    }
}
