using Millrace.Connect.Config;

namespace Millrace.Connect.Cdc.Config;

/// <summary>
/// Names that configurations in use carry over from other connectors, Connect's workers, Kafka's clients and
/// drivers, and that do no harm here. They are accepted with a warning. <c>a.*</c> stands for every name below a.
/// </summary>
internal static class ForeignProperties
{
    private static readonly string[] Converters = ["key.converter.", "value.converter.", "header.converter."];

    private static readonly string[] OfConverters = Names("""
        schema.registry.* basic.auth.* bearer.auth.* apicurio.* auto.register.schemas use.latest.version
        latest.compatibility.strict normalize.schemas enhanced.avro.schema.support connect.meta.data
        scrub.invalid.names key.subject.name.strategy value.subject.name.strategy ignore.default.for.nullables
        schemas.cache.config schemas.cache.size schema.content converter.type type enhanced.protobuf.schema.support
        max.schemas.per.subject latest.cache.* generalized.sum.type.support allow.optional.map.keys generate.*
        wrapper.for.raw.primitives flatten.* avro.* json.* use.optional.for.nonrequired discard.type.doc.default
        optional.for.nullables wrapper.for.nullables object.additional.properties use.schema.id
        id.compatibility.strict skip.known.types max.retries retries.* http.* ssl.* context.name.strategy
        use.latest.with.metadata propagate.schema.tags schema.format execution.environment rule.* validation.rules.*
        use.schema.guid key.schema.id.* value.schema.id.* schema.reflection proxy.*
        """);

    private static readonly (string Reason, string[] Names)[] Groups =
    [
        ("it is for a Debezium feature that is not needed here", Names("""
            connection.factory.class database.connection.factory.class database.connection.timeout.ms
            database.on.connect.statements snapshot.custom.class snapshot.scan.all.columns.force
            signal.processor.semaphore.wait.ms signal.synchronous.batch.size signal.kafka.group.id slot.drop_on_stop
            slot.seek.to.known.offset rows.fetch.size topic.key.* topic.heartbeat.interval.ms
            log.position.check.enable
            """)),
        ("it is for sink connectors or the JDBC connector", Names("""
            topics topics.regex errors.deadletterqueue.* connection.url connection.user connection.username
            connection.password connection.provider connection.attempts connection.backoff.ms connection.pool.*
            connection.restart.on.errors auto.create auto.evolve insert.mode delete.enabled truncate.enabled pk.mode
            pk.fields primary.key.mode primary.key.fields schema.evolution table.name.format table.naming.strategy
            collection.name.format collection.naming.strategy column.naming.strategy quote.identifiers
            quote.sql.identifiers use.time.zone use.reduction.buffer database.time_zone db.timezone dialect.*
            hibernate.* flush.max.retries flush.retry.delay.ms max.retries sink.database mode incrementing.column.name
            timestamp.column.name validate.non.null numeric.mapping batch.max.rows
            """)),
        ("it is for the workers of Kafka Connect", Names("""
            group.id client.id plugin.path plugin.discovery plugin.version config.providers config.providers.*
            config.storage.* status.storage.* offset.storage offset.storage.* offset.flush.timeout.ms
            offset.commit.policy listeners listeners.https.* admin.listeners rest.* access.control.*
            response.http.headers.config connector.client.config.override.policy exactly.once.source.support
            inter.worker.* metric.reporters metrics.* rebalance.timeout.ms scheduled.rebalance.max.delay.ms
            session.timeout.ms task.class task.shutdown.graceful.timeout.ms topic.tracking.* worker.* confluent.*
            """)),
        ("the connector's clients have settings of their own", Names("""
            producer.* consumer.* admin.* acks retries batch.size buffer.memory linger.ms max.request.size
            max.block.ms enable.idempotence client.dns.lookup client.rack metadata.* metadata.max.idle.ms
            receive.buffer.bytes send.buffer.bytes reconnect.backoff.* socket.connection.setup.timeout.max.ms
            bootstrap.resolve.timeout.ms key.serializer value.serializer interceptor.classes auto.offset.reset
            max.poll.records max.poll.interval.ms ssl.client.auth
            """)),
        ("write key.converter.schemas.enable or value.converter.schemas.enable", ["schemas.enable"]),
        ("write it below key.converter or value.converter", ["schema.registry.*", "basic.auth.*"]),
        ("the chosen converter has no such setting",
            [.. Converters.SelectMany(c => OfConverters.Select(n => c + n))]),
    ];

    /// <summary>The leftovers that are harmless in any source but PostgreSQL, which has its own.</summary>
    public static IReadOnlyList<(string Reason, string[] Names)> OfOtherSources =>
    [
        ("the tables' history is stored with the position", Names("""
            database.history database.history.* schema.history schema.history.* ddl.parser.mode
            """)),
        ("it is for another of Debezium's connectors", Names("""
            plugin.name slot.* publication.* database.server.id database.server.id.offset database.pdb.name
            database.out.server.name database.connection.adapter log.mining.* lob.enabled vitess.* cassandra.*
            hstore.handling.mode interval.handling.mode include.unknown.datatypes status.update.interval.ms
            include.schema.changes include.schema.comments snapshot.locking.mode snapshot.lock.timeout.ms
            """)),
        ("it is for a Java process", ["sourceinfo.struct.maker"]),
    ];

    /// <summary>Why the property has no effect; null if it is not one of these.</summary>
    /// <param name="key">The property.</param>
    /// <param name="own">The source's own groups of leftovers.</param>
    /// <param name="known">The source's properties.</param>
    public static string? ReasonOf(
        string key, IEnumerable<(string Reason, string[] Names)> own, IEnumerable<string> known)
    {
        if (KafkaProperties.Overridden(key) is not null)
            return "the connector's clients have settings of their own";
        if (KafkaProperties.IsNeedless(key))
            return "it is for Kafka's Java client";
        foreach (var (reason, names) in own.Concat(Groups))
        {
            // A wildcard must not swallow a misspelt name that does have an effect, such as offset.storage.topci.
            if (names.Contains(key) || (names.Any(name => IsBelow(key, name)) && !Spelling.IsTypo(key, known)))
                return reason;
        }

        return null;
    }

    private static bool IsBelow(string key, string name) =>
        name.EndsWith('*') && key.AsSpan().StartsWith(name.AsSpan(0, name.Length - 1));

    public static string[] Names(string text) => text.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries);
}
