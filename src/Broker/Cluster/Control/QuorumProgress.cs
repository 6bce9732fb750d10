using Millrace.Broker.Cluster.Quorum;
using Millrace.Core.Controller;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Broker.Cluster.Control;

/// <summary>
/// How far each node has followed the metadata log, as its heartbeats to this controller say. It answers DescribeQuorum
/// and is used on the controller's loop.
/// </summary>
/// <param name="cluster">Null on a single node.</param>
internal sealed class QuorumProgress(ClusterSettings? cluster)
{
    /// <summary>A node that has sent no heartbeat for this long counts as down.</summary>
    private const int SilenceMs = 5000;

    private readonly Dictionary<int, (long End, Instant HeardAt, Instant CaughtUpAt)> _nodes = [];

    /// <summary>What the nodes have stored about themselves, as of the last read.</summary>
    public IReadOnlyDictionary<int, NodeRecord> Records { get; set; } = new Dictionary<int, NodeRecord>();

    public bool IsHeard(int nodeId, Instant now) =>
        nodeId == cluster?.NodeId || (_nodes.TryGetValue(nodeId, out var node) && now < node.HeardAt + SilenceMs);

    /// <summary>Records a report of a controller or a registered broker.</summary>
    public void Note(int nodeId, long endOffset, Offset logEnd, Instant now)
    {
        var caughtUpAt = _nodes.TryGetValue(nodeId, out var before) ? before.CaughtUpAt : new Instant(-1);
        _nodes[nodeId] = (endOffset, now, endOffset >= logEnd.Value ? now : caughtUpAt);
    }

    public DescribeQuorumResponse Describe(
        DescribeQuorumRequest request, IMetadataLog log, BrokersImage brokers, Instant now)
    {
        var response = new DescribeQuorumResponse { ErrorMessage = "" };
        var leader = log.Leader!;
        var all = cluster?.Voters ?? [new Voter(leader.NodeId, "", 0)];
        var listener = cluster?.ControllerListenerName ?? "CONTROLLER";
        var observers = _nodes.Keys.Except(all.Select(voter => voter.Id)).Where(id => brokers.Find(id) is not null
            || (IsHeard(id, now) && Records.GetValueOrDefault(id)?.IsController == true));
        Note(leader.NodeId, log.EndOffset.Value, log.EndOffset, now);
        var metadata = new DescribeQuorumResponse.PartitionData
        {
            ErrorMessage = "",
            LeaderId = leader.NodeId,
            LeaderEpoch = leader.Epoch.Value,
            HighWatermark = log.EndOffset.Value,
            CurrentVoters = [.. all.Select(voter => StateOf(voter.Id))],
            Observers = [.. observers.Order().Select(StateOf)],
        };
        response.Topics = request.Topics.ConvertAll(topic => new DescribeQuorumResponse.TopicData
        {
            TopicName = topic.TopicName,
            Partitions = topic.Partitions.ConvertAll(it =>
                (topic.TopicName, it.PartitionIndex) is (TopicName.ClusterMetadata, 0) ? metadata : Unknown(it)),
        });
        foreach (var voter in response.Topics.Exists(topic => topic.Partitions.Contains(metadata)) ? all : [])
        {
            response.Nodes.Add(new()
            {
                NodeId = voter.Id,
                Listeners = [new() { Name = listener, Host = voter.Host, Port = (ushort)voter.Port }],
            });
        }

        return response;
    }

    private static DescribeQuorumResponse.PartitionData Unknown(DescribeQuorumRequest.PartitionData partition) => new()
    {
        PartitionIndex = partition.PartitionIndex,
        ErrorCode = ErrorCode.UnknownTopicOrPartition,
        ErrorMessage = "The partition is not the metadata log.",
    };

    private DescribeQuorumResponse.ReplicaState StateOf(int nodeId)
    {
        var state = new DescribeQuorumResponse.ReplicaState { ReplicaId = nodeId, LogEndOffset = -1 };
        if (Records.TryGetValue(nodeId, out var record))
            state.ReplicaDirectoryId = record.DirectoryId;
        if (_nodes.TryGetValue(nodeId, out var node))
        {
            state.LogEndOffset = node.End;
            state.LastFetchTimestamp = node.HeardAt.Milliseconds;
            state.LastCaughtUpTimestamp = node.CaughtUpAt.Milliseconds;
        }

        return state;
    }
}
