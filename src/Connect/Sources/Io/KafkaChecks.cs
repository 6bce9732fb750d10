using System.Globalization;
using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Connect.Config;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Connect.Sources.Io;

/// <summary>
/// Tries the rights and settings that a source connector needs in its Kafka cluster. It writes no record, creates no
/// topic and does not fence a running connector.
/// </summary>
internal sealed class KafkaChecks(RequestRouter router, ConnectorConfig config, CancellationToken cancellation)
{
    private const sbyte BrokerResource = 4;

    /// <summary>A broker checks a request's rights and settings before it rejects this unknown producer.</summary>
    private const long NoSuchProducer = long.MaxValue;

    private readonly string _offsets = config[KafkaProperties.OffsetStorageTopic];

    /// <summary>Returns the finding for an error that the user must fix; null for any other error.</summary>
    public static Finding? FindingOf(ClusterException error, ConnectorConfig config) =>
        KafkaErrors.RefusalOf(error, config) is var (problem, remedy) ? new("kafka_refused", problem, remedy) : null;

    /// <param name="topics">The topics that the connector writes to, apart from the offsets topic.</param>
    /// <exception cref="ClusterException">The cluster does not respond.</exception>
    public async Task<List<Finding>> RunAsync(IReadOnlyCollection<string> topics)
    {
        var found = new List<Finding>();
        var creation = new Topics(router, config, _ => { }) { ValidatesOnly = true };
        foreach (var check in new Func<Task>[]
        {
            async () => found.AddRange(await WriteAsync([.. topics.Prepend(_offsets).Distinct()])),
            () => creation.EnsureCompactedAsync(_offsets, cancellation),
            () => creation.EnsureAsync(topics, cancellation),
            ReadAsync,
            TimeoutAsync,
        })
        {
            try
            {
                await check();
            }
            catch (ClusterException e) when (FindingOf(e, config) is { } finding)
            {
                found.Add(finding);
            }
        }
        return [.. found.Distinct()];
    }

    private async Task<List<Finding>> WriteAsync(List<string> topics)
    {
        var request = new AddPartitionsToTxnRequest
        {
            V3AndBelowTransactionalId = config.TransactionalId(),
            V3AndBelowProducerId = NoSuchProducer,
            V3AndBelowTopics =
                topics.ConvertAll(name => new AddPartitionsToTxnRequest.Topic { Name = name, Partitions = [0] }),
        };
        var response = await router.AnyAsync(
            new Request<AddPartitionsToTxnResponse>(ApiKey.AddPartitionsToTxn, request, 3, _ => ErrorCode.None),
            cancellation);
        var found = new List<Finding>();
        foreach (var topic in response.ResultsByTopicV3AndBelow)
        {
            var error = topic.ResultsByPartition[0].PartitionErrorCode;
            if (error is ErrorCode.TopicAuthorizationFailed or ErrorCode.TransactionalIdAuthorizationFailed)
                found.Add(FindingOf(ClusterException.Of(error, topic.Name), config)!);
            else if (error == ErrorCode.UnknownTopicOrPartition && topic.Name != _offsets
                && !config[KafkaProperties.TopicCreationEnable])
                found.Add(new Finding("topic_missing", $"topic {topic.Name} does not exist, so the connector waits for "
                    + "it unless the brokers have auto.create.topics.enable=true",
                    "create the topic, or set topic.creation.enable=true")
                { Severity = Severity.Hint });
        }
        return found;
    }

    /// <summary>A first start fetches nothing from an empty offsets topic, but every later start does.</summary>
    private async Task ReadAsync()
    {
        var request = new FetchRequest
        {
            ReplicaId = -1,
            SessionEpoch = -1,
            Topics = [new() { Topic = _offsets, Partitions = [new() { PartitionMaxBytes = 1 }] }],
        };
        var response = await router.AnyAsync(
            new Request<FetchResponse>(ApiKey.Fetch, request, 12, _ => ErrorCode.None), cancellation);
        if (response.Responses is [{ Partitions: [{ ErrorCode: ErrorCode.TopicAuthorizationFailed }] }])
            throw ClusterException.Of(ErrorCode.TopicAuthorizationFailed, _offsets);
    }

    private async Task TimeoutAsync()
    {
        var timeoutMs = config[KafkaProperties.TransactionTimeoutMs];
        if (await MaxTimeoutMsAsync() is { } max ? timeoutMs > max : await IsRefusedAsync(timeoutMs))
            throw ClusterException.Of(ErrorCode.InvalidTransactionTimeout, config.TransactionalId());
    }

    /// <summary>Returns a broker's transaction.max.timeout.ms; null if the connector may not read it.</summary>
    private async Task<long?> MaxTimeoutMsAsync()
    {
        var broker = (await router.MetadataAsync([], cancellation)).Brokers.FirstOrDefault()?.NodeId ?? -1;
        var request = new DescribeConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = BrokerResource,
                    ResourceName = $"{broker}",
                    ConfigurationKeys = ["transaction.max.timeout.ms"],
                },
            ],
        };
        var response = await router.BrokerAsync(broker,
            new Request<DescribeConfigsResponse>(ApiKey.DescribeConfigs, request, 4, _ => ErrorCode.None),
            cancellation);
        return response.Results[0].Configs is [{ Value: { } max }]
            ? long.Parse(max, CultureInfo.InvariantCulture) : null;
    }

    /// <summary>
    /// Offers the timeout as an unknown producer, which cannot fence the ID's owner (KIP-360). If the ID has no owner
    /// yet, the coordinator may register it, as the first start would.
    /// </summary>
    private async Task<bool> IsRefusedAsync(int timeoutMs)
    {
        var request = new InitProducerIdRequest
        {
            TransactionalId = config.TransactionalId(),
            TransactionTimeoutMs = timeoutMs,
            ProducerId = NoSuchProducer,
            ProducerEpoch = 0,
        };
        try
        {
            var response = await router.AnyAsync(
                new Request<InitProducerIdResponse>(ApiKey.InitProducerId, request, 4, _ => ErrorCode.None)
                {
                    Lowest = 3,
                }, cancellation);
            return response.ErrorCode == ErrorCode.InvalidTransactionTimeout;
        }
        catch (ClusterException e) when (e.Code == ErrorCode.UnsupportedVersion)
        {
            return false; // In an older version the request would fence the owner.
        }
    }
}
