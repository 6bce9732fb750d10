using System.Net;

namespace Millrace.Web.Access;

/// <summary>The validated settings of the HTTP port.</summary>
/// <param name="Address">Where to listen.</param>
public sealed record HttpSettings(IPEndPoint Address)
{
    /// <summary>The listener name whose ssl.* settings apply; null for plain HTTP.</summary>
    public string? TlsListener { get; init; }

    /// <summary>Whether any authentication is configured, for Kafka clients or for HTTP.</summary>
    public bool RequiresLogin { get; init; }

    /// <summary>The host names under which browsers may open the port, besides localhost and IP addresses.</summary>
    public IReadOnlyCollection<string> HostNames { get; init; } = [];

    /// <summary>The web sites whose pages may use the routes of topics and views.</summary>
    public IReadOnlyCollection<string> AllowedOrigins { get; init; } = [];

    /// <summary>The URL at which browsers reach the port through a proxy.</summary>
    public Uri? PublicUrl { get; init; }

    public TimeSpan SessionIdleTimeout { get; init; }

    public TimeSpan SessionMaxLifetime { get; init; }

    public int MaxLoginFailures { get; init; }

    public TimeSpan LoginFailureWindow { get; init; }

    /// <summary>Null if the console has no OpenID Connect login.</summary>
    public OidcSettings? Oidc { get; init; }
}

/// <summary>The console's registration at an OpenID Connect provider. An empty secret means a public client.</summary>
public sealed record OidcSettings(string Issuer, string ClientId, string ClientSecret, string Scope, string Claim)
{
    /// <summary>Whether the claim email needs a claim that says that the address is verified.</summary>
    public bool RequiresVerifiedEmail { get; init; } = true;

    /// <summary>Whether secrets may be sent to a URL: it has TLS, or is on this machine.</summary>
    public static bool IsSafe(string url) => Uri.TryCreate(url, UriKind.Absolute, out var parsed)
        && (parsed.Scheme == Uri.UriSchemeHttps || (parsed.Scheme == Uri.UriSchemeHttp && parsed.IsLoopback));

    /// <summary>Omits the secret.</summary>
    public override string ToString() => Issuer;
}
