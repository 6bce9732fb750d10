using Millrace.Base.Config;

namespace Millrace.Core.Configs;

/// <summary>The settings of leaders and followers in a cluster. They have no effect on a single node.</summary>
internal static class ReplicationConfigs
{
    public const string RackAwareSelector = "org.apache.kafka.common.replica.RackAwareReplicaSelector";

    public static readonly SettingList OfBroker = new();

    public static readonly LongSetting LagTimeMaxMs = new(OfBroker, "replica.lag.time.max.ms", 30_000,
        "How long a follower may stay behind its leader before it leaves the ISR.");
    public static readonly IntSetting Fetchers = new(OfBroker, "num.replica.fetchers", 1,
        "Connections over which a follower fetches from each leader.");
    public static readonly IntSetting FetchMaxBytes = new(OfBroker, "replica.fetch.max.bytes", 1_048_576,
        "Maximum bytes of one partition in a follower's fetch. If not set, 8 MiB in a cluster, because a follower "
        + "flushes once for each fetch.");
    public static readonly IntSetting FetchResponseMaxBytes = new(OfBroker, "replica.fetch.response.max.bytes",
        10_485_760, "Maximum bytes of all partitions in a follower's fetch.");
    public static readonly IntSetting FetchMinBytes = new(OfBroker, "replica.fetch.min.bytes", 1,
        "Bytes that a follower's fetch waits for.");
    public static readonly IntSetting FetchWaitMaxMs = new(OfBroker, "replica.fetch.wait.max.ms", 500,
        "How long a follower's fetch waits for records.");
    public static readonly IntSetting FetchBackoffMs = new(OfBroker, "replica.fetch.backoff.ms", 1000,
        "The longest wait before a follower fetches a partition again after errors.");
    public static readonly IntSetting SocketTimeoutMs = new(OfBroker, "replica.socket.timeout.ms", 30_000,
        "How long a follower waits for a response.");
    public static readonly ClassSetting Selector = new(OfBroker, "replica.selector.class", null,
        $"{RackAwareSelector} sends a consumer with client.rack to an in-sync replica in that rack.");
    public static readonly LongSetting LeaderRate = new(OfBroker, "leader.replication.throttled.rate", null,
        "Bytes per second that this node sends for the replicas in leader.replication.throttled.replicas.");
    public static readonly LongSetting FollowerRate = new(OfBroker, "follower.replication.throttled.rate", null,
        "Bytes per second that this node fetches for the replicas in follower.replication.throttled.replicas.");

    public static bool IsDynamic(string name) => name == LeaderRate || name == FollowerRate || name == Fetchers;
}
