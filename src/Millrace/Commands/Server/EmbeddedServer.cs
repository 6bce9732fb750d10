namespace Millrace.Commands.Server;

/// <summary>A server that runs inside another command.</summary>
/// <param name="Kafka">The address of its Kafka port.</param>
/// <param name="Http">That of its HTTP port.</param>
/// <param name="Stopped">Cancelled by SIGINT or SIGTERM.</param>
internal sealed record EmbeddedServer(string Kafka, string Http, CancellationToken Stopped);
