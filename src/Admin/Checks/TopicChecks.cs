using Millrace.Admin.Replication;
using Millrace.Admin.Topics;
using Millrace.Connect;

namespace Millrace.Admin.Checks;

/// <summary>Finds problems with topics and their settings.</summary>
internal static class TopicChecks
{
    private const int MinSegmentMs = 60_000;
    private const string ShareGroupState = "__share_group_state";

    public static IEnumerable<Finding> Run(ClusterFacts facts) => facts.Topics.SelectMany(topic =>
    {
        var settings = facts.Of(topic);
        return Partitions(facts, topic).Concat(Replicas(facts, topic, settings))
            .Concat(topic.Name == ShareGroupState ? ShareState(settings)
                : topic.IsInternal ? Internal(topic, settings)
                : Retention(topic, settings))
            .Concat(Future(facts, topic));
    });

    private static IEnumerable<Finding> Partitions(ClusterFacts facts, Topic topic)
    {
        var diskAdvice = topic.Partitions.SelectMany(partition => partition.Offline)
            .Where(id => facts.Cluster.Brokers.Any(broker => broker.Id == id))
            .Select(id => $"Broker {id} runs, but its replica is offline. Repair or mount the disk that its server log "
                + "names, then restart it.").FirstOrDefault();
        if (topic.Partitions.Where(partition => partition.Leader < 0).Select(partition => partition.Id).ToList()
            is { Count: > 0 } offline)
            yield return new Finding("partition_offline",
                $"{topic.Name} has no leader for partition {string.Join(", ", offline)}: it can't be read or written.",
                diskAdvice
                ?? OfflineAdvice.For(facts.Status?.Offline.Where(it => it.Id.Topic == topic.Name) ?? [])
                ?? $"Start the brokers that have its replicas; 'millrace topic describe {topic.Name}' lists them.");
        else if (topic.Partitions.Where(partition => partition.InSync.Count < partition.Replicas.Count)
            .Select(partition => partition.Id).ToList() is { Count: > 0 } behind)
            yield return new Finding("partition_under_replicated",
                $"{topic.Name} has out-of-sync replicas for partition {string.Join(", ", behind)}.",
                diskAdvice ?? "Start the missing brokers, or give them faster disks and networks.");
    }

    private static IEnumerable<Finding> Replicas(ClusterFacts facts, Topic topic, Settings settings)
    {
        var replicas = topic.Partitions.Min(partition => partition.Replicas.Count);
        var wanted = settings.Number("min.insync.replicas");
        if (wanted > replicas)
            yield return Hint("min_insync_unreachable",
                $"{topic.Name} has min.insync.replicas={wanted} but a replication factor of {replicas}. Millrace and "
                    + $"Kafka 4 apply the lower number, so an acks=all write has only {replicas} of {wanted} copies.",
                facts.Cluster.Brokers.Count > wanted
                    ? $"millrace cluster rebalance --min-replicas {wanted + 1}"
                    : $"millrace config set topic/{topic.Name} min.insync.replicas={replicas}");
        else if (wanted == replicas && replicas > 1)
            yield return Hint("min_insync_without_slack",
                $"{topic.Name} requires all {replicas} replicas in sync: writes fail whenever a broker restarts.",
                $"millrace config set topic/{topic.Name} min.insync.replicas={replicas - 1}");
        if (replicas == 1 && facts.Cluster.Brokers.Count > 1)
            yield return Hint("single_replica",
                $"{topic.Name} has one replica: its data is lost if that broker is lost.",
                $"millrace cluster rebalance --min-replicas {Math.Min(3, facts.Cluster.Brokers.Count)}");
        if (replicas > 1 && settings["unclean.leader.election.enable"] == "true")
            yield return Hint("unclean_leader_election",
                $"{topic.Name} can elect an out-of-sync replica as leader, which loses acknowledged records.",
                $"millrace config set topic/{topic.Name} unclean.leader.election.enable=false");
    }

    /// <summary>
    /// A share partition's state is a snapshot and the updates after it, which have one key. The coordinator deletes
    /// what it no longer needs, so neither compaction nor retention may.
    /// </summary>
    private static IEnumerable<Finding> ShareState(Settings settings)
    {
        if (settings["cleanup.policy"] is { } policy && policy.Contains("compact", StringComparison.Ordinal))
            yield return new Finding("share_state_compacted",
                $"{ShareGroupState} has cleanup.policy={policy}: compaction deletes acknowledgements of share groups, "
                    + "so their records are delivered again.",
                $"millrace config set topic/{ShareGroupState} cleanup.policy=delete");
        foreach (var limit in ((string[])["retention.ms", "retention.bytes"]).Where(it => settings.Number(it) >= 0))
            yield return new Finding("share_state_expires",
                $"{ShareGroupState} has {limit}={settings[limit]}: retention deletes the positions of share groups.",
                $"millrace config set topic/{ShareGroupState} {limit}=-1");
    }

    /// <summary>Group offsets and transaction states must be compacted: each is the latest record of its key.</summary>
    private static IEnumerable<Finding> Internal(Topic topic, Settings settings) =>
        settings["cleanup.policy"] is { } policy && !policy.Contains("compact", StringComparison.Ordinal)
            ?
            [
                new Finding("internal_topic_not_compacted",
                    $"{topic.Name} has cleanup.policy={policy}: retention deletes state that clients rely on.",
                    $"millrace config set topic/{topic.Name} cleanup.policy=compact"),
            ]
            : [];

    private static IEnumerable<Finding> Retention(Topic topic, Settings settings)
    {
        var isDeleted = settings["cleanup.policy"]?.Contains("delete", StringComparison.Ordinal) == true;
        var (time, size) = (settings.Number("retention.ms"), settings.Number("retention.bytes"));
        if (isDeleted && time == -1 && size == -1 && !TieringChecks.IsUploaded(settings))
            yield return Hint("retention_unlimited",
                $"{topic.Name} has unlimited retention and will eventually fill the disk.",
                $"millrace config set topic/{topic.Name} retention.bytes=... (for each partition) or retention.ms=...");
        if (isDeleted && time > 0 && settings.Number("segment.ms") is { } rolled && rolled > time)
            yield return Hint("segment_outlives_retention",
                $"{topic.Name} has a retention of {Duration(time.Value)}, but only whole segments are deleted, and "
                    + $"each spans up to {Duration(rolled)}.",
                $"millrace config set topic/{topic.Name} segment.ms={Math.Max(1, time.Value / 4)}");
        if (settings.Number("segment.ms") < MinSegmentMs)
            yield return Hint("segments_tiny",
                $"{topic.Name} rolls a segment every {Duration(settings.Number("segment.ms")!.Value)}: too many files.",
                $"millrace config delete topic/{topic.Name} segment.ms");
    }

    private static IEnumerable<Finding> Future(ClusterFacts facts, Topic topic) =>
        topic.TopicPartitions.Where(facts.FromTheFuture.ContainsKey).Select(partition => Hint("timestamp_in_future",
            $"{partition} has a record with a future timestamp at offset {facts.FromTheFuture[partition]}: time-based "
            + "retention does not delete its segment until then.",
            $"Fix the producer's clock, and run 'millrace config delete topic/{topic.Name} "
            + "message.timestamp.after.max.ms' so that such records are rejected."));

    private static string Duration(long ms) => TimeSpan.FromMilliseconds(Math.Min(ms, 1L << 46)) switch
    {
        { TotalDays: >= 2 } days => $"{days.TotalDays:0} days",
        { TotalHours: >= 2 } hours => $"{hours.TotalHours:0} hours",
        { TotalMinutes: >= 2 } minutes => $"{minutes.TotalMinutes:0} minutes",
        var seconds => $"{seconds.TotalSeconds:0.#} seconds",
    };

    private static Finding Hint(string name, string problem, string fix) =>
        new(name, problem, fix) { Severity = Severity.Hint };
}
