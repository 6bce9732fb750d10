using System.Globalization;
using Millrace.Admin.Settings;
using Millrace.Client;
using Millrace.Core.Configs;
using Millrace.Protocol;

namespace Millrace.Commands.Topics;

/// <summary>Says that the deletion of a tiered topic does not erase its records yet.</summary>
internal static class KeptRecords
{
    private static readonly string Setting = TieringConfigs.DeletedRetentionMs;

    /// <summary>Call it before the deletion. Returns null if no records are known to stay.</summary>
    public static async Task<string?> NoticeAsync(ClusterRun run, string topic)
    {
        if (!TopicTiers.IsTiered(await SettingsAsync(run, new(ConfigResourceType.Topic, topic))))
            return null;
        var broker = (await run.Cluster.Router.MetadataAsync([], run.Cancelled)).Brokers[0].NodeId;
        var settings = await SettingsAsync(run, new(ConfigResourceType.Broker, $"{broker}"));
        var text = settings?.FirstOrDefault(it => it.Name == Setting)?.Value;
        var time = settings is null ? $"{Setting}, by default a day"
            : long.TryParse(text, CultureInfo.InvariantCulture, out var ms) && ms > 0 ? Duration(ms)
            : null;
        return time is null ? null
            : $"Remote storage keeps the uploaded records of {topic} for {time}, for 'millrace restore --topic'. To "
                + $"erase all deleted topics at once, run 'millrace config set broker {Setting}=0'.";
    }

    private static string Duration(long ms) => ms >= TimeSpan.MillisecondsPerHour
        ? $"{(double)ms / TimeSpan.MillisecondsPerHour:0.#} h"
        : $"{(double)ms / TimeSpan.MillisecondsPerSecond:0.###} s";

    /// <summary>Null if they cannot be read. A deletion needs no right to read settings.</summary>
    private static async Task<IReadOnlyList<ConfigValue>?> SettingsAsync(ClusterRun run, ConfigResource resource)
    {
        try
        {
            return await run.Cluster.Configs.DescribeAsync(resource, run.Cancelled);
        }
        catch (ClusterException failed) when (failed.Code == ErrorCode.UnknownTopicOrPartition || !failed.IsRetriable)
        {
            return null;
        }
    }
}
