using Millrace.Base.Config;
using Millrace.Connect.Mongo.Tls;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Connect.Mongo;

/// <summary>Whose connector a configuration is written for. The defaults differ.</summary>
public enum MongoFlavor
{
    MongoDb,

    /// <summary>Debezium's sink: documents are always keyed, and dots in a topic become underscores.</summary>
    Debezium,
}

/// <summary>The events of a MongoDB source that a handler applies.</summary>
internal enum MongoEvents
{
    None,
    Debezium,

    /// <summary>MongoDB's own source writes the events of a change stream as they are.</summary>
    ChangeStream,
}

/// <summary>The properties of the MongoDB sink.</summary>
internal static class MongoProperties
{
    public const string Ids = "com.mongodb.kafka.connect.sink.processor.id.strategy.";
    public const string Override = "topic.override.";
    public const string InsertOne = Models + "InsertOneDefaultStrategy";
    public const string Copier = Cdc + "debezium.mongodb.ChangeStreamHandler";
    public const string Models = "com.mongodb.kafka.connect.sink.writemodel.strategy.";
    private const string Cdc = "com.mongodb.kafka.connect.sink.cdc.";
    private const string Handlers = Cdc + "debezium.rdbms.";

    public static Dictionary<string, MongoEvents> DocumentHandlers { get; } = new()
    {
        [Copier] = MongoEvents.Debezium,
        [Cdc + "debezium.mongodb.MongoDbHandler"] = MongoEvents.Debezium,
        [Cdc + "mongodb.ChangeStreamHandler"] = MongoEvents.ChangeStream,
    };

    private static readonly SettingList All = new();

    public static readonly StringSetting ConnectionUri = new(All, "connection.uri", null,
        "The connection string: mongodb://... or mongodb+srv://...")
    { Required = true, Aliases = ["mongodb.connection.string"] };
    public static readonly StringSetting Database = new(All, "database", null,
        "The database.")
    { Required = true, Aliases = ["sink.database"] };
    public static readonly StringSetting Collection = new(All, "collection", "${topic}",
        "The collection; ${topic} is the topic's name.")
    { Aliases = ["collection.name.format", "table.name.format"] };
    public static readonly StringSetting Handler = new(All, "change.data.capture.handler", "",
        "Each handler keeps one document for each key, and applies deletes. Those for MongoDB copy documents.",
        Among(["", Handlers + "RdbmsHandler", Handlers + "postgres.PostgresHandler",
            Handlers + "mysql.MysqlHandler", .. DocumentHandlers.Keys]));
    public static readonly StringSetting DocumentIdStrategy = new(All, "document.id.strategy", Ids + "BsonOidStrategy",
        "Without a handler, where _id comes from. With an ObjectId or Kafka's coordinates, each record is a new "
        + "document.",
        Among(Ids + "BsonOidStrategy", Ids + "KafkaMetaDataStrategy", Ids + "FullKeyStrategy",
            Ids + "ProvidedInKeyStrategy", Ids + "ProvidedInValueStrategy"));
    public static readonly BoolSetting OverwritesId = new(All, "document.id.strategy.overwrite.existing", false,
        "Whether the _id of document.id.strategy replaces the _id that a value has.");
    public static readonly StringSetting WritemodelStrategy = new(All, "writemodel.strategy",
        Models + "DefaultWriteModelStrategy", "Documents are replaced whole, or inserted if each record has a new _id.",
        Among(Models + "DefaultWriteModelStrategy", Models + "ReplaceOneDefaultStrategy", InsertOne));
    public static readonly BoolSetting DeleteOnNullValues = new(All, "delete.on.null.values", false,
        "Whether a tombstone deletes its document. With a handler it always does.");
    public static readonly StringSetting OffsetsCollection = new(All, "offsets.collection", "millrace_sink_offsets",
        "The collection that keeps the offsets in the documents' transaction.");

    public static IEnumerable<ConfigDefinition> Of(MongoFlavor flavor) =>
    [
        .. flavor == MongoFlavor.Debezium ? All.With(Handler with { Default = Handlers + "RdbmsHandler" }) : All,
        .. TimeSeries.Properties,
        .. StoreProperties.All,
    ];

    public static bool IsOverride(string key) => key.StartsWith(Override, StringComparison.Ordinal)
        && key.EndsWith(".collection", StringComparison.Ordinal) && key.Length > (Override + ".collection").Length;
}
