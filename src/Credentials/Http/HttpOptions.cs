using System.Net;
using System.Net.Security;
using Millrace.Credentials.Certificates;

namespace Millrace.Credentials.Http;

/// <summary>What differs between the clients of an <see cref="HttpFactory"/>.</summary>
public sealed record HttpOptions
{
    /// <summary>For an SDK, which has timeouts of its own and streams its responses.</summary>
    public static HttpOptions OfSdk { get; } = new() { Timeout = System.Threading.Timeout.InfiniteTimeSpan };

    /// <summary>The time for a request, including a response that is buffered.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(100);

    /// <summary>The time to open a connection; null if only <see cref="Timeout"/> limits it.</summary>
    public TimeSpan? ConnectTimeout { get; init; }

    /// <summary>The size of a response that is buffered.</summary>
    public int MaxResponseBytes { get; init; } = 64 << 20;

    /// <summary>
    /// Receives errors and XML whole before a client returns them. An SDK parses them with reads that cannot be
    /// cancelled, and takes a cut error for another one.
    /// </summary>
    public bool BuffersDocuments { get; init; }

    /// <summary>Off by default, because a redirect would send a request's body and headers to another server.</summary>
    public bool FollowsRedirects { get; init; }

    public bool AcceptsGzip { get; init; }

    /// <summary>Whether HTTP_PROXY and HTTPS_PROXY apply. They never do while the hosts are restricted.</summary>
    public bool UsesEnvironmentProxy { get; init; } = true;

    /// <summary>A proxy that a setting names. It must be an allowed host itself.</summary>
    public IWebProxy? Proxy { get; init; }

    /// <summary>The CAs to trust; those of the system if it is null or names none.</summary>
    public Truststore? Truststore { get; init; }

    /// <summary>The client's own certificate, if it has one.</summary>
    public Keystore? Keystore { get; init; }

    public bool VerifiesServer { get; init; } = true;

    /// <summary>The TLS options of a Kafka client, in place of the two stores and <see cref="VerifiesServer"/>.
    /// </summary>
    public SslClientAuthenticationOptions? Tls { get; init; }

    /// <summary>Changes the handler last, for a client with its own transport.</summary>
    public Action<SocketsHttpHandler>? Adjust { get; init; }
}
