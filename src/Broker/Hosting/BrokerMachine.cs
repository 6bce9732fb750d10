using Millrace.Base;
using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Broker.Partitions;
using Millrace.Broker.Tiering;
using Millrace.Core.Audit;
using Millrace.Core.Groups;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol.Records;

namespace Millrace.Broker.Hosting;

/// <summary>The disk, threads, network and randomness that a broker runs on, real or simulated.</summary>
internal sealed record BrokerMachine
{
    /// <summary>The data directory with the metadata. It rejects writes after a failed flush.</summary>
    public required IDisk Disk { get; init; }

    /// <summary>The other data directories; null on a node that has only ever had one.</summary>
    public SeveralDirectories? Directories { get; init; }

    public required IFlushQueue FlushQueue { get; init; }

    /// <summary>The loop that publishes metadata and runs the coordinators' timers, and a single node's controller.
    /// </summary>
    public required ILoop Background { get; init; }

    /// <summary>The loop for checkpoints and retention, which block on the disk.</summary>
    public required ILoop Maintenance { get; init; }

    public required ILoop Cleaner { get; init; }

    public required IPeers Peers { get; init; }

    /// <summary>The channels to controller listeners; null if they are like those to brokers.</summary>
    public IPeers? ControllerPeers { get; init; }

    /// <summary>Null on a single node.</summary>
    public ClusterMachine? Cluster { get; init; }

    /// <summary>Null on a node without remote storage.</summary>
    public TieringMachine? Tiering { get; init; }

    /// <summary>Created when a topic first validates a record; null without a schema registry.</summary>
    public Lazy<IRecordValidator>? Validator { get; init; }

    public required IRandomness Randomness { get; init; }

    public required IMemberIds MemberIds { get; init; }

    public required ILogDirectory LogDirectory { get; init; }

    /// <summary>Receives the messages for the server log.</summary>
    public required Action<Notice> Log { get; init; }

    /// <summary>The problems that were reported to <see cref="Log"/>.</summary>
    public NodeProblems Problems { get; init; } = new();

    public IAuditLog Audit { get; init; } = IAuditLog.None;

    /// <summary>Marks a file on the disk as read-only.</summary>
    public Action<string> MakeReadOnly { get; init; } = _ => { };
}

/// <summary>What a cluster member runs on besides.</summary>
/// <param name="Settings">The voters and the node's roles.</param>
/// <param name="Store">The quorum store, which the host disposes.</param>
/// <param name="Loop">The loop of the metadata log, the controller and the heartbeats.</param>
internal sealed record ClusterMachine(ClusterSettings Settings, IQuorumStore Store, ILoop Loop)
{
    /// <summary>The loops on which followers receive and append; null if they share the background loop.</summary>
    public IReadOnlyList<ILoop>? Fetchers { get; init; }
}
