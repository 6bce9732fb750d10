using Millrace.Broker.Fetching;
using Millrace.Broker.Partitions;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Broker.Replication;

/// <summary>What another replica has found in a range of its log. See <see cref="DigestFetch"/>.</summary>
/// <param name="End">The offset below which its records are intact; None if its release cannot verify.</param>
/// <param name="DamageEnd">The end of the damage that begins at <paramref name="End"/>; None if there is none.</param>
/// <param name="Digest">Null unless the whole range is intact and comparable.</param>
internal sealed record Verification(Offset End, Offset DamageEnd, Offset HighWatermark, long? Digest)
{
    /// <param name="done">Gets null if the other node does not respond, or does not serve the partition.</param>
    public static void Request(
        IPeerChannel channel, ReplicationSetup setup, Partition replica, Offset from, Offset end,
        Action<Verification?> done)
    {
        var wanted = new FetchRequest.FetchPartition
        {
            Partition = replica.Id.Partition,
            FetchOffset = from.Value,
            DigestEndOffset = end.Value,
        };
        var request = new FetchRequest
        {
            ReplicaState = new() { ReplicaId = FetchReader.DebuggingReplicaId },
            Topics = [new() { TopicId = replica.TopicId, Partitions = [wanted] }],
        };
        var response = new FetchResponse();
        channel.Send(
            ApiKey.Fetch, ReplicationSetup.FetchVersion, request, response, setup.Settings.TimeoutMs,
            failure => done(failure is null && response.Responses is [{ Partitions: [var data] }] ? Of(data) : null));
    }

    private static Verification? Of(FetchResponse.PartitionData data) =>
        data.ErrorCode is ErrorCode.None or ErrorCode.OffsetOutOfRange
            ? new Verification(
                new Offset(data.VerifiedEndOffset), new Offset(data.DamageEndOffset), new Offset(data.HighWatermark),
                data.Digest < 0 ? null : data.Digest)
            : null;
}
