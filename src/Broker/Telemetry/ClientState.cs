using Millrace.Core.Telemetry;

namespace Millrace.Broker.Telemetry;

/// <summary>The telemetry state of one client, for display.</summary>
/// <param name="ClientInstanceId">The client instance id, which is stable while the client runs.</param>
/// <param name="ClientId">The client's client.id.</param>
/// <param name="SoftwareName">The client library's name.</param>
/// <param name="SoftwareVersion">The client library's version.</param>
/// <param name="Address">The client's host and port.</param>
/// <param name="PushIntervalMs">The requested push interval.</param>
/// <param name="RequestedMetrics">The prefixes of the requested metrics.</param>
/// <param name="LastPush">The time of the last push; null if there was none.</param>
/// <param name="IsTerminating">Whether the client marked its last push as final.</param>
/// <param name="Metrics">The latest metrics.</param>
public sealed record ClientState(
    string ClientInstanceId, string ClientId, string SoftwareName, string SoftwareVersion, string Address,
    int PushIntervalMs, IReadOnlyList<string> RequestedMetrics, DateTimeOffset? LastPush, bool IsTerminating,
    IReadOnlyList<ClientMetric> Metrics)
{
    internal static ClientState Of(ClientInstance instance) => new(
        instance.Id.ToString(), instance.Client.ClientId, instance.Client.SoftwareName,
        instance.Client.SoftwareVersion, $"{instance.Client.Address}:{instance.Client.Port}",
        instance.Subscription.IntervalMs, instance.Subscription.Metrics,
        instance.PushedAt is { } pushed ? DateTimeOffset.FromUnixTimeMilliseconds(pushed.Milliseconds) : null,
        instance.IsTerminating,
        [.. instance.Samples.Select(sample => new ClientMetric(
            sample.Name, sample.Unit, sample.Attributes.DistinctBy(attribute => attribute.Key)
                .ToDictionary(attribute => attribute.Key, attribute => attribute.Value),
            sample.Value, sample.IsDelta))]);
}

/// <summary>One number that a client measured.</summary>
/// <param name="Name">The metric's name.</param>
/// <param name="Unit">The unit, which is often empty.</param>
/// <param name="Attributes">The attributes that distinguish it from other samples of the metric.</param>
/// <param name="Value">The measured value.</param>
/// <param name="IsDelta">Whether the value counts from the previous push instead of the client's start.</param>
public sealed record ClientMetric(
    string Name, string Unit, IReadOnlyDictionary<string, string> Attributes, double Value, bool IsDelta);
