using System.Globalization;
using Millrace.Connect.Cdc.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Sinks;
using Millrace.Protocol.Config;
using static Millrace.Protocol.Config.ConfigRule;

namespace Millrace.Connect.Jdbc.Polling;

/// <summary>The properties of the polling source, with Confluent's names and defaults.</summary>
internal static class PollingProperties
{
    private const string Provider = "io.confluent.connect.jdbc.util.DefaultJdbcCredentialsProvider";

    private static readonly string[] Filters =
        ["table.whitelist", "table.blacklist", "table.include.list", "table.exclude.list"];

    private static readonly string[] TableTypes =
        ["TABLE", "VIEW", "PARTITIONED TABLE", "MATERIALIZED VIEW", "FOREIGN TABLE"];

    public static SourceProperties All { get; } =
        new("jdbc", JdbcSource.Class, [.. Connection(), .. Tables(), .. Modes(), .. Values()])
        {
            Relational = false,
            HasChangeEvents = false,
            IsFamily = JdbcProperties.IsDriverParameter,
            Check = Check,
            Original = OriginalProperties.None
                .Harmless("errors.max.retries and errors.retry.delay.* decide about retries",
                    "connection.attempts", "connection.backoff.ms", "query.retry.attempts")
                .Harmless("max.queue.size.in.bytes limits the rows in memory, and none waits for more",
                    "max.buffer.size", "poll.linger.ms")
                .Harmless("connection.url decides", "dialect.name")
                .Harmless("names are taken from the catalog, and always quoted", "quote.sql.identifiers")
                .Harmless("the tables are listed before the first poll", "table.monitoring.startup.polling.limit.ms")
                .Harmless("a stop cancels the query", "engine.shutdown.timeout"),
        };

    private static IEnumerable<ConfigDefinition> Connection() =>
    [
        new("connection.url", ConfigType.String, null,
            "The database: jdbc:postgresql://host:port/db, or jdbc:mysql: or jdbc:mariadb: in their drivers' forms")
        {
            Required = true,
        },
        new("connection.user", ConfigType.String, "", "The database user"),
        new("connection.password", ConfigType.Password, "", "The user's password"),
        new("jdbc.credentials.provider.class", ConfigType.String, Provider, "Only the default is supported",
            Among(Provider))
        {
            Instead = "no Java class can run here: give connection.password, or a reference to a config provider",
        },
        new("transaction.isolation.mode", ConfigType.String, "DEFAULT", "The isolation level of the queries",
            Among("DEFAULT", "READ_UNCOMMITTED", "READ_COMMITTED", "REPEATABLE_READ", "SERIALIZABLE")),
    ];

    private static IEnumerable<ConfigDefinition> Tables() =>
    [
        new("topic.prefix", ConfigType.String, "", "Text before each table's name; the whole topic of a query"),
        new(Filters[0], ConfigType.List, "", "Tables to poll, as table or schema.table"),
        new(Filters[1], ConfigType.List, "", "Tables not to poll, as table or schema.table"),
        new(Filters[2], ConfigType.List, "", "Tables to poll, as case-sensitive expressions for schema.table"),
        new(Filters[3], ConfigType.List, "", "Tables not to poll, as case-sensitive expressions for schema.table"),
        new("schema.pattern", ConfigType.String, "", "PostgreSQL's schemas to search, as a LIKE pattern"),
        new("catalog.pattern", ConfigType.String, "", "MySQL's databases to search, as a LIKE pattern"),
        new("table.types", ConfigType.List, "TABLE", $"Kinds of table to poll: {string.Join(", ", TableTypes)}"),
        new("table.poll.interval.ms", ConfigType.Long, "60000", "Interval of the search for new tables", AtLeast(0)),
        new("query", ConfigType.String, "", "A SELECT to poll in place of tables"),
        new("query.masked", ConfigType.Password, "", "The same as query, but never shown"),
        new("query.suffix", ConfigType.String, "", "SQL after each generated query, such as LIMIT 100000"),
    ];

    private static IEnumerable<ConfigDefinition> Modes() =>
    [
        new("mode", ConfigType.String, null, "How new rows are found: bulk, incrementing, timestamp or "
            + "timestamp+incrementing", Among("bulk", "incrementing", "timestamp", "timestamp+incrementing"))
        {
            Required = true,
        },
        new("incrementing.column.name", ConfigType.String, "",
            "The column that grows with each new row; the table's auto-increment column if empty"),
        new("incrementing.column.mapping", ConfigType.List, "", "That column for each table, as expression:column"),
        new("timestamp.column.name", ConfigType.List, "",
            "The columns with a row's last change; the first that is not NULL counts"),
        new("timestamp.columns.mapping", ConfigType.List, "",
            "Those columns for each table, as expression:[column|column]"),
        new("timestamp.initial", ConfigType.String, "",
            "Where a table without an offset starts, in milliseconds since 1970; -1 for now, empty for all rows",
            new ConfigRule("must be milliseconds since 1970, or -1", text => text.Length == 0
                || (long.TryParse(text, CultureInfo.InvariantCulture, out var time) && PollPosition.IsTime(time)))),
        new("timestamp.delay.interval.ms", ConfigType.Long, "0",
            "How old a timestamp must be before its row is read; it should cover the longest transaction",
            Between(-PollPosition.MaxDelayMs, PollPosition.MaxDelayMs)),
        new("validate.non.null", ConfigType.Boolean, "true", "Refuse tables whose offset columns may be NULL"),
        new("poll.interval.ms", ConfigType.Int, "5000", "Pause between two polls of all tables", AtLeast(1)),
        new("batch.max.rows", ConfigType.Int, "1000", "Rows after which the offset is stored", AtLeast(1)),
    ];

    private static IEnumerable<ConfigDefinition> Values() =>
    [
        new("db.timezone", ConfigType.String, "UTC", "The zone of the times that have none",
            new ConfigRule("must be a time zone such as UTC, Europe/Paris or +02:00",
                text => DatabaseZone.Find(text) is not null)),
        new("timestamp.granularity", ConfigType.String, "connect_logical",
            "The form of timestamps; connect_logical has milliseconds",
            Among("connect_logical", "micros_long", "micros_string", "micros_iso_datetime_string", "nanos_long",
                "nanos_string", "nanos_iso_datetime_string")),
        new("date.calendar.system", ConfigType.String, "LEGACY", "With LEGACY, dates before 1582 count as Julian",
            Among("LEGACY", "PROLEPTIC_GREGORIAN")),
        new("numeric.mapping", ConfigType.String, "", "Whether PostgreSQL's numeric becomes an integer or a double",
            Among("", "none", "precision_only", "best_fit", "best_fit_eager_double")),
        new("numeric.precision.mapping", ConfigType.Boolean, "false",
            "The old name of numeric.mapping=precision_only"),
        new(Losses.Property, ConfigType.List, "", "With rounding, a value may lose the digits that its field lacks",
            Among("rounding")),
    ];

    private static void Check(ConnectorConfig config, ConfigReport report)
    {
        if (config.String("connection.url").Length == 0)
            return;
        var settings = new PollingSettings(config);
        CheckSelection(settings, report);
        CheckColumns(settings, report);
        if (settings.Url.Parameters.Count > 0)
            report.Warn("connection.url",
                $"driver parameters without effect: {string.Join(", ", settings.Url.Parameters.Keys)}");
        if (settings.IsMySql && settings.NumericMapping != "none")
            report.Warn("numeric.mapping", "MySQL has only the type DECIMAL, which it does not change");
    }

    private static void CheckSelection(PollingSettings settings, ConfigReport report)
    {
        var config = settings.Config;
        var filters = Array.FindAll(Filters, key => config.List(key).Count > 0);
        if (config.String("query").Length > 0 && config.String("query.masked").Length > 0)
            report.Add("query.masked", null, "cannot be set together with query; keep one of them");
        if (settings.Query is not null && filters.Length > 0)
            report.Add(filters[0], null, "cannot be set together with query; keep one of them");
        if (filters is ["table.whitelist" or "table.blacklist", var second, ..])
            report.Add(second, null, $"cannot be set together with {filters[0]}; keep one of them");
        if (settings.Query is not null && config.String("topic.prefix").Length == 0)
            report.Add("topic.prefix", null, "is required with query: the name of its topic");
        if (settings.TableTypes.Except(TableTypes).FirstOrDefault() is { } type)
            report.Add("table.types", type, $"is not supported; use {string.Join(", ", TableTypes)}");
        var idle = settings.IsMySql ? "schema.pattern" : "catalog.pattern";
        if (config.String(idle).Length > 0)
            report.Warn(idle, settings.IsMySql ? "MySQL has no schemas; see catalog.pattern"
                : "connection.url names the database");
    }

    private static void CheckColumns(PollingSettings settings, ConfigReport report)
    {
        var (config, hasQuery) = (settings.Config, settings.Query is not null);
        foreach (var (isUsed, name, mapping) in new[]
        {
            (settings.UsesIncrementing, "incrementing.column.name", "incrementing.column.mapping"),
            (settings.UsesTimestamp, "timestamp.column.name", "timestamp.columns.mapping"),
        })
        {
            var given = Array.FindAll([name, mapping], key => config.List(key).Count > 0);
            var isDetected = name == "incrementing.column.name" && !hasQuery;
            if (!isUsed)
                Array.ForEach(given, key => report.Warn(key, "this mode does not use it"));
            else if (given.Contains(mapping) && (hasQuery || given.Length > 1))
                report.Add(mapping, null, $"cannot be set together with {(hasQuery ? "query" : name)}");
            else if (given.Length == 0 && !isDetected)
                report.Add(name, null, $"is required with mode={config.String("mode")}");
        }
        if (!settings.UsesTimestamp && config.String("timestamp.initial").Length > 0)
            report.Warn("timestamp.initial", "this mode does not use it");
        if (!settings.UsesTimestamp && config.Long("timestamp.delay.interval.ms") != 0)
            report.Warn("timestamp.delay.interval.ms", "this mode does not use it");
    }
}
