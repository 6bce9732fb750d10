using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Coordinators;

/// <summary>The errors that end a producer, a transaction or a group's member, and that stale state can cause.
/// </summary>
internal static class FatalErrors
{
    public static bool Include(ErrorCode error) => error is ErrorCode.OutOfOrderSequence
        or ErrorCode.InvalidProducerEpoch or ErrorCode.ProducerFenced or ErrorCode.InvalidProducerIdMapping
        or ErrorCode.InvalidTxnState or ErrorCode.TransactionAbortable
        or ErrorCode.FencedInstanceId or ErrorCode.UnreleasedInstanceId or ErrorCode.GroupIdNotFound
        or ErrorCode.GroupMaxSizeReached or ErrorCode.InconsistentGroupProtocol;

    /// <summary>A member joins again after these further errors, but its commit has failed for good.</summary>
    public static bool EndCommit(ErrorCode error) =>
        Include(error) || error is ErrorCode.UnknownMemberId or ErrorCode.IllegalGeneration;

    /// <summary>Whether a coordinator's response has such an error.</summary>
    public static bool AreIn(IMessage response) => response switch
    {
        OffsetCommitResponse it => it.Topics.Exists(topic => topic.Partitions.Exists(one => EndCommit(one.ErrorCode))),
        TxnOffsetCommitResponse it =>
            it.Topics.Exists(topic => topic.Partitions.Exists(one => EndCommit(one.ErrorCode))),
        AddOffsetsToTxnResponse it => Include(it.ErrorCode),
        EndTxnResponse it => Include(it.ErrorCode),
        InitProducerIdResponse it => Include(it.ErrorCode),
        HeartbeatResponse it => Include(it.ErrorCode),
        JoinGroupResponse it => Include(it.ErrorCode),
        SyncGroupResponse it => Include(it.ErrorCode),
        ConsumerGroupHeartbeatResponse it => Include(it.ErrorCode),
        ShareGroupHeartbeatResponse it => Include(it.ErrorCode),
        StreamsGroupHeartbeatResponse it => Include(it.ErrorCode),
        _ => false,
    };
}
