using Millrace.Connect.Config;

namespace Millrace.Connect.Cdc.Config;

/// <summary>
/// Debezium and Kafka Connect properties that a working configuration may contain but that have no effect here. They
/// are accepted with any value and logged.
/// </summary>
internal static class IgnoredProperties
{
    private const string Exact = "records and offsets are committed in one Kafka transaction";
    private const string Java = "it is for a Java process";
    private const string Worker = "it is for the workers of Kafka Connect";

    public static readonly OriginalProperties Common = OriginalProperties.None
        .Harmless(Worker, "config.action.reload", "connector.plugin.version", "header.converter.plugin.version",
            "key.converter.plugin.version", "task.id", "tasks.max.enforce", "value.converter.plugin.version")
        .Harmless("connections are retried until they succeed", "connection.validation.timeout.ms")
        .Harmless("metrics are in Prometheus format, labeled with the connector's name", "custom.metric.tags")
        .Harmless(Java, "custom.retriable.exception", "executor.shutdown.timeout.ms", "memory.management.*",
            "poll.dispatch.interval.ms", "queue.provider.type", "snapshot.locking.mode.custom.name",
            "snapshot.mode.custom.name", "snapshot.query.mode.custom.name", "topic.cache.size")
        .Harmless("values of properties are not logged", "custom.sanitize.pattern")
        .Harmless("errors are always logged", "errors.log.enable")
        .Harmless("values of rows are not logged", "errors.log.include.messages")
        .Harmless("errors.max.retries limits the retries", "errors.retry.timeout")
        .Harmless("Debezium itself reads topic.heartbeat.prefix", "heartbeat.topics.prefix")
        .Harmless("it is for Debezium's own tests", "internal.*")
        .Harmless("readers share every table", "legacy.snapshot.max.threads", "snapshot.tables.order.by.row.count")
        .Harmless("any address is allowed", "notification.http.allow.private.networks")
        .Harmless("no lineage is sent", "openlineage.*")
        .Harmless("the stream is not fetched by queries", "query.fetch.size")
        .Harmless("the signal topic is read with the connector's own settings", "signal.consumer.*")
        .Harmless("nothing is written to the signal table", "signal.emit.failure.backoff.ms",
            "signal.emit.failure.max.retries")
        .Harmless("the signal topic is in the cluster of bootstrap.servers", "signal.kafka.bootstrap.servers")
        .Harmless("the signal topic's offset is stored with the position", "signal.kafka.groupId")
        .Harmless("signals are processed as they arrive", "signal.kafka.poll.timeout.ms")
        .Harmless("tables are read in ranges of the same size", "snapshot.max.threads.multiplier")
        .Harmless("metrics are always enabled", "statistics.metrics.enabled")
        .Harmless(Exact, "streaming.delay.ms", "transaction.boundary")
        .Harmless("system tables are never captured", "table.ignore.builtin");
}
