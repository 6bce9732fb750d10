using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Millrace.Base.Io;
using Millrace.Connect.Runtime;
using Millrace.Protocol.Sasl;

namespace Millrace.Connect.Postgres.Sessions.Io;

/// <summary>
/// A connection in replication mode up to the point where it streams: TLS, start-up, authentication and the commands
/// of the walsender. Owned by one task; not for concurrent use. Protocol: PostgreSQL manual, "Frontend/Backend
/// Protocol" and "Streaming Replication Protocol".
/// </summary>
internal sealed class ReplicationConnection : IAsyncDisposable
{
    private const int ProtocolVersion = 196608;
    private const int SslRequestCode = 80877103;

    /// <summary>
    /// The receive buffer on loopback, which needs no more. While it is full, the walsender's rows coalesce into large
    /// packets.
    /// </summary>
    private const int LocalReceiveBytes = 128 * 1024;

    private readonly Socket _socket;
    private Stream _stream;
    private WireBuffer _input;
    private SessionPermit? _permit;
    private long _process;
    private volatile bool _isAwaiting;

    private ReplicationConnection(Socket socket, PostgresEndpoint endpoint)
    {
        _socket = socket;
        _stream = new NetworkStream(socket, ownsSocket: true);
        _input = new WireBuffer(_stream);
        Endpoint = endpoint;
        if (socket.RemoteEndPoint is not IPEndPoint remote)
            return;
        IsLocal = IPAddress.IsLoopback(remote.Address);
        if (IsLocal)
            socket.ReceiveBufferSize = LocalReceiveBytes;
        socket.NoDelay = true;
        if (!endpoint.TcpKeepAlive || !TcpProbes.AreTunable)
            return;
        const SocketOptionLevel Tcp = SocketOptionLevel.Tcp;
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(Tcp, SocketOptionName.TcpKeepAliveTime, PostgresEndpoint.KeepAliveIdleSeconds);
        socket.SetSocketOption(Tcp, SocketOptionName.TcpKeepAliveInterval, PostgresEndpoint.KeepAliveIntervalSeconds);
        socket.SetSocketOption(Tcp, SocketOptionName.TcpKeepAliveRetryCount, 3);
    }

    /// <summary>The server that the connection reached, never a host list.</summary>
    public PostgresEndpoint Endpoint { get; }

    /// <summary>The database's encoding; null if its text needs no conversion here.</summary>
    public ServerEncoding? ServerEncoding { get; private set; }

    public WireBuffer Input => _input;

    /// <summary>Whether the connection uses loopback.</summary>
    public bool IsLocal { get; }

    /// <summary>The number of bytes available to read from the socket.</summary>
    public int Available => _socket.Available;

    /// <summary>
    /// Whether the kernel keeps quiet about bytes that arrive. .NET wakes two threads for each packet, even if no read
    /// waits. A read that finds no bytes must not wait in this state.
    /// </summary>
    public bool IsMuted
    {
        get;
        set
        {
            if (value != field && OperatingSystem.IsLinux())
                _socket.SetSocketOption(
                    SocketOptionLevel.Socket, SocketOptionName.ReceiveLowWater, value ? LocalReceiveBytes : 1);
            field = value;
        }
    }

    public X509Certificate2? ServerCertificate => (_stream as SslStream)?.RemoteCertificate as X509Certificate2;

    /// <summary>Connects, to the primary if there is a host list.</summary>
    public static async Task<ReplicationConnection> OpenAsync(
        PostgresEndpoint endpoint, string applicationName, CancellationToken cancellation)
    {
        // A WAL sender's permit does not cover the plain sessions that look for the primary.
        var admitted = endpoint.Replicates
            ? endpoint with { Use = SessionUse.Control } : endpoint with { Budget = null };
        var (connection, permit) = await SessionBudget.AdmitAsync(
            endpoint, applicationName, () => LogInAsync(admitted, applicationName, cancellation), cancellation);
        connection._permit = permit;
        permit?.AwaitingId = () => connection._isAwaiting ? connection._process : null;
        return connection;
    }

    /// <summary>Tries the password normalized by <see cref="SaslPrep"/> first, then the original.</summary>
    private static async Task<ReplicationConnection> LogInAsync(
        PostgresEndpoint endpoint, string applicationName, CancellationToken cancellation)
    {
        endpoint = await PrimaryServer.FindAsync(await endpoint.ForLoginAsync(cancellation), cancellation);
        var prepared = endpoint with { Password = SaslPrep.Of(endpoint.Password) };
        try
        {
            return await OpenEitherWayAsync(prepared, applicationName, cancellation);
        }
        catch (Exception e) when (prepared != endpoint
            && e is (PostgresServerException { SqlState: "28P01" or "28000" } or AuthenticationFailedException))
        {
            return await OpenEitherWayAsync(endpoint, applicationName, cancellation);
        }
    }

    /// <summary>
    /// Connects once; with sslmode allow or prefer, retries a rejected login with TLS toggled, as libpq does.
    /// </summary>
    private static async Task<ReplicationConnection> OpenEitherWayAsync(
        PostgresEndpoint endpoint, string applicationName, CancellationToken cancellation)
    {
        var first = endpoint.SslMode == "allow" ? endpoint with { SslMode = "disable" } : endpoint;
        try
        {
            return await OpenOnceAsync(first, applicationName, cancellation);
        }
        catch (PostgresServerException e) when (e.SqlState == "28000"
            && endpoint.EffectiveSslMode is ("allow" or "prefer"))
        {
            var second = endpoint.SslMode == "allow" ? "prefer" : "disable";
            try
            {
                return await OpenOnceAsync(endpoint with { SslMode = second }, applicationName, cancellation);
            }
            catch (PostgresServerException again) when (again.SqlState == e.SqlState && again.Text != e.Text)
            {
                throw new PostgresServerException(e.SqlState, $"{e.Text}; then: {again.Text}");
            }
        }
    }

    private static async Task<ReplicationConnection> OpenOnceAsync(
        PostgresEndpoint endpoint, string applicationName, CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(TimeSpan.FromSeconds(PostgresEndpoint.ConnectTimeoutSeconds));
        var socket = endpoint.IsUnixSocket ? new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified)
            : new Socket(SocketType.Stream, ProtocolType.Tcp);
        ReplicationConnection? connection = null;
        try
        {
            if (!endpoint.IsUnixSocket)
                await socket.ConnectAsync(endpoint.Host, endpoint.Port, timeout.Token);
            else
                await socket.ConnectAsync(new UnixDomainSocketEndPoint(
                    endpoint.Address is ['@', .. var name] ? '\0' + name : endpoint.Address), timeout.Token);
            connection = new ReplicationConnection(socket, endpoint);
            await connection.SecureAsync(timeout.Token);
            await connection.StartUpAsync(applicationName, timeout.Token);
            return connection;
        }
        catch (Exception e)
        {
            var sentCertificate = connection?._stream is SslStream { LocalCertificate: not null };
            socket.Dispose();
            if (connection is not null)
                await connection.DisposeAsync();
            if (e is OperationCanceledException && !cancellation.IsCancellationRequested)
                throw new TimeoutException($"PostgreSQL at {endpoint.Address} did not respond within "
                    + $"{PostgresEndpoint.ConnectTimeoutSeconds} seconds");

            // In TLS 1.3 a server checks the client's certificate after the client's handshake has ended.
            if (e is IOException && sentCertificate)
                throw new IOException($"PostgreSQL at {endpoint.Address} closed the connection after it got the client "
                    + "certificate; check that database.sslcert has the whole chain to the server's ssl_ca_file", e);
            throw;
        }
    }

    /// <summary>Runs one command; returns its rows.</summary>
    public async Task<List<string?[]>> QueryAsync(string command, CancellationToken cancellation)
    {
        await SendQueryAsync(Encoding.UTF8.GetBytes(command), cancellation);
        var rows = new List<string?[]>();
        PostgresServerException? error = null;
        while (true)
        {
            var (type, body) = await _input.ReadAsync(cancellation);
            _isAwaiting = type != 'Z';
            switch (type)
            {
                case 'D': rows.Add(ReadRow(body.Span)); break;
                case 'E': error = Error(body.Span); break;
                case 'Z' when error is not null: throw error;
                case 'Z': return rows;
            }
        }
    }

    /// <summary>Runs START_REPLICATION up to the moment both sides may stream. From then on all text is in
    /// <see cref="ServerEncoding"/>.</summary>
    public async Task StartCopyBothAsync(string command, CancellationToken cancellation)
    {
        await SendQueryAsync(await ServerEncodings.SwitchAsync(this, command, cancellation), cancellation);
        while (true)
        {
            var (type, body) = await _input.ReadAsync(cancellation);
            _isAwaiting = type is not ('W' or 'E');
            if (type == 'W')
                return;
            if (type == 'E')
                throw Error(body.Span);
        }
    }

    public async Task SendAsync(char type, ReadOnlyMemory<byte> body, CancellationToken cancellation)
    {
        var frame = new byte[5 + body.Length];
        frame[0] = (byte)type;
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), 4 + body.Length);
        body.CopyTo(frame.AsMemory(5));
        await _stream.WriteAsync(frame, cancellation);
        await _stream.FlushAsync(cancellation);
    }

    public static PostgresServerException Error(ReadOnlySpan<byte> body)
    {
        var fields = new Dictionary<char, string>();
        while (body is [not 0, ..])
        {
            var kind = (char)body[0];
            body = body[1..];
            fields[kind] = WireBuffer.Text(ref body);
        }
        var message = fields.GetValueOrDefault('M', "unknown error");
        if (fields.TryGetValue('D', out var detail))
            message += $"; {detail}";
        return new PostgresServerException(fields.GetValueOrDefault('C', "XX000"), message)
        {
            Routine = fields.GetValueOrDefault('R'),
            IsFatal = fields.GetValueOrDefault('V') is "FATAL" or "PANIC",
        };
    }

    /// <summary>Fails the pending read with the reason, and ends a blocked write. Thread-safe.</summary>
    public void Abort(Exception reason)
    {
        _input.Aborted = reason;
        _socket.Shutdown(SocketShutdown.Both);
    }

    public async ValueTask DisposeAsync()
    {
        using var permit = _permit;
        await _stream.DisposeAsync();
        _socket.Dispose();
    }

    private async Task SendQueryAsync(byte[] command, CancellationToken cancellation)
    {
        _isAwaiting = true;
        try
        {
            await SendAsync('Q', (byte[])[.. command, 0], cancellation);
        }
        catch (IOException)
        {
            // The server has closed the connection. The read that follows fails too, with its FATAL error if any.
        }
    }

    private async Task SecureAsync(CancellationToken cancellation)
    {
        if (Endpoint.EffectiveSslMode == "disable")
            return;
        var request = new byte[8];
        BinaryPrimitives.WriteInt32BigEndian(request, 8);
        BinaryPrimitives.WriteInt32BigEndian(request.AsSpan(4), SslRequestCode);
        await _stream.WriteAsync(request, cancellation);
        var response = new byte[1];
        await _stream.ReadExactlyAsync(response, cancellation);
        if (response[0] == 'N' && Endpoint.SslMode == "prefer")
            return;
        if (response[0] == 'N')
            throw new AuthenticationFailedException(
                $"the server does not offer TLS, but database.sslmode is {Endpoint.SslMode}",
                "set ssl = on in postgresql.conf, or relax database.sslmode");
        if (response[0] != 'S')
            throw new IOException($"{Endpoint.Address} gave no valid response to a request for TLS: it is overloaded, "
                + "or it is not PostgreSQL");
        var options = new SslClientAuthenticationOptions();
        PostgresTls.Configure(options, Endpoint, pinned: null);
        var tls = new SslStream(_stream, leaveInnerStreamOpen: false);
        await tls.AuthenticateAsClientAsync(options, cancellation);
        _stream = tls;
        _input = new WireBuffer(tls);
    }

    private async Task StartUpAsync(string applicationName, CancellationToken cancellation)
    {
        var text = Encoding.UTF8.GetBytes($"user\0{Endpoint.User}\0database\0{Endpoint.Database}\0"
            + (Endpoint.Replicates ? "replication\0database\0" : "")
            + $"application_name\0{applicationName}\0client_encoding\0UTF8\0\0");
        var frame = new byte[8 + text.Length];
        BinaryPrimitives.WriteInt32BigEndian(frame, frame.Length);
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(4), ProtocolVersion);
        text.CopyTo(frame, 8);
        await _stream.WriteAsync(frame, cancellation);
        var parameters = await AuthenticateAsync(cancellation);
        if (Endpoint.IsProbe)
            return;
        var version = int.Parse(
            string.Concat(parameters["server_version"].TakeWhile(char.IsAsciiDigit)), CultureInfo.InvariantCulture);
        var encoding = parameters.GetValueOrDefault("server_encoding", "UTF8");
        await SessionSettings.ApplyAsync(
            version, encoding, async sql => (await QueryAsync(sql, cancellation)).FirstOrDefault()?[0]);
        ServerEncoding = ServerEncodings.Find(encoding, version);
    }

    /// <summary>Logs in; returns the parameters that the server reports.</summary>
    private async Task<Dictionary<string, string>> AuthenticateAsync(CancellationToken cancellation)
    {
        var login = new PostgresLogin(Endpoint, ServerCertificate);
        var parameters = new Dictionary<string, string>(StringComparer.Ordinal);
        while (true)
        {
            var (type, body) = await _input.ReadAsync(cancellation);
            switch (type)
            {
                case 'E':
                    throw Error(body.Span);
                case 'R' when login.Respond(body.Span) is { } response:
                    await SendAsync('p', response, cancellation);
                    break;
                case 'K':
                    _process = BinaryPrimitives.ReadInt32BigEndian(body.Span);
                    break;
                case 'S' when Encoding.UTF8.GetString(body.Span).Split('\0') is [var name, var value, ..]:
                    parameters[name] = value;
                    break;
                case 'Z':
                    return login.IsComplete ? parameters
                        : throw new AuthenticationFailedException("the server did not complete the authentication");
            }
        }
    }

    private static string?[] ReadRow(ReadOnlySpan<byte> body)
    {
        var row = new string?[BinaryPrimitives.ReadInt16BigEndian(body)];
        body = body[2..];
        for (var i = 0; i < row.Length; i++)
        {
            var length = BinaryPrimitives.ReadInt32BigEndian(body);
            body = body[4..];
            if (length < 0)
                continue;
            row[i] = Encoding.UTF8.GetString(body[..length]);
            body = body[length..];
        }
        return row;
    }
}
