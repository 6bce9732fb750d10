using Millrace.Base.Config;
using Millrace.Schemas.Formats;
using Millrace.Schemas.Lookup;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Schemas.Converters;

/// <summary>The converters that key.converter, value.converter and header.converter can name.</summary>
public static class ConverterPlugins
{
    public const string Json = "org.apache.kafka.connect.json.JsonConverter";
    public const string String = "org.apache.kafka.connect.storage.StringConverter";
    public const string Bytes = "org.apache.kafka.connect.converters.ByteArrayConverter";
    public const string Avro = "io.confluent.connect.avro.AvroConverter";
    public const string Protobuf = "io.confluent.connect.protobuf.ProtobufConverter";
    public const string JsonSchema = "io.confluent.connect.json.JsonSchemaConverter";
    public const string SimpleHeader = "org.apache.kafka.connect.storage.SimpleHeaderConverter";

    private static readonly SettingList OfJson = new();

    private static readonly BoolSetting SchemasEnable = new(OfJson, "schemas.enable", true,
        "Whether each record holds its schema beside its payload");
    private static readonly BoolSetting ReplaceNullWithDefault = new(OfJson, "replace.null.with.default", true,
        "Whether null becomes the field's default");
    private static readonly StringSetting DecimalFormat = new(OfJson, "decimal.format", "BASE64",
        "Decimals as Base64 bytes or as JSON numbers", Among("BASE64", "NUMERIC"));

    public static IReadOnlyList<ConverterPlugin> All { get; } =
    [
        new(Json, [.. OfJson, DeclaredJson.Definition],
            options =>
                options.TextOf(DeclaredJson.Definition) is [_, ..] schema ? new DeclaredJson(schema) : NewJson(options))
        {
            Aliases = ["json"],
        },
        new(String, [new("encoding", ConfigType.String, "UTF-8", "Encoding of the text", Among("UTF-8", "UTF8"))],
            _ => new StringConverter()),
        new(Bytes, OfJson, options => new BytesConverter(NewJson(options)))
        {
            Aliases = ["io.debezium.converters.ByteArrayConverter", "io.debezium.converters.BinaryDataConverter"],
        },
        new("org.apache.kafka.connect.converters.ShortConverter", [], _ => new NumberConverter(sizeof(short))),
        new("org.apache.kafka.connect.converters.IntegerConverter", [], _ => new NumberConverter(sizeof(int))),
        new("org.apache.kafka.connect.converters.LongConverter", [], _ => new NumberConverter(sizeof(long))),
        OfRegistry(Avro, "avro", SchemaFormat.Avro, RegistryProperties.Avro),
        OfRegistry(Protobuf, "protobuf", SchemaFormat.Protobuf, RegistryProperties.Protobuf),
        OfRegistry(JsonSchema, "json-schema", SchemaFormat.Json, RegistryProperties.Json),
        new(SimpleHeader, [], _ => new SimpleHeaderConverter()) { Aliases = ["simple"], IsForHeadersOnly = true },
    ];

    /// <summary>Finds a converter by its class, its simple name or an alias; null if there is none.</summary>
    public static ConverterPlugin? Named(string name) => All.FirstOrDefault(plugin => plugin.Class == name
        || plugin.Aliases.Contains(name) || plugin.Class.EndsWith($".{name}", StringComparison.Ordinal));

    /// <summary>Creates a converter outside a connector. Settings that are not given have their defaults.</summary>
    /// <param name="name">Its class.</param>
    /// <param name="part">"key" or "value".</param>
    /// <param name="settings">Valid settings, without a prefix.</param>
    /// <param name="ownRegistry">Opens the registry for settings that name none.</param>
    public static IRecordConverter Create(string name, string part, IReadOnlyDictionary<string, string> settings,
        Func<ISchemaRegistry>? ownRegistry = null)
    {
        var plugin = Named(name) ?? throw new ArgumentException($"{name} is not a converter", nameof(name));
        return plugin.Create(new ConverterOptions(part, plugin.Options(part, settings).Values)
        {
            OpenRegistry = all => SchemaRegistries.Open(all, ownRegistry),
        });
    }

    private static ConverterPlugin OfRegistry(
        string name, string alias, SchemaFormat format, IReadOnlyList<ConfigDefinition> settings) =>
        new(name, settings, options => new RegistryConverter(format, options))
        {
            Aliases = [alias],
            UsesRegistry = true,
        };

    private static JsonConverter NewJson(ConverterOptions options) =>
        new(options[SchemasEnable], options[ReplaceNullWithDefault])
        {
            IsNumeric = options[DecimalFormat] == "NUMERIC",
        };
}

/// <param name="Class">The Java class that users name.</param>
/// <param name="Properties">Its settings, without the prefix such as "value.converter.".</param>
/// <param name="Create">Creates an instance for one task. It must not connect to anything yet.</param>
public sealed record ConverterPlugin(
    string Class, IReadOnlyList<ConfigDefinition> Properties, Func<ConverterOptions, IRecordConverter> Create)
{
    public IReadOnlyList<string> Aliases { get; init; } = [];

    public bool IsForHeadersOnly { get; init; }

    /// <summary>Whether it needs a subject, which headers do not have.</summary>
    public bool UsesRegistry { get; init; }

    internal ConverterOptions Options(string part, IReadOnlyDictionary<string, string> given) => new(part,
        Properties.ToDictionary(it => it.Name, it => given.GetValueOrDefault(it.Name) ?? it.Default ?? ""));
}

/// <summary>The settings of one converter, validated and with their defaults.</summary>
/// <param name="part">"key", "value" or "header".</param>
/// <param name="values">The values by the names in <see cref="ConverterPlugin.Properties"/>.</param>
public sealed class ConverterOptions(string part, IReadOnlyDictionary<string, string> values) : SettingValues
{
    public string Part => part;

    public IReadOnlyDictionary<string, string> Values => values;

    /// <summary>Opens the registry that the settings name; null if there is none.</summary>
    public Func<IReadOnlyDictionary<string, string>, ISchemaRegistry?> OpenRegistry { get; init; } =
        settings => SchemaRegistries.Open(settings);

    public override string TextOf(ConfigDefinition setting) => values[setting.Name];
}
