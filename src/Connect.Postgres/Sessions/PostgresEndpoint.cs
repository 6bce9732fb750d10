using Millrace.Base.Io;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Runtime;
using Millrace.Credentials.Http;
using Millrace.ObjectStores;
using Npgsql;

namespace Millrace.Connect.Postgres.Sessions;

/// <summary>The connection settings of the database, shared by ordinary and replication connections.</summary>
/// <param name="Host">A name, an address, a socket directory, or a <see cref="HostList"/> of them.</param>
internal sealed record PostgresEndpoint(string Host, int Port, string User, string Password, string Database)
    : IBudgetedEndpoint
{
    public const int ConnectTimeoutSeconds = 15;
    public const int KeepAliveIdleSeconds = 30;
    public const int KeepAliveIntervalSeconds = 10;

    public string SslMode { get; init; } = "prefer";

    public string SslRootCertificate { get; init; } = "";

    /// <summary>The client certificate's file, for mutual TLS.</summary>
    public string SslCertificate { get; init; } = "";

    public string SslKey { get; init; } = "";

    public string SslPassword { get; init; } = "";

    public AuthenticationPolicy Authentication { get; init; } = AuthenticationPolicy.Any;

    public bool TcpKeepAlive { get; init; } = true;

    /// <summary>How long the replication stream may be silent; 0 for no limit, -1 to follow the server.</summary>
    public int ReceiveTimeoutMs { get; init; } = -1;

    /// <summary>False for a connection of our own that only runs SQL.</summary>
    public bool Replicates { get; init; } = true;

    /// <summary>For a short query. It changes no settings, which a pooler would pass on to its other clients.</summary>
    public PostgresEndpoint Probe => this with { Replicates = false, IsProbe = true };

    public bool IsProbe { get; private init; }

    /// <summary>Whether it is a pipeline's, whose stream gives up a silent server sooner.</summary>
    public bool HasJournal { get; private init; }

    /// <summary>Null for a plain connector, and for a login within one that the budget has admitted.</summary>
    public BudgetKey? Budget { get; init; }

    /// <summary>The user's limit for the sessions of that budget; 0 for none.</summary>
    public int MaxConnections { get; private init; }

    public SessionUse Use { get; init; }

    /// <summary>The capture's own session, and one for its watches and for short queries.</summary>
    public int Reserved => 2;

    /// <summary>The properties, if their references are yet to be read for a login.</summary>
    private ConnectorConfig? Referring { get; init; }

    /// <summary>Set while the password is the secret for a token, and not yet the token.</summary>
    private TokenLogin? Token { get; init; }

    public bool IsList => Host.Contains(',', StringComparison.Ordinal);

    public bool IsUnixSocket => !IsList && HostList.IsSocketDirectory(Host);

    /// <summary>The server or servers, for messages. For a Unix socket it is the socket's path.</summary>
    public string Address => IsList ? string.Join(", ", Servers().Select(server => server.Address))
        : IsUnixSocket ? Path.Combine(Host, $".s.PGSQL.{Port}")
        : Host.Contains(':', StringComparison.Ordinal) ? $"[{Host}]:{Port}" : $"{Host}:{Port}";

    /// <summary>PostgreSQL has no TLS on Unix sockets, and libpq ignores sslmode for them.</summary>
    public string EffectiveSslMode => IsUnixSocket ? "disable" : SslMode;

    /// <summary>As in libpq, <c>require</c> with a root certificate is <c>verify-ca</c>.</summary>
    public bool VerifiesServer => EffectiveSslMode is "verify-ca" or "verify-full"
        || (EffectiveSslMode == "require" && SslRootCertificate.Length > 0);

    /// <exception cref="ConfigException">The host list or the authentication policy is wrong.</exception>
    public static PostgresEndpoint Of(ConnectorConfig config)
    {
        var endpoint = new PostgresEndpoint(
            config[PostgresProperties.Hostname], config[PostgresProperties.Port], config[PostgresProperties.User],
            config[PostgresProperties.Password], config[PostgresProperties.Database])
        {
            SslMode = config[PostgresProperties.SslMode],
            SslRootCertificate = config[PostgresProperties.SslRootCert],
            SslCertificate = config[PostgresProperties.SslCert],
            SslKey = config[PostgresProperties.SslKey],
            SslPassword = config[PostgresProperties.SslPassword],
            Authentication = AuthenticationPolicy.Of(config),
            TcpKeepAlive = config[PostgresProperties.TcpKeepAlive],
            ReceiveTimeoutMs = config[PostgresProperties.ReceiveTimeoutMs],
            HasJournal = JournalProperties.HasJournal(config.All),
            MaxConnections = config[JournalProperties.MaxSourceConnections],
            Referring = config.Reread is null ? null : config,
        };
        endpoint = endpoint.Servers() is [var only] ? only : endpoint;
        var recipient = new TokenRecipient(endpoint.Host, endpoint.SslMode, HasSecret: endpoint.Password.Length > 0);
        return endpoint with
        {
            Token = TokenProperties.Of(config, recipient),
            Budget = endpoint.HasJournal ? new(config.Name, endpoint.Address, endpoint.Database, endpoint.User) : null,
        };
    }

    /// <summary>The endpoint with the present values of its secrets, and with a new token.</summary>
    public async Task<PostgresEndpoint> ForLoginAsync(CancellationToken cancellation)
    {
        var login = Referring?.Fresh() is not { } now ? this : this with
        {
            User = now[PostgresProperties.User],
            Password = now[PostgresProperties.Password],
            SslPassword = now[PostgresProperties.SslPassword],
            Referring = null,
        };
        return Token is null ? login : login with
        {
            Password = await DatabaseTokens.GetAsync(Token, new(Host, Port), login.User, login.Password, cancellation),
            Token = null,
        };
    }

    public bool IsFull(Exception error) => Io.PostgresErrors.SqlState(error) == PostgresErrorCodes.TooManyConnections;

    /// <summary>One endpoint for each entry of the host list.</summary>
    public List<PostgresEndpoint> Servers() =>
        [.. HostList.Parse(Host, Port).Select(server => this with { Host = server.Host, Port = server.Port })];

    /// <summary>Npgsql's settings. Certificates are not among them: <see cref="Io.PostgresTls"/> supplies and verifies
    /// those for both kinds of connection.</summary>
    public string NpgsqlSettings(string applicationName, int timeoutSeconds)
    {
        var probes = TcpKeepAlive && !IsUnixSocket && TcpProbes.AreTunable;

        // Npgsql would take a missing password from the server's own variables and home directory.
        var lacksPassword = Password.Length == 0;
        return new NpgsqlConnectionStringBuilder
        {
            Host = Host,
            Port = Port,
            Username = User,
            Password = lacksPassword ? "none" : Password,
            Database = Database,
            ApplicationName = applicationName,
            Pooling = false,
            Timeout = ConnectTimeoutSeconds,
            CommandTimeout = timeoutSeconds,
            SslMode = VerifiesServer ? Npgsql.SslMode.Require : Enum.Parse<SslMode>(EffectiveSslMode, ignoreCase: true),
            GssEncryptionMode = GssEncryptionMode.Disable,
            ChannelBinding = Authentication.ChannelBinding == "disable"
                ? ChannelBinding.Disable : ChannelBinding.Prefer,
            RequireAuth = lacksPassword && Authentication.Methods.Contains("none") ? "None" : Authentication.ForNpgsql,
            TcpKeepAlive = probes,
            TcpKeepAliveTime = probes ? KeepAliveIdleSeconds : 0,
            TcpKeepAliveInterval = probes ? KeepAliveIntervalSeconds : 0,
            IncludeErrorDetail = true,
            MaxAutoPrepare = 0,
        }.ConnectionString;
    }

    /// <summary>Returns the address. The default ToString of a record would include the passwords.</summary>
    public override string ToString() => Address;

    public static string Quoted(string identifier) =>
        $"\"{identifier.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    /// <summary>A string literal. It restores the bytes that <see cref="ServerEncoding.ExactText"/> has escaped.
    /// </summary>
    public static string Literal(string text)
    {
        var quoted = $"'{text.Replace("'", "''", StringComparison.Ordinal)}'";
        return !text.Contains('\0', StringComparison.Ordinal) ? quoted : "E" + quoted
            .Replace(@"\", @"\\", StringComparison.Ordinal).Replace("\0", @"\x", StringComparison.Ordinal);
    }
}
