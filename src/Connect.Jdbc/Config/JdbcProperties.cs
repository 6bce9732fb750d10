using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.ObjectStores;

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

    private static readonly SettingList ByUrl = new();
    private static readonly SettingList Shared = new();
    private static readonly SettingList Debezium = new();
    private static readonly SettingList ConfluentUser = new();
    private static readonly SettingList Confluent = new();
    private static readonly SettingList Redshift = new();

    public static readonly StringSetting ConnectionUrl = new(ByUrl, "connection.url", null,
        "The database: jdbc:postgresql://host:port/db, or jdbc:mysql:, jdbc:mariadb:, jdbc:sqlserver: or "
        + "jdbc:redshift: in their drivers' forms.")
    { Required = true };
    public static readonly PasswordSetting ConnectionPassword = new(ByUrl, "connection.password", "",
        "The user's password.");

    // Every flavor
    public static readonly StringSetting InsertMode = new(Shared, "insert.mode", "insert",
        "Whether a record inserts its row, updates it, or does whichever applies.",
        ConfigRule.Among("insert", "upsert", "update"));
    public static readonly BoolSetting RecordKeyIsUnique = new(Shared, "record.key.is.unique", false,
        "Finds rows by the record's key alone if the key's fields name further columns. CREATE SINK sets it for a "
        + "view.");
    public static readonly BoolSetting DeleteEnabled = new(Shared, "delete.enabled", false,
        "Applies delete events and tombstones.");
    public static readonly BoolSetting TruncateEnabled = new(Shared, "truncate.enabled", false,
        "Applies truncate events.");
    public static readonly StringSetting OffsetsTable = new(Shared, "offsets.table", "millrace_sink_offsets",
        "The table that keeps the offsets in the rows' transaction. If it is empty, delivery is at least once.");
    public static readonly BoolSetting CascadesEnabled = new(Shared, "cascades.enabled", false,
        "Carries out CASCADE and SET NULL of the target's foreign keys while the session has them off, for a MySQL "
        + "source, which does not log them");
    public static readonly BoolSetting MigrationsEnabled = new(Shared, "migrations.enabled", false,
        "Applies the migrations of a source with provide.migrations to PostgreSQL, MySQL or MariaDB");
    public static readonly BoolSetting MigrationsDropEnabled = new(Shared, "migrations.drop.enabled", false,
        "Whether a migration may drop tables, columns and partitions. Otherwise it stops the task");
    public static readonly BoolSetting MigrationsCodeEnabled = new(Shared, "migrations.code.enabled", true,
        "Whether a superuser of PostgreSQL may create and call the functions that the source's tables use");
    public static readonly ListSetting MigrationsSkip = new(Shared, "migrations.skip", "",
        "Migrations to leave out, each as TOPIC-PARTITION-OFFSET");
    public static readonly BoolSetting ClearAbsentFields = new(Shared, "documents.clear.absent.fields", false,
        "For rows of ExtractNewDocumentState, writes NULL to the columns whose field a document lacks.");
    public static readonly BoolSetting DialectSqlserverIdentityInsert = new(Shared, "dialect.sqlserver.identity.insert",
        false, "Writes the records' values into SQL Server's identity columns.");
    public static readonly StringSetting RedshiftIamRole = new(Shared, "aws.redshift.iam.role", "default",
        "The ARN of the role with which Redshift reads the staged files.", Role);
    public static readonly StringSetting S3StagingPrefix = new(Shared, "s3.staging.prefix", "millrace-staging",
        "The folder in s3.bucket.name for the files that Redshift loads.",
        new ConfigRule(
            "must consist of letters, digits and . _ - /",
            text => text.Length > 0 && text.All(c => char.IsAsciiLetterOrDigit(c) || "._-/".Contains(c))));

    // Debezium's names
    public static readonly StringSetting ConnectionUsername = new(Debezium, "connection.username", "",
        "The database user.")
    { Aliases = ["connection.user"] };
    public static readonly StringSetting PrimaryKeyMode = new(Debezium, "primary.key.mode", "none",
        "Where the primary key's columns come from.",
        ConfigRule.Among("none", "kafka", "record_key", "record_value", "record_header"));
    public static readonly ListSetting PrimaryKeyFields = new(Debezium, "primary.key.fields", "",
        "The fields that form the primary key, or the column for a key that is not a struct.");
    public static readonly StringSetting SchemaEvolution = new(Debezium, "schema.evolution", "none",
        "With basic, missing tables and columns are created.", ConfigRule.Among("none", "validate-only", "basic"));
    public static readonly StringSetting CollectionNameFormat = new(Debezium, "collection.name.format", "${topic}",
        "The table's name. ${topic} is the topic with underscores for its dots, and ${source.FIELD} a field of the "
        + "event's source.")
    { Aliases = ["table.name.format"] };
    public static readonly BoolSetting QuoteIdentifiers = new(Debezium, "quote.identifiers", false,
        "Keeps the case of table and column names.");
    public static readonly ListSetting FieldIncludeList = new(Debezium, "field.include.list", "",
        "The only fields to write, each as field or topic:field.");
    public static readonly ListSetting FieldExcludeList = new(Debezium, "field.exclude.list", "",
        "The fields not to write, each as field or topic:field.");
    public static readonly StringSetting UseTimeZone = new(Debezium, "use.time.zone", "UTC",
        "The zone in which an instant is written to a column that has no zone.", Zone)
    { Aliases = ["database.time_zone"] };
    public static readonly StringSetting CollectionNamingStrategy = new(Debezium, "collection.naming.strategy",
        SinkNaming + "DefaultCollectionNamingStrategy",
        "With the passthrough strategy, a topic's dots separate schema and table.",
        ConfigRule.Among(
            SinkNaming + "DefaultCollectionNamingStrategy", Passthrough, Naming + "DefaultTableNamingStrategy",
            Naming + "CustomCollectionNamingStrategy"))
    { Aliases = ["table.naming.strategy"] };
    public static readonly StringSetting ColumnNamingStrategy = new(Debezium, "column.naming.strategy",
        Naming + "DefaultColumnNamingStrategy", "Debezium's default or custom strategy for column names.",
        ConfigRule.Among(Naming + "DefaultColumnNamingStrategy", SinkNaming + "DefaultColumnNamingStrategy",
            Naming + "CustomColumnNamingStrategy"));
    public static readonly StringSetting CollectionNamingStyle = new(Debezium, "collection.naming.style", "default",
        "The case of table names.", Style);
    public static readonly StringSetting CollectionNamingPrefix = new(Debezium, "collection.naming.prefix", "",
        "Text before each table's name.");
    public static readonly StringSetting CollectionNamingSuffix = new(Debezium, "collection.naming.suffix", "",
        "Text after each table's name.");
    public static readonly StringSetting ColumnNamingStyle = new(Debezium, "column.naming.style", "default",
        "The case of column names.", Style);
    public static readonly StringSetting ColumnNamingPrefix = new(Debezium, "column.naming.prefix", "",
        "Text before each column's name.");
    public static readonly StringSetting ColumnNamingSuffix = new(Debezium, "column.naming.suffix", "",
        "Text after each column's name.");

    // Confluent's names
    public static readonly StringSetting ConnectionUser =
        new(ConfluentUser, "connection.user", "", "The database user.");
    public static readonly StringSetting PkMode = new(Confluent, "pk.mode", "none",
        "Where the primary key's columns come from.", ConfigRule.Among("none", "kafka", "record_key", "record_value"));
    public static readonly ListSetting PkFields = new(Confluent, "pk.fields", "",
        "The fields that form the primary key, the column for a key that is not a struct, or the three columns for "
        + "pk.mode=kafka.");
    public static readonly BoolSetting AutoCreate = new(Confluent, "auto.create", false, "Creates missing tables.");
    public static readonly BoolSetting AutoEvolve = new(Confluent, "auto.evolve", false, "Adds missing columns.");
    public static readonly StringSetting TableNameFormat = new(Confluent, "table.name.format", "${topic}",
        "The table's name, in which ${topic} is the topic. A dot separates schema and table.");
    public static readonly StringSetting QuoteSqlIdentifiers = new(Confluent, "quote.sql.identifiers", "always",
        "With always, table and column names keep their case.", ConfigRule.Among("always", "never"));
    public static readonly ListSetting FieldsWhitelist = new(Confluent, "fields.whitelist", "",
        "The only fields of the value to write.");
    public static readonly StringSetting DbTimezone = new(Confluent, "db.timezone", "UTC",
        "The zone in which an instant is written to a column that has no zone.", Zone);

    // Confluent's Redshift sink
    public static readonly StringSetting RedshiftDomain = new(Redshift, "aws.redshift.domain", null,
        "The cluster's host name.")
    { Required = true };
    public static readonly IntSetting RedshiftPort = new(Redshift, "aws.redshift.port", 5439,
        "The cluster's port.", ConfigRule.Between(1, 65535));
    public static readonly StringSetting RedshiftDatabase = new(Redshift, "aws.redshift.database", null,
        "The database.")
    { Required = true };
    public static readonly StringSetting RedshiftUser = new(Redshift, "aws.redshift.user", null,
        "The database user.")
    { Required = true };
    public static readonly PasswordSetting RedshiftPassword = new(Redshift, "aws.redshift.password", "",
        "The user's password.");

    public static IEnumerable<ConfigDefinition> Of(JdbcFlavor flavor) => flavor switch
    {
        JdbcFlavor.Debezium => [.. ByUrl, .. Debezium, .. Shared, .. S3Properties.All, .. TokenProperties.All],
        JdbcFlavor.Confluent =>
            [.. ByUrl, .. ConfluentUser, .. Confluent, .. Shared, .. S3Properties.All, .. TokenProperties.All],
        _ => [.. Redshift, .. Confluent, .. Shared, .. S3Properties.All],
    };

    /// <summary>The driver's parameters that every flavor takes as properties, so that they need no escaping.</summary>
    public static bool IsStorePassword(string key) =>
        key is "connection.sslpassword" or "connection.keyStorePassword" or "connection.trustStorePassword";

    /// <summary>Confluent passes connection.NAME to the driver, as if it were a parameter of the URL.</summary>
    public static bool IsDriverParameter(string key) => key.StartsWith("connection.", StringComparison.Ordinal)
        && key is not ("connection.url" or "connection.user" or "connection.username" or "connection.password");
}
