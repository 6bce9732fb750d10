using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Credentials.Certificates;
using Millrace.Credentials.Http;

namespace Millrace.Schemas.Lookup;

/// <summary>The basic.auth.* and bearer.auth.* settings of Confluent's clients. Thread-safe.</summary>
internal sealed class RegistryLogin
{
    private const string OAuth = "OAUTHBEARER";
    private const string Azure = "OAUTHBEARER_AZURE_IMDS";
    private const string AzureEndpoint = "http://169.254.169.254/metadata/identity/oauth2/token";
    private const string Endpoint = "bearer.auth.token.endpoint.url";
    private const string JavaEndpoint = "bearer.auth.issuer.endpoint.url";
    private const string Query = "bearer.auth.token.endpoint.query";

    private readonly Func<string, string> _setting;
    private readonly Func<Task<string>>? _token;

    /// <param name="setting">Returns a setting by its name without prefix; empty if it is not given.</param>
    /// <param name="http">Creates the clients for the token endpoint.</param>
    /// <param name="truststore">The registry's, which Confluent's client uses for the token endpoint too.</param>
    /// <exception cref="RegistryException">A setting is invalid or missing.</exception>
    public RegistryLogin(Func<string, string> setting, HttpFactory http, Truststore truststore)
    {
        _setting = setting;
        if (setting("basic.auth.credentials.source").ToUpperInvariant() is not ("" or "USER_INFO" or "URL"))
            throw Invalid("basic.auth.credentials.source", "must be USER_INFO or URL");
        switch (setting("bearer.auth.credentials.source").ToUpperInvariant())
        {
            case "" when setting("bearer.auth.token").Length == 0:
                break;
            case "" or "STATIC_TOKEN":
                var token = Task.FromResult(Required("bearer.auth.token").Trim());
                _token = () => token;
                break;
            case OAuth:
                // Each of Confluent's clients has its own name for the endpoint, and its own place for the secret.
                var isJava = setting(JavaEndpoint).Length > 0;
                var name = isJava ? JavaEndpoint : Endpoint;
                var provider = new IdentityProvider(UrlOf(name, Required(name)))
                {
                    Http = http,

                    // A registry with a private CA may take the tokens of a public provider.
                    Truststore = truststore with { KeepsSystem = true },
                };
                var tokens = provider.TokensOf(
                    new OAuthClient(Required("bearer.auth.client.id"), Required("bearer.auth.client.secret"))
                    {
                        Authentication = isJava ? ClientAuthentication.Basic : ClientAuthentication.Form,
                        Scope = setting("bearer.auth.scope"),
                    });
                _token = () => tokens.GetAsync();
                break;
            case Azure:
                var url = setting(Endpoint) is { Length: > 0 } given ? UrlOf(Endpoint, given) : null;
                if (url is null || setting(Query).Length > 0)
                    url = new UriBuilder(url ?? new Uri(AzureEndpoint)) { Query = Required(Query) }.Uri;
                var service = new IdentityProvider(url) { Http = http };
                _token = () => InstanceTokenAsync(service);
                break;
            default:
                throw Invalid("bearer.auth.credentials.source", $"must be STATIC_TOKEN, {OAuth} or {Azure}");
        }
    }

    /// <summary>Returns why one of the login's settings has no effect beside the others; null if it has one.</summary>
    public static string? WhyIdle(string name, Func<string, string> setting)
    {
        var source = setting("bearer.auth.credentials.source").ToUpperInvariant();
        var isBearer = source.Length > 0 || setting("bearer.auth.token").Length > 0;
        return name switch
        {
            "basic.auth.user.info" when isBearer => "the login is a bearer token",
            "bearer.auth.token" when source is OAuth or Azure => "the token comes from the token endpoint",
            Query when source != Azure => $"it needs bearer.auth.credentials.source={Azure}",
            Endpoint when source == Azure => null,
            Endpoint or JavaEndpoint or "bearer.auth.client.id" or "bearer.auth.client.secret" or "bearer.auth.scope"
                when source != OAuth => $"it needs bearer.auth.credentials.source={OAuth}",
            "bearer.auth.logical.cluster" or "bearer.auth.identity.pool.id" when !isBearer => "it needs a bearer token",
            _ => null,
        };
    }

    /// <param name="headers">The request's headers.</param>
    /// <param name="url">The registry's URL, which may have a user and a password.</param>
    /// <param name="cancellation">Cancels the wait for a token.</param>
    /// <exception cref="RegistryException">The token endpoint gives no token.</exception>
    public async Task AddToAsync(HttpRequestHeaders headers, Uri url, CancellationToken cancellation)
    {
        if (_token is null)
        {
            var user = url.UserInfo.Length > 0 ? Uri.UnescapeDataString(url.UserInfo)
                : _setting("basic.auth.user.info");
            if (user.Length > 0)
                headers.Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(user)));
            return;
        }

        try
        {
            headers.Authorization = new("Bearer", await _token().WaitAsync(cancellation));
            if (_setting("bearer.auth.logical.cluster") is { Length: > 0 } cluster)
                headers.Add("target-sr-cluster", cluster);
            if (_setting("bearer.auth.identity.pool.id") is { Length: > 0 } pool)
                headers.Add("Confluent-Identity-Pool-Id", pool);
        }
        catch (IOException failure)
        {
            throw new RegistryException(RegistryException.Unavailable,
                $"Cannot get a token for the schema registry: {failure.Message}", failure);
        }
        catch (FormatException)
        {
            throw Invalid("bearer.auth.token", "or another bearer.auth setting has a line break");
        }
    }

    private static RegistryException Invalid(string name, string problem) =>
        new(400, $"{RegistryHttp.Prefix}{name} {problem}");

    private static Uri UrlOf(string name, string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme is "http" or "https" ? url
            : throw Invalid(name, "is not an http or https URL");

    /// <summary>Azure's metadata service caches its tokens itself.</summary>
    private static async Task<string> InstanceTokenAsync(IdentityProvider service)
    {
        try
        {
            return (string?)JsonNode.Parse(await service.GetAsync(("Metadata", "true")))?["access_token"]
                ?? throw new JsonException();
        }
        catch (Exception wrong) when (wrong is JsonException or InvalidOperationException)
        {
            throw new IOException($"the response of {service} has no access_token", wrong);
        }
    }

    private string Required(string name) => _setting(name) is { Length: > 0 } value ? value
        : throw Invalid(name, "is required with this bearer.auth.credentials.source");
}
