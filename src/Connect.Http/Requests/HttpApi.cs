using System.Net;
using System.Net.Http.Headers;
using System.Text;
using Millrace.Base.Config;
using Millrace.Client;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Credentials.Http;

namespace Millrace.Connect.Http.Requests;

/// <summary>A response's status, and for a failure the start of its body.</summary>
internal readonly record struct Response(int Status, string Text, TimeSpan? RetryAfter)
{
    public bool IsSuccess => Status is >= 200 and < 300;

    public override string ToString() => Text.Length == 0 ? $"status {Status}" : $"status {Status}: {Text}";
}

/// <summary>The connections to an API, with TLS, proxy and login. It follows no redirect. Thread-safe.</summary>
internal sealed class HttpApi : IDisposable
{
    private const int QuotedBytes = 300;
    private readonly HttpClient _http;
    private readonly TimeSpan _timeout;
    private readonly TokenSource? _tokens;
    private readonly AuthenticationHeaderValue? _basic;

    /// <exception cref="ConfigException">A certificate cannot be read.</exception>
    public HttpApi(ConnectorConfig config)
    {
        Origin = RequestFormat.OriginOf(config);
        _timeout = TimeSpan.FromMilliseconds(config[HttpProperties.RequestTimeoutMs]);
        _tokens = config[HttpProperties.AuthType] == "OAUTH2" ? TokensOf(config) : null;
        _basic = config[HttpProperties.AuthType] == "BASIC"
            ? Basic(config[HttpProperties.ConnectionUser], config[HttpProperties.ConnectionPassword]) : null;
        _http = NewClient(config);
    }

    /// <summary>The TLS properties of Kafka's clients, which the sink has with the prefix "https.".</summary>
    public static IEnumerable<ConfigDefinition> Tls =>
        ClientProperties.All.Where(property => property.Name.StartsWith("ssl.", StringComparison.Ordinal));

    public Uri Origin { get; }

    /// <summary>Gets a token, and sends the server a request that changes nothing. Any status will do.</summary>
    public async Task CheckAsync(CancellationToken cancellation)
    {
        if (_tokens is not null)
            await TokenAsync(_tokens, cancellation);
        await SendOnceAsync(() => new(HttpMethod.Options, Origin), null, cancellation);
    }

    /// <summary>Sends a request, and again with a new token if an earlier one is no longer accepted.</summary>
    public async Task<Response> SendAsync(Func<HttpRequestMessage> create, CancellationToken cancellation)
    {
        if (_tokens is null)
            return await SendOnceAsync(create, _basic, cancellation);
        if (_tokens.Current is { } known)
        {
            var response = await SendOnceAsync(create, new("Bearer", known), cancellation);
            if (response.Status is not (401 or 403))
                return response;
            _tokens.Discard(known);
        }
        return await SendOnceAsync(create, new("Bearer", await TokenAsync(_tokens, cancellation)), cancellation);
    }

    public void Dispose() => _http.Dispose();

    private static AuthenticationHeaderValue Basic(string user, string password) =>
        new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{password}")));

    private static HttpClient NewClient(ConnectorConfig config)
    {
        var values = Tls.ToDictionary(property => property.Name, property => config.All["https." + property.Name]);
        values["security.protocol"] = "SSL";
        ClientSettings tls;
        try
        {
            tls = new ClientSettings("", values);
        }
        catch (ClientSettingException wrong)
        {
            throw new ConfigException("https." + wrong.Key, wrong.Value, wrong.Remedy);
        }
        return config.Context.Http.Create(new HttpOptions
        {
            Timeout = TimeSpan.FromMilliseconds(config[HttpProperties.RequestTimeoutMs]),
            ConnectTimeout = TimeSpan.FromMilliseconds(config[HttpProperties.ConnectTimeoutMs]),
            MaxResponseBytes = 1 << 20,
            Proxy = ProxyOf(config),
            Tls = tls.Tls(""), // The handler sets each connection's host.
        });
    }

    private static WebProxy? ProxyOf(ConnectorConfig config)
    {
        if (config[HttpProperties.ProxyHost] is not { Length: > 0 } host)
            return null;
        return new WebProxy(new UriBuilder("http", host, config[HttpProperties.ProxyPort]).Uri)
        {
            Credentials = config[HttpProperties.ProxyUser] is { Length: > 0 } user
                ? new NetworkCredential(user, config[HttpProperties.ProxyPassword]) : null,
        };
    }

    private static TokenSource TokensOf(ConnectorConfig config)
    {
        var client = new OAuthClient(config[HttpProperties.Oauth2ClientId], config[HttpProperties.Oauth2ClientSecret])
        {
            Authentication = config[HttpProperties.Oauth2ClientAuthMode] == "header"
                ? ClientAuthentication.Basic : ClientAuthentication.Form,
            Scope = config[HttpProperties.Oauth2ClientScope],
        };
        return new TokenSource(new Uri(config[HttpProperties.Oauth2TokenUrl]), client, () => NewClient(config))
        {
            TokenProperty = config[HttpProperties.Oauth2TokenProperty],
            DefaultLifetime = TimeSpan.MaxValue, // until the API refuses it
        };
    }

    private static async Task<string> TokenAsync(TokenSource tokens, CancellationToken cancellation)
    {
        try
        {
            return await tokens.GetAsync(cancellation);
        }
        catch (TokenException e)
        {
            var problem = e.Status is null
                ? $"there is no response from the token endpoint: {e.GetBaseException().Message}"
                : $"the token endpoint returns status {e.Status} and no token";
            throw e.IsTransient
                ? new SinkUnavailableException(problem) { RetryAfter = e.RetryAfter }
                : new ConnectorException(problem,
                    "check oauth2.token.url, oauth2.client.id, oauth2.client.secret and oauth2.token.property");
        }
    }

    private async Task<Response> SendOnceAsync(
        Func<HttpRequestMessage> create, AuthenticationHeaderValue? login, CancellationToken cancellation)
    {
        using var request = create();
        if (login is not null)
            request.Headers.Authorization = login;
        using var response = await CallAsync(request, cancellation);
        if (response.IsSuccessStatusCode)
            return new((int)response.StatusCode, "", null);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(_timeout);
        var start = new byte[QuotedBytes];
        await using var body = await response.Content.ReadAsStreamAsync(timeout.Token);
        var length = await body.ReadAtLeastAsync(start, start.Length, throwOnEndOfStream: false, timeout.Token);
        var text = string.Concat(Encoding.UTF8.GetString(start, 0, length).Select(c => char.IsControl(c) ? ' ' : c));
        var after = response.Headers.RetryAfter;
        return new((int)response.StatusCode, text.Trim(), after?.Delta ?? after?.Date - DateTimeOffset.UtcNow);
    }

    /// <summary>Errors name only the server, because the rest of a URL may hold a secret or a record's value.</summary>
    private async Task<HttpResponseMessage> CallAsync(HttpRequestMessage request, CancellationToken cancellation)
    {
        try
        {
            return await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellation);
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException
            && !cancellation.IsCancellationRequested)
        {
            throw new SinkUnavailableException($"there is no response from {request.RequestUri!.Authority}: "
                + (e is HttpRequestException ? e.GetBaseException().Message : "the request timed out"), e);
        }
    }
}
