using Millrace.Backups.Stored;
using Millrace.Core.Configs;
using Millrace.Protocol;

namespace Millrace.Backups.Points;

/// <summary>What a restore would return to. The property names are those of the REST API.</summary>
/// <param name="RestorePoint">The time of the last complete point; null if there is none.</param>
/// <param name="PartialPoint">The time of a later point that leaves out partitions; null if there is none.</param>
/// <param name="UncoveredTopics">How many of the users' topics are not uploaded.</param>
/// <param name="Problem">What is wrong and what to do, as sentences; null if points keep coming.</param>
internal sealed record BackupStatus(
    string Url,
    DateTimeOffset? RestorePoint,
    long? AgeSeconds,
    DateTimeOffset? PartialPoint,
    int CoveredTopics,
    int UncoveredTopics,
    string? Problem)
{
    public const string LeftOutRemedy = "Look for an offline partition, a long transaction or a backlog of uploads "
        + "with 'millrace topic describe' and 'millrace transaction list'.";

    /// <summary>The same as in the alert MillraceRestorePointOld.</summary>
    private static readonly TimeSpan ToleratedDelay = TimeSpan.FromMinutes(10);

    public static BackupStatus Of(BackupStore store, StoreRoot root, BackupHost host, TimeSpan interval)
    {
        var age = store.Time.GetUtcNow() - root.Point?.Time;
        var problem = (root.PartialPoint ?? root.Point) is { LeftOut: { } leftOut }
            ? $"{DescribeLeftOut(leftOut)} {LeftOutRemedy}"
            : age <= interval + ToleratedDelay ? null
            : "There is no recent restore point. 'millrace backup now' takes one, or names the cause.";
        var topics = host.Metadata.Image.Topics.Values
            .Where(topic => ServerTopics.NeedsTiering(topic.Name, host.Settings[RegistryConfigs.Topic])).ToList();
        var covered = topics.Count(topic => topic.IsUploading);
        return new BackupStatus(store.Objects.Url, root.Point?.Time, (long?)age?.TotalSeconds, root.PartialPoint?.Time,
            covered, topics.Count - covered, problem);
    }

    public static string DescribeLeftOut(string partitions) => $"The newest restore point leaves out {partitions}.";
}
