using System.Text.Json;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Formats;

/// <summary>
/// Reads JSON values in one pass, without building what the query does not need. It is the fast path beside
/// <see cref="ChangeReader"/>, for relations whose format says whether the values are change events.
/// </summary>
internal sealed class JsonValue(Relation relation, RowFields fields) : RecordValue(relation, fields)
{
    private readonly JsonFrame _frame = new();
    private readonly JsonRow _row = new(fields);
    private readonly JsonConverter _plain = new(withSchemas: false, replaceNull: false);
    private readonly JsonConverter _framed = new(withSchemas: true, replaceNull: false);
    private (FieldMatch? Fields, bool MayBeChange) _inspected;
    private Schema? _schema;
    private string? _server, _table;

    /// <summary>Whether the event names its connector, which then has written every column, also those with NULL.
    /// </summary>
    private bool _hasConnector;

    protected override ChangeOperation ReadValue(ReadOnlySpan<byte> value, bool hasKey, Datum[] row)
    {
        var json = _frame.Payload(value);
        if (!ReferenceEquals(_frame.Schema, _schema))
            UseSchema(_frame.Schema);
        var reader = new Utf8JsonReader(json.StartsWith("\uFEFF"u8) ? json[3..] : json);
        reader.Read();
        if (reader.TokenType == JsonTokenType.Null)
            return ChangeOperation.Delete;
        if (Relation.IsDebezium)
            return ReadEvent(reader, hasKey, row);
        if (!_row.TryReadKnown(json, row))
        {
            // The shortcut may have stopped halfway, with the members of the previous record.
            foreach (var (index, _) in Needed.Columns)
                row[index] = default;
            _row.Read(ref reader, row);
            reader.Read();
        }
        Fields = _schema is null ? null : _row.Match;
        return MayBeChange() && Parse(value, json) is { } record ? OperationOfRow(record) : ChangeOperation.Row;
    }

    private static ChangeOperation? OperationOf(ReadOnlySpan<byte> code) => code switch
    {
        [(byte)'c'] => ChangeOperation.Create,
        [(byte)'r'] => ChangeOperation.Read,
        [(byte)'u'] => ChangeOperation.Update,
        [(byte)'d'] => ChangeOperation.Delete,
        [(byte)'t'] => ChangeOperation.Truncate,
        [(byte)'m'] => ChangeOperation.Control,
        _ => null,
    };

    /// <summary>Whether the last object has fields for which it is worth asking <see cref="ChangeReader"/>.</summary>
    private bool MayBeChange()
    {
        var match = _row.Match;
        if (!ReferenceEquals(match, _inspected.Fields))
        {
            var mayBeEnvelope = match.Names.Contains("op") && match.Names.Any(name => name is "before" or "after");
            _inspected = (match, InspectsRows && (mayBeEnvelope || match.Names.Contains(DeletedField)));
        }
        return _inspected.MayBeChange;
    }

    private Struct? Parse(ReadOnlySpan<byte> value, ReadOnlySpan<byte> payload) =>
        (_schema is null ? _plain.Read("", payload.ToArray()) : _framed.Read("", value.ToArray())).Value.Struct;

    private void UseSchema(Schema? schema)
    {
        _row.Use(LogicalMapping.RowOf(Relation, schema));
        _schema = schema;
    }

    private ChangeOperation ReadEvent(Utf8JsonReader reader, bool hasKey, Datum[] row)
    {
        IsEvent = true;
        try
        {
            return ReadEnvelope(reader, hasKey, row);
        }
        catch (SqlException) when (Transaction is null)
        {
            ReadEnvelope(reader, hasKey, null); // Its transaction waits for the event.
            throw;
        }
    }

    /// <param name="row">Null to read only the event's metadata.</param>
    private ChangeOperation ReadEnvelope(Utf8JsonReader reader, bool hasKey, Datum[]? row)
    {
        ChangeOperation? operation = null;
        var after = JsonTokenType.Null;
        Struct? update = null;
        _hasConnector = false;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = reader.ValueSpan;
            var isAfter = name.SequenceEqual("after"u8);
            reader.Read();
            after = isAfter ? reader.TokenType : after;
            if (reader.TokenType == JsonTokenType.String && name.SequenceEqual("op"u8))
                operation = OperationOf(reader.ValueSpan);
            else if (row is not null && isAfter && reader.TokenType == JsonTokenType.String)
                Documents.Read(reader.GetString()!, row);
            else if (reader.TokenType != JsonTokenType.StartObject)
                reader.Skip();
            else if (row is not null && (isAfter || (!hasKey && name.SequenceEqual("before"u8))))
                _row.Read(ref reader, row);
            else if (name.SequenceEqual("source"u8))
                ReadSource(ref reader);
            else if (name.SequenceEqual("transaction"u8))
                ReadTransaction(ref reader);
            else if (after != JsonTokenType.String && name.SequenceEqual("updateDescription"u8))
                update = _plain.Read("", JsonValues.BytesOf(ref reader)).Value.Struct;
            else
                reader.Skip();
        }
        if (after == JsonTokenType.StartObject && (_schema is not null || _hasConnector))
            Fields = _row.Match;
        var known = operation ?? throw IsNoEnvelope();
        if (row is null || !NeedsRow(known) || after is JsonTokenType.StartObject or JsonTokenType.String)
            return known;
        Documents.ReadUpdate(update is not null && known == ChangeOperation.Update ? update : throw LacksRow(), row);
        return known;
    }

    private void ReadSource(ref Utf8JsonReader reader)
    {
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = reader.ValueSpan;
            reader.Read();
            _hasConnector |= name.SequenceEqual("connector"u8);
            if (reader.TokenType == JsonTokenType.Number && name.SequenceEqual("ts_ms"u8))
                SourceTime = reader.GetInt64();
            else if (name.SequenceEqual("name"u8) && (_server is null || !reader.ValueTextEquals(_server)))
                _server = reader.GetString();
            else if ((name.SequenceEqual("table"u8) || name.SequenceEqual("collection"u8))
                && (_table is null || !reader.ValueTextEquals(_table)))
                _table = reader.GetString();
            else
                reader.Skip();
        }
    }

    private void ReadTransaction(ref Utf8JsonReader reader)
    {
        var id = "";
        var order = 0L;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = reader.ValueSpan;
            reader.Read();
            if (name.SequenceEqual("id"u8))
                id = TransactionPlace.IdOf(reader.GetString() ?? "");
            else if (name.SequenceEqual("total_order"u8))
                order = reader.GetInt64();
            else
                reader.Skip();
        }
        Transaction = new TransactionPlace(_server ?? "", _table, id, order);
    }
}
