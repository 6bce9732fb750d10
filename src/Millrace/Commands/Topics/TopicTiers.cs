using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Admin.Settings;
using Millrace.Client;
using Millrace.Commands.Answers;
using Millrace.Core.Configs;

namespace Millrace.Commands.Topics;

/// <summary>The part of <c>millrace topic describe</c> that only a tiered topic has.</summary>
internal static class TopicTiers
{
    public static bool IsTiered(IReadOnlyList<ConfigValue>? settings) =>
        bool.TryParse(settings?.FirstOrDefault(it => it.Name == TopicConfigs.RemoteStorageEnable)?.Value, out var isOn)
        && isOn;

    /// <summary>A row for each partition whose leader reports its tiers; null if the brokers cannot be asked.</summary>
    public static async Task<JsonNode?> DescribeAsync(ClusterRun run, string topic)
    {
        try
        {
            return JsonSerializer.SerializeToNode(
                from directory in await run.Cluster.LogDirectoriesAsync(run.Cancelled)
                from replica in directory.Replicas
                where replica.Partition.Topic == topic && replica.Remote is not null
                let remote = replica.Remote!
                let isKnown = remote.EndOffset >= 0 // the leader has read the store
                orderby replica.Partition.Partition
                select new
                {
                    replica.Partition.Partition,
                    LocalStart = remote.LocalStartOffset,
                    LocalBytes = replica.Bytes,
                    RemoteEnd = isKnown ? remote.EndOffset : (long?)null,
                    RemoteBytes = isKnown ? remote.Bytes : (long?)null,
                    remote.LagBytes,
                    LagSeconds = (long)remote.Lag.TotalSeconds,
                },
                Answer.Json);
        }
        catch (ClusterException refused)
        {
            await Console.Error.WriteLineAsync($"The local and remote sizes are not shown. {refused.Message}");
            return null;
        }
    }
}
