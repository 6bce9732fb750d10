using Millrace.Base.Config;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Groups.Consumer;
using Millrace.Core.Groups.Modern;

namespace Millrace.Core.Groups;

/// <summary>The group coordinator's settings, with Kafka's names and defaults.</summary>
internal sealed record GroupSettings
{
    /// <summary>Reads the group settings from the broker's startup settings.</summary>
    public static GroupSettings Of(BrokerSettings settings)
    {
        var policy = settings[GroupConfigs.ConsumerMigrationPolicy];
        IPartitionAssignor[] assignors = [new UniformAssignor(), new RangeAssignor()];
        return new()
        {
            MinSessionTimeoutMs = settings[BrokerConfigs.GroupMinSessionTimeoutMs],
            MaxSessionTimeoutMs = settings[BrokerConfigs.GroupMaxSessionTimeoutMs],
            InitialRebalanceDelayMs = settings[BrokerConfigs.GroupInitialRebalanceDelayMs],
            MaxSize = settings[BrokerConfigs.GroupMaxSize],
            MaxGroups = settings[BrokerConfigs.GroupCoordinatorMaxGroups],
            MaxMemberBytes = settings[BrokerConfigs.GroupCoordinatorMaxMemberBytes],
            MaxOffsetMetadataBytes = settings[BrokerConfigs.OffsetMetadataMaxBytes],
            OffsetsRetentionMs = settings[BrokerConfigs.OffsetsRetentionMinutes] * 60_000L,
            OffsetsRetentionCheckIntervalMs = settings[BrokerConfigs.OffsetsRetentionCheckIntervalMs],
            ConsumerMaxSize = settings[GroupConfigs.ConsumerMaxSize],
            ShareMaxSize = settings[GroupConfigs.ShareMaxSize],
            ConsumerAssignors = [.. settings[GroupConfigs.ConsumerAssignors]
                .Select(name => assignors.First(assignor => assignor.Name == name))],
            MayUpgrade = policy is "bidirectional" or "upgrade",
            MayDowngrade = policy is "bidirectional" or "downgrade",
            HasAuthorizer = AuthorizationConfigs.HasAuthorizer(settings),
            Broker = settings,
        };
    }

    /// <summary>Whether requests come with <see cref="RequestContext.Rights"/>.</summary>
    public bool HasAuthorizer { get; init; }

    /// <summary>group.min.session.timeout.ms</summary>
    public int MinSessionTimeoutMs { get; init; } = 6_000;

    /// <summary>group.max.session.timeout.ms</summary>
    public int MaxSessionTimeoutMs { get; init; } = 1_800_000;

    /// <summary>group.initial.rebalance.delay.ms: how long an empty group waits for more members.</summary>
    public int InitialRebalanceDelayMs { get; init; } = 3_000;

    /// <summary>group.max.size</summary>
    public int MaxSize { get; init; } = int.MaxValue;

    /// <summary>group.coordinator.max.groups, which Kafka does not have.</summary>
    public int MaxGroups { get; init; } = 10_000;

    /// <summary>group.coordinator.max.member.bytes, which Kafka does not have.</summary>
    public long MaxMemberBytes { get; init; } = 64 << 20;

    /// <summary>
    /// How long the first join of a new member, which cannot heartbeat yet, may wait; fixed in Kafka.
    /// </summary>
    public int NewMemberJoinTimeoutMs { get; init; } = 300_000;

    /// <summary>offset.metadata.max.bytes</summary>
    public int MaxOffsetMetadataBytes { get; init; } = 4_096;

    /// <summary>offsets.retention.minutes, in milliseconds.</summary>
    public long OffsetsRetentionMs { get; init; } = 10_080L * 60_000;

    /// <summary>offsets.retention.check.interval.ms</summary>
    public long OffsetsRetentionCheckIntervalMs { get; init; } = 600_000;

    /// <summary>group.consumer.max.size</summary>
    public int ConsumerMaxSize { get; init; } = int.MaxValue;

    /// <summary>group.share.max.size</summary>
    public int ShareMaxSize { get; init; } = 200;

    /// <summary>group.consumer.assignors; the first is the default.</summary>
    public IReadOnlyList<IPartitionAssignor> ConsumerAssignors { get; init; } =
        [new UniformAssignor(), new RangeAssignor()];

    /// <summary>
    /// group.consumer.migration.policy: whether a non-empty classic group may become a consumer group.
    /// </summary>
    public bool MayUpgrade { get; init; } = true;

    /// <summary>
    /// group.consumer.migration.policy: whether a non-empty consumer group may become a classic group.
    /// </summary>
    public bool MayDowngrade { get; init; } = true;

    /// <summary>The broker's settings, which apply where a group has no override.</summary>
    public BrokerSettings Broker { get; init; } = new([]);

    /// <summary>Bytes of keys and values that one batch of __consumer_offsets may hold.</summary>
    public int MaxBatchBytes { get; init; } = 1_000_000;

    /// <summary>The record limit of one <see cref="GroupCoordinator.Expire"/> call; the next call continues.</summary>
    public int MaxExpiredRecords { get; init; } = 1_000;

    /// <summary>
    /// The limit on key and value bytes of one <see cref="GroupCoordinator.Expire"/> call; the last record or group may
    /// exceed it.
    /// </summary>
    public int MaxExpiredBytes => MaxBatchBytes / 2;

    public IPartitionAssignor? Assignor(string name) =>
        ConsumerAssignors.FirstOrDefault(assignor => assignor.Name == name);

    /// <summary>A group's effective value of an integer config in <see cref="GroupConfigs"/>.</summary>
    public int OfGroup(IntSetting config, string groupId, ClusterImage image) =>
        EffectiveGroupConfigs.Int(config, groupId, Broker, image.Configs);

    /// <summary>A group's effective value as text, of a config in <see cref="GroupConfigs"/>.</summary>
    public string TextOfGroup(ConfigDefinition config, string groupId, ClusterImage image) =>
        EffectiveGroupConfigs.Text(config, groupId, Broker, image.Configs);
}
