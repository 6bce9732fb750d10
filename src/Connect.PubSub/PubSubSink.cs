using Grpc.Core;
using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;

namespace Millrace.Connect.PubSub;

/// <summary>Publishes records to Google Pub/Sub at least once, with the properties of Google's connector.</summary>
public sealed class PubSubSink : ISink
{
    public IEnumerable<ConfigDefinition> Properties => PubSubProperties.All;

    public OriginalProperties Original { get; } = OriginalProperties.None
        .Harmless("a request never waits for more records", "delayThresholdMs")
        .Harmless("batch.size bounds what is outstanding", "maxOutstandingRequestBytes", "maxOutstandingMessages")
        .Harmless("see errors.retry.timeout", "maxTotalTimeoutMs")
        .Harmless("it is not needed here", "maxShutdownTimeoutMs", "compressionBytesThreshold");

    public void Check(ConnectorConfig config, ConfigReport report) => PubSubLogin.Check(config, report);

    public IEnumerable<string> Hosts(ConnectorConfig config) => [PubSubTopic.AddressOf(config).IdnHost];

    public bool IsKeyed(ConnectorConfig config) => false;

    public Relay RelayOf(ConnectorConfig config) => new();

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
