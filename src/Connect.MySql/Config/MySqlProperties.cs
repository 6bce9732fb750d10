using System.Globalization;
using Millrace.Base.Config;
using Millrace.Connect.Cdc.Config;
using Millrace.Connect.Config;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Connect.MySql.Config;

/// <summary>The properties of the MySQL and MariaDB connectors, with Debezium's names.</summary>
internal static class MySqlProperties
{
    private const string Java = "it is for a Java process";
    private const string Never = "an event that is not understood always stops the connector";

    private static readonly OriginalProperties Original = OriginalProperties.None
        .Harmless("transactions are always published after their commit", "binlog.buffer.size")
        .Harmless("a lost connection is always opened again", "connect.keep.alive", "connect.keep.alive.interval.ms")
        .Harmless("database.include.list chooses the databases", "database.dbname")
        .Harmless(Java, "database.jdbc.driver", "database.protocol", "use.nongraceful.disconnect")
        .Harmless("one connection reads the binlog", "database.server.id.offset")
        .Harmless("the server's product is detected", "connector.adapter")
        .Harmless(Never, "event.deserialization.failure.handling.mode")
        .Harmless("a new GTID source is always read from its start", "gtid.new.channel.position")
        .Harmless("gap.policy applies to a table whose columns are not known", "inconsistent.schema.handling.mode")
        .Harmless("rows are always streamed", "min.row.count.to.stream.results")
        .Harmless("DDL that is not understood concerns only its own table",
            "schema.history.internal.skip.unparseable.ddl")
        .Harmless("tables that are added to the lists get an incremental snapshot", "snapshot.new.tables")
        .Harmless("snapshot.select.statement.overrides changes the query", "snapshot.query.mode");

    private static readonly SettingList Own = new();

    // The connection
    public static readonly StringSetting Hostname = new(Own, "database.hostname", null,
        "Host or socket of the server; from a list (a,b:3307) the first writable one is used")
    { Required = true };
    public static readonly IntSetting Port = new(Own, "database.port", 3306, "Port of the server", Between(1, 65535));
    public static readonly StringSetting User = new(Own, "database.user", null,
        "User with SELECT, RELOAD, REPLICATION SLAVE and REPLICATION CLIENT")
    { Required = true };
    public static readonly PasswordSetting Password = new(Own, "database.password", "", "Password of the user");
    public static readonly StringSetting SslMode = new(Own, "database.ssl.mode", "preferred",
        "Whether TLS is used and what it verifies",
        Among("disabled", "preferred", "required", "verify_ca", "verify_identity",
            "disable", "trust", "verify-ca", "verify-full"));
    public static readonly PathSetting SslTruststore = new(Own, "database.ssl.truststore", "",
        "File of trusted certificates: PEM, DER, PKCS12 or JKS");
    public static readonly PasswordSetting SslTruststorePassword = new(Own, "database.ssl.truststore.password", "",
        "Password of the truststore");
    public static readonly PathSetting SslKeystore = new(Own, "database.ssl.keystore", "",
        "File with the client's certificate and key");
    public static readonly PasswordSetting SslKeystorePassword = new(Own, "database.ssl.keystore.password", "",
        "Password of the keystore");
    public static readonly IntSetting ConnectTimeoutMs = new(Own, "connect.timeout.ms", 30_000,
        "Time limit for connecting and logging in", AtLeast(1));
    public static readonly IntSetting QueryTimeoutMs = new(Own, "database.query.timeout.ms", 600_000,
        "How long the server may be silent during a query; 0 for no limit", AtLeast(0));
    public static readonly StringSetting InitialStatements = new(Own, "database.initial.statements", "",
        "Statements for each session but the binlog's, separated by semicolons");
    public static readonly ListSetting DatabaseIncludeList = new(Own, "database.include.list", "",
        "Regular expressions for the databases to capture");
    public static readonly ListSetting DatabaseExcludeList = new(Own, "database.exclude.list", "",
        "Regular expressions for the databases not to capture");

    // The binlog and snapshots
    public static readonly LongSetting ServerId = new(Own, "database.server.id", 0,
        "The connector's ID as a replica, unique among the server's replicas; 0 picks a random one",
        Between(0, uint.MaxValue));
    public static readonly StringSetting StartTime = new(Own, "binlog.start.time", "",
        "With snapshot.mode=no_data and no stored position: stream from this time, such as 2025-03-01T08:00:00Z");
    public static readonly ListSetting GtidSourceIncludes = new(Own, "gtid.source.includes", "",
        "Regular expressions for the GTID sources to read");
    public static readonly ListSetting GtidSourceExcludes = new(Own, "gtid.source.excludes", "",
        "Regular expressions for the GTID sources not to read");
    public static readonly BoolSetting GtidSourceFilterDmlEvents = new(Own, "gtid.source.filter.dml.events", true,
        "Skip the rows of transactions from other GTID sources");
    public static readonly BoolSetting IncludeSchemaChanges = new(Own, "include.schema.changes", true,
        "Publish DDL to the topic named topic.prefix");
    public static readonly BoolSetting IncludeSchemaComments = new(Own, "include.schema.comments", false,
        "Schema changes contain tables' comments");
    public static readonly BoolSetting IncludeQuery = new(Own, "include.query", false,
        "source.query holds the statement, which is not masked; MySQL needs binlog_rows_query_log_events");
    public static readonly BoolSetting OnlyCapturedTables = new(Own,
        "schema.history.internal.store.only.captured.tables.ddl", false,
        "Keep the definitions of captured tables only");
    public static readonly StringSetting SnapshotLockingMode = new(Own, "snapshot.locking.mode", "minimal",
        "Unless it is set, tables are flushed only as the last resort. none never locks; the others may run FLUSH "
        + "TABLES WITH READ LOCK while the snapshot's readers start",
        Among("minimal", "minimal_percona", "minimal_percona_no_table_locks", "minimal_at_least_once", "extended",
            "none"));
    public static readonly IntSetting SnapshotLockTimeoutMs = new(Own, "snapshot.lock.timeout.ms", 10_000,
        "How long a snapshot tries to get its lock, one second at a time", AtLeast(0));
    public static readonly PathSetting StreamingSpoolDirectory = new(Own, "streaming.spool.directory", "",
        "Where large transactions wait for their commit; by default the temporary directory");

    // Values
    public static readonly StringSetting TimePrecisionMode = new(Own, "time.precision.mode",
        "adaptive_time_microseconds", "How dates and times are written",
        Among("adaptive_time_microseconds", "connect", "isostring", "microseconds", "nanoseconds"));
    public static readonly StringSetting BigintUnsignedHandlingMode = new(Own, "bigint.unsigned.handling.mode", "long",
        "BIGINT UNSIGNED as int64, which overflows from 2^63, or as a precise decimal", Among("long", "precise"));
    public static readonly BoolSetting EnableTimeAdjuster = new(Own, "enable.time.adjuster", true,
        "Read the years 0 to 99 as 1970 to 2069");
    public static readonly StringSetting EventConvertingFailureHandlingMode = new(Own,
        "event.converting.failure.handling.mode", "warn",
        "For a value that does not fit its event type: fail, or write null", Among("fail", "warn", "skip"));
    public static readonly ListSetting Converters = new(Own, "converters", "",
        "Names of custom converters; TinyIntOneToBooleanConverter is built in");

    private static IEnumerable<ConfigDefinition> All => [.. Own, .. TokenProperties.All];

    public static SourceProperties Of(string name, string connectorClass) =>
        new(name, connectorClass, All)
        {
            Original = Original,
            HasMigrations = true,
            Renamed = new Dictionary<string, string>
            {
                ["database.whitelist"] = "database.include.list",
                ["database.blacklist"] = "database.exclude.list",
                ["database.history.store.only.captured.tables.ddl"] = OnlyCapturedTables,
                ["database.history.store.only.monitored.tables.ddl"] = OnlyCapturedTables,
            },
            IsFamily = DriverProperties.IsKnown,
            Owns = BooleanColumns.Owns,
            Derive = DriverProperties.Derive,
            Check = (config, report) =>
            {
                _ = new BooleanColumns(config);
                if (ServerList.Of(config)[0]
                    is { Truststore.Length: > 0, SslMode: not ("verify_ca" or "verify_identity") })
                    report.Warn(SslTruststore, "only verify_ca and verify_identity check the certificate");
                Exclusive(config, DatabaseIncludeList, DatabaseExcludeList);
                Exclusive(config, GtidSourceIncludes, GtidSourceExcludes);
                _ = new GtidSources(config);
                if (StartTimeOf(config) is not null && config[SnapshotProperties.Mode] != "no_data")
                    report.Add(StartTime, config[StartTime], "needs snapshot.mode=no_data");
            },
        };

    /// <summary>Whether snapshot.mode is never, which is no_data except for where the first stream starts.</summary>
    public static bool ReadsWholeBinlog(ConnectorConfig config) =>
        "never".Equals(config.Given.GetValueOrDefault(SnapshotProperties.Mode)?.Trim(),
            StringComparison.OrdinalIgnoreCase);

    /// <exception cref="ConfigException">The value is no time with an offset.</exception>
    public static DateTimeOffset? StartTimeOf(ConnectorConfig config)
    {
        var text = config[StartTime];
        if (text.Length == 0)
            return null;
        string[] formats = ["yyyy-MM-dd'T'HH:mm:ss.FFFFFFzzz", "yyyy-MM-dd'T'HH:mm:ss.FFFFFF'Z'"];
        if (DateTimeOffset.TryParseExact(
            text, formats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time))
            return time;
        throw new ConfigException(StartTime, text, "must be a time with its offset, such as 2025-03-01T08:00:00Z");
    }

    private static void Exclusive(ConnectorConfig config, ListSetting include, ListSetting exclude)
    {
        if (config.TextOf(include).Length > 0 && config.TextOf(exclude) is { Length: > 0 } value)
            throw new ConfigException(exclude, value, $"cannot be combined with {include}");
    }
}
