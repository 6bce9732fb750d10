using Millrace.Connect.Checks;

namespace Millrace.Admin.Checks;

/// <summary>What is wrong with topics.</summary>
internal static class TopicChecks
{
    private const int ShortestSegmentMs = 60_000;

    public static IEnumerable<Finding> Run(ClusterFacts facts) => facts.Topics.SelectMany(topic =>
    {
        var settings = facts.Of(topic);
        return Partitions(topic).Concat(Replicas(facts, topic, settings))
            .Concat(topic.IsInternal ? Internal(topic, settings) : Retention(topic, settings))
            .Concat(Future(facts, topic));
    });

    private static IEnumerable<Finding> Partitions(Topic topic)
    {
        if (topic.Partitions.Where(partition => partition.Leader < 0).Select(partition => partition.Id).ToList()
            is { Count: > 0 } offline)
            yield return new Finding("partition_offline",
                $"{topic.Name} has no leader for partition {string.Join(", ", offline)}: it can't be read or written.",
                "Start the brokers that have its replicas; 'millrace topic describe " + topic.Name + "' names them.");
        else if (topic.Partitions.Where(partition => partition.InSync.Count < partition.Replicas.Count)
            .Select(partition => partition.Id).ToList() is { Count: > 0 } behind)
            yield return new Finding("partition_under_replicated",
                $"{topic.Name} has replicas that are not in sync, of partition {string.Join(", ", behind)}.",
                "Start the brokers that are missing, or give them faster disks and networks.");
    }

    private static IEnumerable<Finding> Replicas(ClusterFacts facts, Topic topic, Settings settings)
    {
        var replicas = topic.Partitions.Min(partition => partition.Replicas.Count);
        var wanted = settings.Number("min.insync.replicas");
        if (wanted > replicas)
            yield return Hint("min_insync_unreachable",
                $"{topic.Name} has min.insync.replicas={wanted} but a replication factor of {replicas}. Millrace and "
                    + $"Kafka 4 apply the lower number, so an acks=all write has only {replicas} of {wanted} copies.",
                $"millrace config set topic/{topic.Name} min.insync.replicas={replicas}");
        else if (wanted == replicas && replicas > 1)
            yield return Hint("min_insync_without_slack",
                $"{topic.Name} wants all {replicas} replicas in sync: writes stop whenever a broker is started anew.",
                $"millrace config set topic/{topic.Name} min.insync.replicas={replicas - 1}");
        if (replicas == 1 && facts.Cluster.Brokers.Count > 1)
            yield return Hint("single_replica",
                $"{topic.Name} has one replica: what is in it goes with its broker.",
                "Reassign its partitions to more brokers, with Kafka's kafka-reassign-partitions.sh.");
        if (replicas > 1 && settings["unclean.leader.election.enable"] == "true")
            yield return Hint("unclean_leader_election",
                $"{topic.Name} may be led by a replica that lacks records: those that were acknowledged are lost then.",
                $"millrace config set topic/{topic.Name} unclean.leader.election.enable=false");
    }

    /// <summary>Positions of groups and states of transactions are the latest record of each key.</summary>
    private static IEnumerable<Finding> Internal(Topic topic, Settings settings) =>
        settings["cleanup.policy"] is { } policy && !policy.Contains("compact", StringComparison.Ordinal)
            ?
            [
                new Finding("internal_topic_not_compacted",
                    $"{topic.Name} has cleanup.policy={policy}: what clients rely on is deleted by its age.",
                    $"millrace config set topic/{topic.Name} cleanup.policy=compact"),
            ]
            : [];

    private static IEnumerable<Finding> Retention(Topic topic, Settings settings)
    {
        var isDeleted = settings["cleanup.policy"]?.Contains("delete", StringComparison.Ordinal) == true;
        var (time, size) = (settings.Number("retention.ms"), settings.Number("retention.bytes"));
        if (isDeleted && time == -1 && size == -1)
            yield return Hint("retention_unlimited",
                $"{topic.Name} keeps everything for ever: some day the disk is full.",
                $"millrace config set topic/{topic.Name} retention.bytes=... (for each partition) or retention.ms=...");
        if (isDeleted && time > 0 && settings.Number("segment.ms") is { } rolled && rolled > time)
            yield return Hint("segment_outlives_retention",
                $"{topic.Name} shall keep records for {Duration(time.Value)}, but deletes whole segments, which take "
                    + $"them for {Duration(rolled)}.",
                $"millrace config set topic/{topic.Name} segment.ms={Math.Max(1, time.Value / 4)}");
        if (settings.Number("segment.ms") < ShortestSegmentMs)
            yield return Hint("segments_tiny",
                $"{topic.Name} begins new files every {Duration(settings.Number("segment.ms")!.Value)}: too many.",
                $"millrace config delete topic/{topic.Name} segment.ms");
    }

    private static IEnumerable<Finding> Future(ClusterFacts facts, Topic topic) =>
        topic.TopicPartitions.Where(facts.FromTheFuture.ContainsKey).Select(partition => Hint("timestamp_in_future",
            $"{partition} has a record at offset {facts.FromTheFuture[partition]} whose time is yet to come: it is not "
            + "deleted by its age until then, nor is what shares its segment.",
            $"Mend the producer's clock, and 'millrace config delete topic/{topic.Name} "
                + $"message.timestamp.after.max.ms', so that such records are refused."));

    private static string Duration(long ms) => TimeSpan.FromMilliseconds(Math.Min(ms, 1L << 46)) switch
    {
        { TotalDays: >= 2 } days => $"{days.TotalDays:0} days",
        { TotalHours: >= 2 } hours => $"{hours.TotalHours:0} hours",
        { TotalMinutes: >= 2 } minutes => $"{minutes.TotalMinutes:0} minutes",
        var seconds => $"{seconds.TotalSeconds:0.#} seconds",
    };

    private static Finding Hint(string name, string problem, string cure) =>
        new(name, problem, cure) { Severity = Severity.Hint };
}
