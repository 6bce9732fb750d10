using Millrace.Protocol.Records;

namespace Millrace.Core.Log.Verification;

/// <summary>A producer's state at an offset, according to the log or a snapshot.</summary>
internal sealed record ProducerTrace
{
    public required long ProducerId { get; init; }

    public short Epoch { get; init; } = -1;

    public int CoordinatorEpoch { get; init; } = -1;

    public int LastSequence { get; init; } = RecordBatch.NoSequence;

    /// <summary>The last offset of the producer's last data batch; -1 if it has no data batch.</summary>
    public long LastOffset { get; init; } = -1;

    public int OffsetDelta { get; init; }

    public long LastTimestamp { get; init; } = RecordBatch.NoTimestamp;

    /// <summary>The first offset of the open transaction; -1 if none is open.</summary>
    public long TransactionFirstOffset { get; init; } = -1;

    public int FirstSequence => (int)(((long)LastSequence - OffsetDelta) & int.MaxValue);
}
