using System.Net;
using Millrace.Broker;
using Millrace.Connect.Config;
using Millrace.Core.Configs;

namespace Millrace.Configuration;

/// <summary>How a server is set up: what was given, checked, over the defaults. Immutable.</summary>
internal sealed class ServerSettings
{
    private readonly SettingsReport _report;
    private readonly GivenSettings _settings;
    private readonly Dictionary<string, GivenValue> _given;

    private ServerSettings(IEnumerable<GivenValue> given, IEnumerable<string> connectorFiles, SettingsReport report)
    {
        _report = report;
        _settings = new GivenSettings([.. given], report);
        _given = _settings.Chosen;
        Broker = OfBroker();
        Kafka = Address("listeners");
        Http = Address("http.listeners");
        CheckPlaces();
        Connectors = ServerConnectors.Read(_given.Values, connectorFiles, report);
    }

    /// <summary>Names of the settings that do something, for whoever misspelt one.</summary>
    public static IEnumerable<string> Names => BrokerConfigs.All.Select(config => config.Name);

    public BrokerSettings Broker { get; }

    public IPEndPoint Kafka { get; }

    public IPEndPoint Http { get; }

    public IReadOnlyList<ConnectorConfig> Connectors { get; }

    /// <summary>What was given, each setting once.</summary>
    public IReadOnlyCollection<GivenValue> Given => _given.Values;

    /// <summary>Warnings, and the settings without effect: a line for each reason.</summary>
    public IEnumerable<string> Notices => _report.Warnings.Distinct().Concat(
        from key in _settings.WithoutEffect.Keys.Order(StringComparer.Ordinal)
        group key by KafkaOnlySettings.WhyIgnored(key) into keys
        where keys.Key is not null
        select $"{string.Join(", ", keys)}: no effect, {keys.Key}");

    /// <param name="given">What was given; what comes later goes before the same key earlier.</param>
    /// <param name="connectorFiles">Files of a connector's properties.</param>
    /// <param name="report">What was found while <paramref name="given"/> was read.</param>
    /// <exception cref="UsageException">It can't be used: every problem that was found.</exception>
    public static ServerSettings Of(
        IEnumerable<GivenValue> given, IEnumerable<string> connectorFiles, SettingsReport? report = null)
    {
        var settings = new ServerSettings(given, connectorFiles, report ?? new SettingsReport());
        settings._report.ThrowIfRefused();
        return settings;
    }

    /// <summary>Whether the name may be given, if only to be ignored or refused.</summary>
    public static bool IsKnown(string key) =>
        BrokerConfigs.Find(key) is not null || key is "broker.id" or "log.dir" || KafkaOnlySettings.Knows(key)
        || key.StartsWith(ServerConnectors.Prefix, StringComparison.Ordinal);

    private BrokerSettings OfBroker()
    {
        var values = _settings.Applied;
        try
        {
            ChooseListener(values);
            var settings = new BrokerSettings(values) { WithoutEffect = _settings.WithoutEffect };
            _ = Node.AdvertisedAddress(settings);
            return settings;
        }
        catch (InvalidConfigException wrong)
        {
            _report.Problems.Add($"{Origin(wrong.Key)}{wrong.Message}");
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
            _report.Problems.Add($"{_given.GetValueOrDefault("log.dirs")?.Origin ?? "log.dirs"} {data} is a file: "
                + "give the name of a directory.");
    }

    private void Add(GivenValue value, string problem) => _report.Refuse(value, problem);

    private string Origin(string key) => _given.TryGetValue(key, out var given) ? $"{given.Origin}: " : "";
}
