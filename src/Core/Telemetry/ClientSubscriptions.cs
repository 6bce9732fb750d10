using System.Collections.Immutable;
using Millrace.Base.Config;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Telemetry;

/// <summary>The metrics that a client must push, and how often.</summary>
/// <param name="IntervalMs">The shortest interval of the matching subscriptions.</param>
/// <param name="Metrics">Metric name prefixes; an empty prefix selects all metrics, an empty list none.</param>
internal sealed record ClientSubscription(int IntervalMs, ImmutableArray<string> Metrics);

/// <summary>The subscriptions to client metrics, read from the cluster's settings. Immutable.</summary>
internal sealed class ClientSubscriptions
{
    private const string All = "*";

    private readonly List<(ClientMatch Match, int IntervalMs, string[] Metrics)> _subscriptions = [];

    public ClientSubscriptions(ConfigsImage configs)
    {
        foreach (var ((type, _), own) in configs.Resources)
        {
            // Configs that Kafka stored may have patterns that are invalid here; such subscriptions are skipped.
            if (type != ConfigResource.ClientMetrics
                || !ClientMatch.TryParse(own.GetValueOrDefault(ClientMetricsConfigs.Match, ""), out var match)
                || !int.TryParse(
                    own.GetValueOrDefault(ClientMetricsConfigs.IntervalMs, $"{ClientMetricsConfigs.DefaultIntervalMs}"),
                    out var interval))
                continue;
            _subscriptions.Add(
                (match, interval, ConfigText.Items(own.GetValueOrDefault(ClientMetricsConfigs.Metrics, ""))));
        }
    }

    public ClientSubscription For(Uuid instanceId, ClientFacts client)
    {
        string ValueOf(string key) => key switch
        {
            "client_instance_id" => instanceId.ToString(),
            "client_id" => client.ClientId,
            "client_software_name" => client.SoftwareName,
            "client_software_version" => client.SoftwareVersion,
            "client_source_address" => client.Address,
            _ => $"{client.Port}",
        };
        var matching = _subscriptions.FindAll(subscription => subscription.Match.Holds(ValueOf));
        if (matching.Count == 0)
            return new ClientSubscription(ClientMetricsConfigs.DefaultIntervalMs, []);
        var metrics = matching.SelectMany(subscription => subscription.Metrics)
            .Distinct().Order(StringComparer.Ordinal);
        return new ClientSubscription(
            matching.Min(subscription => subscription.IntervalMs),
            metrics.Contains(All) ? [""] : [.. metrics]);
    }
}
