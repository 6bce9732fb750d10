using Millrace.Base.Config;
using Millrace.Connect.Config;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Connect.ClickHouse.Config;

/// <summary>The properties of the sink, under the names of ClickHouse's own connector.</summary>
internal static class ClickHouseProperties
{
    public static readonly SettingList All = new();

    public static readonly StringSetting Hostname = new(All, "hostname", null, "The server.") { Required = true };
    public static readonly IntSetting Port = new(All, "port", 8443, "Its HTTP or HTTPS port.", Between(1, 65_535));
    public static readonly BoolSetting Ssl = new(All, "ssl", false, "Whether to use HTTPS.");
    public static readonly PathSetting TruststoreLocation = new(All, "ssl.truststore.location", "",
        "A file of the authorities to trust; the system's if empty.");
    public static readonly PasswordSetting TruststorePassword = new(All, "ssl.truststore.password", "",
        "The password of a PKCS12 or JKS truststore.");
    public static readonly PathSetting KeystoreLocation = new(All, "ssl.keystore.location", "",
        "A file with the client's certificate and key.");
    public static readonly PasswordSetting KeystorePassword = new(All, "ssl.keystore.password", "",
        "The password of a PKCS12 or JKS keystore.");
    public static readonly StringSetting Username = new(All, "username", "default", "The user.");
    public static readonly PasswordSetting Password = new(All, "password", "", "The user's password.");
    public static readonly StringSetting Database = new(All, "database", "default", "The database of the tables.");
    public static readonly IntSetting ConnectSeconds = new(All, "timeoutSeconds", 30,
        "How long to wait for a connection.", Between(1, 600));
    public static readonly IntSetting TimeoutMs = new(All, "clickhouseClientInsertTimeoutMs", 240_000,
        "How long to wait for a response.", AtLeast(1));
    public static readonly ListSetting ServerSettings = new(All, "clickhouseSettings", "",
        "Pairs name=value of ClickHouse's settings, for each request.");
    public static readonly ListSetting TableMap = new(All, "topic2TableMap", "",
        "Pairs topic=table. By default a table has its topic's name.");
    public static readonly BoolSetting AppliesChanges = new(All, "debeziumCDCEnabled", false,
        "Applies changes by their keys to a ReplacingMergeTree. Otherwise each record's value is appended.");
    public static readonly BoolSetting ExactlyOnce = new(All, "exactlyOnce", false,
        "Appends each record exactly once, with offsets in the table millrace_sink_offsets.");
    public static readonly BoolSetting AutoCreate = new(All, "auto.create", false, "Creates missing tables.");
    public static readonly BoolSetting AutoEvolve = new(All, "auto.evolve", false,
        "Adds missing columns. Otherwise their fields are left out, with a warning.");
    public static readonly IntSetting InsertIntervalMs = new(All, "insert.interval.ms", 200,
        "The least time between small inserts, each of which makes a part to merge.", Between(0, 10_000));

    public static OriginalProperties Unimplemented { get; } = OriginalProperties.None
        .Harmless("errors.max.retries and errors.retry.timeout limit retries", "retryCount=3")
        .Harmless("a table's definition is read before each insert", "tableRefreshInterval=0",
            "auto.evolve.ddl.refresh.retries=3")
        .Harmless("batch.size and insert.interval.ms size the inserts", "bufferCount=0", "bufferFlushTime=0",
            "ignorePartitionsWhenBatching=false")
        .Harmless("offsets are in the table millrace_sink_offsets, without Keeper", "zkPath=/kafka-connect",
            "zkDatabase=connect_state", "keeperOnCluster", "tolerateStateMismatch=false")
        .Harmless("only inserted records are committed", "reportInsertedOffsets=false", "reportInsertedOffsets=true")
        .Harmless("rows are always checked, and sent as RowBinary", "bypassRowBinary=false",
            "bypassSchemaValidation=false", "bypassFieldCleanup=false")
        .Harmless("the driver is not Java's", "client_version")
        .Harmless("a new column for a struct is a String with its JSON", "auto.evolve.struct.to.json=false")
        .Unsupported("use ssl, ssl.truststore.location and clickhouseSettings", "jdbcConnectionProperties=",
            "jdbcConnectionProperties=?sslmode=strict", "ssl_socket_sni")
        .Unsupported("set auto.create, or leave the topic out", "suppressTableExistenceException=false")
        .Unsupported("read JSON with JsonConverter", "customInsertFormat=false", "insertFormat=none")
        .Unsupported("set HTTPS_PROXY for the server", "proxyType=ignore", "proxyType=none", "proxyType=direct",
            "proxyType=", "proxyHost", "proxyPort=-1")
        .Unsupported("use one connector for each database", "enableDbTopicSplit=false", "dbTopicSplitChar")
        .Unsupported("use the transform TimestampConverter", "dateTimeFormats")
        .Unsupported("use a database with the engine Replicated", "clusterName");
}
