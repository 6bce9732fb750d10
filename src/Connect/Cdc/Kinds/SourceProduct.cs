using Millrace.Connect.Cdc.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;

namespace Millrace.Connect.Cdc.Kinds;

/// <summary>What a plugin needs to know about any source, with change events or without. Stateless.</summary>
internal abstract class SourceProduct
{
    public abstract SourceProperties Properties { get; }

    /// <summary>The hosts, without ports, that the connector reaches besides Kafka.</summary>
    public abstract IEnumerable<string> Hosts(ConnectorConfig config);

    /// <summary>Logs in to the database, and disconnects.</summary>
    public abstract Task ConnectAsync(ConnectorConfig config, CancellationToken cancellation);

    /// <summary>Lists the tables that the connector could capture, for the console's wizard.</summary>
    public virtual Task<IReadOnlyList<TableChoice>> TablesAsync(
        ConnectorConfig config, CancellationToken cancellation) => Task.FromResult<IReadOnlyList<TableChoice>>([]);

    /// <summary>Runs the checks of a start without changing anything.</summary>
    /// <param name="config">The connector's properties.</param>
    /// <param name="kafka">The checks that ask Kafka.</param>
    /// <param name="found">Receives the findings, which remain valid if a later check throws.</param>
    /// <param name="cancellation">Cancels the checks.</param>
    public abstract Task PreflightAsync(
        ConnectorConfig config, KafkaPreflight kafka, List<Finding> found, CancellationToken cancellation);

    /// <summary>The problem and remedy of any error.</summary>
    public abstract ConnectorException FailureOf(Exception error, ConnectorConfig config);

    /// <summary>Whether the error says that the database cannot be reached, so that a start would wait.</summary>
    public abstract bool IsUnreachable(Exception error, ConnectorConfig config);
}
