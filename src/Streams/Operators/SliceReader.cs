using Millrace.Streams.State;
using Millrace.Streams.Values;

namespace Millrace.Streams.Operators;

/// <summary>
/// Reads the groups of a window in the order of their keys, by merging its slices. An entry's key is the start of its
/// slice and the group's key. It holds one group of each slice in memory.
/// </summary>
internal sealed class SliceReader(StateTable slices, Accumulators accumulators)
{
    private readonly PriorityQueue<Slice, Cursor> _byKey =
        new(Comparer<Cursor>.Create((a, b) => a.Suffix.SequenceCompareTo(b.Suffix)));

    private readonly Stack<Slice> _unused = [];
    private readonly Cursor _cursor = new(slices);
    private readonly RowWriter _start = new();
    private readonly RowWriter _key = new();

    public ReadOnlySpan<byte> Key => _key.Span;

    public Datum[] State { get; } = new Datum[accumulators.Width];

    /// <summary>The start of the first slice that has rows, from a time on; null if there is none.</summary>
    public long? FirstSliceFrom(long time) =>
        _cursor.Seek(_start.Reset().Long(time).Span, 0).MoveNext() ? new RowReader(_cursor.Key).Long() : null;

    /// <summary>Positions before the first group of a window. The previous one must have been read to its end.
    /// </summary>
    public void Open(long start, long end)
    {
        for (var from = start; FirstSliceFrom(from) is { } time && time < end; from = time + 1)
        {
            var slice = _unused.TryPop(out var unused) ? unused : new(new Cursor(slices), new Datum[State.Length]);
            slice.Cursor.Seek(_start.Reset().Long(time).Span);
            Advance(slice);
        }
    }

    public bool MoveNext()
    {
        if (!_byKey.TryPeek(out _, out var first))
            return false;
        _key.Reset().Raw(first.Suffix);
        Array.Clear(State);
        while (_byKey.TryPeek(out var slice, out var cursor) && cursor.Suffix.SequenceEqual(Key))
        {
            accumulators.Merge(State, slice.State);
            Advance(_byKey.Dequeue());
        }
        return true;
    }

    private void Advance(Slice slice)
    {
        if (!slice.Cursor.MoveNext())
        {
            _unused.Push(slice);
            return;
        }
        new RowReader(slice.Cursor.Value).Values(slice.State);
        _byKey.Enqueue(slice, slice.Cursor);
    }

    /// <param name="State">That of the group at the cursor.</param>
    private sealed record Slice(Cursor Cursor, Datum[] State);
}
