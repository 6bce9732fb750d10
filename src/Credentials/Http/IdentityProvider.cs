using System.Text;
using Millrace.Credentials.Certificates;

namespace Millrace.Credentials.Http;

/// <summary>An HTTP endpoint of an OAuth identity provider, such as its key set. Thread-safe.</summary>
/// <param name="url">The endpoint. Redirects are not followed.</param>
/// <param name="truststore">A file of the CAs to trust; null for those of the system.</param>
/// <param name="truststorePassword">The password of that file.</param>
public sealed class IdentityProvider(Uri url, string? truststore = null, string? truststorePassword = null)
{
    /// <summary>The CAs to trust, for a caller that has more than a file of them.</summary>
    public Truststore Truststore { get; init; } =
        new(new("ssl.truststore.location", truststore), new("ssl.truststore.password", truststorePassword));

    /// <summary>Decides which hosts may be reached.</summary>
    public HttpFactory Http { get; init; } = HttpFactory.Unrestricted;

    /// <summary>The URL without the parts that may hold secrets.</summary>
    public override string ToString() => Shown(url);

    /// <summary>Returns the source of a client's tokens, if this is the token endpoint.</summary>
    public TokenSource TokensOf(OAuthClient client) => new(url, client, NewClient);

    /// <exception cref="IOException">The request fails.</exception>
    public async Task<string> GetAsync(params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, url);
        foreach (var (name, value) in headers)
            request.Headers.Add(name, value);
        try
        {
            using var http = NewClient();
            using var response = await http.SendAsync(request).ConfigureAwait(false);
            var body = Encoding.UTF8.GetString(await response.Content.ReadAsByteArrayAsync().ConfigureAwait(false));
            return response.IsSuccessStatusCode
                ? body
                : throw new IOException($"{this} responded with {OAuthError.Describe((int)response.StatusCode, body)}");
        }
        catch (Exception failure)
            when (failure is HttpRequestException or OperationCanceledException or CertificateException)
        {
            throw new IOException($"the request to {this} failed ({failure.GetBaseException().Message})", failure);
        }
    }

    /// <inheritdoc cref="ToString"/>
    internal static string Shown(Uri address) =>
        address.GetComponents(UriComponents.SchemeAndServer | UriComponents.Path, UriFormat.UriEscaped);

    private HttpClient NewClient() => Http.Create(
        new HttpOptions { Timeout = TimeSpan.FromSeconds(8), MaxResponseBytes = 1 << 20, Truststore = Truststore });
}
