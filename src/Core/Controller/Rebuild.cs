using Millrace.Core.Model;
using Millrace.Protocol.Messages;

namespace Millrace.Core.Controller;

/// <summary>
/// Where the counters of a rebuilt quorum continue. Every copy of the metadata may be a backup, even one from before
/// other rebuilds, so the counters follow the wall clock rather than the copy. Pure.
/// 1. A cluster uses fewer than two epochs a second on average, so it stays below what the clock gives.
/// </summary>
/// <param name="Epoch">The controller epoch, and the leader epoch and partition epoch of every partition.</param>
/// <param name="EndOffset">The metadata log's end. Broker epochs are offsets in that log.</param>
/// <param name="FirstProducerId">The next producer id.</param>
internal sealed record Rebuild(int Epoch, long EndOffset, long FirstProducerId)
{
    /// <summary>The start of 2023, when the clock gives epoch 0.</summary>
    private const long OriginMs = 1_672_531_200_000;

    /// <summary>The clock gives this epoch in 2054. The higher ones remain for the cluster's own use.</summary>
    private const int MaxClockEpoch = 2_000_000_000;

    /// <summary>How far the elections right after a rebuild can take the epochs ahead of a correct clock.</summary>
    private const int MaxLead = 60;

    /// <summary>The epochs that are skipped beyond the known ones if a clock is or was wrong.</summary>
    private const int MinEpochs = 1000;

    private const int MsPerEpoch = 500;
    private const long RecordsPerEpoch = 20_000;

    /// <summary>Skips ahead of the highest counters that any node knows, and of those that it may have forgotten.
    /// </summary>
    public static Rebuild Beyond(int epoch, long endOffset, long nextProducerId, Instant changedAt, Instant now)
    {
        var byClock = (now.Milliseconds - OriginMs) / MsPerEpoch;
        var producerId = ProducerIdFloor.Of(nextProducerId, now);
        var isClockAhead = epoch < byClock + MaxLead && endOffset < (byClock + MaxLead) * RecordsPerEpoch;
        if (isClockAhead && byClock < MaxClockEpoch)
        {
            return new Rebuild(
                (int)Math.Max(byClock, epoch + 1L), Math.Max(byClock * RecordsPerEpoch, endOffset + 1), producerId);
        }

        var epochs = MinEpochs + (Math.Max(0, now.Milliseconds - changedAt.Milliseconds) / MsPerEpoch);
        var unused = int.MaxValue - epoch;
        return new Rebuild(
            epoch + (int)Math.Min(epochs, unused / 2), endOffset + (epochs * RecordsPerEpoch), producerId);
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
