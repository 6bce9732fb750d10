using Millrace.Protocol.Wire;

namespace Millrace.Backups;

/// <summary>
/// The cluster at a moment when no transaction was half committed. The property names here are the stored format.
/// 1. A transaction's commit markers are below the ends of all of its partitions, or of none.
/// 2. The tables were read before the ends, so no position in them has passed a record beyond an end.
/// 3. A point is stored only once the tiered partitions are uploaded up to their ends.
/// </summary>
/// <param name="Topics">Every topic, by its id.</param>
/// <param name="Tables">The live records of the server's own topics, by topic.</param>
internal sealed record RestorePoint(Dictionary<string, PointTopic> Topics, Dictionary<string, List<TableRow>> Tables)
{
    public static readonly RestorePoint None = new([], []);

    /// <summary>Null for a partition that was not tiered, or did not exist.</summary>
    public PointPartition? Find(Uuid topic, int partition) =>
        Topics.GetValueOrDefault($"{topic}")?.Partitions.ElementAtOrDefault(partition);
}

/// <param name="Partitions">Empty unless the topic is tiered.</param>
internal sealed record PointTopic(string Name, PointPartition[] Partitions);

/// <param name="Stable">The last stable offset. Compaction stays below it, because a restore may drop the rest.</param>
/// <param name="End">The high watermark.</param>
/// <param name="IsUploaded">False if the partition has no records, or its uploads are turned off.</param>
internal sealed record PointPartition(long Stable, long End, bool IsUploaded);

internal sealed record TableRow(int Partition, long Timestamp, byte[] Key, byte[] Value);
