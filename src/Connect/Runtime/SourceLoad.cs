namespace Millrace.Connect.Runtime;

/// <summary>What a pipeline's capture, and its readers on the capture's node, hold in the source.</summary>
/// <param name="Connections">The open connections, apart from those for replication.</param>
/// <param name="ReplicationConnections">The open connections for replication.</param>
public sealed record SourceLoad(int Connections, int ReplicationConnections)
{
    /// <summary>The limit that <see cref="Connections"/> keeps to; null for none.</summary>
    public int? MaxConnections { get; init; }

    /// <summary>The age of the oldest copy's snapshot, for which the source keeps old rows; null without a copy.
    /// </summary>
    public long? SnapshotSeconds { get; init; }
}
