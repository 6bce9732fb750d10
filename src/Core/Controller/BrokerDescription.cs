using System.Collections.Immutable;
using Millrace.Base.Config;
using Millrace.Core.Configs;
using Synonym = (string Name, string? Value, Millrace.Base.Config.ConfigSource Source);

namespace Millrace.Core.Controller;

/// <summary>One broker config in DescribeConfigs. Its synonyms are all its values, in order of precedence.</summary>
internal sealed record DescribedConfig(EffectiveConfig Config, bool IsReadOnly, IReadOnlyList<Synonym> Synonyms);

/// <summary>
/// Builds DescribeConfigs results for brokers: Millrace's settings, Kafka's other settings, and anything else that was
/// set. As in Kafka, an unknown setting is marked sensitive, because it may be a plugin's password.
/// </summary>
internal sealed class BrokerDescription(BrokerSettings settings, ConfigsImage cluster)
{
    private static readonly string[] AlwaysDescribed =
        [.. BrokerConfigs.All.Concat(KafkaConfigs.All).Select(config => config.Name)];

    private readonly ImmutableSortedDictionary<string, string> _ofThisBroker = cluster.OfBroker(settings.NodeId);

    /// <summary>The dynamic defaults of the cluster.</summary>
    public IEnumerable<DescribedConfig> OfAllBrokers(Func<string, bool> isWanted) =>
        cluster.OfAllBrokers.Where(held => isWanted(held.Key))
            .Select(held => Describe(held.Key, [(held.Key, held.Value, ConfigSource.DynamicDefaultBroker)]));

    public IEnumerable<DescribedConfig> OfThisBroker(Func<string, bool> isWanted) => AlwaysDescribed
        .Union(settings.Given.Keys).Union(settings.WithoutEffect.Keys)
        .Union(_ofThisBroker.Keys).Union(cluster.OfAllBrokers.Keys)
        .Where(isWanted).Order(StringComparer.Ordinal).Select(name => Describe(name, Synonyms(name)))
        .Concat(settings.Ports is { } ports && isWanted(SecurityConfigs.Listeners.Name)
            ? [new DescribedConfig(new(SecurityConfigs.Listeners, ports(), ConfigSource.Default), true, [])]
            : []);

    private static DescribedConfig Describe(string name, List<Synonym> synonyms)
    {
        var definition = Definition(name) ?? (KafkaConfigs.OfListener(name) is { } general
            ? general with { Name = name }
            : new ConfigDefinition(name, ConfigType.Unknown, null, ""));
        var (_, value, source) = synonyms.FirstOrDefault((name, null, ConfigSource.Default));
        var isDynamic = BrokerConfigs.Find(name) is null ? KafkaConfigs.IsDynamic(name) : BrokerConfigs.IsDynamic(name);
        return new DescribedConfig(new EffectiveConfig(definition, value, source), !isDynamic, synonyms);
    }

    private List<Synonym> Synonyms(string name)
    {
        List<Synonym> synonyms = [.. Values(name)];
        if (synonyms.Count == 0)
            return synonyms;
        if (KafkaConfigs.OfListener(name) is { } general)
            synonyms.AddRange(Values(general.Name));
        if (TopicConfigs.All.FirstOrDefault(topic => topic.BrokerSynonym == name) is { } ofTopic)
            synonyms.AddRange(BrokerSettings.InOtherUnits(ofTopic.Name).SelectMany(coarser => Values(coarser.Name)));
        return synonyms;
    }

    private IEnumerable<Synonym> Values(string name)
    {
        if (_ofThisBroker.TryGetValue(name, out var value))
            yield return (name, value, ConfigSource.DynamicBroker);
        if (cluster.OfAllBrokers.TryGetValue(name, out value))
            yield return (name, value, ConfigSource.DynamicDefaultBroker);
        var main = name switch { "broker.id" => "node.id", "log.dir" => "log.dirs", _ => name };
        value = settings.Find(main, out var source);
        if (source == ConfigSource.StaticBroker || settings.WithoutEffect.TryGetValue(name, out value))
            yield return (name, value, ConfigSource.StaticBroker);
        if (Definition(main)?.Default is { } byDefault)
            yield return (name, byDefault, ConfigSource.Default);
    }

    private static ConfigDefinition? Definition(string name) => BrokerConfigs.Find(name) ?? KafkaConfigs.Find(name);
}
