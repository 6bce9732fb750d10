using System.Text.RegularExpressions;
using Millrace.Base.Config;
using Millrace.Connect.Cdc.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Mongo.Events;
using MongoDB.Bson;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Connect.Mongo.Source;

/// <summary>The properties of the MongoDB source, with Debezium's names.</summary>
internal static class SourceSettings
{
    private static readonly SettingList Own = new();

    // The connection
    public static readonly StringSetting ConnectionString = new(Own, ClientSettings.Url, null,
        "The replica set or the routers: mongodb://host:27017/?replicaSet=rs0")
    { Required = true };
    public static readonly StringSetting User = new(Own, "mongodb.user", "",
        "User, unless the connection string has one");
    public static readonly PasswordSetting Password = new(Own, "mongodb.password", "", "Password of mongodb.user");
    public static readonly StringSetting Authsource = new(Own, "mongodb.authsource", "admin",
        "The database that holds the user");
    public static readonly BoolSetting SslEnabled = new(Own, "mongodb.ssl.enabled", false, "Connect with TLS");
    public static readonly BoolSetting SslInvalidHostnameAllowed = new(Own, "mongodb.ssl.invalid.hostname.allowed",
        false, "Accept a trusted certificate that is for another host");
    public static readonly PathSetting SslTruststore = new(Own, "mongodb.ssl.truststore", "",
        "File with the trusted certificates; the system's if empty");
    public static readonly PasswordSetting SslTruststorePassword = new(Own, "mongodb.ssl.truststore.password", "",
        "Password of the truststore");
    public static readonly StringSetting SslTruststoreType = new(Own, "mongodb.ssl.truststore.type", "PKCS12",
        "Accepted for compatibility: the format is recognised by the content", Among("PKCS12", "PEM", "JKS"));
    public static readonly PathSetting SslKeystore = new(Own, "mongodb.ssl.keystore", "",
        "File with the client's certificate and key");
    public static readonly PasswordSetting SslKeystorePassword = new(Own, "mongodb.ssl.keystore.password", "",
        "Password of the keystore");
    public static readonly StringSetting SslKeystoreType = new(Own, "mongodb.ssl.keystore.type", "PKCS12",
        "Accepted for compatibility: the format is recognised by the content", Among("PKCS12", "PEM", "JKS"));
    public static readonly IntSetting ConnectTimeoutMs = new(Own, "mongodb.connect.timeout.ms", 10_000,
        "Timeout of a connection attempt", AtLeast(0));
    public static readonly IntSetting SocketTimeoutMs = new(Own, "mongodb.socket.timeout.ms", 0,
        "Timeout of a response; 0 for none", AtLeast(0));
    public static readonly IntSetting ServerSelectionTimeoutMs = new(Own, "mongodb.server.selection.timeout.ms", 10_000,
        "Time to find a suitable member before the attempt fails", AtLeast(1));
    public static readonly IntSetting HeartbeatFrequencyMs = new(Own, "mongodb.heartbeat.frequency.ms", 10_000,
        "Interval of the driver's checks of the members", AtLeast(500));
    public static readonly StringSetting AuthenticationClass = CaptureProperties.Class(Own,
        "mongodb.authentication.class", "io.debezium.connector.mongodb.connection.DefaultMongoDbAuthProvider",
        "log in with a password, or with authMechanism=MONGODB-X509 and mongodb.ssl.keystore");

    // What is captured
    public static readonly ListSetting DatabaseIncludeList = new(Own, "database.include.list", "",
        "Databases to capture");
    public static readonly ListSetting DatabaseExcludeList = new(Own, "database.exclude.list", "",
        "Databases not to capture");
    public static readonly ListSetting CollectionIncludeList = new(Own, "collection.include.list", "",
        "Collections to capture, as database.collection");
    public static readonly ListSetting CollectionExcludeList = new(Own, "collection.exclude.list", "",
        "Collections not to capture, as database.collection");
    public static readonly StringSetting FiltersMatchMode = new(Own, "filters.match.mode", "regex",
        "Whether those lists have expressions or names", Among("regex", "literal"));
    public static readonly StringSetting CaptureMode = new(Own, "capture.mode", "change_streams_update_full",
        "Whether updates have the whole document, and changes the previous one",
        Among("change_streams", "change_streams_update_full", "change_streams_with_pre_image",
            "change_streams_update_full_with_pre_image"));
    public static readonly StringSetting CaptureModeFullUpdateType = new(Own, "capture.mode.full.update.type", "lookup",
        "An update's document: the current one, or the one that the update left", Among("lookup", "post_image"));
    public static readonly StringSetting Scope = new(Own, "capture.scope", "deployment",
        "What the change stream watches", Among("deployment", "database", "collection"));
    public static readonly StringSetting CaptureTarget = new(Own, "capture.target", "",
        "The database or database.collection of capture.scope");
    public static readonly LongSetting StartTime = new(Own, "capture.start.op.time", -1,
        "With snapshot.mode=no_data, the first start's cluster time, as seconds * 2^32 + increment", AtLeast(-1));
    public static readonly IntSetting CursorMaxAwaitTimeMs = new(Own, "cursor.max.await.time.ms", 500,
        "How long an idle stream waits before its position advances", Between(1, 60_000));
    public static readonly StringSetting CursorPipeline = new(Own, "cursor.pipeline", "",
        "Aggregation stages for the change stream, as a JSON array");
    public static readonly StringSetting CursorPipelineOrder = new(Own, "cursor.pipeline.order", "internal_first",
        "Without effect: the lists of collections always apply", Among("internal_first", "user_first", "user_only"))
    { HasNoEffect = true };
    public static readonly StringSetting CursorOversizeHandlingMode = new(Own, "cursor.oversize.handling.mode", "split",
        "Action for an event of more than 16 MiB; skip leaves out large documents", Among("split", "fail", "skip"));
    public static readonly IntSetting CursorOversizeSkipThreshold = new(Own, "cursor.oversize.skip.threshold", 0,
        "With skip: the largest document's size in bytes", AtLeast(0));
    public static readonly ListSetting Filters = new(Own, "snapshot.collection.filter.overrides", "",
        "Collections with a query in snapshot.collection.filter.overrides.DATABASE.COLLECTION");
    public static readonly StringSetting HeartbeatActionQuery = new(Own, "heartbeat.action.query", "",
        "Not needed: the position advances by itself", Among(""))
    { Instead = "is not supported for MongoDB, whose position advances without writes; remove it" };

    private static readonly ListSetting[] Lists =
        [DatabaseIncludeList, DatabaseExcludeList, CollectionIncludeList, CollectionExcludeList];

    public static SourceProperties All { get; } =
        new("mongodb", "io.debezium.connector.mongodb.MongoDbConnector",
            [.. Own, .. FieldRules.Properties, .. HiddenFields.Properties])
        {
            Relational = false,
            IsFamily = key => key.StartsWith(Filters + ".", StringComparison.Ordinal),
            Derive = Derive,
            Check = Check,
            Renamed = new Dictionary<string, string>
            {
                ["mongodb.hosts"] = ClientSettings.Url,
                ["mongodb.name"] = "topic.prefix",
                ["database.whitelist"] = DatabaseIncludeList,
                ["database.blacklist"] = DatabaseExcludeList,
                ["collection.whitelist"] = CollectionIncludeList,
                ["collection.blacklist"] = CollectionExcludeList,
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
        config[CaptureMode].EndsWith("with_pre_image", StringComparison.Ordinal);

    /// <summary>Where an update's document comes from: lookup or post_image; null if it has none.</summary>
    public static string? AfterOf(ConnectorConfig config) =>
        config[CaptureMode].Contains("update_full", StringComparison.Ordinal)
            ? config[CaptureModeFullUpdateType] : null;

    /// <summary>Whether an update lacks its document only if that is gone. Other stages than $match may remove it.
    /// </summary>
    public static bool LooksUp(ConnectorConfig config) => AfterOf(config) is not null
        && PipelineOf(config).All(stage => (stage as BsonDocument)?.Contains("$match") == true);

    /// <exception cref="FormatException">cursor.pipeline is not an array in JSON.</exception>
    public static BsonArray PipelineOf(ConnectorConfig config) =>
        config[CursorPipeline] is { Length: > 0 } json ? CaptureScope.Parse<BsonArray>(json) : [];

    /// <summary>Converts a list such as rs0/a:27017,b:27017, whose replica set is optional.</summary>
    private static string UrlOf(string hosts) =>
        hosts.Replace(" ", "", StringComparison.Ordinal).Split('/', 2) is var parts && parts is [var set, var members]
            ? $"mongodb://{members}/?replicaSet={Uri.EscapeDataString(set)}" : $"mongodb://{parts[0]}";

    private static void Derive(Dictionary<string, string> values, ConfigReport report)
    {
        if (values[FiltersMatchMode] == "literal")
        {
            foreach (var list in Lists)
                values[list] = ConnectorConfig.Join(
                    list, ConnectorConfig.Split(values[list]).Select(name => $"(?-i:{Regex.Escape(name)})"));
        }

        if (values[Scope] == "deployment" && values[CaptureTarget].Length > 0)
            report.Warn(CaptureTarget, "capture.scope is deployment");
        if (values[CursorOversizeHandlingMode] != "skip" && values[CursorOversizeSkipThreshold] != "0")
            report.Warn(CursorOversizeSkipThreshold, "cursor.oversize.handling.mode is not skip");
        if (values[CursorOversizeHandlingMode] == "skip" && values[CursorOversizeSkipThreshold] == "0")
            report.Add(CursorOversizeSkipThreshold, null, "is required by cursor.oversize.handling.mode=skip");
    }

    private static void Check(ConnectorConfig config, ConfigReport report)
    {
        report.Check(() => FieldRules.Entries(config));
        report.Check(() => HiddenFields.Of(config, collection: ""));
        report.Check(() => CaptureScope.Of(config));
        report.Check(() => Json("cursor.pipeline", () => PipelineOf(config)));
        if (config[ConnectionString].Length > 0)
            report.Check(() => ClientSettings.UrlOf(config));
        if (config[StartTime] > 0 && config[SnapshotProperties.Mode] != "no_data")
            report.Warn(StartTime, "the stream starts at the snapshot, unless snapshot.mode is no_data");
        if (AfterOf(config) is null && config[CaptureModeFullUpdateType] != "lookup")
            report.Warn(CaptureModeFullUpdateType, "capture.mode has no whole documents");
        foreach (var key in config[Filters].Select(name => $"{Filters}.{name}"))
            report.Check(() => Json(key, () => CaptureScope.Parse<BsonDocument>(
                config.All.GetValueOrDefault(key) ?? throw ConfigException.Missing(key))));
        foreach (var (key, _) in config.Family(Filters + ".")
            .ExceptBy(config[Filters], filter => filter.Key[(Filters.Name.Length + 1)..]))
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
