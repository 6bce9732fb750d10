using System.Text.Json.Nodes;
using Millrace.Client;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Runtime;
using Millrace.Protocol;
using static Millrace.Connect.Pipelines.PipelineProperties;

namespace Millrace.Connect.Pipelines;

/// <summary>
/// Ends the initial copy of the pipelines whose sinks this node owns: once the target has every row, it creates the
/// indexes and foreign keys. The stage is in the sink's properties, so a restart or another node continues it.
/// </summary>
public sealed class PipelineFinisher : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly IConnectors _connectors;
    private readonly Action<Notice> _log;
    private readonly CancellationTokenSource _stop = new();
    private readonly Dictionary<string, Task> _running = [];
    private readonly Task _watching;

    public PipelineFinisher(IConnectors connectors, Action<Notice> log)
    {
        (_connectors, _log) = (connectors, log);
        _watching = WatchAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(_running.Values).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }

    /// <summary>Whether a source's stored position leaves no rows for a snapshot to read.</summary>
    internal static bool HasReadAllRows(JsonObject offset) => offset["snapshot_completed"]?.GetValue<bool>() != false
        && offset["resync"] is null
        && SnapshotQueue.FromJson(offset["incremental_snapshot"] as JsonObject).Tables.Count == 0;

    private async Task WatchAsync()
    {
        using var timer = new PeriodicTimer(Interval);
        while (await timer.WaitForNextTickAsync(_stop.Token))
        {
            foreach (var sink in _connectors.States)
            {
                if (_running.GetValueOrDefault(sink.Name) is not { IsCompleted: false } && IsDue(sink))
                    _running[sink.Name] = AdvanceAsync(sink.Name, _stop.Token);
            }
        }
    }

    private bool IsDue(ConnectorReport sink) => sink is { Type: ConnectorType.Sink, IsRemote: false, State: "RUNNING" }
        && _connectors.Properties(sink.Name) is { } properties
        && properties.ContainsKey(Stage) && !properties.ContainsKey(Refused);

    private async Task AdvanceAsync(string name, CancellationToken cancellation)
    {
        try
        {
            var sink = await _connectors.ConfigAsync(name, cancellation);
            if (sink.Given[Stage] == Copying && !await AwaitRowsAsync(name, sink.Given[Capture], cancellation))
                return;
            var statements = StatementsOf(sink);
            if (statements.Length > 0 && sink.Given[Stage] == Copying)
                await PatchAsync(name, new() { [Stage] = Indexing });
            try
            {
                await CopierOf(_connectors.Plugins, sink).FinishAsync(sink, statements, cancellation);
            }
            catch (ConnectorException refused)
            {
                var problem = refused.Message.Replace("${", "$ {", StringComparison.Ordinal);
                _log(Notice.Error($"pipeline {name.As("pipeline")} failed: {problem.As("problem")}"));
                await PatchAsync(name, new() { [Refused] = problem });
                return;
            }
            await PatchAsync(
                name, new() { [Stage] = null, [Rows] = null, [PipelineTables.Property] = null, [Statements] = null });
            _log(Notice.Info($"pipeline {name.As("pipeline")} has finished its initial copy"));
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested) // The next attempt follows in a second.
        {
            _log($"pipeline {name.As("pipeline")} cannot finish its initial copy yet: {e.Message.As("reason")}");
        }
    }

    /// <summary>
    /// Waits until the sink has passed the ends that the topics had after the snapshot, so that a busy source cannot
    /// keep the copy from ending. Returns false if the snapshot is not over, or the sink no longer runs here.
    /// </summary>
    private async Task<bool> AwaitRowsAsync(string name, string capture, CancellationToken cancellation)
    {
        if ((await _connectors.OffsetsAsync(capture)).Value is not [{ Offset: { } offset }] || !HasReadAllRows(offset))
            return false;
        var source = await _connectors.ConfigAsync(capture, cancellation);
        using var topics = new PipelineTopics(source, _connectors.BootstrapServers);
        var ends = await topics.EndsAsync(cancellation);
        while (_connectors.States.Any(report => report.Name == name && IsDue(report)))
        {
            var written = ((await _connectors.OffsetsAsync(name)).Value ?? []).ToDictionary(
                at => new TopicPartition($"{at.Partition["kafka_topic"]}", (int)at.Partition["kafka_partition"]!),
                at => (long)at.Offset!["kafka_offset"]!);
            if (ends.All(end => written.GetValueOrDefault(end.Key) >= end.Value))
                return true;
            await Task.Delay(Interval / 4, cancellation);
        }
        return false;
    }

    private async Task PatchAsync(string name, Dictionary<string, string?> changes) =>
        PipelineException.ThrowIf(await _connectors.PatchAsync(name, changes, []));
}
