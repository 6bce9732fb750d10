using System.Globalization;
using Millrace.Base.Config;
using Millrace.Connect.Config;
using static Millrace.Connect.Addresses.ConnectionSyntax;
using static Millrace.Connect.Addresses.ParameterNames;

namespace Millrace.Connect.Addresses;

/// <summary>
/// Turns any client's connection string for PostgreSQL, MySQL, MariaDB or SQL Server into one form of URL.
/// 1. A parameter is honoured, or is among <see cref="Ignored"/>, or is refused. One about security is never ignored.
/// 2. Reading <see cref="Url"/> gives the same again, so a command can send it to a server.
/// 3. Only a <see cref="LibpqDefaults"/> reads variables and files, and only a command has one.
/// </summary>
public sealed class ConnectionString
{
    public const string Source = "source", Target = "target";

    private readonly OrderedDictionary<string, string> _values = [];
    private readonly List<string> _ignored = [], _variables = [];
    private readonly List<ConnectionParameter> _refused = [];
    private readonly string _scheme;
    private readonly bool _isSource;
    private readonly TlsChoice _tls;

    private ConnectionString(ConnectionSyntax syntax, bool isSource)
    {
        (_scheme, _isSource) = (syntax.Scheme, isSource);
        var verifies = _scheme == SqlServer || (syntax.IsJdbc && _scheme != MySql);
        _tls = new TlsChoice(ofEnabled: verifies ? TlsChoice.VerifyFull : TlsChoice.Require);

        // To Prisma, sslcert is the server's authority.
        var isPrisma = syntax.Parameters.Exists(it => it.Key is "sslaccept" or "sslidentity");
        foreach (var given in syntax.Parameters)
            Add(isPrisma && given.Key == Certificate ? given with { Name = Authority } : given);
    }

    /// <summary>With the password. A socket is a host whose slashes are escaped.</summary>
    public string Url { get; private set; } = "";

    /// <summary>The parameters without effect. The URL keeps their names.</summary>
    public IReadOnlyList<string> Ignored => _ignored;

    /// <summary>The PG variables from which the URL has values.</summary>
    public IReadOnlyList<string> Variables => _variables;

    internal string? ResolvedTlsMode =>
        _tls.Resolve(this[TlsMode], _scheme == SqlServer || this[Auth] is not null ? TlsChoice.VerifyFull : null);

    internal string? this[string name] => _values.GetValueOrDefault(name);

    /// <summary>Returns null for a text of another product.</summary>
    /// <param name="role"><see cref="Source"/> or <see cref="Target"/>.</param>
    /// <exception cref="ConnectorException">The text cannot be used. The message quotes no value.</exception>
    public static ConnectionString? Read(string role, string text, LibpqDefaults? defaults = null)
    {
        try
        {
            if (Parse(text.Trim()) is not { } syntax)
                return null;
            var read = new ConnectionString(syntax, role == Source);
            if (syntax.Scheme == Postgres)
                defaults?.Complete(read);
            read.Finish();
            return read;
        }
        catch (ConnectorException wrong)
        {
            throw new ConnectorException($"the {role}'s URL {wrong.Problem}", wrong.Remedy);
        }
    }

    /// <summary>A parameter that has an origin is a default, and replaces no value.</summary>
    internal void Add(ConnectionParameter given)
    {
        var name = Of(given.Key, _scheme);
        if (name is null || (name == Options && _isSource))
            AddOther(given);
        else if (given.Value.Length > 0 && (given.Origin is null || this[name] is null))
            Set(name, given);
    }

    internal string? Take(string name) => _values.Remove(name, out var value) ? value : null;

    /// <summary>A port is 0 where none is given.</summary>
    internal List<HostPort> Servers()
    {
        var hosts = (this[Socket] ?? this[Host] ?? this[Address] ?? "").Split(',', StringSplitOptions.TrimEntries);
        var ports = (this[Port] ?? "").Split(',', StringSplitOptions.TrimEntries);
        if (ports.Length > 1 && ports.Length != hosts.Length)
            throw new ConnectorException("has more or fewer ports than hosts", "give one port, or one for each host");
        if (hosts.Length > 1 && hosts.Any(IsSocket))
            throw new ConnectorException("has a socket in a list of hosts", "give the socket alone");
        return [.. hosts.Select((host, at) => ServerOf(host, ports[at % ports.Length]))];
    }

    private static bool IsSocket(string host) => host.StartsWith('/');

    private static HostPort ServerOf(string host, string port)
    {
        ushort number = 0;
        var hasPort = port.Length == 0
            || (ushort.TryParse(port, CultureInfo.InvariantCulture, out number) && number > 0);
        var server = IsSocket(host) ? new HostPort(host, number)
            : host.AsSpan().ContainsAny("/?@") ? null : HostPort.Parse(host, number);
        return hasPort && server is { } found ? found : throw new ConnectorException(
            hasPort ? "must name each server, as HOST or HOST:PORT" : "has a port that is no number from 1 to 65535",
            "correct it. Write a / or ? in the password as %2F or %3F");
    }

    private static string TextOf(HostPort server)
    {
        var host = IsSocket(server.Host) ? Uri.EscapeDataString(server.Host)
            : server.Host.Contains(':', StringComparison.Ordinal) ? $"[{server.Host}]" : server.Host;
        return server.Port == 0 ? host : $"{host}:{server.Port}";
    }

    private void Set(string name, ConnectionParameter given)
    {
        _values[name] = ValueOf(name, given);
        NoteOrigin(given);
    }

    private void NoteOrigin(ConnectionParameter given)
    {
        if (given.Origin is ['P', 'G', ..] variable)
            _variables.Add(variable);
    }

    private string ValueOf(string name, ConnectionParameter given) => name switch
    {
        TlsMode => TlsChoice.ModeOf(given.Value) ?? throw new ConnectorException(
            $"has an unknown value of {given}", "give disable, prefer, require, verify-ca or verify-full"),
        Authority or Certificate when given.Value.Split("file:", 2) is ["", var path] =>
            path is ['/', '/', .. var absolute] ? absolute : path,
        KeyPassword when this[name] is { } other && other != given.Value => throw new ConnectorException(
            $"has {given} and another password for its stores", "give the truststore and the keystore one password"),
        ChannelBinding or Auth => given.Value.ToLowerInvariant(),
        RequireAuth => given.Value.ToLowerInvariant().Replace("scramsha256", "scram-sha-256", StringComparison.Ordinal),
        _ => given.Value,
    };

    private void AddOther(ConnectionParameter given)
    {
        if (IsMet(given) || (given.Key == "pgbouncer" && !_isSource))
            return;
        if (_tls.TryAdd(given))
        {
            NoteOrigin(given);
            return;
        }
        if (given.Key == "pgbouncer")
            throw Pooled(given.Name);
        var isCritical = IsCritical().IsMatch(given.Key) || Spelling.IsTypo(given.Key, [TlsMode, Password])
            || (given.Key == Options && SetsRole().IsMatch(given.Value));
        if (!isCritical)
            _ignored.Add(given.Name.Replace(' ', '_'));
        else if (given.Value.Length > 0)
            _refused.Add(given);
    }

    private static ConnectorException Pooled(string sign) => new(
        $"has {sign}, but a source cannot be read through a pooler", "give the database's direct address");

    private void Finish()
    {
        if (_refused.Count > 0)
            throw new ConnectorException($"has {string.Join(", ", _refused)}, which cannot be honoured and must not be "
                + "ignored", "remove it if you can do without it. docs/start/providers.md lists the parameters");
        if (_values.Keys.FirstOrDefault(name => name is Service or PasswordFile) is { } local)
            throw new ConnectorException($"has {local}, which names a file on the user's machine",
                "use the command millrace, which reads it, or give the host, user and password themselves");
        if (this[Address] is { } address && (this[Host] ?? address) != address)
            throw new ConnectorException("has both host and hostaddr, which is not supported", "give one of them");
        if (_scheme == SqlServer)
            SplitSqlServer();
        var servers = Servers();
        var host = servers[0].Host;
        if (_isSource && host.Split('.') is [var endpoint, .., "neon", "tech"] && endpoint.Split('-')[^1] == "pooler")
            throw Pooled("-pooler in its host");
        ChooseTlsMode();
        foreach (var part in (string[])[Socket, Host, Address, Port])
            Take(part);
        var login = Escaped(User) + (this[Password] is null ? "" : $":{Escaped(Password)}");
        Url = $"{_scheme}://{login}@{string.Join(',', servers.Select(TextOf))}/{Escaped(Database)}";
        var query = _values.Select(it => $"{it.Key}={Uri.EscapeDataString(it.Value)}")
            .Union(_ignored.Select(name => $"{name}="));
        Url += string.Concat(query.Select((parameter, at) => (at == 0 ? '?' : '&') + parameter));

        string Escaped(string name) => Uri.EscapeDataString(Take(name) ?? "");
    }

    /// <summary>SQL Server's clients write tcp:HOST\INSTANCE,PORT. A port makes the instance needless.</summary>
    private void SplitSqlServer()
    {
        var host = this[Host] is ['t', 'c', 'p', ':', .. var rest] ? rest : this[Host] ?? "";
        if (host.Split([',', ':'], StringSplitOptions.TrimEntries) is [var name, var port] && port.All(char.IsDigit))
            (host, _values[Port]) = (name, port);
        if (host.Split('\\') is [var machine, var instance])
            (host, _values[Instance]) = (machine, instance);
        if (this[Port] is not null)
            Take(Instance);
        _values[Host] = host;
    }

    /// <summary>An authority is given in order to verify the server, as libpq and the mysql client take it.</summary>
    private void ChooseTlsMode()
    {
        var mode = ResolvedTlsMode;
        if (this[Authority] == "system" && Take(Authority) is not null)
            mode = TlsChoice.VerifyFull;
        else if (this[Authority] is not null && mode is null or TlsChoice.Prefer or TlsChoice.Require)
            mode = TlsChoice.VerifyCa;
        var isImplied = this[TlsMode] is null && _scheme == SqlServer && mode == TlsChoice.VerifyFull;
        if (mode is not null && !isImplied)
            _values[TlsMode] = mode;
    }
}
