using Millrace.Client.Consuming;
using Millrace.Schemas.Journal;
using Millrace.Schemas.Serdes;

namespace Millrace.Connect.Journal;

/// <summary>Makes a plain connector's records of what a journal stores for them. Thread-safe.</summary>
internal interface IRowEvents
{
    ReadRecord EventOf(StoredRow row);

    RecordBytes KeyOf(StoredRow row);

    /// <summary>The JSON of the event's source and transaction blocks.</summary>
    (byte[] Source, byte[] Transaction) BlocksOf(StoredRow row);

    /// <summary>The key and value of the record that begins or ends a transaction.</summary>
    (RecordBytes Key, RecordBytes Value) BoundaryOf(bool isEnd, byte[] content);
}

/// <summary>A change of one row, or a row of a copy, as cells that no reader has converted yet. Immutable.</summary>
/// <param name="Key">A cell for each field of the key; none if the event has no key.</param>
/// <param name="Origin">When the capture has read the change, and its place in the source.</param>
/// <param name="Value">The operation's letter, then a cell for each field of the envelope that has rows; none for a
/// tombstone.</param>
internal sealed record StoredRow(RowDefinition Definition, ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Origin,
    ReadOnlyMemory<byte> Value, IReadOnlyList<KeyValuePair<string, byte[]?>> Headers, IRowEvents Events)
{
    /// <summary>The offset of its event.</summary>
    public long Offset { get; init; }

    public required DateTimeOffset Time { get; init; }

    /// <summary>Whether a rule has made it, so that it may replace a row whatever its operation.</summary>
    public bool IsDerived { get; init; }

    public int Bytes => Key.Length + Value.Length;

    /// <summary>Debezium's op: c, r, u or d.</summary>
    public char Operation => (char)Value.Span[0];

    /// <summary>The cells of the envelope's fields.</summary>
    public ReadOnlyMemory<byte> Parts => Value[1..];

    /// <summary>The cells of a table's new row.</summary>
    public ReadOnlyMemory<byte> After
    {
        get
        {
            var parts = Parts;
            Cell.Take(ref parts);
            return Cell.Take(ref parts).Bytes;
        }
    }

    /// <summary>Divides the origin into the ticks since the Unix epoch at which it was read, and the rest.</summary>
    public (long ReadTicks, ReadOnlyMemory<byte> Place) SplitOrigin()
    {
        var origin = new PayloadReader(Origin);
        return ((long)origin.Varint(), origin.Rest);
    }
}
