using System.Text.Json;
using Millrace.Protocol.Records;
using Millrace.Schemas.Changes;
using Millrace.Streams.Expressions;
using Millrace.Streams.Operators;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Formats;

/// <summary>Turns the records of one relation into rows. It reads only the columns that the query needs.</summary>
internal sealed class RowDecoder
{
    private static readonly byte[] UnchangedHeader = System.Text.Encoding.UTF8.GetBytes(ChangeReader.UnchangedHeader);
    private static readonly byte[] VerbatimHeader = System.Text.Encoding.UTF8.GetBytes(ChangeReader.VerbatimHeader);

    private readonly Relation _relation;
    private readonly EventModes? _modes;
    private readonly RowFields _fields;
    private readonly RecordValue _value;
    private readonly KeyDecoder _key;
    private readonly LayoutKey? _layoutKey;
    private readonly LayoutPart? _layoutValue;
    private readonly (int Index, Eval Value, int[] Inputs)[] _computed;
    private readonly int[] _needs;
    private readonly ChangeReader? _placeholders;
    private readonly int[] _required;
    private readonly int[] _keyColumns;
    private readonly int _metadata;
    private readonly bool _needsKey;
    private readonly bool _needsHeaders;
    private (FieldMatch? Fields, Mismatch? Mismatch) _checked;

    public RowDecoder(Relation relation, IEnumerable<int> needs) : this(relation, [.. needs], first: null)
    {
    }

    private RowDecoder(Relation relation, int[] needs, RowDecoder? first)
    {
        _relation = relation;
        _needs = needs;
        _metadata = relation.Columns.Count;
        _keyColumns = [.. relation.Key ?? []];
        var declared = relation.Columns.Index().Where(it => needs.Contains(it.Index)).ToList();
        var needed = needs.Concat(declared.SelectMany(it => it.Item.Computed?.Columns ?? [])).ToHashSet();
        var fields = relation.Columns.Index().Where(it => needed.Contains(it.Index) && it.Item.Computed is null)
            .ToList();
        _computed = [.. declared.Where(it => it.Item.Computed is not null).Select(
            it => (it.Index, it.Item.Computed!.Compile(), it.Item.Computed.Columns.Distinct().ToArray()))];
        _required = [.. fields.Where(it => it.Item.IsNotNull).Select(it => it.Index)];
        _needsKey = needed.Contains(_metadata + 3);
        _needsHeaders = needed.Contains(_metadata + 4);
        _modes = relation.HasChangeEvents ? new EventModes(relation, first?._modes) : null;
        if (relation.Layout is { } layout)
        {
            _layoutKey = new LayoutKey(relation);
            _layoutValue = relation.Encoding == Encoding.Json ? new LayoutPart(relation, isKey: false) : null;
            fields.RemoveAll(it => !layout.Values.Contains(it.Index));
        }
        _fields = new RowFields(relation, fields, _modes);
        if (relation.HasChangeEvents || relation.Kind == ObjectKind.Table)
            _fields.Placeholders = _placeholders = first?._placeholders
                ?? ((relation.Connector()?.Modes ?? relation.Modes) is { } modes
                    ? new ChangeReader(modes.Placeholder) : ChangeReader.Default);
        _value = relation.Encoding is Encoding.Json or Encoding.Raw ? new JsonValue(relation, _fields)
            : new RegistryValue(relation, _fields);
        _key = new KeyDecoder(relation, _modes);
    }

    public Relation Relation => _relation;

    /// <summary>The transaction of the last record, also if its row could not be decoded.</summary>
    public TransactionPlace? Transaction { get; private set; }

    /// <summary>How the last record differs from the declaration, also if its row could not be decoded.</summary>
    public Mismatch? Mismatch { get; private set; }

    /// <summary>The <see cref="RowFields.CountedTimes"/> of the last row.</summary>
    public ulong CountedTimes => _fields.CountedTimes;

    private Mismatch MissingKey => field ??= Mismatch.OfMissingKey(_relation);

    private RowDecoder KeyOnly => field ??= new RowDecoder(_relation, _keyColumns);

    /// <summary>Returns a decoder for another thread, which expects the same modes. Thread-safe.</summary>
    public RowDecoder Another() => new(_relation, _needs, this);

    /// <summary>Announces the records of another fetch, which the connector may have written in other modes.</summary>
    public void Refresh() => _modes?.Refresh();

    /// <exception cref="SqlException">The record cannot be decoded.</exception>
    /// <exception cref="IOException">The schema registry is unavailable.</exception>
    public ChangeKind Decode(int partition, in Record record, Datum[] row)
    {
        Array.Clear(row);
        Transaction = null;
        Mismatch = _relation.Kind == ObjectKind.Table && record.HasKey && _layoutKey is null
            ? _key.Check(record.Key) : null;
        row[_metadata] = Datum.Of(partition);
        row[_metadata + 1] = Datum.Of(record.Offset);
        try
        {
            row[_metadata + 2] = Datum.Of(Times.Checked((Int128)record.Timestamp * Times.Millisecond));
            var kind = !record.HasValue ? ChangeKind.Delete : ReadValue(record, row);
            if (kind == ChangeKind.Delete && _relation.Key is null)
                return _relation.IsDebezium ? ChangeKind.None : throw Invalid("a record of a stream has no value");
            if (kind is ChangeKind.Put or ChangeKind.Delete)
                Complete(kind, record, row);
            return kind;
        }
        catch (Exception e) when (IsBadData(e))
        {
            throw Invalid(e is JsonException ? $"invalid JSON: {e.Message}" : e.Message);
        }
    }

    /// <summary>Identifies the row of the record that has just been decoded.</summary>
    public RowArrival ArrivalOf(in Record record) => _value.Arrival.Kind != ArrivalKind.None && record.HasKey
        ? RowHashes.WithKey(_value.Arrival, record.Key) : _value.Arrival;

    /// <summary>Reads the key of a record that cannot be decoded as a whole. Returns whether that was possible.
    /// </summary>
    public bool TryReadKey(in Record record, Datum[] row)
    {
        try
        {
            return KeyOnly.Decode(0, record, row) is ChangeKind.Put or ChangeKind.Delete;
        }
        catch (SqlException)
        {
            return record.HasKey && record.HasValue && TryReadKey(record with { HasValue = false }, row);
        }
    }

    private static bool IsBadData(Exception error) =>
        error is JsonException or InvalidOperationException or FormatException or OverflowException;

    private static SqlException Invalid(string message) => new(SqlState.InvalidText, message);

    // Messages are built in methods of their own, whose locals need not be cleared for each record.
    private static SqlException NoInsertion(ChangeOperation operation) => Invalid("a stream takes only insertions, and "
        + $"this event has op={new Schemas.Changes.Change(operation) { IsEnvelope = true }.Code}; use CREATE TABLE");

    private SqlException IsNull(int column) =>
        new(SqlState.NotNullViolation, $"column \"{_relation.Columns[column].Name}\" is null");

    private SqlException NotSent(int column) => Invalid($"column \"{_relation.Columns[column].Name}\" was not sent, "
        + "and a stream has no earlier value; use CREATE TABLE, or set REPLICA IDENTITY FULL");

    private SqlException NotComputed(int column) => Invalid($"column \"{_relation.Columns[column].Name}\" is computed "
        + "from a value that the update did not send; compute it in a view, or set REPLICA IDENTITY FULL");

    private ChangeKind ReadValue(in Record record, Datum[] row)
    {
        if (_relation.Encoding == Encoding.Raw)
        {
            row[0] = _relation.Columns[0].Type.Kind == TypeKind.Bytea ? Datum.Of(record.Value)
                : Casts.Fit(Datum.Of(System.Text.Encoding.UTF8.GetString(record.Value)), _relation.Columns[0].Type);
            return ChangeKind.Put;
        }
        if (_layoutValue is not null)
        {
            _layoutValue.Read(record.Value, row);
            return ChangeKind.Put;
        }
        var operation = ReadFields(record, row);
        if (_value.SourceTime is { } time)
            row[_metadata + 2] = Datum.Of(Times.Checked((Int128)time * Times.Millisecond));
        return operation switch
        {
            ChangeOperation.Row or ChangeOperation.Create or ChangeOperation.Read => ChangeKind.Put,
            ChangeOperation.Control => ChangeKind.None,
            ChangeOperation.Delete when !_value.IsEvent => ChangeKind.Delete,
            _ when _relation.Key is null => throw NoInsertion(operation),
            ChangeOperation.Update => ChangeKind.Put,
            ChangeOperation.Delete => ChangeKind.Delete,
            _ => ChangeKind.Truncate,
        };
    }

    private ChangeOperation ReadFields(in Record record, Datum[] row)
    {
        _fields.Overrides.Clear();
        _fields.CountedTimes = 0;
        if (!record.HeaderBytes.IsEmpty)
            ReadOverrides(record);
        var placeholders = _fields.Placeholders;
        try
        {
            var operation = _value.Read(record.Value, record.HasKey, row);
            if (operation == ChangeOperation.Read && Array.Exists(row, Source.IsUnchanged))
            {
                // A snapshot reads whole rows, so what looks like a placeholder there is data.
                _fields.Placeholders = null;
                _value.Read(record.Value, record.HasKey, row);
            }
            if (!ReferenceEquals(_value.Fields, _checked.Fields))
                _checked = (_value.Fields, _value.Fields is { } fields ? Mismatch.OfValue(_relation, fields) : null);
            if (_value.IsOfConnector && !record.HasKey && _relation.Kind == ObjectKind.Table)
                Mismatch = MissingKey;
            Mismatch = Mismatch is { Stops: true } ? Mismatch : _checked.Mismatch ?? Mismatch;
            return operation;
        }
        finally
        {
            _fields.Placeholders = placeholders;
            Transaction = _value.Transaction;
        }
    }

    /// <summary>Our connectors say in headers what Debezium's format cannot.</summary>
    private void ReadOverrides(in Record record)
    {
        foreach (var header in record.Headers)
        {
            if (header.Key.SequenceEqual(UnchangedHeader))
                Array.ForEach(ChangeReader.UnchangedFields(header.Value), name => _fields.Overrides[name] = null);
            if (!header.Key.SequenceEqual(VerbatimHeader))
                continue;
            foreach (var (name, text) in ChangeReader.VerbatimFields(header.Value))
                _fields.Overrides[name] = text;
        }
    }

    private void Complete(ChangeKind kind, in Record record, Datum[] row)
    {
        var lacksKey = _relation.HasCopies;
        foreach (var column in _keyColumns)
            lacksKey |= row[column].IsNull || Source.IsUnchanged(row[column]);
        if (_layoutKey is not null && record.HasKey)
            _layoutKey.Read(record.Key, row);
        else if (lacksKey && record.HasKey)
            _key.Read(record.Key, row);
        if (_relation.Layout?.Time is { } time)
            row[time] = row[_metadata + 2];
        foreach (var column in kind == ChangeKind.Put ? _required : _relation.Kind == ObjectKind.Table ? _keyColumns
            : [])
        {
            if (row[column].IsNull)
                throw IsNull(column);
        }
        if (_relation.IsDebezium && _keyColumns.Length > 0)
            row[^1] = OtherKey(record, kind == ChangeKind.Put ? "__debezium.oldkey"u8 : "__debezium.newkey"u8);
        if (kind != ChangeKind.Put)
            return;
        var mayLackValues = _fields.Placeholders is not null || _fields.Overrides.Count > 0;
        if (_relation.Key is null && mayLackValues && Array.FindIndex(row, Source.IsUnchanged) is >= 0 and var unsent)
            throw NotSent(unsent);
        if (_needsKey && record.HasKey)
            row[_metadata + 3] = Datum.Of(record.Key);
        if (_needsHeaders)
            row[_metadata + 4] = HeadersOf(record);
        if (_computed.Length > 0)
            Functions.BeginRow();
        foreach (var (index, value, inputs) in _computed)
        {
            var unchanged = 0;
            foreach (var input in inputs)
                unchanged += Source.IsUnchanged(row[input]) ? 1 : 0;
            row[index] = unchanged == 0 ? value(row) : unchanged == inputs.Length ? Source.Unchanged
                : throw NotComputed(index);
        }
        if (_relation.Watermark is { } watermark && !Times.IsFinite(row[watermark.Column].Long))
            throw Invalid("a time with a watermark cannot be infinite");
    }

    /// <summary>A change of key is a deletion and an insertion, each with the other's key in a header.</summary>
    private Datum OtherKey(in Record record, ReadOnlySpan<byte> name)
    {
        foreach (var header in record.Headers)
        {
            if (!header.Key.SequenceEqual(name))
                continue;
            try
            {
                var row = new Datum[Source.WidthOf(_relation)];
                _key.Read(header.Value, row);
                return Datum.Of(Array.ConvertAll(_keyColumns, column => row[column]));
            }
            catch (Exception e) when (e is SqlException || IsBadData(e))
            {
                break; // Some header converters write no JSON. The event itself is still valid.
            }
        }
        return default;
    }

    private static Datum HeadersOf(in Record record)
    {
        var headers = new SortedDictionary<string, Datum>(StringComparer.Ordinal);
        foreach (var header in record.Headers)
            headers[System.Text.Encoding.UTF8.GetString(header.Key)] = header.HasValue ? Datum.Of(header.Value)
                : default;
        return Datum.Of([.. headers.SelectMany(header => new[] { Datum.Of(header.Key), header.Value })]);
    }
}
