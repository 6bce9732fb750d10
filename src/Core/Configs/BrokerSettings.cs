using Millrace.Base.Config;
using Millrace.Core.Model;
using Millrace.Protocol.Encryption;
using Millrace.Protocol.Sasl;

namespace Millrace.Core.Configs;

/// <summary>An invalid setting. The message names it and says what to do.</summary>
public sealed class InvalidConfigException(string key, string? value, string remedy)
    : Exception($"{key}={value}: {remedy}")
{
    public string Key { get; } = key;
}

/// <summary>The broker's static settings: the values given at startup, over the defaults. Immutable.</summary>
public sealed class BrokerSettings : SettingValues
{
    private readonly Dictionary<string, string> _given = [];

    /// <exception cref="InvalidConfigException">A key is unknown, a value is not legal, or two contradict each
    /// other.</exception>
    public BrokerSettings(IEnumerable<KeyValuePair<string, string>> given)
    {
        foreach (var (key, value) in given)
        {
            if (WhatIsWrong(key, value) is { } problem)
                throw new InvalidConfigException(key, value, problem);
            _given[key] = value;
        }

        Compatibility = Compatibility.Find(_given.GetValueOrDefault(Compatibility.Setting, ""))
            ?? Compatibility.Current;
        IsPortable = this[BrokerConfigs.IoBackend] == "portable";
        GroupConfigs.Check(this);
    }

    internal Compatibility Compatibility { get; }

    /// <summary>Whether the node has the portable back end. Outside Linux, the host sets this at its start.</summary>
    internal bool IsPortable { get; set; }

    /// <summary>Validates a setting. Returns the error message, or null if the value is valid.</summary>
    public static string? WhatIsWrong(string key, string value)
    {
        if (BrokerConfigs.Find(key) is { } config)
            return config.WhatIsWrong(value);
        if (TopicConfigs.Find(key)?.BrokerSynonym is { } synonym)
            return $"no such setting for a broker; it is a topic setting, use {synonym}";
        var nearest = NearestName.Of(
            key, BrokerConfigs.All.Concat(KafkaConfigs.All).Select(each => each.Name), changes: key.Length / 3);
        return nearest is null ? "no such setting" : $"no such setting. Did you mean {nearest}?";
    }

    /// <summary>The given settings that only Kafka has. DescribeConfigs returns them.</summary>
    internal IReadOnlyDictionary<string, string> WithoutEffect { get; init; } = new Dictionary<string, string>();

    /// <summary>Null if the host knows no format. An erasure then turns delete events into tombstones.</summary>
    internal IDeleteFormat? DeleteFormat { get; init; }

    /// <summary>The sections of the JAAS file. The host reads it and sets this before it starts the broker.</summary>
    internal Dictionary<string, List<JaasEntry>> JaasFile { get; set; } = [];

    /// <summary>The settings that were given.</summary>
    internal IReadOnlyDictionary<string, string> Given => _given;

    /// <summary>The keys that the settings name, read before the node starts; null if there are none.</summary>
    internal MasterKeys? MasterKeys { get; set; }

    /// <summary>Gives <see cref="SecurityConfigs.Listeners"/>; null for a broker that is part of no server.</summary>
    internal Func<string>? Ports { get; set; }

    internal int NodeId => this[BrokerConfigs.NodeId];

    internal ListenerConfig OfListener(string name) => new(name, _given);

    public override string TextOf(ConfigDefinition setting) => Text(setting.Name);

    /// <summary>The value of a setting whose name is only known at run time.</summary>
    internal string Text(string key) => Find(key, out _)
        ?? throw new KeyNotFoundException($"{key} has no value and no default.");

    /// <summary>Returns the effective value and its source; null if the setting has no value and no default.</summary>
    internal string? Find(string key, out ConfigSource source)
    {
        if (_given.TryGetValue(key, out var text))
        {
            source = ConfigSource.StaticBroker;
            return text;
        }

        source = ConfigSource.Default;
        return Compatibility.SettingDefaults.GetValueOrDefault(key) ?? BrokerConfigs.Find(key)?.Default;
    }

    /// <summary>Returns the default of a topic setting: the broker synonym if set, else the built-in default.</summary>
    internal string TopicDefault(ConfigDefinition topic, out ConfigSource source)
    {
        source = ConfigSource.StaticBroker;
        if (topic.BrokerSynonym is { } synonym && _given.TryGetValue(synonym, out var text))
            return text;
        foreach (var (coarser, unitMs) in InOtherUnits(topic.Name))
        {
            if (_given.TryGetValue(coarser, out text))
                return long.Parse(text) < 0 ? "-1" : (long.Parse(text) * unitMs).ToString();
        }

        source = ConfigSource.Default;
        return topic.Default!;
    }

    internal static (string Name, long UnitMs)[] InOtherUnits(string topicConfig) => topicConfig switch
    {
        "retention.ms" => [(BrokerConfigs.LogRetentionMinutes, 60_000), (BrokerConfigs.LogRetentionHours, 3_600_000)],
        "segment.ms" => [(BrokerConfigs.LogRollHours, 3_600_000)],
        "segment.jitter.ms" => [(BrokerConfigs.LogRollJitterHours, 3_600_000)],
        _ => [],
    };
}
