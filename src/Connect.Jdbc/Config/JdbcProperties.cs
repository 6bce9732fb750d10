using Millrace.Connect.Config;
using Millrace.Connect.S3;
using Millrace.Protocol.Config;

namespace Millrace.Connect.Jdbc.Config;

/// <summary>Whose connector a configuration is written for. The names and the defaults differ.</summary>
public enum JdbcFlavor
{
    Debezium,
    Confluent,

    /// <summary>Confluent's Redshift sink: its JDBC sink with aws.redshift.* in place of a URL.</summary>
    ConfluentRedshift,
}

/// <summary>The properties of the relational sink.</summary>
internal static class JdbcProperties
{
    public const string Passthrough = SinkNaming + "PassthroughCollectionNamingStrategy";
    private const string Naming = "io.debezium.connector.jdbc.naming.";
    private const string SinkNaming = "io.debezium.sink.naming.";

    private static readonly ConfigRule Zone = new("must be a time zone such as UTC, Europe/Paris or +08:00",
        text => JavaZones.Find(text) is not null);

    private static readonly ConfigRule Role = new("must be default or a role's ARN", text => text == "default"
        || (text.StartsWith("arn:", StringComparison.Ordinal)
            && text.All(c => char.IsAsciiLetterOrDigit(c) || ":/+=,.@_-".Contains(c))));

    private static readonly ConfigRule Style =
        ConfigRule.Among("default", "snake_case", "camel_case", "upper_case", "lower_case");

    private static readonly ConfigDefinition[] Url =
    [
        new("connection.url", ConfigType.String, null, "The database: jdbc:postgresql://host:port/db, or jdbc:mysql:, "
            + "jdbc:mariadb:, jdbc:sqlserver: or jdbc:redshift: in their drivers' forms.") { Required = true },
        new("connection.password", ConfigType.Password, "", "The user's password."),
    ];

    private static readonly ConfigDefinition[] Shared =
    [
        new("insert.mode", ConfigType.String, "insert", "Whether a record inserts its row, updates it, or does "
            + "whichever applies.", ConfigRule.Among("insert", "upsert", "update")),
        new("delete.enabled", ConfigType.Boolean, "false", "Applies delete events and tombstones."),
        new("truncate.enabled", ConfigType.Boolean, "false", "Applies truncate events."),
        new("offsets.table", ConfigType.String, "millrace_sink_offsets", "The table that keeps the offsets in the "
            + "rows' transaction. If it is empty, delivery is at least once."),
        new("dialect.sqlserver.identity.insert", ConfigType.Boolean, "false",
            "Writes the records' values into SQL Server's identity columns."),
        new("aws.redshift.iam.role", ConfigType.String, "default",
            "The ARN of the role with which Redshift reads the staged files.", Role),
        new("s3.staging.prefix", ConfigType.String, "millrace-staging",
            "The folder in s3.bucket.name for the files that Redshift loads.", new ConfigRule(
                "must consist of letters, digits and . _ - /",
                text => text.Length > 0 && text.All(c => char.IsAsciiLetterOrDigit(c) || "._-/".Contains(c)))),
        .. S3Settings.Properties,
    ];

    private static readonly ConfigDefinition[] Debezium =
    [
        new("connection.username", ConfigType.String, "", "The database user.") { Aliases = ["connection.user"] },
        new("primary.key.mode", ConfigType.String, "none", "Where the primary key's columns come from.",
            ConfigRule.Among("none", "kafka", "record_key", "record_value", "record_header")),
        new("primary.key.fields", ConfigType.List, "",
            "The fields that form the primary key, or the column for a key that is not a struct."),
        new("schema.evolution", ConfigType.String, "none", "With basic, missing tables and columns are created.",
            ConfigRule.Among("none", "validate-only", "basic")),
        new("collection.name.format", ConfigType.String, "${topic}", "The table's name. ${topic} is the topic with "
            + "underscores for its dots, and ${source.FIELD} a field of the event's source.")
        { Aliases = ["table.name.format"] },
        new("quote.identifiers", ConfigType.Boolean, "false", "Keeps the case of table and column names."),
        new("field.include.list", ConfigType.List, "", "The only fields to write, each as field or topic:field."),
        new("field.exclude.list", ConfigType.List, "", "The fields not to write, each as field or topic:field."),
        new("use.time.zone", ConfigType.String, "UTC", "The zone in which an instant is written to a column that "
            + "has no zone.", Zone) { Aliases = ["database.time_zone"] },
        new("collection.naming.strategy", ConfigType.String, SinkNaming + "DefaultCollectionNamingStrategy",
            "With the passthrough strategy, a topic's dots separate schema and table.", ConfigRule.Among(
                SinkNaming + "DefaultCollectionNamingStrategy", Passthrough, Naming + "DefaultTableNamingStrategy",
                Naming + "CustomCollectionNamingStrategy")) { Aliases = ["table.naming.strategy"] },
        new("column.naming.strategy", ConfigType.String, Naming + "DefaultColumnNamingStrategy",
            "Debezium's default or custom strategy for column names.",
            ConfigRule.Among(Naming + "DefaultColumnNamingStrategy", SinkNaming + "DefaultColumnNamingStrategy",
                Naming + "CustomColumnNamingStrategy")),
        new("collection.naming.style", ConfigType.String, "default", "The case of table names.", Style),
        new("collection.naming.prefix", ConfigType.String, "", "Text before each table's name."),
        new("collection.naming.suffix", ConfigType.String, "", "Text after each table's name."),
        new("column.naming.style", ConfigType.String, "default", "The case of column names.", Style),
        new("column.naming.prefix", ConfigType.String, "", "Text before each column's name."),
        new("column.naming.suffix", ConfigType.String, "", "Text after each column's name."),
    ];

    private static readonly ConfigDefinition[] Confluent =
    [
        new("pk.mode", ConfigType.String, "none", "Where the primary key's columns come from.",
            ConfigRule.Among("none", "kafka", "record_key", "record_value")),
        new("pk.fields", ConfigType.List, "", "The fields that form the primary key, the column for a key that is not "
            + "a struct, or the three columns for pk.mode=kafka."),
        new("auto.create", ConfigType.Boolean, "false", "Creates missing tables."),
        new("auto.evolve", ConfigType.Boolean, "false", "Adds missing columns."),
        new("table.name.format", ConfigType.String, "${topic}",
            "The table's name, in which ${topic} is the topic. A dot separates schema and table."),
        new("quote.sql.identifiers", ConfigType.String, "always", "With always, table and column names keep their "
            + "case.", ConfigRule.Among("always", "never")),
        new("fields.whitelist", ConfigType.List, "", "The only fields of the value to write."),
        new("db.timezone", ConfigType.String, "UTC",
            "The zone in which an instant is written to a column that has no zone.", Zone),
    ];

    private static readonly ConfigDefinition[] Redshift =
    [
        new("aws.redshift.domain", ConfigType.String, null, "The cluster's host name.") { Required = true },
        new("aws.redshift.port", ConfigType.Int, "5439", "The cluster's port.", ConfigRule.Between(1, 65535)),
        new("aws.redshift.database", ConfigType.String, null, "The database.") { Required = true },
        new("aws.redshift.user", ConfigType.String, null, "The database user.") { Required = true },
        new("aws.redshift.password", ConfigType.Password, "", "The user's password."),
    ];

    public static IEnumerable<ConfigDefinition> Of(JdbcFlavor flavor) => flavor switch
    {
        JdbcFlavor.Debezium => [.. Url, .. Debezium, .. Shared],
        JdbcFlavor.Confluent =>
            [.. Url, new("connection.user", ConfigType.String, "", "The database user."), .. Confluent, .. Shared],
        _ => [.. Redshift, .. Confluent, .. Shared],
    };

    /// <summary>Confluent passes connection.NAME to the driver, as if it were a parameter of the URL.</summary>
    public static bool IsDriverParameter(string key) => key.StartsWith("connection.", StringComparison.Ordinal)
        && key is not ("connection.url" or "connection.user" or "connection.username" or "connection.password");
}
