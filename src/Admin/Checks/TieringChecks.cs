using Millrace.Client;
using Millrace.Connect;

namespace Millrace.Admin.Checks;

/// <summary>Finds tiered topics that fill the disks. The nodes themselves report a store that fails.</summary>
internal static class TieringChecks
{
    private const string UploadInterval = "remote.log.upload.interval.ms";

    /// <summary>By how much an upload may be later than its interval.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromMinutes(10);

    public static IEnumerable<Finding> Run(ClusterFacts facts) => KeptLocally(facts).Concat(Behind(facts));

    public static bool IsUploaded(Settings topic) =>
        topic.IsOn("remote.storage.enable") && !topic.IsOn("remote.log.copy.disable");

    /// <summary>The tiered partitions whose leader has not read the store yet, or reports a problem with it.</summary>
    public static IEnumerable<TopicPartition> WithoutStore(ClusterFacts facts) =>
        from directory in facts.Directories
        let isFailing = (facts.Status?.Problems ?? []).Any(
            it => it.Node == directory.Broker && it.Problem.Kind.StartsWith("remote_", StringComparison.Ordinal))
        from replica in directory.Replicas
        where replica.Remote is not null && (isFailing || replica.Remote.EndOffset < 0)
        select replica.Partition;

    /// <summary>A cluster that tiers everything does so for its backup, and may well want its disks whole.</summary>
    private static IEnumerable<Finding> KeptLocally(ClusterFacts facts) =>
        from topic in facts.Topics
        where !facts.BrokerSettings.Values.Any(broker => broker.IsOn(BackupChecks.TiersNewTopics))
        let settings = facts.Of(topic)
        where IsUploaded(settings) && !topic.Name.StartsWith('_')
        where settings.Number("local.retention.ms") < 0 && settings.Number("local.retention.bytes") < 0
        select new Finding("local_retention_unset",
            $"{topic.Name} is tiered without a local retention, so the disks keep all that the store has.",
            $"millrace config set topic/{topic.Name} local.retention.ms=86400000")
        {
            Severity = Severity.Hint,
        };

    private static IEnumerable<Finding> Behind(ClusterFacts facts) =>
        from directory in facts.Directories
        let intervalMs = facts.BrokerSettings.GetValueOrDefault(directory.Broker)?.Number(UploadInterval)
        from replica in directory.Replicas
        where IsUploaded(facts.TopicSettings.GetValueOrDefault(replica.Partition.Topic, Settings.None))
        where (replica.Remote?.Lag - Grace)?.TotalMilliseconds > intervalMs
        group replica.Remote! by replica.Partition.Topic into topic
        select new Finding("remote_upload_behind",
            $"{topic.Key} has {topic.Sum(it => it.LagBytes)} bytes that have waited for their upload for up to "
                + $"{topic.Max(it => it.Lag).TotalMinutes:0} minutes. They stay on disk, and a restore lacks them.",
            "Check the leaders' logs for failures of the store, remote.log.manager.copy.max.bytes.per.second, and "
                + "'millrace transaction list' for a transaction that stays open.");
}
