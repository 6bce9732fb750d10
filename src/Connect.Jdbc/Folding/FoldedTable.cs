using System.Text;
using System.Text.Unicode;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;
using Millrace.Schemas.Journal;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Folding;

/// <summary>A table's net changes in one batch.</summary>
internal sealed record FoldedChanges(JournalTable Source, FoldedTable Table, NetChanges Net)
{
    /// <summary>How many of the deletes and updates have found no row.</summary>
    public long Missing { get; set; }
}

/// <summary>The end of a batch, which waits for the commit of the batch before it.</summary>
/// <param name="Tables">The changes of the keys that earlier batches have too.</param>
internal sealed record Turn(Task Predecessor, IReadOnlyList<FoldedChanges> Tables, OffsetUpdate Fence);

/// <summary>Binds the stored rows of one definition to a table of the target. Owned by one session.</summary>
internal sealed class FoldedTable
{
    private const int MaxPartialLayouts = 100;

    private readonly Func<ChangeEntry, SinkRecord> _convert;

    /// <summary>For each column of the layout, the index of its cell in the key or else in the row.</summary>
    private readonly int[] _cellOf;

    /// <summary>For each column, whether it has the source's type, and so takes the source's text.</summary>
    private readonly bool[] _takesText;

    /// <summary>For each column, whether it takes a string of another type as it is, if that fits.</summary>
    private readonly bool[] _takesString;

    private readonly Cell[] _keyCells;
    private readonly Cell[] _rowCells;
    private readonly Dictionary<string, Layout> _partial = [];
    private (ChangeEntry? Change, SinkRecord Record) _converted;

    /// <param name="layout">The layout of a whole row.</param>
    /// <param name="sample">The record of any row of the definition.</param>
    /// <param name="convert">Makes the record of a change, for the values that need a conversion.</param>
    public FoldedTable(
        RowDefinition definition, Layout layout, SinkRecord sample, Func<ChangeEntry, SinkRecord> convert)
    {
        (Definition, Whole, _convert) = (definition, layout, convert);
        var keys = layout.Keys.Count;
        Key = new Layout(layout.Table, layout.Fields[..keys], layout.Columns[..keys], layout.Text);
        _cellOf = Array.ConvertAll(layout.Fields, field => SchemaOf(field).IndexOf(field.Name));
        _takesText = [.. layout.Columns.Select((column, i) => column.Origin is not { IsConverted: true }
            && column.OwnType == (i < keys ? definition.KeyTypes : definition.RowTypes)[_cellOf[i]])];
        _takesString = [.. layout.Columns.Zip(layout.Fields, (column, field) =>
            column is { OwnType: not null, Logical: { Kind: LogicalKind.String, Subtype: null } }
            && column.Origin is not { IsConverted: true } && field.Schema.Logical.Kind == LogicalKind.String)];
        _keyCells = new Cell[definition.KeyTypes.Length];
        _rowCells = new Cell[definition.RowTypes.Length];

        Schema SchemaOf(RecordField field) => (field.IsKey ? sample.Key.Struct : sample.Row)!.Schema;
    }

    public RowDefinition Definition { get; }

    public Layout Whole { get; }

    /// <summary>The layout of only the key.</summary>
    public Layout Key { get; }

    public Row KeyOf(ChangeEntry change) => new(_convert(change), Key);

    /// <summary>The row with the values that it has left unchanged, as far as the batch has them.</summary>
    public Row RowOf(NetRow row)
    {
        var record = _convert(row.Change);
        for (var i = (row.Earlier?.Count ?? 0) - 1; record.HasUnchangedFields && i >= 0; i--)
            record = record.After(_convert(row.Earlier![i]));
        return new Row(record, Whole.Available(record));
    }

    /// <summary>Adds the UTF-8 text of each column of the key.</summary>
    /// <exception cref="SinkRecordException">A column cannot take its value.</exception>
    public void AddKeyTexts(ChangeEntry change, List<ReadOnlyMemory<byte>> texts)
    {
        Split(change.Row!.Key, _keyCells);
        for (var column = 0; column < Key.Columns.Length; column++)
            texts.Add(TextOf(change, _keyCells[_cellOf[column]], column));
    }

    /// <summary>
    /// Adds the UTF-8 text of each column that has a known value, with the default for NULL. Returns their layout.
    /// </summary>
    /// <exception cref="SinkRecordException">A column cannot take its value.</exception>
    public Layout AddTexts(NetRow row, List<ReadOnlyMemory<byte>> texts)
    {
        AddKeyTexts(row.Change, texts);
        Split(row.Change.Row!.After, _rowCells);
        List<int>? unchanged = null;
        for (var column = Key.Columns.Length; column < _cellOf.Length; column++)
        {
            var (change, cell) = row.Find(_cellOf[column], _rowCells[_cellOf[column]]);
            if (cell.Kind == CellKind.Unchanged)
                (unchanged ??= []).Add(column);
            else
                texts.Add(TextOf(change, cell, column));
        }
        return unchanged is null ? Whole : Without(unchanged);
    }

    private static void Split(ReadOnlyMemory<byte> bytes, Cell[] cells)
    {
        for (var i = 0; i < cells.Length; i++)
            cells[i] = Cell.Take(ref bytes);
    }

    /// <summary>A NULL is converted too, because the sink may refuse it or give it its field's default.</summary>
    private ReadOnlyMemory<byte> TextOf(ChangeEntry change, Cell cell, int column)
    {
        if (_takesText[column] && cell.HasText)
            return cell.Text;
        if (_takesString[column] && cell.Kind == CellKind.String && Fits(cell.Bytes, column))
            return cell.Bytes;
        if (cell.Kind == CellKind.Null && Whole.Fields[column] is { IsKey: false } && !ReplacesNull(column))
            return default;

        if (!ReferenceEquals(change, _converted.Change))
            _converted = (change, _convert(change));
        return new Row(_converted.Record, Whole).TextAt(column) is { } text ? Encoding.UTF8.GetBytes(text) : default;
    }

    private bool Fits(ReadOnlyMemory<byte> text, int column) => Utf8.IsValid(text.Span) && !text.Span.Contains((byte)0)
        && Fit.Check(Whole.Fields[column].Schema.Logical, Value.OfUtf8(text), Whole.Columns[column].Logical)
            == Loss.None;

    private bool ReplacesNull(int column) => Whole.Fields[column].Schema.Default is not null;

    private Layout Without(List<int> columns)
    {
        var name = string.Join(',', columns);
        if (_partial.TryGetValue(name, out var known))
            return known;
        if (_partial.Count >= MaxPartialLayouts)
            _partial.Clear();
        return _partial[name] = Whole.Without(columns);
    }
}
