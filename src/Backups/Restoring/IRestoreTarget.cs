using Millrace.Backups.Stored;
using Millrace.Broker.Cluster;

namespace Millrace.Backups.Restoring;

/// <summary>The node that a <see cref="ClusterRestore"/> makes.</summary>
internal interface IRestoreTarget
{
    int NodeId { get; }

    /// <summary>Null for a single node.</summary>
    ClusterSettings? Cluster { get; }

    void RequireEmpty();

    /// <summary>Marks the directories as incomplete, until <see cref="Write"/> has finished.</summary>
    void Begin();

    void Write(RestoredMetadata metadata, Dictionary<string, List<TableRow>> tables);
}
