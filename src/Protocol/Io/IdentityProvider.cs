using System.Text;
using System.Text.Json;
using Millrace.Protocol.Io.Certificates;

namespace Millrace.Protocol.Io;

/// <summary>An HTTP endpoint of an OAuth identity provider: its key set or its token endpoint. Thread-safe.</summary>
/// <param name="url">The endpoint. Redirects are not followed.</param>
/// <param name="truststore">A file of the CAs to trust; null for those of the system.</param>
/// <param name="truststorePassword">The password of that file.</param>
public sealed class IdentityProvider(Uri url, string? truststore = null, string? truststorePassword = null)
{
    private const int MaxBytes = 1 << 20;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(8);

    private readonly Truststore _truststore =
        new(new("ssl.truststore.location", truststore), new("ssl.truststore.password", truststorePassword));

    private readonly Lock _lock = new();
    private Task<(string Token, long RenewAt)>? _token;

    /// <summary>Creates the handler of a request, which may restrict outbound connections.</summary>
    public Func<SocketsHttpHandler>? NewHandler { get; init; }

    /// <summary>Whether the client's id and secret are fields of the form instead of a Basic login.</summary>
    public bool SendsSecretInForm { get; init; }

    /// <summary>The URL without the parts that may hold secrets.</summary>
    public override string ToString() =>
        url.GetComponents(UriComponents.SchemeAndServer | UriComponents.Path, UriFormat.UriEscaped);

    /// <exception cref="IOException">The request fails.</exception>
    public async Task<string> GetAsync(params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, url);
        foreach (var (name, value) in headers)
            request.Headers.Add(name, value);
        return await SendAsync(request).ConfigureAwait(false);
    }

    /// <summary>
    /// Returns an access token by the client credentials grant (RFC 6749, section 4.4). Callers share it for the first
    /// half of its lifetime, so that a session that is renewed in its last fifth gets a newer one.
    /// </summary>
    /// <exception cref="IOException">The request fails, or the provider refuses the client.</exception>
    public async Task<string> TokenAsync(string clientId, string secret, string scope)
    {
        Task<(string Token, long RenewAt)> token;
        lock (_lock)
        {
            if (_token is null || (_token.IsCompleted
                && !(_token.IsCompletedSuccessfully && Environment.TickCount64 < _token.Result.RenewAt)))
                _token = Task.Run(() => RequestTokenAsync(clientId, secret, scope));
            token = _token;
        }

        return (await token.ConfigureAwait(false)).Token;
    }

    private async Task<(string, long)> RequestTokenAsync(string clientId, string secret, string scope)
    {
        var form = new Dictionary<string, string> { ["grant_type"] = "client_credentials" };
        if (scope.Length > 0)
            form["scope"] = scope;
        if (SendsSecretInForm)
            (form["client_id"], form["client_secret"]) = (clientId, secret);
        using var request = new HttpRequestMessage(HttpMethod.Post, url) { Content = new FormUrlEncodedContent(form) };
        request.Headers.Authorization = SendsSecretInForm ? null : new("Basic", Convert.ToBase64String(
            Encoding.UTF8.GetBytes($"{Uri.EscapeDataString(clientId)}:{Uri.EscapeDataString(secret)}")));
        var requestedAt = Environment.TickCount64;
        var body = await SendAsync(request).ConfigureAwait(false);
        try
        {
            using var json = JsonDocument.Parse(body);
            var seconds = json.RootElement.TryGetProperty("expires_in", out var lifetime)
                && int.TryParse(lifetime.ToString(), out var given) ? given : 0;
            var token = json.RootElement.GetProperty("access_token").GetString() ?? throw new JsonException();
            return (token, requestedAt + (seconds * 500L));
        }
        catch (Exception wrong) when (wrong is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            throw new IOException($"the response of {this} has no access_token", wrong);
        }
    }

    private async Task<string> SendAsync(HttpRequestMessage request)
    {
        try
        {
            using var handler = NewHandler?.Invoke() ?? new SocketsHttpHandler();
            handler.AllowAutoRedirect = false;
            handler.SslOptions.CertificateChainPolicy = _truststore.Policy();
            using var http = new HttpClient(handler);
            (http.Timeout, http.MaxResponseContentBufferSize) = (Timeout, MaxBytes);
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
}
