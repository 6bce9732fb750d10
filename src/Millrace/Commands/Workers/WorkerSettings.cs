using System.Net;
using Millrace.Base.Config;
using Millrace.Configuration;
using Millrace.Connect.Config;
using Millrace.Core.Configs;

namespace Millrace.Commands.Workers;

/// <summary>The settings of a stand-alone worker, from a file as Kafka Connect's workers have it.</summary>
internal sealed class WorkerSettings
{
    private const int MaxGroupLength = 200;

    private static readonly ConfigDefinition[] Own =
    [
        new("group.id", ConfigType.String, "connect-cluster", "Workers of one group share their connectors"),
        new("listeners", ConfigType.String, "http://localhost:8083", "Address of the REST API"),
        new("rest.advertised.host.name", ConfigType.String, "", "Host in the worker_id of a status"),
        new("rest.advertised.port", ConfigType.String, "", "Port in the worker_id of a status"),
        new("http.host.names", ConfigType.List, "", "Further host names under which the REST API answers"),
        new(AllowedHosts.Setting, ConfigType.List, "", "Hosts that connectors may reach; all if empty"),
        new(AllowedDirectories.Setting, ConfigType.List, "", "Directories that the file sink may write to"),
        new(EncryptionConfigs.MasterKeyFile, ConfigType.String, "", "File of the key for stored secrets"),
        new(EncryptionConfigs.MasterKey, ConfigType.Password, "", "That key itself"),
        BrokerConfigs.CompatibleRelease,
    ];

    /// <summary>Why properties of Kafka Connect's workers have no effect, by the start of their names.</summary>
    private static readonly (string Prefix, string Reason)[] Ignored =
    [
        ("config.storage.", "connectors are stored in millrace-connectors-GROUP; create them again there"),
        ("status.storage.", "statuses are in millrace-connector-workers-GROUP"),
        ("offset.storage.file.", "the positions of sources are in offset.storage.topic"),
        ("offset.flush.", "positions are stored with the records"),
        ("exactly.once.", "sources always write exactly once"),
        ("plugin.", "all plugins are built in"),
        ("offset.storage.", "the topic is created with the broker's defaults; create it beforehand for others"),
    ];

    private readonly Dictionary<string, string> _values;

    private WorkerSettings(IReadOnlyDictionary<string, string> properties)
    {
        _values = Own.ToDictionary(own => own.Name, own => properties.GetValueOrDefault(own.Name, own.Default!).Trim());
        var report = new ConfigReport();
        if (properties.GetValueOrDefault("bootstrap.servers", "").Length == 0)
            report.Add("bootstrap.servers", null, "is required, such as localhost:9092");
        if (Group.Length is 0 or > MaxGroupLength
            || !Group.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-'))
            report.Add("group.id", Group, $"must be 1 to {MaxGroupLength} letters, digits, '.', '_' and '-'");
        foreach (var key in new[] { "rest.extension.classes", "admin.listeners" }.Where(
            key => properties.GetValueOrDefault(key, "").Length > 0))
            report.Add(key, null,
                "is not supported. For logins, set listener.name.https.sasl.enabled.mechanisms: see "
                + "docs/security/http.md");
        if (Compatibility is null)
            report.Add(Compatibility.Setting, this[Compatibility.Setting], $"must be {Compatibility.Choices}");
        StandalonePortSettings? port = null;
        WorkerDefaults? defaults = null;
        report.Check(() => port = Listener(_values["listeners"], properties));
        report.Check(() => defaults = new WorkerDefaults(properties));
        report.Check(() => _ = new AllowedHosts(this[AllowedHosts.Setting]));
        report.ThrowIfWrong();
        (Port, Defaults) = (port!, defaults!);
    }

    public StandalonePortSettings Port { get; }

    public IPEndPoint Http => Port.Address;

    public WorkerDefaults Defaults { get; }

    public Compatibility? Compatibility => Compatibility.Find(this[Compatibility.Setting]);

    public string Group => _values["group.id"];

    public string BootstrapServers => Defaults.Client["bootstrap.servers"];

    public IReadOnlyList<GivenValue> Given { get; private set; } = [];

    public string this[string name] => _values[name];

    /// <summary>Reads the file, and prints a warning for each setting that has no effect.</summary>
    /// <exception cref="UsageException">Lists every problem with its line.</exception>
    public static WorkerSettings Read(string path)
    {
        var report = new SettingsReport();
        var values = SettingsFile.OfClient(path, report);
        if (values.Exists(value => value.Key == "connector.class"))
            throw new UsageException($"{path} has a connector's properties: give the worker's file first.");
        foreach (var value in values.Where(value => !WorkerDefaults.Uses(value.Key) && !ConfigProviders.Uses(value.Key)
            && !StandalonePortSettings.Uses(value.Key) && !Array.Exists(Own, own => own.Name == value.Key)))
            report.Warn(value,
                Array.Find(Ignored, it => value.Key.StartsWith(it.Prefix, StringComparison.Ordinal)).Reason
                is { } reason ? $"has no effect: {reason}"
                : NearestName.Of(value.Key, Own.Select(own => own.Name), 2) is { } near
                    ? $"has no effect. Did you mean {near}?"
                : "has no effect in this worker");
        var settings = new GivenProperties(report: report).With(values, path).Check(all => new WorkerSettings(all));
        settings.Given = values;
        return settings;
    }

    private static StandalonePortSettings Listener(string text, IReadOnlyDictionary<string, string> properties)
    {
        if (text.ToLowerInvariant().Split("://") is not [("http" or "https") and var scheme, var rest]
            || text.Contains(','))
            throw new ConfigException(
                "listeners", text, "must be one address such as http://localhost:8083 or https://0.0.0.0:8443");
        var authority = rest.TrimEnd('/');
        var address = ListenAddress.Parse(authority is [':', ..] ? $"0.0.0.0{authority}" : authority, out var problem)
            ?? throw new ConfigException("listeners", text, problem);
        return new StandalonePortSettings("listeners", address, usesTls: scheme == "https", properties);
    }
}
