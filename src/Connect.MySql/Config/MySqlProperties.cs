using System.Globalization;
using Millrace.Connect.Cdc.Config;
using Millrace.Connect.Config;
using Millrace.Protocol.Config;
using static Millrace.Protocol.Config.ConfigRule;

namespace Millrace.Connect.MySql.Config;

/// <summary>The properties of the MySQL and MariaDB connectors, with Debezium's names.</summary>
internal static class MySqlProperties
{
    public const string OnlyCapturedTables = "schema.history.internal.store.only.captured.tables.ddl";
    public const string StartTime = "binlog.start.time";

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

    public static SourceProperties Of(string name, string connectorClass) =>
        new(name, connectorClass, [.. Connection(), .. Binlog(), .. Values()])
        {
            Original = Original,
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
                    report.Warn("database.ssl.truststore", "only verify_ca and verify_identity check the certificate");
                Exclusive(config, "database.include.list", "database.exclude.list");
                Exclusive(config, "gtid.source.includes", "gtid.source.excludes");
                _ = new GtidSources(config);
                if (StartTimeOf(config) is not null && config.String("snapshot.mode") != "no_data")
                    report.Add(StartTime, config.String(StartTime), "needs snapshot.mode=no_data");
            },
        };

    /// <summary>Whether snapshot.mode is never, which is no_data except for where the first stream starts.</summary>
    public static bool ReadsWholeBinlog(ConnectorConfig config) =>
        "never".Equals(config.Given.GetValueOrDefault("snapshot.mode")?.Trim(), StringComparison.OrdinalIgnoreCase);

    /// <exception cref="ConfigException">The value is no time with an offset.</exception>
    public static DateTimeOffset? StartTimeOf(ConnectorConfig config)
    {
        var text = config.String(StartTime);
        if (text.Length == 0)
            return null;
        string[] formats = ["yyyy-MM-dd'T'HH:mm:ss.FFFFFFzzz", "yyyy-MM-dd'T'HH:mm:ss.FFFFFF'Z'"];
        if (DateTimeOffset.TryParseExact(
            text, formats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time))
            return time;
        throw new ConfigException(StartTime, text, "must be a time with its offset, such as 2025-03-01T08:00:00Z");
    }

    private static void Exclusive(ConnectorConfig config, string include, string exclude)
    {
        if (config.String(include).Length > 0 && config.String(exclude) is { Length: > 0 } value)
            throw new ConfigException(exclude, value, $"cannot be combined with {include}");
    }

    private static IEnumerable<ConfigDefinition> Connection() =>
    [
        new("database.hostname", ConfigType.String, null,
            "Host of the server; from a list (a,b:3307) the first writable one is used")
        {
            Required = true,
        },
        new("database.port", ConfigType.Int, "3306", "Port of the server", Between(1, 65535)),
        new("database.user", ConfigType.String, null,
            "User with SELECT, RELOAD, REPLICATION SLAVE and REPLICATION CLIENT")
        {
            Required = true,
        },
        new("database.password", ConfigType.Password, "", "Password of the user"),
        new("database.ssl.mode", ConfigType.String, "preferred", "Whether TLS is used and what it verifies",
            Among("disabled", "preferred", "required", "verify_ca", "verify_identity",
                "disable", "trust", "verify-ca", "verify-full")),
        new("database.ssl.truststore", ConfigType.String, "", "File of trusted certificates: PEM or PKCS #12"),
        new("database.ssl.truststore.password", ConfigType.Password, "", "Password of the truststore"),
        new("database.ssl.keystore", ConfigType.String, "", "File with the client's certificate and key"),
        new("database.ssl.keystore.password", ConfigType.Password, "", "Password of the keystore"),
        new("connect.timeout.ms", ConfigType.Int, "30000", "Time limit for connecting and logging in", AtLeast(1)),
        new("database.query.timeout.ms", ConfigType.Int, "600000",
            "How long the server may be silent during a query; 0 for no limit", AtLeast(0)),
        new(DriverProperties.InitialStatements, ConfigType.String, "",
            "Statements for each session but the binlog's, separated by semicolons"),
        new("database.include.list", ConfigType.List, "", "Regular expressions for the databases to capture"),
        new("database.exclude.list", ConfigType.List, "", "Regular expressions for the databases not to capture"),
    ];

    private static IEnumerable<ConfigDefinition> Binlog() =>
    [
        new("database.server.id", ConfigType.Long, "0",
            "The connector's ID as a replica, unique among the server's replicas; 0 picks a random one",
            Between(0, uint.MaxValue)),
        new(StartTime, ConfigType.String, "",
            "With snapshot.mode=no_data and no stored position: stream from this time, such as 2025-03-01T08:00:00Z"),
        new("gtid.source.includes", ConfigType.List, "", "Regular expressions for the GTID sources to read"),
        new("gtid.source.excludes", ConfigType.List, "", "Regular expressions for the GTID sources not to read"),
        new("gtid.source.filter.dml.events", ConfigType.Boolean, "true",
            "Skip the rows of transactions from other GTID sources"),
        new("include.schema.changes", ConfigType.Boolean, "true", "Publish DDL to the topic named topic.prefix"),
        new("include.schema.comments", ConfigType.Boolean, "false", "Schema changes contain tables' comments"),
        new("include.query", ConfigType.Boolean, "false",
            "source.query holds the statement, which is not masked; MySQL needs binlog_rows_query_log_events"),
        new(OnlyCapturedTables, ConfigType.Boolean, "false", "Keep the definitions of captured tables only"),
        new("snapshot.locking.mode", ConfigType.String, "minimal",
            "none never locks; the others lock only while the snapshot's readers start",
            Among("minimal", "minimal_percona", "minimal_percona_no_table_locks", "minimal_at_least_once", "extended",
                "none")),
        new("snapshot.lock.timeout.ms", ConfigType.Int, "10000",
            "How long a snapshot tries to get its lock, one second at a time", AtLeast(0)),
        new("streaming.spool.directory", ConfigType.String, "",
            "Where large transactions wait for their commit; by default the temporary directory"),
    ];

    private static IEnumerable<ConfigDefinition> Values() =>
    [
        new("time.precision.mode", ConfigType.String, "adaptive_time_microseconds", "How dates and times are written",
            Among("adaptive_time_microseconds", "connect", "isostring", "microseconds", "nanoseconds")),
        new("bigint.unsigned.handling.mode", ConfigType.String, "long",
            "BIGINT UNSIGNED as int64, which overflows from 2^63, or as a precise decimal", Among("long", "precise")),
        new("enable.time.adjuster", ConfigType.Boolean, "true", "Read the years 0 to 99 as 1970 to 2069"),
        new("event.converting.failure.handling.mode", ConfigType.String, "warn",
            "For a value that does not fit its event type: fail, or write null", Among("fail", "warn", "skip")),
        new("converters", ConfigType.List, "", "Names of custom converters; TinyIntOneToBooleanConverter is built in"),
    ];
}
