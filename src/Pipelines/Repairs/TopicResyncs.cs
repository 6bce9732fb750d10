using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Repairs;

/// <summary>Shows plain sinks which of their topics a user has resynced.</summary>
internal static class TopicResyncs
{
    /// <inheritdoc cref="ConnectorContext.Resyncs"/>
    public static Dictionary<string, long> Of(IConnectors connectors)
    {
        var (states, latest) = (connectors.States, new Dictionary<string, long>());
        foreach (var pipeline in states)
        {
            var sink = connectors.Properties(pipeline.Name);
            if (sink?.GetValueOrDefault(PipelineSettings.CaptureProperty) is not { } capture
                || connectors.Properties(capture) is not { } properties
                || RepairRequest.AllOf(properties).FindAll(it => it.IsResync) is not [_, ..] requests)
                continue;
            var run = OwnTopics.AreOf(sink) ? RunReport.Of(pipeline)
                : states.Where(it => it.Name == capture && it.Reached is not null)
                    .Select(it => CaptureReport.Of(it).Topics).FirstOrDefault();
            if (run is not { Phase: RunPhase.Following })
                continue;
            foreach (var topic in pipeline.Topics)
            {
                if (requests.FindLast(it => it.Id <= run.RepairId && it.Tables?.Contains(topic.Table) != false)
                    is { } last)
                    latest[topic.Topic] = last.Id;
            }
        }
        return latest;
    }
}
