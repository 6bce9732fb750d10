using Millrace.Broker.Partitions;
using Millrace.Protocol;
using Millrace.Protocol.Records;
using Millrace.Simulation.Clients;
using Millrace.Simulation.Ledgers;

namespace Millrace.Simulation.Cluster;

/// <summary>
/// Checks a cluster at rest, straight from its logs: the replicas of a partition hold the same bytes, and each holds
/// every committed record once.
/// </summary>
internal sealed class ReplicaChecks(World world)
{
    private const int ReadBytes = 1 << 20;

    private IEnumerable<List<(int Node, Partition Replica)>> Partitions => world.Nodes
        .SelectMany(node => node.Broker!.Topics.All.Where(it => it.TryOpen()), (node, it) => (node.Id, Replica: it))
        .GroupBy(it => (it.Replica.TopicId, it.Replica.Id.Partition), (_, replicas) => replicas.ToList());

    /// <summary>Reading finds damage, which the cluster must then repair.</summary>
    public string? WhyNotSettled()
    {
        foreach (var replicas in Partitions)
        {
            var (first, leader) = replicas[0];
            if (replicas.Count != leader.Image.Replicas.Length)
                return $"{leader.Id} has {replicas.Count} of its {leader.Image.Replicas.Length} replicas";
            foreach (var (node, replica) in replicas)
            {
                if (replica.HighWatermark != leader.Log.LogEndOffset
                    || replica.Log.LogEndOffset != replica.HighWatermark)
                {
                    return $"{replica.Id} ends at {leader.Log.LogEndOffset} on node {first}, and at "
                        + $"{replica.Log.LogEndOffset} with {replica.HighWatermark} committed on node {node}";
                }

                if (Read(replica, []) is { } problem)
                    return $"{replica.Id} on node {node} {problem}";
            }
        }

        return null;
    }

    public void Check()
    {
        foreach (var replicas in Partitions)
        {
            var logs = replicas.ConvertAll(_ => new SortedDictionary<long, byte[]>());
            var start = replicas.Max(it => it.Replica.Log.LocalStartOffset.Value);
            foreach (var (i, (node, replica)) in replicas.Index())
            {
                Read(replica, logs[i]);
                if (FirstDifference(logs[0], logs[i], start, replica.Log.Settings.Compact) is { } offset)
                    world.Fail($"the replicas differ: {replica.Id} at {offset} on {replicas[0].Node} and {node}");
            }

            foreach (var (i, (_, replica)) in replicas.Index())
            {
                if (replica.HasRemoteRecords)
                    continue; // A consumer checks these.
                if (world.Ledger.Find(replica.TopicId) is { } topic && replica.Id.Partition < topic.Partitions.Count)
                    CheckRecords(topic.Partitions[replica.Id.Partition], replica, logs[i]);
            }
        }

        world.Ledger.Topics.ForEach(CheckExistence);
    }

    /// <summary>Adds the batches by their base offsets. Returns why the log cannot be read, or null.</summary>
    public static string? Read(Partition replica, SortedDictionary<long, byte[]> batches)
    {
        var log = replica.Log;
        for (var at = log.LocalStartOffset; at < log.LogEndOffset;)
        {
            var slice = log.Read(at, ReadBytes, log.LogEndOffset, atLeastOneBatch: true);
            if (slice.Error != ErrorCode.None || slice.Length == 0)
                return $"can't be read at offset {at}: {slice.Error}";
            var bytes = new byte[slice.Length];
            slice.CopyTo(bytes);
            var position = 0;
            foreach (var batch in RecordBatch.Enumerate(bytes))
            {
                batches[batch.BaseOffset] = bytes[position..(position += batch.SizeInBytes)];
                at = new(batch.LastOffset + 1);
            }
        }

        return null;
    }

    /// <summary>Each replica compacts by itself, so there only the batches that both have whole are compared.</summary>
    private long? FirstDifference(
        SortedDictionary<long, byte[]> one, SortedDictionary<long, byte[]> other, long start, bool isCompacted)
    {
        foreach (var offset in one.Keys.Union(other.Keys).Where(offset => offset >= start))
        {
            var (left, right) = (one.GetValueOrDefault(offset), other.GetValueOrDefault(offset));
            if (left.AsSpan().SequenceEqual(right))
                continue;
            if (!isCompacted || (left is not null && right is not null && !IsFiltered(left, right)))
                return offset;
            world.Sometimes.Count(Rare.Compacted);
        }

        return null;
    }

    /// <summary>Whether two batches may be the same one, of which compaction has rewritten at least one.</summary>
    private static bool IsFiltered(byte[] left, byte[] right) =>
        RecordBatch.FromHeader(left).PartitionLeaderEpoch == RecordBatch.FromHeader(right).PartitionLeaderEpoch
        && RecordBatch.FromHeader(left).LastOffset == RecordBatch.FromHeader(right).LastOffset;

    private void CheckRecords(PartitionLedger ledger, Partition replica, SortedDictionary<long, byte[]> batches) =>
        ledger.Recovered(
            replica.Log.LogStartOffset.Value, replica.Log.LogEndOffset.Value,
            [.. batches.Values.SelectMany(batch => BatchReader.Read(world, ledger.Name, batch))]);

    private void CheckExistence(TopicLedger topic)
    {
        foreach (var node in world.Nodes)
        {
            var partitions = node.Broker!.Topics.Find(topic.Id)?.PartitionCount ?? 0;
            if (topic.IsGone ? partitions > 0 : !topic.MayBeGone && partitions < topic.Partitions.Count)
                world.Fail($"committed metadata is lost: {topic.Name} has {partitions} partitions on {node.Id}");
        }
    }
}
