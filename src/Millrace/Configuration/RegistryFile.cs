using Millrace.Base.Config;
using Millrace.Core.Configs;

namespace Millrace.Configuration;

/// <summary>
/// Reads the schema-registry.properties of Confluent's registry as settings of the server. A setting that restricts
/// access or checks schemas is refused, so that an operator does not rely on a protection that is missing.
/// </summary>
internal static class RegistryFile
{
    private const string NoLeader = "there is no leader: every node writes";
    private const string NoLimit = "a request's own limit parameter applies";
    private const string NoExtensions = "there are no extensions, and no registry of encryption keys";
    private const string KeyRegistry = "io.confluent.dekregistry.DekRegistryResourceExtension";

    /// <summary>Settings that would change which schemas are stored, or their text, unless they are off.</summary>
    private static readonly string[] Unsupported =
    [
        "schema.validate.fields", "schema.reject.empty.subject", "schema.providers.reference.versions.strict",
        "schema.canonicalize.on.consume", "kafkastore.update.handlers", "init.resource.extension.class", "enable.fips",
    ];

    private static readonly Dictionary<string, string> Renamed = new()
    {
        ["avro.compatibility.level"] = "schema.compatibility.level",
        ["schema.registry.group.id"] = "group.id",
    };

    /// <summary>Prefixes of settings without effect, each with the reason.</summary>
    private static readonly (string Prefix, string Reason)[] Ignored =
    [
        ("host.", NoLeader), ("leader.", NoLeader), ("master.", NoLeader), ("kafkagroup.", NoLeader),
        ("kafkastore.group.id", NoLeader), ("inter.instance.", NoLeader), ("schema.registry.inter.", NoLeader),
        ("kafkastore.connection.url", "there is no ZooKeeper"), ("kafkastore.zk.", "there is no ZooKeeper"),
        ("metadata.encoder.", "sensitive metadata is stored and returned as it is"),
        ("schema.search.", NoLimit), ("subject.", NoLimit), ("context.search.", NoLimit),
        ("size.limit.", "requests have a fixed limit"), ("associations.", "there are no associations"),
        ("resource.", NoExtensions), ("schema.registry.resource.", NoExtensions),
        ("enable.store.health.check", "GET /readyz reports the server's health"),
        ("enable.fips.mode", "the operating system's libraries do the cryptography"),
        ("kafkastore.init.", "the topic is read at the first request"),
        ("kafkastore.", "the registry's Kafka client has no such setting"),
        ("ssl.", "listener.name.https.ssl.* configures TLS for the HTTP port and the registry's"),
        ("debug", "logging.level sets what is logged"), ("schema.cache.", "all schemas are in memory"),
        ("schema.providers", "Avro, Protobuf and JSON Schema are built in"),
        ("metric", "metrics are at GET /metrics"), ("access.control.", "cross-origin requests are refused"),
    ];

    /// <exception cref="UsageException">The file cannot be read or parsed.</exception>
    public static List<GivenValue> Read(string path, SettingsReport report)
    {
        var values = new List<GivenValue>();
        foreach (var value in SettingsFile.OfClient(path, report))
        {
            var (key, text) = value.Key == "port" ? ("listeners", $"0.0.0.0:{value.Text}")
                : (Renamed.GetValueOrDefault(value.Key, value.Key), value.Text);
            var setting = value with { Key = RegistryConfigs.Prefix + key, Text = text };
            var isOff = text.Trim().ToUpperInvariant() is "" or "NONE" or "FALSE";
            if (value.Key == "avro.compatibility.level" && text.Trim().Length == 0)
                continue;
            if (Unsupported.Contains(key))
            {
                if (!isOff)
                    report.Refuse(value, "is not supported, so the registry would not do what it asks. Remove it");
            }
            else if (key == "kafkastore.timeout.ms")
                report.Warn(value, $"no effect, {setting.Key} limits a whole request, and not one write");
            else if (RegistryConfigs.All.Any(config => config.Name == setting.Key))
                values.Add(setting);
            else if (!isOff && RestrictsAccess(key) && text.Trim() != KeyRegistry)
                report.Refuse(value, "would not be enforced. Remove it, and protect subjects with logins and ACLs");
            else
                report.Warn(value, $"no effect, {WhyIgnored(key)}");
        }

        // Kerberos is Confluent's default, and counts only with a protocol that has a login.
        if (!values.Exists(value => value.Text.TrimStart().StartsWith("SASL_", StringComparison.OrdinalIgnoreCase)))
            values.RemoveAll(value => value is { Key: RegistryConfigs.Store + "sasl.mechanism", Text: "GSSAPI" });

        // The older port gives way to listeners, and Confluent's registry has a port without either.
        var listeners = values.FindAll(value => value.Key == RegistryConfigs.Listeners);
        if (listeners.Count > 1)
            values.Remove(listeners.Find(value => !value.Text.Contains("://", StringComparison.Ordinal))!);
        return listeners.Count > 0 ? values : [.. values, new(RegistryConfigs.Listeners, "0.0.0.0:8081", path)];
    }

    private static bool RestrictsAccess(string key) =>
        key is "authentication.method" or "ssl.client.auth" or "ssl.client.authentication" or "resource.extension.class"
            or "schema.registry.resource.extension.class" or "rest.servlet.initializor.classes"
        || key.StartsWith("confluent.schema.registry.auth", StringComparison.Ordinal);

    private static string WhyIgnored(string key) =>
        Array.Find(Ignored, it => key.StartsWith(it.Prefix, StringComparison.Ordinal)).Reason
        ?? (NearestName.Of(RegistryConfigs.Prefix + key, RegistryConfigs.All.Select(it => it.Name), changes: 2)
            is { } nearest ? $"did you mean {nearest[RegistryConfigs.Prefix.Length..]}?"
            : "the registry has no such setting");
}
