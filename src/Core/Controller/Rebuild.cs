using Millrace.Core.Model;
using Millrace.Protocol.Messages;

namespace Millrace.Core.Controller;

/// <summary>
/// Where the counters of a rebuilt quorum continue. Every copy of the metadata may be a backup, so each counter skips
/// what the cluster can have used since the copy's last change. Pure.
/// </summary>
/// <param name="Epoch">The controller epoch, and the leader epoch and partition epoch of every partition.</param>
/// <param name="EndOffset">The metadata log's end. Broker epochs are offsets in that log.</param>
/// <param name="FirstProducerId">The next producer id.</param>
internal sealed record Rebuild(int Epoch, long EndOffset, long FirstProducerId)
{
    /// <summary>The epochs that are skipped even if the clock says that no time has passed.</summary>
    private const int MinEpochs = 1000;

    private const int MsPerEpoch = 250;
    private const long RecordsPerEpoch = 10_000;

    /// <summary>Skips ahead of the highest counters that any node knows.</summary>
    public static Rebuild Beyond(int epoch, long endOffset, long nextProducerId, Instant changedAt, Instant now)
    {
        var epochs = MinEpochs + (Math.Max(0, now.Milliseconds - changedAt.Milliseconds) / MsPerEpoch);
        var records = epochs * RecordsPerEpoch;
        var room = (int.MaxValue - epoch) / 2;
        return new Rebuild(
            epoch + (int)Math.Min(epochs, room), endOffset + records,
            ProducerIdFloor.Of(nextProducerId + records, now));
    }

    public static int HighestEpoch(ClusterImage image) => image.Topics.Values.SelectMany(topic => topic.Partitions)
        .Select(partition => Math.Max(partition.LeaderEpoch.Value, partition.PartitionEpoch)).DefaultIfEmpty().Max();

    /// <summary>The image that the rebuilt quorum starts from: all brokers are fenced, and no partition is led.
    /// </summary>
    public ClusterImage Apply(ClusterImage image)
    {
        var rebuilt = image with { NextProducerId = FirstProducerId };
        foreach (var id in image.Brokers.Unfenced)
            rebuilt = rebuilt.Replay(new BrokerRegistrationChangeRecord { BrokerId = id, Fenced = 1 });
        foreach (var topic in image.Topics.Values)
            rebuilt = rebuilt.With(topic with { Partitions = [.. topic.Partitions.Select(Unled)] });
        return rebuilt;
    }

    /// <summary>Any directory may be a backup, so the replicas that were whole are no longer known to be.</summary>
    private PartitionImage Unled(PartitionImage partition) => partition with
    {
        Leader = PartitionImage.NoLeader,
        LeaderEpoch = new LeaderEpoch(Epoch),
        PartitionEpoch = Epoch,
        Isr = [],
        EligibleLeaderReplicas = [],
        LastKnownElr = [.. partition.Replicas.Where(id => !partition.IsLost(id))],
        AwaitsAllLogs = true,
    };
}
