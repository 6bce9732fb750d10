using System.Net;
using Microsoft.AspNetCore.Http;

namespace Millrace.Web.Ui;

/// <summary>
/// Stops other web sites from using this server through a user's browser. The Host check prevents DNS rebinding, which
/// needs a host name and cannot use an IP address. The Origin check prevents cross-site requests.
/// </summary>
internal static class RequestGuard
{
    private const string Policy = "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; "
        + "img-src 'self' data:; font-src 'self' data:; connect-src 'self'; base-uri 'self'; form-action 'self'; "
        + "frame-ancestors 'none'";

    /// <summary>Returns the reason to reject a request; null if it is allowed.</summary>
    /// <param name="request">The request, from a browser or another client.</param>
    /// <param name="names">The allowed host names, besides localhost and IP addresses.</param>
    /// <param name="isListedSite">Whether the settings open the route to the request's origin.</param>
    public static string? Refusal(HttpRequest request, IReadOnlyCollection<string> names, bool isListedSite = false)
    {
        var origin = request.Headers.Origin.ToString();
        var isForBrowsers = request.Path.StartsWithSegments(ConsolePipeline.Path) || origin.Length > 0
            || request.Headers.AcceptLanguage.Count > 0; // a header that scripts cannot remove
        if (isForBrowsers && !IsOurs(request.Host.Host, names))
            return $"Host name {request.Host.Host} is not allowed. Open the server by its IP address or as localhost, "
                + $"or start it with --http-name {request.Host.Host}";
        if (origin.Length > 0 && !isListedSite && !IsSame(origin, request.Host))
            return $"Cross-origin requests from {origin} are not allowed.";
        return null;
    }

    public static void Protect(HttpResponse response)
    {
        response.Headers.ContentSecurityPolicy = Policy;
        response.Headers.XContentTypeOptions = "nosniff";
        response.Headers["Referrer-Policy"] = "same-origin"; // with no-referrer, a form's Origin would be null
        response.Headers["Cross-Origin-Opener-Policy"] = "same-origin";
        response.Headers["Cross-Origin-Resource-Policy"] = "same-origin";
    }

    private static bool IsOurs(string host, IReadOnlyCollection<string> names) =>
        IPAddress.TryParse(host.Trim('[', ']'), out _) || host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || names.Contains(host, StringComparer.OrdinalIgnoreCase);

    /// <summary>Compares origin and host without the scheme, because a proxy may terminate TLS.</summary>
    private static bool IsSame(string origin, HostString host) =>
        Uri.TryCreate(origin, UriKind.Absolute, out var page)
        && page.Authority.Equals(host.Value, StringComparison.OrdinalIgnoreCase);
}
