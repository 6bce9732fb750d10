using Millrace.Connect.Config;
using Millrace.Connect.Sources;
using Millrace.Protocol.Config;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Converters;
using static Millrace.Protocol.Config.ConfigRule;

namespace Millrace.Connect.Cdc.Config;

/// <summary>The properties that all CDC sources share, with Debezium's names.</summary>
internal static class CaptureProperties
{
    private static readonly string[] Converters = NamesOf(ConverterPlugins.All.Where(it => !it.IsForHeadersOnly));

    private static readonly string[] HeaderConverters =
        [ConverterPlugins.SimpleHeader, ConverterPlugins.Json, "simple", "json", ConverterPlugins.String];

    private const string NoConverter = $"is not a supported converter: use {ConverterPlugins.Json}, "
        + $"{ConverterPlugins.Avro}, {ConverterPlugins.Protobuf} or {ConverterPlugins.JsonSchema}";

    private static readonly string[] Adjustments = ["none", "avro", "avro_unicode"];

    public static IEnumerable<ConfigDefinition> Common =>
        [.. Events(), .. Form(), .. Flow(), .. KafkaProperties.All, .. SnapshotProperties.All, .. Classes()];

    public static IEnumerable<ConfigDefinition> Identity(string name, string connectorClass) =>
    [
        new("name", ConfigType.String, name, "Name of the connector; its position is stored under it"),
        new("connector.class", ConfigType.String, connectorClass, "Kind of connector"),
        new("tasks.max", ConfigType.Int, "1", "A CDC connector always runs one task", AtLeast(1)),
        new("topic.prefix", ConfigType.String, null, "First part of every topic name; also the logical server name")
        {
            Required = true,
        },
        new("topic.delimiter", ConfigType.String, ".", "Separator between prefix, schema and table in topic names"),
        new("topic.naming.strategy", ConfigType.String, TopicNaming.Strategies[0], "How tables' topics are named",
            Among(TopicNaming.Strategies)),
        new("topic.regex", ConfigType.String, "", "With a Regex naming strategy: the topics to rename"),
        new("topic.replacement", ConfigType.String, "", "Replacement for topic.regex; $1 is the first group"),
        new("topic.key.enforce.uniqueness", ConfigType.Boolean, "true",
            "With a Regex naming strategy: keys also name the table"),
        new("topic.key.field.name", ConfigType.String, "__dbz__physicalTableIdentifier",
            "Name of the key field for the table"),
        new("topic.key.field.regex", ConfigType.String, "", "Rewrites the key field's value (the original topic name)"),
        new("topic.key.field.replacement", ConfigType.String, "", "Replacement for topic.key.field.regex"),
    ];

    /// <summary>Whether a property is about the task, its converters or Kafka, and not about change events.</summary>
    public static bool IsOfRuntime(string name) => KafkaProperties.All.Any(property => property.Name == name)
        || name.Split('.') is ["name" or "connector" or "tasks" or "transforms" or "predicates" or "errors", ..]
            or ["key" or "value" or "header", "converter", ..] or ["max", "queue", "size", "in", "bytes"];

    /// <summary>The properties of sources that have tables and columns.</summary>
    public static IEnumerable<ConfigDefinition> Relational() =>
    [
        new("table.include.list", ConfigType.List, "", "Tables to capture, as schema.table"),
        new("table.exclude.list", ConfigType.List, "", "Tables not to capture, as schema.table"),
        new("column.include.list", ConfigType.List, "", "Columns to capture, as schema.table.column"),
        new("column.exclude.list", ConfigType.List, "", "Columns not to capture, as schema.table.column"),
        new("message.key.columns", ConfigType.String, "",
            "Record keys other than the primary key: table:col,col;table:col"),
        new("column.propagate.source.type", ConfigType.List, "", "Columns whose database type goes into the schema"),
        new("datatype.propagate.source.type", ConfigType.List, "", "Types (schema.table.type) that go into the schema"),
        new("snapshot.select.statement.overrides", ConfigType.List, "",
            "Tables with a custom SELECT for the initial snapshot"),
        new("skip.messages.without.change", ConfigType.Boolean, "false",
            "Leave out updates that change no captured column"),
        new("decimal.handling.mode", ConfigType.String, "precise", "Representation of decimal numbers",
            Among("precise", "double", "string")),
        new("time.precision.mode", ConfigType.String, "adaptive", "Representation of dates and times",
            Among("adaptive", "adaptive_time_microseconds", "connect", "isostring", "microseconds", "nanoseconds")),
        new("binary.handling.mode", ConfigType.String, "bytes", "Representation of binary values",
            Among("bytes", "base64", "base64-url-safe", "hex")),
        new("unavailable.value.placeholder", ConfigType.String, "__debezium_unavailable_value",
            "Placeholder for large values that the database does not send; hex: introduces bytes"),
    ];

    private static IEnumerable<ConfigDefinition> Events() =>
    [
        new(ExactProfile.Property, ConfigType.String, "debezium",
            "exact: other defaults, under which a copy of the topics equals the tables",
            Among("debezium", ExactProfile.Name)),
        new("skipped.operations", ConfigType.List, "t", "Operations to leave out: c, u, d, t or none"),
        new("guardrail.collections.max", ConfigType.Int, "0", "Maximum captured tables; 0 for no limit", AtLeast(0)),
        new("guardrail.collections.limit.action", ConfigType.String, "warn", "Action at the limit",
            Among("warn", "fail")),
        new("tombstones.on.delete", ConfigType.Boolean, "true", "A delete is followed by a record with null value"),
        new("provide.transaction.metadata", ConfigType.Boolean, "false", "Transaction boundaries in their own topic"),
        new("topic.transaction", ConfigType.String, "transaction", "Last part of the transaction topic's name"),
        new("extended.headers.enabled", ConfigType.Boolean, "true", "Context headers on each record"),
        new("key.converter", ConfigType.String, Converters[0], "Converter for record keys")
        {
            Rule = Among(Converters),
            Instead = NoConverter,
        },
        new("value.converter", ConfigType.String, Converters[0], "Converter for record values")
        {
            Rule = Among(Converters),
            Instead = NoConverter,
        },
        new("key.converter.schemas.enable", ConfigType.Boolean, "true", "Include the schema in each key")
        {
            Aliases = ["key.converter.delegate.converter.type.schemas.enable"],
        },
        new("value.converter.schemas.enable", ConfigType.Boolean, "true", "Include the schema in each value")
        {
            Aliases = ["value.converter.delegate.converter.type.schemas.enable"],
        },
        new("key.converter.replace.null.with.default", ConfigType.Boolean, "true",
            "NULL in keys becomes the column's default"),
        new("value.converter.replace.null.with.default", ConfigType.Boolean, "true",
            "NULL becomes the column's default"),
    ];

    private static IEnumerable<ConfigDefinition> Form() =>
    [
        new("schema.name.adjustment.mode", ConfigType.String, "none", "Adjust schema names for Avro",
            Among(Adjustments)),
        new("field.name.adjustment.mode", ConfigType.String, "none", "Adjust field names for Avro", Among(Adjustments)),
        new("header.converter", ConfigType.String, HeaderConverters[0], "Converter for headers",
            Among(HeaderConverters)),
        new("header.converter.schemas.enable", ConfigType.Boolean, "true",
            "Include the schema in each header, with JsonConverter"),
        new("header.converter.replace.null.with.default", ConfigType.Boolean, "true",
            "NULL in headers becomes the default"),
        .. new[] { "key", "value", "header" }.Select(part => new ConfigDefinition($"{part}.converter.decimal.format",
            ConfigType.String, "BASE64", "Decimals as Base64 bytes or as JSON numbers", Among("BASE64", "NUMERIC"))),
        .. new[] { "key", "value", "header" }.Select(part => new ConfigDefinition($"{part}.converter.encoding",
            ConfigType.String, "UTF-8", "Encoding of the StringConverter", Among("UTF-8", "UTF8"))),
        .. new[] { "key", "value" }.Select(part => new ConfigDefinition($"{part}.converter.delegate.converter.type",
            ConfigType.String, Converters[0], "With BinaryDataConverter: the converter for all that is not bytes",
            Among(Converters))),
        new("transforms", ConfigType.List, "", "Names of transforms, in their order; see transforms.NAME.type"),
        new("predicates", ConfigType.List, "", "Names of predicates for transforms; see predicates.NAME.type"),
    ];

    private static IEnumerable<ConfigDefinition> Flow() =>
    [
        new("max.batch.size", ConfigType.Int, "2048", "Without effect: the producer makes its own batches", AtLeast(1)),
        new("max.queue.size", ConfigType.Int, "100000", "Without effect: see max.queue.size.in.bytes", AtLeast(1)),
        new("max.queue.size.in.bytes", ConfigType.Long, "16777216", "Bytes in flight; default if < 64 KiB", AtLeast(0)),
        new("heartbeat.interval.ms", ConfigType.Int, "0", "Interval of heartbeat records; 0 for none", AtLeast(0)),
        new("heartbeat.action.query", ConfigType.String, "", "SQL to run in the source with each heartbeat"),
        new("topic.heartbeat.name", ConfigType.String, "", "Full name of the heartbeat topic"),
        new("topic.heartbeat.prefix", ConfigType.String, "__debezium-heartbeat",
            "First part of the heartbeat topic's name"),
        new("event.processing.failure.handling.mode", ConfigType.String, "fail",
            "Action if a change cannot be converted", Among("fail", "warn", "skip", "ignore")),
        new("errors.tolerance", ConfigType.String, "none", "all: a record on which a transform fails is left out",
            Among("none", "all")),
        new("errors.max.retries", ConfigType.Int, "-1", "Retries of a retriable failure; -1 for no limit", AtLeast(-1)),
        new("errors.retry.delay.initial.ms", ConfigType.Int, "300", "Initial retry backoff", AtLeast(1)),
        new("errors.retry.delay.max.ms", ConfigType.Int, "10000", "Maximum retry backoff", AtLeast(1)),
        new("retriable.restart.connector.wait.ms", ConfigType.Int, "10000", "Without effect: see errors.retry.delay.*"),
        new("poll.interval.ms", ConfigType.Int, "500", "Without effect: changes are pushed by the server", AtLeast(1)),
    ];

    /// <summary>Properties that name Java classes. Only Debezium's default is supported.</summary>
    private static IEnumerable<ConfigDefinition> Classes() =>
    [
        Class("transaction.metadata.factory", "io.debezium.pipeline.txmetadata.DefaultTransactionMetadataFactory",
            "change the records of the transaction topic with transforms"),
        Class("converters", "", "no Java class can run here: choose the form of values with decimal.handling.mode, "
            + "time.precision.mode, binary.handling.mode and the like, or change them with transforms"),
        Class("snapshot.query.mode", "select_all", "choose rows with snapshot.select.statement.overrides"),
    ];

    private static string[] NamesOf(IEnumerable<ConverterPlugin> converters) =>
        [.. converters.SelectMany(plugin => plugin.Aliases.Prepend(plugin.Class))];

    public static ConfigDefinition Class(string name, string value, string instead) =>
        new(name, ConfigType.String, value,
            "Only Debezium's default is supported")
        { Rule = Among(value), Instead = instead };
}
