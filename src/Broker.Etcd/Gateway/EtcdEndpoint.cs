using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Broker.Io.Tls;
using Millrace.Credentials.Http;

namespace Millrace.Broker.Etcd.Gateway;

/// <summary>A call to etcd failed. Unless it was never sent, it may still take effect.</summary>
internal sealed class EtcdException(string message, Exception? cause = null) : IOException(message, cause)
{
    /// <summary>True if no connection could be made, so that another endpoint may be tried.</summary>
    public bool WasNeverSent { get; init; }

    /// <summary>True if etcd refused the call for a reason that another attempt will meet again.</summary>
    public bool IsLasting { get; init; }
}

/// <summary>One etcd member's JSON gateway, which versions 3.4 to 3.6 all serve below /v3/. Thread-safe.</summary>
internal sealed class EtcdEndpoint : IDisposable
{
    private const string NoAuthentication =
        "etcd's authentication is not supported: turn it off, and protect etcd with client certificates";

    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <summary>gRPC's codes for an invalid, forbidden or unauthenticated call, and for a full database.</summary>
    private static readonly int[] LastingCodes = [3, 7, 8, 16];

    private readonly HttpClient _http;

    /// <param name="address">The scheme, host and port.</param>
    /// <param name="connect">Opens a connection; null uses TCP to the address.</param>
    public EtcdEndpoint(Uri address, Func<CancellationToken, Task<Stream>>? connect = null)
    {
        _http = HttpFactory.Unrestricted.Create(new HttpOptions
        {
            Timeout = System.Threading.Timeout.InfiniteTimeSpan,
            ConnectTimeout = Timeout,
            MaxResponseBytes = int.MaxValue,
            UsesEnvironmentProxy = false,
            Adjust = handler =>
            {
                handler.ActivityHeadersPropagator = null;
                handler.MaxConnectionsPerServer = 32;
                handler.PooledConnectionIdleTimeout = TimeSpan.FromSeconds(20);
                handler.PooledConnectionLifetime = System.Threading.Timeout.InfiniteTimeSpan;
                handler.MaxResponseDrainSize = 0;
                handler.ConnectCallback = connect is null ? null : async (_, stop) => await connect(stop);
            },
        });
        _http.BaseAddress = new Uri(address, "/v3/");
    }

    /// <summary>An endpoint behind a socket or a tunnel. etcd ignores the host name.</summary>
    public static EtcdEndpoint Through(Func<CancellationToken, Task<Stream>> connect) =>
        new(new Uri("http://localhost"), connect);

    /// <summary>An https endpoint, each of whose connections uses the certificates that are current then.</summary>
    public static EtcdEndpoint Secured(Uri address, TlsIdentity identity) => new(address, async stop =>
    {
        var (socket, verdict) = (new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true }, new TlsVerdict());
        try
        {
            await socket.ConnectAsync(address.IdnHost, address.Port, stop);
            var ssl = new SslStream(new NetworkStream(socket, ownsSocket: true));
            await ssl.AuthenticateAsClientAsync(identity.Current.ToServer(address.IdnHost, verdict), stop);
            return ssl;
        }
        catch (Exception failure)
        {
            socket.Dispose();
            if (failure is AuthenticationException)
                throw new AuthenticationException(verdict.Explain(failure));
            throw;
        }
    });

    /// <summary>Reads a 64-bit number, which the gateway writes as a string and leaves out if it is 0.</summary>
    public static long Number(JsonNode? value) => value is null ? 0 : long.Parse(value.ToString());

    /// <exception cref="EtcdException">The call failed or timed out.</exception>
    public Task<JsonNode> CallAsync(string path, JsonObject request, CancellationToken stop) =>
        CallAsync(path, request, Timeout, stop);

    /// <exception cref="EtcdException">The call failed or timed out.</exception>
    public async Task<JsonNode> CallAsync(string path, JsonObject request, TimeSpan timeout, CancellationToken stop)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(stop);
        deadline.CancelAfter(timeout);
        try
        {
            using var response = await SendAsync(path, request, needsLeader: false, deadline.Token);
            deadline.CancelAfter(timeout);
            RefuseWithoutGateway(response);
            await using var stream = await response.Content.ReadAsStreamAsync(deadline.Token);
            var body = await JsonNode.ParseAsync(stream, cancellationToken: deadline.Token) as JsonObject ?? [];
            if (response.IsSuccessStatusCode && body["header"] is not null)
                return body;
            var message = $"{body["message"] ?? $"HTTP status {(int)response.StatusCode}"}";
            throw new EtcdException(message.Contains("user name is empty") ? $"{message}. {NoAuthentication}" : message)
            {
                IsLasting = body["code"] is JsonValue code && code.TryGetValue(out int number)
                    && LastingCodes.Contains(number),
            };
        }
        catch (Exception failure) when (failure is not EtcdException && IsOfConnection(failure))
        {
            throw Translated(failure);
        }
    }

    /// <summary>
    /// Passes each message of a streaming call to <paramref name="take"/>, until that returns false. A member without a
    /// leader ends the stream, because it would miss changes.
    /// </summary>
    /// <exception cref="EtcdException">The stream broke or could not be opened.</exception>
    public async Task StreamAsync(string path, JsonObject request, Func<JsonNode?, bool> take, CancellationToken stop)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(stop);
        deadline.CancelAfter(Timeout);
        try
        {
            using var response = await SendAsync(path, request, needsLeader: true, deadline.Token);
            using var reader = new StreamReader(await response.Content.ReadAsStreamAsync(stop));
            while (await reader.ReadLineAsync(stop) is { } line)
            {
                if (line.Length > 0 && !take(JsonNode.Parse(line) is JsonObject message ? message["result"] : null))
                    return;
            }
        }
        catch (Exception failure) when (IsOfConnection(failure))
        {
            throw Translated(failure);
        }
    }

    public void Dispose() => _http.Dispose();

    private async Task<HttpResponseMessage> SendAsync(
        string path, JsonObject body, bool needsLeader, CancellationToken cancellation)
    {
        var request = new HttpRequestMessage(HttpMethod.Post, path)
        {
            Content = new StringContent(body.ToJsonString(), Encoding.UTF8, "application/json"),
        };
        if (needsLeader)
            request.Headers.Add("Grpc-Metadata-Hasleader", "true");
        return await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellation);
    }

    /// <summary>etcd answers in plain text where its gateway is off, or refuses a certificate for its logins.</summary>
    private static void RefuseWithoutGateway(HttpResponseMessage response)
    {
        var reason = response.Content.Headers.ContentType?.MediaType == "application/json" ? null
            : response.StatusCode switch
            {
                HttpStatusCode.NotFound => "it serves no JSON gateway at /v3/. Set 'enable-grpc-gateway: true' "
                    + "in its configuration file",
                HttpStatusCode.BadRequest when response.RequestMessage?.RequestUri?.Scheme == "https" =>
                    $"its JSON gateway refuses this client's certificate. {NoAuthentication}",
                _ => null,
            };
        if (reason is not null)
            throw new EtcdException(reason) { IsLasting = true };
    }

    private static bool IsOfConnection(Exception failure) => failure is HttpRequestException or IOException
        or OperationCanceledException or JsonException or ObjectDisposedException;

    private static EtcdException Translated(Exception failure) => new(
        failure switch
        {
            OperationCanceledException => "no response in time",
            JsonException => "the response is not that of etcd's JSON gateway",
            _ => failure.GetBaseException().Message,
        },
        failure)
    {
        WasNeverSent = failure is HttpRequestException
        {
            HttpRequestError: HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError
            or HttpRequestError.SecureConnectionError,
        },
        IsLasting = failure.GetBaseException() is AuthenticationException || failure is JsonException
            or HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError },
    };
}
