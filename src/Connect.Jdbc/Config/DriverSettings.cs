using System.Data.Common;
using System.Text.RegularExpressions;
using Millrace.Base.Io;
using Millrace.Connect.Config;
using Millrace.Credentials.Certificates;

namespace Millrace.Connect.Jdbc.Config;

/// <summary>Translates the parameters of a JDBC URL to the connection string of the .NET driver.</summary>
internal sealed partial class DriverSettings
{
    /// <summary>Its name ends in "path", so its author needs the permission for that file.</summary>
    public const string SocketParameter = "unixSocketPath";

    private readonly DbConnectionStringBuilder _settings = [];
    private readonly JdbcUrl _url;

    /// <summary>Takes the parameters that it knows out of the URL. The others have no effect.</summary>
    /// <exception cref="ConfigException">A value is wrong, or a parameter about security is not supported.</exception>
    /// <param name="triesEachServer">Whether the caller chooses among MySQL servers, in place of the driver.</param>
    public DriverSettings(JdbcUrl url, string user, string password, bool triesEachServer = false)
    {
        _url = url;
        User = _url.Take("user") ?? _url.Take("UID") ?? user;
        Password = _url.Take("password") ?? _url.Take("PWD") ?? password;
        Set("User ID", User);
        Set("Password", Password);
        Set("Database", url.Database);
        Set("Pooling", "false");
        if (url.Product == Product.MySql)
            MySql(triesEachServer);
        else if (url.Product == Product.SqlServer)
            SqlServer();
        else
            Postgres();
        if (url.Parameters.Keys.FirstOrDefault(name => AboutSecurity().IsMatch(name)) is { } unsupported)
            throw new ConfigException(JdbcProperties.ConnectionUrl, null,
                $"has the parameter {unsupported}, which is not supported. "
                + "docs/sinks/jdbc.md lists the parameters for TLS and logins");
    }

    public string ConnectionString => _settings.ConnectionString;

    public string User { get; }

    public string Password { get; }

    /// <summary>In the driver's spelling; empty for SQL Server.</summary>
    public string TlsMode { get; private set; } = "";

    /// <summary>PostgreSQL's socket directory or MySQL's socket; null for a server on the network.</summary>
    public string? Socket { get; private set; }

    public DriverStores Stores { get; private set; } = new();

    /// <summary>The schema of tables whose name has none; null for the session's own.</summary>
    public string? DefaultSchema { get; private set; }

    /// <summary>The assignments that begin each session with MySQL; null if there are none.</summary>
    public string? SessionVariables { get; private set; }

    private void Postgres()
    {
        Set("Host", TakeSocket() ?? _url.ToString());
        Set("Port", Socket is null ? null : $"{_url.Servers[0].Port}");
        Set("Require Auth", AuthenticationMethods());
        if (_url.Servers.Count > 1)
            Set("Target Session Attributes", "primary");
        _url.Take("targetServerType");
        var isRedshift = _url.Product == Product.Redshift;
        var ssl = Choice(
            "ssl", ("true", isRedshift ? "VerifyCA" : "VerifyFull"), ("false", isRedshift ? "Disable" : ""));
        var mode = Choice("sslmode", ("disable", "Disable"), ("allow", "Allow"), ("prefer", "Prefer"),
            ("require", "Require"), ("verify-ca", "VerifyCA"), ("verify-full", "VerifyFull"));
        mode ??= ssl ?? (isRedshift ? "VerifyCA" : "Prefer");
        Set("SSL Mode", mode);
        TlsMode = mode;
        PostgresStores(mode);
        Set("Channel Binding",
            Choice("channelBinding", ("disable", "Disable"), ("prefer", "Prefer"), ("require", "Require")));
        Set("GSS Encryption Mode", "Disable");
        Set("Options", _url.Take("options"));
        Set("Application Name", _url.Take("ApplicationName") ?? "millrace");
        Set("Timeout", Seconds("connectTimeout") ?? Seconds("loginTimeout"));
        Set("Command Timeout", Seconds("socketTimeout") ?? "0");
        if (Socket is null)
        {
            Set("Tcp Keepalive", "true");
            Set("Tcp Keepalive Time", TcpProbes.AreTunable ? "30" : "0");
            Set("Tcp Keepalive Interval", TcpProbes.AreTunable ? "10" : "0");
        }
        DefaultSchema = _url.Take("currentSchema")?.Split(',')[0].Trim() is { Length: > 0 } schema
            ? schema is ['"', .. var exact, '"'] ? exact : schema.ToLowerInvariant() : null;
    }

    /// <summary>A driver would read what follows a comma as another host.</summary>
    private string? TakeSocket()
    {
        Socket = _url.Take(SocketParameter);
        var isPlain = Socket is ['/', ..] && !Socket.Contains(',', StringComparison.Ordinal);
        return Socket is null || (isPlain && _url.Servers is [("localhost", _)]) ? Socket
            : throw new ConfigException(JdbcProperties.ConnectionUrl, null,
                $"must give {SocketParameter} one absolute path, and have the host localhost");
    }

    private string? AuthenticationMethods() => _url.Take("requireAuth") is not { } methods ? null
        : MethodList().IsMatch(methods)
            ? methods.ToUpperInvariant().Replace("SCRAM-SHA-256", "ScramSHA256", StringComparison.Ordinal)
                .Replace("PASSWORD", "Password", StringComparison.Ordinal)
                .Replace("NONE", "None", StringComparison.Ordinal)
            : throw new ConfigException(JdbcProperties.ConnectionUrl, null, "must give requireAuth either allowed "
                + "methods (none, password, md5, scram-sha-256) or refused ones, each after a '!'");

    private void PostgresStores(string mode)
    {
        var (roots, password) = (Parameter("sslrootcert"), Parameter("sslpassword"));
        var (certificate, key) = (Parameter("sslcert"), Parameter("sslkey"));

        // Without sslcert, a key's file that has no certificate is reported when it is read.
        var keystore = Keystore.OfPostgres(certificate.IsSet ? certificate : key, key, password);
        Stores = new DriverStores
        {
            Truststore = roots.IsSet && Verifies(mode) ? new(roots, password) { SharesPassword = true } : null,
            Keystore = mode == "Disable" ? null : keystore,
        };
    }

    private void MySqlStores(string mode, TlsSetting authority)
    {
        var truststore = new Truststore(authority, Parameter("trustCertificateKeyStorePassword", "trustStorePassword"));
        var keystore = new Keystore(File("clientCertificateKeyStoreUrl", "keyStore"),
            Parameter("clientCertificateKeyStorePassword", "keyStorePassword"));

        // A store's content decides its format.
        Parameter("trustCertificateKeyStoreType", "trustStoreType", "clientCertificateKeyStoreType", "keyStoreType");
        Stores = new DriverStores
        {
            Truststore = authority.IsSet && Verifies(mode) ? truststore : null,
            Keystore = mode == "None" ? null : keystore,
            ChecksHost = mode == "VerifyFull",
            TrustsSystem = authority.Name == "serverSslCert",
        };
    }

    private static bool Verifies(string mode) => mode is "VerifyCA" or "VerifyFull";

    /// <summary>Takes a parameter under all its names, and returns the first that is set.</summary>
    private TlsSetting Parameter(params string[] names)
    {
        var given = Array.ConvertAll(names, name => new TlsSetting(name, _url.Take(name)));
        return given.FirstOrDefault(setting => setting.IsSet, given[0]);
    }

    /// <summary>A parameter that is a path or a file: URL.</summary>
    private TlsSetting File(params string[] names)
    {
        var setting = Parameter(names);
        return setting.Value?.Split("file:", 2) is ["", var path]
            ? setting with { Value = path is ['/', '/', .. var absolute] ? absolute : path } : setting;
    }

    private void MySql(bool triesEachServer)
    {
        if (!triesEachServer && _url.Servers.DistinctBy(server => server.Port).Count() > 1)
            throw new ConfigException(JdbcProperties.ConnectionUrl, null, "must give all MySQL servers the same port");
        Set("Server", TakeSocket() ?? string.Join(',', _url.Servers.Select(server => server.Host)));
        Set("Protocol", Socket is null ? null : "Unix");
        Set("Port", $"{_url.Servers[0].Port}");
        var (uses, requires, verifies, trusts) =
            (Flag("useSSL"), Flag("requireSSL"), Flag("verifyServerCertificate"), Flag("trustServerCertificate"));
        var authority = File("serverSslCert", "trustCertificateKeyStoreUrl", "trustStore");
        var mode = Choice("sslMode", ("disabled", "None"), ("disable", "None"), ("preferred", "Preferred"),
                ("required", "Required"), ("trust", "Required"), ("verify_ca", "VerifyCA"), ("verify-ca", "VerifyCA"),
                ("verify_identity", "VerifyFull"), ("verify-full", "VerifyFull"))
            ?? (uses == "false" ? "None" : verifies == "true" || trusts == "false" || authority.IsSet ? "VerifyCA"
                : uses == "true" || requires == "true" ? "Required" : "Preferred");
        TlsMode = mode;
        MySqlStores(mode, authority);

        // The driver leaves the verification to a callback only in a mode that has none of its own.
        Set("SSL Mode", Stores.Truststore is null ? mode : "Required");
        Set("Allow Public Key Retrieval", Flag("allowPublicKeyRetrieval"));
        Set("Connection Timeout", Seconds("connectTimeout", perSecond: 1000));
        Set("Default Command Timeout", Seconds("socketTimeout", perSecond: 1000) ?? "0");
        Set("Keepalive", "30");
        Set("Allow User Variables", "true");
        SessionVariables = _url.Take("sessionVariables")?.Replace(';', ',');
        if (SessionVariables is not null && !Assignments().IsMatch(SessionVariables))
            throw new ConfigException(JdbcProperties.ConnectionUrl, null,
                "must give sessionVariables as name=value,name=value");
    }

    private void SqlServer()
    {
        if (_url.Servers is not [var (host, port)])
            throw new ConfigException(JdbcProperties.ConnectionUrl, null,
                "must name one SQL Server, or an availability group's listener");
        var instance = _url.Take("instanceName");
        Set("Data Source", $"tcp:{host}" + (port > 0 ? $",{port}" : instance is null ? ",1433" : $"\\{instance}"));
        Set("Encrypt", Choice("encrypt", ("true", "true"), ("false", "false"), ("strict", "strict")));
        Set("Trust Server Certificate", Flag("trustServerCertificate"));
        Set("Host Name In Certificate", _url.Take("hostNameInCertificate"));
        Set("Server Certificate", _url.Take("serverCertificate"));
        var (authorities, password) = (File("trustStore"), Parameter("trustStorePassword"));
        Parameter("trustStoreType"); // A store's content decides its format.
        Stores = new DriverStores { Truststore = authorities.IsSet ? new Truststore(authorities, password) : null };
        Set("Multi Subnet Failover", Flag("multiSubnetFailover"));
        Set("Application Name", _url.Take("applicationName") ?? "millrace");
        Set("Connect Timeout", Seconds("loginTimeout"));
        Set("Command Timeout", Seconds("socketTimeout", perSecond: 1000) ?? "0");
        Set("Connect Retry Count", "0"); // a silent reconnect would lose the staging tables
        Choice("integratedSecurity", ("false", ""));
        Choice("authentication", ("SqlPassword", ""), ("NotSpecified", ""));
    }

    private void Set(string keyword, string? value)
    {
        if (value?.Contains('\0', StringComparison.Ordinal) == true)
            throw new ConfigException(JdbcProperties.ConnectionUrl, null,
                $"has a NUL character in its value for {keyword}");
        if (value is { Length: > 0 })
            _settings[keyword] = value;
    }

    private string? Flag(string name) => Choice(name, ("true", "true"), ("false", "false"));

    private string? Choice(string name, params (string Given, string Meant)[] choices) =>
        _url.Take(name) is not { } value ? null
        : Array.Find(choices, choice => choice.Given.Equals(value, StringComparison.OrdinalIgnoreCase)).Meant
            ?? throw new ConfigException(JdbcProperties.ConnectionUrl, null,
                $"must give {name} one of the values {string.Join(", ", choices.Select(choice => choice.Given))}");

    private string? Seconds(string name, int perSecond = 1) => _url.Take(name) is not { } value ? null
        : int.TryParse(value, out var number) && number >= 0 ? $"{(number + (long)perSecond - 1) / perSecond}"
        : throw new ConfigException(JdbcProperties.ConnectionUrl, null,
            $"must give {name} a number that is not negative");

    [GeneratedRegex(@"\A(\w+=([\w.+-]+|'[^'\\]*')(,(?!\z)|\z))+\z")]
    private static partial Regex Assignments();

    [GeneratedRegex(@"\A(?=(!?))(\1(none|password|md5|scram-sha-256|gss|sspi)(,(?!\z)|\z))+\z")]
    private static partial Regex MethodList();

    [GeneratedRegex("ssl|tls|trust|auth|cert|crypt|keystore|factory|gss|kerberos|token|iam|plugin",
        RegexOptions.IgnoreCase)]
    private static partial Regex AboutSecurity();
}
