using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Protocol.Config;
using static Millrace.Protocol.Config.ConfigRule;

namespace Millrace.Connect.Http.Requests;

/// <summary>Sends records to an HTTP API at least once, with the properties of Confluent's HTTP sink.</summary>
public sealed class HttpSink : ISink
{
    private static readonly ConfigRule NotEmpty = new("must not be empty", text => text.Length > 0);

    public IEnumerable<ConfigDefinition> Properties => [.. Request(), .. Body(), .. Login(), .. Connection()];

    public OriginalProperties Original { get; } = OriginalProperties.None
        .Harmless("see errors.max.retries and errors.retry.delay.initial.ms", "max.retries", "retry.backoff.ms")
        .Harmless("see errors.tolerance and errors.deadletterqueue.topic.name", "behavior.on.error", "report.errors.as")
        .Harmless("it is not needed here",
            "ssl.enabled", "https.ssl.protocol", "https.ssl.keystore.type", "https.ssl.truststore.type")
        .Harmless("responses are not written to a topic", "reporter.*");

    public void Check(ConnectorConfig config, ConfigReport report)
    {
        report.Check(() => _ = new RequestFormat(config));
        report.Check(() => StatusCodes.Parse(config.String("retry.on.status.codes")));
        string[] required = config.String("auth.type") switch
        {
            "BASIC" => ["connection.user"],
            "OAUTH2" => ["oauth2.token.url", "oauth2.client.id"],
            _ => [],
        };
        foreach (var key in required.Where(key => config.String(key).Length == 0))
            report.Add(key, null, $"is required with auth.type={config.String("auth.type")}");
        foreach (var key in new[] { "connection.user", "oauth2.token.url" }.Except(required)
            .Where(key => config.String(key).Length > 0))
            report.Warn(key, "auth.type does not use it");
        if (!report.HasProblems)
            new HttpApi(config).Dispose();
    }

    public IEnumerable<string> Hosts(ConnectorConfig config) => new[]
    {
        RequestFormat.OriginOf(config).IdnHost, config.String("http.proxy.host"),
        config.String("oauth2.token.url") is { Length: > 0 } url ? new Uri(url).IdnHost : "",
    }.Where(host => host.Length > 0);

    public bool IsKeyed(ConnectorConfig config) => false;

    public async Task<IReadOnlyList<Finding>> PreflightAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        using var api = new HttpApi(config);
        await api.CheckAsync(cancellation);
        return config.String("auth.type") == "NONE" || api.Origin is { Scheme: "https" } or { IsLoopback: true } ? []
            : [new Finding("http_plaintext", "the login is sent without encryption", "use https in http.api.url")
            {
                Severity = Severity.Hint,
            }];
    }

    public Task<ISinkTask> OpenAsync(SinkContext context, CancellationToken cancellation) =>
        Task.FromResult<ISinkTask>(new HttpTask(context));

    private static IEnumerable<ConfigDefinition> Request() =>
    [
        new("http.api.url", ConfigType.String, null, "URL; its path and query may have ${topic}, ${key} and ${FIELD}")
        {
            Required = true,
        },
        new("request.method", ConfigType.String, "POST", "Method of the requests", Among("POST", "PUT", "PATCH")),
        new("headers", ConfigType.Password, "", "Headers as Name:value; values may have the URL's variables"),
        new("header.separator", ConfigType.String, "|", "Text between two of the headers", NotEmpty),
        new("behavior.on.null.values", ConfigType.String, "ignore",
            "What a tombstone causes: nothing, a DELETE request, a log line, or the refusal of the record",
            Among("ignore", "delete", "log", "fail")),
        new("retry.on.status.codes", ConfigType.String, "408,425,429,500-",
            "Status codes and ranges after which a request is sent again"),
        new("batch.size", ConfigType.Int, "500", "Most records between two commits of offsets", AtLeast(1))
        {
            Aliases = ["consumer.override.max.poll.records"],
        },
    ];

    private static IEnumerable<ConfigDefinition> Body() =>
    [
        new("request.body.format", ConfigType.String, "string",
            "string sends text and bytes as they are, and other values as JSON; json sends every value as JSON",
            Among("string", "json")),
        new("batch.max.size", ConfigType.Int, "1", "Most records in one request", Between(1, 10_000)),
        new("batch.key.pattern", ConfigType.String, "",
            "Only records with equal values of this template share a request"),
        new("batch.json.as.array", ConfigType.Boolean, "true", "Whether a body of the format json is an array"),
        new("batch.prefix", ConfigType.String, "", "Text before the records of a request"),
        new("batch.suffix", ConfigType.String, "", "Text after the records of a request"),
        new("batch.separator", ConfigType.String, ",", @"Text between the records of a request; \n is a line break"),
        new("regex.patterns", ConfigType.String, "", "Regular expressions to replace in each record's text"),
        new("regex.replacements", ConfigType.String, "", "One replacement for each of regex.patterns"),
        new("regex.separator", ConfigType.String, "~", "Text between two patterns or replacements", NotEmpty),
    ];

    private static IEnumerable<ConfigDefinition> Login() =>
    [
        new("auth.type", ConfigType.String, "NONE", "Kind of login", Among("NONE", "BASIC", "OAUTH2")),
        new("connection.user", ConfigType.String, "", "User for BASIC"),
        new("connection.password", ConfigType.Password, "", "Password for BASIC"),
        new("oauth2.token.url", ConfigType.String, "", "Token endpoint for the client credentials grant",
            new ConfigRule("must be an http or https URL without a user", text => text.Length == 0
                || (Uri.TryCreate(text, UriKind.Absolute, out var url)
                    && url is { Scheme: "http" or "https", UserInfo: "" }))),
        new("oauth2.client.id", ConfigType.String, "", "OAuth client"),
        new("oauth2.client.secret", ConfigType.Password, "", "Secret of the OAuth client"),
        new("oauth2.client.scope", ConfigType.String, "", "Scope to request with the token"),
        new("oauth2.client.auth.mode", ConfigType.String, "header",
            "Where the client's secret goes: the Authorization header, or the form", Among("header", "url")),
        new("oauth2.token.property", ConfigType.String, "access_token", "Field of the response that has the token"),
    ];

    private static IEnumerable<ConfigDefinition> Connection() =>
    [
        new("http.connect.timeout.ms", ConfigType.Int, "30000", "How long to wait for a connection", AtLeast(1)),
        new("http.request.timeout.ms", ConfigType.Int, "30000", "How long to wait for a response", AtLeast(1)),
        new("http.proxy.host", ConfigType.String, "", "Proxy for all requests", new ConfigRule("must be a host's name",
            text => text.Length == 0 || Uri.CheckHostName(text) != UriHostNameType.Unknown)),
        new("http.proxy.port", ConfigType.Int, "80", "Port of the proxy", Between(1, 65535)),
        new("http.proxy.user", ConfigType.String, "", "User for the proxy"),
        new("http.proxy.password", ConfigType.Password, "", "Password for the proxy"),
        .. HttpApi.Tls.Select(property => property with { Name = "https." + property.Name, Aliases = [] }),
    ];
}
