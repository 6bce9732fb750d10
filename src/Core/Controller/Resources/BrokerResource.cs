using System.Collections.Immutable;
using System.Globalization;
using Millrace.Base.Config;
using Millrace.Core.Configs;
using Millrace.Protocol;

namespace Millrace.Core.Controller.Resources;

/// <summary>
/// The dynamic configs of one broker, or the cluster-wide defaults if the name is empty. Topic defaults take effect at
/// once; other settings must be given at startup. Unknown configs are stored, as in Kafka.
/// </summary>
internal sealed class BrokerResource(BrokerSettings settings, bool isCluster) : ConfigurableResource
{
    public override ApiError? NameProblem(string name, ClusterImage image) =>
        name == ConfigsImage.AllBrokers ? null : IdProblem(name, settings.NodeId, isCluster ? image.Brokers : null);

    /// <summary>Null if the name is the id of this node, or of a broker of the cluster, if there is one.</summary>
    public static ApiError? IdProblem(string name, int nodeId, BrokersImage? cluster)
    {
        if (Is(nodeId) || cluster?.Brokers.Keys.Any(Is) == true)
            return null;
        return cluster is null
            ? new ApiError(ErrorCode.InvalidRequest, $"This is broker {nodeId}, not '{name}'.")
            : new ApiError(ErrorCode.BrokerIdNotRegistered, $"No broker with the id '{name}' is registered.");

        bool Is(int id) => name == id.ToString(CultureInfo.InvariantCulture);
    }

    public override ImmutableSortedDictionary<string, string> Present(string name, ClusterImage image) =>
        image.Configs.Of(ConfigResource.Broker, name);

    public override ConfigDefinition? Find(string config) => BrokerConfigs.Find(config) ?? KafkaConfigs.Find(config);

    public override string InForce(
        ConfigDefinition config, ImmutableSortedDictionary<string, string> own, ClusterImage image) =>
        own.GetValueOrDefault(config.Name) ?? settings.Find(config.Name, out _)
        ?? settings.WithoutEffect.GetValueOrDefault(config.Name) ?? config.Default ?? "";

    public override ApiError? WhatIsWrong(string config, string value)
    {
        var definition = Find(config);
        if (definition is not null && !BrokerConfigs.IsDynamic(config)
            && (BrokerConfigs.Find(config) is not null || !KafkaConfigs.IsDynamic(config)))
        {
            return new ApiError(ErrorCode.InvalidRequest,
                $"{config} can't be changed while the broker runs: set it at startup instead.");
        }

        return definition?.WhatIsWrong(value) is { } problem
            ? new ApiError(ErrorCode.InvalidRequest, $"Invalid value {value} for configuration {config}: it {problem}.")
            : null;
    }
}
