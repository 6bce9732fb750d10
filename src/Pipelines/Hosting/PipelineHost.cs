using Millrace.Connect.Cdc.Plugins;
using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Repairs;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Hosting;

/// <summary>Runs the pipelines of a server or worker within their connectors.</summary>
public sealed class PipelineHost : IPipelineHost
{
    /// <summary>The worker's connectors. Set it before they start.</summary>
    public IConnectors Connectors
    {
        get => field ?? throw new InvalidOperationException("The connectors have started before they were set.");
        set;
    }

    /// <summary>Receives each statement and repair with which a pipeline has changed its target.</summary>
    public Action<PipelineAction> Audit { get; init; } = _ => { };

    internal CopyPartners CopyPartners { get; } = new();

    public bool IsPipeline(ConnectorConfig config) => new PipelineSettings(config.Given).Capture is not null;

    public IReadOnlyList<ConnectorOffset> OffsetsOf(ConnectorConfig config)
    {
        var reports = new PipelineStates(Connectors).ReportsOf(config.Name);
        var journal = reports.SourceProperties.GetValueOrDefault(JournalProperties.Topic.Name);
        return reports.Run.Position is { Offset: var offset }
            ? [new(new() { ["kafka_partition"] = 0, ["kafka_topic"] = journal }, new() { ["kafka_offset"] = offset })]
            : [];
    }

    public Task ResetAsync(IConnectors owner, string pipeline) => new PipelineControl(owner).ResyncAsync(pipeline, []);

    public Task<ReplayResult> ReplayAsync(
        IConnectors owner, ConnectorConfig config, string? topic, CancellationToken cancellation) =>
        new LetterReplay(Connectors, config, topic).RunAsync(owner, cancellation);

    public IReadOnlyDictionary<string, long> Resyncs() => TopicResyncs.Of(Connectors);

    public IConnector Wrap(IConnector plain, ConnectorConfig config, IConnectorLease? lease, ConnectorOutput output) =>
        IsPipeline(config) ? new PipelineConnector(plain, Connectors, config, output.Log)
        : JournalProperties.HasJournal(config.Given) ? new JournalConnector(plain, this, config, lease, output)
        : plain;

    public async Task RunAsync(CaptureStep action, ConnectorConfig capture, CancellationToken cancellation)
    {
        if (action.Kind == StepKind.ForgetNotes)
        {
            using var notes = new StateTopic(capture, Connectors.BootstrapServers);
            await notes.ForgetAsync(action.Connector, cancellation);
            return;
        }

        var kind = ((CapturePlugin)Connectors.Plugins.Of(capture.Given)).Kind;
        await Task.WhenAll(
            Connectors.Plugins.SourceOf(capture).RemoveAsync(capture, isRehearsal: false, cancellation),
            kind.NewRun(capture, new SourceProgress(), _ => { }).ForgetAsync(cancellation));
    }

    public IConnectorTask CreateTask(ConnectorConfig config, ConnectorOutput output) =>
        OwnTopics.AreOf(config.Given) ? new OwnTopicsTask(this, config, output)
        : TopicOptions.IsStream(config.Given) ? new StreamTask() : new PipelineTask(this, config, output);

    public async Task<long> VerifyAsync(string pipeline, Action<string> report, CancellationToken cancellation)
    {
        var verdict = await new PipelineControl(Connectors).VerifyAsync(pipeline, cancellation);
        foreach (var line in verdict.Report)
            report(line);
        return verdict.Differences + (verdict.IsStalled ? 1 : 0);
    }
}

/// <param name="User">The user as whom the pipeline runs; null for the server.</param>
/// <param name="Action">PipelineDdl or PipelineRepair.</param>
public sealed record PipelineAction(string Connector, string? User, string Action, string Detail);
