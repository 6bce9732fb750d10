using Millrace.Broker.Network;
using Millrace.Broker.Partitions;
using Millrace.Core.Authorization;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Fetching;

/// <summary>
/// A Fetch with which another node has a range of one replica verified, in place of reading it. The response has no
/// records. It says how far the committed records are intact, where damage that follows them ends, and their digest if
/// every replica must have the same batches there. A node of release 0.2.0 ignores the request's tagged field.
/// </summary>
internal static class DigestFetch
{
    /// <summary>Bounds what one request reads. It exceeds a step of the scrub.</summary>
    private const int MaxBytes = 16 << 20;

    /// <summary>Starts to serve the request if it is of this kind, and from a node of the cluster.</summary>
    public static bool TryStart(PendingRequest pending, FetchRequest request, LocalReplicas topics)
    {
        if (request.Topics is not [{ Partitions: [{ DigestEndOffset: >= 0 } wanted] } topic]
            || !pending.Access.Permits(AclOperation.ClusterAction, ResourceType.Cluster, Access.Cluster))
            return false;
        Start(pending, topics.Find(topic.TopicId), topic.TopicId, wanted);
        return true;
    }

    /// <summary>A digest as the response has it, where a negative value means none.</summary>
    public static long OnWire(long digest) => digest & long.MaxValue;

    /// <summary>A method of its own, so that other fetches do not allocate its closure.</summary>
    private static void Start(
        PendingRequest pending, HostedTopic? topic, Uuid topicId, FetchRequest.FetchPartition wanted)
    {
        var data = new FetchResponse.PartitionData { PartitionIndex = wanted.Partition };
        var response = new FetchResponse { Responses = [new() { TopicId = topicId, Partitions = [data] }] };
        var replica = LocalReplicas.Find(topic, wanted.Partition);
        if (replica is not { Log.IsOffline: false } || !(replica.IsLeader || replica.IsReadableFollower))
        {
            data.ErrorCode = ErrorCode.NotLeaderOrFollower;
            pending.Reply(response);
            return;
        }

        var (from, end, loop) = (new Offset(wanted.FetchOffset), new Offset(wanted.DigestEndOffset), pending.Loop);
        replica.Directory!.Cleaner.Post(() =>
        {
            Verify(replica, from, end, data);
            loop.Post(() => pending.Reply(response));
        });
    }

    private static void Verify(Partition replica, Offset from, Offset wantedEnd, FetchResponse.PartitionData data)
    {
        var log = replica.Log;
        var highWatermark = replica.HighWatermark;
        var end = Offset.Min(wantedEnd, highWatermark);
        var at = Offset.Max(from, log.LocalStartOffset);
        long? digest = at == from ? 0 : null;
        for (var bytes = 0L; at < end && bytes < MaxBytes;)
        {
            var step = log.Scrub(at, end, MaxBytes, replica.Gate);
            if (step.Damage is not null || step.IsRewritten)
                replica.Directory!.Scrubbed.DamagedRanges++;
            if (step.Damage is { } damage)
                data.DamageEndOffset = damage.End.Value;
            if (step.Damage is not null || step.End <= at)
                break;
            digest = unchecked(digest + step.Digest);
            bytes += step.BytesRead;
            at = step.End;
        }

        data.HighWatermark = highWatermark.Value;
        data.VerifiedEndOffset = at.Value;
        data.Digest = at == wantedEnd && digest is { } whole ? OnWire(whole) : -1;
    }
}
