using Millrace.Client;
using Millrace.Connect.Config;
using Millrace.Protocol;

namespace Millrace.Connect.Sources.Io;

/// <summary>Separates Kafka errors that the user must fix from those after which the task restarts.</summary>
internal static class KafkaErrors
{
    /// <summary>Returns a <see cref="ConnectorException"/> for a Kafka error that waiting does not resolve.</summary>
    public static Exception Translate(Exception error, ConnectorConfig config) => error switch
    {
        ClusterException e when RefusalOf(e, config) is var (problem, remedy) =>
            new ConnectorException(problem, remedy, e),
        ClusterException { Code: ErrorCode.UnknownTopicOrPartition, Subject: { } topic } e
            when !config[KafkaProperties.TopicCreationEnable] => new ClusterException(e.Code,
                $"topic {topic} does not exist; create it, or set topic.creation.enable=true", e),
        _ => error,
    };

    public static (string Problem, string Remedy)? RefusalOf(ClusterException error, ConnectorConfig config)
    {
        var (topic, reason) = (error.Subject, error.BrokerMessage is { Length: > 0 } message ? $": {message}" : "");
        return error.Refusal ?? error.Code switch
        {
            ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge => (
                $"a change is too large in topic {topic}{reason}",
                "raise max.message.bytes of the topic (message.max.bytes of the broker), or leave the large column out "
                + "with column.exclude.list"),
            ErrorCode.InvalidRecord => ($"the broker rejected a record in topic {topic}{reason}",
                "a compacted topic requires a key: set its cleanup.policy=delete and restart the connector"),
            ErrorCode.InvalidTopic => ($"the broker rejected the topic name {topic}{reason}",
                "change topic.naming.strategy, topic.delimiter or the router, or delete the topic that it collides "
                + "with"),
            ErrorCode.TopicAuthorizationFailed => ($"the connector is not authorized to use topic {topic}",
                "allow its principal READ, WRITE and DESCRIBE on that topic"),
            ErrorCode.ClusterAuthorizationFailed => ($"the connector is not authorized in the cluster{reason}",
                "allow its principal to create and write the topics"),
            ErrorCode.TransactionalIdAuthorizationFailed => (
                $"the connector is not authorized to use transactional ID {config.TransactionalId()}",
                "allow its principal WRITE and DESCRIBE on that transactional ID"),
            ErrorCode.InvalidTransactionTimeout => (
                $"transaction.timeout.ms={config[KafkaProperties.TransactionTimeoutMs]} is above the broker's "
                + "transaction.max.timeout.ms",
                "lower transaction.timeout.ms of the connector, or raise transaction.max.timeout.ms of the brokers"),
            ErrorCode.ProducerFenced or ErrorCode.InvalidProducerEpoch => (
                $"another instance of connector '{config.Name}' has taken over",
                "run only one instance, or give each a different name"),
            _ => null,
        };
    }
}
