using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Base;
using Millrace.Credentials.Certificates;
using Millrace.Credentials.Http;

namespace Millrace.Schemas.Lookup;

/// <summary>
/// Sends requests to a registry's REST API. It tries each URL once, unless max.retries asks for more. Every
/// setting is accepted with and without the prefix <c>schema.registry.</c>, as in Confluent's clients.
/// </summary>
public sealed class RegistryHttp : IDisposable
{
    public const string Prefix = "schema.registry.";
    private const string Verification = "enable.ssl.certificate.verification";

    private readonly IReadOnlyDictionary<string, string> _properties;
    private readonly Uri[] _urls;
    private readonly HttpClient _client;
    private readonly RegistryLogin _login;
    private readonly int _maxRetries;
    private readonly ExponentialBackoff _backoff;
    private volatile int _current;

    /// <exception cref="RegistryException">A setting is invalid.</exception>
    public RegistryHttp(IReadOnlyDictionary<string, string> properties, HttpFactory? http = null)
    {
        _properties = properties;
        const StringSplitOptions Trimmed = StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries;
        _urls = [.. Setting("url").Split(',', Trimmed).DefaultIfEmpty("").Select(UrlOf)];
        var timeout = Number("request.timeout.ms") is > 0 and var ms ? ms
            : Number("http.read.timeout.ms") is > 0 and var read ? read : 30_000;
        _maxRetries = Number("max.retries") ?? 0;
        _backoff = new(Number("retries.wait.ms") ?? 1000, Number("retries.max.wait.ms") ?? 20_000);
        http ??= HttpFactory.Unrestricted;
        var truststore = Truststore.OfKafka(Named);
        if (Named("ssl.ca.location") is { IsSet: true } authorities)
            truststore = truststore with { Location = authorities };
        _login = new RegistryLogin(Setting, http, truststore);
        _client = NewClient(http, truststore, TimeSpan.FromMilliseconds(timeout));
    }

    /// <summary>The settings that have an effect, without their prefix.</summary>
    public static IReadOnlyList<string> Settings { get; } =
    [
        "url", "basic.auth.user.info", "basic.auth.credentials.source", "bearer.auth.token",
        "bearer.auth.credentials.source", "request.timeout.ms", "http.read.timeout.ms", "ssl.truststore.location",
        "ssl.truststore.password", "ssl.truststore.certificates", "ssl.truststore.type", "ssl.ca.location",
        "ssl.keystore.location", "ssl.keystore.password", "ssl.keystore.type", "ssl.key.password", "ssl.key.location",
        Verification, "max.retries", "retries.wait.ms", "retries.max.wait.ms", "bearer.auth.client.id",
        "bearer.auth.client.secret", "bearer.auth.scope", "bearer.auth.token.endpoint.url",
        "bearer.auth.issuer.endpoint.url", "bearer.auth.token.endpoint.query", "bearer.auth.logical.cluster",
        "bearer.auth.identity.pool.id",
    ];

    /// <summary>Returns why a setting has no effect among the properties; null if it has one.</summary>
    /// <param name="key">The setting, with or without its prefix.</param>
    /// <param name="properties">All settings of the client.</param>
    public static string? WhyIdle(string key, IReadOnlyDictionary<string, string> properties)
    {
        var name = key.StartsWith(Prefix, StringComparison.Ordinal) ? key[Prefix.Length..] : key;
        return !Settings.Contains(name) ? "the schema registry's client has no such setting"
            : name != "url" && Setting(properties, "url").Length == 0 ? "it needs schema.registry.url"
            : RegistryLogin.WhyIdle(name, other => Setting(properties, other));
    }

    /// <param name="method">The method.</param>
    /// <param name="path">The escaped path and query, without a leading slash.</param>
    /// <param name="body">The body, if there is one.</param>
    /// <param name="cancellation">Cancels the request.</param>
    /// <exception cref="RegistryException">The registry refuses the request or is unreachable.</exception>
    public async Task<JsonNode> SendAsync(
        HttpMethod method, string path, JsonNode? body, CancellationToken cancellation)
    {
        for (var (tried, first) = (1, _current); ; tried++)
        {
            var (index, retried) = ((first + tried - 1) % _urls.Length, (tried - 1) / _urls.Length);
            try
            {
                var response = await SendAsync(_urls[index], method, path, body, cancellation);
                _current = index;
                return response;
            }
            catch (RegistryException failure) when (failure.IsRetriable && tried % _urls.Length != 0)
            {
                // The next URL may work.
            }
            catch (RegistryException failure) when (failure.IsRetriable && retried < _maxRetries)
            {
                await Task.Delay(_backoff.Delay(retried), cancellation);
            }
        }
    }

    public void Dispose() => _client.Dispose();

    private static Uri UrlOf(string text) =>
        Uri.TryCreate((text.Contains("://", StringComparison.Ordinal) ? "" : "http://") + text.TrimEnd('/') + "/",
            UriKind.Absolute, out var url) && url.Scheme is "http" or "https" ? url
            : throw new RegistryException(400, "schema.registry.url is not a list of http or https URLs");

    private async Task<JsonNode> SendAsync(
        Uri url, HttpMethod method, string path, JsonNode? body, CancellationToken cancellation)
    {
        var name = $"The schema registry at {url.Scheme}://{url.Authority}";
        using var request = new HttpRequestMessage(method, $"{url.Scheme}://{url.Authority}{url.AbsolutePath}{path}");
        await _login.AddToAsync(request.Headers, url, cancellation);
        if (body is not null)
            request.Content = new StringContent(body.ToJsonString(), null, "application/vnd.schemaregistry.v1+json");
        try
        {
            using var response = await _client.SendAsync(request, cancellation);
            var json = Parse(await response.Content.ReadAsByteArrayAsync(cancellation));
            if (response.IsSuccessStatusCode && json is not null)
                return json;
            var status = response.IsSuccessStatusCode ? 502 : (int)response.StatusCode;
            if (json is JsonObject error && int.TryParse($"{error["error_code"]}", out var code))
                throw new RegistryException(code / 100 == status ? code : status, $"{error["message"]}");
            throw new RegistryException(
                status, $"{name} responded with the status {(int)response.StatusCode}, and not as a registry does");
        }
        catch (Exception failure) when (failure is HttpRequestException or IOException or SocketException
            || (failure is OperationCanceledException && !cancellation.IsCancellationRequested))
        {
            throw new RegistryException(RegistryException.Unavailable,
                $"{name} is unreachable: {failure.GetBaseException().Message}", failure);
        }
    }

    private static JsonNode? Parse(byte[] content)
    {
        try
        {
            return JsonNode.Parse(content);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private HttpClient NewClient(HttpFactory http, Truststore truststore, TimeSpan timeout)
    {
        var verifies = true;
        if (Setting(Verification) is { Length: > 0 } text && !bool.TryParse(text, out verifies))
            throw new RegistryException(400, $"{Prefix}{Verification} must be true or false");
        try
        {
            return http.Create(new HttpOptions
            {
                Timeout = timeout,
                Truststore = truststore,
                Keystore = Keystore.OfKafka(Named),
                VerifiesServer = verifies,
            });
        }
        catch (CertificateException wrong)
        {
            throw new RegistryException(400, $"{wrong.File.Setting} {wrong.Problem}; {wrong.Remedy}");
        }
    }

    private TlsSetting Named(string name) => new(Prefix + name, Setting(name));

    private int? Number(string name) => Setting(name) is not { Length: > 0 } text ? null
        : int.TryParse(text, out var number) ? Math.Max(number, 0)
        : throw new RegistryException(400, $"{Prefix}{name} is not a whole number");

    private string Setting(string name) => Setting(_properties, name);

    private static string Setting(IReadOnlyDictionary<string, string> properties, string name) =>
        properties.GetValueOrDefault(Prefix + name) is { Length: > 0 } value ? value
            : properties.GetValueOrDefault(name) ?? "";
}
