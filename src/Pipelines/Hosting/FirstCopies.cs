using System.Collections.Concurrent;
using Millrace.Connect.Config;
using Millrace.Connect.Copying;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Running;
using Millrace.Pipelines.Sharing;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Hosting;

/// <summary>Knows which first copies of a node are worth a wait, so that two can share a view. Thread-safe.</summary>
internal sealed class FirstCopies
{
    private readonly CopyPairing _pairing = new();

    /// <summary>The runs of the tables' topics on this node, by their captures.</summary>
    private readonly ConcurrentDictionary<string, RunProgress> _topics = [];

    public void AddTopics(string capture, RunProgress run) => _topics[capture] = run;

    public void RemoveTopics(string capture, RunProgress run) => _topics.TryRemove(new(capture, run));

    public ViewSharing OfTarget(ConnectorConfig capture, ICopySource source) =>
        new(_pairing, CopyReader.Target, capture, source,
            () => _topics.TryGetValue(capture.Name, out var topics) && IsBeginning(topics.Summary));

    public ViewSharing OfTopics(ConnectorConfig capture, ICopySource source, IConnectors connectors) =>
        new(_pairing, CopyReader.Topics, capture, source, () => ExpectsTarget(capture, connectors));

    private static bool IsBeginning(RunReport run) =>
        run is { HasCopied: false, CopyPosition: null, Phase: RunPhase.Starting or RunPhase.Copying };

    /// <summary>A new pipeline's sink is stored after its capture.</summary>
    private static bool ExpectsTarget(ConnectorConfig capture, IConnectors connectors)
    {
        var sinks = connectors.States.Where(
            it => connectors.Properties(it.Name)?.GetValueOrDefault(PipelineSettings.CaptureProperty) == capture.Name)
            .ToList();
        return sinks.Count == 0 ? !capture[CaptureProperties.UsedBySql]
            : sinks.Exists(it => it.State is "RUNNING" or "UNASSIGNED" && IsBeginning(RunReport.Of(it)));
    }
}
