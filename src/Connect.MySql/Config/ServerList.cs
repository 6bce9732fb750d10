using Millrace.Connect.Config;
using Millrace.Connect.MySql.Sessions;
using Millrace.Protocol.Config;

namespace Millrace.Connect.MySql.Config;

/// <summary>The servers of database.hostname, which may list a primary and its replicas.</summary>
internal static class ServerList
{
    /// <exception cref="ConfigException">An entry is no host or host:port.</exception>
    public static IReadOnlyList<MySqlEndpoint> Of(ConnectorConfig config) =>
        [.. config.String("database.hostname").Split(',', StringSplitOptions.TrimEntries).Select(it => Of(config, it))];

    /// <summary>Translates MariaDB's spellings of a TLS mode.</summary>
    public static string SslModeOf(string mode) => mode switch
    {
        "disable" => "disabled",
        "trust" => "required",
        "verify-ca" => "verify_ca",
        "verify-full" or "verify_full" => "verify_identity",
        _ => mode,
    };

    private static MySqlEndpoint Of(ConnectorConfig config, string entry)
    {
        var (host, port) = (entry.Trim('[', ']'), config.Int("database.port"));
        if (entry.Length == 0 || entry.Count(c => c == ':') == 1 || entry.Contains("]:", StringComparison.Ordinal))
        {
            var address = HostPort.ParseList(entry) is [var one] ? one : throw new ConfigException(
                "database.hostname", config.String("database.hostname"), "must be a host, or a list such as a,b:3307");
            (host, port) = (address.Host, address.Port);
        }
        return new MySqlEndpoint(host, port, config.String("database.user"), config.String("database.password"))
        {
            SslMode = SslModeOf(config.String("database.ssl.mode")),
            TlsVersions = DriverProperties.TlsVersions(config.All),
            Truststore = config.String("database.ssl.truststore"),
            TruststorePassword = config.String("database.ssl.truststore.password"),
            Keystore = config.String("database.ssl.keystore"),
            KeystorePassword = config.String("database.ssl.keystore.password"),
            ConnectTimeout = TimeSpan.FromMilliseconds(config.Int("connect.timeout.ms")),
        };
    }
}
