using Millrace.Base.Config;
using Millrace.Core.Configs;
using Millrace.Protocol;

namespace Millrace.Core.Controller;

/// <summary>Validates a topic's settings for remote storage as Kafka does (KIP-950), but allows compaction.</summary>
internal static class TieringRules
{
    /// <summary>The value of a local retention setting that means the total retention.</summary>
    public const long LikeTotal = -2;

    private const long Unlimited = -1;

    /// <param name="before">Null for a new topic.</param>
    public static ApiError? Problem(string topic, SettingValues? before, SettingValues after, BrokerSettings settings)
    {
        var reason = after[TopicConfigs.RemoteStorageEnable] ? WhyNotTiered(topic, after, settings)
            : before?[TopicConfigs.RemoteStorageEnable] == true && !after[TopicConfigs.RemoteLogDeleteOnDisable]
                ? "Turning remote.storage.enable off deletes the records in remote storage, so it needs "
                    + "remote.log.delete.on.disable=true. To keep them and stop uploading, leave it on and set "
                    + "remote.log.copy.disable=true."
            : null;
        return reason is null ? null : new ApiError(ErrorCode.InvalidConfig, reason);
    }

    private static string? WhyNotTiered(string topic, SettingValues configs, BrokerSettings settings)
    {
        if (!settings[TieringConfigs.SystemEnable])
        {
            return $"remote.storage.enable=true needs remote storage, and node {settings.NodeId} has none. Set "
                + "remote.log.storage.system.enable=true and remote.log.storage.url on every node.";
        }

        if (TopicName.IsInternal(topic))
            return $"{topic} cannot use remote storage, because its coordinators must load without the store.";
        if (configs[TopicConfigs.RemoteLogCopyDisable] && configs[TopicConfigs.CleanupPolicy].Contains("compact"))
            return "remote.log.copy.disable=true would stop compaction, which a tiered topic does in remote storage.";
        return RetentionProblem(configs, TopicConfigs.LocalRetentionBytes, TopicConfigs.RetentionBytes)
            ?? RetentionProblem(configs, TopicConfigs.LocalRetentionMs, TopicConfigs.RetentionMs);
    }

    private static string? RetentionProblem(SettingValues configs, LongSetting localSetting, LongSetting totalSetting)
    {
        var (local, total) = (configs[localSetting], configs[totalSetting]);
        if (local == LikeTotal || local == total)
            return null;
        if (total > Unlimited && (local == Unlimited || local > total))
            return $"{localSetting}={local} must not keep more than {totalSetting}={total}.";
        return configs[TopicConfigs.RemoteLogCopyDisable]
            ? $"With remote.log.copy.disable=true new records stay local, so set {localSetting} to -2 or to the value "
                + $"of {totalSetting}."
            : null;
    }
}
