using Millrace.Base.Config;
using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Admin.Replication;

/// <summary>A node that follows the metadata log.</summary>
/// <param name="Id">The node's id.</param>
/// <param name="Role">leader, voter or observer.</param>
/// <param name="Address">A voter's controller listener.</param>
/// <param name="DirectoryId">The id of its metadata directory; null if the cluster does not know it.</param>
/// <param name="Lag">The records of the metadata log that it lacks; null if the leader has not heard from it.</param>
public sealed record QuorumNode(int Id, string Role, string? Address, string? DirectoryId, long? Lag);

/// <summary>Lists and changes the voters of the metadata quorum (KIP-853).</summary>
public sealed class VoterAdmin
{
    private static readonly TimeSpan Wait = TimeSpan.FromMilliseconds(RequestRouter.ControllerTimeoutMs);

    private readonly RequestRouter _router;

    internal VoterAdmin(RequestRouter router) => _router = router;

    /// <summary>The voters by id, and then the observers.</summary>
    public async Task<IReadOnlyList<QuorumNode>> ListAsync(CancellationToken cancellation = default)
    {
        var (quorum, nodes) = await DescribeAsync(cancellation);
        return
        [
            .. quorum.CurrentVoters.OrderBy(it => it.ReplicaId)
                .Select(it => NodeOf(it, it.ReplicaId == quorum.LeaderId ? "leader" : "voter")),
            .. quorum.Observers.OrderBy(it => it.ReplicaId).Select(it => NodeOf(it, "observer")),
        ];

        QuorumNode NodeOf(DescribeQuorumResponse.ReplicaState state, string role) => new(
            state.ReplicaId, role,
            nodes.Find(it => it.NodeId == state.ReplicaId)?.Listeners is [var at, ..]
                ? $"{new HostPort(at.Host, at.Port)}"
                : null,
            state.ReplicaDirectoryId.IsZero ? null : $"{state.ReplicaDirectoryId}",
            state.LogEndOffset < 0 ? null : Math.Max(0, quorum.HighWatermark - state.LogEndOffset));
    }

    /// <summary>Makes a running controller a voter, or gives a voter another address. Waits until that is done.
    /// </summary>
    public async Task AddAsync(int nodeId, HostPort address, CancellationToken cancellation = default)
    {
        var (quorum, nodes) = await DescribeAsync(cancellation);
        var listener = nodes.SelectMany(node => node.Listeners).FirstOrDefault()?.Name ?? "CONTROLLER";
        var request = new AddRaftVoterRequest
        {
            ClusterId = null,
            TimeoutMs = RequestRouter.ControllerTimeoutMs,
            VoterId = nodeId,
            VoterDirectoryId = DirectoryOf(nodeId, quorum),
            Listeners = [new() { Name = listener, Host = address.Host, Port = (ushort)address.Port }],
        };
        var response = await _router.AnyAsync(
            new Request<AddRaftVoterResponse>(ApiKey.AddRaftVoter, request, 0, _ => ErrorCode.None)
            {
                BrokerWait = Wait,
            },
            cancellation);

        // It is a voter at this address already, perhaps by an earlier call that was interrupted.
        if (response.ErrorCode != ErrorCode.DuplicateVoter)
            Check(response.ErrorCode, response.ErrorMessage, nodeId);
    }

    /// <summary>Removes a voter, whether it runs or not. Waits until that is done.</summary>
    public async Task RemoveAsync(int nodeId, CancellationToken cancellation = default)
    {
        var (quorum, _) = await DescribeAsync(cancellation);
        var request = new RemoveRaftVoterRequest
        {
            ClusterId = null,
            VoterId = nodeId,
            VoterDirectoryId = DirectoryOf(nodeId, quorum),
        };
        var response = await _router.AnyAsync(
            new Request<RemoveRaftVoterResponse>(ApiKey.RemoveRaftVoter, request, 0, _ => ErrorCode.None)
            {
                BrokerWait = Wait,
            },
            cancellation);
        Check(response.ErrorCode, response.ErrorMessage, nodeId);
    }

    private static Uuid DirectoryOf(int nodeId, DescribeQuorumResponse.PartitionData quorum) =>
        quorum.CurrentVoters.Concat(quorum.Observers).FirstOrDefault(it => it.ReplicaId == nodeId)?.ReplicaDirectoryId
        ?? Uuid.Zero;

    private static void Check(ErrorCode error, string? message, int nodeId) =>
        ClusterException.Check(error, $"Voter {nodeId}", message, needs: NeededPermission.OnCluster("Alter"));

    private async Task<(DescribeQuorumResponse.PartitionData Quorum, List<DescribeQuorumResponse.Node> Nodes)>
        DescribeAsync(CancellationToken cancellation)
    {
        const string Subject = "The metadata quorum";
        var request = new DescribeQuorumRequest();
        request.Topics.Add(new() { TopicName = "__cluster_metadata", Partitions = [new()] });
        var response = await _router.AnyAsync(
            new Request<DescribeQuorumResponse>(ApiKey.DescribeQuorum, request, 2, _ => ErrorCode.None), cancellation);
        ClusterException.Check(
            response.ErrorCode, Subject, response.ErrorMessage, needs: NeededPermission.OnCluster("Describe"));
        var quorum = response.Topics[0].Partitions[0];
        ClusterException.Check(quorum.ErrorCode, Subject, quorum.ErrorMessage);
        return (quorum, response.Nodes);
    }
}
