using Millrace.Connect;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Targets;
using static Millrace.Pipelines.Status.PipelineStatus;

namespace Millrace.Pipelines.Status;

/// <summary>The reports of one pipeline's connectors, and the status that follows from them. Pure.</summary>
internal sealed class PipelineReports(ConnectorReport source, ConnectorReport sink, long nowMs)
{
    /// <summary>The finding of a comparison in the background.</summary>
    public const string Differs = "target_differs";

    private const long MaxEvidenceAgeMs = 8000;

    public required IReadOnlyDictionary<string, string> SourceProperties { get; init; }

    public required IReadOnlyDictionary<string, string> SinkProperties { get; init; }

    public RunReport Run { get; } = RunReport.Of(sink);

    public CaptureReport Capture { get; } = CaptureReport.Of(source);

    public PipelineStatus Status
    {
        get
        {
            var (state, problem) = Judge();
            problem ??= Tables().Where(it => it.Fix is not null).Select(it => $"{it.Reason}\n  Fix: {it.Fix}")
                .Concat(Run.Findings.Where(it => it.Name == Differs).Select(it => $"{it.Problem}\n  Fix: {it.Cure}"))
                .FirstOrDefault();
            var copied = Run.Tables.Where(table => table.CopiedRows is not null).ToList();
            var (rows, estimate) = (copied.Sum(it => it.CopiedRows), copied.Sum(it => it.EstimatedRows));
            var isCopying = state == Copying || (state != Indexing && !Run.HasCopied);
            return new PipelineStatus(sink.Name, state, UrlOf(PipelineSettings.FromProperty),
                UrlOf(PipelineSettings.ToProperty), source.Name)
            {
                IsHealthy = problem is null && state is not (Retrying or Failed),
                Problem = problem,
                Waiting = (state == Paused && Capture.IsCopying ? PauseWait : null)
                    ?? source.Findings.FirstOrDefault(it => it.Name == "source_wait")?.Problem ?? Run.Waiting
                    ?? (state == Copying && Run.Phase == RunPhase.Following ? TopicsWait : null),
                LagSeconds = Run.LagSecondsAt(nowMs),
                CopiedRows = isCopying ? rows : null,
                EstimatedRows = isCopying ? estimate : null,
                EstimatedEnd = state == Copying ? EndOf(Run.CopyBeganAtMs, nowMs, rows, estimate) : null,
                RetainedWalBytes = source.Source is { Slot.Length: > 0 } slot ? slot.RetainedWalBytes : null,
                VerifiedAt = Run.VerifiedAtMs > 0 ? DateTimeOffset.FromUnixTimeMilliseconds(Run.VerifiedAtMs) : null,
                Snapshot = !Run.HasCopied ? null
                    : copied.Count > 0 ? NameList.Of(copied.ConvertAll(it => it.Name)) : source.Snapshot,
                Tables = [.. Tables()],
                Warnings = [.. source.Findings.Concat(sink.Findings.Where(it => !IsRenewed(it))).Union(Run.Findings)
                    .Where(it => !IsHarmless(it))
                    .Select(finding => $"{finding.Problem}. Fix: {finding.Cure}")],
                History = Run.History,
                HasCopied = Run.HasCopied && Capture.Topics is not { HasCopied: false, CurrentAtMs: > 0 },
            };
        }
    }

    private long RequestedRepair => RepairRequest.AllOf(SourceProperties).LastOrDefault()?.Id ?? 0;

    private string PauseWait => $"connector {source.Name} still reads tables, for another reader or a requested "
        + $"snapshot. 'millrace connector pause {source.Name}' stops that, and the capture of changes too";

    private string TopicsWait => Capture.Topics?.Waiting ?? "the tables' topics get their rows";

    /// <summary>When a copy ends at its average rate so far; null if that is not known.</summary>
    public static DateTimeOffset? EndOf(long beganAtMs, long nowMs, long? rows, long? estimate)
    {
        const double YearMs = 365.0 * TimeSpan.MillisecondsPerDay;
        return rows > 0 && estimate > rows && (nowMs - beganAtMs) * (double)estimate / rows is < YearMs and var totalMs
            ? DateTimeOffset.FromUnixTimeMilliseconds(beganAtMs + (long)totalMs)
            : null;
    }

    private string UrlOf(string property) => SinkProperties.GetValueOrDefault(property, "");

    private (string State, string? Problem) Judge()
    {
        ConnectorReport[] both = [source, sink];
        if (Array.Find(both, it => it.State == "FAILED") is { } failed)
            return (Failed, WithCommand(WithOwnName(failed.Trace)));
        if (Array.Exists(both, it => it.State is "PAUSED" or "STOPPED"))
            return (Paused, null);
        if (Array.Find(both, it => it.State == "RESTARTING") is { } retrying)
            return (Retrying, retrying.Trace);
        if (Capture.Topics is { Phase: RunPhase.Failed or RunPhase.Retrying } topics)
        {
            var problem = $"in the tables' topics: {topics.Problem}";
            return topics.Phase == RunPhase.Failed ? (Failed, WithCommand(problem)) : (Retrying, problem);
        }
        if (Run.Phase == RunPhase.Indexing)
            return (Indexing, null);
        if (IsCopying(Run) || (Capture.Topics is { CurrentAtMs: > 0 } written && IsCopying(written)))
            return (Copying, null);
        var isCaptureReady = Capture is { IsStreaming: true, Topics: null or { Phase: RunPhase.Following } };
        if (Run.Phase != RunPhase.Following || Run.EvidenceAtMs == 0 || !isCaptureReady)
            return (Retrying, Run.Waiting ?? "the pipeline is connecting to its databases");

        // The journal has no mark within a large transaction, which the capture may take long to read.
        var evidenceAtMs = Math.Max(Run.EvidenceAtMs, Run.Waiting is null ? Capture.ActiveAtMs : 0);
        return nowMs - evidenceAtMs < MaxEvidenceAgeMs ? (Following, null) : (Retrying, Run.Waiting
            ?? "no progress mark arrives: the source does not answer, or the journal cannot be written, as on a "
            + "full disk ('millrace doctor' checks the server)");
    }

    /// <summary>The messages that pipelines share with plain connectors do not say how a pipeline continues.</summary>
    private string? WithCommand(string? problem) =>
        problem is null || problem.Contains("'millrace ", StringComparison.Ordinal) ? problem
        : $"{problem}\n  Then run 'millrace pipeline resume {sink.Name}'";

    /// <summary>A shared capture names its first pipeline, but a consent must be for this one's target.</summary>
    private string? WithOwnName(string? problem) => problem?.Replace(
        $"pipeline resync {SourceProperties.GetValueOrDefault(CaptureProperties.TopicPrefix)} --overwrite-target",
        $"pipeline resync {sink.Name} --overwrite-target", StringComparison.Ordinal);

    private bool IsCopying(RunReport run) =>
        !run.HasCopied || run.Phase is RunPhase.Copying or RunPhase.Indexing || run.RepairId < RequestedRepair;

    private IEnumerable<PipelineTable> Tables()
    {
        var lags = sink.Topics.Where(topic => topic.Table is not null).ToLookup(topic => topic.Table);
        var hasTopics = SourceProperties.GetValueOrDefault(JournalProperties.WritesTopics.Name) != "false";
        var unfollowed = source.Findings.Select(UnfollowedTables.TableOf).OfType<PipelineTable>().ToList();
        return Run.Tables.ExceptBy(unfollowed.Select(it => it.Name), it => it.Name).Select(table => table with
        {
            Topic = hasTopics ? table.Topic : null,
            Fix = table.State == PipelineTable.SetAside
                ? table.Fix ?? PipelineTable.Resync(sink.Name, table.Name)
                : null,
            PendingRecords = lags[table.Name].Sum(lag => lag.LagRows),
            LagSeconds = Run.LagSecondsAt(nowMs),
        }).Concat(unfollowed);
    }

    /// <summary>The sink repeats the run's findings a moment later, so it may still have an earlier count.</summary>
    private bool IsRenewed(Finding finding) => !Run.Findings.Contains(finding)
        && Run.Findings.Any(now => now.Name == finding.Name && now.Cure == finding.Cure);

    /// <summary>Every other finding is shown, also one that is added to a connector later.</summary>
    private bool IsHarmless(Finding finding) => finding.Name switch
    {
        "key_changed" when SinkProperties.ContainsKey(PipelineSettings.DropsProperty) => true,
        "key_changed" or "rows_left_behind" => SinkProperties.ContainsKey("migrations.enabled"),
        "no_key" or "deferrable_key" => SinkProperties.ContainsKey("migrations.enabled"),
        "storage_engine" => !Run.HasCopied || Run.Findings.Any(it => it.Name == TableCaveats.Engines),
        "foreign_key_cascade" => SinkProperties.ContainsKey("cascades.enabled"),
        _ => false,
    };
}
