using System.Net;
using Millrace.Base.Config;
using Millrace.Broker;
using Millrace.Broker.Cluster;
using Millrace.Broker.Io.Disk;
using Millrace.Connect.Config;
using Millrace.Core.Configs;
using Millrace.Tiering;
using Millrace.Web.Access;
using Millrace.Web.Sql;
using Millrace.Web.Subjects;

namespace Millrace.Configuration;

/// <summary>A server's validated configuration: the given values over the defaults. Immutable.</summary>
internal sealed class ServerSettings
{
    private readonly SettingsReport _report;
    private readonly GivenSettings _settings;
    private readonly Dictionary<string, GivenValue> _given;

    private ServerSettings(IEnumerable<GivenValue> given, IEnumerable<string> connectorFiles, SettingsReport report)
    {
        _report = report;
        _settings = new GivenSettings(given.ToList().WithProviders(), report);
        _given = _settings.Chosen;
        Broker = OfBroker();
        CheckBackend();
        Http = Address("http.listeners");
        var cluster = _settings.IsCluster ? new QuorumSettings(_settings.Resolved, report).Read(Broker) : null;
        if (_settings.IsCluster && cluster is null)
            report.ThrowIfRefused(); // the listeners cannot be judged without the voters
        (Listeners, Cluster) = ListenerSettings.Read(_settings.Resolved, Http, cluster, report);
        if (report.Problems.Count == 0)
            CertificateSettings.Check(Broker, Listeners, Cluster, _settings.Resolved, report);
        LoginSettings.Read(Broker, Listeners, Cluster, _settings.Resolved, report);
        HttpPort = new HttpPortSettings(Broker, _given, report).Read(Http, Listeners, Cluster);
        Registry = new RegistryPortSettings(Broker, _given, report).Read();
        SqlPort = SqlPortReader.Read(Broker, Listeners, HttpPort, _given, report);
        MqttPort = MqttPortSettings.Read(Broker, Listeners, HttpPort, _given, report);
        Remote = RemoteStoreSettings.Read(Broker, _given, report);
        CheckAllowedHosts();
        CheckProfile();
        CheckDataDirectory();
        CheckOverlaps();
        CheckReplicationFactor();
        CheckProviders();
        Connectors = ServerConnectors.Read(_given.Values, connectorFiles, report);
    }

    /// <summary>The names of the implemented settings, used to suggest corrections.</summary>
    public static IEnumerable<string> Names => BrokerConfigs.All.Select(config => config.Name);

    public BrokerSettings Broker { get; }

    public IReadOnlyList<BrokerListener> Listeners { get; }

    /// <summary>Null for a single node.</summary>
    public ClusterSettings? Cluster { get; }

    /// <summary>The address of the first listener.</summary>
    public IPEndPoint Kafka => Listeners.Count > 0 ? Listeners[0].Address : Cluster!.ControllerListener!;

    public IPEndPoint Http { get; }

    public HttpSettings HttpPort { get; }

    public RegistrySettings Registry { get; }

    /// <summary>Null if the server has no SQL port.</summary>
    public SqlPortSettings? SqlPort { get; }

    /// <summary>Null if the server has no MQTT port.</summary>
    public MqttPortSettings? MqttPort { get; }

    /// <summary>Null if the server has no tiered storage.</summary>
    public RemoteLocation? Remote { get; }

    public IReadOnlyList<ConnectorConfig> Connectors { get; }

    /// <summary>The given values, one per setting.</summary>
    public IReadOnlyCollection<GivenValue> Given => _given.Values;

    /// <summary>Warnings, and the settings without effect: a line for each reason.</summary>
    public IEnumerable<string> Notices => _report.Warnings.Distinct().Concat(
        from key in _settings.WithoutEffect.Keys.Order(StringComparer.Ordinal)
        where !ConfigProviders.Uses(key) && key != QuorumConfigs.Roles
        group key by QuorumSettings.IsOnlyForClusters(key) ? "there is one node" : KafkaOnlySettings.WhyIgnored(key)
        into keys
        where keys.Key is not null
        select $"{string.Join(", ", keys)}: no effect, {keys.Key}").Concat(
        from key in Broker.Given.Keys.Order(StringComparer.Ordinal)
        group key by AuthorizationConfigs.WhyUnused(key, Broker) into keys
        where keys.Key is not null
        select $"{string.Join(", ", keys)}: no effect, {keys.Key}");

    /// <param name="given">The given values; a later one overrides an earlier one with the same key.</param>
    /// <param name="connectorFiles">Files of a connector's properties.</param>
    /// <param name="report">The problems and warnings from reading <paramref name="given"/>.</param>
    /// <exception cref="UsageException">The settings are invalid; the message lists every problem.</exception>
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
        try
        {
            return new BrokerSettings(_settings.Applied)
            {
                WithoutEffect = _settings.WithoutEffect,
                DeleteFormat = new DebeziumDeletes(),
            };
        }
        catch (InvalidConfigException wrong)
        {
            _report.Problems.Add($"{Origin(wrong.Key)}{wrong.Message}");
            return new BrokerSettings([]);
        }
    }

    private IPEndPoint Address(string key)
    {
        var text = Broker.Text(key).Split("://", 2) is [var scheme, var rest]
            && scheme.ToUpperInvariant() is "HTTP" or "HTTPS" ? rest.TrimEnd('/') : Broker.Text(key);
        if (ListenAddress.Parse(text, out var problem) is { } address)
            return address;
        Add(_given[key], problem);
        return new IPEndPoint(IPAddress.Loopback, 0);
    }

    private void CheckBackend()
    {
        Broker.IsPortable |= !OperatingSystem.IsLinux();
        if (!Broker.IsPortable)
            return;
        if (_settings.IsCluster)
        {
            _report.Problems.Add(OperatingSystem.IsLinux()
                ? $"{Origin(BrokerConfigs.IoBackend.Name)}io.backend=portable runs only a single node, and these "
                    + "settings describe a cluster. Remove io.backend."
                : "A cluster needs Linux, and these settings describe one. For a single node, remove "
                    + "controller.quorum.voters and the other settings of the quorum.");
            _report.ThrowIfRefused();
        }

        if (Broker[BrokerConfigs.LogPageCacheBytes] > 0)
        {
            _report.Warn(_given[BrokerConfigs.LogPageCacheBytes.Name],
                "no effect, the portable back end leaves the page cache to the operating system");
        }
    }

    private void CheckProfile()
    {
        Broker.Ports = () => string.Join(',', SecurityProfile.Ports(this));
        if (_report.Problems.Count > 0 || Broker[SecurityConfigs.Profile] != "strict")
            return;
        foreach (var problem in SecurityProfile.StrictProblems(this))
            Add(_given[SecurityConfigs.Profile], problem);
    }

    /// <summary>Rejects a data directory path that names a file.</summary>
    private void CheckDataDirectory()
    {
        foreach (var data in DataDirectories.Paths(Broker[LogDirConfigs.Directories]).Where(File.Exists))
            _report.Problems.Add($"{_given.GetValueOrDefault("log.dirs")?.Origin ?? "log.dirs"} {data} is a file: "
                + "give the name of a directory.");
    }

    /// <summary>Finds entries of log.dirs that are the same directory, or inside one another.</summary>
    private void CheckOverlaps()
    {
        if (!_given.TryGetValue("log.dirs", out var value) || !value.Text.Contains(','))
            return;
        var paths = ConfigText.Items(value.Text)
            .Select(path => (Given: path, Real: ConfigProviders.RealPath(path) ?? path)).ToList();
        foreach (var (index, one) in paths.Index())
        {
            if (paths.Take(index).FirstOrDefault(it => it.Real == one.Real).Given is { } same)
            {
                if (DataDirectories.Paths($"{same},{one.Given}").Length == 1)
                    _report.Warn(value, $"{one.Given} is listed twice, and is used once");
                else
                    Add(value, $"{same} and {one.Given} are the same directory, through a link. Remove one of them.");
            }

            foreach (var outer in paths.Where(it => one.Real.StartsWith($"{it.Real}/", StringComparison.Ordinal)))
                _report.Warn(value, $"{one.Given} is inside {outer.Given}, so emptying or losing that loses both");
        }
    }

    private void CheckReplicationFactor()
    {
        if (!_settings.IsCluster && _given.TryGetValue("default.replication.factor", out var value)
            && int.TryParse(Broker.Text(value.Key), out var factor) && factor > 1)
        {
            _report.Warn(value, $"a single node cannot hold {factor} replicas, so automatic topic creation fails, as "
                + "does any creation without a replication factor; set it to 1 or remove it");
        }
    }

    private void CheckAllowedHosts()
    {
        try
        {
            if (_given.TryGetValue(AllowedHosts.Setting, out var list))
                _ = new AllowedHosts(list.Text);
        }
        catch (ConfigException wrong)
        {
            _report.Problems.Add($"{Origin(wrong.Key)}{wrong.Message}");
        }
    }

    private void CheckProviders()
    {
        try
        {
            if (_given.Keys.Any(ConfigProviders.Uses))
                _ = Plugins.Providers(Given);
        }
        catch (ConfigException wrong)
        {
            _report.Problems.Add($"{Origin(wrong.Key)}{wrong.Message}");
        }
    }

    private void Add(GivenValue value, string problem) => _report.Refuse(value, problem);

    private string Origin(string key) => _given.TryGetValue(key, out var given) ? $"{given.Origin}: " : "";
}
