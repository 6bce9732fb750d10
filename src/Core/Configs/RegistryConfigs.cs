using Millrace.Base.Config;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Core.Configs;

/// <summary>The settings of the schema registry: the names of Confluent's registry after a prefix.</summary>
internal static class RegistryConfigs
{
    public const string Prefix = "schema.registry.";
    public const string Store = Prefix + "kafkastore.";

    private static readonly SettingList Own = new();

    public static readonly StringSetting Listeners = new(Own, "schema.registry.listeners", "",
        "A further address at which only the schema registry is served, such as http://0.0.0.0:8081. It has the TLS "
        + "and the logins of the HTTP port.");
    public static readonly StringSetting CompatibilityLevel = new(Own, "schema.registry.schema.compatibility.level",
        "backward", "The compatibility level of subjects for which none is configured.",
        Among("none", "backward", "backward_transitive", "forward", "forward_transitive", "full", "full_transitive"));
    public static readonly BoolSetting ValidateNewSchemas = new(Own, "schema.registry.schema.validate.new.schemas",
        true, "Whether the names and defaults of new schemas are checked.");
    public static readonly BoolSetting ModeMutability = new(Own, "schema.registry.mode.mutability", true,
        "Whether clients may change the registry's modes.");
    public static readonly StringSetting GroupId = new(Own, "schema.registry.group.id", "schema-registry",
        "The registry's name in GET /v1/metadata/id.");
    public static readonly StringSetting Topic = new(Own, "schema.registry.kafkastore.topic", "_schemas",
        "The compacted topic that stores the schemas.");
    public static readonly IntSetting TopicReplicationFactor = new(Own,
        "schema.registry.kafkastore.topic.replication.factor", -1,
        "The replicas of that topic when it is created, at most one for each broker; -1 means the cluster's default.",
        BetweenOr(-1, 1, short.MaxValue));
    public static readonly IntSetting TimeoutMs = new(Own, "schema.registry.kafkastore.timeout.ms", 30_000,
        "How long a request to the registry may wait for that topic.", AtLeast(1));
    public static readonly StringSetting BootstrapServers = new(Own, "schema.registry.kafkastore.bootstrap.servers", "",
        "The Kafka cluster that has that topic; empty means this one.");

    /// <summary>The client properties for another cluster, each of which is a setting after <see cref="Store"/>.
    /// </summary>
    public static IReadOnlyList<string> StoreClient { get; } =
    [
        "security.protocol", "sasl.mechanism", "sasl.jaas.config", "ssl.truststore.location",
        "ssl.truststore.password", "ssl.keystore.location", "ssl.keystore.password", "ssl.key.password",
        "ssl.endpoint.identification.algorithm",
    ];

    public static IReadOnlyList<ConfigDefinition> All { get; } =
    [
        .. Own,
        .. StoreClient.Select(name => new ConfigDefinition(Store + name,
            name.EndsWith("password", StringComparison.Ordinal) || name == "sasl.jaas.config"
                ? ConfigType.Password : ConfigType.String,
            null, $"The client's {name} for {Store}bootstrap.servers.")),
    ];
}
