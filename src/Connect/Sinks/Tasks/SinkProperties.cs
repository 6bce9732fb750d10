using Millrace.Client;
using Millrace.Connect.Config;
using Millrace.Protocol.Config;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Converters;
using static Millrace.Protocol.Config.ConfigRule;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>The properties that all sinks share, with Kafka Connect's names.</summary>
internal static class SinkProperties
{
    public const string Consumer = "consumer.override.";
    public const string DeadLetters = "errors.deadletterqueue.topic.name";
    public const string Transactions = "transactions.topic";
    public const string Reset = Consumer + "auto.offset.reset";

    public static IReadOnlyList<ConfigDefinition> All { get; } =
        [.. General(), .. Converters(), .. Errors(), .. Group()];

    /// <summary>The properties with which a sink reaches the cluster that it reads.</summary>
    public static IReadOnlyList<ConfigDefinition> Client { get; } =
    [
        new("bootstrap.servers", ConfigType.String, "", "Kafka cluster to read from; the worker's if empty"),
        .. ClientProperties.All,
    ];

    /// <summary>Kafka Connect's properties without effect, and leftovers that it ignores too.</summary>
    public static OriginalProperties OfConnect { get; } = OriginalProperties.None
        .Harmless("errors are always logged", "errors.log.enable")
        .Harmless("the content of records is never logged", "errors.log.include.messages")
        .Harmless("key.converter.schemas.enable and value.converter.schemas.enable decide", "schemas.enable")
        .Harmless("a converter's settings begin with key.converter. or value.converter.", "avro.converter.*")
        .Harmless("key.converter and value.converter decide",
            "key.serializer", "value.serializer", "key.deserializer", "value.deserializer")
        .Harmless($"a consumer's settings begin with {Consumer}", "consumer.auto.offset.reset", "heartbeat.interval.ms")
        .Harmless("references are resolved at each start", "config.action.reload")
        .Harmless("it is not needed here", "tasks.max.enforce", "task.class", "task.id", "connector.plugin.version",
            "confluent.license", "offsets.storage.topic", "offset.flush.interval.ms")
        .Harmless("no licence is checked", "confluent.topic.*");

    private static IEnumerable<ConfigDefinition> General() =>
    [
        new("name", ConfigType.String, null,
            "Name of the connector; its offsets are stored under it") { Required = true },
        new("connector.class", ConfigType.String, null, "Kind of connector") { Required = true },
        new("tasks.max", ConfigType.Int, "1", "Tasks that share the partitions", Between(1, 256)),
        new("topics", ConfigType.List, "", "Topics to read"),
        new("topics.regex", ConfigType.String, "", "Regular expression for the topics to read, instead of topics"),
        new("transforms", ConfigType.List, "", "Names of transforms, in their order; see transforms.NAME.type"),
        new("predicates", ConfigType.List, "", "Names of predicates for transforms; see predicates.NAME.type"),
        new("batch.size", ConfigType.Int, "10000", "Most records in one write; a write never waits for more",
            AtLeast(1))
        {
            Aliases = [Consumer + "max.poll.records"],
        },
        new("unavailable.value.placeholder", ConfigType.String, ChangeReader.DefaultPlaceholder,
            "The source's placeholder for unchanged TOASTed values; hex: introduces bytes"),
        new(Transactions, ConfigType.String, "", "The source's transaction topic, PREFIX.transaction. With it, a "
            + "PostgreSQL or MySQL target gets whole source transactions in commit order"),
        Losses.Definition,
        new("flattened.deletes", ConfigType.String, "default", "Whether a flattened row with __deleted=true removes "
            + "its row from a keyed target; default: as the sink's page says", Among("default", "delete", "keep")),
        new("version.epoch", ConfigType.Int, "0", "For targets that compare versions or key rows by offsets: raise it "
            + "when a task asks for that, after a topic was created again or given more partitions",
            Between(0, short.MaxValue)),
    ];

    private static IEnumerable<ConfigDefinition> Converters() =>
    [
        new("key.converter", ConfigType.String, ConverterPlugins.Json, "Converter for record keys"),
        new("value.converter", ConfigType.String, ConverterPlugins.Json, "Converter for record values"),
        new("header.converter", ConfigType.String, ConverterPlugins.SimpleHeader, "Converter for headers"),
        .. new[] { "key", "value" }.SelectMany(part => new ConfigDefinition[]
        {
            new($"{part}.converter.schemas.enable", ConfigType.Boolean, "true",
                $"Whether each JSON {part} has its schema"),
            new($"{part}.converter.replace.null.with.default", ConfigType.Boolean, "false",
                $"Whether null in a JSON {part} becomes the field's default"),
        }),
    ];

    private static IEnumerable<ConfigDefinition> Errors() =>
    [
        new("errors.tolerance", ConfigType.String, "none",
            "none: a record that cannot be written stops the task; all: it becomes a dead letter",
                Among("none", "all")),
        new(DeadLetters, ConfigType.String, "", "Topic for dead letters; without it they are only logged and counted"),
        new("errors.deadletterqueue.topic.replication.factor", ConfigType.Short, "-1",
            "Replicas of a new dead-letter topic; -1: the broker's default", BetweenOr(-1, 1, short.MaxValue)),
        new("errors.deadletterqueue.context.headers.enable", ConfigType.Boolean, "true",
            "Dead letters always have the __connect.errors headers, because a replay needs them"),
        new("errors.retry.timeout", ConfigType.Long, "-1",
            "Milliseconds of transient failures after which the task fails; -1 or 0 for no limit", AtLeast(-1)),
        new("errors.max.retries", ConfigType.Int, "-1", "Retries of a transient failure; -1 for no limit", AtLeast(-1)),
        new("errors.retry.delay.initial.ms", ConfigType.Int, "100", "Initial retry backoff", AtLeast(1)),
        new("errors.retry.delay.max.ms", ConfigType.Int, "10000", "Maximum retry backoff", AtLeast(1)),
    ];

    private static IEnumerable<ConfigDefinition> Group() =>
    [
        new(Consumer + "group.id", ConfigType.String, "", "Consumer group of the tasks; connect-NAME if empty"),
        new(Reset, ConfigType.String, "earliest",
            "Where a partition without an offset starts. If it is set, a task also "
            + "continues after records that were deleted before it read them", Among("earliest", "latest")),
        new(Consumer + "isolation.level", ConfigType.String, "read_committed",
            "Whether records of open and aborted transactions are written",
                Among("read_committed", "read_uncommitted")),
        new(Consumer + "session.timeout.ms", ConfigType.Int, "10000",
            "Silence after which other tasks take a task's partitions", AtLeast(100)),
        new(Consumer + "heartbeat.interval.ms", ConfigType.Int, "1000",
            "Pause between heartbeats; at most a third of the session timeout is used", AtLeast(10)),
        new(Consumer + "max.poll.interval.ms", ConfigType.Int, "60000",
            "How long a rebalance waits for a task that is writing", Between(100, 86_400_000)),
    ];
}
