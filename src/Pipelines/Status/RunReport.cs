using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Millrace.Connect;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Core;

namespace Millrace.Pipelines.Status;

internal enum RunPhase
{
    Starting,
    Copying,
    Indexing,
    Following,
    Retrying,
    Failed,
}

/// <summary>
/// What the run of one target says about itself. It travels in its connector's report, and the state topic keeps it
/// for the times when nothing runs. Times are in milliseconds since the Unix epoch, and 0 for never.
/// </summary>
internal sealed record RunReport
{
    /// <summary>Its name among a target's notes.</summary>
    public const string Note = "report";

    /// <summary>Each look at a status unpacks the report, which takes megabytes with thousands of tables.</summary>
    private static readonly ConditionalWeakTable<string, RunReport> Unpacked = [];

    public RunPhase Phase { get; init; }

    public string? Problem { get; init; }

    /// <summary>While it has failed, the record of <see cref="Problem"/>.</summary>
    public Finding? Failure { get; init; }

    /// <summary>What the run has been waiting for, for some seconds.</summary>
    public string? Waiting { get; init; }

    /// <summary>Why the followed tables get no changes during the running copy; null if they do.</summary>
    public string? Standstill { get; init; }

    /// <summary>The target's durable position; null before its first checkpoint.</summary>
    public JournalPosition? Position { get; init; }

    /// <summary>Where an idle target continues after a restart; null if that is <see cref="Position"/>.</summary>
    public JournalPosition? StoredPosition { get; init; }

    /// <summary>The position of a running copy, from which the journal is read again.</summary>
    public JournalPosition? CopyPosition { get; init; }

    /// <summary>The position from which the journal is read again even if that copy is interrupted.</summary>
    public JournalPosition? PassedFrom { get; init; }

    /// <summary>A webhook or a stream may have passed over any change up to this position.</summary>
    public JournalPosition? UnsentUpTo { get; init; }

    /// <summary>When the target was last known to be current; before its first copy, when the run began.</summary>
    public long CurrentAtMs { get; init; }

    /// <summary>The time of the latest sign that changes pass from the source to the target in this session.</summary>
    public long EvidenceAtMs { get; init; }

    /// <summary>When the target last got a change from the journal.</summary>
    public long ChangedAtMs { get; init; }

    public long CopyBeganAtMs { get; init; }

    /// <summary>
    /// When a session last found the target before its reported position, as after a restore or a failover.
    /// </summary>
    public long RewoundAtMs { get; init; }

    public bool HasCopied { get; init; }

    /// <inheritdoc cref="Core.TargetState.RepairId"/>
    public long RepairId { get; init; }

    /// <summary>The id of the mark with which the last commit's session has begun.</summary>
    public Guid? CutoverId { get; init; }

    /// <summary>Whether the target's own state says that it has had a cutover.</summary>
    public bool IsCutoverStored { get; init; }

    /// <summary>Whether that cutover is the opposite pipeline's, for which this one only waits.</summary>
    public bool IsStandby { get; init; }

    /// <summary>The <see cref="RowChoices.Digest"/> of the target's own state.</summary>
    public string? Choices { get; init; }

    public long Written { get; init; }

    public long Retries { get; init; }

    public long VerifiedAtMs { get; init; }

    /// <summary>What comparisons know of the tables, by their full names.</summary>
    public ImmutableDictionary<string, TableCheck> Checks { get; init; } = [];

    /// <summary>The id of the last whole comparison whose verdicts it has taken.</summary>
    public Guid? VerdictId { get; init; }

    /// <summary>For a target that takes late writes: true unless the task that has stored this was stopped.</summary>
    public bool IsRunning { get; init; }

    public IReadOnlyList<PipelineTable> Tables { get; init; } = [];

    /// <summary>In the topics' run, the topics that are not those of their tables' names, by table; null for none.
    /// </summary>
    public IReadOnlyDictionary<string, string>? KeptTopics { get; init; }

    public IReadOnlyList<Finding> Findings { get; init; } = [];

    public IReadOnlyList<PipelineEvent> History { get; init; } = [];

    /// <summary>The report of a pipeline's running task, or else the stored one.</summary>
    public static RunReport Of(ConnectorReport sink) =>
        (sink.Tasks is [{ Detail: { } live }] ? live : sink.Detail) is { } packed ? Unpack(packed) : new();

    /// <summary>False from a sink's start until it has read its stored report.</summary>
    public static bool IsIn(ConnectorReport sink) => sink.Tasks is [{ Detail: not null }] || sink.Detail is not null;

    public static RunReport Unpack(string packed) => Unpacked.GetValue(packed, StoredJson.ReadPacked<RunReport>);

    /// <summary>When the target last got a change or a copy.</summary>
    public long WrittenAtMs() => Math.Max(ChangedAtMs, CopyBeganAtMs);

    public TableCheck CheckOf(string table) => Checks.GetValueOrDefault(table) ?? new();

    /// <summary>The report with the topics that its tables have kept through a rename.</summary>
    /// <param name="topics">The run of the tables' topics; null if it is not known.</param>
    public RunReport RoutedBy(RunReport? topics)
    {
        if ((topics?.KeptTopics ?? KeptTopics) is not { } kept)
            return this;
        var routed = Tables.Select(it => it with { Topic = kept.GetValueOrDefault(it.Name) ?? it.Topic });
        return this with { Tables = [.. routed] };
    }

    /// <summary>Quiet topics store their position only once a minute, but they reach each progress mark.</summary>
    public RunReport Reaching(JournalPosition? reached) => Phase != RunPhase.Following || reached is null ? this
        : this with
        {
            Position = reached,
            StoredPosition = StoredPosition ?? Position,
            CurrentAtMs = Math.Max(CurrentAtMs, reached.CurrentAtMs),
        };

    /// <summary>The report without what each progress mark changes.</summary>
    public RunReport WithoutTimes() => this with
    {
        CurrentAtMs = 0,
        EvidenceAtMs = 0,
        Position = Position is null ? null : Position with { CurrentAtMs = 0 },
        StoredPosition = StoredPosition is null ? null : StoredPosition with { CurrentAtMs = 0 },
    };

    public string Pack()
    {
        var packed = StoredJson.WritePacked(this);
        Unpacked.Add(packed, this);
        return packed;
    }

    /// <summary>A mark comes about once a second, so a shorter time shows no lag.</summary>
    public double LagSecondsAt(long nowMs)
    {
        const long ResolutionMs = 3000;
        var isCurrent = CurrentAtMs == 0 || (Phase == RunPhase.Following && nowMs - CurrentAtMs < ResolutionMs);
        return isCurrent ? 0 : Math.Round(Math.Max(0, nowMs - CurrentAtMs) / 1000.0, 1);
    }
}

/// <summary>What a capture adds to its connector's report.</summary>
/// <param name="ActiveAtMs">When it last read a change, which may be of a transaction that has not ended.</param>
/// <param name="Topics">The run of the tables' topics, without its tables; null if there are no topics.</param>
internal sealed record CaptureReport(bool IsStreaming, long ActiveAtMs, RunReport? Topics)
{
    /// <summary>Whether it reads tables, for its topics' copy or for a snapshot that a signal has requested.</summary>
    public bool IsCopying { get; init; }

    /// <summary>Changes while the topics' copy gets on, also if it only reads a topic.</summary>
    public long CopySteps { get; init; }

    /// <summary>Whether the pause of a stream has stopped the topics' run.</summary>
    public bool AreTopicsPaused { get; init; }

    /// <inheritdoc cref="PipelineStatus.MigrationsTopic"/>
    public string? MigrationsTopic { get; init; }

    /// <summary>The whole report of the topics' run; null until it is loaded, or if no stream is possible.</summary>
    public string? PackedTopics { get; init; }

    public static CaptureReport Of(ConnectorReport source) =>
        source.Detail is { } json ? StoredJson.Read<CaptureReport>(json) : new(IsStreaming: false, 0, null);

    /// <summary>The topics' run as a stream's, without the findings, which the capture reports itself.</summary>
    public RunReport? RunOfStream() =>
        PackedTopics is null ? null : RunReport.Unpack(PackedTopics).Reaching(Topics?.Position) with { Findings = [] };
}
