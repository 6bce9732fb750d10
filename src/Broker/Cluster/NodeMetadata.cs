using Millrace.Core.Controller;
using Millrace.Core.Model;

namespace Millrace.Broker.Cluster;

/// <summary>
/// The committed metadata as this node knows it. Any thread reads it; the image is replaced just before it is
/// published to the node's replicas and coordinators.
/// </summary>
internal sealed class NodeMetadata(int nodeId)
{
    private volatile State _state = new(ClusterImage.Empty, Offset.Zero);

    public int NodeId { get; } = nodeId;

    /// <summary>The id of the cluster that this node has joined; empty before that, and on a single node.</summary>
    public string ClusterId { get; set; } = "";

    /// <summary>The active controller; -1 while none is known. A single node is its own.</summary>
    public int ControllerId { get; set; } = nodeId;

    /// <summary>The first producer id since the quorum was rebuilt or the single node restored; else 0.</summary>
    public long FirstProducerId { get; set; }

    /// <summary>The voters; null until the node has joined a cluster, and on a single node.</summary>
    public VoterList? Voters { get; set; }

    /// <summary>Calls back with whether the node has published all that was committed before the call.</summary>
    public Action<Action<bool>> CatchUp { get; set; } = done => done(true);

    /// <summary>What a cluster member's heartbeats say about its disks and its metadata.</summary>
    public Responsiveness Responsiveness { get; set; }

    public ClusterImage Image => _state.Image;

    /// <summary>The offset in the metadata log that follows the image's last record.</summary>
    public Offset EndOffset => _state.EndOffset;

    /// <summary>The epoch of this process's registration as a broker; -1 before the first image.</summary>
    public long BrokerEpoch => Image.Brokers.Find(NodeId)?.Epoch ?? -1;

    public void Set(ClusterImage image, Offset endOffset) => _state = new State(image, endOffset);

    private sealed record State(ClusterImage Image, Offset EndOffset);
}
