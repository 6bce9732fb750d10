using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Definitions;

namespace Millrace.Pipelines.Hosting;

/// <summary>
/// Finds whether the copies of a capture's reader are paused. All are while the capture is. The tables' topics serve
/// every reader, so their copy is also paused while all of those are.
/// </summary>
/// <param name="reader">For the tables' topics, the capture.</param>
internal sealed class PauseWatch(PipelineHost host, string reader, string capture)
{
    private volatile bool _wasPaused;

    public bool IsPaused()
    {
        var isOfTopics = reader == capture;
        if (isOfTopics && host.Connectors.Properties(capture)?.ContainsKey(CaptureProperties.UsedBySql) == true)
            return false;
        var deciding = host.Connectors.States.Where(it => isOfTopics ? IsServed(it) : it.Name == capture).ToList();

        // A connector that moves to another node has no known state.
        return _wasPaused = deciding.Count > 0
            && deciding.TrueForAll(it => it.State is "PAUSED" or "STOPPED" || (_wasPaused && it.State == "UNASSIGNED"));
    }

    /// <summary>The topics are a stream's target, so they get no changes once it and all other readers are paused.
    /// </summary>
    public bool AreTopicsPaused() => IsPaused() && host.Connectors.States
        .Any(it => IsServed(it) && TopicOptions.IsStreamOfCapture(host.Connectors.Properties(it.Name)));

    private bool IsServed(ConnectorReport sink) =>
        TopicOptions.IsServedBy(capture, host.Connectors.Properties(sink.Name));
}
