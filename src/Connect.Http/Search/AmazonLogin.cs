using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.ObjectStores;
using static Millrace.Connect.Http.Search.SearchProperties;

namespace Millrace.Connect.Http.Search;

/// <summary>Signs the requests to a domain of Amazon OpenSearch Service.</summary>
internal sealed class AmazonLogin(ConnectorConfig config, Action<Finding>? found)
{
    private const string Service = "es";
    private static readonly string[] Domains = [".es.amazonaws.com", ".es.amazonaws.com.cn"];

    private readonly RequestSigner _signer = new(Service, config[AwsRegion], config[AwsAccessKey],
        config[AwsSecretKey], config[AwsSessionToken], new SinkStoreContext(config.Context));

    private bool _hasSigned;

    /// <summary>Why requests are not signed; null if they are. A domain's policy may admit unsigned ones.</summary>
    public SinkUnavailableException? Lack { get; private set; }

    /// <summary>Null if requests are not signed. The server's own credentials go only to Amazon.</summary>
    public static AmazonLogin? Of(SearchSettings settings, Action<Finding>? found = null) =>
        settings.Config is var config && config[AwsRegion].Length > 0 && !HasOtherLogin(config)
        && (config[AwsAccessKey].Length > 0 || settings.Nodes.All(IsAmazons)) ? new(config, found) : null;

    public static void Check(SearchSettings settings, ConfigReport report)
    {
        var (config, signs) = (settings.Config, Of(settings) is not null);
        var hasKey = config[AwsAccessKey].Length > 0;
        if (hasKey != config[AwsSecretKey].Length > 0 || (!hasKey && config[AwsSessionToken].Length > 0))
            report.Add(AwsAccessKey, null, $"must be given together with {AwsSecretKey}");
        else if (hasKey && !signs)
            report.Add(AwsAccessKey, null, $"needs {AwsRegion}, and neither a user nor an API key");
        else if (signs && config[AwsService] is not (Service or ""))
            report.Add(AwsService, config[AwsService], "must be es: OpenSearch Serverless is not supported");
        else if (!signs && config[AwsRegion].Length > 0)
            report.Warn(AwsRegion, "requests are not signed: that needs an access key or an https URL in "
                + "es.amazonaws.com, and no other login");
    }

    public async Task SignAsync(HttpRequestMessage request, Uri url, CancellationToken cancellation)
    {
        if (Lack is not null)
            return;
        var canonical = url.Query.TrimStart('?').Split('&', StringSplitOptions.RemoveEmptyEntries)
            .Select(pair => pair.Split('=', 2)).OrderBy(pair => pair[0], StringComparer.Ordinal)
            .Select(pair => $"{pair[0]}={Uri.EscapeDataString(pair[1])}");
        request.RequestUri = new UriBuilder(url) { Query = string.Join('&', canonical) }.Uri;
        try
        {
            await _signer.SignAsync(request, cancellation);
            _hasSigned = true;
        }
        catch (SinkUnavailableException lack) when (!_hasSigned)
        {
            Lack = lack;
            found?.Invoke(new Finding("requests_unsigned", "there are no AWS credentials, so requests are not signed",
                $"give the server credentials, set {AwsAccessKey}, or remove {AwsRegion}")
            { Severity = Severity.Hint });
        }
    }

    private static bool HasOtherLogin(ConnectorConfig config) => config[Username].Length + config[ApiKey].Length > 0;

    private static bool IsAmazons(Uri node) =>
        node.Scheme == "https" && Domains.Any(domain => node.IdnHost.EndsWith(domain, StringComparison.Ordinal));
}
