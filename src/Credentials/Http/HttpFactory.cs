using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Millrace.Credentials.Certificates;

namespace Millrace.Credentials.Http;

/// <summary>Creates every HTTP client and handler of the program. No client keeps cookies. Thread-safe.</summary>
/// <param name="connectIfAllowed">
/// Opens each connection, also after a redirect, and refuses hosts that may not be reached; null allows all hosts.
/// </param>
public sealed class HttpFactory(Func<DnsEndPoint, CancellationToken, Task<Socket>>? connectIfAllowed)
{
    /// <summary>Connections are replaced after this time, so that a changed DNS record takes effect.</summary>
    private static readonly TimeSpan ConnectionLifetime = TimeSpan.FromMinutes(5);

    private readonly ConcurrentDictionary<HttpOptions, SocketsHttpHandler> _shared = new();

    /// <summary>For addresses that the operator chooses. A connector takes the factory of its context.</summary>
    public static HttpFactory Unrestricted { get; } = new(null);

    /// <summary>Creates a client with its own connections, which end when it is disposed.</summary>
    /// <exception cref="CertificateException">A keystore or truststore cannot be used.</exception>
    public HttpClient Create(HttpOptions options) => ClientOf(NewHandler(options), options, ownsHandler: true);

    /// <summary>Creates a client on <see cref="SharedHandler"/>. It need not be disposed.</summary>
    public HttpClient CreateShared(HttpOptions options) =>
        ClientOf(SharedHandler(options), options, ownsHandler: false);

    /// <summary>
    /// Returns the one handler for equal options, which the caller must not dispose. It is kept as long as the
    /// factory, so the options must be constant.
    /// </summary>
    public HttpMessageHandler SharedHandler(HttpOptions options) => _shared.GetOrAdd(options, NewHandler);

    private static HttpClient ClientOf(HttpMessageHandler handler, HttpOptions options, bool ownsHandler) =>
        new(options.BuffersDocuments ? new DocumentBuffer(handler, options.MaxResponseBytes) : handler, ownsHandler)
        {
            Timeout = options.Timeout,
            MaxResponseContentBufferSize = options.MaxResponseBytes,
        };

    [SuppressMessage("Security", "CA5359", Justification = "Only if the user's setting turns the verification off.")]
    private static SslClientAuthenticationOptions TlsOf(HttpOptions options) => options.Tls ?? new()
    {
        CertificateChainPolicy = options.Truststore?.Policy(),
        ClientCertificateContext = options.Keystore?.Context(),
        RemoteCertificateValidationCallback = options.VerifiesServer ? null : (_, _, _, _) => true,
    };

    private SocketsHttpHandler NewHandler(HttpOptions options)
    {
        // Through a proxy of the environment, the check of the hosts would see only the proxy's address.
        var usesEnvironmentProxy = options.UsesEnvironmentProxy && connectIfAllowed is null;
        var handler = new SocketsHttpHandler
        {
            SslOptions = TlsOf(options),
            AllowAutoRedirect = options.FollowsRedirects,
            AutomaticDecompression = options.AcceptsGzip ? DecompressionMethods.GZip : DecompressionMethods.None,
            ConnectTimeout = options.ConnectTimeout ?? Timeout.InfiniteTimeSpan,
            PooledConnectionLifetime = ConnectionLifetime,
            UseCookies = false,
            UseProxy = options.Proxy is not null || usesEnvironmentProxy,
            Proxy = options.Proxy,
        };
        if (connectIfAllowed is not null)
        {
            handler.ConnectCallback = async (context, cancellation) =>
                new NetworkStream(await connectIfAllowed(context.DnsEndPoint, cancellation), ownsSocket: true);
        }

        options.Adjust?.Invoke(handler);
        return handler;
    }
}
