using Millrace.Base.Config;
using Millrace.Schemas.Lookup;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Schemas.Converters;

/// <summary>The settings of the converters that use a schema registry, with Confluent's names.</summary>
internal static class RegistryProperties
{
    private const string Prefix = "schema.registry.";
    private const string Strategies = "io.confluent.kafka.serializers.subject.";

    private static readonly string[] StrategyNames =
        ["TopicNameStrategy", "RecordNameStrategy", "TopicRecordNameStrategy", "AssociatedNameStrategy"];

    private static readonly SettingList Common = new();
    private static readonly SettingList OfNames = new();
    private static readonly SettingList OfAvro = new();
    private static readonly SettingList OfProtobuf = new();
    private static readonly SettingList OfJson = new();

    // Every format
    public static readonly StringSetting Url = new(Common, SchemaRegistries.Url, "",
        "The registry's URLs; by default the server's own registry");
    public static readonly BoolSetting AutoRegisterSchemas = new(Common, "auto.register.schemas", true,
        "Register each new schema");
    public static readonly BoolSetting NormalizeSchemas = new(Common, "normalize.schemas", false,
        "Normalize schemas when they are registered or looked up");
    public static readonly BoolSetting UseLatestVersion = new(Common, "use.latest.version", false,
        "Read with the subject's latest version, and write with it if auto.register.schemas is false");
    public static readonly StringSetting UseLatestWithMetadata = new(Common, "use.latest.with.metadata", "",
        "Like use.latest.version, for the latest version whose metadata has these properties",
        new ConfigRule("must be a list of name=value", text => Subjects.MetadataOf(text) is not null));
    public static readonly BoolSetting LatestCompatibilityStrict = new(Common, "latest.compatibility.strict", true,
        "Stop at a field that the latest version lacks; else leave it out");
    public static readonly IntSetting UseSchemaId = new(Common, "use.schema.id", -1,
        "Without auto.register.schemas: write with this schema", AtLeast(-1));
    public static readonly BoolSetting IdCompatibilityStrict = new(Common, "id.compatibility.strict", true,
        "Stop at a field that the schema of use.schema.id lacks");
    public static readonly StringSetting KeySubjectNameStrategy = new(Common, "key.subject.name.strategy",
        Strategies + StrategyNames[0], "How the subject of keys is named",
        Among([.. StrategyNames.Select(name => Strategies + name), .. StrategyNames]));
    public static readonly StringSetting ValueSubjectNameStrategy = new(Common, "value.subject.name.strategy",
        Strategies + StrategyNames[0], "How the subject of values is named",
        Among([.. StrategyNames.Select(name => Strategies + name), .. StrategyNames]));
    public static readonly BoolSetting IgnoreDefaultForNullables = new(Common, "ignore.default.for.nullables", false,
        "Keep null in a field that has a default");
    public static readonly BoolSetting ReplaceNullWithDefault = new(Common, "replace.null.with.default", true,
        "The opposite of ignore.default.for.nullables");

    // Avro and Protobuf
    public static readonly BoolSetting ScrubInvalidNames = new(OfNames, "scrub.invalid.names", false,
        "Adjust field names that the format does not allow");

    public static readonly BoolSetting ConnectMetaData = new(OfAvro, "connect.meta.data", true,
        "Keep Connect's names, versions and parameters in the schema");

    public static readonly BoolSetting OptionalForNullables = new(OfProtobuf, "optional.for.nullables", true,
        "Declare nullable fields optional; otherwise null is read as zero");
    public static readonly BoolSetting WrapperForNullables = new(OfProtobuf, "wrapper.for.nullables", false,
        "Use Google's wrapper messages for nullable fields");

    // JSON Schema
    public static readonly StringSetting DecimalFormat = new(OfJson, "decimal.format", "BASE64",
        "Decimals as Base64 bytes or as JSON numbers", Among("BASE64", "NUMERIC"));
    public static readonly StringSetting ObjectAdditionalProperties = new(OfJson, "object.additional.properties", "",
        "Whether objects allow other members; by default as in the subject, and false in a new one",
        Among("", "true", "false"));
    public static readonly BoolSetting JsonFailInvalidSchema = new(OfJson, "json.fail.invalid.schema", false,
        "Check each record against its schema before it is written");

    public static IReadOnlyList<ConfigDefinition> Avro { get; } = [.. Common, .. OfClient, .. OfNames, .. OfAvro];

    public static IReadOnlyList<ConfigDefinition> Protobuf { get; } =
        [.. Common, .. OfClient, .. OfNames, .. OfProtobuf];

    public static IReadOnlyList<ConfigDefinition> Json { get; } = [.. Common, .. OfClient, .. OfJson];

    private static IEnumerable<ConfigDefinition> OfClient =>
        RegistryHttp.Settings.Where(name => name is not ("url" or "bearer.auth.token.endpoint.query")).Select(Client);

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
