using Millrace.Base;
using Millrace.Connect.Config;

namespace Millrace.Connect.Runtime;

/// <summary>Runs the connectors of pipelines, whose sinks read a journal and no topics.</summary>
public interface IPipelineHost
{
    /// <summary>Whether a connector is a pipeline's sink, which has one task of this host.</summary>
    bool IsPipeline(ConnectorConfig config);

    /// <summary>The position of a pipeline's target in its journal.</summary>
    IReadOnlyList<ConnectorOffset> OffsetsOf(ConnectorConfig config);

    /// <summary>Returns what runs in the place of a plugin's connector, and owns that; it may be the same.</summary>
    IConnector Wrap(IConnector plain, ConnectorConfig config, IConnectorLease? lease, ConnectorOutput output);

    IConnectorTask CreateTask(ConnectorConfig config, ConnectorOutput output);

    /// <summary>Compares a pipeline's target with its source. Returns the number of differences.</summary>
    Task<long> VerifyAsync(string pipeline, Action<string> report, CancellationToken cancellation);
}

/// <param name="Redact">Removes the connector's secrets from a text. The log does that itself.</param>
public sealed record ConnectorOutput(Action<Notice> Log, Func<string, string> Redact);
