using Millrace.Connect.Config;
using Millrace.Protocol.Config;
using static Millrace.Protocol.Config.ConfigRule;

namespace Millrace.Connect.Cdc.Config;

/// <summary>The properties of snapshots, signals and notifications.</summary>
internal static class SnapshotProperties
{
    public const string ByConfiguration = "configuration_based";
    private const string Prefix = "snapshot.mode.configuration.based.";

    public static IEnumerable<ConfigDefinition> All =>
    [
        new("snapshot.mode", ConfigType.String, "initial", "When to take an initial snapshot", Among(
            "initial", "always", "initial_only", "no_data", "when_needed", "recovery", ByConfiguration, "never",
            "schema_only", "schema_only_recovery")),
        new("snapshot.fetch.size", ConfigType.Int, "10240", "Without effect: rows are streamed", AtLeast(0)),
        new("gap.policy", ConfigType.String, "fail",
            "When changes are missing: fail, take a new snapshot (resync), or fail only if loss is certain (warn)",
            Among("fail", "resync", "warn")),
        new(Prefix + "snapshot.data", ConfigType.Boolean, "false",
            "configuration_based: take a snapshot at every start"),
        new(Prefix + "snapshot.schema", ConfigType.Boolean, "false",
            "Without effect: the tables' columns are always read"),
        new(Prefix + "start.stream", ConfigType.Boolean, "false",
            "configuration_based: stream changes after any snapshot"),
        new(Prefix + "snapshot.on.schema.error", ConfigType.Boolean, "false",
            "Without effect: see gap.policy"),
        new(Prefix + "snapshot.on.data.error", ConfigType.Boolean, "false",
            "configuration_based: take a snapshot at the first start, or when changes were lost"),
        new("snapshot.max.threads", ConfigType.Int, "1",
            "Parallel readers of the initial snapshot, one connection each", Between(1, 64)),
        new("snapshot.include.collection.list", ConfigType.List, "",
            "Tables that the initial snapshot reads; all if empty"),
        new("snapshot.isolation.mode", ConfigType.String, "serializable",
            "Without effect: snapshots are always consistent",
            Among("serializable", "repeatable_read", "read_committed", "read_uncommitted", "snapshot", "exclusive")),
        new("snapshot.delay.ms", ConfigType.Int, "0", "Delay before the initial snapshot", AtLeast(0)),
        new("read.only", ConfigType.Boolean, "true",
            "Without effect: incremental snapshots write nothing to the database"),
        new("incremental.snapshot.chunk.size", ConfigType.Int, "1024", "Rows per chunk of an incremental snapshot",
            Between(1, 1_000_000)),
        new("incremental.snapshot.watermarking.strategy", ConfigType.String, "insert_insert",
            "Without effect: nothing is written", Among("insert_insert", "insert_delete")),
        new("incremental.snapshot.allow.schema.changes", ConfigType.Boolean, "true",
            "Without effect: they are always allowed"),
        new("signal.enabled.channels", ConfigType.List, "source", "Signal channels to read: source, kafka, file"),
        new("signal.data.collection", ConfigType.String, "", "The signal table, as schema.table"),
        new("signal.kafka.topic", ConfigType.String, "",
            "The signal topic; NAME-signal by the connector's prefix if empty"),
        new("signal.file", ConfigType.String, "file-signals.txt", "File of the file channel, with one signal per line"),
        new("signal.poll.interval.ms", ConfigType.Int, "5000",
            "Poll interval of signal.file; other channels are immediate", AtLeast(1)),
        new("notification.enabled.channels", ConfigType.List, "",
            "Channels for snapshot notifications: sink, log, http"),
        new("notification.sink.topic.name", ConfigType.String, "", "Topic of the sink channel"),
        new("notification.http.url", ConfigType.String, "", "URL of the http channel, which receives JSON by POST"),
        new("notification.http.timeout.ms", ConfigType.Int, "5000", "Timeout of a notification request", AtLeast(1)),
        new("notification.http.retries", ConfigType.Int, "2", "Retries of a failed notification request", AtLeast(0)),
    ];

    /// <summary>Returns snapshot.mode, with configuration_based resolved to the equivalent mode.</summary>
    public static string ModeOf(IReadOnlyDictionary<string, string> values)
    {
        if (values["snapshot.mode"] != ByConfiguration)
            return values["snapshot.mode"] switch
            {
                "never" or "schema_only" => "no_data",
                "schema_only_recovery" => "recovery",
                var mode => mode,
            };
        var (reads, streams) = (Is("snapshot.data"), Is("start.stream"));
        if (!reads && !streams)
            throw new ConfigException(Prefix + "start.stream", "false",
                $"leaves nothing to do; set it or {Prefix}snapshot.data to true");
        return !streams ? "initial_only" : reads ? "always" : Is("snapshot.on.data.error") ? "when_needed" : "no_data";

        bool Is(string name) => values[Prefix + name] == "true";
    }
}
