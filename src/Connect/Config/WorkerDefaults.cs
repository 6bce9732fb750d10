using Millrace.Base.Config;
using Millrace.Client;
using Millrace.Schemas.Converters;

namespace Millrace.Connect.Config;

/// <summary>
/// What the connectors of a stand-alone worker inherit from its properties, as in Kafka Connect: converters, the
/// offsets topic, the consumer's settings and the login to the cluster. Immutable.
/// </summary>
public sealed class WorkerDefaults
{
    private const string Consumer = "consumer.";
    private const string Override = "consumer.override.";
    private static readonly string[] Credentials = ["sasl.jaas.config", "sasl.username", "sasl.password"];
    private static readonly string[] OfSources = ["offset.storage.topic", "topic.creation.enable"];
    private static readonly string[] OfSinks =
        ["auto.offset.reset", "isolation.level", "session.timeout.ms", "heartbeat.interval.ms", "max.poll.interval.ms"];

    private readonly IReadOnlyDictionary<string, string> _worker;

    /// <exception cref="ConfigException">A converter or a client property is invalid.</exception>
    public WorkerDefaults(IReadOnlyDictionary<string, string> worker)
    {
        _worker = worker;
        Client = worker.Where(p => IsOfClient(p.Key) || KafkaProperties.IsAboutSecurity(p.Key)).ToDictionary();
        var report = new ConfigReport();
        foreach (var prefix in new[] { "", "producer.", Consumer })
            report.Check(() => ClientOf(prefix).ClientSettings(""));
        var converters = worker.Where(p => IsOfConverter(p.Key)).ToDictionary();
        foreach (var part in new[] { "key", "value", "header" })
            converters.TryAdd($"{part}.converter", ConverterPlugins.Json);
        ConverterConfig.Check(new ConnectorConfig(converters, worker), report);
        report.ThrowIfWrong();
        Warning = report.Warning;
    }

    /// <summary>The properties of the worker's own Kafka clients.</summary>
    public IReadOnlyDictionary<string, string> Client { get; }

    /// <summary>Names the converters' settings that have no effect; null if there are none.</summary>
    public string? Warning { get; }

    public static bool Uses(string key) => IsOfConverter(key) || IsOfClient(key) || OfSources.Contains(key)
        || (key.Split('.', 2) is ["producer" or "consumer", var name] && IsOfLogin(name))
        || OfSinks.Any(setting => key == Consumer + setting);

    /// <summary>Returns a connector's properties with the defaults that its plugin has a use for.</summary>
    internal IReadOnlyDictionary<string, string> AddTo(
        IReadOnlyDictionary<string, string> given, IEnumerable<ConfigDefinition> definitions)
    {
        var known = definitions.ToDictionary(property => property.Name, property => property.Default);
        var properties = given.ToDictionary();
        foreach (var (key, value) in _worker)
        {
            // A connector that names a converter inherits none of its settings, nor does one that needs raw bytes.
            var converter = $"{key.Split('.')[0]}.converter";
            if (IsOfConverter(key) ? !given.ContainsKey(converter)
                && known.GetValueOrDefault(converter) is ConverterPlugins.Json or ConverterPlugins.SimpleHeader
                : OfSources.Contains(key) && known.ContainsKey(key))
                properties.TryAdd(key, value);
            else if (key.StartsWith(Consumer, StringComparison.Ordinal) && key[Consumer.Length..] is var name
                && OfSinks.Contains(name) && known.ContainsKey(Override + name))
                properties.TryAdd(Override + name, value);
        }
        return properties;
    }

    /// <summary>Adds the worker's login below the connector's own. No other cluster ever gets it.</summary>
    internal ConnectorConfig WithLogin(ConnectorConfig config, string? user)
    {
        if (user is not null)
            throw new ConfigException(ConnectorLogin.Property, null,
                "works only in a server; in a worker, give the connector its own sasl.jaas.config");
        if (config.BootstrapServers is not null)
            return config;
        var isSink = config.All.ContainsKey("topics");
        var own = LoginOf(config, isSink ? Override : "");
        if (isSink && config.All[Override + "bootstrap.servers"].Length > 0)
            own.Clear(); // A mirror's consumer logs in to the cluster that it reads, which is not the worker's.
        var replaced = Credentials.Any(own.ContainsKey) ? Credentials : [];
        foreach (var (key, value) in LoginOf(ClientOf(isSink ? Consumer : "producer."), ""))
        {
            if (!replaced.Contains(key))
                own.TryAdd(key, value);
        }
        return new ConnectorConfig(config.All.ToDictionary(), config.Given)
        {
            Ignored = config.Ignored,
            Login = (_worker["bootstrap.servers"], own),
        };
    }

    private static bool IsOfConverter(string key) =>
        key.Split('.', 3) is ["key" or "value" or "header", "converter", ..];

    private static bool IsOfClient(string key) =>
        KafkaProperties.Client.Any(property => property.Name == key || property.Aliases.Contains(key));

    private static bool IsOfLogin(string key) => IsOfClient(key) && key.Split('.')[0] is "security" or "sasl" or "ssl";

    private static Dictionary<string, string> LoginOf(ConnectorConfig config, string prefix) => ClientProperties.All
        .Where(property => IsOfLogin(property.Name)
            && config.All[prefix + property.Name] != (property.Default ?? ""))
        .ToDictionary(property => property.Name, property => config.All[prefix + property.Name]);

    private ConnectorConfig ClientOf(string prefix) => ConnectorConfig.OfClient(_worker
        .Where(p => p.Key.StartsWith(prefix, StringComparison.Ordinal) && IsOfLogin(p.Key[prefix.Length..]))
        .Select(p => KeyValuePair.Create(p.Key[prefix.Length..], p.Value)).UnionBy(Client, p => p.Key).ToDictionary());
}
