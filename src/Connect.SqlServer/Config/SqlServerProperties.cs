using System.Data.Common;
using Millrace.Base.Config;
using Millrace.Connect.Cdc.Config;
using Millrace.Connect.Config;
using Millrace.Credentials.Certificates;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Connect.SqlServer.Config;

/// <summary>The properties of Debezium's SQL Server connector, and the connection string that they give.</summary>
internal static class SqlServerProperties
{
    private const string Direct = "the change tables are read directly, in pages";

    private static readonly string[] OfDriver = ["database.", "driver."];

    private static readonly SettingList Own = new();

    public static readonly StringSetting Hostname = new(Own, "database.hostname", null,
        "Host of the server, or an availability group's listener")
    { Required = true };
    public static readonly IntSetting Port = new(Own, "database.port", 1433, "Port of the server", Between(1, 65535));
    public static readonly StringSetting Instance = new(Own, "database.instance", "",
        "Named instance, if database.port is not set");
    public static readonly StringSetting User = new(Own, "database.user", null,
        "SQL login with SELECT on the tables and on schema cdc")
    { Required = true };
    public static readonly PasswordSetting Password = new(Own, "database.password", "", "Password of the login");
    public static readonly ListSetting Databases = new(Own, "database.names", null,
        "Databases to capture; the position is stored under the first")
    { Required = true };
    public static readonly StringSetting Encrypt = new(Own, "database.encrypt", "true",
        "TLS to the server", Among("true", "false", "strict"))
    { Aliases = ["driver.encrypt"] };
    public static readonly BoolSetting TrustServerCertificate = new(Own, "database.trustServerCertificate", false,
        "Accept any certificate of the server")
    { Aliases = ["driver.trustServerCertificate"] };
    public static readonly PathSetting ServerCertificate = new(Own, "database.serverCertificate", "",
        "File of the certificate that the server must present")
    { Aliases = ["driver.serverCertificate"] };
    public static readonly PathSetting SslTruststore = new(Own, "database.ssl.truststore", "",
        "PEM, PKCS12 or JKS file with the CAs to trust in place of the system's")
    { Aliases = ["database.trustStore", "driver.trustStore"] };
    public static readonly PasswordSetting SslTruststorePassword = new(Own, "database.ssl.truststore.password", "",
        "Password of the truststore")
    { Aliases = ["database.trustStorePassword", "driver.trustStorePassword"] };
    public static readonly StringSetting HostNameInCertificate = new(Own, "database.hostNameInCertificate", "",
        "Name in the certificate, if it is not the host's")
    { Aliases = ["driver.hostNameInCertificate"] };
    public static readonly StringSetting ApplicationIntent = new(Own, "database.applicationIntent", "ReadWrite",
        "ReadOnly reads a secondary replica", Among("ReadWrite", "ReadOnly"))
    { Aliases = ["driver.applicationIntent"] };
    public static readonly BoolSetting MultiSubnetFailover = new(Own, "database.multiSubnetFailover", false,
        "Try all addresses of a listener at once")
    { Aliases = ["driver.multiSubnetFailover"] };
    public static readonly IntSetting QueryTimeoutMs = new(Own, "database.query.timeout.ms", 600_000,
        "Timeout of a query; 0 for none", AtLeast(0));
    public static readonly ListSetting SchemaIncludeList = new(Own, "schema.include.list", "", "Schemas to capture");
    public static readonly ListSetting SchemaExcludeList = new(Own, "schema.exclude.list", "",
        "Schemas not to capture");
    public static readonly IntSetting PollIntervalMs = new(Own, "poll.interval.ms", 500,
        "Pause between two reads of the change tables", AtLeast(1));
    public static readonly StringSetting SnapshotIsolationMode = new(Own, "snapshot.isolation.mode", "read_committed",
        "snapshot reads row versions and waits for no writer; every other value reads committed rows",
        Among("read_committed", "snapshot", "repeatable_read", "exclusive", "read_uncommitted"));
    public static readonly StringSetting Datetime2HandlingMode = new(Own, "datetime2.handling.mode", "nanoseconds",
        "isostring writes IsoTimestamp in place of NanoTimestamp, which holds only the years 1677 to 2262",
        Among("nanoseconds", "isostring"));
    public static readonly IntSetting TimeDigits = new(Own, "time.fraction.digits", 7,
        "6 cuts the seventh digit off the seconds of times outside the key", Between(6, 7));

    public static SourceProperties All { get; } =
        new("sqlserver", "io.debezium.connector.sqlserver.SqlServerConnector", Own)
        {
            Renamed = new Dictionary<string, string> { ["database.dbname"] = "database.names" },
            Original = OriginalProperties.None
                .Harmless(Direct, "data.query.mode", "max.iteration.transactions", "streaming.fetch.size",
                    "streaming.lsn.optimization")
                .Harmless("every chunk's query has OPTION (RECOMPILE)", "incremental.snapshot.option.recompile")
                .Harmless("no schema change events are written", "include.schema.changes")
                .Harmless("the server reports its own offset", "database.server.timezone")
                .Harmless("the age of the change tables shows a stopped job", "database.sqlserver.agent.status.query")
                .Harmless("source.ts_ms is the commit time", "source.timestamp.mode")
                .Harmless("event.processing.failure.handling.mode applies", "event.converting.failure.handling.mode"),
            Unsupported = Refused(),
            Check = Check,
        };

    /// <exception cref="ConfigException">A value cannot be passed to the driver.</exception>
    public static string ConnectionString(ConnectorConfig config)
    {
        var (host, instance) = (config[Hostname], config[Instance]);
        if (host.AsSpan().ContainsAny(",;\\/"))
            throw new ConfigException(Hostname, host, "must be one host; see database.port and .instance");
        if (config[Databases] is var names && (names.Count == 0 || names.Distinct().Count() < names.Count))
            throw new ConfigException(
                Databases, config.TextOf(Databases), "must name each database once");
        var byInstance = instance.Length > 0 && !config.Given.ContainsKey(Port);
        var settings = new DbConnectionStringBuilder
        {
            ["Application Name"] = "millrace",
            ["Command Timeout"] = (config[QueryTimeoutMs] + 999L) / 1000,
            ["Connect Retry Count"] = 0,
            ["Pooling"] = false,
        };
        Set("Data Source", Hostname,
            $"tcp:{host}" + (byInstance ? $"\\{instance}" : $",{config[Port]}"));
        Set("Initial Catalog", Databases, names[0]);
        foreach (var (keyword, property) in new (string, ConfigDefinition)[]
        {
            ("User ID", User), ("Password", Password), ("Encrypt", Encrypt),
            ("Trust Server Certificate", TrustServerCertificate), ("Server Certificate", ServerCertificate),
            ("Host Name In Certificate", HostNameInCertificate), ("Application Intent", ApplicationIntent),
            ("Multi Subnet Failover", MultiSubnetFailover),
        })
            Set(keyword, property, config.TextOf(property));
        return settings.ConnectionString;

        void Set(string keyword, string property, string value)
        {
            if (value.Contains('\0', StringComparison.Ordinal))
                throw new ConfigException(property, null, "has a NUL character");
            if (value.Length > 0)
                settings[keyword] = value;
        }
    }

    /// <summary>Null if the properties name none.</summary>
    public static Truststore? TruststoreOf(ConnectorConfig config) =>
        config.Tls(SslTruststore) is { IsSet: true } location
            ? new Truststore(location, config.Tls(SslTruststorePassword)) : null;

    private static void Check(ConnectorConfig config, ConfigReport report)
    {
        report.Check(() => ConnectionString(config));
        if (config[Instance].Length > 0 && config.Given.ContainsKey(Port))
            report.Warn(Instance, "database.port is set");
        var acceptsAnyCertificate = config[TrustServerCertificate] && config[Encrypt] != "strict";
        var expectsOne = config[ServerCertificate] is { Length: > 0 } file && file != config[SslTruststore];
        if (TruststoreOf(config) is not null && (acceptsAnyCertificate || expectsOne))
            report.Warn(SslTruststore, "database.trustServerCertificate or database.serverCertificate is set");
        if (config[SnapshotIsolationMode] is not ("read_committed" or "snapshot"))
            report.Warn(SnapshotIsolationMode, "this value acts as read_committed");
    }

    /// <summary>Ignoring these would change how the connection is protected.</summary>
    private static Dictionary<string, (string?, string[])> Refused()
    {
        var refused = new Dictionary<string, (string?, string[])>();
        foreach (var prefix in OfDriver)
        {
            refused[prefix + "integratedSecurity"] = (null, ["false"]);
            refused[prefix + "authentication"] = (null, ["SqlPassword", "NotSpecified"]);
        }

        return refused;
    }
}
