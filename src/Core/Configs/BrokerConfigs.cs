using Millrace.Base.Config;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Core.Configs;

/// <summary>Defines each broker setting once. Topic and group defaults appear under their broker synonyms.</summary>
internal static class BrokerConfigs
{
    private static readonly SettingList Own = new();

    public static readonly IntSetting NodeId = new(Own, "node.id", 1,
        "The ID of this node in the cluster.", AtLeast(0));
    public static readonly StringSetting ClusterId = new(Own, "cluster.id", "",
        "The cluster id of a new data directory; empty means a random one. CLUSTER_ID sets it too.");
    public static readonly StringSetting Listeners = new(Own, "listeners", "127.0.0.1:9092",
        "Where Kafka clients connect: HOST:PORT, or a list of NAME://HOST:PORT. An empty HOST, 0.0.0.0 and [::] mean "
        + "every IPv4 and IPv6 address of the machine.");
    public static readonly StringSetting ListenerSecurityProtocolMap = new(Own, "listener.security.protocol.map",
        "PLAINTEXT:PLAINTEXT",
        "The protocol of each listener, as NAME:PROTOCOL: PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL. A listener "
        + "that is named after a protocol needs no entry.");
    public static readonly StringSetting InterBrokerListenerName = new(Own, "inter.broker.listener.name", null,
        "Among several listeners, the one that brokers use between them, and that max.connections never blocks; "
        + "PLAINTEXT if it is not set.");
    public static readonly ListSetting ControllerListenerNames = new(Own, "controller.listener.names", "",
        "The listener on which a voter serves other nodes; the first name counts. A single node opens none.");
    public static readonly StringSetting HttpListeners = new(Own, "http.listeners", "127.0.0.1:8083",
        "The address of the HTTP listener: HOST:PORT, or https://HOST:PORT for TLS.");
    public static readonly StringSetting HttpHostNames = new(Own, "http.host.names", "",
        "Comma-separated host names at which browsers may open the console, besides localhost and IP addresses.");
    public static readonly StringSetting SchemaRegistryUrl = new(Own, "schema.registry.url", "",
        "The schema registry that the console uses to show Avro, Protobuf and JSON Schema records as JSON.",
        NoUserInfo);
    public static readonly PasswordSetting SchemaRegistryUserInfo = new(Own, "schema.registry.basic.auth.user.info", "",
        "The console's credentials for the schema registry, as USER:PASSWORD.");
    public static readonly BoolSetting TraceRequests = new(Own, "trace.requests", false,
        "Logs each request: client, API, version, sizes, latency, error codes.");
    public static readonly StringSetting LoggingLevel = new(Own, "logging.level", "info",
        "The lowest severity that is logged: error, warning or info.", Among("error", "warning", "info"));
    public static readonly StringSetting LoggingFormat = new(Own, "logging.format", "text",
        "The log format: text, or json (one object per line, with the message's values as fields).",
        Among("text", "json"));
    public static readonly IntSetting MetricsMaxPartitions = new(Own, "metrics.max.partitions", -1,
        "A node with more open logs than this exports a partition's own metrics only while it is under-replicated or "
        + "has an open transaction. -1 means no limit. The default is 1000 with compatibility=0.7.", AtLeast(-1));
    public static readonly StringSetting CompatibleRelease = new(Own, Compatibility.Setting, Compatibility.Current.Name,
        "Selects the defaults of a release. current means 0.6 in every release, and 0.7 has the best defaults. An "
        + $"object keeps those with which it was created. Commands read the variable {Compatibility.Variable} too.",
        Among([.. Compatibility.All.Select(release => release.Name)]));
    public static readonly StringSetting AdvertisedListeners = new(Own, "advertised.listeners", "",
        "The address that the clients of each listener are sent to: HOST:PORT, or a list of NAME://HOST:PORT. Empty "
        + "means the address that each client connected to.");
    public static readonly IntSetting NumNetworkThreads = new(Own, "num.network.threads", 2,
        "Number of network threads that serve connections.", Between(1, 256));
    public static readonly IntSetting SocketRequestMaxBytes = new(Own, "socket.request.max.bytes", 104_857_600,
        "Maximum request size; a larger request closes the connection.", AtLeast(1024));
    public static readonly IntSetting SocketSendBufferBytes = new(Own, "socket.send.buffer.bytes", -1,
        "SO_SNDBUF of client sockets; -1 uses the operating system's default.", AtLeast(-1));
    public static readonly IntSetting SocketReceiveBufferBytes = new(Own, "socket.receive.buffer.bytes", -1,
        "SO_RCVBUF of client sockets; -1 uses the operating system's default.", AtLeast(-1));
    public static readonly LongSetting QueuedMaxRequestBytes = new(Own, "queued.max.request.bytes", 0,
        "Maximum memory, across all clients, for requests that are incomplete or await a response. A client that "
        + "exceeds it is disconnected. 0 means 1/8 of memory, at least 64 MiB; -1 means no limit.", AtLeast(-1));
    public static readonly LongSetting QueuedMaxResponseBytes = new(Own, "queued.max.response.bytes", 0,
        "Maximum memory for responses that clients have not read yet. A client that exceeds it is disconnected. 0 "
        + "means 1/8 of memory, at least 64 MiB; -1 means no limit.", AtLeast(-1));
    public static readonly IntSetting FetchMaxBytes = new(Own, "fetch.max.bytes", 57_671_680,
        "Maximum bytes of records in one Fetch response.", AtLeast(1024));
    public static readonly IntSetting FetchSessionSlots = new(Own, "max.incremental.fetch.session.cache.slots", 1000,
        "Maximum number of cached fetch sessions.", AtLeast(0));
    public static readonly IntSetting MaxRequestPartitionSizeLimit = new(Own, "max.request.partition.size.limit", 2000,
        "Maximum number of partitions in one DescribeTopicPartitions response.", AtLeast(1));
    public static readonly IntSetting QuotaWindowNum = new(Own, "quota.window.num", 11,
        "Number of time windows over which client quotas are averaged.", AtLeast(1));
    public static readonly IntSetting QuotaWindowSizeSeconds = new(Own, "quota.window.size.seconds", 1,
        "Length of each quota window.", Between(1, 3600));
    public static readonly IntSetting TelemetryMaxBytes = new(Own, "telemetry.max.bytes", 1_048_576,
        "Maximum size of one push of client metrics, as sent (compressed).", Between(1, 16777216));
    public static readonly IntSetting NumPartitions = new(Own, "num.partitions", 1,
        "Default number of partitions of a new topic.", AtLeast(1));
    public static readonly IntSetting DefaultReplicationFactor = new(Own, "default.replication.factor", 1,
        "Default replication factor of a new topic; if not set, the number of brokers, at most 3.", AtLeast(1));
    public static readonly BoolSetting AutoCreateTopicsEnable = new(Own, "auto.create.topics.enable", true,
        "Whether a Metadata request for a missing topic creates it.");
    public static readonly BoolSetting DeleteTopicEnable = new(Own, "delete.topic.enable", true,
        "Whether topics can be deleted.");
    public static readonly IntSetting OffsetsTopicNumPartitions = new(Own, "offsets.topic.num.partitions", 50,
        "Partitions of __consumer_offsets, when it is created.", AtLeast(1));
    public static readonly ShortSetting OffsetsTopicReplicationFactor = new(Own, "offsets.topic.replication.factor", 3,
        "Replication factor of __consumer_offsets, capped at the number of brokers.", AtLeast(1));
    public static readonly IntSetting TransactionStateLogNumPartitions = new(Own,
        "transaction.state.log.num.partitions", 50,
        "Partitions of __transaction_state, when it is created.", AtLeast(1));
    public static readonly ShortSetting TransactionStateLogReplicationFactor = new(Own,
        "transaction.state.log.replication.factor", 3,
        "Replication factor of __transaction_state, capped at the number of brokers.", AtLeast(1));
    public static readonly IntSetting TransactionStateLogMinIsr = new(Own, "transaction.state.log.min.isr", 1,
        "min.insync.replicas of __transaction_state; if not set, 2 when it has three or more replicas.", AtLeast(1));
    public static readonly IntSetting TransactionAbortIntervalMs = new(Own,
        "transaction.abort.timed.out.transaction.cleanup.interval.ms", 10_000,
        "Accepted for compatibility: a transaction is aborted as soon as it times out.", AtLeast(1));
    public static readonly IntSetting TransactionMaxTimeoutMs = new(Own, "transaction.max.timeout.ms", 900_000,
        "Maximum transaction timeout that a producer may request.", AtLeast(1));
    public static readonly IntSetting TransactionalIdExpirationMs = new(Own, "transactional.id.expiration.ms",
        604_800_000, "How long an idle transactional id is retained.", AtLeast(1));
    public static readonly IntSetting TransactionCleanupIntervalMs = new(Own,
        "transaction.remove.expired.transaction.cleanup.interval.ms", 3_600_000,
        "Interval between checks for expired transactional ids.", AtLeast(1));
    public static readonly IntSetting OffsetMetadataMaxBytes = new(Own, "offset.metadata.max.bytes", 4096,
        "Maximum size of a committed offset's metadata.", AtLeast(0));
    public static readonly IntSetting OffsetsRetentionMinutes = new(Own, "offsets.retention.minutes", 10_080,
        "How long committed offsets are retained after their group becomes empty.", AtLeast(1));
    public static readonly LongSetting OffsetsRetentionCheckIntervalMs = new(Own, "offsets.retention.check.interval.ms",
        600_000, "Interval between checks for expired offsets.", AtLeast(1));
    public static readonly IntSetting GroupInitialRebalanceDelayMs = new(Own, "group.initial.rebalance.delay.ms", 0,
        "How long a new group waits for more members.", AtLeast(0));
    public static readonly IntSetting GroupMinSessionTimeoutMs = new(Own, "group.min.session.timeout.ms", 6000,
        "Minimum session timeout that a member may request.", AtLeast(1));
    public static readonly IntSetting GroupMaxSessionTimeoutMs = new(Own, "group.max.session.timeout.ms", 1_800_000,
        "Maximum session timeout that a member may request.", AtLeast(1));
    public static readonly IntSetting GroupMaxSize = new(Own, "group.max.size", int.MaxValue,
        "Maximum number of members in a group.", AtLeast(1));
    public static readonly IntSetting GroupCoordinatorMaxGroups = new(Own, "group.coordinator.max.groups", 10_000,
        "Maximum number of groups per partition of __consumer_offsets; further groups are rejected with "
        + "GROUP_MAX_SIZE_REACHED.", AtLeast(1));
    public static readonly LongSetting GroupCoordinatorMaxMemberBytes = new(Own, "group.coordinator.max.member.bytes",
        67_108_864,
        "Maximum memory for group members per partition of __consumer_offsets. Each counts as 1 KiB plus, in a "
        + "classic group, its join metadata; further members are rejected with GROUP_MAX_SIZE_REACHED.", AtLeast(1));
    public static readonly IntSetting TransactionCoordinatorMaxIds = new(Own, "transaction.coordinator.max.ids",
        100_000,
        "Maximum number of transactional ids per partition of __transaction_state; further ids are rejected with "
        + "POLICY_VIOLATION.", AtLeast(1));
    public static readonly IntSetting ProducerIdExpirationMs = new(Own, "producer.id.expiration.ms", 86_400_000,
        "How long a partition retains the state of an idle producer.", AtLeast(1));
    public static readonly LongSetting BytesBetweenSnapshots = new(Own,
        "metadata.log.max.record.bytes.between.snapshots", 20_971_520,
        "Bytes by which the metadata log grows before a snapshot replaces it.", AtLeast(1));
    public static readonly BoolSetting LogFlushRelaxed = new(Own, "log.flush.relaxed", false,
        "Acknowledges acks=all writes without waiting for fsync, as Kafka does. A power failure then loses data that "
        + "the operating system has not written yet.");
    public static readonly StringSetting IoBackend = new(Own, "io.backend", "auto",
        "How the broker uses sockets and files. auto takes epoll, sendfile and syncfs on Linux, and means portable on "
        + "Windows and macOS. portable is slower, and runs only a single node.", Among("auto", "portable"));
    public static readonly LongSetting LogPageCacheBytes = new(Own, "log.page.cache.bytes", 0,
        "How much recently written data stays in the page cache, across all logs; older data is written back early "
        + "and evicted. 0 means 1/32 of memory, at least 64 MiB; -1 leaves it to the operating system.", AtLeast(-1));
    public static readonly LongSetting LogFlushMaxPendingBytes = new(Own, "log.flush.max.pending.bytes", 67_108_864,
        "Maximum unflushed bytes per log from producers that do not wait for a flush; beyond it, backpressure slows "
        + "them. A higher value absorbs longer bursts but lengthens recovery. No limit with log.page.cache.bytes=-1.",
        AtLeast(1 << 20));
    public static readonly BoolSetting LogCleanerEnable = new(Own, "log.cleaner.enable", true,
        "Whether the log cleaner runs, which compacts topics.");
    public static readonly LongSetting LogCleanerBackoffMs = new(Own, "log.cleaner.backoff.ms", 15_000,
        "How long the cleaner sleeps when no log needs compaction.", AtLeast(0));
    public static readonly LongSetting LogCleanerDedupeBufferSize = new(Own, "log.cleaner.dedupe.buffer.size",
        134_217_728, "Maximum memory for the cleaner's map of a log's keys, at 24 bytes per key.", AtLeast(1048576));
    public static readonly DoubleSetting LogCleanerIoBufferLoadFactor = new(Own, "log.cleaner.io.buffer.load.factor",
        "0.9", "Maximum load factor of the cleaner's key map; a fuller map is slower.", Between(0.1, 0.99));
    public static readonly DoubleSetting LogCleanerIoMaxBytesPerSecond = new(Own, "log.cleaner.io.max.bytes.per.second",
        "1.7976931348623157E308",
        "Limit on the cleaner's average read and write rate, in bytes per second.", AtLeast(1));
    public static readonly LongSetting LogRetentionCheckIntervalMs = new(Own, "log.retention.check.interval.ms",
        300_000, "Interval between checks for segments that retention deletes.", AtLeast(1));
    public static readonly IntSetting LogRetentionHours = new(Own, "log.retention.hours", 168,
        "Age beyond which segments are deleted, unless log.retention.minutes or log.retention.ms is set.");
    public static readonly IntSetting LogRetentionMinutes = new(Own, "log.retention.minutes", null,
        "Age beyond which segments are deleted, unless log.retention.ms is set.");
    public static readonly IntSetting LogRollHours = new(Own, "log.roll.hours", 168,
        "Age at which a new segment is rolled, unless log.roll.ms is set.", AtLeast(1));
    public static readonly IntSetting LogRollJitterHours = new(Own, "log.roll.jitter.hours", 0,
        "Maximum random jitter subtracted from log.roll.hours, unless log.roll.jitter.ms is set.", AtLeast(0));

    /// <summary>Settings without a default of their own; a setting in other units supplies it.</summary>
    private static readonly string[] WithoutDefault =
        ["log.retention.ms", "log.roll.ms", "log.roll.jitter.ms", "log.flush.interval.ms"];

    public static IReadOnlyList<ConfigDefinition> All { get; } =
        [.. Own.Concat(LogDirConfigs.All).Concat(ScrubConfigs.All).Concat(TieringConfigs.All)
            .Concat(GroupConfigs.OfBroker).Concat(ShareConfigs.OfBroker).Concat(ConnectionConfigs.OfBroker)
            .Concat(ControllerConfigs.OfBroker).Concat(ReplicationConfigs.OfBroker).Concat(QuorumConfigs.OfBroker)
            .Concat(AuthorizationConfigs.OfBroker)
            .Concat(TlsConfigs.OfBroker).Concat(RemoteStoreConfigs.All)
            .Concat(SaslConfigs.OfBroker)
            .Concat(HttpConfigs.All).Concat(RegistryConfigs.All).Concat(SqlConfigs.All).Concat(MqttConfigs.All)
            .Concat(EncryptionConfigs.OfBroker).Concat(SecurityConfigs.OfBroker)
            .Concat(TopicConfigs.All.Concat(GroupConfigs.All)
                .Where(config => config.BrokerSynonym is not null).Select(AsBroker))
            .OrderBy(config => config.Name, StringComparer.Ordinal)];

    private static readonly Dictionary<string, ConfigDefinition> ByName = All.ToDictionary(config => config.Name);

    public static ConfigDefinition? Find(string name) =>
        ByName.GetValueOrDefault(name) ?? ConnectionConfigs.FindOfListener(name) ?? ListenerConfig.Define(name, ByName);

    /// <summary>
    /// Whether the setting can change while the broker runs: topic defaults, connection limits, throttles and
    /// certificates can.
    /// </summary>
    public static bool IsDynamic(string name) =>
        ConnectionConfigs.IsDynamic(name) || ReplicationConfigs.IsDynamic(name) || TlsConfigs.IsDynamic(name)
        || TieringConfigs.IsDynamic(name) || ShareConfigs.IsDynamic(name)
        || TopicConfigs.All.Any(topic => topic.BrokerSynonym == name);

    private static ConfigDefinition AsBroker(ConfigDefinition topic) => topic with
    {
        Name = topic.BrokerSynonym!,
        BrokerSynonym = null,
        Default = WithoutDefault.Contains(topic.BrokerSynonym!) ? null : topic.Default,
    };
}
