using System.Globalization;
using Millrace.Base.Config;
using Millrace.Core.Configs;

namespace Millrace.Core.Controller;

/// <summary>
/// The replication factors and minimum ISR sizes that apply where no setting gives them: three replicas and two in sync
/// with three or more brokers, and otherwise one replica on each broker and one in sync.
/// </summary>
/// <param name="settings">The controller's settings.</param>
/// <param name="brokers">The size of the cluster, including brokers that are expected but have not registered.</param>
internal sealed class ReplicationDefaults(BrokerSettings settings, int brokers)
{
    public const string MinInSync = "min.insync.replicas";
    public const string Unclean = "unclean.leader.election.enable";
    private const int FullFactor = 3;

    /// <summary>True if the size of the cluster is only a lower bound, because its brokers are not voters.</summary>
    public bool MayGrow { get; init; }

    public int Factor => Given(BrokerConfigs.DefaultReplicationFactor) ?? Math.Clamp(brokers, 1, FullFactor);

    /// <summary>The cluster-wide minimum ISR size; null if Kafka's default of 1 applies.</summary>
    public string? ClusterMinInSync =>
        settings.Given.GetValueOrDefault(MinInSync) ?? (brokers >= FullFactor ? "2" : null);

    public int FactorOf(InternalTopic topic) => Given(topic.FactorSetting) is { } given && MayGrow
        ? given
        : Math.Clamp(brokers, 1, settings[topic.FactorSetting]);

    /// <summary>The topic's own minimum ISR size; null if it follows the cluster's.</summary>
    public string? MinInSyncOf(InternalTopic topic) => topic.MinIsrSetting is { } setting && brokers > 1
        ? (Given(setting) ?? (FactorOf(topic) >= FullFactor ? 2 : 1)).ToString(CultureInfo.InvariantCulture)
        : null;

    private int? Given(IntSetting setting) => settings.Given.ContainsKey(setting) ? settings[setting] : null;
}
