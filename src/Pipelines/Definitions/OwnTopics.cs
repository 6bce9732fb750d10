using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Owning;
using Millrace.Connect.Sources;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Definitions;

/// <summary>
/// The topics that a stream writes itself, as one more reader of its capture's journal. They have the stream's name,
/// tables, masks and format. The events inside name the capture as their source. Immutable and pure.
/// </summary>
/// <param name="CapturePrefix">The capture's topic.prefix, with which the journal names each topic.</param>
internal sealed record OwnTopics(string Stream, string CapturePrefix, PipelineDefinition Definition)
{
    public string Events => Definition.Events ?? TopicOptions.Json;

    public string Migrations => $"{Stream}.migrations";

    /// <summary>The topics' form, as the properties of a capture have it.</summary>
    public Dictionary<string, string> Form => new()
    {
        [TopicOptions.EventsProperty] = Events,
        [TopicOptions.PartitionsProperty] = $"{Definition.Partitions ?? 1}",
    };

    /// <summary>The properties in which a capture that would write these topics differs from the stream's.</summary>
    public Dictionary<string, string> OfWriter => new(Form)
    {
        [CaptureProperties.Name] = Stream,
        [CaptureProperties.TopicPrefix] = Stream,
        [JournalProperties.WritesTopics.Name] = "true",
        [KafkaProperties.OffsetStorageTopic] = ConnectorParts.CheckpointsOf(Stream),
    };

    /// <param name="sink">Null for a connector that does not exist.</param>
    public static bool AreOf(IReadOnlyDictionary<string, string>? sink) =>
        sink?.GetValueOrDefault(PipelineSettings.TopicsProperty) == TopicOptions.Own;

    /// <summary>The capture of a stream with its own topics; null for any other connector.</summary>
    public static string? CaptureOf(IReadOnlyDictionary<string, string>? sink) =>
        AreOf(sink) ? sink?.GetValueOrDefault(PipelineSettings.CaptureProperty) : null;

    /// <summary>Returns null unless the sink is that of a stream with its own topics.</summary>
    public static OwnTopics? Of(
        string name, IReadOnlyDictionary<string, string> sink, IReadOnlyDictionary<string, string> capture) =>
        !AreOf(sink) ? null : new(name, capture.GetValueOrDefault(CaptureProperties.TopicPrefix, name),
            PipelineDefinition.Parse(sink[PipelineDefinition.Property]));

    /// <summary>Whether the rows stay as they are when their readers can follow a migration by its record.</summary>
    public bool LeavesRows(Compatibility defaults) => defaults.AnnouncesNewColumns && Definition.ResendRows != true;

    /// <summary>Returns the stream's topic in the place of one that the journal names.</summary>
    public string Rename(string topic)
    {
        var hasPrefix = topic == CapturePrefix || topic.StartsWith($"{CapturePrefix}.", StringComparison.Ordinal);
        var own = hasPrefix ? Stream + topic[CapturePrefix.Length..] : $"{Stream}.{topic}";
        return own[..Math.Min(own.Length, TopicNaming.MaxLength)];
    }

    /// <summary>The configuration of a capture that would write these topics, with the rights of the stream's owner
    /// and the stream's defaults. It does not reach the journal.</summary>
    /// <param name="capture">As the stream sees it.</param>
    public ConnectorConfig WriterOf(ConnectorConfig capture, ConnectorConfig sink) =>
        capture.AsOwnerOf(sink, new Dictionary<string, string>(OfWriter)
        {
            [Compatibility.Setting] = sink.Given.GetValueOrDefault(Compatibility.Setting, ""),
        });
}
