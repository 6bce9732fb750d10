using System.Globalization;
using Millrace.Base.Config;
using Millrace.Connect.Cdc.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Sinks;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Connect.Jdbc.Polling;

/// <summary>The properties of the polling source, with Confluent's names and defaults.</summary>
internal static class PollingProperties
{
    private const string Provider = "io.confluent.connect.jdbc.util.DefaultJdbcCredentialsProvider";

    private static readonly string[] TableTypes =
        ["TABLE", "VIEW", "PARTITIONED TABLE", "MATERIALIZED VIEW", "FOREIGN TABLE"];

    private static readonly SettingList Own = new();

    // The connection
    public static readonly StringSetting ConnectionUrl = new(Own, "connection.url", null,
        "The database: jdbc:postgresql://host:port/db, or jdbc:mysql: or jdbc:mariadb: in their drivers' forms")
    { Required = true };
    public static readonly StringSetting ConnectionUser = new(Own, "connection.user", "", "The database user");
    public static readonly PasswordSetting ConnectionPassword = new(Own, "connection.password", "",
        "The user's password");
    public static readonly StringSetting JdbcCredentialsProviderClass = new(Own, "jdbc.credentials.provider.class",
        Provider, "Only the default is supported", Among(Provider))
    { Instead = "no Java class can run here: give connection.password, or a reference to a config provider" };
    public static readonly StringSetting TransactionIsolationMode = new(Own, "transaction.isolation.mode", "DEFAULT",
        "The isolation level of the queries",
        Among("DEFAULT", "READ_UNCOMMITTED", "READ_COMMITTED", "REPEATABLE_READ", "SERIALIZABLE"));

    // Tables or a query
    public static readonly StringSetting TopicPrefix = new(Own, "topic.prefix", "",
        "Text before each table's name; the whole topic of a query");
    public static readonly ListSetting TableWhitelist = new(Own, "table.whitelist", "",
        "Tables to poll, as table or schema.table");
    public static readonly ListSetting TableBlacklist = new(Own, "table.blacklist", "",
        "Tables not to poll, as table or schema.table");
    public static readonly ListSetting TableIncludeList = new(Own, "table.include.list", "",
        "Tables to poll, as case-sensitive expressions for schema.table");
    public static readonly ListSetting TableExcludeList = new(Own, "table.exclude.list", "",
        "Tables not to poll, as case-sensitive expressions for schema.table");
    public static readonly StringSetting SchemaPattern = new(Own, "schema.pattern", "",
        "PostgreSQL's schemas to search, as a LIKE pattern");
    public static readonly StringSetting CatalogPattern = new(Own, "catalog.pattern", "",
        "MySQL's databases to search, as a LIKE pattern");
    public static readonly ListSetting Types = new(Own, "table.types", "TABLE",
        $"Kinds of table to poll: {string.Join(", ", TableTypes)}");
    public static readonly LongSetting TablePollIntervalMs = new(Own, "table.poll.interval.ms", 60_000,
        "Interval of the search for new tables", AtLeast(0));
    public static readonly StringSetting Query = new(Own, "query", "", "A SELECT to poll in place of tables");
    public static readonly PasswordSetting QueryMasked = new(Own, "query.masked", "",
        "The same as query, but never shown");
    public static readonly StringSetting QuerySuffix = new(Own, "query.suffix", "",
        "SQL after each generated query, such as LIMIT 100000");

    // How new rows are found
    public static readonly StringSetting Mode = new(Own, "mode", null,
        "How new rows are found: bulk, incrementing, timestamp or timestamp+incrementing",
        Among("bulk", "incrementing", "timestamp", "timestamp+incrementing"))
    { Required = true };
    public static readonly StringSetting IncrementingColumnName = new(Own, "incrementing.column.name", "",
        "The column that grows with each new row; the table's auto-increment column if empty");
    public static readonly ListSetting IncrementingColumnMapping = new(Own, "incrementing.column.mapping", "",
        "That column for each table, as expression:column");
    public static readonly ListSetting TimestampColumnName = new(Own, "timestamp.column.name", "",
        "The columns with a row's last change; the first that is not NULL counts");
    public static readonly ListSetting TimestampColumnsMapping = new(Own, "timestamp.columns.mapping", "",
        "Those columns for each table, as expression:[column|column]");
    public static readonly StringSetting TimestampInitial = new(Own, "timestamp.initial", "",
        "Where a table without an offset starts, in milliseconds since 1970; -1 for now, empty for all rows",
        new ConfigRule("must be milliseconds since 1970, or -1", text => text.Length == 0
            || (long.TryParse(text, CultureInfo.InvariantCulture, out var time) && PollPosition.IsTime(time))));
    public static readonly LongSetting TimestampDelayIntervalMs = new(Own, "timestamp.delay.interval.ms", 0,
        "How old a timestamp must be before its row is read; it should cover the longest transaction",
        Between(-PollPosition.MaxDelayMs, PollPosition.MaxDelayMs));
    public static readonly BoolSetting ValidateNonNull = new(Own, "validate.non.null", true,
        "Refuse tables whose offset columns may be NULL");
    public static readonly IntSetting PollIntervalMs = new(Own, "poll.interval.ms", 5000,
        "Pause between two polls of all tables", AtLeast(1));
    public static readonly IntSetting BatchMaxRows = new(Own, "batch.max.rows", 1000,
        "Rows after which the offset is stored", AtLeast(1));

    // Values
    public static readonly StringSetting DbTimezone = new(Own, "db.timezone", "UTC",
        "The zone of the times that have none",
        new ConfigRule("must be a time zone such as UTC, Europe/Paris or +02:00",
            text => DatabaseZone.Find(text) is not null));
    public static readonly StringSetting TimestampGranularity = new(Own, "timestamp.granularity", "connect_logical",
        "The form of timestamps; connect_logical has milliseconds",
        Among("connect_logical", "micros_long", "micros_string", "micros_iso_datetime_string", "nanos_long",
            "nanos_string", "nanos_iso_datetime_string"));
    public static readonly StringSetting DateCalendarSystem = new(Own, "date.calendar.system", "LEGACY",
        "With LEGACY, dates before 1582 count as Julian", Among("LEGACY", "PROLEPTIC_GREGORIAN"));
    public static readonly StringSetting NumericMapping = new(Own, "numeric.mapping", "",
        "Whether PostgreSQL's numeric becomes an integer or a double",
        Among("", "none", "precision_only", "best_fit", "best_fit_eager_double"));
    public static readonly BoolSetting NumericPrecisionMapping = new(Own, "numeric.precision.mapping", false,
        "The old name of numeric.mapping=precision_only");
    public static readonly ListSetting AllowedLosses = new(Own, Losses.Property, "",
        "With rounding, a value may lose the digits that its field lacks", Among("rounding"));

    private static readonly ListSetting[] Filters =
        [TableWhitelist, TableBlacklist, TableIncludeList, TableExcludeList];

    public static SourceProperties All { get; } =
        new("jdbc", JdbcSource.Class, Own)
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

    private static void Check(ConnectorConfig config, ConfigReport report)
    {
        if (config[ConnectionUrl].Length == 0)
            return;
        var settings = new PollingSettings(config);
        CheckSelection(settings, report);
        CheckColumns(settings, report);
        if (settings.Url.Parameters.Count > 0)
            report.Warn(ConnectionUrl,
                $"driver parameters without effect: {string.Join(", ", settings.Url.Parameters.Keys)}");
        if (settings.IsMySql && settings.NumericMapping != "none")
            report.Warn(NumericMapping, "MySQL has only the type DECIMAL, which it does not change");
    }

    private static void CheckSelection(PollingSettings settings, ConfigReport report)
    {
        var config = settings.Config;
        var filters = Array.FindAll(Filters, key => config[key].Count > 0);
        if (config[Query].Length > 0 && config[QueryMasked].Length > 0)
            report.Add(QueryMasked, null, "cannot be set together with query; keep one of them");
        if (settings.Query is not null && filters.Length > 0)
            report.Add(filters[0], null, "cannot be set together with query; keep one of them");
        if (filters is [var first, var second, ..] && (first == TableWhitelist || first == TableBlacklist))
            report.Add(second, null, $"cannot be set together with {filters[0]}; keep one of them");
        if (settings.Query is not null && config[TopicPrefix].Length == 0)
            report.Add(TopicPrefix, null, "is required with query: the name of its topic");
        if (settings.TableTypes.Except(TableTypes).FirstOrDefault() is { } type)
            report.Add(Types, type, $"is not supported; use {string.Join(", ", TableTypes)}");
        var idle = settings.IsMySql ? SchemaPattern : CatalogPattern;
        if (config[idle].Length > 0)
            report.Warn(idle, settings.IsMySql ? "MySQL has no schemas; see catalog.pattern"
                : "connection.url names the database");
    }

    private static void CheckColumns(PollingSettings settings, ConfigReport report)
    {
        var (config, hasQuery) = (settings.Config, settings.Query is not null);
        foreach (var (isUsed, name, mapping) in new (bool, ConfigDefinition, ConfigDefinition)[]
        {
            (settings.UsesIncrementing, IncrementingColumnName, IncrementingColumnMapping),
            (settings.UsesTimestamp, TimestampColumnName, TimestampColumnsMapping),
        })
        {
            var given = Array.FindAll([name, mapping], key => ConfigText.Items(config.TextOf(key)).Length > 0);
            var isDetected = name == IncrementingColumnName && !hasQuery;
            if (!isUsed)
                Array.ForEach(given, key => report.Warn(key, "this mode does not use it"));
            else if (given.Contains(mapping) && (hasQuery || given.Length > 1))
                report.Add(mapping, null, $"cannot be set together with {(hasQuery ? Query : name)}");
            else if (given.Length == 0 && !isDetected)
                report.Add(name, null, $"is required with mode={config[Mode]}");
        }
        if (!settings.UsesTimestamp && config[TimestampInitial].Length > 0)
            report.Warn(TimestampInitial, "this mode does not use it");
        if (!settings.UsesTimestamp && config[TimestampDelayIntervalMs] != 0)
            report.Warn(TimestampDelayIntervalMs, "this mode does not use it");
    }
}
