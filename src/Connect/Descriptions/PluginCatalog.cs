using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Transforms;
using Millrace.Schemas.Converters;

namespace Millrace.Connect.Descriptions;

/// <summary>A transform, predicate or converter, as Kafka Connect's REST API lists it.</summary>
/// <param name="Class">The Java class that it replaces.</param>
/// <param name="Type">transformation, predicate, converter or header_converter.</param>
/// <param name="Properties">Returns its properties, without the prefix that a connector gives them.</param>
public sealed record CatalogEntry(string Class, string Type, Func<IEnumerable<ConfigDefinition>> Properties);

/// <summary>Lists the plugins that are not connectors.</summary>
public static class PluginCatalog
{
    private const string Kafka = "org.apache.kafka.connect.";

    private static readonly string[] DebeziumTransforms =
    [
        "connector.jdbc.transforms.CollectionNameTransformation", "connector.jdbc.transforms.FieldNameTransformation",
        "connector.mongodb.transforms.ExtractNewDocumentState", "connector.mongodb.transforms.outbox.MongoEventRouter",
        "connector.postgresql.transforms.DecodeLogicalDecodingMessageContent", "transforms.ByLogicalTableRouter",
        "transforms.ContentBasedRouter", "transforms.ExtractChangedRecordState", "transforms.ExtractNewRecordState",
        "transforms.Filter", "transforms.HeaderToValue", "transforms.TimezoneConverter",
        "transforms.ToLogicalTopicRouter", "transforms.outbox.EventRouter", "transforms.partitions.PartitionRouting",
    ];

    private static readonly string[] ConfluentTransforms =
        ["ExtractTopic$Header", "ExtractTopic$Key", "ExtractTopic$Value", "TombstoneHandler"];

    private static readonly string[] RecordTransforms =
        ["DropHeaders", "Filter", "InsertHeader", "RegexRouter", "TimestampRouter", "ValueToKey"];

    private static readonly string[] KeyOrValueTransforms =
    [
        "Cast", "ExtractField", "Flatten", "HeaderFrom", "HoistField", "InsertField", "MaskField", "ReplaceField",
        "SetSchemaMetadata", "TimestampConverter",
    ];

    private static readonly string[] PredicateNames = ["HasHeaderKey", "RecordIsTombstone", "TopicNameMatches"];

    public static IReadOnlyList<CatalogEntry> All { get; } =
    [
        .. DebeziumTransforms.Select(name => "io.debezium." + name)
            .Concat(ConfluentTransforms.Select(name => "io.confluent.connect.transforms." + name))
            .Concat(RecordTransforms.Concat(KeyOrValueTransforms.SelectMany(name =>
                new[] { name + "$Key", name + "$Value" })).Select(name => $"{Kafka}transforms.{name}"))
            .Order(StringComparer.Ordinal)
            .Select(name => new CatalogEntry(name, "transformation", () => PropertiesOf("transforms", name))),
        .. PredicateNames.Select(name => $"{Kafka}transforms.predicates.{name}")
            .Select(name => new CatalogEntry(name, "predicate", () => PropertiesOf("predicates", name))),
        .. ConverterPlugins.All.Where(plugin => !plugin.IsForHeadersOnly).SelectMany(it => Entries(it, "converter")),
        .. ConverterPlugins.All.Where(plugin => !plugin.UsesRegistry).SelectMany(it => Entries(it, "header_converter")),
    ];

    /// <summary>Finds a plugin by its class, with or without the package; null if there is none.</summary>
    public static CatalogEntry? Named(string name) => All.FirstOrDefault(entry => entry.Class == name)
        ?? All.FirstOrDefault(entry => entry.Class.EndsWith("." + name, StringComparison.Ordinal));

    private static IEnumerable<CatalogEntry> Entries(ConverterPlugin plugin, string type) => plugin.Aliases
        .Where(alias => alias.Contains('.')).Prepend(plugin.Class)
        .Select(name => new CatalogEntry(name, type, () => plugin.Properties));

    /// <summary>Builds the transform or predicate, and returns the properties that its constructor reads.</summary>
    private static IEnumerable<ConfigDefinition> PropertiesOf(string list, string name)
    {
        var report = new ConfigReport { Definitions = [] };
        var prefix = $"{list}.x.";
        var sample = new Dictionary<string, string>
        {
            [list] = "x",
            [prefix + "type"] = name,
            [prefix + "converted.timezone"] = "+00:00", // TimezoneConverter reads nothing else without it
        };
        _ = TransformChain.Of(sample, _ => { }, report);
        return report.Definitions.Values.Where(property => property.Name is not ("predicate" or "negate"))
            .Select(property => property with { Documentation = TransformDocs.Of(name, property.Name) });
    }
}
