using System.Collections.Immutable;
using Millrace.Base.Config;
using Millrace.Core.Configs;
using Millrace.Protocol;

namespace Millrace.Core.Controller.Resources;

/// <summary>Client metrics subscriptions (KIP-714). A subscription exists as long as it has configs.</summary>
internal sealed class ClientMetricsResource : ConfigurableResource
{
    public override ApiError? NameProblem(string name, ClusterImage image) => name.Length == 0
        ? new ApiError(ErrorCode.InvalidRequest, "The name of the subscription is empty.")
        : null;

    public override ImmutableSortedDictionary<string, string> Present(string name, ClusterImage image) =>
        image.Configs.Of(ConfigResource.ClientMetrics, name);

    public override ConfigDefinition? Find(string config) => ClientMetricsConfigs.Find(config);

    public override ApiError? WhatIsWrong(string config, string value)
    {
        if (Find(config) is not { } definition)
            return new ApiError(ErrorCode.InvalidRequest, $"Unknown client metrics configuration: {config}.");
        if (definition.WhatIsWrong(value) is { } problem)
        {
            return new ApiError(ErrorCode.InvalidRequest,
                $"Invalid value {value} for configuration {config}: it {problem}.");
        }

        return config == ClientMetricsConfigs.Match && !ClientMatch.TryParse(value, out _)
            ? new ApiError(ErrorCode.InvalidConfig,
                $"'{value}' is not a list of {string.Join("=, ", ClientMatch.Keys)}=PATTERN.")
            : null;
    }
}
