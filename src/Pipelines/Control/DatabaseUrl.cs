using System.Text.RegularExpressions;
using Millrace.Base.Config;
using Millrace.Connect;
using static Millrace.Pipelines.Control.TlsFiles;

namespace Millrace.Pipelines.Control;

/// <summary>A database as its own clients name it: postgresql://user:password@host:port/database.</summary>
public sealed partial class DatabaseUrl
{
    private const string Login = "USER[:PASSWORD]@HOST[:PORT]/DATABASE";
    private static readonly string[] TlsModes = ["disable", "prefer", "require", "verify-ca", "verify-full"];
    private static readonly string[] StoreNames = [AuthorityName, CertificateName, PasswordName];

    private static readonly Dictionary<string, UrlForm> Forms = new()
    {
        ["postgresql"] = new(Login, 5432) { IsSource = true, Files = [.. StoreNames, KeyName] },
        ["mysql"] = new(Login, 3306) { IsSource = true, Files = StoreNames },
        ["mariadb"] = new(Login, 3306) { IsSource = true, Files = StoreNames },
        ["sqlserver"] = new(Login, 1433) { IsSource = true, Tls = "verify-full" },
        ["mongodb"] = new("[USER:PASSWORD@]HOST[:PORT][,...]/DATABASE", 27017) { IsSource = true, Tls = null },
        ["mongodb+srv"] = new("[USER:PASSWORD@]HOST/DATABASE", 0) { IsSource = true, Tls = null },
        ["redshift"] = new(Login, 5439) { Tls = "verify-ca" },
        ["redis"] = new("[[USER]:PASSWORD@]HOST[:PORT][/NUMBER]", 6379) { Path = "[0-9]{0,5}", Tls = null },
        ["rediss"] = new("[[USER]:PASSWORD@]HOST[:PORT][/NUMBER]", 6379) { Path = "[0-9]{0,5}", Tls = null },
        ["opensearch"] = new("[USER:PASSWORD@]HOST[:PORT][/PREFIX]", 9200) { Path = "[a-z0-9_-]*", Tls = Verified },
        ["elasticsearch"] = new("[USER:PASSWORD@]HOST[:PORT][/PREFIX]", 9200) { Path = "[a-z0-9_-]*", Tls = Verified },
        ["iceberg"] = new("[CLIENT:SECRET@]HOST[:PORT][/PATH]/NAMESPACE", 443) { Path = ".*[^/]", Tls = Verified },
        ["bigquery"] = new("PROJECT/DATASET", 0) { Tls = null },
        ["snowflake"] = new("USER@HOST/DATABASE/SCHEMA", 443) { Path = "[^/]+/[^/]+", Tls = null },
    };

    /// <summary>In lower case, and postgresql for postgres.</summary>
    public required string Scheme { get; init; }

    /// <summary>The port is 0 where the URL has a name that is no server's.</summary>
    public required HostPort Server { get; init; }

    /// <summary>The further members of a replica set of MongoDB.</summary>
    public IReadOnlyList<HostPort> OtherServers { get; init; } = [];

    /// <summary>The path without its first slash.</summary>
    public required string Database { get; init; }

    public required string User { get; init; }

    public required string Password { get; init; }

    /// <summary>One of libpq's values of sslmode; empty for a scheme that has its own parameters for TLS.</summary>
    public required string TlsMode { get; init; }

    public required TlsFiles Files { get; init; }

    /// <summary>The other parameters: options of MongoDB's driver, or else properties of the sink.</summary>
    public IReadOnlyList<KeyValuePair<string, string>> Parameters { get; init; } = [];

    public bool IsPostgres => Scheme == "postgresql";

    public bool IsMySql => Scheme is "mysql" or "mariadb";

    public bool IsMongo => Scheme is "mongodb" or "mongodb+srv";

    /// <summary>Whether the definitions of its tables can be read and written.</summary>
    internal bool HasCatalog => HasCatalogOf(Scheme);

    /// <summary>Whether the relational sink writes to it.</summary>
    internal bool IsRelational => IsRelationalOf(Scheme);

    internal string Servers => Server.Port == 0 ? Server.Host : string.Join(',', OtherServers.Prepend(Server));

    private static string Verified => "verify-full";

    /// <param name="role">source or target. Errors name it, because they must not quote the URL.</param>
    /// <param name="text">The URL.</param>
    /// <param name="password">The password if the URL has none.</param>
    /// <exception cref="ConnectorException">The URL is malformed, or is for another kind of database.</exception>
    public static DatabaseUrl Parse(string role, string text, string? password = null)
    {
        var (scheme, parts) = (SchemeOf(role, text), Parts().Match(text).Groups);
        var form = Forms[scheme];
        var fix = $"write it as {scheme}://{form.Text}. Write a /, ? or % in the password as %2F, %3F or %25";
        if (!parts[0].Success || (form.Text.StartsWith("USER", StringComparison.Ordinal) && parts["user"].Length == 0)
            || !Regex.IsMatch(parts["database"].Value, $@"\A(?:{form.Path})\z"))
            throw new ConnectorException($"the {role}'s URL is malformed, or lacks its user or database", fix);
        var servers = parts["server"].Value.Split(',').Select(server => ServerOf(server, form.Port)).ToList();
        if (servers.Contains(null) || (servers.Count > 1 && scheme != "mongodb"))
            throw new ConnectorException($"the {role}'s URL must name one server, as HOST or HOST:PORT", fix);
        var parameters = ParametersOf(role, scheme, parts["query"].Value);
        var tlsMode = Parameter("sslmode") is { Length: > 0 } given ? given : form.Tls ?? "";
        var files = new TlsFiles(
            Parameter(AuthorityName), Parameter(CertificateName), Parameter(KeyName), Parameter(PasswordName));
        if (WhyIdle(files, tlsMode) is { } idle)
            throw new ConnectorException($"the {role}'s URL has {idle}", "remove it, or complete the TLS parameters");
        return new DatabaseUrl
        {
            Scheme = scheme,
            Server = servers[0]!.Value,
            OtherServers = [.. servers.Skip(1).Select(server => server!.Value)],
            Database = Decoded("database"),
            User = Decoded("user"),
            Password = parts["password"].Success ? Decoded("password") : password ?? "",
            TlsMode = tlsMode,
            Files = files,
            Parameters = parameters.FindAll(it => !IsAboutTls(it.Key)),
        };

        string Parameter(string name) => parameters.FindLast(it => it.Key == name).Value ?? "";

        string Decoded(string part) => Uri.UnescapeDataString(parts[part].Value);
    }

    /// <summary>The URL without its login and parameters.</summary>
    public override string ToString() => $"{Scheme}://{Servers}" + (Database.Length == 0 ? ""
        : "/" + (IsRelational ? Uri.EscapeDataString(Database)
            : string.Join('/', Database.Split('/').Select(Uri.EscapeDataString))));

    /// <param name="url">A URL, or its scheme.</param>
    internal static bool HasCatalogOf(string url) => url.Split(':')[0] is "postgresql" or "mysql" or "mariadb";

    internal static bool IsRelationalOf(string url) =>
        HasCatalogOf(url) || url.Split(':')[0] is "sqlserver" or "redshift";

    private static HostPort? ServerOf(string text, int defaultPort) =>
        HostPort.Parse(text, defaultPort) is { Host.Length: > 0 } server && server.Port > 0 == defaultPort > 0
            && !server.Host.AsSpan().ContainsAny("; =") ? server : null;

    private static bool IsAboutTls(string name) =>
        name is "sslmode" or AuthorityName or CertificateName or KeyName or PasswordName;

    /// <summary>Names a parameter that has no effect beside the others; null if there is none.</summary>
    private static string? WhyIdle(TlsFiles files, string tlsMode)
    {
        var hasOwn = files.Certificate.Length > 0 || files.Key.Length > 0;
        return hasOwn && tlsMode == "disable" ? "a client certificate, which has no effect with sslmode=disable"
            : !hasOwn && files is { Authority: "", Password.Length: > 0 } ? $"{PasswordName}, but no file that it opens"
            : null;
    }

    private static List<KeyValuePair<string, string>> ParametersOf(string role, string scheme, string query)
    {
        var (hasTls, files) = (Forms[scheme].Tls is not null, Forms[scheme].Files);
        var hasOthers = !HasCatalogOf(scheme) && scheme != "sqlserver";
        var parameters = new List<KeyValuePair<string, string>>();
        foreach (var pair in query.Split('&', StringSplitOptions.RemoveEmptyEntries).Select(it => it.Split('=', 2)))
        {
            var isKnown = pair switch
            {
                ["sslmode", var mode] => hasTls && TlsModes.Contains(mode),
                [var name, _] when IsAboutTls(name) => hasTls && files.Contains(name),
                [var name, _] => hasOthers && ParameterName().IsMatch(name),
                _ => false,
            };
            if (!isKnown)
                throw new ConnectorException($"the {role}'s URL has a parameter that is not supported",
                    !hasTls ? $"give each as NAME=VALUE. {scheme}:// takes neither sslmode nor sslrootcert"
                    : $"give {(hasOthers ? "properties of the sink as NAME=VALUE," : "only")} sslmode "
                        + $"({string.Join(", ", TlsModes)}) and {string.Join(", ", files)}");
            parameters.Add(new(pair[0], Uri.UnescapeDataString(pair[1])));
        }
        return parameters;
    }

    private static string SchemeOf(string role, string text)
    {
        var given = SchemePart().Match(text).Value.ToLowerInvariant();
        var scheme = given == "postgres" ? "postgresql" : given;
        var possible = Forms.Where(form => form.Value.IsSource || role == "target").Select(form => form.Key).ToList();
        return possible.Contains(scheme) ? scheme : throw new ConnectorException(
            scheme.Length == 0 ? $"the {role} is not a URL" : $"the {role} of a pipeline cannot be {scheme}://",
            $"write it as postgresql://{Login}, or begin it with {string.Join("://, ", possible[1..])}://");
    }

    [GeneratedRegex(@"\A[\w+]{1,20}(?=://)")]
    private static partial Regex SchemePart();

    [GeneratedRegex(@"\A[\w.-]+\z")]
    private static partial Regex ParameterName();

    [GeneratedRegex(@"\A[\w+]+://((?<user>[^:/?]*)(:(?<password>[^/?]*))?@)?(?<server>[^/?@]*)(/(?<database>[^?@]*))?"
        + @"(\?(?<query>.*))?\z")]
    private static partial Regex Parts();

    /// <param name="Text">What follows the scheme, for messages.</param>
    /// <param name="Port">The default port; 0 if the URL takes none.</param>
    private sealed record UrlForm(string Text, int Port)
    {
        public bool IsSource { get; init; }

        /// <summary>An expression for the path without its first slash.</summary>
        public string Path { get; init; } = "[^/]+";

        /// <summary>The default of sslmode; null if the scheme does not take it.</summary>
        public string? Tls { get; init; } = "prefer";

        /// <summary>The parameters of <see cref="TlsFiles"/> that the scheme takes together with sslmode.</summary>
        public string[] Files { get; init; } = [AuthorityName];
    }
}
