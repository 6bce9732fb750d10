using Millrace.Connect.Cdc;
using Millrace.Connect.MySql.Binlog;
using Millrace.Connect.MySql.Sessions;
using Millrace.Schemas.Json;

namespace Millrace.Connect.MySql.Types;

/// <summary>
/// Reads the rows of one version of a table, from row events and from queries, in the text of
/// <see cref="ColumnReader"/>. Owned by one task. A row is valid until the next one is read.
/// </summary>
internal sealed class RowLayout(
    ColumnReader[] columns, Charsets charsets, Func<int, bool>? isSelected = null, ResultReader?[]? results = null)
{
    /// <summary>Makes a session return values as they are stored, and lets it read for long. Any stored date can
    /// be the bound of a range.</summary>
    public const string SessionSetup = "SET time_zone = '+00:00', character_set_results = NULL, "
        + "sql_mode = 'ALLOW_INVALID_DATES', sql_select_limit = 18446744073709551615, net_write_timeout = 3600"
        + " /*!50708 , max_execution_time = 0 */ /*M! , max_statement_time = 0 */";

    private const byte SelectedNull = 0xFB;
    private const int KeptSize = 1 << 20;

    private readonly (ValueKind Kind, int Start, int Length)[] _values = new (ValueKind, int, int)[columns.Length];
    private JsonOutput? _before;
    private JsonOutput? _after;
    private JsonDiffs? _diffs;

    /// <summary>The expressions whose results <see cref="ReadQueryRow"/> reads.</summary>
    public string SelectList => string.Join(", ", columns.Select((reader, i) =>
        reader.Column.Hidden || isSelected?.Invoke(i) == false ? "NULL" : results?[i]?.Selected ?? reader.Selected));

    public ColumnReader ReaderOf(int column) => columns[column];

    /// <summary>A layout with buffers of its own that selects NULL for the other columns.</summary>
    /// <param name="selects">Whether a column is selected.</param>
    /// <param name="readers">The readers of the columns that a user's SQL or its session may change.</param>
    public RowLayout WithSelected(Func<int, bool> selects, IReadOnlyDictionary<int, ResultReader>? readers = null) =>
        new(columns, charsets, selects,
            readers is null ? null : [.. columns.Select((_, i) => readers.GetValueOrDefault(i))]);

    /// <summary>Describes how the table map contradicts the columns; null if its rows can be read.</summary>
    public string? Mismatch(TableMap table)
    {
        if (table.Columns.Length != columns.Length)
            return $"the binlog has {table.Columns.Length} columns, and the table's definition has {columns.Length}";
        return columns.Zip(table.Columns, (reader, stored) => StoredColumns.Mismatch(reader, stored, charsets)
            is { } problem ? $"column {reader.Column.Name} {problem}" : null).FirstOrDefault(text => text is not null);
    }

    /// <summary>Reads the next row of an event whose table has no <see cref="Mismatch"/>; false at its end.</summary>
    /// <exception cref="ConnectorException">The row is malformed, or it has a label that the definition lacks. The
    /// cause of the latter is a <see cref="KeyNotFoundException"/>.</exception>
    public bool ReadChange(BinlogEvent rows, RowChange change)
    {
        if (rows.Rows.IsEmpty)
            return false;
        var reader = new ByteReader(rows.Rows.Span);
        change.Operation = rows.Operation;
        change.BeforeKind = rows.Operation == Operation.Create ? BeforeKind.None
            : rows.HasAllColumns ? BeforeKind.Full : BeforeKind.Key;
        change.Before.Reset(default);
        change.After.Reset(default);
        try
        {
            if (rows.Operation != Operation.Create)
                ReadImage(ref reader, rows, change.Before, null, Cleared(ref _before));
            if (rows.Operation != Operation.Delete)
                ReadImage(ref reader, rows, change.After, change.Before, Cleared(ref _after));
            if (reader.Rest.Length == rows.Rows.Length)
                throw new InvalidDataException("its rows have no columns");
        }
        catch (KeyNotFoundException e)
        {
            throw new ConnectorException($"cannot read the binlog event at {rows.Place}: {e.Message}",
                "restart the connector with snapshot.mode=recovery", e);
        }
        catch (InvalidDataException e)
        {
            throw rows.Corrupt(e);
        }
        rows.Rows = rows.Rows[^reader.Rest.Length..];
        return true;
    }

    /// <summary>Reads a row of <see cref="SelectList"/> in a session that has run <see cref="SessionSetup"/>.</summary>
    public void ReadQueryRow(ReadOnlySpan<byte> bytes, Row row)
    {
        var reader = new ByteReader(bytes);
        var output = Cleared(ref _after);
        for (var i = 0; i < columns.Length; i++)
        {
            var (start, isNull) = (output.Length, reader.Rest is [SelectedNull, ..]);
            if (isNull)
                reader.Byte();
            else if (results?[i] is { } result)
                result.Read(reader.PackedBytes(), output);
            else
                columns[i].ReadSelected(reader.PackedBytes(), output);
            _values[i] = (isNull ? ValueKind.Null : ValueKind.Text, start, output.Length - start);
        }
        Publish(output, row);
    }

    /// <summary>A value of a row as an SQL literal, for ranges of keys.</summary>
    public string Literal(int column, ReadOnlySpan<byte> text) => columns[column].Literal(text);

    private static bool IsSet(ReadOnlySpan<byte> bitmap, int bit) => (bitmap[bit >> 3] & (1 << (bit & 7))) != 0;

    /// <summary>Does not keep the buffer of a very large row.</summary>
    private static JsonOutput Cleared(ref JsonOutput? output)
    {
        if (output is null or { Length: > KeptSize })
            output = new JsonOutput();
        output.Truncate(0);
        return output;
    }

    /// <summary>An image is a bitmap of its NULL values, and then the others.</summary>
    /// <param name="reader">The event's remaining rows.</param>
    /// <param name="rows">The event.</param>
    /// <param name="row">The target.</param>
    /// <param name="before">The old row if the image is the new one.</param>
    /// <param name="output">The buffer for the values.</param>
    private void ReadImage(ref ByteReader reader, BinlogEvent rows, Row row, Row? before, JsonOutput output)
    {
        var present = (before is null ? rows.BeforeColumns : rows.AfterColumns).Span;
        var stored = rows.Table.Columns;
        // A bit for each JSON column of the table says whether it has differences in place of a value.
        var partial = before is not null && rows.HasPartialJson && (reader.Packed() & 1) != 0
            ? reader.Take((rows.Table.JsonColumns + 7) / 8) : [];
        var count = columns.Length;
        for (var i = 0; !rows.HasAllColumns && i < columns.Length; i++)
            count -= IsSet(present, i) ? 0 : 1;
        var nulls = reader.Take((count + 7) / 8);
        for (int i = 0, sent = 0, json = 0; i < columns.Length; i++)
        {
            var (kind, start) = (ValueKind.Text, output.Length);
            var isPartial = !partial.IsEmpty && stored[i].Type == FieldType.Json && IsSet(partial, json++);
            if (!IsSet(present, i))
                kind = before is null ? ValueKind.Null : ValueKind.Unchanged;
            else if (IsSet(nulls, sent++))
                kind = ValueKind.Null;
            else if (!isPartial)
                columns[i].ReadStored(ref reader, stored[i], output);
            else if (reader.Take(reader.Integer(stored[i].Meta)) is var diffs && before!.Kind(i) == ValueKind.Text)
                (_diffs ??= new JsonDiffs()).Apply(before.Text(i), diffs, output);
            else if (rows.HasAllColumns)
                throw new InvalidDataException("a partial JSON update has no old value");
            else
                kind = ValueKind.Unchanged;
            _values[i] = (kind, start, output.Length - start);
        }
        Publish(output, row);
    }

    /// <summary>The buffer may move while it grows, so the row gets it last.</summary>
    private void Publish(JsonOutput output, Row row)
    {
        row.Reset(output.Since(0));
        foreach (var (kind, start, length) in _values)
            row.Add(kind, start, length);
    }
}
