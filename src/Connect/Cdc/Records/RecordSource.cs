using System.Text.Json.Nodes;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Config;

namespace Millrace.Connect.Cdc.Records;

/// <summary>
/// A kind of source whose records have a form of their own, and not that of Debezium's change events. It has no
/// snapshots, signals or verification. Stateless.
/// </summary>
internal abstract class RecordSource : SourceProduct
{
    /// <summary>Runs the checks of a start, and returns their hints and the topics that are known already.</summary>
    public abstract Task<(IReadOnlyList<Finding> Findings, IReadOnlyList<string> Topics)> CheckAsync(
        ConnectorConfig config, CancellationToken cancellation);

    /// <summary>Reads from the stored offsets on, until it is cancelled or fails.</summary>
    public abstract Task RunAsync(RecordOutput output, CancellationToken cancellation);

    /// <exception cref="FormatException">The partition or the offset is not in this source's form.</exception>
    public abstract void CheckOffset(JsonObject partition, JsonObject offset);

    public abstract bool IsRetriable(Exception error);

    /// <summary>The problem and the remedy for an error of the database or its driver.</summary>
    public abstract ConnectorException Explain(Exception error, ConnectorConfig config);

    public sealed override ConnectorException FailureOf(Exception error, ConnectorConfig config) =>
        error as ConnectorException ?? Explain(error, config);

    public sealed override bool IsUnreachable(Exception error, ConnectorConfig config) => IsRetriable(error);

    public sealed override async Task PreflightAsync(
        ConnectorConfig config, KafkaPreflight kafka, List<Finding> found, CancellationToken cancellation)
    {
        var (findings, topics) = await CheckAsync(config, cancellation);
        found.AddRange(findings);
        var isRouted = config[CaptureProperties.Transforms].Count > 0;
        if (await kafka.StoredAsync(RecordConnector.KeysOf(config), found, cancellation) is not null)
            found.AddRange(await kafka.RightsAsync(isRouted ? [] : topics, cancellation));
    }
}
