using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.Sources.Io;

namespace Millrace.Connect.Cdc.Kinds;

/// <summary>The part of a source's preflight that asks Kafka. It changes nothing there.</summary>
internal sealed class KafkaPreflight(RequestRouter router, ConnectorConfig config)
{
    private static readonly TimeSpan KafkaTimeout = TimeSpan.FromSeconds(10);

    public static Finding Unreachable(ClusterException error) =>
        new("unreachable", error.Message, "start the Kafka cluster, or correct bootstrap.servers")
        {
            Severity = Severity.Wait,
        };

    /// <summary>
    /// Checks the topics against those of the cluster, which refuses a name that differs from an existing one only in
    /// '.' and '_', and tries the connector's rights.
    /// </summary>
    public async Task<List<Finding>> TopicsAsync(IEnumerable<IRuleTable> captured, CancellationToken cancellation)
    {
        var owners = new TopicOwners(config);
        owners.AddExisting((await router.MetadataAsync(null, cancellation)).Topics.Select(topic => topic.Name!));
        List<Finding> collisions = [.. captured.Select(owners.Claim).OfType<Finding>()];
        return [.. collisions, .. await RightsAsync(owners.Written, cancellation)];
    }

    /// <summary>Tries the rights that the connector needs to write these topics.</summary>
    public async Task<List<Finding>> RightsAsync(IEnumerable<string> topics, CancellationToken cancellation) =>
        [.. await new KafkaChecks(router, config, cancellation).RunAsync([.. topics])];

    /// <summary>
    /// Reads the connector's stored state. Returns null and adds a finding if Kafka refuses or does not respond.
    /// </summary>
    public async Task<StoredOffsets?> StoredAsync(
        OffsetKeys keys, List<Finding> found, CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(KafkaTimeout);
        try
        {
            return await new OffsetStore(router, config, keys, _ => { }).PeekAsync(timeout.Token);
        }
        catch (ClusterException e) when (KafkaChecks.FindingOf(e, config) is { } refused)
        {
            found.Add(refused);
            return null;
        }
        catch (Exception e) when (e is ClusterException or OperationCanceledException
            && !cancellation.IsCancellationRequested)
        {
            found.Add(new Finding("position_unknown", "cannot read the connector's offset from "
                + $"{router.Settings.BootstrapServers}, so the check for missing changes is skipped",
                "start the broker, or give its address with --bootstrap")
            {
                Severity = Severity.Hint,
            });
            return null;
        }
    }
}
