using Millrace.Connect.Runtime;
using Millrace.Protocol;
using static Millrace.Connect.Pipelines.PipelineProperties;

namespace Millrace.Connect.Pipelines;

/// <summary>
/// Ends the initial copy of the pipelines whose sinks this node owns: once the target has every row, it creates the
/// indexes and foreign keys. The stage is in the sink's properties, so a restart or another node continues it. Each
/// change of the stage restarts the sink, and that start begins the next stage.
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
        if (!sink.Properties.ContainsKey(Stage) || sink.Properties.ContainsKey(Refused))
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
        var name = sink.Name;

        // In a cluster, the other parts of this node learn of the start a moment later.
        do
            await Task.Delay(Interval, ended.Token);
        while (_connectors.Properties(name)?.GetValueOrDefault(Stage) != sink.Properties[Stage]);
        for (var failures = 0; ; failures++)
        {
            try
            {
                await (sink.Properties[Stage] == Copying ? AwaitRowsAsync(name, sink.Properties, ended.Token)
                    : IndexAsync(name, ended.Token));
                return;
            }
            catch (Exception e) when (!ended.IsCancellationRequested) // Each driver has its own exceptions.
            {
                _host.Log($"pipeline {name.As("pipeline")} cannot finish its initial copy yet: "
                    + $"{e.Message.As("reason")}");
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
        var position = new PipelinePosition(_connectors, name, sink[Capture]);
        await position.AwaitSnapshotsAsync(cancellation);
        await position.AwaitTargetAsync(cancellation);
        await (sink.GetValueOrDefault(Statements) is null or "[]" ? FinishAsync(name)
            : PatchAsync(name, new() { [Stage] = Indexing }));
    }

    private async Task IndexAsync(string name, CancellationToken cancellation)
    {
        var sink = await _connectors.ConfigAsync(name, cancellation);
        try
        {
            await CopierOf(_connectors.Plugins, sink).FinishAsync(sink, StatementsOf(sink), cancellation);
        }
        catch (ConnectorException refused) when (!cancellation.IsCancellationRequested)
        {
            var problem = refused.Message.Replace("${", "$ {", StringComparison.Ordinal);
            _host.Log(Notice.Error($"pipeline {name.As("pipeline")} failed: {problem.As("problem")}"));
            await PatchAsync(name, new() { [Refused] = problem });
            return;
        }
        await FinishAsync(name);
    }

    private async Task FinishAsync(string name)
    {
        await PatchAsync(
            name, new() { [Stage] = null, [Rows] = null, [PipelineTables.Property] = null, [Statements] = null });
        _host.Log(Notice.Info($"pipeline {name.As("pipeline")} has finished its initial copy"));
    }

    private async Task PatchAsync(string name, Dictionary<string, string?> changes) =>
        PipelineException.ThrowIf(await _connectors.PatchAsync(name, changes, []));
}
