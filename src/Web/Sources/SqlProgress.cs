using Millrace.Connect;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Status;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Queries;
using Millrace.Streams.Sessions;
using Millrace.Web.Findings;
using static Millrace.Pipelines.Status.PipelineStatus;

namespace Millrace.Web.Sources;

/// <summary>The states of SQL's sources, in a pipeline's words, and of its views. No I/O. Single use.</summary>
internal sealed class SqlProgress(IConnectors connectors, SqlEngine engine, Catalog catalog)
{
    private const string Starting = "starting", Waiting = "waiting";

    /// <summary>A mark comes about once a second, so a shorter time shows no lag.</summary>
    private const long ResolutionMs = 3000;

    private readonly Dictionary<string, ObjectProgress> _sources = [];

    public ObjectProgress OfSource(CatalogEntry source)
    {
        if (_sources.TryGetValue(source.Name, out var known))
            return known;
        var position = FedPosition.Of(engine.Sources.CheckpointOf(source));
        var capture = connectors.States.FirstOrDefault(it => it.Name == source.Connector);
        var stop = StopOf(source, capture);
        var state = stop is not null ? (stop.Severity == Severity.Wait ? Retrying : Failed)
            : capture?.State is "PAUSED" or "STOPPED" ? Paused
            : position is null || capture?.State != "RUNNING" ? Starting
            : position.IsCopying ? Copying : Following;
        return _sources[source.Name] = new ObjectProgress(state, LagOf(position), stop);
    }

    public ObjectProgress OfView(CatalogEntry view, QueryStatus status)
    {
        var source = catalog.Entries.GetValueOrDefault(view.Source ?? "") is { Capture: not null } entry
            ? OfSource(entry) : null;
        var isWaiting = status.IsWaiting
            || (status.State == QueryState.Running && source?.State is Failed or Retrying or Paused);
        var stop = status.State != QueryState.Retrying ? null
            : new Finding("view_retrying", status.Message ?? "", Cure: "") { Severity = Severity.Wait };
        var lag = Math.Max(engine.Supervisor.Lags.SecondsOf(view.Id), source?.LagSeconds ?? 0);
        return new ObjectProgress(isWaiting ? Waiting : $"{status.State}".ToLowerInvariant(), Math.Round(lag, 1), stop)
        {
            IsSourceStopped = source?.Stop is not null,
        };
    }

    private static double? LagOf(FedPosition? position)
    {
        if (position is not { At.CurrentAtMs: > 0 and var atMs })
            return null;
        var ageMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - atMs;
        return ageMs < ResolutionMs ? 0 : Math.Round(ageMs / 1000.0, 1);
    }

    private static Finding? StopOf(CatalogEntry source, ConnectorReport? capture)
    {
        if (capture?.State == "RESTARTING")
            return new Finding("source_retrying", capture.Trace ?? "", Cure: "") { Severity = Severity.Wait };
        if (capture is null)
            return new Finding("source_failed", $"its connector {source.Connector} has been deleted",
                "drop the source, and create it again");
        var failure = capture.State == "FAILED" ? capture.Failure ?? ReleasedTexts.FailureOf(capture.Trace ?? "")
            : source.Capture?.Problem is { } problem ? ReleasedTexts.FailureOf(problem) : null;
        if (failure is null)
            return null;
        var resume = "run " + Remedy.Resume(source.Name);
        var hasStatement =
            failure.Commands is not null || failure.Cure.Contains("ALTER SOURCE", StringComparison.Ordinal);
        var remedy = hasStatement ? failure.Remedy : failure.Cure == "" ? resume : failure.Remedy + ". Then " + resume;
        return new Finding(
            "source_failed", SourceOptions.Respell(failure.Problem), SourceOptions.Reword(remedy, source.Name));
    }
}
