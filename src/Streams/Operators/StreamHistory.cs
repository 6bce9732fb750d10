using Millrace.Streams.State;
using Millrace.Streams.Values;

namespace Millrace.Streams.Operators;

/// <summary>
/// Decides whether a snapshot repeats a row that a stream of change events already has. The order of events alone
/// cannot: a table's first snapshot can be incremental, and so have insertions in between. So samples of the keys
/// decide where they can, and the order decides for the other rows. It is logged with the query's state.
/// </summary>
internal sealed class StreamHistory
{
    private readonly StateTable _table;
    private readonly Datum _stream;
    private readonly RowWriter _key = new();
    private readonly KeySample _inserted;
    private readonly KeySample _read;
    private bool _lacksEarlierRecords;

    public StreamHistory(StateTable table, string stream)
    {
        _table = table;
        _stream = Datum.Of(stream);
        _inserted = new KeySample(table, KeyOf(Part.InsertedKeys).Span.ToArray());
        _read = new KeySample(table, KeyOf(Part.ReadKeys).Span.ToArray());
    }

    /// <summary>The numbers are stored.</summary>
    private enum Part
    {
        InsertedKeys = 0,
        ReadKeys = 1,
        LacksEarlierRecords = 2,
        BeganWithInsert = 3,
        SnapshotEnded = 4,
    }

    /// <summary>Is called at each start of the query. Only the first call has an effect on the state.</summary>
    /// <param name="continues">Whether the query has rows already, as after an upgrade or a replacement.</param>
    public void Begin(bool continues) =>
        _lacksEarlierRecords = FirstValueOf(KeyOf(Part.LacksEarlierRecords).Span, continues);

    /// <summary>Notes a row, and returns whether the stream has, or probably has, that row already.</summary>
    public bool Add(in RowArrival row, int partition)
    {
        var isInsert = row.Kind == ArrivalKind.Insert;
        var beganWithInsert = FirstValueOf(KeyOf(Part.BeganWithInsert).Long(row.Table).Long(partition).Span, isInsert);
        if (isInsert)
        {
            _inserted.Add(row);
            return false;
        }
        var inserted = _inserted.Find(row);
        var read = _read.Find(row);
        _read.Add(row);
        var followsSnapshot = FollowsSnapshot(row);

        // A table without a key can have equal rows within one snapshot.
        var wasRead = read == Presence.Present && (row.HasKey || row.Kind == ArrivalKind.IncrementalRead);

        // A late history may begin within the first snapshot, but only an incremental one has insertions.
        var mayBeInserted = _lacksEarlierRecords ? row.Kind != ArrivalKind.IncrementalRead
            : inserted == Presence.Unknown && (row.HasKey || !_inserted.Covers(row));
        var wasInserted = inserted == Presence.Present || (beganWithInsert && mayBeInserted);
        var isNew = inserted == Presence.Absent && read == Presence.Absent;
        return wasRead || wasInserted || (followsSnapshot && !isNew);
    }

    /// <summary>
    /// Whether a whole snapshot of the row's table has ended before. A plain read does not tell, since other partitions
    /// can still have rows of the snapshot whose end has been seen.
    /// </summary>
    private bool FollowsSnapshot(in RowArrival row)
    {
        if (row.Kind == ArrivalKind.Read)
            return false;
        var key = KeyOf(Part.SnapshotEnded).Long(row.Table).Span;
        var hasEnded = _table.TryGet(key, out _);
        if (row.Kind == ArrivalKind.LastRead)
            _table.Put(key, "y"u8);
        return hasEnded;
    }

    /// <summary>Stores a value unless its key has one, and returns the stored value.</summary>
    private bool FirstValueOf(ReadOnlySpan<byte> key, bool value)
    {
        if (_table.TryGet(key, out var stored))
            return stored.SequenceEqual("y"u8);
        _table.Put(key, value ? "y"u8 : "n"u8);
        return value;
    }

    private RowWriter KeyOf(Part part) => _key.Reset().Value(_stream).Long((long)part);
}
