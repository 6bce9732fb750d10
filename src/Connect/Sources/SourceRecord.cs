using Millrace.Connect.Journal;
using Millrace.Protocol.Records;
using Millrace.Schemas.Journal;

namespace Millrace.Connect.Sources;

internal enum TransactionBoundary : byte
{
    Begin,
    End,
}

/// <summary>
/// A record to be produced. A segment without an array means null. The bytes belong to the caller and are valid only
/// during the call; copy them to keep the record.
/// </summary>
internal readonly record struct SourceRecord(
    string Topic, ArraySegment<byte> Key, ArraySegment<byte> Value,
    IReadOnlyList<KeyValuePair<string, byte[]?>>? Headers = null)
{
    /// <summary>An explicit partition; null to partition by key.</summary>
    public int? Partition { get; init; }

    /// <summary>Milliseconds since the Unix epoch; null for the time of sending.</summary>
    public long? Timestamp { get; init; }

    /// <summary>The table of a change, for a journal.</summary>
    public JournalTable? Table { get; init; }

    /// <summary>Set if the key and the value are the cells of a row, for a journal.</summary>
    public RowDefinition? Definition { get; init; }

    /// <summary>Set if the value is what a transaction's record says, for a journal.</summary>
    public TransactionBoundary? Boundary { get; init; }

    public int Size => Key.Count + Value.Count;

    /// <summary>
    /// Returns the record as stored in a batch, using <paramref name="nowMs"/> if it has no timestamp.
    /// </summary>
    public Record Encoded(EncodedHeaders headers, int offsetDelta, long nowMs)
    {
        headers.Set(Headers);
        return new Record
        {
            OffsetDelta = offsetDelta,
            Timestamp = Timestamp ?? nowMs,
            HasKey = Key.Array is not null,
            Key = Key,
            HasValue = Value.Array is not null,
            Value = Value,
            HeaderCount = headers.Count,
            HeaderBytes = headers.Bytes,
        };
    }
}
