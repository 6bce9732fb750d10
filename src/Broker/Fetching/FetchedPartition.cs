using Millrace.Core.Log;
using Millrace.Core.Log.Segments;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Fetching;

/// <summary>The result of one read of a partition, which may or may not be sent to the client.</summary>
internal readonly record struct FetchedPartition()
{
    public ErrorCode Error { get; init; }

    public Offset HighWatermark { get; init; } = Offset.None;

    public Offset LastStableOffset { get; init; } = Offset.None;

    public Offset LogStartOffset { get; init; } = Offset.None;

    /// <summary>Where the client's log diverges from this one (KIP-595).</summary>
    public EpochEndOffset Diverging { get; init; } = EpochEndOffset.None;

    /// <summary>The follower from which the consumer should fetch instead (KIP-392); null for none.</summary>
    public int? PreferredReplica { get; init; }

    public LogSlice Slice { get; init; }

    /// <summary>For a follower of a log with gaps, <see cref="PartitionLog.RemovedBelow"/>.</summary>
    public Offset RemovedBelow { get; init; } = Offset.None;

    /// <summary>The value of <see cref="PartitionLog.Removals"/> during the read.</summary>
    public int Removals { get; init; }

    /// <summary>With CORRUPT_MESSAGE, where a follower may continue; null while a repair is expected.</summary>
    public UnreadableEnd? Unreadable { get; init; }

    /// <summary>The aborted transactions; null unless the isolation level is read_committed.</summary>
    public IReadOnlyList<AbortedTransaction>? Aborted { get; init; }

    /// <summary>Whether the result ends the wait. A session includes such a result in every response.</summary>
    public bool IsFailure => Error != ErrorCode.None || Diverging.EndOffset >= Offset.Zero || PreferredReplica >= 0;

    public static FetchedPartition Failed(ErrorCode error) => new() { Error = error };

    public FetchResponse.PartitionData Response(int partition)
    {
        var answer = Recycled<FetchResponse.PartitionData>.Take();
        answer.PartitionIndex = partition;
        answer.ErrorCode = Error;
        answer.HighWatermark = HighWatermark.Value;
        answer.LastStableOffset = LastStableOffset.Value;
        answer.LogStartOffset = LogStartOffset.Value;
        answer.PreferredReadReplica = PreferredReplica ?? -1;
        answer.Records = Slice.Source is { } source
            ? new RecordData(source, Slice.Position, Slice.Length)
            : RecordData.Empty;
        answer.RemovedBelow = RemovedBelow.Value;
        answer.Removals = Removals;
        answer.DamageEndOffset = Unreadable?.Offset.Value ?? -1;
        answer.DamageLeaderEpoch = Unreadable?.Epoch.Value ?? -1;
        if (Diverging.EndOffset >= Offset.Zero)
            answer.DivergingEpoch = new() { Epoch = Diverging.Epoch.Value, EndOffset = Diverging.EndOffset.Value };
        if (Aborted is null)
        {
            answer.AbortedTransactions = RecycledList.Give(answer.AbortedTransactions);
            return answer;
        }

        for (var i = 0; i < Aborted.Count; i++)
        {
            var aborted = Recycled<FetchResponse.AbortedTransaction>.Take();
            (aborted.ProducerId, aborted.FirstOffset) = (Aborted[i].ProducerId, Aborted[i].FirstOffset);
            answer.AbortedTransactions!.Add(aborted);
        }

        return answer;
    }
}
