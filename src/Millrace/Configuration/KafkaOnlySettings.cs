using Millrace.Core.Configs;

namespace Millrace.Configuration;

/// <summary>
/// Settings that Kafka has and this server has not. Most may stand in a file and do nothing, which is told. Those by
/// which Kafka keeps somebody out, or something safe, are refused: who relies on one must learn that it is not there.
/// </summary>
internal static class KafkaOnlySettings
{
    private const string Threads = "num.network.threads says how many threads serve clients";
    private const string OneNode = "there is one node";
    private const string Metadata = "the metadata log is small: snapshots replace it";
    private const string InternalTopics = "internal topics are stored as any other";
    private const string Java = "it is for a Java process";
    private const string Security = "there is no listener with TLS or logins yet";
    private const string Metrics = "metrics are at GET /metrics";
    private const string Remote = "there is no remote storage";
    private const string Removed = "Kafka 4 has no such setting either";
    private const string Address = "listeners and advertised.listeners give the addresses";
    private const string OfClient = "it is a client's setting; message.max.bytes limits the size of a batch";
    private const string Waiting = "a request that waits ends by itself";

    /// <summary>Names with why they do nothing; one that ends in a dot stands for all that begin so.</summary>
    public static readonly IReadOnlyList<(string Name, string Reason)> Ignored =
    [
        ("add.partitions.to.txn.", "a transaction's partitions are verified in this process"),
        ("advertised.host.name", Address),
        ("advertised.port", Address),
        ("allow.everyone.if.no.acl.found", "there is no authorizer"),
        ("alter.log.dirs.", "there is one data directory"),
        ("auto.include.jmx.reporter", Metrics),
        ("auto.leader.rebalance.enable", OneNode),
        ("background.threads", Threads),
        ("broker.heartbeat.interval.ms", OneNode),
        ("broker.id.generation.enable", Removed),
        ("broker.rack", OneNode),
        ("broker.session.timeout.ms", OneNode),
        ("config.providers", "${env:...} and ${file:...} are always read"),
        ("config.providers.", "${env:...} and ${file:...} are always read"),
        ("confluent.", "it is for Confluent's server"),
        ("connection.failed.authentication.delay.ms", Security),
        ("connections.max.reauth.ms", Security),
        ("control.plane.listener.name", Removed),
        ("controlled.shutdown.", OneNode),
        ("controller.", OneNode),
        ("cordoned.log.dirs", "there is one data directory"),
        ("cruise.control.", Java),
        ("delegation.token.", Security),
        ("delete.records.purgatory.purge.interval.requests", Waiting),
        ("early.start.listeners", "all listeners open together"),
        ("eligible.leader.replicas.enable", OneNode),
        ("errors.deadletterqueue.", "records that share groups reject are not copied"),
        ("fetch.message.max.bytes", OfClient),
        ("fetch.purgatory.purge.interval.requests", Waiting),
        ("follower.fetch.last.tiered.offset.enable", Remote),
        ("follower.replication.throttled.rate", OneNode),
        ("group.consumer.assignor.offload.enable", Threads),
        ("group.coordinator.append.linger.ms", "what waits for the disk is written together"),
        ("group.coordinator.background.threads", Threads),
        ("group.coordinator.cached.buffer.max.bytes", "buffers are shared"),
        ("group.coordinator.new.enable", Removed),
        ("group.coordinator.rebalance.protocols", "groups of every protocol are served"),
        ("group.coordinator.threads", Threads),
        ("group.share.assignor.offload.enable", Threads),
        ("group.share.assignors", "share groups have the one assignor that Kafka has"),
        ("group.share.dlq.manager.class.name", Java),
        ("group.share.enable", "groups of every protocol are served"),
        ("group.share.initialize.retry.interval.ms", "a share group's state is in this process"),
        ("group.share.max.groups", Removed),
        ("group.share.persister.class.name", Java),
        ("group.streams.acceptable.recovery.lag", "streams groups have no warm-up tasks"),
        ("group.streams.assignor.offload.enable", Threads),
        ("group.streams.max.warmup.replicas", "streams groups have no warm-up tasks"),
        ("group.streams.min.task.offset.interval.ms", "streams groups have no warm-up tasks"),
        ("group.streams.num.warmup.replicas", "streams groups have no warm-up tasks"),
        ("group.streams.task.offset.interval.ms", "streams groups have no warm-up tasks"),
        ("group.streams.topology.description.plugin.class", Java),
        ("host.name", Address),
        ("initial.broker.registration.timeout.ms", OneNode),
        ("inter.broker.protocol.version", OneNode),
        ("internal.metadata.", Metadata),
        ("kafka.csv.metrics.", Metrics),
        ("kafka.metrics.", Metrics),
        ("leader.imbalance.", OneNode),
        ("leader.replication.throttled.rate", OneNode),
        ("log.cleaner.io.buffer.size", "the cleaner reads batch by batch"),
        ("log.cleaner.threads", "there is one cleaner"),
        ("log.cleanup.interval.mins", Removed),
        ("log.dir.failure.timeout.ms", OneNode),
        ("log.flush.offset.checkpoint.interval.ms", "checkpoints are written each second"),
        ("log.flush.scheduler.interval.ms", "log.flush.interval.ms says when a record is forced to stable storage"),
        ("log.flush.start.offset.checkpoint.interval.ms", "checkpoints are written each second"),
        ("log.initial.task.delay.ms", "old segments are looked for by log.retention.check.interval.ms"),
        ("log.message.downconversion.enable", Removed),
        ("log.message.format.version", "records have the one format that Kafka 4 has"),
        ("log.message.timestamp.difference.max.ms",
            "log.message.timestamp.before.max.ms and log.message.timestamp.after.max.ms replace it"),
        ("max.partition.fetch.bytes", OfClient),
        ("max.request.size", OfClient),
        ("metadata.log.max.snapshot.interval.ms", Metadata),
        ("metadata.log.segment.", Metadata),
        ("metadata.max.", Metadata),
        ("metric.reporters", Metrics),
        ("metrics.", Metrics),
        ("num.io.threads", Threads),
        ("num.recovery.threads.per.data.dir", "a log is recovered when it is first used"),
        ("num.replica.", OneNode),
        ("offsets.commit.", "a commit is answered when it is on stable storage"),
        ("offsets.load.buffer.size", InternalTopics),
        ("offsets.topic.compression.codec", InternalTopics),
        ("offsets.topic.segment.bytes", InternalTopics),
        ("password.encoder.", Removed),
        ("port", Address),
        ("principal.builder.class", Java),
        ("producer.id.expiration.check.interval.ms", "log.retention.check.interval.ms says how often"),
        ("producer.purgatory.purge.interval.requests", Waiting),
        ("queued.max.requests", "queued.max.request.bytes bounds the memory for requests"),
        ("quota.consumer.default", Removed),
        ("quota.producer.default", Removed),
        ("remote.", Remote),
        ("replica.", OneNode),
        ("replication.quota.", OneNode),
        ("request.timeout.ms", OneNode),
        ("reserved.broker.max.id", Removed),
        ("rlmm.config.", Remote),
        ("rsm.config.", Remote),
        ("sasl.", Security),
        ("security.inter.broker.protocol", OneNode),
        ("security.providers", Java),
        ("server.max.startup.time.ms", "a start takes as long as it needs"),
        ("share.coordinator.", "a share group's state is written as any other record"),
        ("share.fetch.purgatory.purge.interval.requests", Waiting),
        ("socket.connection.setup.", OneNode),
        ("socket.listen.backlog.size", "1,024 connections may wait to be accepted"),
        ("ssl.", Security),
        ("super.users", "there is no authorizer"),
        ("transaction.partition.verification.enable", "a transaction's partitions are always verified"),
        ("transaction.state.log.load.buffer.size", InternalTopics),
        ("transaction.state.log.segment.bytes", InternalTopics),
        ("unclean.leader.election.interval.ms", OneNode),
        ("unstable.", "what Kafka has not released is not served"),
        ("zookeeper.", "there is no ZooKeeper"),
    ];

    /// <summary>Names with what tells values that ask for nothing, and why others are refused.</summary>
    public static readonly IReadOnlyList<(string Name, Func<string, bool> IsHarmless, string Reason)> Refused =
    [
        ("alter.config.policy.class.name", IsEmpty, "it names Java code, and nothing would keep its policy"),
        ("authorizer.class.name", IsEmpty, "there is no authorizer yet: whoever connects may do everything"),
        ("client.quota.callback.class", IsEmpty, "it names Java code, and nobody would be held back"),
        ("controller.quorum.bootstrap.servers", IsOne, "there is one node"),
        ("controller.quorum.voters", IsOne, "there is one node"),
        ("create.topic.policy.class.name", IsEmpty, "it names Java code, and nothing would keep its policy"),
        ("metadata.log.dir", IsEmpty, "the metadata log is in log.dirs: move the folder __cluster_metadata-0 there"),
        ("process.roles", roles => ConfigText.Items(roles).Contains("broker"),
            "this server is broker and controller in one"),
        ("remote.log.storage.system.enable", IsOff,
            "there is no remote storage: what should go there would be deleted"),
        ("transaction.two.phase.commit.enable", IsOff, "there is no two-phase commit"),
    ];

    public static bool Knows(string name) =>
        WhyIgnored(name) is not null || Refused.Any(known => known.Name == name);

    /// <summary>Why the setting does nothing here; null if it is none of these.</summary>
    public static string? WhyIgnored(string name) => Ignored.FirstOrDefault(known => known.Name.EndsWith('.')
        ? name.StartsWith(known.Name, StringComparison.Ordinal)
        : name == known.Name).Reason
        ?? (KafkaConfigs.OfListener(name) is { } general
            ? WhyIgnored(general.Name) ?? "settings apply to all listeners: give them without listener.name.NAME."
            : null);

    /// <summary>Why the value can't be taken; null if it can, or is none of these.</summary>
    public static string? WhyRefused(string name, string value) =>
        Refused.FirstOrDefault(known => known.Name == name) is { Name: not null } refused
            && !refused.IsHarmless(value)
            ? refused.Reason
            : null;

    private static bool IsEmpty(string value) => value.Length == 0;

    private static bool IsOne(string value) => !value.Contains(',');

    private static bool IsOff(string value) => value.Equals("false", StringComparison.OrdinalIgnoreCase);
}
