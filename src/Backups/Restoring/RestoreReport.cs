using Millrace.Backups.Stored;

namespace Millrace.Backups.Restoring;

/// <param name="RestoredTo">The topic has all that was committed before this time; null if no time is known.</param>
/// <param name="Offsets">The number of restored offsets in all partitions.</param>
/// <param name="Dropped">Uploaded offsets that are left out, because their transactions may be incomplete.</param>
internal sealed record RestoredTopic(string Topic, int Partitions, string? RestoredTo, long Offsets, long Dropped);

internal sealed record MovedPosition(string Group, string Topic, int Partition, long From, long To);

/// <summary>The result of a restore.</summary>
/// <param name="EmptyTopics">The topics that were not tiered, and have only their settings.</param>
internal sealed record RestoreReport(
    string ClusterId, List<RestoredTopic> Topics, List<string> EmptyTopics, List<MovedPosition> Moved,
    List<string> Notes)
{
    /// <summary>The copies of what the restore has left out or aborted.</summary>
    public List<SetAsideRange> SetAside { get; private init; } = [];

    /// <summary>Where they are; null if there are none.</summary>
    public string? SetAsideUrl { get; private init; }

    public static RestoreReport OfCluster(
        Backup backup, StoreRoot root, List<StoredPartition> partitions, RestoredTables tables)
    {
        List<string> notes =
        [
            root.Point is { } point ? $"Group offsets, connectors and views are as of {Text(point.Time)}."
                : "The cluster stored no restore point, so there are no group offsets, connectors or views.",
            .. NotesOn(partitions),
            .. tables.Services.Notes,
        ];
        if (backup.Image.Acls.Records().Any())
            notes.Add("The ACLs apply only if the server has its former security settings.");
        var topics = partitions.GroupBy(it => it.Topic.Name).OrderBy(topic => topic.Key, StringComparer.Ordinal);
        return new(root.ClusterId, [.. topics.Select(it => Describe(backup, it.Key, [.. it]))],
            tables.Services.EmptiedTopics, tables.Moved, notes);
    }

    public static RestoreReport OfTopic(
        Backup backup, string clusterId, string name, List<StoredPartition> partitions) =>
        new(clusterId, [Describe(backup, name, partitions)], [], [], [.. NotesOn(partitions)]);

    public RestoreReport WithNotes(List<string> notes) => this with { Notes = [.. Notes, .. notes] };

    public RestoreReport WithSetAside(string url, List<SetAsideRange> ranges) =>
        ranges.Count == 0 ? this : this with { SetAside = ranges, SetAsideUrl = url };

    private static string Text(DateTimeOffset time) => $"{time.UtcDateTime:yyyy-MM-dd'T'HH:mm:ss.fff}Z";

    private static RestoredTopic Describe(Backup backup, string name, List<StoredPartition> partitions) => new(
        name, partitions.Count,
        backup.Root.Point is { } point && partitions.TrueForAll(it => it.ReachesPoint) ? Text(point.Time) : null,
        partitions.Sum(it => it.End - it.Manifest.StartOffset.Value),
        partitions.Where(it => it.Restored != it.Manifest).Sum(it => it.Manifest.EndOffset.Value - it.Cut.Value));

    private static IEnumerable<string> NotesOn(List<StoredPartition> partitions) =>
    [
        .. partitions.SelectMany(partition => partition.Damage.Concat(partition.Losses)),
        .. partitions.Where(partition => !partition.ReachesPoint).Select(partition => partition.Topic.Name).Distinct()
            .Select(topic => $"The store lacks records of {topic} from before the restore point, so transactions that "
                + "wrote them are incomplete, and its sources are past them. Fill it again from its sources. Drop the "
                + "views that read it, and create them again."),
    ];
}
