using System.Diagnostics;
using System.Text.Json;
using Duende.IdentityModel.Client;
using Millrace.Credentials.Certificates;

namespace Millrace.Credentials.Http;

/// <summary>
/// Requests the tokens of one OAuth client (RFC 6749). Callers share an access token for the first half of its
/// lifetime, so that a SASL session that is renewed in its last fifth gets a newer one. No field has a type of
/// Duende.IdentityModel, so that it loads only at the first request. Thread-safe.
/// </summary>
/// <param name="endpoint">The token endpoint.</param>
/// <param name="client">Who requests the tokens.</param>
/// <param name="newHttp">Creates the client of one request. Requests are rare, and so see a changed truststore.</param>
public sealed class TokenSource(Uri endpoint, OAuthClient client, Func<HttpClient> newHttp)
{
    private readonly Lock _lock = new();
    private Task<Token>? _token;

    /// <summary>The member of a response that has the access token.</summary>
    public string TokenProperty { get; init; } = "access_token";

    /// <summary>The lifetime of a token whose response has no expires_in. By default it is used once.</summary>
    public TimeSpan DefaultLifetime { get; init; }

    /// <summary>The access token of an earlier request; null if there is none, or it is due for renewal.</summary>
    public string? Current =>
        Volatile.Read(ref _token) is { IsCompletedSuccessfully: true, Result: { IsDue: false } token }
            ? token.Text : null;

    /// <summary>Returns the current access token, or requests one.</summary>
    /// <param name="cancellation">Ends the wait. The request continues for other callers.</param>
    /// <exception cref="TokenException">The request fails, or the provider refuses the client.</exception>
    public async Task<string> GetAsync(CancellationToken cancellation = default)
    {
        Task<Token> token;
        lock (_lock)
        {
            if (_token is null || (_token.IsCompleted && Current is null))
                _token = Task.Run(RequestAsync, CancellationToken.None);
            token = _token;
        }

        return (await token.WaitAsync(cancellation).ConfigureAwait(false)).Text;
    }

    /// <summary>Forgets a token that a server has refused, unless another caller has already replaced it.</summary>
    public void Discard(string token)
    {
        lock (_lock)
        {
            if (Current == token)
                _token = null;
        }
    }

    /// <summary>Exchanges the code of a login with PKCE for its OpenID Connect ID token.</summary>
    /// <exception cref="TokenException">The request fails, or the provider refuses the code.</exception>
    public async Task<string> IdTokenAsync(string code, string verifier, string redirectUrl)
    {
        using var request = Prepared(
            new AuthorizationCodeTokenRequest { Code = code, CodeVerifier = verifier, RedirectUri = redirectUrl });
        var token = await SendAsync(http => http.RequestAuthorizationCodeTokenAsync(request), "id_token")
            .ConfigureAwait(false);
        return token.Text;
    }

    /// <summary>A token must be printable ASCII, because it is sent in a header.</summary>
    private static string? TokenIn(TokenResponse response, string property)
    {
        try
        {
            return response.Json?.ValueKind == JsonValueKind.Object
                && response.TryGet(property) is { Length: > 0 } token
                && !token.AsSpan().ContainsAnyExceptInRange('!', '~') ? token : null;
        }
        catch (InvalidOperationException)
        {
            return null; // The text has half of a surrogate pair.
        }
    }

    private async Task<Token> RequestAsync()
    {
        if (client.RefreshToken.Length > 0)
        {
            using var refresh =
                Prepared(new RefreshTokenRequest { RefreshToken = client.RefreshToken, Scope = client.Scope });
            return await SendAsync(http => http.RequestRefreshTokenAsync(refresh), TokenProperty).ConfigureAwait(false);
        }

        using var request = Prepared(new ClientCredentialsTokenRequest { Scope = client.Scope });
        return await SendAsync(http => http.RequestClientCredentialsTokenAsync(request), TokenProperty)
            .ConfigureAwait(false);
    }

    private T Prepared<T>(T request)
        where T : TokenRequest
    {
        request.RequestUri = endpoint;
        request.ClientId = client.Id;
        request.ClientSecret = client.Secret;
        request.ClientCredentialStyle = client.Authentication == ClientAuthentication.Form
            ? ClientCredentialStyle.PostBody : ClientCredentialStyle.AuthorizationHeader;
        request.AuthorizationHeaderStyle = client.Authentication == ClientAuthentication.UnencodedBasic
            ? BasicAuthenticationHeaderStyle.Rfc2617 : BasicAuthenticationHeaderStyle.Rfc6749;

        // The library sends no secret without an id, but Iceberg's catalogs take one.
        if (client is { Id: "", Authentication: ClientAuthentication.Form })
            request.Parameters.AddOptional("client_secret", client.Secret);
        foreach (var (name, value) in client.Fields)
            request.Parameters.AddOptional(name, value);
        return request;
    }

    private async Task<Token> SendAsync(Func<HttpClient, Task<TokenResponse>> send, string property)
    {
        var requestedAt = Stopwatch.GetTimestamp();
        using var response = await ResponseAsync(send).ConfigureAwait(false);
        if (response.HttpResponse is not { } received)
            throw Unreachable(response.Exception!);
        if (received.IsSuccessStatusCode && TokenIn(response, property) is { } text)
        {
            var lifetime = response.ExpiresIn > 0 ? TimeSpan.FromSeconds(response.ExpiresIn) : DefaultLifetime;
            return new Token(text, requestedAt, lifetime);
        }

        var (status, name) = ((int)received.StatusCode, IdentityProvider.Shown(endpoint));
        var problem = received.IsSuccessStatusCode
            ? $"the response of {name} has no {property}"
            : $"{name} responded with {OAuthError.Describe(status, response.Raw ?? "")}";
        throw new TokenException(problem) { Status = status, RetryAfter = received.Headers.RetryAfter?.Delta };
    }

    private async Task<TokenResponse> ResponseAsync(Func<HttpClient, Task<TokenResponse>> send)
    {
        try
        {
            using var http = newHttp();
            var response = await send(http).ConfigureAwait(false);
            if (response is not { Raw: null, HttpResponse: { } undecoded })
                return response;

            // .NET refuses a charset such as "utf8". JSON is always in UTF-8.
            undecoded.Content.Headers.ContentType = null;
            return await ProtocolResponse.FromHttpResponseAsync<TokenResponse>(undecoded).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is OperationCanceledException or CertificateException)
        {
            throw Unreachable(failure);
        }
    }

    private TokenException Unreachable(Exception failure) => new(
        $"the request to {IdentityProvider.Shown(endpoint)} failed ({failure.GetBaseException().Message})", failure);

    private sealed record Token(string Text, long RequestedAt, TimeSpan Lifetime)
    {
        public bool IsDue => Stopwatch.GetElapsedTime(RequestedAt) >= Lifetime / 2;
    }
}
