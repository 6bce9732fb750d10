using System.Runtime.InteropServices;
using Millrace.Connect.Journal;
using Millrace.Schemas.Journal;

namespace Millrace.Connect.Jdbc.Folding;

/// <summary>A key's last row.</summary>
/// <param name="Earlier">The rows that have values which it leaves unchanged, the oldest first; null for none.</param>
internal readonly record struct NetRow(ChangeEntry Change, List<ChangeEntry>? Earlier)
{
    /// <summary>The change that has the value of a field, and its cell; the last change if none has it.</summary>
    public (ChangeEntry Change, Cell Cell) Find(int field, Cell own)
    {
        for (var i = (Earlier?.Count ?? 0) - 1; own.Kind == CellKind.Unchanged && i >= 0; i--)
        {
            var cells = Earlier![i].Row!.After;
            var cell = Cell.Take(ref cells);
            for (var skipped = 0; skipped < field; skipped++)
                cell = Cell.Take(ref cells);
            if (cell.Kind != CellKind.Unchanged)
                return (Earlier[i], cell);
        }
        return (Change, own);
    }
}

/// <summary>
/// What some changes of one table do to each key. Applying the deletes, then the updates and then the inserts leaves
/// the rows that the changes leave one by one. Pure; single use.
/// </summary>
internal sealed class NetChanges
{
    private readonly Dictionary<ReadOnlyMemory<byte>, KeyChange> _keys = new(KeyComparer.Instance);

    /// <summary>Changes with the keys of rows that the target had before.</summary>
    public List<ChangeEntry> Deletes { get; } = [];

    /// <summary>
    /// Changes with the keys of rows that came and went. The target has such a row only if a copy has seen it, so it is
    /// deleted without being missed.
    /// </summary>
    public List<ChangeEntry> PassingDeletes { get; } = [];

    public List<NetRow> Updates { get; } = [];

    public List<NetRow> Inserts { get; } = [];

    /// <summary>Returns false, and is void, if the change cannot follow the earlier ones of its key.</summary>
    /// <param name="change">A stored row with the definition of the others.</param>
    public bool TryAdd(ChangeEntry change)
    {
        var row = change.Row!;
        if (row.Key.IsEmpty)
        {
            Inserts.Add(new NetRow(change, Earlier: null));
            return row.Operation == 'c' && row.Definition.KeyTypes.Length == 0;
        }

        ref var key = ref CollectionsMarshal.GetValueRefOrAddDefault(_keys, row.Key, out var isRepeated);
        var isPresent = key.Row is not null;
        switch (row.Operation)
        {
            case 'c' when !isPresent:
                key = key with { Row = new NetRow(change, Earlier: null), IsNew = true };
                return true;
            case 'u' when isPresent || !isRepeated:
                key = key with { Row = new NetRow(change, key.Row is { } last ? NeededBy(row, last) : null) };
                return true;
            case 'd' when isPresent || !isRepeated:
                if (!key.IsDeleted)
                    (key.IsNew ? PassingDeletes : Deletes).Add(change);
                key = new KeyChange(Row: null, IsNew: false, IsDeleted: true);
                return true;
            default:
                return false;
        }
    }

    /// <summary>Fills the updates and inserts, after the last change.</summary>
    public void Complete()
    {
        foreach (var key in _keys.Values)
        {
            if (key.Row is { } row)
                (key.IsNew ? Inserts : Updates).Add(row);
        }
    }

    /// <summary>The earlier rows that may have the values which an update lacks.</summary>
    private static List<ChangeEntry>? NeededBy(StoredRow update, NetRow last)
    {
        var (cells, lastCells) = (update.After, last.Change.Row!.After);
        var (lacksValue, lastHasOne) = (false, false);
        while (!cells.IsEmpty)
        {
            var (cell, lastCell) = (Cell.Take(ref cells), Cell.Take(ref lastCells));
            lacksValue |= cell.Kind == CellKind.Unchanged;
            lastHasOne |= cell.Kind == CellKind.Unchanged && lastCell.Kind != CellKind.Unchanged;
        }
        if (!lastHasOne)
            return lacksValue ? last.Earlier : null;

        var earlier = last.Earlier ?? [];
        earlier.Add(last.Change);
        return earlier;
    }

    /// <param name="Row">Null after a delete.</param>
    /// <param name="IsNew">Whether an insert has made that row.</param>
    /// <param name="IsDeleted">Whether one of the lists of deletes has the key.</param>
    private readonly record struct KeyChange(NetRow? Row, bool IsNew, bool IsDeleted);

    /// <summary>A source gives a row the same bytes as its key for as long as no change says otherwise.</summary>
    internal sealed class KeyComparer : IEqualityComparer<ReadOnlyMemory<byte>>
    {
        public static readonly KeyComparer Instance = new();

        public bool Equals(ReadOnlyMemory<byte> x, ReadOnlyMemory<byte> y) => x.Span.SequenceEqual(y.Span);

        public int GetHashCode(ReadOnlyMemory<byte> obj)
        {
            var hash = default(HashCode);
            hash.AddBytes(obj.Span);
            return hash.ToHashCode();
        }
    }
}
