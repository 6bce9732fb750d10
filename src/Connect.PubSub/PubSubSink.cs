using Grpc.Core;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Protocol.Config;
using static Millrace.Protocol.Config.ConfigRule;

namespace Millrace.Connect.PubSub;

/// <summary>Publishes records to Google Pub/Sub at least once, with the properties of Google's connector.</summary>
public sealed class PubSubSink : ISink
{
    private static readonly ConfigRule Id = new("must be an ID without slashes or spaces",
        text => text.All(c => char.IsAsciiLetterOrDigit(c) || "-_.~+%:".Contains(c, StringComparison.Ordinal)));

    public IEnumerable<ConfigDefinition> Properties =>
    [
        new("cps.project", ConfigType.String, null, "Project of the Pub/Sub topic", Id) { Required = true },
        new("cps.topic", ConfigType.String, null, "Pub/Sub topic, which must exist", Id) { Required = true },
        new("cps.endpoint", ConfigType.String, "pubsub.googleapis.com:443", "Endpoint of Pub/Sub",
            new ConfigRule("must have the form host:port", text => HostPort.Parse(text) is not null
                && Uri.TryCreate($"https://{text}", UriKind.Absolute, out var url)
                && url is { UserInfo: "", PathAndQuery: "/", Fragment: "" })),
        new("cps.useEmulator", ConfigType.Boolean, "false", "Connects without TLS and credentials, to an emulator"),
        new("gcp.credentials.file.path", ConfigType.String, "", "File with a service account's key")
        {
            Aliases = ["gcp.sa.credentials.file.path"],
        },
        new("gcp.credentials.json", ConfigType.Password, "",
            "A service account's key; without one, Application Default Credentials are used")
        {
            Aliases = ["gcp.sa.credentials.json"],
        },
        new("messageBodyName", ConfigType.String, "cps_message_body",
            "Field of a flat struct or map that becomes the data; the other fields become attributes"),
        new("request.body.format", ConfigType.String, "string",
            "json makes every struct and map the message's data, as JSON", Among("string", "json")),
        new("metadata.publish", ConfigType.Boolean, "false",
            "Adds the attributes kafka.topic, kafka.partition, kafka.offset and kafka.timestamp"),
        new("headers.publish", ConfigType.Boolean, "false", "Adds the record's headers as attributes"),
        new("orderingKeySource", ConfigType.String, "none", "What becomes the ordering key",
            Among("none", "key", "partition")),
        new("maxBufferSize", ConfigType.Int, "1000", "Most messages in a request; more than 1000 count as 1000",
            AtLeast(1)),
        new("maxBufferBytes", ConfigType.Int, "9500000", "Most bytes in a request", Between(1, 9_500_000)),
        new("maxRequestTimeoutMs", ConfigType.Int, "10000", "How long to wait for a response", AtLeast(1)),
        new("enableCompression", ConfigType.Boolean, "false", "Compresses requests with gzip"),
    ];

    public OriginalProperties Original { get; } = OriginalProperties.None
        .Harmless("a request never waits for more records", "delayThresholdMs")
        .Harmless("batch.size bounds what is outstanding", "maxOutstandingRequestBytes", "maxOutstandingMessages")
        .Harmless("see errors.retry.timeout", "maxTotalTimeoutMs")
        .Harmless("it is not needed here", "maxShutdownTimeoutMs", "compressionBytesThreshold");

    public void Check(ConnectorConfig config, ConfigReport report) => PubSubLogin.Check(config, report);

    public IEnumerable<string> Hosts(ConnectorConfig config) => [PubSubTopic.AddressOf(config).IdnHost];

    public bool IsKeyed(ConnectorConfig config) => false;

    public async Task<IReadOnlyList<Finding>> PreflightAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        using var topic = new PubSubTopic(config);
        try
        {
            await topic.DescribeAsync(cancellation);
            return [];
        }
        catch (ConnectorException e) when (e.InnerException is RpcException { StatusCode: StatusCode.PermissionDenied })
        {
            return [new Finding("pubsub_unchecked", $"the account may not look up {topic.Name}, which publishing does "
                + "not need", "grant roles/pubsub.viewer to have the topic checked") { Severity = Severity.Hint }];
        }
    }

    public Task<ISinkTask> OpenAsync(SinkContext context, CancellationToken cancellation) =>
        Task.FromResult<ISinkTask>(new PubSubTask(context.Config));
}
