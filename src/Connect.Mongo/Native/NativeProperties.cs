using Millrace.Connect.Cdc.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Protocol.Config;
using static Millrace.Protocol.Config.ConfigRule;

namespace Millrace.Connect.Mongo.Native;

/// <summary>The properties of MongoDB's own source connector, with its names and defaults.</summary>
internal static class NativeProperties
{
    public const string Formatters = "com.mongodb.kafka.connect.source.json.formatter.";
    public const string Copy = "startup.mode.copy.existing.";
    public const string StartTime = "startup.mode.timestamp.start.at.operation.time";
    private const string Mapper = "com.mongodb.kafka.connect.source.topic.mapping.DefaultTopicMapper";
    private const string Batches = "the server's batches are read whole, and max.queue.size.in.bytes limits the rest";
    private const string Api = "only commands of MongoDB 6.0 are used";

    private const string KeySchema =
        """{"type":"record","name":"keySchema","fields":[{"name":"_id","type":"string"}]}""";

    /// <summary>The schema of a change event, in which documents are JSON.</summary>
    private static readonly string ValueSchema = Record("ChangeStream",
        Field("_id", "\"string\""), Text("operationType"), Text("fullDocumentBeforeChange"), Text("fullDocument"),
        Namespace("ns"), Namespace("to"), Text("documentKey"),
        Optional("updateDescription", Record("updateDescription", Text("updatedFields"),
            Optional("removedFields", ArrayOf("\"string\"")),
            Optional("truncatedArrays",
                ArrayOf(Record("truncatedArray", Field("field", "\"string\""), Field("newSize", "\"int\"")))),
            Text("disambiguatedPaths"))),
        Text("clusterTime"), Optional("wallTime", "\"long\""), Optional("txnNumber", "\"long\""),
        Optional("lsid", Record("lsid", Field("id", "\"string\""), Field("uid", "\"string\""))));

    public static SourceProperties All { get; } =
        new("mongodb", NativeSource.Class, [.. Connection(), .. Stream(), .. Startup(), .. Records(), .. Errors()])
        {
            Relational = false,
            HasChangeEvents = false,
            Check = Check,
            Original = OriginalProperties.None
                .Harmless(Batches, "batch.size", "poll.max.batch.size", Copy + "queue.size",
                    "copy.existing.queue.size")
                .Harmless("collections are copied one after the other", Copy + "max.threads",
                    "copy.existing.max.threads")
                .Harmless(Api, "server.api.version", "server.api.deprecation.errors", "server.api.strict")
                .Harmless("errors are always logged", "mongo.errors.log.enable")
                .Harmless("no Java class can run here", "mongo.custom.auth.mechanism.providerClass")
                .Harmless("it only labels the Java driver", "provider"),
        };

    private static IEnumerable<ConfigDefinition> Connection() =>
    [
        new("connection.uri", ConfigType.String, "mongodb://localhost:27017,localhost:27018,localhost:27019",
            "The replica set or the routers, with the user and the password"),
        .. Store("truststore", "the trusted certificates; the system's if empty"),
        .. Store("keystore", "the client's certificate and key"),
        new("mongo.custom.auth.mechanism.enable", ConfigType.Boolean, "false", "Only false is supported",
            Among("false"))
        {
            Instead = "no Java class can run here: log in with a password, or with authMechanism=MONGODB-X509",
        },
        new("offset.partition.name", ConfigType.String, "",
            "The name under which the offset is stored; by default the hosts, the database and the collection"),
    ];

    private static IEnumerable<ConfigDefinition> Store(string name, string content) =>
    [
        new($"connection.ssl.{name}", ConfigType.String, "", $"File with {content}"),
        new($"connection.ssl.{name}Password", ConfigType.Password, "", $"Password of the {name}"),
        new($"connection.ssl.{name}.type", ConfigType.String, "PKCS12",
            "Accepted for compatibility: the format is recognised by the content", Among("PKCS12", "PEM", "JKS")),
    ];

    private static IEnumerable<ConfigDefinition> Stream() =>
    [
        new("database", ConfigType.String, "", "The database to watch; all if empty"),
        new("collection", ConfigType.String, "", "The collection to watch; all if empty"),
        new("pipeline", ConfigType.String, "[]", "Aggregation stages for the events, as a JSON array"),
        new("collation", ConfigType.String, "", "The collation of those stages, as JSON"),
        new("change.stream.full.document", ConfigType.String, "", "Whether an update has the whole document",
            Among("", "default", "updateLookup", "whenAvailable", "required")),
        new("change.stream.full.document.before.change", ConfigType.String, "",
            "Whether a change has the previous document", Among("", "default", "off", "whenAvailable", "required")),
        new("change.stream.show.expanded.events", ConfigType.Boolean, "false", "Also write the events of DDL"),
        new("poll.await.time.ms", ConfigType.Long, "5000", "How long an idle stream waits before its offset advances",
            Between(1, int.MaxValue)),
        new("heartbeat.interval.ms", ConfigType.Int, "0", "Interval of heartbeat records; 0 for none", AtLeast(0)),
        new("heartbeat.topic.name", ConfigType.String, "__mongodb_heartbeats", "The topic of the heartbeat records"),
    ];

    private static IEnumerable<ConfigDefinition> Startup() =>
    [
        new("startup.mode", ConfigType.String, "", "Where a connector without an offset starts; latest if empty",
            Among("", "latest", "timestamp", "copy_existing")),
        new(StartTime, ConfigType.String, "",
            "With timestamp: seconds since 1970, an instant in ISO 8601, or a $timestamp in extended JSON"),
        new("copy.existing", ConfigType.Boolean, "false", "The old name of startup.mode=copy_existing"),
        .. new[] { Copy, "copy.existing." }.SelectMany(prefix => new ConfigDefinition[]
        {
            new(prefix + "pipeline", ConfigType.String, "", "Aggregation stages for the copied documents"),
            new(prefix + "namespace.regex", ConfigType.String, "",
                "Only collections with a match in database.collection are copied"),
            new(prefix + "allow.disk.use", ConfigType.Boolean, "true", "Whether those stages may use the disk"),
        }),
    ];

    private static IEnumerable<ConfigDefinition> Records() =>
    [
        new("topic.prefix", ConfigType.String, "", "First part of every topic name"),
        new("topic.suffix", ConfigType.String, "", "Last part of every topic name"),
        new("topic.separator", ConfigType.String, ".", "Separator between the parts of a topic name"),
        new("topic.namespace.map", ConfigType.String, "", "Topics by database, collection or expression, as JSON"),
        new("topic.mapper", ConfigType.String, Mapper, "Only the default is supported", Among(Mapper))
        {
            Instead = "no Java class can run here: use topic.namespace.map, or a RegexRouter",
        },
        new("publish.full.document.only", ConfigType.Boolean, "false", "The value is the document and not the event"),
        new("publish.full.document.only.tombstone.on.delete", ConfigType.Boolean, "false",
            "With that, a delete is a record with a null value"),
        new("change.stream.document.key.as.key", ConfigType.Boolean, "true",
            "The key is the documentKey and not the event's _id"),
        new("output.format.key", ConfigType.String, "json", "The form of keys", Among("json", "bson", "schema")),
        new("output.format.value", ConfigType.String, "json", "The form of values", Among("json", "bson", "schema")),
        new("output.json.formatter", ConfigType.String, Formatters + "DefaultJson", "The dialect of extended JSON",
            Among(Formatters + "DefaultJson", Formatters + "ExtendedJson", Formatters + "SimplifiedJson")),
        new("output.schema.key", ConfigType.String, KeySchema,
            "With schema: the Avro schema of the event's key fields"),
        new("output.schema.value", ConfigType.String, ValueSchema, "With schema: the Avro schema of the values"),
        new("output.schema.infer.value", ConfigType.Boolean, "false", "With schema: derive a schema from each value"),
        new(Losses.Property, ConfigType.List, "", "With rounding, a value may lose the digits that its field lacks",
            Among("rounding")),
    ];

    private static IEnumerable<ConfigDefinition> Errors() =>
    [
        new("mongo.errors.tolerance", ConfigType.String, "none",
            "all: skip a document that does not fit its schema, and lost history; errors.tolerance if not given",
            Among("none", "all")),
        .. new[] { "", "mongo." }.Select(prefix => new ConfigDefinition(prefix + "errors.deadletterqueue.topic.name",
            ConfigType.String, "", "The topic for the skipped documents")),
    ];

    private static void Check(ConnectorConfig config, ConfigReport report)
    {
        report.Check(() => NativeConnection.UrlOf(config));
        var settings = new NativeSettings(config);
        var idle = new List<(string Prefix, string Reason)>();
        if (settings.StartupMode != "copy_existing")
            idle.AddRange([(Copy, "no data is copied"), ("copy.existing.", "no data is copied")]);
        if (settings.StartupMode != "timestamp")
            idle.Add((StartTime, "startup.mode is not timestamp"));
        if (!config.Bool("publish.full.document.only"))
            idle.Add(("publish.full.document.only.", "publish.full.document.only is false"));
        else if (config.String("change.stream.full.document") is not ("" or "updateLookup"))
            report.Warn("change.stream.full.document", "publish.full.document.only always looks the document up");
        if (config.String("output.format.key") != "schema")
            idle.Add(("output.schema.key", "output.format.key is not schema"));
        if (config.String("output.format.value") != "schema")
            idle.Add(("output.schema.infer.value", "output.format.value is not schema"));
        if (config.String("output.format.value") != "schema" || config.Bool("output.schema.infer.value"))
            idle.Add(("output.schema.value", "the values have no fixed schema"));
        if (!settings.ToleratesErrors && settings.DeadLetterTopic.Length > 0)
            report.Warn("errors.deadletterqueue.topic.name", "it gets records only with errors.tolerance=all");
        foreach (var property in All.All.Values.Where(property => config.String(property.Name) != property.Default))
        {
            foreach (var (_, reason) in idle.Where(it => property.Name.StartsWith(it.Prefix, StringComparison.Ordinal)))
                report.Warn(property.Name, reason);
        }
    }

    private static string Field(string name, string type) => $$"""{"name":"{{name}}","type":{{type}}}""";

    private static string Optional(string name, string type) => Field(name, $"[{type},\"null\"]");

    private static string Text(string name) => Optional(name, "\"string\"");

    private static string ArrayOf(string items) => $$"""{"type":"array","items":{{items}}}""";

    private static string Namespace(string name) =>
        Optional(name, Record(name, Field("db", "\"string\""), Text("coll")));

    private static string Record(string name, params string[] fields) =>
        $$"""{"name":"{{name}}","type":"record","fields":[{{string.Join(',', fields)}}]}""";
}
