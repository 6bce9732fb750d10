using Millrace.Base;
using Millrace.Base.Config;
using Millrace.Core.Configs;

namespace Millrace.Core.Controller;

/// <summary>Finds the settings of a node that the cluster's dynamic configs or the controller's settings override.
/// </summary>
internal static class SettingsInForce
{
    private static readonly InternalTopic[] InternalTopics =
    [
        InternalTopic.Of(TopicName.ConsumerOffsets), InternalTopic.Of(TopicName.TransactionState),
        InternalTopic.Of(TopicName.ShareGroupState),
    ];

    /// <summary>The settings of which only the active controller's value counts.</summary>
    private static readonly HashSet<string> OfController =
    [
        BrokerConfigs.NumPartitions, BrokerConfigs.DefaultReplicationFactor, ReplicationDefaults.MinInSync,
            ReplicationDefaults.Unclean, BrokerConfigs.DeleteTopicEnable, ControllerConfigs.AutoLeaderRebalanceEnable,
        ControllerConfigs.LeaderImbalanceCheckIntervalSeconds, ControllerConfigs.BrokerSessionTimeoutMs,
        .. InternalTopics.SelectMany(it => new[] { it.PartitionsSetting, it.FactorSetting, it.MinIsrSetting })
            .OfType<IntSetting>(),
    ];

    /// <summary>The given settings that count only on the active controller, each as NAME=VALUE.</summary>
    public static List<string> ForController(BrokerSettings settings) =>
        [.. settings.Given.Where(it => OfController.Contains(it.Key)).Select(it => $"{it.Key}={it.Value}")];

    /// <param name="own">This node's settings.</param>
    /// <param name="image">The cluster's metadata.</param>
    /// <param name="controller">The active controller's <see cref="ForController"/>; null if that is unknown.</param>
    public static IEnumerable<Problem> Overridden(BrokerSettings own, ClusterImage image, List<string>? controller)
    {
        foreach (var (name, value) in own.Given)
        {
            if (Dynamic(name, own.NodeId, image.Configs) is var (resource, dynamic))
            {
                if (!IsSame(value, dynamic))
                    yield return NotInForce(name, value, $"the dynamic config {dynamic} overrides it",
                        $"Run 'millrace config set {resource} {name}={value}', or correct the node's settings.");
            }
            else if (controller is not null && OfController.Contains(name)
                && Decided(name, Parse(controller), image.Brokers.Brokers.Count) is { } decided
                && !IsSame(value, decided))
            {
                yield return NotInForce(name, value, $"the active controller decides it, and uses {decided}",
                    "Give it the same value on all nodes, controllers included.");
            }
        }
    }

    private static Problem NotInForce(string name, string value, string cause, string remedy) =>
        new("setting_not_in_force", ProblemSeverity.Warning, $"{name}={value} is not in force: {cause}.", remedy)
        {
            Subject = name,
        };

    private static bool IsSame(string one, string other) => one.Equals(other, StringComparison.OrdinalIgnoreCase);

    /// <summary>Certificates are left out, because replacing them dynamically is routine.</summary>
    private static (string Resource, string Value)? Dynamic(string name, int nodeId, ConfigsImage configs) =>
        TlsConfigs.IsDynamic(name) || !BrokerConfigs.IsDynamic(name) ? null
        : configs.OfBroker(nodeId).TryGetValue(name, out var value) ? ($"broker/{nodeId}", value)
        : configs.OfAllBrokers.TryGetValue(name, out value) ? ("broker", value)
        : null;

    private static BrokerSettings Parse(List<string> entries) => new(
        from entry in entries
        let parts = entry.Split('=', 2)
        where parts.Length == 2 && BrokerSettings.WhatIsWrong(parts[0], parts[1]) is null
        select KeyValuePair.Create(parts[0], parts[1]));

    private static string? Decided(string name, BrokerSettings controller, int brokers)
    {
        if (controller.Given.TryGetValue(name, out var given))
            return given;
        var defaults = new ReplicationDefaults(controller, brokers);
        if (Array.Find(InternalTopics, it => it.FactorSetting == name) is { } replicated)
            return $"{defaults.FactorOf(replicated)}";
        if (Array.Find(InternalTopics, it => it.MinIsrSetting?.Name == name) is { } guarded)
            return defaults.MinInSyncOf(guarded);
        return name == BrokerConfigs.DefaultReplicationFactor ? $"{defaults.Factor}" : controller.Find(name, out _);
    }
}
