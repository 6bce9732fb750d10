using Millrace.Connect.ClickHouse.Config;
using Millrace.Connect.ClickHouse.Sessions;
using Millrace.Connect.ClickHouse.Tables;
using Millrace.Connect.ClickHouse.Types;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using Millrace.Schemas.Types;

namespace Millrace.Connect.ClickHouse.Writing;

/// <summary>
/// Turns records into cells: one value in RowBinary for each of <see cref="Table.Columns"/>. An empty cell is left to
/// the column's default. Cells are valid until <see cref="Clear"/>. Owned by one thread at a time.
/// </summary>
internal sealed class RowEncoder
{
    private readonly JsonOutput _output = new();
    private readonly CellWriter _writer;
    private readonly ClickHouseSettings _settings;
    private readonly IReadOnlyList<string> _keyNames;
    private readonly int[] _key;
    private readonly Origin[] _origins;
    private Schema? _schema;
    private Schema? _keySchema;

    public RowEncoder(Table table, IReadOnlyList<string> key, ClickHouseSettings settings)
    {
        (Table, _keyNames, _settings) = (table, key, settings);
        _writer = new CellWriter(_output, settings.AllowedLosses);
        _key = [.. key.Select(table.IndexOf)];
        _origins = new Origin[table.Columns.Length];
    }

    public Table Table { get; }

    /// <summary>The key's columns, as a list in SQL.</summary>
    public string KeyColumns => SqlText.Quoted(_keyNames);

    public static Struct RowOf(SinkRecord record) =>
        record.Row ?? throw new SinkRecordException("the value is not a struct or a JSON object", null, record);

    public ArraySegment<byte>[] NewCells() => new ArraySegment<byte>[_origins.Length];

    public void Clear() => _output.Clear();

    /// <summary>A condition for the rows with these results of <see cref="KeyOf"/>.</summary>
    public string HasKeyIn(IEnumerable<Value> keys)
    {
        var structure = SqlText.Literal(string.Join(", ", _key.Select(i => $"k{i} {Table.Columns[i].Type}")));
        var bytes = string.Concat(keys.Select(key => Convert.ToHexString(key.AsBytes.Span)));
        return $"({KeyColumns}) IN (SELECT * FROM format(RowBinary, {structure}, unhex('{bytes}')))";
    }

    /// <summary>The bytes of a record's key, or of another key with the same fields.</summary>
    public Value KeyOf(SinkRecord record, Struct? other = null)
    {
        var (key, start) = (other ?? CheckedKeyOf(record), _output.Length);
        for (var i = 0; i < _key.Length; i++)
            Write(record, _key[i], key.Schema.Fields![i].Schema, key.Values[i]);
        return Value.OfBytes(_output.Since(start));
    }

    /// <param name="row">The record's values, of which a deletion has none.</param>
    /// <param name="former">The cells that unchanged fields keep.</param>
    /// <exception cref="SinkRecordException">The table cannot hold a value.</exception>
    public void Encode(SinkRecord record, Struct row, ArraySegment<byte>[]? former, ArraySegment<byte>[] cells)
    {
        if (!ReferenceEquals(row.Schema, _schema))
            Match(record, row.Schema);
        var values = row.Values;
        for (var i = 0; i < cells.Length; i++)
        {
            var (origin, start) = (_origins[i], _output.Length);
            var value = origin.Field < 0 ? default : values[origin.Field];
            if (origin.InKey >= 0)
                WriteKey(record, i, origin.InKey, value);
            else if (origin.IsPresence)
                Write(record, i, null, Value.Of(!value.IsNull));
            else if (value.IsNull && origin.ForNull == Absence.Zero)
                _writer.WriteZero(Table.Types[i]);
            else if (value.IsUnchanged)
                _output.Raw(former?[i] is { Count: > 0 } kept ? kept : throw Unknown(record, i));
            else if (!value.IsNull || origin.ForNull == Absence.Null)
                Write(record, i, origin.Schema, value);
            cells[i] = _output.Since(start);
        }
    }

    public void Stamp(ArraySegment<byte>[] cells, ulong version, bool isDeleted)
    {
        var start = _output.Length;
        _output.Raw((byte)(isDeleted ? 1 : 0));
        cells[Table.Deleted] = _output.Since(start);
        _output.Integer((long)version, Table.Types[Table.Version].Width);
        cells[Table.Version] = _output.Since(start + 1);
    }

    private SinkRecordException Unknown(SinkRecord record, int column) =>
        new(TypedTargets.NoStoredRow, Table.Columns[column].Name, record);

    private Struct CheckedKeyOf(SinkRecord record)
    {
        if (record.Key.Struct is { } known && ReferenceEquals(known.Schema, _keySchema))
            return known;

        // The runtime halves the batch, so that each part is checked against the table with its own key.
        if (!_settings.KeyOf(record).SequenceEqual(_keyNames) || record.Key.Struct is not { } key)
            throw new SinkRecordException("its key has other fields than the key of the record before it");
        _keySchema = key.Schema;
        return key;
    }

    private void WriteKey(SinkRecord record, int column, int inKey, Value inRow)
    {
        var key = CheckedKeyOf(record);
        var value = key.Values[inKey];
        if (inRow.Kind == value.Kind && inRow != value)
            throw new SinkRecordException("the key has another value than the row", _keyNames[inKey], record);
        Write(record, column, key.Schema.Fields![inKey].Schema, value);
    }

    private void Write(SinkRecord record, int column, Schema? schema, Value value)
    {
        try
        {
            _writer.Write(Table.Types[column], schema, value);
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            var name = Table.Columns[column].Name;
            var table = SqlText.Quoted(_settings.TableOf(record.Topic));
            var change = "give the column a wider type in ClickHouse, " + (_key.Contains(column)
                ? $"such as String. For a column of the key, that takes CREATE OR REPLACE TABLE {table}"
                : $"as with ALTER TABLE {table} MODIFY COLUMN {SqlText.Quoted(name)} Nullable(String)");
            throw new SinkRecordException(e.Message, name, record, e)
            {
                Remedy = e is ConversionException unfit ? Losses.RemedyFor(unfit.Loss, change) : null,
            };
        }
    }

    private void Match(SinkRecord record, Schema schema)
    {
        _schema = null;
        foreach (var (i, column) in Table.Columns.Index())
        {
            var field = schema.IndexOf(column.Name);
            if (field >= 0 && _settings.IsKeyed && Table.IsOfEngine(column.Name))
                throw new SinkRecordException("the column is the table's version or delete flag", column.Name, record);
            var array = field < 0 && Table.Types[i].Form == Form.Bool ? SourceColumn.ArrayOf(column.Name, schema) : -1;
            _origins[i] = new Origin(Math.Max(field, array), field < 0 ? null : schema.Fields![field].Schema,
                Array.IndexOf(_key, i), array >= 0, AbsenceOf(column, Table.Types[i], schema));
        }
        _schema = schema;
    }

    private Absence AbsenceOf(ColumnEntry column, ColumnType type, Schema row)
    {
        var hasField = row.IndexOf(column.Name) >= 0;
        if (hasField && type.IsNullable)
            return Absence.Null;
        var takesDefault = column.DefaultKind.Length > 0 && !(hasField && _settings.IsOfPipeline);
        if (takesDefault || !type.IsSupported)
            return Absence.Default;
        var isEmptyForNull = type.Form is Form.Array or Form.Map
            && (!_settings.IsKeyed || Table.IndexOf(SourceColumn.PresenceOf(column.Name, row)) >= 0);
        return !hasField || isEmptyForNull ? Absence.Zero : Absence.Null;
    }

    private enum Absence
    {
        Null,
        Zero,
        Default,
    }

    /// <summary>Where a column's value is in the row and in the key; -1 for nowhere.</summary>
    private sealed record Origin(int Field, Schema? Schema, int InKey, bool IsPresence, Absence ForNull);
}
