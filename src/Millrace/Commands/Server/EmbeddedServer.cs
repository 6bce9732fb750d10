using Millrace.Connect.Runtime;

namespace Millrace.Commands.Server;

/// <summary>A server that runs inside another command.</summary>
/// <param name="Kafka">The address of its Kafka port.</param>
/// <param name="Http">That of its HTTP port.</param>
/// <param name="Sql">That of its SQL port; null if it has none.</param>
/// <param name="Connectors">Its connectors, without a check of rights.</param>
/// <param name="Left">Ends when the node has left its cluster.</param>
/// <param name="Stopped">Cancelled by SIGINT or SIGTERM.</param>
internal sealed record EmbeddedServer(
    string Kafka, string Http, string? Sql, IConnectors Connectors, Task Left, CancellationToken Stopped);
