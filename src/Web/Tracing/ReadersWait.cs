using Millrace.Base;
using Millrace.Client;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Pipelines;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Status;

namespace Millrace.Web.Tracing;

/// <summary>Waits until a pipeline's readers have all that its source has committed now. Single use.</summary>
/// <param name="chosen">Empty for <see cref="ReaderChoice.Default"/>.</param>
internal sealed class ReadersWait(TraceContext context, string pipeline, IReadOnlyList<ReaderChoice> chosen)
{
    private static readonly ExponentialBackoff Pauses = new(FirstMs: 10, MaxMs: 500);
    private static readonly TimeSpan ReconnectBackoff = TimeSpan.FromSeconds(2);

    private List<ReaderState> _readers = [];

    private string Capture => field ??= new PipelineStates(context.Connectors).Of(pipeline).Capture;

    private string State => Verdict.WorstOf(_readers.Select(it => new Verdict(it.State, it.Reason))).State;

    /// <summary>Returns early if a reader cannot get there without its user.</summary>
    /// <exception cref="PipelineException">The pipeline or a chosen reader does not exist.</exception>
    public async Task<WaitReport> RunAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        ShowCapture(Verdict.Waiting("the source has not returned the end of its log"));
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(timeout);
        try
        {
            // A driver may ignore the cancellation while its database is frozen.
            if (await AwaitCaptureAsync(deadline.Token).WaitAsync(deadline.Token) is { } goal)
                await AwaitReadersAsync(goal, deadline.Token);
        }
        catch (Exception) when (deadline.IsCancellationRequested)
        {
            cancellation.ThrowIfCancellationRequested();
        }
        return new WaitReport(pipeline, State, _readers);
    }

    private void ShowCapture(Verdict verdict) =>
        _readers = [new ReaderState(ReaderState.Capture, Capture, verdict.State, verdict.Reason)];

    /// <summary>Returns a position after all that the source has now; null if the capture has failed.</summary>
    private async Task<JournalPosition?> AwaitCaptureAsync(CancellationToken cancellation)
    {
        var connectors = context.Connectors;
        var beganAtMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        var config = await connectors.ConfigAsync(Capture, cancellation);
        using var journal = new CaptureJournal(config, connectors.BootstrapServers);
        var log = new LogEnd(connectors, Capture);
        LogReading? end = null;
        for (var attempt = 0; IsCapturing(); await Task.Delay(Pauses.Delay(attempt++), cancellation))
        {
            try
            {
                end ??= await log.ReadAsync(cancellation);
                await log.CloseAsync();
                ShowCapture(Verdict.Waiting("it has not reached the end of the source's log"));

                // A changed capture orders its copies without moving in the log. Its next mark comes after them.
                if (await journal.EndAsync(cancellation) is { } at && end.Covers(at.Source)
                    && at.CurrentAtMs >= beganAtMs && await HasDefinitionsAsync(end, config, cancellation))
                    return await journal.EndAsync(cancellation) ?? at;
            }
            catch (Exception) when (!cancellation.IsCancellationRequested) // Each driver has its own exceptions.
            {
                ShowCapture(Verdict.Waiting("the source or the journal cannot be read"));
                await Task.Delay(ReconnectBackoff, cancellation);
            }
        }
        ShowCapture(Verdict.Refused("it has failed; 'millrace pipeline status' has the cause"));
        return null;

        bool IsCapturing() => connectors.States.Any(it => it.Name == Capture && it.State != "FAILED");
    }

    /// <summary>Some captures find migrations and new tables in the catalog, later than the log's changes.</summary>
    private async Task<bool> HasDefinitionsAsync(LogReading end, ConnectorConfig config, CancellationToken cancellation)
    {
        if (end.CatalogStamp == "" || !context.Connectors.Plugins.SourceOf(config).HasDefinitions)
            return true;
        ShowCapture(Verdict.Waiting("it has yet to see the source's latest migration"));
        return await new CaptureWait(context.Connectors, config).AwaitDefinitionsAsync(cancellation);
    }

    private async Task AwaitReadersAsync(JournalPosition goal, CancellationToken cancellation)
    {
        var topics = new TopicGoals(context.Client);
        var isStream = new PipelineStates(context.Connectors).Of(pipeline).IsStream;
        var choices = chosen.Select(it => isStream && it.Kind == ReaderState.Target ? new(ReaderState.Topic) : it)
            .ToList();
        ShowCapture(Verdict.Waiting("the pipeline's tables and readers are not known yet"));
        TraceScope? scope = null;
        for (var attempt = 0; State == ReaderState.Waiting; attempt++)
        {
            await Task.Delay(Pauses.Delay(attempt), cancellation);
            try
            {
                if ((scope ?? await ScopeAsync(cancellation)) is not { } surveyed)
                    continue;
                var found = await new ReaderSurvey(context, surveyed, goal, topics, cancellation)
                    .RunAsync(choices.Count > 0 ? choices : ReaderChoice.Default);
                var missing = choices.Where(choice => !found.Exists(it => choice.Selects(it.Kind, it.Name)));

                // A new table may have come with the positions that the survey has read.
                scope = await ScopeAsync(cancellation);
                if (scope?.Tables.Except(surveyed.Tables).Any() == false)
                    _readers = [.. found, .. missing.Select(Missing)];
            }
            catch (ClusterException e)
            {
                ShowCapture(Verdict.Waiting($"the readers' offsets cannot be read: {e.Code}"));
            }
            if (_readers.Count == 0)
                throw NotFound("reader");
        }
    }

    /// <summary>Returns null while a copy has yet to name the tables' topics.</summary>
    private async Task<TraceScope?> ScopeAsync(CancellationToken cancellation)
    {
        var reports = new PipelineStates(context.Connectors).ReportsOf(pipeline);
        var isNaming = reports.Run is { Tables.Count: 0, HasCopied: false }
            || reports.Run.Tables.Any(it => it is { Topic: null, State: PipelineTable.Waiting });
        if (isNaming && reports.State != PipelineStatus.Failed)
            return null;

        // A target that is behind does not list a new table yet.
        var lists = ReaderLists.Of(reports.SourceProperties, pipeline) is null ? null
            : (await context.Connectors.ConfigForAsync(Capture, pipeline, cancellation)).ReaderSelection;
        var stream = OwnTopics.AreOf(reports.SinkProperties) ? pipeline : null;
        var stored = await TopicsCheckpoint.ReadAsync(context, Capture, stream, cancellation);
        var tables = stored.TablesOf(Capture, stream).Concat(JournalReaders.TablesOf(context.Connectors))
            .Where(it => it.Capture == Capture && it.Stream == stream && (lists is null || lists.Selects(it.Name)))
            .DistinctBy(it => it.Name);
        return new TraceScope(Capture, [.. tables]) { Pipeline = pipeline, LostTopics = stored.Lost };
    }

    /// <summary>A group appears only when its first consumer joins.</summary>
    private ReaderState Missing(ReaderChoice choice) => choice.Kind == ReaderState.Group
        ? new(choice.Kind, choice.Name ?? "*", ReaderState.Waiting, "it has not begun to read the pipeline's topics")
        : throw NotFound($"{choice.Kind} {choice.Name}".TrimEnd());

    private PipelineException NotFound(string reader) =>
        new(new ConnectorRefusal(RefusalKind.NotFound, $"Pipeline {pipeline} has no {reader} that you may see"));
}
