using Millrace.Connect.Config;

namespace Millrace.Connect.Cdc.Config;

/// <summary>
/// Debezium and Kafka Connect properties that a working configuration may contain but that have no effect here. They
/// are accepted with any value and logged. A name that ends in a dot is a prefix.
/// </summary>
internal static class IgnoredProperties
{
    private const string Exact = "records and offsets are committed in one Kafka transaction";
    private const string Java = "it is for a Java process";
    private const string Worker = "it is for the workers of Kafka Connect";

    public static readonly IReadOnlyDictionary<string, string> Reasons = new Dictionary<string, string>
    {
        ["config.action.reload"] = Worker,
        ["connection.validation.timeout.ms"] = "connections are retried until they succeed",
        ["connector.plugin.version"] = Worker,
        ["custom.metric.tags"] = "metrics are in Prometheus format, labeled with the connector's name",
        ["custom.retriable.exception"] = Java,
        ["custom.sanitize.pattern"] = "values of properties are not logged",
        ["errors.log.enable"] = "errors are always logged",
        ["errors.log.include.messages"] = "values of rows are not logged",
        ["errors.retry.timeout"] = "errors.max.retries limits the retries",
        ["executor.shutdown.timeout.ms"] = Java,
        ["header.converter.plugin.version"] = Worker,
        ["heartbeat.topics.prefix"] = "Debezium itself reads topic.heartbeat.prefix",
        ["internal."] = "it is for Debezium's own tests",
        ["key.converter.plugin.version"] = Worker,
        ["legacy.snapshot.max.threads"] = "readers share every table",
        ["memory.management."] = Java,
        ["notification.http.allow.private.networks"] = "any address is allowed",
        ["openlineage."] = "no lineage is sent",
        ["poll.dispatch.interval.ms"] = Java,
        ["query.fetch.size"] = "the stream is not fetched by queries",
        ["queue.provider.type"] = Java,
        ["signal.consumer."] = "the signal topic is read with the connector's own settings",
        ["signal.emit.failure.backoff.ms"] = "nothing is written to the signal table",
        ["signal.emit.failure.max.retries"] = "nothing is written to the signal table",
        ["signal.kafka.bootstrap.servers"] = "the signal topic is in the cluster of bootstrap.servers",
        ["signal.kafka.groupId"] = "the signal topic's offset is stored with the position",
        ["signal.kafka.poll.timeout.ms"] = "signals are processed as they arrive",
        ["snapshot.locking.mode.custom.name"] = Java,
        ["snapshot.max.threads.multiplier"] = "tables are read in ranges of the same size",
        ["snapshot.mode.custom.name"] = Java,
        ["snapshot.query.mode.custom.name"] = Java,
        ["snapshot.tables.order.by.row.count"] = "readers share every table",
        ["statistics.metrics.enabled"] = "metrics are always enabled",
        ["streaming.delay.ms"] = Exact,
        ["table.ignore.builtin"] = "system tables are never captured",
        ["task.id"] = Worker,
        ["tasks.max.enforce"] = Worker,
        ["topic.cache.size"] = Java,
        ["transaction.boundary"] = Exact,
        ["value.converter.plugin.version"] = Worker,
    };

    /// <summary>Returns why the property has no effect; null if it is not an ignored property.</summary>
    public static string? ReasonOf(string key) => KafkaProperties.Overridden(key) is not null
        ? "the connector's clients have settings of their own" : Find(Reasons, key);

    public static string? Find(IReadOnlyDictionary<string, string> reasons, string key) =>
        reasons.GetValueOrDefault(key)
        ?? reasons.FirstOrDefault(r => r.Key.EndsWith('.') && key.StartsWith(r.Key, StringComparison.Ordinal)).Value;
}
