using Millrace.Protocol.Config;
using Millrace.Schemas.Lookup;
using static Millrace.Protocol.Config.ConfigRule;

namespace Millrace.Schemas.Converters;

/// <summary>The settings of the converters that use a schema registry, with Confluent's names.</summary>
internal static class RegistryProperties
{
    private const string Prefix = "schema.registry.";
    private const string Strategies = "io.confluent.kafka.serializers.subject.";

    private static readonly string[] StrategyNames =
        ["TopicNameStrategy", "RecordNameStrategy", "TopicRecordNameStrategy", "AssociatedNameStrategy"];

    private static readonly ConfigDefinition Scrub =
        Switch("scrub.invalid.names", false, "Adjust field names that the format does not allow");

    public static IReadOnlyList<ConfigDefinition> Avro { get; } =
    [
        .. Common(), Scrub,
        Switch("connect.meta.data", true, "Keep Connect's names, versions and parameters in the schema"),
    ];

    public static IReadOnlyList<ConfigDefinition> Protobuf { get; } =
    [
        .. Common(), Scrub,
        Switch("optional.for.nullables", true, "Declare nullable fields optional; otherwise null is read as zero"),
        Switch("wrapper.for.nullables", false, "Use Google's wrapper messages for nullable fields"),
    ];

    public static IReadOnlyList<ConfigDefinition> Json { get; } =
    [
        .. Common(),
        new("decimal.format", ConfigType.String, "BASE64", "Decimals as Base64 bytes or as JSON numbers",
            Among("BASE64", "NUMERIC")),
        new("object.additional.properties", ConfigType.String, "",
            "Whether objects allow other members; by default as in the subject, and false in a new one",
            Among("", "true", "false")),
        Switch("json.fail.invalid.schema", false, "Check each record against its schema before it is written"),
    ];

    private static IEnumerable<ConfigDefinition> Common() =>
    [
        new(SchemaRegistries.Url, ConfigType.String, "", "The registry's URLs; by default the server's own registry"),
        Switch("auto.register.schemas", true, "Register each new schema"),
        Switch("normalize.schemas", false, "Normalize schemas when they are registered or looked up"),
        Switch("use.latest.version", false, "Read with the subject's latest version, and write with it if "
            + "auto.register.schemas is false"),
        new("use.latest.with.metadata", ConfigType.String, "",
            "Like use.latest.version, for the latest version whose metadata has these properties",
            new ConfigRule("must be a list of name=value", text => Subjects.MetadataOf(text) is not null)),
        Switch("latest.compatibility.strict", true, "Stop at a field that the latest version lacks; else leave it out"),
        new("use.schema.id", ConfigType.Int, "-1", "Without auto.register.schemas: write with this schema",
            AtLeast(-1)),
        Switch("id.compatibility.strict", true, "Stop at a field that the schema of use.schema.id lacks"),
        .. new[] { "key", "value" }.Select(part => new ConfigDefinition($"{part}.subject.name.strategy",
            ConfigType.String, Strategies + StrategyNames[0], $"How the subject of {part}s is named",
            Among([.. StrategyNames.Select(name => Strategies + name), .. StrategyNames]))),
        Switch("ignore.default.for.nullables", false, "Keep null in a field that has a default"),
        Switch("replace.null.with.default", true, "The opposite of ignore.default.for.nullables"),
        .. RegistryHttp.Settings.Where(name => name is not ("url" or "bearer.auth.token.endpoint.query"))
            .Select(Client),
    ];

    private static ConfigDefinition Switch(string name, bool standard, string documentation) =>
        new(name, ConfigType.Boolean, standard ? "true" : "false", documentation);

    private static ConfigDefinition Client(string name)
    {
        var isTls = name.StartsWith("ssl.", StringComparison.Ordinal);
        var isSecret = name.Split('.')[^1] is "password" or "info" or "token" or "secret";
        var rule = name switch
        {
            "basic.auth.credentials.source" => Among("", "USER_INFO", "URL"),

            // Azure's metadata service would give the server's identity to any author of a connector.
            "bearer.auth.credentials.source" => Among("", "STATIC_TOKEN", "OAUTHBEARER"),
            _ => null,
        };
        return new(isTls ? Prefix + name : name, isSecret ? ConfigType.Password : ConfigType.String, "",
            isTls ? "For HTTPS to the registry, as in Kafka's clients" : "For requests to schema.registry.url", rule)
        {
            Aliases = [isTls ? name : Prefix + name],
        };
    }
}
