using Millrace.Base;
using Millrace.Connect.Config;

namespace Millrace.Connect.Runtime;

/// <summary>Runs the connectors of pipelines, whose sinks read a journal and no topics.</summary>
public interface IPipelineHost
{
    /// <summary>The metadata of the offsets that only report a pipeline's lag. Their group has no members.</summary>
    const string OffsetMetadata = "millrace-pipeline";

    /// <summary>Whether a connector is a pipeline's sink, which has one task of this host.</summary>
    bool IsPipeline(ConnectorConfig config);

    /// <summary>The position of a pipeline's target in its journal.</summary>
    IReadOnlyList<ConnectorOffset> OffsetsOf(ConnectorConfig config);

    /// <summary>Carries out a reset of a pipeline's offsets as a resync.</summary>
    /// <param name="owner">The connectors of this node, which stores the pipeline.</param>
    Task ResetAsync(IConnectors owner, string pipeline);

    /// <summary>Copies the tables of a pipeline's dead letters again.</summary>
    /// <param name="topic">Selects the letters of one topic; null for all.</param>
    Task<ReplayResult> ReplayAsync(
        IConnectors owner, ConnectorConfig config, string? topic, CancellationToken cancellation);

    /// <inheritdoc cref="ConnectorContext.Resyncs"/>
    IReadOnlyDictionary<string, long> Resyncs();

    /// <summary>Returns what runs in the place of a plugin's connector, and owns that; it may be the same.</summary>
    IConnector Wrap(IConnector plain, ConnectorConfig config, IConnectorLease? lease, ConnectorOutput output);

    /// <summary>Runs a step of a capture's change that acts on its notes or on a database.</summary>
    /// <param name="capture">For the former source, the capture's former configuration.</param>
    Task RunAsync(CaptureStep action, ConnectorConfig capture, CancellationToken cancellation);

    IConnectorTask CreateTask(ConnectorConfig config, ConnectorOutput output);

    /// <summary>Compares a pipeline's target with its source. Returns the number of differences.</summary>
    Task<long> VerifyAsync(string pipeline, Action<string> report, CancellationToken cancellation);
}

/// <param name="Redact">Removes the connector's secrets from a text. The log does that itself.</param>
public sealed record ConnectorOutput(Action<Notice> Log, Func<string, string> Redact)
{
    /// <summary>Writes a command in the form that the connector's user types.</summary>
    public Func<RemedyCommand, string> Render { get; init; } = command => command.Quoted();
}
