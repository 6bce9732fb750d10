using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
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
        foreach (var capture in states.Where(it => it.Reached is not null))
        {
            if (connectors.Properties(capture.Name) is not { } properties
                || RepairRequest.AllOf(properties).FindAll(it => it.IsResync) is not [_, ..] requests)
                continue;
            var finished = CaptureReport.Of(capture).Topics?.RepairId;
            var pipelines = states.Where(it =>
                connectors.Properties(it.Name)?.GetValueOrDefault(PipelineSettings.CaptureProperty) == capture.Name);
            foreach (var topic in pipelines.SelectMany(it => it.Topics))
            {
                if (requests.FindLast(it => it.Id <= finished && it.Tables?.Contains(topic.Table) != false) is { } last)
                    latest[topic.Topic] = last.Id;
            }
        }
        return latest;
    }
}
