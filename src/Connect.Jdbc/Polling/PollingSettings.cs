using Millrace.Connect.Config;
using Millrace.Connect.Jdbc.Config;

namespace Millrace.Connect.Jdbc.Polling;

/// <summary>The polling source's configuration. Immutable.</summary>
internal sealed class PollingSettings
{
    /// <summary>Parameters of the JDBC drivers that change what is read, each with the value that does not.</summary>
    private static readonly (string Name, string Harmless)[] Unsupported =
        [("sessionVariables", ""), ("initSql", ""), ("yearIsDateType", "true"), ("transformedBitIsBoolean", "false")];

    /// <exception cref="ConfigException">The URL or a mapping is wrong.</exception>
    public PollingSettings(ConnectorConfig config)
    {
        Config = config;
        Url = JdbcUrl.Parse(config[PollingProperties.ConnectionUrl], needsDatabase: false);
        if (Url.Product is not (Product.Postgres or Product.MySql))
            throw new ConfigException(PollingProperties.ConnectionUrl, null,
                "must begin with jdbc:postgresql://, jdbc:mysql:// or jdbc:mariadb://; no other database is polled");
        foreach (var (key, value) in config.Family("connection.").Where(p => JdbcProperties.IsDriverParameter(p.Key)))
            Url.Parameters.TryAdd(key["connection.".Length..], value);
        foreach (var (name, harmless) in Unsupported)
        {
            if (Url.Take(name)?.Equals(harmless, StringComparison.OrdinalIgnoreCase) == false)
                throw new ConfigException(PollingProperties.ConnectionUrl, null,
                    $"has the parameter {name}, which is not supported");
        }
        SearchPath = Url.Parameters.GetValueOrDefault("currentSchema");
        ZeroDatesAreNull = IsMySql && Url.Take("zeroDateTimeBehavior")?.ToUpperInvariant() switch
        {
            null or "EXCEPTION" => false,
            "CONVERT_TO_NULL" or "CONVERTTONULL" => true,
            _ => throw new ConfigException(PollingProperties.ConnectionUrl, null,
                "must give zeroDateTimeBehavior one of the values EXCEPTION, CONVERT_TO_NULL"),
        };
        Driver = new DriverSettings(Url, config[PollingProperties.ConnectionUser],
            config[PollingProperties.ConnectionPassword]);
        Zone = DatabaseZone.Find(config[PollingProperties.DbTimezone])!;
        Incrementing = new ColumnMapping(config, PollingProperties.IncrementingColumnName,
            PollingProperties.IncrementingColumnMapping);
        Timestamps =
            new ColumnMapping(config, PollingProperties.TimestampColumnName, PollingProperties.TimestampColumnsMapping);
    }

    public ConnectorConfig Config { get; }

    public JdbcUrl Url { get; }

    public DriverSettings Driver { get; }

    public DatabaseZone Zone { get; }

    public ColumnMapping Incrementing { get; }

    public ColumnMapping Timestamps { get; }

    /// <summary>Where PostgreSQL finds a query's tables; null for the user's own setting.</summary>
    public string? SearchPath { get; }

    public bool ZeroDatesAreNull { get; }

    public bool IsMySql => Url.Product == Product.MySql;

    public bool UsesIncrementing => Config[PollingProperties.Mode] is "incrementing" or "timestamp+incrementing";

    public bool UsesTimestamp => Config[PollingProperties.Mode] is "timestamp" or "timestamp+incrementing";

    /// <summary>The SELECT to poll; null if tables are polled.</summary>
    public string? Query =>
        (Config[PollingProperties.Query] + Config[PollingProperties.QueryMasked]).Trim()
            .TrimEnd(';') is { Length: > 0 } sql
            ? sql : null;

    public string Suffix => Config[PollingProperties.QuerySuffix].TrimEnd(';');

    public IEnumerable<string> TableTypes => Config[PollingProperties.Types].Select(type => type.ToUpperInvariant());

    /// <summary>The isolation level in SQL; null for the database's default.</summary>
    public string? Isolation =>
        Config[PollingProperties.TransactionIsolationMode] is var mode and not "DEFAULT" ? mode.Replace('_', ' ')
            : null;

    public string NumericMapping => Config[PollingProperties.NumericMapping] is { Length: > 0 } mapping ? mapping
        : Config[PollingProperties.NumericPrecisionMapping] ? "precision_only" : "none";
}
