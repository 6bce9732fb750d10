using System.Text.Json.Nodes;
using Millrace.Client;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Runtime;

namespace Millrace.Pipelines.Control;

/// <summary>Waits until the changes of a pipeline have come a certain way.</summary>
/// <param name="name">The pipeline, and so its sink.</param>
/// <param name="capture">Its source connector.</param>
internal sealed class PipelinePosition(IConnectors connectors, string name, string capture)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    /// <summary>Runs before each pause. If it returns true, the wait returns false.</summary>
    public Func<bool>? GivesUp { get; init; }

    /// <summary>Waits until no snapshot has rows left to read.</summary>
    public async Task<bool> AwaitSnapshotsAsync(CancellationToken cancellation)
    {
        while ((await connectors.OffsetsAsync(capture)).Value is not [{ Offset: { } offset }]
            || !HasReadAllRows(offset))
        {
            if (GivesUp?.Invoke() == true)
                return false;
            await Task.Delay(Interval, cancellation);
        }
        return true;
    }

    /// <summary>Reads the snapshots that a source has stored with its position.</summary>
    public static async Task<SnapshotQueue> QueueOfAsync(IConnectors connectors, string capture)
    {
        var (offsets, refusal) = await connectors.OffsetsAsync(capture);
        PipelineException.ThrowIf(refusal);
        var stored = offsets is [{ Offset: { } offset }] ? offset["incremental_snapshot"] : null;
        return SnapshotQueue.FromJson(stored as JsonObject);
    }

    /// <summary>Waits for the snapshots, and until the topics have all that the database has committed so far.
    /// </summary>
    /// <exception cref="TimeoutException">The source connector makes no progress.</exception>
    public async Task AwaitTopicsAsync(CancellationToken cancellation)
    {
        var probe = new CaptureProbe(connectors, await connectors.ConfigAsync(capture, cancellation));
        if (await probe.AwaitAsync(_ => { }, cancellation) is { } stalled)
            throw new TimeoutException(stalled);
    }

    /// <summary>Waits until the sink has passed the present ends of the tables' topics.</summary>
    public async Task<bool> AwaitTargetAsync(CancellationToken cancellation)
    {
        var source = await connectors.ConfigAsync(capture, cancellation);
        using var topics = new PipelineTopics(source, connectors.BootstrapServers);
        var ends = await topics.EndsAsync(cancellation);
        while (true)
        {
            var written = ((await connectors.OffsetsAsync(name)).Value ?? []).ToDictionary(
                at => new TopicPartition($"{at.Partition["kafka_topic"]}", (int)at.Partition["kafka_partition"]!),
                at => (long)at.Offset!["kafka_offset"]!);
            if (ends.All(end => written.GetValueOrDefault(end.Key) >= end.Value))
                return true;
            if (GivesUp?.Invoke() == true)
                return false;
            await Task.Delay(Interval, cancellation);
        }
    }

    /// <summary>Whether a source's stored position leaves no rows for a snapshot to read.</summary>
    public static bool HasReadAllRows(JsonObject offset) => offset["snapshot_completed"]?.GetValue<bool>() != false
        && offset["resync"] is null
        && SnapshotQueue.FromJson(offset["incremental_snapshot"] as JsonObject).Tables.Count == 0;
}
