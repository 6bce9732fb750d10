using Millrace.Base.Config;
using Millrace.Client;
using Millrace.Connect.Config;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Converters;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Connect.Sinks;

/// <summary>The properties that all sinks share, with Kafka Connect's names.</summary>
public static class SinkProperties
{
    /// <summary>A sink's consumer group is this and its name, unless <see cref="GroupId"/> is set.</summary>
    internal const string GroupPrefix = "connect-";

    public const string Consumer = "consumer.override.";

    public static readonly SettingList All = new();

    public static readonly StringSetting Name = new(All, "name", null,
        "Name of the connector; its offsets are stored under it")
    { Required = true };
    public static readonly StringSetting ConnectorClass = new(All, "connector.class", null,
        "Kind of connector")
    { Required = true };
    public static readonly IntSetting TasksMax = new(All, "tasks.max", 1,
        "Tasks that share the partitions", Between(1, 256));
    public static readonly ListSetting Topics = new(All, "topics", "", "Topics to read");
    public static readonly StringSetting TopicsRegex = new(All, "topics.regex", "",
        "Regular expression for the topics to read, instead of topics");
    public static readonly ListSetting Transforms = new(All, "transforms", "",
        "Names of transforms, in their order; see transforms.NAME.type");
    public static readonly ListSetting Predicates = new(All, "predicates", "",
        "Names of predicates for transforms; see predicates.NAME.type");
    public static readonly IntSetting BatchSize = new(All, "batch.size", 10_000,
        "Most records in one write; a write never waits for more", AtLeast(1))
    { Aliases = [Consumer + "max.poll.records"] };
    public static readonly StringSetting Placeholder = new(All, "unavailable.value.placeholder",
        ChangeReader.DefaultPlaceholder,
        "The source's placeholder for unchanged TOASTed values; hex: introduces bytes");
    public static readonly StringSetting Transactions = new(All, "transactions.topic", "",
        "The source's transaction topic, PREFIX.transaction. With it, a PostgreSQL, MySQL or MongoDB target gets "
        + "whole source transactions in commit order");
    public static readonly ListSetting AllowedLosses = new(All, Losses.Property, "",
        "Changes that a value may undergo to fit the target's type; any other change refuses the record", Losses.Rule);
    public static readonly StringSetting FlattenedDeletes = new(All, "flattened.deletes", "default",
        "Whether a flattened row with __deleted=true removes its row from a keyed target; default: as the sink's "
        + "page says", Among("default", "delete", "keep"));
    public static readonly IntSetting VersionEpoch = new(All, "version.epoch", 0,
        "For targets that compare versions or key rows by offsets: raise it when a task asks for that, after a topic "
        + "was created again or given more partitions", Between(0, short.MaxValue));
    public static readonly StringSetting RestoreRepair = new(All, "restore.repair", "own",
        "After a restore, the sink writes the topic's rows that differ. It removes the rows that the topic lacks from "
        + "a table that was empty before the sink (own), from any (all), or never (write). none only compares, and is "
        + "the default for a sink from 0.3.0 and with compatibility=0.3", Among("own", "all", "write", "none"));
    public static readonly IntSetting RestoreAccepted = new(All, "restore.accepted", 0,
        "The number that the finding target_ahead names: accepts the target as that restore has left it", AtLeast(0));

    // Converters
    public static readonly StringSetting KeyConverter = new(All, "key.converter", ConverterPlugins.Json,
        "Converter for record keys");
    public static readonly StringSetting ValueConverter = new(All, "value.converter", ConverterPlugins.Json,
        "Converter for record values");
    public static readonly StringSetting HeaderConverter = new(All, "header.converter", ConverterPlugins.SimpleHeader,
        "Converter for headers");
    public static readonly BoolSetting KeyHasSchema = new(All, "key.converter.schemas.enable", true,
        "Whether each JSON key has its schema");
    public static readonly BoolSetting KeyReplacesNull = new(All, "key.converter.replace.null.with.default", false,
        "Whether null in a JSON key becomes the field's default");
    public static readonly BoolSetting ValueHasSchema = new(All, "value.converter.schemas.enable", true,
        "Whether each JSON value has its schema");
    public static readonly BoolSetting ValueReplacesNull = new(All, "value.converter.replace.null.with.default", false,
        "Whether null in a JSON value becomes the field's default");

    // Errors
    public static readonly StringSetting Tolerance = new(All, "errors.tolerance", "none",
        "none: a record that cannot be written stops the task; all: it becomes a dead letter", Among("none", "all"));
    public static readonly StringSetting DeadLetters = new(All, "errors.deadletterqueue.topic.name", "",
        "Topic for dead letters; without it they are only logged and counted");
    public static readonly ShortSetting DeadLetterReplicationFactor = new(All,
        "errors.deadletterqueue.topic.replication.factor", -1,
        "Replicas of a new dead-letter topic; -1: the broker's default", BetweenOr(-1, 1, short.MaxValue));
    public static readonly BoolSetting DeadLetterHeaders = new(All, "errors.deadletterqueue.context.headers.enable",
        true, "Dead letters always have the __connect.errors headers, because a replay needs them");
    public static readonly LongSetting RetryTimeout = new(All, "errors.retry.timeout", -1,
        "Milliseconds of transient failures after which the task fails; -1 or 0 for no limit", AtLeast(-1));
    public static readonly IntSetting MaxRetries = new(All, "errors.max.retries", -1,
        "Retries of a transient failure; -1 for no limit", AtLeast(-1));
    public static readonly IntSetting RetryDelayInitialMs = new(All, "errors.retry.delay.initial.ms", 100,
        "Initial retry backoff", AtLeast(1));
    public static readonly IntSetting RetryDelayMaxMs = new(All, "errors.retry.delay.max.ms", 10_000,
        "Maximum retry backoff", AtLeast(1));

    // The consumer group
    public static readonly StringSetting GroupId = new(All, "consumer.override.group.id", "",
        "Consumer group of the tasks; connect-NAME if empty");
    public static readonly StringSetting Reset = new(All, "consumer.override.auto.offset.reset", "earliest",
        "Where a partition without an offset starts. If it is set, a task also continues after records that were "
        + "deleted before it read them", Among("earliest", "latest"));
    public static readonly StringSetting IsolationLevel = new(All, "consumer.override.isolation.level",
        "read_committed", "Whether records of open and aborted transactions are written",
        Among("read_committed", "read_uncommitted"));
    public static readonly IntSetting SessionTimeoutMs = new(All, "consumer.override.session.timeout.ms", 10_000,
        "Silence after which other tasks take a task's partitions", AtLeast(100));
    public static readonly IntSetting HeartbeatIntervalMs = new(All, "consumer.override.heartbeat.interval.ms", 1000,
        "Pause between heartbeats; at most a third of the session timeout is used", AtLeast(10));
    public static readonly IntSetting MaxPollIntervalMs = new(All, "consumer.override.max.poll.interval.ms", 60_000,
        "How long a rebalance waits for a task that is writing", Between(100, 86_400_000));

    /// <summary>The properties with which a sink reaches the cluster that it reads.</summary>
    internal static IReadOnlyList<ConfigDefinition> Client { get; } =
    [
        new("bootstrap.servers", ConfigType.String, "", "Kafka cluster to read from; the worker's if empty"),
        .. ClientProperties.All,
    ];

    /// <summary>The cluster that the runtime reads, where a sink may use bootstrap.servers itself.</summary>
    internal static StringSetting ReadServers { get; } =
        KafkaProperties.BootstrapServers with { Name = Consumer + "bootstrap.servers" };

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

    /// <summary>The consumer group of a sink, by its properties as they were given or validated.</summary>
    public static string GroupOf(string connector, IReadOnlyDictionary<string, string>? properties) =>
        properties?.GetValueOrDefault(GroupId)?.Trim() is { Length: > 0 } own ? own : GroupPrefix + connector;
}
