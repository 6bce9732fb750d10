using System.Text.Json.Nodes;
using Millrace.Connect.Cdc.Config;
using Millrace.Connect.Config;

namespace Millrace.Connect.Cdc.Records;

/// <summary>
/// A kind of source whose records have a form of their own, and not that of Debezium's change events. It has no
/// snapshots, signals or verification. Stateless.
/// </summary>
internal abstract class RecordSource
{
    public abstract SourceProperties Properties { get; }

    /// <summary>The hosts, without ports, that the connector reaches besides Kafka.</summary>
    public abstract IEnumerable<string> Hosts(ConnectorConfig config);

    /// <summary>Logs in to the database, and disconnects.</summary>
    public abstract Task ConnectAsync(ConnectorConfig config, CancellationToken cancellation);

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
}
