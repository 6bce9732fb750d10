using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Millrace.Base;
using Millrace.Broker.Io.Tls;
using Millrace.Core.Audit;
using Millrace.Core.Model;
using Millrace.Streams.Postgres;
using Millrace.Streams.Values;
using Millrace.Web.Access;

namespace Millrace.Web.Sql;

/// <summary>One connection of the SQL port: TLS, the startup message and the login, and then its session.</summary>
internal sealed class SqlPortClient(SqlPort port, Socket socket, IPAddress address)
{
    private const int CancelRequest = 80_877_102, TlsRequest = 80_877_103, GssRequest = 80_877_104;
    private const int TcpInfo = 11, TcpEstablished = 1, MaxUserLength = 255;

    private static readonly TimeSpan LoginTimeout = TimeSpan.FromSeconds(30), ErrorTimeout = TimeSpan.FromSeconds(1);

    private readonly Caller _anonymous = new(null, address, port.Security) { Listener = SqlPort.ListenerName };
    private readonly TlsVerdict _verdict = new();
    private readonly Dictionary<string, string> _parameters = [];
    private Stream _stream = Stream.Null;
    private PgStream _wire = new(Stream.Null);
    private bool _isEncrypted;

    /// <summary>Never throws, and closes the socket.</summary>
    public async Task ServeAsync(CancellationToken stop)
    {
        try
        {
            if (await LogInAsync(stop) is { } caller)
                await RunAsync(caller, stop);
        }
        catch (SqlException fatal)
        {
            await EndAsync(fatal);
        }
        catch (OperationCanceledException)
        {
            if (stop.IsCancellationRequested)
                await EndAsync(new SqlException(PgState.Shutdown, "terminating connection: the server is stopping"));
        }
        catch (Exception lost) when (lost is IOException or SocketException or AuthenticationException)
        {
            if (_verdict.Refusal is { } refusal)
                _anonymous.Audit(AuditKind.Login, "TLS", isAllowed: false, detail: refusal);
        }
        catch (Exception unexpected)
        {
            port.Log.Error($"A SQL connection from {address.As("client")} failed: {unexpected.As("reason")}");
        }
        finally
        {
            await _stream.DisposeAsync();
            socket.Dispose();
        }
    }

    /// <summary>Returns null for a cancel request.</summary>
    private async Task<Caller?> LogInAsync(CancellationToken stop)
    {
        try
        {
            using var deadline = CancellationTokenSource.CreateLinkedTokenSource(stop);
            deadline.CancelAfter(LoginTimeout);
            socket.NoDelay = true;
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 60);
            _wire = new PgStream(_stream = new ThreadSocketStream(socket));
            var (version, startup) = await NegotiateAsync(deadline.Token);
            if (version == CancelRequest)
            {
                port.Cancel(startup.Int(), startup.Int());
                return null;
            }
            var user = ReadParameters(version, startup);
            var caller = await port.Login.RunAsync(_wire, _anonymous with { Principal = KafkaPrincipal.User(user) },
                _isEncrypted, _verdict.Principal, deadline.Token);
            var database = _parameters.Remove("database", out var named) && named != "" ? named : user;
            return database == PgConnection.Database ? caller
                : throw new SqlException(PgState.UndefinedDatabase, $"database \"{database}\" does not exist")
                {
                    Hint = $"Connect to the database {PgConnection.Database}.",
                };
        }
        finally
        {
            port.EndStart(address);
        }
    }

    /// <summary>Responds to requests for encryption, and returns the first other message.</summary>
    private async Task<(int Version, PgMessage Message)> NegotiateAsync(CancellationToken cancellation)
    {
        for (var requests = new HashSet<int>(); ;)
        {
            var message = await _wire.ReadStartupAsync(cancellation);
            if (message.Int() is var code && (code is not (TlsRequest or GssRequest) || !requests.Add(code)))
                return (code, message);
            var accepts = code == TlsRequest && port.Tls is not null;
            await _wire.Byte(accepts ? 'S' : 'N').FlushAsync(cancellation);
            if (!accepts)
                continue;
            var tls = new SslStream(_stream);
            _stream = tls;
            await tls.AuthenticateAsServerAsync(port.Tls!.ServerOptions(_verdict), cancellation);
            (_wire, _isEncrypted) = (new PgStream(tls), true);
        }
    }

    /// <summary>Returns the user, and keeps the other parameters.</summary>
    private string ReadParameters(int version, PgMessage startup)
    {
        if (version >> 16 != 3)
            throw SqlException.Unsupported($"frontend protocol {version >>> 16}.{version & 0xffff}");
        var extensions = new List<string>();
        while (startup.Text() is { Length: > 0 } name)
        {
            var value = startup.Text();
            if (name.StartsWith("_pq_.", StringComparison.Ordinal))
                extensions.Add(name);
            else if (name != "options")
                _parameters[name] = value;
            else
                foreach (var option in value.Split(' ').Where(it => it is not ("" or "-c")).Select(it =>
                    (it is ['-', 'c' or '-', .. var rest] ? rest : it).Split('=', 2)))
                    _parameters[option[0].Replace('-', '_')] = option[^1];
        }
        if ((version & 0xffff) > 0 || extensions.Count > 0)
        {
            _wire.Begin('v').Int(3 << 16).Int(extensions.Count);
            extensions.ForEach(name => _wire.Text(name));
            _wire.End();
        }
        if (_parameters.ContainsKey("replication"))
            throw SqlException.Unsupported("a replication connection");
        if (port.Tls is not null && !_isEncrypted)
            throw new SqlException(PgState.InvalidAuthorization, "this server requires TLS")
            {
                Hint = "Connect with sslmode=verify-full.",
            };
        return _parameters.Remove("user", out var user) && user.Length is > 0 and <= MaxUserLength ? user
            : throw new SqlException(PgState.InvalidAuthorization, "the startup message has no valid user name");
    }

    private async Task RunAsync(Caller caller, CancellationToken stop)
    {
        var (user, logins) = ((caller.Principal ?? KafkaPrincipal.Anonymous).Name, port.Security.Logins);
        var hasPassword = caller.Principal is not null && logins.StampOf(user) is not null;
        using var session = port.Sql.OpenSession(caller);
        var connection = port.Admit((id, secret) => new PgConnection(_wire, session, user, stop)
        {
            ProcessId = id,
            Secret = secret,
            HasLeft = HasLeft,
            IsUserValid = () => !hasPassword || logins.StampOf(user) is not null,
        });
        try
        {
            _wire.Begin('R').Int(0).End();
            await connection.RunAsync(_parameters);
        }
        finally
        {
            port.Release(connection);
        }
    }

    /// <summary>Asks for the state of TCP, because unread messages would hide the end of the stream.</summary>
    private bool HasLeft()
    {
        Span<byte> state = stackalloc byte[1];
        if (!OperatingSystem.IsLinux())
            return socket.Poll(0, SelectMode.SelectRead) && socket.Available == 0;
        socket.GetRawSocketOption((int)ProtocolType.Tcp, TcpInfo, state);
        return state[0] != TcpEstablished;
    }

    private async Task EndAsync(SqlException reason)
    {
        // After an interrupted write the client is in the middle of a message.
        if (_wire.IsBroken)
            return;
        using var deadline = new CancellationTokenSource(ErrorTimeout);
        _wire.Report("FATAL", reason);
        await _wire.FlushAsync(deadline.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
