using System.Collections.Immutable;
using Millrace.Base.Config;
using Millrace.Core.Configs;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using OwnConfigs = System.Collections.Immutable.ImmutableSortedDictionary<string, string>;

namespace Millrace.Core.Controller;

/// <summary>Validates a topic's settings for remote storage as Kafka does (KIP-950), but allows compaction.</summary>
internal sealed class TieringRules(BrokerSettings settings, ConfigsImage cluster)
{
    /// <summary>The value of a local retention setting that means the total retention.</summary>
    public const long LikeTotal = -2;

    private const long Unlimited = -1;

    public bool TiersNewTopics => IsOn(EffectiveConfigs.OfBroker(TieringConfigs.TiersNewTopics, settings, cluster));

    /// <summary>
    /// The configs that a new topic is stored with. They include the default for tiering, because a node that starts
    /// without that default must not take the topic's history for deleted.
    /// </summary>
    public OwnConfigs ConfigsOf(CreateTopicsRequest.CreatableTopic topic)
    {
        var own = topic.Configs.GroupBy(config => config.Name)
            .ToImmutableSortedDictionary(group => group.Key, group => group.Last().Value!);
        var getsDefault = TiersNewTopics && !own.ContainsKey(TopicConfigs.RemoteStorageEnable)
            && ServerTopics.NeedsTiering(topic.Name, settings[RegistryConfigs.Topic]);
        return getsDefault ? own.Add(TopicConfigs.RemoteStorageEnable, "true") : own;
    }

    /// <summary>Validates the dynamic configs of brokers.</summary>
    public ApiError? BrokerProblem(OwnConfigs after) =>
        IsOn(after.GetValueOrDefault(TieringConfigs.TiersNewTopics)) && !settings[TieringConfigs.SystemEnable]
            ? new ApiError(ErrorCode.InvalidConfig, NeedsStore(TieringConfigs.TiersNewTopics))
            : null;

    /// <param name="before">Empty for a new topic.</param>
    public ApiError? TopicProblem(string topic, OwnConfigs before, OwnConfigs after)
    {
        var wasTiered = InForce(before)[TopicConfigs.RemoteStorageEnable];
        var reason = InForce(after)[TopicConfigs.RemoteStorageEnable] ? WhyNotTiered(topic, after)
            : wasTiered && !InForce(after)[TopicConfigs.RemoteLogDeleteOnDisable]
                ? "Turning remote.storage.enable off deletes the records in remote storage, so it needs "
                    + "remote.log.delete.on.disable=true. To keep them and stop uploading, leave it on and set "
                    + "remote.log.copy.disable=true."
            : null;
        return reason is null ? null : new ApiError(ErrorCode.InvalidConfig, reason);
    }

    private static bool IsOn(string? value) => bool.TryParse(value, out var isOn) && isOn;

    private EffectiveValues InForce(OwnConfigs own) => new(settings, cluster, own);

    private string NeedsStore(string setting) =>
        $"{setting}=true needs remote storage, and node {settings.NodeId} has none. Set "
        + "remote.log.storage.system.enable=true and remote.log.storage.url on every node.";

    private string? WhyNotTiered(string topic, OwnConfigs own)
    {
        var configs = InForce(own);
        if (!settings[TieringConfigs.SystemEnable])
            return NeedsStore(TopicConfigs.RemoteStorageEnable);
        if (TopicName.IsInternal(topic))
            return $"{topic} cannot use remote storage, because its coordinators must load without the store.";
        if (configs[TopicConfigs.RemoteLogCopyDisable] && configs[TopicConfigs.CleanupPolicy].Contains("compact"))
            return "remote.log.copy.disable=true would stop compaction, which a tiered topic does in remote storage.";
        return RetentionProblem(own, TopicConfigs.LocalRetentionBytes, TopicConfigs.RetentionBytes)
            ?? RetentionProblem(own, TopicConfigs.LocalRetentionMs, TopicConfigs.RetentionMs);
    }

    private string? RetentionProblem(OwnConfigs own, LongSetting localSetting, LongSetting totalSetting)
    {
        var configs = InForce(own);
        var (local, total) = (configs[localSetting], configs[totalSetting]);
        if (local == LikeTotal || local == total)
            return null;

        // The server's defaults must not refuse a topic that only wants a short retention. The shorter one applies.
        var isServersChoice = TiersNewTopics && !own.ContainsKey(localSetting);
        if (!isServersChoice && total > Unlimited && (local == Unlimited || local > total))
            return $"{localSetting}={local} must not keep more than {totalSetting}={total}.";
        return configs[TopicConfigs.RemoteLogCopyDisable]
            ? $"With remote.log.copy.disable=true new records stay local, so set {localSetting} to -2 or to the value "
                + $"of {totalSetting}."
            : null;
    }
}
