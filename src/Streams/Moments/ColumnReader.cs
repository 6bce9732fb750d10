using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Moments;

/// <summary>The rows that a reader wants. Columns are found by name, so changes of the others do not matter.</summary>
/// <param name="Needed">The columns that are read. The others stay NULL, and need not exist.</param>
internal sealed record RowShape(IReadOnlyList<Column> Columns, IReadOnlyList<int> Needed);

/// <summary>
/// Decodes some columns of a relation's entries. An entry's value has the number of copies and then the slots. In a
/// multiset the slots are the key instead. Immutable.
/// </summary>
internal sealed class ColumnReader
{
    private readonly (StoredField Field, int Place, Datum Fill)[] _columns;
    private readonly bool _isMultiset;

    public ColumnReader(StoredRelation relation, IEnumerable<(StoredField Field, int Place)> columns, int width)
    {
        _columns = [.. columns.Select(it => (it.Field, it.Place, it.Field.ReadFill()))];
        Places = Array.ConvertAll(_columns, it => it.Place);
        Array.Sort(_columns, (left, right) => left.Field.Slot - right.Field.Slot);
        _isMultiset = relation.Key is null;
        Width = width;
    }

    public int Width { get; }

    /// <summary>The places of a row that it fills.</summary>
    public int[] Places { get; }

    /// <param name="shape">Null for all columns, in the relation's order.</param>
    public static ColumnReader Of(StoredRelation relation, RowShape? shape) => shape is (var columns, var needed)
        ? new(relation, needed.Distinct().Select(i => (relation.Require(columns[i].Name, columns[i].Type), i)),
            columns.Count)
        : new(relation, relation.Columns.Select((field, i) => (field, i)), relation.Columns.Count);

    public static long CopiesOf(ReadOnlySpan<byte> value) => value.IsEmpty ? 0 : new RowReader(value).Long();

    /// <summary>Whether both give the same row for any entry of one table.</summary>
    public bool ReadsLike(ColumnReader other) => _columns.Select(it => (it.Field.Slot, it.Place))
        .SequenceEqual(other._columns.Select(it => (it.Field.Slot, it.Place)));

    /// <summary>Returns the row's copies, which are 0 for an empty value.</summary>
    public long Read(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, Datum[] row)
    {
        if (value.IsEmpty)
            return 0;
        var reader = new RowReader(value);
        var copies = reader.Long();
        if (_isMultiset)
            reader = new RowReader(key);
        var slot = 0;
        foreach (var (field, place, fill) in _columns)
        {
            for (; slot < field.Slot && !reader.Rest.IsEmpty; slot++)
                Skip(ref reader);
            row[place] = reader.Rest.IsEmpty ? fill : reader.Value();
            slot++;
        }
        return copies;
    }

    private static void Skip(ref RowReader reader)
    {
        if (reader.Rest[0] == RowWriter.BytesTag)
            reader = new RowReader(reader.Rest[(reader.Rest.IndexOf(RowWriter.End) + 1)..]);
        else
            reader.Value();
    }
}
