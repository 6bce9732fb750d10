using static Millrace.Connect.Addresses.ParameterNames;

namespace Millrace.Connect.Addresses;

/// <summary>Adds what psql would: from a service file, then the PG variables, then the user's home.</summary>
/// <param name="variable">Reads the environment of the user's command, never that of a server.</param>
/// <param name="warn">Receives a line for the user.</param>
public sealed class LibpqDefaults(Func<string, string?> variable, Action<string> warn)
{
    private const string Standard = "libpq's default";

    /// <summary>Each has the variable of its name in capitals, after PG and without underscores.</summary>
    private static readonly string[] WithVariables =
    [
        Host, Address, Port, "database", User, Options, TlsMode, "requiressl", Authority,
        Certificate, Key, "sslcrl", "sslcrldir", "sslcertmode", "sslsni", "sslcompression", "sslnegotiation",
        "ssl_min_protocol_version", "ssl_max_protocol_version", ChannelBinding, RequireAuth, "requirepeer",
        "gssencmode", "gssdelegation", "target_session_attrs", "load_balance_hosts", "appname",
    ];

    /// <summary>Whether the command has a password of its own, which comes before these.</summary>
    public bool HasPassword { get; init; }

    /// <summary>False gives only a password to a string that names its host, user and database.</summary>
    public bool CompletesWholeUrls { get; init; } = true;

    internal void Complete(ConnectionString connection)
    {
        var isWhole = connection[Service] is null && connection[Host] is not null && connection[User] is not null
            && connection[Database] is not null;
        if (CompletesWholeUrls || !isWhole)
            AddSettings(connection);
        AddVariable(connection, Password, "PGPASSWORD");
        AddVariable(connection, PasswordFile, "PGPASSFILE");
        if ((connection.Take(PasswordFile) ?? InHome(".pgpass")) is { } file && NeedsPassword(connection))
            connection.Add(new(Password, LibpqFiles.PasswordOf(file, connection, warn)));
    }

    private void AddSettings(ConnectionString connection)
    {
        if ((connection.Take(Service) ?? Variable("PGSERVICE")) is { } service)
            ServiceOf(service).ForEach(given => Add(connection, given));
        foreach (var name in WithVariables)
            AddVariable(connection, name, $"PG{ConnectionParameter.Plain(name).ToUpperInvariant()}");
        AddVariable(connection, "connect_timeout", "PGCONNECT_TIMEOUT");
        Add(connection, new(User, Environment.UserName) { Origin = Standard });
        Add(connection, new(Database, connection[User] ?? "") { Origin = Standard });
        if (connection[Address] is null)
            Add(connection, new(Host, LibpqFiles.SocketDirectory) { Origin = Standard });
        if (TlsChoice.IsAtLeast(connection.ResolvedTlsMode, TlsChoice.Require))
            AddCertificates(connection);
    }

    private string? Variable(string name) => variable(name) is { Length: > 0 } value ? value : null;

    /// <summary>Returns null if there is no such file. On Windows, libpq has all of them in one folder.</summary>
    private string? InHome(string name) => OperatingSystem.IsWindows()
        ? Existing(Variable("APPDATA"), $"postgresql/{(name == ".pgpass" ? "pgpass.conf" : Path.GetFileName(name))}")
        : Existing(Variable("HOME"), name);

    private static string? Existing(string? directory, string name) =>
        directory is not null && Path.Combine(directory, name) is var path && File.Exists(path) ? path : null;

    private bool NeedsPassword(ConnectionString connection) =>
        !HasPassword && connection[Auth] is null && connection[Password] is null;

    private void AddVariable(ConnectionString connection, string parameter, string name)
    {
        if (Variable(name) is { } value)
            Add(connection, new(parameter, value) { Origin = name });
    }

    /// <summary>The server opens the certificates, and has another working directory.</summary>
    private void Add(ConnectionString connection, ConnectionParameter given)
    {
        var isFile = given is { Name: Authority or Certificate or Key, Value: not ("" or "system") };
        var isOverruled = isFile ? connection.ResolvedTlsMode == TlsChoice.Disable
            : given.Name == Password && !NeedsPassword(connection);
        if (given.Name == TlsMode && connection.ResolvedTlsMode is { } own)
            isOverruled = TlsChoice.IsAtLeast(own, TlsChoice.ModeOf(given.Value));
        if (!isOverruled)
            connection.Add(isFile ? given with { Value = Path.GetFullPath(given.Value) } : given);
    }

    private void AddCertificates(ConnectionString connection)
    {
        AddFile(Authority, "root.crt");
        if (connection[Authority] is not null)
            AddFile("sslcrl", "root.crl");
        if (connection[Certificate] is not null || InHome(".postgresql/postgresql.crt") is null)
            return;
        AddFile(Certificate, "postgresql.crt");
        AddFile(Key, "postgresql.key");

        void AddFile(string parameter, string name)
        {
            if (InHome($".postgresql/{name}") is { } path)
                Add(connection, new(parameter, path) { Origin = path });
        }
    }

    private List<ConnectionParameter> ServiceOf(string name)
    {
        string?[] places =
        [
            Variable("PGSERVICEFILE") ?? InHome(".pg_service.conf"),
            Existing(Variable("PGSYSCONFDIR") ?? "/etc/postgresql-common", "pg_service.conf"),
        ];
        var files = places.OfType<string>().ToList();
        return files.Select(file => LibpqFiles.ServiceOf(file, name)).FirstOrDefault(found => found is not null)
            ?? throw new ConnectorException(
                $"needs the service {name}, which is not in {string.Join(" or ", files.DefaultIfEmpty("any file"))}",
                $"add a section [{name}] to ~/.pg_service.conf, or name its file in PGSERVICEFILE");
    }
}
