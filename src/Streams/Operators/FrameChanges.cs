using Millrace.Streams.State;
using Millrace.Streams.Values;

namespace Millrace.Streams.Operators;

/// <summary>The rows of a partition that have equal sort keys, in a table of <see cref="Over"/>.</summary>
/// <param name="SortKey">The first of the sort keys.</param>
internal readonly record struct Peers(byte[] Prefix, Datum SortKey)
{
    /// <summary>Where the partition is in the key at a cursor, and where the prefix of its peers ends.</summary>
    public static (Range Partition, int Peers) LayoutAt(Cursor cursor)
    {
        var value = new RowReader(cursor.Value);
        value.Long();
        return ((int)value.Long()..(int)value.Long(), (int)value.Long());
    }

    public static Peers At(Cursor cursor)
    {
        var end = LayoutAt(cursor).Peers;
        return new Peers(cursor.Key[..end].ToArray(), new RowReader(cursor.Key[end..]).Value());
    }
}

/// <summary>The keys from those with one prefix to those with another.</summary>
internal sealed record KeyRange(byte[] First, byte[] Last)
{
    /// <summary>A key after all that have a prefix.</summary>
    public static byte[] After(ReadOnlySpan<byte> prefix) => [.. prefix, byte.MaxValue];

    public bool Contains(ReadOnlySpan<byte> key) =>
        key.SequenceCompareTo(First) >= 0 && (key.StartsWith(Last) || key.SequenceCompareTo(Last) < 0);
}

/// <summary>Changes that are near each other in a partition.</summary>
/// <param name="Affected">The rows whose results can change.</param>
/// <param name="Read">The rows in the frames of those.</param>
internal sealed record ChangedRun(KeyRange Changed, KeyRange Affected, KeyRange Read);

/// <summary>
/// Holds an epoch's changes of the rows of bounded frames, and divides them into runs. The rows around a run are the
/// same before and after it is applied, so its ranges hold for both.
/// </summary>
/// <param name="changes">A scratch table with the layout of the rows.</param>
internal sealed class FrameChanges(FrameReach reach, StateTable rows, StateTable changes)
{
    private readonly Cursor _row = new(rows);
    private readonly Cursor _change = new(changes);
    private readonly RowWriter _value = new();

    public StateTable Table => changes;

    /// <summary>Returns a partition's first run that has not been applied; null if there is none.</summary>
    public ChangedRun? NextRun(ReadOnlySpan<byte> partition)
    {
        if (!_change.Seek(partition).MoveNext())
            return null;
        var first = Peers.At(_change);
        var firstAffected = Farthest(partition, first, Inverse(reach.Ahead), isForward: false);
        var firstRead = Farthest(partition, firstAffected, reach.Back, isForward: false);
        for (var last = first; ;)
        {
            var lastAffected = Farthest(partition, last, Inverse(reach.Back), isForward: true);
            var lastRead = Farthest(partition, lastAffected, reach.Ahead, isForward: true);
            if (LastChangeNear(partition, last, lastRead) is not { } later)
                return new ChangedRun(new(first.Prefix, last.Prefix), new(firstAffected.Prefix, lastAffected.Prefix),
                    new(firstRead.Prefix, lastRead.Prefix));
            last = later;
        }
    }

    public void Apply(ChangedRun run)
    {
        for (_change.Seek(run.Changed.First, 0); _change.MoveNext() && run.Changed.Contains(_change.Key);)
        {
            var value = new RowReader(_change.Value);
            rows.Add(_change.Key, value.Long(), _value.Reset().Raw(value.Rest).Span);
            _change.Delete();
        }
    }

    private static Reaches Inverse(Reaches reaches) => (own, other, distance) => reaches(other, own, distance);

    /// <summary>The farthest stored rows that some rows reach, or else these themselves.</summary>
    private Peers Farthest(ReadOnlySpan<byte> partition, Peers from, Reaches reaches, bool isForward)
    {
        var farthest = from;
        _row.Seek(isForward ? KeyRange.After(from.Prefix) : from.Prefix, partition.Length);
        for (var distance = 1L; isForward ? _row.MoveNext() : _row.MovePrevious();)
        {
            if (!_row.Key.StartsWith(farthest.Prefix))
            {
                var next = Peers.At(_row);
                if (!reaches(from.SortKey, next.SortKey, distance))
                    break;
                farthest = next;
                distance += reach.CountsGroups ? 1 : 0;
            }
            distance += reach.CountsGroups ? 0 : _row.Count;
        }
        return farthest;
    }

    /// <summary>The last change before the first row that a run does not read; null if the run has that change.
    /// </summary>
    private Peers? LastChangeNear(ReadOnlySpan<byte> partition, Peers lastChanged, Peers lastRead)
    {
        var hasUnread = _row.Seek(KeyRange.After(lastRead.Prefix), partition.Length).MoveNext();
        _change.Seek(hasUnread ? _row.Key : KeyRange.After(partition), partition.Length).MovePrevious();
        return _change.Key.StartsWith(lastChanged.Prefix) ? null : Peers.At(_change);
    }
}
