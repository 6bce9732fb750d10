using System.Diagnostics;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Status;
using static Millrace.Pipelines.Control.PipelineProperties;

namespace Millrace.Pipelines.Control;

/// <summary>Compares a pipeline's target with its source, while both may change. Single use.</summary>
internal sealed class PipelineVerification(IConnectors connectors, PipelineStatus pipeline) : IPipelineFlow
{
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(60);

    private readonly List<string> _report = [];
    private long _lastRunningAt = Stopwatch.GetTimestamp();
    private bool _isStalled;

    public async Task<PipelineVerdict> RunAsync(bool repairs, CancellationToken cancellation)
    {
        var source = await connectors.ConfigAsync(pipeline.Capture, cancellation);
        var sink = await connectors.ConfigAsync(pipeline.Name, cancellation);
        await CatchUpAsync(cancellation);
        var sums = !HasCatalogs(sink.Given) ? new Comparison(0, [], IsComplete: false)
            : await RelationalCopierOf(connectors.Plugins, sink)
                .CompareAsync(PairOf(connectors.Plugins, source, sink), this, repairs, cancellation);
        _report.AddRange(sums.Report);
        var differences = sums.Differences + (sums.IsComplete ? 0 : await CompareRowsAsync(repairs, cancellation));
        return new PipelineVerdict(differences == 0 && !_isStalled, _report);
    }

    /// <param name="reads">How many tables the source has read beside its stream.</param>
    /// <exception cref="TimeoutException">The pipeline stands still, so a difference means nothing.</exception>
    public async Task<Comparison> CompareCascadedAsync(long reads, bool repairs, CancellationToken cancellation)
    {
        var source = await connectors.ConfigAsync(pipeline.Capture, cancellation);
        var sink = await connectors.ConfigAsync(pipeline.Name, cancellation);
        var result = await RelationalCopierOf(connectors.Plugins, sink)
            .CompareCascadedAsync(PairOf(connectors.Plugins, source, sink), this, reads, repairs, cancellation);
        return _isStalled ? throw new TimeoutException(_report[0]) : result;
    }

    public async Task<bool> CatchUpAsync(CancellationToken cancellation)
    {
        if (_isStalled)
            return false;
        var position = new PipelinePosition(connectors, pipeline.Name, pipeline.Capture) { GivesUp = IsStopped };
        try
        {
            await position.AwaitTopicsAsync(cancellation);
            if (await position.AwaitTargetAsync(cancellation))
                return true;
            var now = new PipelineStates(connectors).Of(pipeline.Name);
            throw new TimeoutException($"the pipeline's state is {now.State}. {now.Problem}".TrimEnd());
        }
        catch (TimeoutException stalled)
        {
            _report.Add("the target lags, so a difference may be a change on its way: "
                + stalled.Message.ReplaceLineEndings(" "));
            _isStalled = true;
            return false;
        }
    }

    public Task CopyAgainAsync(string table, string? filter) =>
        SnapshotAsync(connectors, pipeline.Capture, [$"(?-i){Regex.Escape(table)}"], filter);

    /// <summary>Has a source read the tables that expressions name, while it follows their changes.</summary>
    internal static async Task SnapshotAsync(
        IConnectors connectors, string capture, IEnumerable<string> tables, string? filter = null)
    {
        var data = new JsonObject { ["data-collections"] = new JsonArray([.. tables.Select(it => (JsonNode)it)]) };
        if (filter is not null)
            data["additional-conditions"] =
                new JsonArray(new JsonObject { ["data-collection"] = ".*", ["filter"] = filter });
        var signal = new JsonObject { ["type"] = "execute-snapshot", ["data"] = data };
        PipelineException.ThrowIf(await connectors.SendAsync(capture, signal.ToJsonString()));
    }

    /// <summary>Reads each row back through the sink, which knows neither ranges nor the source's conditions.</summary>
    private async Task<long> CompareRowsAsync(bool repairs, CancellationToken cancellation)
    {
        var differences = await connectors.VerifyAsync(pipeline.Name, [pipeline.Capture], Add, cancellation);
        if (differences == 0 || !repairs || _isStalled)
            return differences;
        Add("repair: all rows are copied again. A row that only the target has must be deleted there");
        await SnapshotAsync(connectors, pipeline.Capture, [".*"]);
        await CatchUpAsync(cancellation);
        return await connectors.VerifyAsync(pipeline.Name, [pipeline.Capture], Add, cancellation);

        void Add(string line)
        {
            lock (_report)
                _report.Add(line);
        }
    }

    /// <summary>It looks at the connectors, because they keep running when a pipeline has failed a check.</summary>
    private bool IsStopped()
    {
        var states = connectors.States.Where(it => it.Name == pipeline.Name || it.Name == pipeline.Capture)
            .Select(it => it.State).ToList();
        if (states is ["RUNNING", "RUNNING"])
            _lastRunningAt = Stopwatch.GetTimestamp();
        return states.Exists(state => state is "PAUSED" or "FAILED")
            || Stopwatch.GetElapsedTime(_lastRunningAt) > RetryTimeout;
    }
}
