using System.Collections.Immutable;
using Millrace.Base.Config;
using Millrace.Core.Configs;

namespace Millrace.Core.Controller;

/// <summary>A config with its effective value and that value's source.</summary>
internal readonly record struct EffectiveConfig(ConfigDefinition Definition, string? Value, ConfigSource Source);

/// <summary>
/// Resolves a topic's configs. In order of precedence: the topic's own, this broker's dynamic config, the cluster-wide
/// dynamic default, the broker's static config, the built-in default.
/// </summary>
internal static class EffectiveConfigs
{
    private static readonly ConfigDefinition[] NotInKafka =
    [
        TopicConfigs.EncryptionEnable, TopicConfigs.CopySourceTopics, TopicConfigs.ValidatesKeys,
        TopicConfigs.KeyStrategy, TopicConfigs.ValidatesValues, TopicConfigs.ValueStrategy,
    ];

    /// <summary>Configs that Kafka lacks are listed only where set, so that other topics look as in Kafka.</summary>
    public static List<EffectiveConfig> Describe(
        BrokerSettings settings, ConfigsImage cluster, ImmutableSortedDictionary<string, string> own) =>
        [.. TopicConfigs.All.Select(config => Of(config, settings, cluster, own))
            .Where(it => it.Source != ConfigSource.Default || !NotInKafka.Contains(it.Definition))];

    public static EffectiveConfig Of(
        ConfigDefinition config, BrokerSettings settings, ConfigsImage cluster,
        ImmutableSortedDictionary<string, string> own)
    {
        if (own.TryGetValue(config.Name, out var text))
            return new EffectiveConfig(config, text, ConfigSource.DynamicTopic);
        foreach (var (value, source) in Dynamic(config, settings, cluster))
            return new EffectiveConfig(config, value, source);
        var given = settings.TopicDefault(config, out var from);
        return new EffectiveConfig(config, given, from);
    }

    /// <summary>The value of a broker's setting that can change while it runs; null if it has none.</summary>
    public static string? OfBroker(string name, BrokerSettings settings, ConfigsImage cluster) =>
        cluster.OfBroker(settings.NodeId).GetValueOrDefault(name) ?? cluster.OfAllBrokers.GetValueOrDefault(name)
        ?? settings.Find(name, out _);

    /// <summary>The dynamic broker values of a topic config: this broker's, then the cluster-wide default.</summary>
    public static IEnumerable<(string Value, ConfigSource Source)> Dynamic(
        ConfigDefinition config, BrokerSettings settings, ConfigsImage cluster)
    {
        if (config.BrokerSynonym is not { } synonym)
            yield break;
        if (cluster.OfBroker(settings.NodeId).TryGetValue(synonym, out var value) && config.WhatIsWrong(value) is null)
            yield return (value, ConfigSource.DynamicBroker);
        if (cluster.OfAllBrokers.TryGetValue(synonym, out value) && config.WhatIsWrong(value) is null)
            yield return (value, ConfigSource.DynamicDefaultBroker);
    }
}

/// <summary>The effective configs of one topic or group.</summary>
/// <param name="own">The configs that are set on it.</param>
internal sealed class EffectiveValues(
    BrokerSettings settings, ConfigsImage cluster, ImmutableSortedDictionary<string, string> own) : SettingValues
{
    public override string TextOf(ConfigDefinition setting) =>
        EffectiveConfigs.Of(setting, settings, cluster, own).Value!;
}
