using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Client.Connections;

/// <summary>
/// One connection to a broker, with its TLS session, login and API versions. Responses arrive in request order. It
/// never reconnects or resends: a failure is a <see cref="ClusterUnreachableException"/>, after which the owner
/// disposes of it. One thread uses it at a time, except that one may send frames while another receives frames.
/// </summary>
public sealed class BrokerConnection : IDisposable
{
    private const int SendBufferBytes = 1 << 20;

    private readonly FrameSocket _frames;
    private readonly Dictionary<short, (short Lowest, short Highest)> _versions = [];
    private readonly Queue<RequestHeader> _inFlight = new();
    private readonly FrameBuffers _buffers = new();
    private readonly WireWriter _request = new();
    private long _usedAt = Environment.TickCount64;
    private long _expiresAt = long.MaxValue;
    private long _throttledUntil;
    private int _correlationId;

    private BrokerConnection(BrokerEndpoint endpoint, Socket socket) => (Endpoint, _frames) = (endpoint, new(socket));

    public BrokerEndpoint Endpoint { get; }

    /// <summary>The number of requests from <see cref="Send"/> whose response has not been received.</summary>
    public int InFlight => _inFlight.Count;

    /// <summary>The number of responses received since the connection was opened.</summary>
    public long Responses { get; private set; }

    /// <summary>Whether the last response had a throttle time.</summary>
    public bool WasThrottled { get; private set; }

    /// <summary>How much longer the broker does not read this connection because of a quota (KIP-219).</summary>
    public TimeSpan Throttle => TimeSpan.FromMilliseconds(Math.Max(0, _throttledUntil - Environment.TickCount64));

    /// <summary>Whether the SASL session is in its last fifth, which is left to the requests in flight.</summary>
    public bool IsExpiring => Environment.TickCount64 > _expiresAt;

    /// <summary>Whether the owner must reconnect before the next request. No request may be in flight.</summary>
    public bool IsStale =>
        Environment.TickCount64 - _usedAt > Settings.MaxIdle.TotalMilliseconds || WaitForData(TimeSpan.Zero);

    /// <inheritdoc cref="FrameSocket.HasFrame"/>
    public bool HasFrame => _frames.HasFrame;

    private ClientSettings Settings => Endpoint.Settings;

    /// <summary>Connects, negotiates versions and logs in, within socket.connection.setup.timeout.ms.</summary>
    /// <param name="endpoint">The broker.</param>
    /// <param name="abort">Ends the attempt as its timeout does.</param>
    /// <exception cref="ClusterUnreachableException">The broker is unreachable or uses another protocol.</exception>
    /// <exception cref="ClusterException">The certificate is not trusted, or the broker refuses the login.</exception>
    public static BrokerConnection Open(BrokerEndpoint endpoint, CancellationToken abort = default)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(abort);
        timeout.CancelAfter(endpoint.Settings.ConnectTimeout);
        BrokerConnection? connection = null;
        try
        {
            var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            connection = new BrokerConnection(endpoint, socket);
            using (timeout.Token.Register(connection.Abort))
            {
                connection.Connect(socket);
                connection.NegotiateVersions();
                if (endpoint.Settings.UsesSasl)
                    connection.LogIn();
            }
            connection.Responses = 0;
            return connection;
        }
        catch (Exception e)
        {
            connection?.Dispose();
            var cause = e is ClusterUnreachableException ? e.InnerException! : e;
            if (!IsIoFailure(cause))
                throw;
            var why = timeout.IsCancellationRequested
                ? "timed out; a firewall may block the port, or another program may be using it" : cause.Message;
            throw new ClusterUnreachableException($"Cannot reach a broker at {endpoint}: {why}", cause)
            {
                ConnectFailure = $"{endpoint}: {why}",
                HasRemedy = cause is OtherProtocolException && !timeout.IsCancellationRequested,
            };
        }
    }

    /// <summary>Logs in again if the SASL session is expiring (KIP-368). No request may be in flight.</summary>
    /// <exception cref="ClusterException">The connection is lost, or the broker refuses the login.</exception>
    public void RenewSession()
    {
        try
        {
            if (IsExpiring)
                LogIn();
        }
        catch (Exception e) when (IsIoFailure(e))
        {
            throw Lost(e);
        }
    }

    /// <summary>Like <see cref="RenewSession"/>, for an owner that reconnects if the result is false.</summary>
    public bool TryRenewSession(CancellationToken abort)
    {
        try
        {
            using (abort.Register(Abort))
                RenewSession();
            return true;
        }
        catch (ClusterException)
        {
            return false;
        }
    }

    /// <summary>Writes a request as a frame with its size, replacing the writer's content.</summary>
    public static void Encode(WireWriter writer, RequestHeader header, IMessage request)
    {
        writer.Clear();
        writer.Int32(0);
        header.Write(writer);
        request.Write(writer, header.ApiVersion);
        writer.PatchInt32(0, writer.Length - sizeof(int));
    }

    /// <summary>The highest version of an API that both sides support, at most <paramref name="highest"/>.</summary>
    /// <exception cref="ClusterException">There is none.</exception>
    public short Version(ApiKey key, short highest = short.MaxValue)
    {
        var ours = Apis.Find((short)key)!.Value;
        (short Lowest, short Highest) theirs = _versions.TryGetValue((short)key, out var known) ? known : new(0, -1);
        var version = Math.Min(Math.Min(ours.Highest, theirs.Highest), highest);
        return version >= Math.Max(ours.Lowest, theirs.Lowest) ? version
            : throw ClusterException.Of(ErrorCode.UnsupportedVersion, $"{key}");
    }

    /// <summary>Sends a request and waits for its response. No other request may be in flight.</summary>
    public TResponse Call<TResponse>(ApiKey key, IMessage request, short highest = short.MaxValue)
        where TResponse : IMessage, new()
    {
        RenewSession();
        Send(key, request, highest);
        return Receive<TResponse>();
    }

    public void Send(ApiKey key, IMessage request, short highest)
    {
        var header = new RequestHeader((short)key, Version(key, highest), ++_correlationId, Settings.ClientId);
        Encode(_request, header, request);
        _inFlight.Enqueue(header);
        SendFrames(_request.WrittenSpan);
    }

    /// <summary>Waits for the response to the oldest request.</summary>
    public TResponse Receive<TResponse>()
        where TResponse : IMessage, new() => Parse<TResponse>(ReceiveFrame().ToArray()); // Fields point into it.

    /// <summary>Awaits the response to the only request in flight, without a timeout of its own.</summary>
    /// <param name="reusesMemory">Whether the response is in <see cref="FrameBuffers"/>.</param>
    public async Task<TResponse> ReceiveAsync<TResponse>(bool reusesMemory, CancellationToken cancellation)
        where TResponse : IMessage, new()
    {
        try
        {
            return Parse<TResponse>(await _frames.ReceiveAsync(cancellation, reusesMemory ? _buffers.Take : null));
        }
        catch (Exception e) when (IsIoFailure(e))
        {
            throw Lost(e);
        }
    }

    /// <summary>Sends requests that the caller has encoded; it receives their responses as frames.</summary>
    public void SendFrames(ReadOnlySpan<byte> frames)
    {
        try
        {
            _frames.Send(frames);
        }
        catch (Exception e) when (IsIoFailure(e))
        {
            throw Lost(e);
        }
    }

    /// <inheritdoc cref="FrameSocket.Receive"/>
    public Memory<byte> ReceiveFrame()
    {
        try
        {
            return _frames.Receive();
        }
        catch (Exception e) when (IsIoFailure(e))
        {
            throw Lost(e);
        }
    }

    /// <summary>Returns whether data arrives, or the connection ends, within the time.</summary>
    public bool WaitForData(TimeSpan time)
    {
        try
        {
            return _frames.WaitForData(time);
        }
        catch (Exception e) when (IsIoFailure(e))
        {
            return true;
        }
    }

    /// <inheritdoc cref="FrameSocket.Abort"/>
    public void Abort() => _frames.Abort();

    public void Dispose()
    {
        _frames.Dispose();
        _request.Dispose();
    }

    private static bool IsIoFailure(Exception error) => error is SocketException or IOException
        or ObjectDisposedException or InvalidDataException or MalformedFrameException;

    private void LogIn()
    {
        _expiresAt = long.MaxValue;
        if (SaslLogin.Run(this) is var lifetimeMs and > 0)
            _expiresAt = Environment.TickCount64 + (lifetimeMs / 5 * 4);
    }

    private ClusterUnreachableException Lost(Exception cause)
    {
        var isTimeout = cause.GetBaseException()
            is SocketException { SocketErrorCode: SocketError.TimedOut or SocketError.WouldBlock };
        return ClusterUnreachableException.NoResponse(Endpoint.Address,
            isTimeout ? $"request.timeout.ms={Settings.RequestTimeout.TotalMilliseconds} has passed" : cause.Message,
            cause);
    }

    private TResponse Parse<TResponse>(Memory<byte> frame)
        where TResponse : IMessage, new()
    {
        var request = _inFlight.Dequeue();
        try
        {
            var reader = new WireReader(frame);
            if (reader.Int32() != request.CorrelationId)
                throw new InvalidDataException("its response has the wrong correlation ID");
            if (request.ApiKey != (short)ApiKey.ApiVersions
                && Apis.Find(request.ApiKey)!.Value.IsFlexible(request.ApiVersion))
                reader.SkipTags();
            var response = reader.Struct<TResponse>(request.ApiVersion);
            var throttleMs = (response as IThrottled)?.ThrottleTimeMs ?? 0;
            (_usedAt, WasThrottled) = (Environment.TickCount64, throttleMs > 0);
            _throttledUntil = _usedAt + throttleMs;
            Responses++;
            return response;
        }
        catch (Exception e) when (IsIoFailure(e))
        {
            throw Lost(e);
        }
    }

    private void Connect(Socket socket)
    {
        socket.NoDelay = true;
        socket.SendBufferSize = SendBufferBytes;
        if (Settings.ReceiveBufferBytes is { } bytes)
            socket.ReceiveBufferSize = bytes;
        socket.SendTimeout = socket.ReceiveTimeout = (int)Settings.RequestTimeout.TotalMilliseconds;
        socket.Connect(Endpoint.Address.Host, Endpoint.Address.Port);
        if (!Settings.UsesTls)
            return;
        var (tls, refused) = (Settings.Tls(Endpoint.Address.Host), default((string Why, string Remedy)?));
        var accepts = tls.RemoteCertificateValidationCallback!;
        tls.RemoteCertificateValidationCallback = (sender, certificate, chain, errors) =>
        {
            if (!accepts(sender, certificate, chain, errors))
                refused = WhyRefused(chain, errors);
            return refused is null;
        };
        try
        {
            _frames.StartTls(tls);
        }
        catch (AuthenticationException e) when (refused is var (why, remedy))
        {
            throw ClusterException.Refused(ErrorCode.SaslAuthenticationFailed,
                $"TLS handshake with Kafka broker {Endpoint} failed: its certificate {why}", remedy, e);
        }
        catch (AuthenticationException e)
        {
            throw ClusterException.Refused(ErrorCode.SaslAuthenticationFailed,
                $"TLS handshake with Kafka broker {Endpoint} failed: {e.InnerException?.Message ?? e.Message}",
                "set ssl.keystore.location if its listener requires a client certificate, or set "
                + "security.protocol=PLAINTEXT if it has no TLS", e);
        }
        catch (IOException e)
        {
            throw new OtherProtocolException("the peer closed the connection during the TLS handshake; if its listener "
                + "is plaintext, set security.protocol=PLAINTEXT, or SASL_PLAINTEXT to authenticate", e);
        }
    }

    private (string Why, string Remedy) WhyRefused(X509Chain? chain, SslPolicyErrors errors) =>
        errors == SslPolicyErrors.RemoteCertificateNameMismatch
            ? ($"is not for the host {Endpoint.Address.Host}",
                "connect by a name in the certificate, or give the broker a certificate with this name")
        : chain?.ChainStatus is [_, ..] all && all.All(it => it.Status == X509ChainStatusFlags.NotTimeValid)
            ? ("has expired or is not valid yet", "renew the broker's certificate, or correct this machine's clock")
        : ("is not signed by a trusted CA",
            "set ssl.truststore.location to the CA that signed the broker's certificate");

    private void NegotiateVersions()
    {
        _versions[(short)ApiKey.ApiVersions] = (0, 3);
        try
        {
            var request = new ApiVersionsRequest { ClientSoftwareName = "millrace", ClientSoftwareVersion = "1" };
            foreach (var api in Call<ApiVersionsResponse>(ApiKey.ApiVersions, request).ApiKeys)
                _versions[api.ApiKey] = (api.MinVersion, api.MaxVersion);
        }
        catch (ClusterUnreachableException closed) when (!Settings.UsesTls && closed.InnerException
            is EndOfStreamException or SocketException { SocketErrorCode: SocketError.ConnectionReset })
        {
            throw new OtherProtocolException("the peer closed the connection immediately; if its listener requires "
                + $"TLS, {FrameSocket.SetTls}; otherwise check the broker's log for a connection limit",
                closed.InnerException);
        }
    }
}
