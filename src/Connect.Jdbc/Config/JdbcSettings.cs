using Millrace.Connect.Config;
using Millrace.Connect.S3;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Config;

internal enum InsertMode
{
    Insert,
    Upsert,
    Update,
}

internal enum KeyMode
{
    None,
    Kafka,
    RecordKey,
    RecordValue,
    RecordHeader,
}

/// <summary>The relational sink's configuration, the same for every <see cref="JdbcFlavor"/>. Immutable.</summary>
internal sealed class JdbcSettings
{
    private readonly ConnectorConfig _config;
    private readonly bool _isDebezium;

    /// <exception cref="ConfigException">The URL or the format of table names is wrong.</exception>
    public JdbcSettings(ConnectorConfig config, JdbcFlavor flavor)
    {
        (_config, _isDebezium) = (config, flavor == JdbcFlavor.Debezium);
        var byUrl = flavor != JdbcFlavor.ConfluentRedshift;
        Url = JdbcUrl.Parse(byUrl ? config.String("connection.url")
            : $"jdbc:redshift://{config.String("aws.redshift.domain")}:{config.Int("aws.redshift.port")}/"
                + Uri.EscapeDataString(config.String("aws.redshift.database")));
        foreach (var (key, value) in config.Family("connection.").Where(p => JdbcProperties.IsDriverParameter(p.Key)))
            Url.Parameters.TryAdd(key["connection.".Length..], value);
        Driver = new DriverSettings(Url,
            config.String(byUrl ? Named("connection.username", "connection.user") : "aws.redshift.user"),
            config.String(byUrl ? "connection.password" : "aws.redshift.password"));
        Mode = Enum.Parse<InsertMode>(config.String("insert.mode"), ignoreCase: true);
        Keys = Enum.Parse<KeyMode>(
            config.String(KeyModeProperty).Replace("_", "", StringComparison.Ordinal), ignoreCase: true);
        KeyFields = config.List(KeyFieldsProperty);
        (Deletes, Truncates) = (config.Bool("delete.enabled"), config.Bool("truncate.enabled"));
        CreatesTables = _isDebezium ? config.String("schema.evolution") == "basic" : config.Bool("auto.create");
        AddsColumns = _isDebezium ? CreatesTables : config.Bool("auto.evolve");
        KeepsCase = Url.Product != Product.Redshift // it folds even quoted names
            && (_isDebezium ? config.Bool("quote.identifiers") : config.String("quote.sql.identifiers") == "always");
        Included = config.List(Named("field.include.list", "fields.whitelist"));
        Excluded = _isDebezium ? config.List("field.exclude.list") : [];
        Zone = JavaZones.Find(config.String(Named("use.time.zone", "db.timezone")))!;
        Names = new Naming(config, _isDebezium);
        Staging = config.String("s3.bucket.name").Length > 0 ? S3Settings.Of(config) : null;
        Context = config.Context;
    }

    public string Connector => _config.Name;

    public bool FollowsTransactions => _config.String("transactions.topic").Length > 0;

    public JdbcUrl Url { get; }

    public DriverSettings Driver { get; }

    public InsertMode Mode { get; }

    public KeyMode Keys { get; }

    public IReadOnlyList<string> KeyFields { get; }

    public bool Deletes { get; }

    public bool Truncates { get; }

    public bool CreatesTables { get; }

    public bool AddsColumns { get; }

    public bool KeepsCase { get; }

    public TimeZoneInfo Zone { get; }

    public Loss AllowedLosses => _config.AllowedLosses;

    public Naming Names { get; }

    /// <summary>Where Redshift's files are staged; null to send the rows in statements.</summary>
    public S3Settings? Staging { get; }

    public ConnectorContext Context { get; }

    public string StagingPrefix => _config.String("s3.staging.prefix").Trim('/');

    public string IamRole => _config.String("aws.redshift.iam.role");

    public bool InsertsIdentities => _config.Bool("dialect.sqlserver.identity.insert");

    /// <summary>Empty if only the consumer group keeps the offsets.</summary>
    public string OffsetsTable => _config.String("offsets.table");

    /// <summary>Whether a table has one row for each key of its records.</summary>
    public bool IsKeyed => Mode != InsertMode.Insert && Keys != KeyMode.Kafka;

    public string KeyModeProperty => Named("primary.key.mode", "pk.mode");

    public string KeyFieldsProperty => Named("primary.key.fields", "pk.fields");

    public string CreateSetting => Named("schema.evolution=basic", "auto.create=true");

    public string EvolveSetting => Named("schema.evolution=basic", "auto.evolve=true");

    /// <summary>The topics that reach the sink under their own names, as far as the configuration tells.</summary>
    public IReadOnlyList<string> KnownTopics =>
        _config.Family("transforms.").Any(p => p.Value.EndsWith("Router", StringComparison.Ordinal)
            || p.Value.Split('$')[0].Split('.')[^1] is "ExtractTopic" or "CollectionNameTransformation") ? []
            : _config.List("topics");

    private IReadOnlyList<string> Included { get; }

    private IReadOnlyList<string> Excluded { get; }

    public bool Includes(string topic, string field) => !Excluded.Contains(field)
        && !Excluded.Contains($"{topic}:{field}")
        && (Included.Count == 0 || Included.Contains(field) || Included.Contains($"{topic}:{field}"));

    /// <summary>Reports the combinations that cannot work, and the properties that have no effect.</summary>
    public void Check(ConfigReport report)
    {
        if (Mode != InsertMode.Insert && Keys == KeyMode.None)
            report.Add("insert.mode", _config.String("insert.mode"), $"needs a key: set {KeyModeProperty}=record_key");
        if (Deletes && Keys is KeyMode.None or KeyMode.Kafka)
            report.Add("delete.enabled", "true", $"needs the row's key: set {KeyModeProperty}=record_key");
        if (Keys == KeyMode.Kafka && KeyFields.Count is not (0 or 3))
            report.Add(KeyFieldsProperty, null, "must name three columns, for topic, partition and offset, or none");
        if (Included.Count > 0 && Excluded.Count > 0)
            report.Add("field.exclude.list", null, "cannot be combined with field.include.list");
        if (Keys == KeyMode.None && KeyFields.Count > 0)
            report.Warn(KeyFieldsProperty, $"{KeyModeProperty} is none");
        if (Url.Parameters.Count > 0)
            report.Warn("connection.url",
                $"driver parameters without effect: {string.Join(", ", Url.Parameters.Keys)}");
        if (Url.Product != Product.SqlServer && InsertsIdentities)
            report.Warn("dialect.sqlserver.identity.insert", "the database is not SQL Server");
        if (Url.Product == Product.Redshift && Staging is not null)
            return;
        foreach (var key in S3Settings.Properties.Select(p => p.Name).Append("s3.staging.prefix")
            .Append("aws.redshift.iam.role").Where(_config.Given.ContainsKey))
            report.Warn(key, "files are staged only for Redshift, and only with s3.bucket.name");
    }

    private string Named(string debezium, string confluent) => _isDebezium ? debezium : confluent;
}
