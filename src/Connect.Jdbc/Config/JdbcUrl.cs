using System.Text.RegularExpressions;
using Millrace.Base.Config;
using Millrace.Connect.Config;

namespace Millrace.Connect.Jdbc.Config;

internal enum Product
{
    Postgres,
    MySql,
    SqlServer,
    Redshift,
}

/// <summary>A JDBC URL in its parts. Errors leave out the URL, which may have a password.</summary>
internal sealed partial class JdbcUrl
{
    private JdbcUrl(Product product) => Product = product;

    public Product Product { get; }

    public List<(string Host, int Port)> Servers { get; } = [];

    public string Database { get; private set; } = "";

    public Dictionary<string, string> Parameters { get; } = new(StringComparer.OrdinalIgnoreCase);

    /// <exception cref="ConfigException">The URL is malformed, or is for another database.</exception>
    public static JdbcUrl Parse(string text, bool needsDatabase = true)
    {
        var parts = Form().Match(text);
        var url = new JdbcUrl(parts.Groups["product"].Value.ToLowerInvariant() switch
        {
            "postgresql" => Product.Postgres,
            "mysql" or "mariadb" => Product.MySql,
            "sqlserver" => Product.SqlServer,
            "redshift" => Product.Redshift,
            _ => throw new ConfigException(JdbcProperties.ConnectionUrl, null,
                "must begin with jdbc:postgresql://, jdbc:mysql://, "
                + "jdbc:mariadb://, jdbc:sqlserver:// or jdbc:redshift://"),
        });
        url.ReadParameters(parts.Groups["parameters"].Value);
        url.Database = Uri.UnescapeDataString(parts.Groups["database"].Value);
        var servers = parts.Groups["servers"].Value;
        var port = url.Product switch
        {
            Product.Postgres => 5432,
            Product.MySql => 3306,
            Product.Redshift => 5439,
            _ => 0,
        };
        if (url.Product == Product.SqlServer)
            servers = url.TakeSqlServerParts(servers, ref port);
        foreach (var server in servers.Split(','))
        {
            if (server.AsSpan().ContainsAny("@=() ")
                || HostPort.Parse(server, port) is not { Host.Length: > 0 } address)
                throw new ConfigException(JdbcProperties.ConnectionUrl, null,
                    "must name its servers as host or host:port; the user and "
                    + "the password have properties of their own");
            url.Servers.Add((address.Host, address.Port));
        }
        return url.Database.Length > 0 || !needsDatabase || url.Product is Product.SqlServer or Product.Postgres ? url
            : throw new ConfigException(JdbcProperties.ConnectionUrl, null,
                "must name a database, as in //host:port/database");
    }

    /// <summary>Removes a parameter and returns its value; null if the URL does not have it.</summary>
    public string? Take(string name) => Parameters.Remove(name, out var value) ? value : null;

    public override string ToString() => string.Join(',', Servers.Select(
        s => (s.Host.Contains(':') ? $"[{s.Host}]" : s.Host) + (s.Port > 0 ? $":{s.Port}" : "")));

    private void ReadParameters(string text)
    {
        if (Product == Product.SqlServer)
        {
            foreach (Match pair in BracedPair().Matches(text))
                Parameters[pair.Groups["name"].Value.Trim()] = pair.Groups["braced"].Success
                    ? pair.Groups["braced"].Value.Replace("}}", "}", StringComparison.Ordinal)
                    : pair.Groups["plain"].Value.Trim();
            return;
        }
        foreach (var pair in text.Split(Product == Product.Redshift ? ['&', ';'] : ['&'],
            StringSplitOptions.RemoveEmptyEntries).Select(pair => pair.Split('=', 2)))
            Parameters[pair[0]] = pair is [_, var value] ? Uri.UnescapeDataString(value.Replace('+', ' ')) : "true";
    }

    /// <summary>SQL Server's URL may give the server, its instance, its port and the database as parameters.</summary>
    private string TakeSqlServerParts(string server, ref int port)
    {
        Database = Take("databaseName") ?? Take("database") ?? "";
        server = Take("serverName") ?? server;
        if ((Take("portNumber") ?? Take("port")) is { } given)
            port = ushort.TryParse(given, out var number) ? number
                : throw new ConfigException(JdbcProperties.ConnectionUrl, null, "has a portNumber that is not a port");
        if (server.Split('\\', 2) is not [var host, var rest])
            return server;
        Parameters["instanceName"] = rest.Split(':')[0];
        return host + rest[rest.Split(':')[0].Length..];
    }

    [GeneratedRegex(@"\Ajdbc:(?<product>\w+)://(?<servers>[^/?;]*)(/(?<database>[^?;]*))?([?;](?<parameters>.*))?\z",
        RegexOptions.IgnoreCase)]
    private static partial Regex Form();

    [GeneratedRegex(@"(?<![^;])(?<name>[^=;]+)=\s*(\{(?<braced>([^}]|\}\})*)\}|(?<plain>[^;]*))")]
    private static partial Regex BracedPair();
}
