using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Status;
using Millrace.Streams.Planning;
using Millrace.Web.Sources;

namespace Millrace.Web.Sql;

/// <summary>Tells SQL which source connector or stream writes a topic. No I/O.</summary>
internal sealed class TopicWriters(IConnectors connectors)
{
    /// <summary>Of connectors that share a prefix, one counts only if they all encode values alike.</summary>
    public TopicSource? SourceOf(string topic)
    {
        var sources = connectors.States
            .Where(it => it.Type == ConnectorType.Source || OwnTopics.AreOf(connectors.Properties(it.Name))).ToList();
        if (sources.Find(report => Writes(report, topic)) is { } writer)
            return Describe(writer) with { ListsTopic = true };
        var candidates = sources.Select(Describe).Where(HasPrefix).OrderByDescending(source => source.IsRunning);
        return candidates.DistinctBy(source => source.Modes).ToList() is [var only] ? only : null;

        bool HasPrefix(TopicSource source) => new NearbySource(source.Name, source.Properties).Writes(topic);
    }

    public TopicSource? ConnectorOf(string name) =>
        connectors.States.Where(report => report.Name == name).Select(Describe).FirstOrDefault();

    /// <summary>A stream's reports lack its topics for a moment after a start or a pause, so its name decides.
    /// </summary>
    private static bool Writes(ConnectorReport writer, string topic) => writer.Type == ConnectorType.Source
        ? writer.ActiveTopics.Contains(topic) : topic.StartsWith($"{writer.Name}.", StringComparison.Ordinal);

    private TopicSource Describe(ConnectorReport report)
    {
        var properties = PropertiesOf(report.Name);
        var described = new TopicSource(report.Name, properties, report.State)
        {
            LagSeconds = report.LagSeconds ?? 0,
            Snapshot = report.Snapshot,
            LacksPosition = report.Reached is null,
            FindingOf = topic => SqlCaptures.FindingOf(report, topic),
        };
        return OwnTopics.CaptureOf(properties) is { } capture ? OfStream(described, report, capture) : described;
    }

    /// <summary>A stream's events are its capture's in another form, and they also end when that stops.</summary>
    private TopicSource OfStream(TopicSource stream, ConnectorReport report, string capture)
    {
        var ofCapture = PropertiesOf(capture);
        var changes = OwnTopics.Of(stream.Name, stream.Properties, ofCapture)?.OfWriter ?? [];
        var run = RunReport.Of(report);
        return stream with
        {
            Properties = ofCapture.With(changes),
            State = stream.IsRunning ? ConnectorOf(capture)?.State ?? "MISSING" : stream.State,
            LagSeconds = run.LagSecondsAt(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()),
            Snapshot = run.HasCopied ? null : "its first copy",
            LacksPosition = false,
        };
    }

    private IReadOnlyDictionary<string, string> PropertiesOf(string connector) =>
        connectors.Properties(connector) ?? new Dictionary<string, string>();
}
