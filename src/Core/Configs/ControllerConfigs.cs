using Millrace.Base.Config;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Core.Configs;

/// <summary>The settings that the controller of a cluster reads. They have no effect on a single node.</summary>
internal static class ControllerConfigs
{
    public static readonly SettingList OfBroker = new();

    public static readonly IntSetting BrokerSessionTimeoutMs = new(OfBroker, "broker.session.timeout.ms", 3000,
        "How long the controller waits for a broker's heartbeat before it moves the broker's partitions. If not set, "
        + "at least 4.5 times broker.heartbeat.interval.ms.", AtLeast(1));
    public static readonly BoolSetting AutoLeaderRebalanceEnable = new(OfBroker, "auto.leader.rebalance.enable", true,
        "Whether the controller returns partitions to their preferred leaders.");
    public static readonly LongSetting LeaderImbalanceCheckIntervalSeconds = new(OfBroker,
        "leader.imbalance.check.interval.seconds", 300, "Interval between elections of preferred leaders.", AtLeast(1));
}
