using System.Text;
using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;

namespace Millrace.Connect.Postgres.Sessions;

/// <summary>
/// Parses database.hostname: comma-separated hosts, addresses or socket directories. A host or an address may have its
/// own port: <c>db1,db2:5433,[::1]:5434,/var/run/postgresql</c>.
/// </summary>
internal static class HostList
{
    private const int MaxHostBytes = 253;

    /// <summary>A socket's path has at most 107 bytes, of which its file name takes up to 15.</summary>
    private const int MaxDirectoryBytes = 92;

    /// <summary>A leading @ means Linux's abstract namespace, as in libpq.</summary>
    public static bool IsSocketDirectory(string host) => host is ['/' or '@', ..];

    /// <exception cref="ConfigException">An entry is malformed. The message omits the value, which may be a URL with a
    /// password.</exception>
    public static List<(string Host, int Port)> Parse(string list, int defaultPort) =>
        [.. list.Split(',', StringSplitOptions.TrimEntries).Select((entry, index) => Entry(entry, defaultPort)
            ?? throw new ConfigException(PostgresProperties.Hostname, null,
                $"entry {index + 1} is not a host, host:port or a socket "
                + $"directory of at most {MaxDirectoryBytes} bytes. URLs are not supported: use database.user, "
                + "database.password and database.dbname for their other parts"))];

    private static (string Host, int Port)? Entry(string entry, int port)
    {
        if (IsSocketDirectory(entry))
            return Encoding.UTF8.GetByteCount(entry) <= MaxDirectoryBytes ? (entry, port) : null;
        if (entry.AsSpan().ContainsAny("/@= "))
            return null;
        return HostPort.Parse(entry, port) is { Host.Length: <= MaxHostBytes, Port: > 0 } address
            ? (address.Host, address.Port) : null;
    }
}
