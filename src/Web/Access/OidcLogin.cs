using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using Millrace.Broker.Sasl;
using Millrace.Core.Model;
using Millrace.Credentials.Http;

namespace Millrace.Web.Access;

/// <summary>
/// OpenID Connect's authorization code flow with PKCE. The browser keeps the code verifier in a cookie, and state and
/// nonce are derived from it, so a login that was only begun costs the server no memory.
/// </summary>
internal sealed class OidcLogin(OidcSettings settings) : IDisposable
{
    private static readonly string[] Algorithms =
        ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512"];

    private static readonly HttpOptions Options =
        new() { Timeout = TimeSpan.FromSeconds(20), MaxResponseBytes = 1 << 20 };

    private readonly HttpClient _http = NewClient();

    private volatile Provider? _provider;

    public static string NewVerifier() => Base64Url.EncodeToString(RandomNumberGenerator.GetBytes(32));

    /// <summary>Returns the provider's page to which the browser goes.</summary>
    /// <exception cref="IOException">The provider cannot be used.</exception>
    public async Task<string> AuthorizationUrlAsync(string verifier, string redirectUrl) =>
        QueryHelpers.AddQueryString((await DiscoverAsync()).Authorization, new Dictionary<string, string?>
        {
            ["response_type"] = "code",
            ["client_id"] = settings.ClientId,
            ["redirect_uri"] = redirectUrl,
            ["scope"] = settings.Scope,
            ["state"] = Hash("state " + verifier),
            ["nonce"] = Hash("nonce " + verifier),
            ["code_challenge"] = Hash(verifier),
            ["code_challenge_method"] = "S256",
        });

    /// <summary>Exchanges the code that the browser brings back for an ID token, and validates that.</summary>
    public async Task<Login> FinishAsync(string verifier, string state, string code, string redirectUrl)
    {
        if (state != Hash("state " + verifier))
            return new Login(null, "the state is not that of this browser's login");
        try
        {
            var provider = await DiscoverAsync();
            var token = await TokensOf(provider).IdTokenAsync(code, verifier, redirectUrl);
            // Logins are rare, so the keys are read for each and a rotation needs no handling.
            using var keys = new HttpRequestMessage(HttpMethod.Get, provider.Keys);
            return await ValidateAsync(token, $"{await SendAsync(keys)}", provider.Issuer, Hash("nonce " + verifier));
        }
        catch (Exception failure) when (failure is IOException or ArgumentException)
        {
            _provider = null;
            return new Login(null, failure.Message);
        }
    }

    public void Dispose() => _http.Dispose();

    internal async Task<Login> ValidateAsync(string token, string keySet, string issuer, string nonce)
    {
        var result = await new JsonWebTokenHandler().ValidateTokenAsync(token, new TokenValidationParameters
        {
            IssuerSigningKeys = new JsonWebKeySet(keySet).GetSigningKeys(),
            ValidAlgorithms = Algorithms,
            ValidIssuer = issuer,
            ValidAudience = settings.ClientId,
            ClockSkew = TimeSpan.FromSeconds(30),
        });
        if (!result.IsValid)
            return new Login(null, $"the ID token is invalid: {result.Exception.GetType().Name}");
        return Claim("nonce") != nonce ? new Login(null, "the ID token belongs to another login")
            : (Claim("azp") ?? settings.ClientId) != settings.ClientId
                ? new Login(null, "the ID token was issued to another client")
            : settings.Claim == "email" && !IsEmailVerified()
                ? new Login(null, "the provider has not verified the email address: the ID token needs email_verified "
                    + "or xms_edov. Use another http.oidc.principal.claim, such as oid for Entra ID, or see "
                    + "http.oidc.email.verification.required")
            : Claim(settings.Claim) is { Length: > 0 } name ? new Login(KafkaPrincipal.User(name), "")
            : new Login(null, $"the ID token has no claim {settings.Claim}; check http.oidc.scope");

        string? Claim(string name) => result.Claims.TryGetValue(name, out var value) ? value as string : null;

        // Entra ID has no email_verified. Its optional xms_edov says that the domain's owner has verified the address.
        bool IsEmailVerified() => Flag("email_verified") ?? Flag("xms_edov") ?? !settings.RequiresVerifiedEmail;

        bool? Flag(string name) => result.Claims.TryGetValue(name, out var value) ? value is true or "true" : null;
    }

    private static HttpClient NewClient() => HttpFactory.Unrestricted.Create(Options);

    private static string Hash(string text) => Base64Url.EncodeToString(SHA256.HashData(Encoding.UTF8.GetBytes(text)));

    private static string Text(JsonElement json, string name) =>
        json.ValueKind == JsonValueKind.Object && json.TryGetProperty(name, out var value)
        && value.ValueKind == JsonValueKind.String
            ? value.GetString()! : throw new IOException($"the provider's response has no {name}");

    private static string Url(JsonElement json, string name) => Text(json, name) is var url && OidcSettings.IsSafe(url)
        ? url : throw new IOException($"the provider's {name} is not an https URL");

    private async Task<Provider> DiscoverAsync()
    {
        if (_provider is { } known)
            return known;
        var issuer = settings.Issuer.TrimEnd('/');
        using var request = new HttpRequestMessage(HttpMethod.Get, $"{issuer}/.well-known/openid-configuration");
        var json = await SendAsync(request);
        if (Text(json, "issuer").TrimEnd('/') != issuer)
            throw new IOException($"the provider calls itself {Text(json, "issuer")}; correct http.oidc.issuer.url");
        return _provider = new Provider(
            Text(json, "issuer"), Url(json, "authorization_endpoint"), Url(json, "token_endpoint"),
            Url(json, "jwks_uri"));
    }

    private TokenSource TokensOf(Provider provider)
    {
        // Okta refuses a client that is named both in the form and in the header.
        var client = new OAuthClient(settings.ClientId, settings.ClientSecret)
        {
            Authentication = settings.ClientSecret.Length == 0 ? ClientAuthentication.Form : ClientAuthentication.Basic,
        };
        return new TokenSource(new Uri(provider.Token), client, NewClient);
    }

    private async Task<JsonElement> SendAsync(HttpRequestMessage request)
    {
        try
        {
            using var response = await _http.SendAsync(request);
            var body = await response.Content.ReadAsStringAsync();
            return response.IsSuccessStatusCode ? JsonElement.Parse(body) : throw new IOException(
                $"{request.RequestUri} responded with {OAuthError.Describe((int)response.StatusCode, body)}");
        }
        catch (Exception failure) when (failure is HttpRequestException or OperationCanceledException or JsonException)
        {
            throw new IOException($"the request to {request.RequestUri} failed: {failure.Message}", failure);
        }
    }

    private sealed record Provider(string Issuer, string Authorization, string Token, string Keys);
}
