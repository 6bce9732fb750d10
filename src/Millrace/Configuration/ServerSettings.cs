using System.Net;
using Millrace.Broker;
using Millrace.Connect.Config;
using Millrace.Core.Configs;

namespace Millrace.Configuration;

/// <summary>How a server is set up: what was given, checked, over the defaults. Immutable.</summary>
internal sealed class ServerSettings
{
    private const string Connector = "connectors.";

    /// <summary>Other names of Kafka's for the same.</summary>
    private static readonly Dictionary<string, string> Synonyms = new()
    {
        ["broker.id"] = "node.id", ["log.dir"] = "log.dirs",
    };

    private readonly Dictionary<string, GivenValue> _given = [];
    private readonly List<string> _problems = [];
    private readonly List<string> _ignored = [];

    private ServerSettings(IEnumerable<GivenValue> given, IEnumerable<string> connectorFiles)
    {
        foreach (var value in given)
        {
            var key = Synonyms.GetValueOrDefault(value.Key, value.Key);
            _given[key] = value with { Key = key };
        }

        Broker = OfBroker();
        Kafka = Address("listeners");
        Http = Address("http.listeners");
        CheckPlaces();
        Connectors = [.. OfConnectors(), .. connectorFiles.Select(LoadConnector).OfType<ConnectorConfig>()];
        if (Connectors.GroupBy(connector => connector.Name).FirstOrDefault(same => same.Count() > 1) is { } twice)
            _problems.Add($"Two connectors are named {twice.Key}: give each a name and a slot.name of its own.");
    }

    /// <summary>Names of the settings that do something, for whoever misspelt one.</summary>
    public static IEnumerable<string> Names => BrokerConfigs.All.Select(config => config.Name);

    public BrokerSettings Broker { get; }

    public IPEndPoint Kafka { get; }

    public IPEndPoint Http { get; }

    public IReadOnlyList<ConnectorConfig> Connectors { get; }

    /// <summary>What was given, each setting once.</summary>
    public IReadOnlyCollection<GivenValue> Given => _given.Values;

    /// <summary>What was given and does nothing: a line for each reason.</summary>
    public IEnumerable<string> Notices => _ignored.GroupBy(key => KafkaOnlySettings.WhyIgnored(key)!)
        .Select(keys => $"{string.Join(", ", keys.Order(StringComparer.Ordinal))}: no effect, {keys.Key}")
        .Concat(EnvironmentSettings.Unknown(Environment.GetEnvironmentVariables()));

    /// <param name="given">What was given; what comes later goes before the same key earlier.</param>
    /// <param name="connectorFiles">Files of a connector's properties.</param>
    /// <exception cref="UsageException">It can't be used: every problem that was found.</exception>
    public static ServerSettings Of(IEnumerable<GivenValue> given, IEnumerable<string> connectorFiles)
    {
        var settings = new ServerSettings(given, connectorFiles);
        return settings._problems.Count == 0
            ? settings
            : throw new UsageException(string.Join('\n', settings._problems));
    }

    /// <summary>Whether the name may be given, if only to be ignored or refused.</summary>
    public static bool IsKnown(string key) =>
        BrokerConfigs.Find(key) is not null || Synonyms.ContainsKey(key) || KafkaOnlySettings.Knows(key)
        || key.StartsWith(Connector, StringComparison.Ordinal);

    private BrokerSettings OfBroker()
    {
        var values = new Dictionary<string, string>();
        foreach (var (key, value) in _given)
        {
            if (key.StartsWith(Connector, StringComparison.Ordinal) || Resolve(value) is not { } text)
                continue;
            var isOurs = BrokerConfigs.Find(key) is not null || !KafkaOnlySettings.Knows(key);
            var problem = isOurs ? BrokerSettings.WhatIsWrong(key, text) : KafkaOnlySettings.WhyRefused(key, text);
            if (problem is not null)
                Add(value, problem);
            else if (isOurs)
                values[key] = text;
            else if (KafkaOnlySettings.WhyIgnored(key) is not null)
                _ignored.Add(key);
        }

        try
        {
            ChooseListener(values);
            var settings = new BrokerSettings(values);
            _ = Node.AdvertisedAddress(settings);
            return settings;
        }
        catch (InvalidConfigException wrong)
        {
            _problems.Add($"{Origin(wrong.Key)}{wrong.Message}");
            return new BrokerSettings([]);
        }
    }

    /// <summary>Kafka's lists of listeners become the one address that clients connect to, and are told.</summary>
    private void ChooseListener(Dictionary<string, string> values)
    {
        string Text(string key) => _given.TryGetValue(key, out var given) ? given.Text : "";

        var isGiven = values.TryGetValue("listeners", out var listeners);
        var chosen = KafkaListener.OfClients(
            isGiven ? listeners! : BrokerConfigs.Find("listeners")!.Default!,
            Text("controller.listener.names"), Text("listener.security.protocol.map"));
        if (isGiven)
            values["listeners"] = chosen.Address;
        if (values.TryGetValue("advertised.listeners", out var advertised) && advertised.Length > 0)
            values["advertised.listeners"] = chosen.Advertised(advertised);
    }

    private IPEndPoint Address(string key)
    {
        var text = Broker.Text(key);
        if (ListenAddress.Parse(text, out var problem) is { } address)
            return address;
        Add(_given[key], problem);
        return new IPEndPoint(IPAddress.Loopback, 0);
    }

    /// <summary>What is well written, and yet no server can work with.</summary>
    private void CheckPlaces()
    {
        static bool IsEvery(IPAddress address) => address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);

        if (IPAddress.TryParse(Node.AdvertisedAddress(Broker).Host, out var advertised) && IsEvery(advertised))
            Add(_given["advertised.listeners"], "no client can come to that: name this machine, or leave it out");
        if (Http.Port != 0 && Http.Port == Kafka.Port && Http.AddressFamily == Kafka.AddressFamily
            && (Http.Equals(Kafka) || IsEvery(Http.Address) || IsEvery(Kafka.Address)))
            Add(_given.GetValueOrDefault("http.listeners") ?? _given["listeners"],
                "each of listeners and http.listeners needs a port of its own");
        if (Broker.Text("log.dirs") is var data && File.Exists(data))
            _problems.Add($"{_given.GetValueOrDefault("log.dirs")?.Origin ?? "log.dirs"} {data} is a file: "
                + "give the name of a directory.");
    }

    private IEnumerable<ConnectorConfig> OfConnectors()
    {
        var connectors = _given.Values.Where(value => value.Key.StartsWith(Connector, StringComparison.Ordinal))
            .GroupBy(value => value.Key[Connector.Length..].Split('.')[0]);
        foreach (var connector in connectors)
        {
            var prefix = $"{Connector}{connector.Key}.";
            var properties = new Dictionary<string, string> { ["name"] = connector.Key };
            foreach (var value in connector.Where(value => value.Key.Length > prefix.Length))
                properties[value.Key[prefix.Length..]] = Resolve(value) ?? "";
            if (Check(() => ConnectorConfig.Of(properties), key => $"{Origin(prefix + key)}{prefix}") is { } config)
                yield return config;
        }
    }

    private ConnectorConfig? LoadConnector(string path) =>
        Check(() => ConnectorConfig.Load(path), _ => $"--connector {path}: ");

    private ConnectorConfig? Check(Func<ConnectorConfig> read, Func<string, string> where)
    {
        try
        {
            return read();
        }
        catch (ConfigException wrong)
        {
            _problems.Add($"{where(wrong.Key)}{wrong.Message}");
            return null;
        }
    }

    /// <summary>The text with its references in place; null, and a problem, where one leads nowhere.</summary>
    private string? Resolve(GivenValue value)
    {
        try
        {
            return ConfigReferences.Resolve(value.Key, value.Text);
        }
        catch (ConfigException missing)
        {
            _problems.Add($"{value.Origin}: {missing.Message}");
            return null;
        }
    }

    private void Add(GivenValue value, string problem) =>
        _problems.Add($"{value.Origin}: {value.Key}={value.Shown}: {problem}");

    private string Origin(string key) => _given.TryGetValue(key, out var given) ? $"{given.Origin}: " : "";
}
