using Millrace.Base;
using Millrace.Connect;
using Millrace.Connect.Runtime;
using static Millrace.Pipelines.Control.PipelineProperties;

namespace Millrace.Pipelines.Control;

/// <summary>
/// Ends the initial copy of the pipelines whose sinks this node owns: once the target has every row, it creates the
/// indexes and foreign keys. The stage is in the sink's properties, so a restart or another node continues it. Each
/// change of the stage restarts the sink, and that start begins the next stage.
/// The statements name the tables as they were at the start, so a migration that comes first makes them run early.
/// </summary>
public sealed class PipelineFinisher : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);
    private static readonly ExponentialBackoff Retries = new(1_000, 30_000);

    private readonly IConnectors _connectors;
    private readonly ConnectorHost _host;
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _running = [];

    public PipelineFinisher(IConnectors connectors, ConnectorHost host)
    {
        (_connectors, _host) = (connectors, host);
        host.Starts.Started += Follow;
    }

    public async ValueTask DisposeAsync()
    {
        _host.Starts.Started -= Follow;
        await _stop.CancelAsync();
        Task running;
        lock (_running)
            running = Task.WhenAll(_running);
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }

    private void Follow(object? sender, ConnectorStart sink)
    {
        var hasWork = sink.Properties.ContainsKey(Stage) || CascadeCheck.IsNeeded(sink.Properties);
        if (!hasWork || sink.Properties.ContainsKey(Refused))
            return;
        lock (_running)
        {
            if (_stop.IsCancellationRequested)
                return;
            _running.RemoveAll(task => task.IsCompleted);
            _running.Add(RunAsync(sink));
        }
    }

    private async Task RunAsync(ConnectorStart sink)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(sink.Stopped, _stop.Token);
        var (name, stage) = (sink.Name, sink.Properties.GetValueOrDefault(Stage));

        // In a cluster, the other parts of this node learn of the start a moment later.
        do
            await Task.Delay(Interval, ended.Token);
        while (_connectors.Properties(name)?.GetValueOrDefault(Stage) != stage);
        for (var failures = 0; ; failures++)
        {
            try
            {
                await (stage switch
                {
                    Copying => AwaitRowsAsync(name, sink.Properties, ended.Token),
                    null => WatchCascadesAsync(name, ended.Token),
                    _ => IndexAsync(name, isEarly: false, ended.Token),
                });
                return;
            }
            catch (Exception e) when (!ended.IsCancellationRequested) // Each driver has its own exceptions.
            {
                var step = stage is null ? "check its cascades" : "finish its initial copy";
                _host.Log($"pipeline {name.As("pipeline")} cannot {step.As("step")} yet: {e.Message.As("reason")}");
            }
            await Task.Delay(TimeSpan.FromMilliseconds(Retries.DelayMs(failures)), ended.Token);
        }
    }

    /// <summary>
    /// Waits until the sink has passed the ends that the topics had after the snapshot, so that a busy source cannot
    /// keep the copy from ending.
    /// </summary>
    private async Task AwaitRowsAsync(
        string name, IReadOnlyDictionary<string, string> sink, CancellationToken cancellation)
    {
        var position = new PipelinePosition(_connectors, name, sink[Capture])
        {
            GivesUp = () => AwaitsIndexes(sink)
                && _connectors.States.Any(report => report.Name == name && report.Trace == MigrationWaits),
        };
        if (!await position.AwaitSnapshotsAsync(cancellation) || !await position.AwaitTargetAsync(cancellation))
            await IndexAsync(name, isEarly: true, cancellation);
        else if (HasStatements(sink))
            await PatchAsync(name, new() { [Stage] = Indexing });
        else if (CascadeCheck.IsNeeded(sink)
            && await new CascadeCheck(_connectors, name).RepairAsync(cancellation) is { } problem)
            await FailAsync(name, problem);
        else
            await FinishAsync(name);
    }

    private async Task WatchCascadesAsync(string name, CancellationToken cancellation) =>
        await FailAsync(name, await new CascadeCheck(_connectors, name).WatchAsync(cancellation));

    private async Task IndexAsync(string name, bool isEarly, CancellationToken cancellation)
    {
        var sink = await _connectors.ConfigAsync(name, cancellation);
        try
        {
            if (isEarly)
            {
                var late = await RelationalCopierOf(_connectors.Plugins, sink)
                    .FinishEarlyAsync(sink, StatementsOf(sink), cancellation);
                await PatchAsync(name, new() { [Statements] = Encode(late), [IndexedEarly] = "true" });
                return;
            }
            await CopierOf(_connectors.Plugins, sink).FinishAsync(sink, StatementsOf(sink), cancellation);
            await FinishAsync(name);
        }
        catch (ConnectorException refused) when (!cancellation.IsCancellationRequested)
        {
            await FailAsync(name, refused.Message);
        }
    }

    private Task FailAsync(string name, string problem)
    {
        _host.Log(Notice.Error($"pipeline {name.As("pipeline")} failed: {problem.As("problem")}"));
        return PatchAsync(name, new() { [Refused] = problem.Replace("${", "$ {", StringComparison.Ordinal) });
    }

    private async Task FinishAsync(string name)
    {
        string[] ofCopy = [Stage, Rows, PipelineTables.Property, Statements, IndexedEarly];
        await PatchAsync(name, ofCopy.ToDictionary(property => property, string? (_) => null));
        _host.Log(Notice.Info($"pipeline {name.As("pipeline")} has finished its initial copy"));
    }

    private async Task PatchAsync(string name, Dictionary<string, string?> changes) =>
        PipelineException.ThrowIf(await _connectors.PatchAsync(name, changes, []));
}
