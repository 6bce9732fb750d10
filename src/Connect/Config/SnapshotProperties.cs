using static Millrace.Connect.Config.PropertyType;

namespace Millrace.Connect.Config;

/// <summary>The properties of snapshots, signals and notifications.</summary>
internal static class SnapshotProperties
{
    public const string ByConfiguration = "configuration_based";
    private const string Prefix = "snapshot.mode.configuration.based.";

    public static IEnumerable<Property> All =>
    [
        new(Prefix + "snapshot.data", Flag, "false", "configuration_based: take a snapshot at every start"),
        new(Prefix + "snapshot.schema", Flag, "false", "Without effect: PostgreSQL's stream describes its tables"),
        new(Prefix + "start.stream", Flag, "false", "configuration_based: stream changes after any snapshot"),
        new(Prefix + "snapshot.on.schema.error", Flag, "false", "Without effect: there is no schema history"),
        new(Prefix + "snapshot.on.data.error", Flag, "false",
            "configuration_based: take a snapshot at the first start, or when changes were lost"),
        new("snapshot.max.threads", Int, "1", "Parallel readers of the initial snapshot, one connection each")
        {
            Min = 1,
            Max = 64,
        },
        new("snapshot.include.collection.list", RegexList, "", "Tables that the initial snapshot reads; all if empty"),
        new("snapshot.locking.mode", Choice, "none", "Without effect: snapshots take locks only against DDL")
        {
            Choices = ["none", "shared", "minimal", "minimal_percona", "extended", "exclusive"],
        },
        new("snapshot.isolation.mode", Choice, "serializable", "Without effect: snapshots are always consistent")
        {
            Choices =
                ["serializable", "repeatable_read", "read_committed", "read_uncommitted", "snapshot", "exclusive"],
        },
        new("snapshot.delay.ms", Int, "0", "Delay before the initial snapshot") { Min = 0 },
        new("read.only", Flag, "true", "Without effect: incremental snapshots write nothing to the database"),
        new("incremental.snapshot.chunk.size", Int, "1024", "Rows per chunk of an incremental snapshot")
        {
            Min = 1,
            Max = 1_000_000,
        },
        new("incremental.snapshot.watermarking.strategy", Choice, "insert_insert", "Without effect: nothing is written")
        {
            Choices = ["insert_insert", "insert_delete"],
        },
        new("incremental.snapshot.allow.schema.changes", Flag, "true", "Without effect: they are always allowed"),
        new("signal.enabled.channels", List, "source", "Signal channels to read: source, kafka, file"),
        new("signal.data.collection", Text, "", "The signal table, as schema.table"),
        new("signal.kafka.topic", Text, "", "The signal topic; NAME-signal by the connector's prefix if empty"),
        new("signal.file", Text, "file-signals.txt", "File of the file channel, with one signal per line"),
        new("signal.poll.interval.ms", Int, "5000", "Poll interval of signal.file; other channels are immediate")
        {
            Min = 1,
        },
        new("notification.enabled.channels", List, "", "Channels for snapshot notifications: sink, log, http"),
        new("notification.sink.topic.name", Text, "", "Topic of the sink channel"),
        new("notification.http.url", Text, "", "URL of the http channel, which receives JSON by POST"),
        new("notification.http.timeout.ms", Int, "5000", "Timeout of a notification request") { Min = 1 },
        new("notification.http.retries", Int, "2", "Retries of a failed notification request") { Min = 0 },
    ];

    /// <summary>Returns snapshot.mode, with configuration_based resolved to the equivalent mode.</summary>
    public static string ModeOf(IReadOnlyDictionary<string, string> values)
    {
        if (values["snapshot.mode"] != ByConfiguration)
            return values["snapshot.mode"];
        var (reads, streams) = (Is("snapshot.data"), Is("start.stream"));
        if (!reads && !streams)
            throw new ConfigException(Prefix + "start.stream", "false",
                $"leaves nothing to do; set it or {Prefix}snapshot.data to true");
        return !streams ? "initial_only" : reads ? "always" : Is("snapshot.on.data.error") ? "when_needed" : "no_data";

        bool Is(string name) => values[Prefix + name] == "true";
    }
}
