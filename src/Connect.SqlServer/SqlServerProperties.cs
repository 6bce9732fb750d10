using System.Data.Common;
using Millrace.Connect.Cdc.Config;
using Millrace.Connect.Config;
using Millrace.Protocol.Config;
using static Millrace.Protocol.Config.ConfigRule;

namespace Millrace.Connect.SqlServer;

/// <summary>The properties of Debezium's SQL Server connector, and the connection string that they give.</summary>
internal static class SqlServerProperties
{
    private const string Direct = "the change tables are read directly, in pages";
    private const string Exact = "database.serverCertificate";

    private static readonly string[] OfDriver = ["database.", "driver."];

    public static SourceProperties All { get; } =
        new("sqlserver", "io.debezium.connector.sqlserver.SqlServerConnector", Own())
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
        var (host, instance) = (config.String("database.hostname"), config.String("database.instance"));
        if (host.AsSpan().ContainsAny(",;\\/"))
            throw new ConfigException("database.hostname", host, "must be one host; see database.port and .instance");
        if (config.List("database.names") is var names && (names.Count == 0 || names.Distinct().Count() < names.Count))
            throw new ConfigException(
                "database.names", config.String("database.names"), "must name each database once");
        var byInstance = instance.Length > 0 && !config.Given.ContainsKey("database.port");
        var settings = new DbConnectionStringBuilder
        {
            ["Application Name"] = "millrace",
            ["Command Timeout"] = (config.Int("database.query.timeout.ms") + 999L) / 1000,
            ["Connect Retry Count"] = 0,
            ["Pooling"] = false,
        };
        Set("Data Source", "database.hostname",
            $"tcp:{host}" + (byInstance ? $"\\{instance}" : $",{config.Int("database.port")}"));
        Set("Initial Catalog", "database.names", names[0]);
        foreach (var (keyword, property) in new[]
        {
            ("User ID", "user"), ("Password", "password"), ("Encrypt", "encrypt"),
            ("Trust Server Certificate", "trustServerCertificate"), ("Server Certificate", "serverCertificate"),
            ("Host Name In Certificate", "hostNameInCertificate"), ("Application Intent", "applicationIntent"),
            ("Multi Subnet Failover", "multiSubnetFailover"),
        })
            Set(keyword, "database." + property, config.String("database." + property));
        return settings.ConnectionString;

        void Set(string keyword, string property, string value)
        {
            if (value.Contains('\0', StringComparison.Ordinal))
                throw new ConfigException(property, null, "has a NUL character");
            if (value.Length > 0)
                settings[keyword] = value;
        }
    }

    private static void Check(ConnectorConfig config, ConfigReport report)
    {
        report.Check(() => ConnectionString(config));
        if (config.String("database.instance").Length > 0 && config.Given.ContainsKey("database.port"))
            report.Warn("database.instance", "database.port is set");
        if (config.String("snapshot.isolation.mode") is not ("read_committed" or "snapshot"))
            report.Warn("snapshot.isolation.mode", "this value acts as read_committed");
    }

    /// <summary>Ignoring these would change how the connection is protected.</summary>
    private static Dictionary<string, (string?, string[])> Refused()
    {
        var refused = new Dictionary<string, (string?, string[])>
        {
            ["database.ssl.truststore"] = (Exact, []),
            ["database.ssl.truststore.password"] = (Exact, []),
        };
        foreach (var prefix in OfDriver)
        {
            refused[prefix + "trustStore"] = refused[prefix + "trustStorePassword"] = (Exact, []);
            refused[prefix + "integratedSecurity"] = (null, ["false"]);
            refused[prefix + "authentication"] = (null, ["SqlPassword", "NotSpecified"]);
        }

        return refused;
    }

    private static ConfigDefinition Driver(string name, ConfigType type, string value, string documentation) =>
        new("database." + name, type, value, documentation) { Aliases = ["driver." + name] };

    private static IEnumerable<ConfigDefinition> Own() =>
    [
        new("database.hostname", ConfigType.String, null, "Host of the server, or an availability group's listener")
        {
            Required = true,
        },
        new("database.port", ConfigType.Int, "1433", "Port of the server", Between(1, 65535)),
        new("database.instance", ConfigType.String, "", "Named instance, if database.port is not set"),
        new("database.user", ConfigType.String, null, "SQL login with SELECT on the tables and on schema cdc")
        {
            Required = true,
        },
        new("database.password", ConfigType.Password, "", "Password of the login"),
        new("database.names", ConfigType.List, null, "Databases to capture; the position is stored under the first")
        {
            Required = true,
        },
        Driver("encrypt", ConfigType.String, "true", "TLS to the server") with
        {
            Rule = Among("true", "false", "strict"),
        },
        Driver("trustServerCertificate", ConfigType.Boolean, "false", "Accept any certificate of the server"),
        Driver("serverCertificate", ConfigType.String, "", "File of the certificate that the server must present"),
        Driver("hostNameInCertificate", ConfigType.String, "", "Name in the certificate, if it is not the host's"),
        Driver("applicationIntent", ConfigType.String, "ReadWrite", "ReadOnly reads a secondary replica") with
        {
            Rule = Among("ReadWrite", "ReadOnly"),
        },
        Driver("multiSubnetFailover", ConfigType.Boolean, "false", "Try all addresses of a listener at once"),
        new("database.query.timeout.ms", ConfigType.Int, "600000", "Timeout of a query; 0 for none", AtLeast(0)),
        new("schema.include.list", ConfigType.List, "", "Schemas to capture"),
        new("schema.exclude.list", ConfigType.List, "", "Schemas not to capture"),
        new("poll.interval.ms", ConfigType.Int, "500", "Pause between two reads of the change tables", AtLeast(1)),
        new("snapshot.isolation.mode", ConfigType.String, "read_committed",
            "snapshot reads row versions and waits for no writer; every other value reads committed rows",
            Among("read_committed", "snapshot", "repeatable_read", "exclusive", "read_uncommitted")),
    ];
}
