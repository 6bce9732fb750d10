using Millrace.Base.Config;
using Millrace.Connect.Cdc.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Mongo.Tls;
using Millrace.Connect.Sinks;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Connect.Mongo.Native;

/// <summary>The properties of MongoDB's own source connector, with its names and defaults.</summary>
internal static class NativeProperties
{
    public const string Formatters = "com.mongodb.kafka.connect.source.json.formatter.";
    public const string Copy = "startup.mode.copy.existing.";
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

    private static readonly SettingList Own = new();

    // The connection
    public static readonly StringSetting ConnectionUri = new(Own, "connection.uri",
        "mongodb://localhost:27017,localhost:27018,localhost:27019",
        "The replica set or the routers, with the user and the password");
    public static readonly BoolSetting MongoCustomAuthMechanismEnable = new(Own, "mongo.custom.auth.mechanism.enable",
        false, "Only false is supported", Among("false"))
    { Instead = "no Java class can run here: log in with a password, or with authMechanism=MONGODB-X509" };
    public static readonly StringSetting OffsetPartitionName = new(Own, "offset.partition.name", "",
        "The name under which the offset is stored; by default the hosts, the database and the collection");

    // The change stream
    public static readonly StringSetting Database = new(Own, "database", "", "The database to watch; all if empty");
    public static readonly StringSetting Collection = new(Own, "collection", "",
        "The collection to watch; all if empty");
    public static readonly StringSetting Pipeline = new(Own, "pipeline", "[]",
        "Aggregation stages for the events, as a JSON array");
    public static readonly StringSetting Collation = new(Own, "collation", "",
        "The collation of those stages, as JSON");
    public static readonly StringSetting FullDocument = new(Own, "change.stream.full.document", "",
        "Whether an update has the whole document", Among("", "default", "updateLookup", "whenAvailable", "required"));
    public static readonly StringSetting FullDocumentBeforeChange = new(Own,
        "change.stream.full.document.before.change", "", "Whether a change has the previous document",
        Among("", "default", "off", "whenAvailable", "required"));
    public static readonly BoolSetting ShowExpandedEvents = new(Own, "change.stream.show.expanded.events", false,
        "Also write the events of DDL");
    public static readonly LongSetting PollAwaitTimeMs = new(Own, "poll.await.time.ms", 5000,
        "How long an idle stream waits before its offset advances", Between(1, int.MaxValue));
    public static readonly IntSetting HeartbeatIntervalMs = new(Own, "heartbeat.interval.ms", 0,
        "Interval of heartbeat records; 0 for none", AtLeast(0));
    public static readonly StringSetting HeartbeatTopicName = new(Own, "heartbeat.topic.name", "__mongodb_heartbeats",
        "The topic of the heartbeat records");

    // The first start
    public static readonly StringSetting StartupMode = new(Own, "startup.mode", "",
        "Where a connector without an offset starts; latest if empty",
        Among("", "latest", "timestamp", "copy_existing"));
    public static readonly StringSetting StartTime = new(Own, "startup.mode.timestamp.start.at.operation.time", "",
        "With timestamp: seconds since 1970, an instant in ISO 8601, or a $timestamp in extended JSON");
    public static readonly BoolSetting CopyExisting = new(Own, "copy.existing", false,
        "The old name of startup.mode=copy_existing");
    public static readonly StringSetting CopyPipeline = new(Own, "startup.mode.copy.existing.pipeline", "",
        "Aggregation stages for the copied documents");
    public static readonly StringSetting CopyNamespaceRegex = new(Own, "startup.mode.copy.existing.namespace.regex", "",
        "Only collections with a match in database.collection are copied");
    public static readonly BoolSetting CopyAllowDiskUse = new(Own, "startup.mode.copy.existing.allow.disk.use", true,
        "Whether those stages may use the disk");
    public static readonly StringSetting OldCopyPipeline = new(Own, "copy.existing.pipeline", "",
        "Aggregation stages for the copied documents");
    public static readonly StringSetting OldCopyNamespaceRegex = new(Own, "copy.existing.namespace.regex", "",
        "Only collections with a match in database.collection are copied");
    public static readonly BoolSetting OldCopyAllowDiskUse = new(Own, "copy.existing.allow.disk.use", true,
        "Whether those stages may use the disk");

    // Topics and records
    public static readonly StringSetting TopicPrefix = new(Own, "topic.prefix", "", "First part of every topic name");
    public static readonly StringSetting TopicSuffix = new(Own, "topic.suffix", "", "Last part of every topic name");
    public static readonly StringSetting TopicSeparator = new(Own, "topic.separator", ".",
        "Separator between the parts of a topic name");
    public static readonly StringSetting TopicNamespaceMap = new(Own, "topic.namespace.map", "",
        "Topics by database, collection or expression, as JSON");
    public static readonly StringSetting TopicMapper = new(Own, "topic.mapper", Mapper,
        "Only the default is supported", Among(Mapper))
    { Instead = "no Java class can run here: use topic.namespace.map, or a RegexRouter" };
    public static readonly BoolSetting PublishFullDocumentOnly = new(Own, "publish.full.document.only", false,
        "The value is the document and not the event");
    public static readonly BoolSetting TombstoneOnDelete = new(Own, "publish.full.document.only.tombstone.on.delete",
        false, "With that, a delete is a record with a null value");
    public static readonly BoolSetting DocumentKeyAsKey = new(Own, "change.stream.document.key.as.key", true,
        "The key is the documentKey and not the event's _id");
    public static readonly StringSetting OutputFormatKey = new(Own, "output.format.key", "json",
        "The form of keys", Among("json", "bson", "schema"));
    public static readonly StringSetting OutputFormatValue = new(Own, "output.format.value", "json",
        "The form of values", Among("json", "bson", "schema"));
    public static readonly StringSetting OutputJsonFormatter = new(Own, "output.json.formatter",
        Formatters + "DefaultJson", "The dialect of extended JSON",
        Among(Formatters + "DefaultJson", Formatters + "ExtendedJson", Formatters + "SimplifiedJson"));
    public static readonly StringSetting OutputSchemaKey = new(Own, "output.schema.key", KeySchema,
        "With schema: the Avro schema of the event's key fields");
    public static readonly StringSetting OutputSchemaValue = new(Own, "output.schema.value", ValueSchema,
        "With schema: the Avro schema of the values");
    public static readonly BoolSetting OutputSchemaInferValue = new(Own, "output.schema.infer.value", false,
        "With schema: derive a schema from each value");
    public static readonly ListSetting AllowedLosses = new(Own, Losses.Property, "",
        "With rounding, a value may lose the digits that its field lacks", Among("rounding"));

    // Errors
    public static readonly StringSetting MongoErrorsTolerance = new(Own, "mongo.errors.tolerance", "none",
        "all: skip a document that does not fit its schema, and lost history; errors.tolerance if not given",
        Among("none", "all"));
    public static readonly StringSetting DeadLetters = new(Own, "errors.deadletterqueue.topic.name", "",
        "The topic for the skipped documents");
    public static readonly StringSetting MongoDeadLetters = new(Own, "mongo.errors.deadletterqueue.topic.name", "",
        "The topic for the skipped documents");

    public static SourceProperties All { get; } =
        new("mongodb", NativeSource.Class, [.. Own, .. StoreProperties.All])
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

    private static void Check(ConnectorConfig config, ConfigReport report)
    {
        report.Check(() => NativeConnection.UrlOf(config));
        var settings = new NativeSettings(config);
        var idle = new List<(string Prefix, string Reason)>();
        if (settings.StartupMode != "copy_existing")
            idle.AddRange([(Copy, "no data is copied"), ("copy.existing.", "no data is copied")]);
        if (settings.StartupMode != "timestamp")
            idle.Add((StartTime, "startup.mode is not timestamp"));
        if (!config[PublishFullDocumentOnly])
            idle.Add(("publish.full.document.only.", "publish.full.document.only is false"));
        else if (config[FullDocument] is not ("" or "updateLookup"))
            report.Warn(FullDocument, "publish.full.document.only always looks the document up");
        if (config[OutputFormatKey] != "schema")
            idle.Add(("output.schema.key", "output.format.key is not schema"));
        if (config[OutputFormatValue] != "schema")
            idle.Add(("output.schema.infer.value", "output.format.value is not schema"));
        if (config[OutputFormatValue] != "schema" || config[OutputSchemaInferValue])
            idle.Add(("output.schema.value", "the values have no fixed schema"));
        if (!settings.ToleratesErrors && settings.DeadLetterTopic.Length > 0)
            report.Warn(DeadLetters, "it gets records only with errors.tolerance=all");
        foreach (var property in All.All.Values.Where(property => config.TextOf(property) != property.Default))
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
