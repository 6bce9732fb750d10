using Millrace.Protocol;

namespace Millrace.Core.Coordinators;

/// <summary>Maps failures of a coordinator's partition to the errors that its clients get.</summary>
internal static class CoordinatorErrors
{
    /// <summary>The client's error for a failed append; usually a retriable one.</summary>
    public static ErrorCode For(ErrorCode append) => append switch
    {
        ErrorCode.UnknownTopicOrPartition or ErrorCode.NotEnoughReplicas or ErrorCode.NotEnoughReplicasAfterAppend
            or ErrorCode.RequestTimedOut => ErrorCode.CoordinatorNotAvailable,
        ErrorCode.NotLeaderOrFollower or ErrorCode.KafkaStorageError => ErrorCode.NotCoordinator,
        ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge or ErrorCode.InvalidFetchSize =>
            ErrorCode.UnknownServerError,
        _ => append,
    };
}
