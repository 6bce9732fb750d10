using Millrace.Base.Config;
using Millrace.Broker.Io.Disk;
using Millrace.Core.Configs;

namespace Millrace.Configuration;

/// <summary>Sorts a server's settings into those that apply, those without effect, and those that are refused.
/// </summary>
internal sealed class GivenSettings
{
    private const string DataKey = "log.dirs";

    private readonly Dictionary<string, GivenValue> _resolved = [];
    private readonly SettingsReport _report;

    /// <param name="given">The values, lowest precedence first.</param>
    /// <param name="report">Receives the problems and warnings.</param>
    public GivenSettings(IReadOnlyList<GivenValue> given, SettingsReport report)
    {
        _report = report;
        Chosen = SettingsPrecedence.Choose(given, report);
        foreach (var (key, value) in Chosen)
        {
            if (!key.StartsWith(ServerConnectors.Prefix, StringComparison.Ordinal) && value.Resolve(report) is { } text)
                _resolved[key] = value with { Text = KafkaSpellings.Normalise(key, text.Trim()) };
        }

        var isEarlierDirectory = KeepEarlierDataDirectory(given);
        if (!Chosen.ContainsKey(Compatibility.Setting) && RememberedDefaults.Read(DataDirectory, report) is { } kept)
            Chosen[kept.Key] = _resolved[kept.Key] = kept;
        var nodeId = int.TryParse(_resolved.GetValueOrDefault("node.id")?.Text, out var id) ? id : 1;
        IsCluster = new QuorumSettings(_resolved, report).IsCluster(nodeId, DataDirectory);
        foreach (var value in _resolved.Values.ToList())
        {
            if (isEarlierDirectory && value.Key == DataKey)
                Applied[DataKey] = value.Text;
            else
                Sort(Unquoted(value));
        }

        new KafkaContradictions(_resolved, report).Check();
        CheckClusterId();
    }

    /// <summary>Whether the node is a member of a cluster.</summary>
    public bool IsCluster { get; }

    /// <summary>Each setting once, as it was written.</summary>
    public Dictionary<string, GivenValue> Chosen { get; }

    /// <summary>The chosen settings with references resolved, without the connectors' properties.</summary>
    public IReadOnlyDictionary<string, GivenValue> Resolved => _resolved;

    /// <summary>The valid values of Millrace's settings.</summary>
    public Dictionary<string, string> Applied { get; } = [];

    /// <summary>The values of the settings that only Kafka has.</summary>
    public Dictionary<string, string> WithoutEffect { get; } = [];

    /// <summary>The directory with the metadata.</summary>
    private string DataDirectory => DataDirectories.MetadataPath(
        _resolved.GetValueOrDefault(DataKey)?.Text ?? DefaultDirectory,
        _resolved.GetValueOrDefault(LogDirConfigs.Metadata)?.Text);

    private static string DefaultDirectory => BrokerConfigs.Find(DataKey)!.Default!;

    private bool IsSecured => _resolved.GetValueOrDefault("authorizer.class.name") is { Text.Length: > 0 }
        || _resolved.GetValueOrDefault("listeners")?.Text.Contains("SSL", StringComparison.OrdinalIgnoreCase) == true;

    private static bool IsSecurityClass(string key) =>
        key.EndsWith("principal.builder.class", StringComparison.Ordinal)
        || key.EndsWith("ssl.engine.factory.class", StringComparison.Ordinal);

    private void Sort(GivenValue value)
    {
        var (key, text) = (value.Key, value.Text);
        if (KafkaSpellings.WhyIgnored(key, text, IsCluster) is { } reason)
        {
            _report.Warn(value, $"no effect, {reason}");
        }
        else if (!IsCluster && QuorumSettings.IsOnlyForClusters(key))
        {
            WithoutEffect[key] = text;
        }
        else if (BrokerConfigs.Find(key) is { } config)
        {
            if (config.WhatIsWrong(text) is { } problem)
                _report.Refuse(Chosen[key], problem);
            else
                Applied[key] = text;
        }
        else if (!KafkaOnlySettings.Knows(key))
        {
            // The key may be a misspelt name of a password, so only the value of a near miss is shown.
            var shown = NearestName.Of(key, ServerSettings.Names, changes: 2) is null ? "" : $"={Chosen[key].Shown}";
            _report.Problems.Add($"{value.Origin}: {key}{shown}: {BrokerSettings.WhatIsWrong(key, text)}");
        }
        else if (KafkaOnlySettings.WhyRefused(key, text) is { } refusal)
        {
            // These classes are harmless on an open server, where release 0.1.0 accepted them.
            if (IsSecurityClass(key) && !IsSecured)
                _report.Warn(value, "no effect, Java plugins are not supported");
            else
                _report.Refuse(Chosen[key], refusal);
        }
        else
        {
            WithoutEffect[key] = text;
        }
    }

    /// <summary>Refuses quotation marks where they change what the server does, and continues without them.</summary>
    private GivenValue Unquoted(GivenValue value)
    {
        if (!value.IsQuoted)
            return value;
        var isIgnored = BrokerConfigs.Find(value.Key) is null
            ? KafkaOnlySettings.WhyIgnored(value.Key) is not null
            : !IsCluster && value.Key != QuorumConfigs.Roles && QuorumSettings.IsOnlyForClusters(value.Key);
        if (value.IsSecret || (isIgnored && !value.Key.Contains("listener", StringComparison.Ordinal)))
        {
            _report.WarnOfQuotes(value);
            return value;
        }

        _report.Refuse(Chosen[value.Key], "the quotation marks would be part of the value; remove them");
        return _resolved[value.Key] = value with { Text = value.Text[1..^1] };
    }

    private bool KeepEarlierDataDirectory(IReadOnlyList<GivenValue> given)
    {
        if (_resolved.GetValueOrDefault(DataKey) is not { } value)
            return false;
        var named = value.IsQuoted ? value.Text[1..^1] : value.Text;
        if (SettingsPrecedence.EarlierDataDirectory(given, named, DefaultDirectory) is not { } kept)
            return false;
        _report.Warn(value, $"'{named}' holds no data, so the server uses '{kept}', where Millrace 0.1.0 stored the "
            + $"data for these settings. Stop the server and move that directory to '{named}'");
        Chosen[DataKey] = _resolved[DataKey] = value with { Text = kept };
        return true;
    }

    /// <summary>A data directory keeps its cluster id: clients and connectors' positions depend on it.</summary>
    private void CheckClusterId()
    {
        var file = Path.Combine(DataDirectory, "meta.properties");
        if (Applied.GetValueOrDefault("cluster.id") is not { Length: > 0 } id || !File.Exists(file))
            return;
        try
        {
            var meta = JavaProperties.Parse(SettingsText.Decode(File.ReadAllBytes(file)));
            if (meta.GetValueOrDefault("cluster.id", id) is var stored && stored != id)
                _report.Warn(_resolved["cluster.id"], $"no effect, {file} has the cluster id {stored} already");
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            // The start reports a data directory that cannot be read.
        }
    }
}
