using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Control;

/// <summary>What joins a capture to its pipelines, apart from the tables' topics.</summary>
public static class PipelineLinks
{
    /// <summary>The topics of a capture's journal, notes and offsets; none for a plain connector.</summary>
    public static IReadOnlyList<string> InternalTopicsOf(NearbySource source) =>
        JournalProperties.HasJournal(source.Properties) && source.TopicPrefix is { } prefix
            ? [source.Properties[JournalProperties.Topic.Name], StateTopic.NameOf(prefix),
                SourceProperties.OffsetsTopicOf(prefix)]
            : [];

    /// <summary>The capture of a pipeline with --no-topics; null for any other connector.</summary>
    public static string? DirectCaptureOf(IConnectors connectors, string connector) =>
        connectors.Properties(connector)?.GetValueOrDefault(PipelineSettings.CaptureProperty) is { } capture
        && connectors.Properties(capture)?.GetValueOrDefault(JournalProperties.WritesTopics.Name) == "false"
            ? capture
            : null;
}
