using System.Text.RegularExpressions;
using Millrace.Connect.Cdc.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Mongo.Events;
using Millrace.Protocol.Config;
using MongoDB.Bson;
using static Millrace.Protocol.Config.ConfigRule;

namespace Millrace.Connect.Mongo.Source;

/// <summary>The properties of the MongoDB source, with Debezium's names.</summary>
internal static class SourceSettings
{
    public const string Filters = "snapshot.collection.filter.overrides";
    public const string StartTime = "capture.start.op.time";

    private static readonly string[] Lists =
        ["database.include.list", "database.exclude.list", "collection.include.list", "collection.exclude.list"];

    public static SourceProperties All { get; } =
        new("mongodb", "io.debezium.connector.mongodb.MongoDbConnector", [.. Connection(), .. Capture()])
        {
            Relational = false,
            IsFamily = key => key.StartsWith(Filters + ".", StringComparison.Ordinal),
            Derive = Derive,
            Check = Check,
            Renamed = new Dictionary<string, string>
            {
                ["mongodb.hosts"] = ClientSettings.Url,
                ["mongodb.name"] = "topic.prefix",
                ["database.whitelist"] = Lists[0],
                ["database.blacklist"] = Lists[1],
                ["collection.whitelist"] = Lists[2],
                ["collection.blacklist"] = Lists[3],
                ["field.blacklist"] = "field.exclude.list",
            },
            RenamedValue = (key, value) => key == "mongodb.hosts" && value.Length > 0 ? UrlOf(value) : value,
            Original = OriginalProperties.None
                .Harmless("the connection string decides, with directConnection", "mongodb.members.auto.discover")
                .Harmless("a sharded cluster is always read through mongos", "mongodb.connection.mode",
                    "mongodb.connection.string.shard.params")
                .Harmless("the driver follows changes of the replica set", "mongodb.poll.interval.ms")
                .Harmless("a position of one replica set or shard is not read", "mongodb.allow.offset.invalidation")
                .Harmless("a CDC connector always runs one task", "mongodb.task.id")
                .Harmless("see errors.retry.delay.*", "connect.backoff.initial.delay.ms",
                    "connect.backoff.max.delay.ms")
                .Harmless("errors.max.retries limits the retries", "connect.max.attempts")
                .Harmless("see snapshot.max.threads", "initial.sync.max.threads"),
        };

    public static bool WantsBefore(ConnectorConfig config) =>
        config.String("capture.mode").EndsWith("with_pre_image", StringComparison.Ordinal);

    /// <summary>Where an update's document comes from: lookup or post_image; null if it has none.</summary>
    public static string? AfterOf(ConnectorConfig config) =>
        config.String("capture.mode").Contains("update_full", StringComparison.Ordinal)
            ? config.String("capture.mode.full.update.type") : null;

    /// <summary>Whether an update lacks its document only if that is gone. Other stages than $match may remove it.
    /// </summary>
    public static bool LooksUp(ConnectorConfig config) => AfterOf(config) is not null
        && PipelineOf(config).All(stage => (stage as BsonDocument)?.Contains("$match") == true);

    /// <exception cref="FormatException">cursor.pipeline is not an array in JSON.</exception>
    public static BsonArray PipelineOf(ConnectorConfig config) =>
        config.String("cursor.pipeline") is { Length: > 0 } json ? CaptureScope.Parse<BsonArray>(json) : [];

    private static IEnumerable<ConfigDefinition> Connection() =>
    [
        new(ClientSettings.Url, ConfigType.String, null,
            "The replica set or the routers: mongodb://host:27017/?replicaSet=rs0")
        {
            Required = true,
        },
        new("mongodb.user", ConfigType.String, "", "User, unless the connection string has one"),
        new("mongodb.password", ConfigType.Password, "", "Password of mongodb.user"),
        new("mongodb.authsource", ConfigType.String, "admin", "The database that holds the user"),
        new("mongodb.ssl.enabled", ConfigType.Boolean, "false", "Connect with TLS"),
        new("mongodb.ssl.invalid.hostname.allowed", ConfigType.Boolean, "false",
            "Accept a trusted certificate that is for another host"),
        .. Store("truststore", "the trusted certificates; the system's if empty"),
        .. Store("keystore", "the client's certificate and key"),
        new("mongodb.connect.timeout.ms", ConfigType.Int, "10000", "Timeout of a connection attempt", AtLeast(0)),
        new("mongodb.socket.timeout.ms", ConfigType.Int, "0", "Timeout of a response; 0 for none", AtLeast(0)),
        new("mongodb.server.selection.timeout.ms", ConfigType.Int, "10000",
            "Time to find a suitable member before the attempt fails", AtLeast(1)),
        new("mongodb.heartbeat.frequency.ms", ConfigType.Int, "10000", "Interval of the driver's checks of the members",
            AtLeast(500)),
        CaptureProperties.Class("mongodb.authentication.class",
            "io.debezium.connector.mongodb.connection.DefaultMongoDbAuthProvider",
            "log in with a password, or with authMechanism=MONGODB-X509 and mongodb.ssl.keystore"),
    ];

    private static IEnumerable<ConfigDefinition> Store(string name, string content) =>
    [
        new($"mongodb.ssl.{name}", ConfigType.String, "", $"File with {content}"),
        new($"mongodb.ssl.{name}.password", ConfigType.Password, "", $"Password of the {name}"),
        new($"mongodb.ssl.{name}.type", ConfigType.String, "PKCS12",
            "Accepted for compatibility: the format is recognised by the content", Among("PKCS12", "PEM", "JKS")),
    ];

    private static IEnumerable<ConfigDefinition> Capture() =>
    [
        new(Lists[0], ConfigType.List, "", "Databases to capture"),
        new(Lists[1], ConfigType.List, "", "Databases not to capture"),
        new(Lists[2], ConfigType.List, "", "Collections to capture, as database.collection"),
        new(Lists[3], ConfigType.List, "", "Collections not to capture, as database.collection"),
        new("filters.match.mode", ConfigType.String, "regex", "Whether those lists have expressions or names",
            Among("regex", "literal")),
        new("field.exclude.list", ConfigType.List, "", "Fields not to capture, as database.collection.path"),
        new("field.renames", ConfigType.List, "", "Fields to rename, as database.collection.path:newName"),
        new("capture.mode", ConfigType.String, "change_streams_update_full",
            "Whether updates have the whole document, and changes the previous one",
            Among("change_streams", "change_streams_update_full", "change_streams_with_pre_image",
                "change_streams_update_full_with_pre_image")),
        new("capture.mode.full.update.type", ConfigType.String, "lookup",
            "An update's document: the current one, or the one that the update left", Among("lookup", "post_image")),
        new("capture.scope", ConfigType.String, "deployment", "What the change stream watches",
            Among("deployment", "database", "collection")),
        new("capture.target", ConfigType.String, "", "The database or database.collection of capture.scope"),
        new(StartTime, ConfigType.Long, "-1",
            "With snapshot.mode=no_data, the first start's cluster time, as seconds * 2^32 + increment", AtLeast(-1)),
        new("cursor.max.await.time.ms", ConfigType.Int, "500",
            "How long an idle stream waits before its position advances", Between(1, 60_000)),
        new("cursor.pipeline", ConfigType.String, "", "Aggregation stages for the change stream, as a JSON array"),
        new("cursor.pipeline.order", ConfigType.String, "internal_first",
            "Without effect: the lists of collections always apply",
            Among("internal_first", "user_first", "user_only")),
        new("cursor.oversize.handling.mode", ConfigType.String, "split",
            "Action for an event of more than 16 MiB; skip leaves out large documents", Among("split", "fail", "skip")),
        new("cursor.oversize.skip.threshold", ConfigType.Int, "0", "With skip: the largest document's size in bytes",
            AtLeast(0)),
        new(Filters, ConfigType.List, "", $"Collections with a query in {Filters}.DATABASE.COLLECTION"),
        new("heartbeat.action.query", ConfigType.String, "", "Not needed: the position advances by itself", Among(""))
        {
            Instead = "is not supported for MongoDB, whose position advances without writes; remove it",
        },
    ];

    /// <summary>Converts a list such as rs0/a:27017,b:27017, whose replica set is optional.</summary>
    private static string UrlOf(string hosts) =>
        hosts.Replace(" ", "", StringComparison.Ordinal).Split('/', 2) is var parts && parts is [var set, var members]
            ? $"mongodb://{members}/?replicaSet={Uri.EscapeDataString(set)}" : $"mongodb://{parts[0]}";

    private static void Derive(Dictionary<string, string> values, ConfigReport report)
    {
        if (values["filters.match.mode"] == "literal")
        {
            foreach (var list in Lists)
                values[list] = ConnectorConfig.Join(
                    list, ConnectorConfig.Split(values[list]).Select(name => $"(?-i:{Regex.Escape(name)})"));
        }

        if (values["capture.scope"] == "deployment" && values["capture.target"].Length > 0)
            report.Warn("capture.target", "capture.scope is deployment");
        if (values["cursor.oversize.handling.mode"] != "skip" && values["cursor.oversize.skip.threshold"] != "0")
            report.Warn("cursor.oversize.skip.threshold", "cursor.oversize.handling.mode is not skip");
        if (values["cursor.oversize.handling.mode"] == "skip" && values["cursor.oversize.skip.threshold"] == "0")
            report.Add("cursor.oversize.skip.threshold", null, "is required by cursor.oversize.handling.mode=skip");
    }

    private static void Check(ConnectorConfig config, ConfigReport report)
    {
        report.Check(() => FieldRules.Entries(config));
        report.Check(() => CaptureScope.Of(config));
        report.Check(() => Json("cursor.pipeline", () => PipelineOf(config)));
        if (config.String(ClientSettings.Url).Length > 0)
            report.Check(() => ClientSettings.UrlOf(config));
        if (config.Long(StartTime) > 0 && config.String("snapshot.mode") != "no_data")
            report.Warn(StartTime, "the stream starts at the snapshot, unless snapshot.mode is no_data");
        if (AfterOf(config) is null && config.String("capture.mode.full.update.type") != "lookup")
            report.Warn("capture.mode.full.update.type", "capture.mode has no whole documents");
        foreach (var key in config.List(Filters).Select(name => $"{Filters}.{name}"))
            report.Check(() => Json(key, () => CaptureScope.Parse<BsonDocument>(
                config.All.GetValueOrDefault(key) ?? throw new ConfigException(key, null, "is required"))));
        foreach (var (key, _) in config.Family(Filters + ".")
            .ExceptBy(config.List(Filters), filter => filter.Key[(Filters.Length + 1)..]))
            report.Warn(key, $"its collection is not listed in {Filters}");

        static void Json(string key, Action parse)
        {
            try
            {
                parse();
            }
            catch (FormatException e)
            {
                throw new ConfigException(key, null, $"is not valid extended JSON: {e.Message}");
            }
        }
    }
}
