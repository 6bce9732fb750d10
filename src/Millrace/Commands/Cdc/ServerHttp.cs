using System.CommandLine;
using System.Net;
using System.Net.Http.Headers;
using System.Security.Authentication;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Admin;
using Millrace.Base.Config;
using Millrace.Client;
using Millrace.Commands.Answers;
using Millrace.Commands.Options;
using Millrace.Configuration;
using Millrace.Credentials.Http;

namespace Millrace.Commands.Cdc;

/// <summary>
/// The options, the client and the error reporting of commands that call a server's REST API. The login and the
/// certificates are those of the Kafka client's profile, because the HTTP port has the broker's users.
/// </summary>
internal static class ServerHttp
{
    private const string TokenVariable = "MILLRACE_HTTP_TOKEN";
    private const string Truststore = "ssl.truststore.location";
    private const string Protocol = "security.protocol";

    private static readonly Option<string?> Http = new("--http")
    {
        Description = "The server's HTTP port; http.url of the profile, or 127.0.0.1:8083. [$MILLRACE_HTTP_URL]",
        HelpName = "HOST:PORT|URL",
    };

    private static readonly Option<string?> Authority = new("--http-ca")
    {
        Description = "The CA certificates to trust for HTTPS, instead of the profile's truststore.",
        HelpName = "FILE",
    };

    /// <summary>The options for a command that has those of a Kafka client already.</summary>
    public static Option Address => Http;

    /// <inheritdoc cref="Address"/>
    public static Option Certificates => Authority;

    public static void AddTo(Command command)
    {
        command.Options.Add(Http);
        command.Options.Add(Authority);
        ClusterOptions.AddProfileTo(command);
    }

    /// <summary>Creates a client with the server's address and the user's login.</summary>
    /// <exception cref="UsageException">The address, the profile or a certificate cannot be used.</exception>
    public static HttpClient Client(ParseResult result, string? address = null)
    {
        var properties = ClusterOptions.Read(result);
        var url = UrlOf(address ?? result.GetValue(Http) ?? Variable("MILLRACE_HTTP_URL")
            ?? properties.GetValueOrDefault("http.url", "127.0.0.1:8083"));
        var isHttps = url.Scheme == Uri.UriSchemeHttps;
        if (result.GetValue(Authority) is { } file)
        {
            properties.Remove("ssl.ca.location");
            properties[Truststore] = isHttps ? file
                : throw new UsageException("--http-ca needs --http https://HOST:PORT.");
        }

        var settings = SettingsOf(properties, isHttps);
        var token = Variable(TokenVariable);
        var isPrivate = isHttps || url.IsLoopback;
        if (token is not null && (!isPrivate || token.Any(c => c is <= ' ' or > '~')))
            throw new UsageException(isPrivate ? $"{TokenVariable} must hold only the token."
                : $"{TokenVariable} is sent only over HTTPS or to this machine. Give --http https://HOST:PORT.");
        var login = token is not null ? new AuthenticationHeaderValue("Bearer", token)
            : isPrivate ? settings.HttpAuthorization() : null;
        var client = HttpFactory.Unrestricted.Create(
            new HttpOptions { Tls = isHttps ? settings.Tls(url.IdnHost) : null, MaxResponseBytes = int.MaxValue });
        client.BaseAddress = url;
        client.DefaultRequestHeaders.Authorization = login;
        return client;
    }

    /// <summary>Why a connector has failed; null if it has not, or if the server does not say.</summary>
    public static async Task<string?> FailureAsync(
        ParseResult result, string connector, string bootstrap, CancellationToken cancelled) =>
        await TryGetAsync(result, $"connectors/{Uri.EscapeDataString(connector)}/status", bootstrap, cancelled)
            is JsonObject json && json["state"]?.ToString() == "FAILED" ? json["trace"]?.ToString() : null;

    /// <summary>
    /// Returns a response of a cluster's HTTP port; null if that is unknown or refuses. The default address counts only
    /// for the default cluster, because another server may have objects of the same names.
    /// </summary>
    public static async Task<JsonNode?> TryGetAsync(
        ParseResult result, string path, string bootstrap, CancellationToken cancelled) =>
        (await TryAskAsync(result, path, bootstrap, cancelled))?.Json;

    /// <inheritdoc cref="TryGetAsync"/>
    public static async Task<ServerResponse?> TryAskAsync(
        ParseResult result, string path, string bootstrap, CancellationToken cancelled)
    {
        try
        {
            var isGiven = result.GetValue(Http) is not null || Variable("MILLRACE_HTTP_URL") is not null
                || ClusterOptions.Read(result).ContainsKey("http.url");
            if (!isGiven && bootstrap is not ("127.0.0.1:9092" or "localhost:9092"))
                return null;
            using var client = Client(result);
            client.Timeout = TimeSpan.FromSeconds(isGiven ? 10 : 3);
            using var response = (await client.GetAsync(path, cancelled)).EnsureSuccessStatusCode();
            var setting = response.Headers.TryGetValues(Compatibility.Header, out var names) ? names.First() : "";
            var body = await response.Content.ReadAsStringAsync(cancelled);
            return new ServerResponse(JsonNode.Parse(body), Compatibility.Find(setting));
        }
        catch (Exception e) when (e is HttpRequestException or JsonException or UsageException
            || (e is OperationCanceledException && !cancelled.IsCancellationRequested))
        {
            return null;
        }
    }

    public static int Unreachable(HttpClient client, HttpRequestException why)
    {
        var url = client.BaseAddress!;
        var http = $"{(url.Scheme == Uri.UriSchemeHttps ? "https://" : "")}{url.Host}:{url.Port}";
        Console.Error.WriteLine(
            why.InnerException is AuthenticationException refused
                ? $"Cannot set up TLS with {http}: {refused.GetBaseException().Message.TrimEnd('.')}. "
                    + "Give the CA of its certificate with --http-ca, and a host name that the certificate has."
            : why.StatusCode is null && url.Scheme == Uri.UriSchemeHttps && why.InnerException is IOException
                ? $"The server at {http} has closed the connection. If it requires a client certificate, give one "
                    + "with ssl.keystore.location in the profile. Otherwise check its address and --http."
            : why.StatusCode is null ? $"Cannot connect to a server at {http}: {why.Message}. Give its address with "
                + (why.HttpRequestError is HttpRequestError.ResponseEnded or HttpRequestError.InvalidResponse
                    ? "--http, as https://HOST:PORT if it uses TLS." : "--http.")
            : $"The server at {http} is not a Millrace server: {why.Message} Give its address with --http.");
        return ExitCode.Unreachable;
    }

    /// <summary>
    /// What to append to the message that a path was not found: the name of the connector or pipeline that the user may
    /// have meant. The server's messages stay those of Kafka Connect.
    /// </summary>
    public static async Task<string> HintAsync(HttpClient client, string path, CancellationToken cancelled)
    {
        if (path.Split('/', '?') is not [("connectors" or "pipelines") and var list, var name, ..])
            return "";
        try
        {
            var known = JsonNode.Parse(await client.GetStringAsync(list, cancelled)) as JsonArray ?? [];
            var names = known.Select(it => $"{(it is JsonObject pipeline ? pipeline["name"] : it)}");
            return NearestName.Hint(Uri.UnescapeDataString(name), names) is [_, ..] hint ? $".{hint}" : "";
        }
        catch (Exception e) when (e is HttpRequestException or JsonException)
        {
            return "";
        }
    }

    /// <summary>Prints the server's error message and returns the exit code.</summary>
    /// <param name="hint">Follows the message.</param>
    public static async Task<int> RefusedAsync(
        HttpResponseMessage response, CancellationToken cancelled, string hint = "")
    {
        var message = Message(await response.Content.ReadAsStringAsync(cancelled)) ?? $"{response.ReasonPhrase}";
        return Failure.Lines(message + hint + RemedyFor(response.StatusCode), CodeOf(response.StatusCode));
    }

    public static int CodeOf(HttpStatusCode status) => status switch
    {
        HttpStatusCode.NotFound => ExitCode.NotFound,
        HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden or HttpStatusCode.TooManyRequests
            => ExitCode.NotAllowed,
        _ => ExitCode.Failure,
    };

    /// <summary>What to append to the server's message.</summary>
    public static string RemedyFor(HttpStatusCode status) => status != HttpStatusCode.Unauthorized ? ""
        : $". Give a login with --profile, --client-config or {TokenVariable}; it is sent only over HTTPS or to this "
            + "machine.";

    /// <summary>The profile's settings, with TLS as the URL has it.</summary>
    public static ClientSettings SettingsOf(Dictionary<string, string> properties, bool isHttps)
    {
        var usesSasl = properties.GetValueOrDefault(Protocol, "").StartsWith("SASL", StringComparison.OrdinalIgnoreCase)
            || properties.ContainsKey("sasl.username") || properties.ContainsKey("sasl.jaas.config");
        properties[Protocol] = (usesSasl ? "SASL_" : "") + (isHttps ? "SSL" : "PLAINTEXT");
        using var cluster = new KafkaCluster(properties["bootstrap.servers"], properties);
        return cluster.Settings;
    }

    private static Uri UrlOf(string text)
    {
        if (text.Contains("://", StringComparison.Ordinal))
            return Uri.TryCreate(text.TrimEnd('/') + "/", UriKind.Absolute, out var url)
                && url is { Scheme: "http" or "https", UserInfo: "", Query: "" } ? url
                : throw new UsageException("--http: give a URL without a login, such as https://localhost:8083.");
        return ListenAddress.Parse(text, out var problem) is { } address ? new Uri($"http://{address}")
            : throw new UsageException($"--http {text}: {problem}, such as 127.0.0.1:8083.");
    }

    private static string? Variable(string name) =>
        Terminal.Variable(name)?.Trim() is { Length: > 0 } value ? value : null;

    private static string? Message(string body)
    {
        try
        {
            return (JsonNode.Parse(body) as JsonObject)?["message"]?.ToString();
        }
        catch (JsonException)
        {
            return null; // not a Millrace server
        }
    }
}

/// <param name="Setting">The server's compatibility; null if the response does not give it.</param>
internal sealed record ServerResponse(JsonNode? Json, Compatibility? Setting);
