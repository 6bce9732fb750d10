using System.Text.RegularExpressions;
using Millrace.Protocol.Config;

namespace Millrace.Connect.Pipelines;

/// <summary>A database as its own clients name it: postgresql://user:password@host:port/database.</summary>
public sealed partial class DatabaseUrl
{
    private const string Form = "write it as postgresql://USER[:PASSWORD]@HOST[:PORT]/DATABASE, or with mysql:// or "
        + "mariadb://. Write a /, ? or % in the password as %2F, %3F or %25";

    private static readonly string[] TlsModes = ["disable", "prefer", "require", "verify-ca", "verify-full"];

    /// <summary>postgresql, mysql or mariadb.</summary>
    public required string Scheme { get; init; }

    public required HostPort Server { get; init; }

    public required string Database { get; init; }

    public required string User { get; init; }

    public required string Password { get; init; }

    /// <summary>One of libpq's values of sslmode.</summary>
    public required string TlsMode { get; init; }

    /// <summary>The file of the certificates that verify the server; empty for the system's.</summary>
    public required string Authority { get; init; }

    public bool IsPostgres => Scheme == "postgresql";

    /// <param name="role">source or target. Errors name it, because they must not quote the URL.</param>
    /// <param name="text">The URL.</param>
    /// <param name="password">The password if the URL has none.</param>
    /// <exception cref="ConnectorException">The URL is malformed, or is for another kind of database.</exception>
    public static DatabaseUrl Parse(string role, string text, string? password = null)
    {
        var parts = Parts().Match(text).Groups;
        var scheme = SchemeOf(role, text);
        if (!parts[0].Success || parts["database"].Length == 0 || parts["user"].Length == 0)
            throw new ConnectorException($"the {role}'s URL lacks its user, host or database", Form);
        if (HostPort.Parse(parts["server"].Value, scheme == "postgresql" ? 5432 : 3306)
            is not { Host.Length: > 0, Port: > 0 } server || server.Host.AsSpan().ContainsAny(",; ="))
            throw new ConnectorException($"the {role}'s URL must name one server, as HOST or HOST:PORT", Form);
        var (mode, authority) = ("prefer", "");
        foreach (var pair in parts["query"].Value.Split('&', StringSplitOptions.RemoveEmptyEntries))
        {
            (mode, authority) = pair.Split('=', 2) switch
            {
                ["sslmode", var value] when TlsModes.Contains(value) => (value, authority),
                ["sslrootcert", var value] => (mode, Uri.UnescapeDataString(value)),
                _ => throw new ConnectorException($"the {role}'s URL has a parameter that is not supported",
                    $"give only sslmode ({string.Join(", ", TlsModes)}) and sslrootcert"),
            };
        }

        return new DatabaseUrl
        {
            Scheme = scheme,
            Server = server,
            Database = Decoded("database"),
            User = Decoded("user"),
            Password = parts["password"].Success ? Decoded("password") : password ?? "",
            TlsMode = mode,
            Authority = authority,
        };

        string Decoded(string part) => Uri.UnescapeDataString(parts[part].Value);
    }

    /// <summary>The URL without its login and parameters.</summary>
    public override string ToString() => $"{Scheme}://{Server}/{Uri.EscapeDataString(Database)}";

    private static string SchemeOf(string role, string text) =>
        SchemePart().Match(text).Value.ToLowerInvariant() switch
        {
            "postgresql" or "postgres" => "postgresql",
            ("mysql" or "mariadb") and var scheme => scheme,
            "" => throw new ConnectorException($"the {role} is not a URL", Form),
            var other => throw new ConnectorException($"the {role} of a pipeline cannot be {other}://",
                "use postgresql://, mysql:// or mariadb://. For other systems, create a source and a sink with "
                + "'millrace connector create'"),
        };

    [GeneratedRegex(@"\A[\w+]{1,20}(?=://)")]
    private static partial Regex SchemePart();

    [GeneratedRegex(@"\A\w+://(?<user>[^:/?]*)(:(?<password>[^/?]*))?@(?<server>[^/?@]*)/(?<database>[^/?@]*)"
        + @"(\?(?<query>.*))?\z")]
    private static partial Regex Parts();
}
