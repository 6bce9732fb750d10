using Millrace.Base.Config;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Connect.Config;

/// <summary>The properties of snapshots, signals and notifications.</summary>
internal static class SnapshotProperties
{
    public const string CautiousResync = "resync-unless-restarted";

    public const string ByConfiguration = "configuration_based";

    public static readonly SettingList All = new();

    public static readonly StringSetting Mode = new(All, "snapshot.mode", "initial", "When to take an initial snapshot",
        Among(
            "initial", "always", "initial_only", "no_data", "when_needed", "recovery", ByConfiguration, "never",
            "schema_only", "schema_only_recovery"));
    public static readonly IntSetting FetchSize = new(All, "snapshot.fetch.size", 10_240,
        "Without effect: rows are streamed", AtLeast(0))
    { HasNoEffect = true };
    public static readonly StringSetting GapPolicy = new(All, "gap.policy", "fail",
        "When changes are missing: fail, take a new snapshot (resync), or fail only if loss is certain (warn). "
        + $"With {CautiousResync}, a pipeline's capture resyncs unless its source may have been restored, and a plain "
        + "connector fails",
        Among("fail", "resync", "warn", CautiousResync));
    public static readonly BoolSetting SnapshotData = new(All, "snapshot.mode.configuration.based.snapshot.data", false,
        "configuration_based: take a snapshot at every start");
    public static readonly BoolSetting SnapshotSchema = new(All, "snapshot.mode.configuration.based.snapshot.schema",
        false, "Without effect: the tables' columns are always read")
    { HasNoEffect = true };
    public static readonly BoolSetting StartStream = new(All, "snapshot.mode.configuration.based.start.stream", false,
        "configuration_based: stream changes after any snapshot");
    public static readonly BoolSetting SnapshotOnSchemaError = new(All,
        "snapshot.mode.configuration.based.snapshot.on.schema.error", false, "Without effect: see gap.policy")
    { HasNoEffect = true };
    public static readonly BoolSetting SnapshotOnDataError = new(All,
        "snapshot.mode.configuration.based.snapshot.on.data.error", false,
        "configuration_based: take a snapshot at the first start, or when changes were lost");
    public static readonly IntSetting MaxThreads = new(All, "snapshot.max.threads", 1,
        "Parallel readers of the initial snapshot, one connection each", Between(1, 64));
    public static readonly ListSetting IncludeCollectionList = new(All, "snapshot.include.collection.list", "",
        "Tables that the initial snapshot reads; all if empty");
    public static readonly StringSetting IsolationMode = new(All, "snapshot.isolation.mode", "serializable",
        "Without effect: snapshots are always consistent",
        Among("serializable", "repeatable_read", "read_committed", "read_uncommitted", "snapshot", "exclusive"))
    { HasNoEffect = true };
    public static readonly IntSetting DelayMs = new(All, "snapshot.delay.ms", 0,
        "Delay before the initial snapshot", AtLeast(0));
    public static readonly BoolSetting ReadOnly = new(All, "read.only", true,
        "Without effect: incremental snapshots write nothing to the database")
    { HasNoEffect = true };
    public static readonly IntSetting ChunkSize = new(All, "incremental.snapshot.chunk.size", 1024,
        "Rows per chunk of an incremental snapshot", Between(1, 1_000_000));
    public static readonly StringSetting WatermarkingStrategy = new(All, "incremental.snapshot.watermarking.strategy",
        "insert_insert", "Without effect: nothing is written", Among("insert_insert", "insert_delete"))
    { HasNoEffect = true };
    public static readonly BoolSetting AllowSchemaChanges = new(All, "incremental.snapshot.allow.schema.changes", true,
        "Without effect: they are always allowed")
    { HasNoEffect = true };
    public static readonly ListSetting SignalEnabledChannels = new(All, "signal.enabled.channels", "source",
        "Signal channels to read: source, kafka, file");
    public static readonly StringSetting SignalDataCollection = new(All, "signal.data.collection", "",
        "The signal table, as schema.table");
    public static readonly StringSetting SignalKafkaTopic = new(All, "signal.kafka.topic", "",
        "The signal topic; NAME-signal by the connector's prefix if empty");
    public static readonly PathSetting SignalFile = new(All, "signal.file", "file-signals.txt",
        "File of the file channel, with one signal per line");
    public static readonly IntSetting SignalPollIntervalMs = new(All, "signal.poll.interval.ms", 5000,
        "Poll interval of signal.file; other channels are immediate", AtLeast(1));
    public static readonly ListSetting NotificationEnabledChannels = new(All, "notification.enabled.channels", "",
        "Channels for snapshot notifications: sink, log, http");
    public static readonly StringSetting NotificationSinkTopicName = new(All, "notification.sink.topic.name", "",
        "Topic of the sink channel");
    public static readonly StringSetting NotificationHttpUrl = new(All, "notification.http.url", "",
        "URL of the http channel, which receives JSON by POST");
    public static readonly IntSetting NotificationHttpTimeoutMs = new(All, "notification.http.timeout.ms", 5000,
        "Timeout of a notification request", AtLeast(1));
    public static readonly IntSetting NotificationHttpRetries = new(All, "notification.http.retries", 2,
        "Retries of a failed notification request", AtLeast(0));

    /// <summary>Returns snapshot.mode, with configuration_based resolved to the equivalent mode.</summary>
    public static string ModeOf(IReadOnlyDictionary<string, string> values)
    {
        if (values[Mode] != ByConfiguration)
            return values[Mode] switch
            {
                "never" or "schema_only" => "no_data",
                "schema_only_recovery" => "recovery",
                var mode => mode,
            };
        var (reads, streams) = (Is(SnapshotData), Is(StartStream));
        if (!reads && !streams)
            throw new ConfigException(StartStream, "false",
                $"leaves nothing to do; set it or {SnapshotData} to true");
        return !streams ? "initial_only" : reads ? "always" : Is(SnapshotOnDataError) ? "when_needed" : "no_data";

        bool Is(BoolSetting setting) => values[setting] == "true";
    }

    /// <summary>Whether <see cref="GapPolicy"/> has the tables read again when changes are missing.</summary>
    public static bool ResyncsGaps(ConnectorConfig config) => config[GapPolicy] == "resync"
        || (config[GapPolicy] == CautiousResync && JournalProperties.HasJournal(config.All));
}
