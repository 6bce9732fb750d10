using Millrace.Connect.Journal;
using Millrace.Protocol.Records;

namespace Millrace.Connect.Sources;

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
