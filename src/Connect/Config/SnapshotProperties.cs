using static Millrace.Connect.Config.PropertyType;

namespace Millrace.Connect.Config;

/// <summary>The properties of snapshots, signals and notifications.</summary>
internal static class SnapshotProperties
{
    public const string ByConfiguration = "configuration_based";
    private const string Prefix = "snapshot.mode.configuration.based.";

    public static IEnumerable<Property> All =>
    [
        new(Prefix + "snapshot.data", Flag, "false", "configuration_based: read the tables at every start"),
        new(Prefix + "snapshot.schema", Flag, "false", "Without effect: PostgreSQL's stream describes its tables"),
        new(Prefix + "start.stream", Flag, "false", "configuration_based: stream after that"),
        new(Prefix + "snapshot.on.schema.error", Flag, "false", "Without effect, likewise"),
        new(Prefix + "snapshot.on.data.error", Flag, "false",
            "configuration_based: read the tables when it is new, or changes were lost"),
        new("snapshot.max.threads", Int, "1", "Readers of the first snapshot, a connection each")
        {
            Min = 1,
            Max = 64,
        },
        new("snapshot.include.collection.list", RegexList, "", "Tables that the first snapshot reads; all if empty"),
        new("snapshot.locking.mode", Choice, "none", "Without effect: snapshots lock nothing but against DDL")
        {
            Choices = ["none", "shared", "minimal", "minimal_percona", "extended", "exclusive"],
        },
        new("snapshot.isolation.mode", Choice, "serializable", "Without effect: a snapshot is one state")
        {
            Choices =
                ["serializable", "repeatable_read", "read_committed", "read_uncommitted", "snapshot", "exclusive"],
        },
        new("snapshot.delay.ms", Int, "0", "Pause before the first snapshot") { Min = 0 },
        new("read.only", Flag, "true", "Without effect: snapshots beside the stream write nothing to the database"),
        new("incremental.snapshot.chunk.size", Int, "1024", "Rows that are read at a time beside the stream")
        {
            Min = 1,
            Max = 1_000_000,
        },
        new("incremental.snapshot.watermarking.strategy", Choice, "insert_insert", "Without effect: nothing is written")
        {
            Choices = ["insert_insert", "insert_delete"],
        },
        new("incremental.snapshot.allow.schema.changes", Flag, "true", "Without effect: they are always allowed"),
        new("signal.enabled.channels", List, "source", "Where signals are taken from: source, kafka, file"),
        new("signal.data.collection", Text, "", "The signal table, as schema.table"),
        new("signal.kafka.topic", Text, "", "The signal topic; NAME-signal by the connector's prefix if empty"),
        new("signal.file", Text, "file-signals.txt", "The file of the channel file, a signal on each line"),
        new("signal.poll.interval.ms", Int, "5000", "Interval of looks for that file; other signals come at once")
        {
            Min = 1,
        },
        new("notification.enabled.channels", List, "", "Where snapshots tell of their steps: sink, log, http"),
        new("notification.sink.topic.name", Text, "", "The topic of the channel sink"),
        new("notification.http.url", Text, "", "The address of the channel http, which gets JSON by POST"),
        new("notification.http.timeout.ms", Int, "5000", "Longest wait for its answer") { Min = 1 },
        new("notification.http.retries", Int, "2", "Further tries when it does not take one") { Min = 0 },
    ];

    /// <summary>The mode that configuration_based comes to; any other stays.</summary>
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
