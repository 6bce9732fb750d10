using Millrace.Protocol.Wire;

namespace Millrace.Backups.Stored;

/// <summary>
/// The cluster at a moment when no transaction was half committed. The property names here are the stored format.
/// 1. A transaction's commit markers are below the ends of all of its partitions, or of none.
/// 2. The tables were read before the ends, so no position in them has passed a record beyond an end.
/// 3. Each tiered partition is uploaded up to its end, or marked as left out.
/// </summary>
/// <param name="Topics">Every topic, by its id.</param>
/// <param name="Tables">The live records of the server's own topics and of sources' offsets, by topic.</param>
internal sealed record RestorePoint(Dictionary<string, PointTopic> Topics, Dictionary<string, List<TableRow>> Tables)
{
    public static readonly RestorePoint None = new([], []);

    /// <summary>When it was taken, for a restore that no root tells. Null in a point of 0.3.0.</summary>
    public DateTimeOffset? Time { get; init; }

    /// <summary>Whether a release after 0.3.0 has stored it.</summary>
    public bool IsFromRepairingRelease() => Time is not null;

    /// <summary>Null for a partition that was not tiered, or did not exist.</summary>
    public PointPartition? Find(Uuid topic, int partition) =>
        Topics.GetValueOrDefault($"{topic}")?.Partitions.ElementAtOrDefault(partition);

    /// <summary>The topics of which a partition is left out.</summary>
    public IEnumerable<string> IncompleteTopics() =>
        Topics.Values.Where(topic => topic.Partitions.Any(it => it.IsLeftOut)).Select(topic => topic.Name);

    /// <summary>Names the first partitions that are left out; null if the point is complete.</summary>
    public string? DescribeLeftOut()
    {
        const int MaxNamed = 5;
        var names = Topics.Values.SelectMany(
            topic => topic.Partitions.Index().Where(it => it.Item.IsLeftOut),
            (topic, partition) => $"{topic.Name}-{partition.Index}").Order(StringComparer.Ordinal).ToList();
        var more = names.Count > MaxNamed ? $" and {names.Count - MaxNamed} more" : "";
        return names.Count == 0 ? null : string.Join(", ", names.Take(MaxNamed)) + more;
    }
}

/// <param name="Partitions">Empty unless the topic is tiered.</param>
internal sealed record PointTopic(string Name, PointPartition[] Partitions);

/// <param name="Stable">The last stable offset. Compaction stays below it, because a restore may drop the rest.</param>
/// <param name="End">The high watermark, or the last stable offset if nothing after it was committed.</param>
/// <param name="IsUploaded">False if the partition is empty or left out, or its uploads are turned off.</param>
internal sealed record PointPartition(long Stable, long End, bool IsUploaded)
{
    /// <summary>A partition whose end is unknown. A restore keeps all that the store has of it.</summary>
    public static readonly PointPartition Offline = new(long.MaxValue, long.MaxValue, false) { IsLeftOut = true };

    /// <summary>The log's start offset. The store's manifest follows it only some time after a trim.</summary>
    public long Start { get; init; }

    /// <summary>Whether the point was stored without the partition's last records.</summary>
    public bool IsLeftOut { get; init; }
}

internal sealed record TableRow(int Partition, long Timestamp, byte[] Key, byte[] Value);
