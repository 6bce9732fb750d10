using Millrace.Broker.Cluster.Control;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Broker.Cluster.Lifecycle;

/// <summary>
/// Asks the voters whether one of them is the active controller. That tells a node which hears nothing from the quorum
/// store whether the quorum is lost, or only its own way to it. It runs on the controller's loop.
/// </summary>
internal sealed class ControllerSearch(ILoop loop, IPeers peers, ClusterSettings settings)
{
    private const int IntervalMs = 500;
    private const int TimeoutMs = 1000;

    /// <summary>When a quorum is lost or returns, the nodes notice that at slightly different times.</summary>
    private const int ProofMs = 2000;

    private readonly Dictionary<int, RemoteController> _voters = [];
    private Instant _asksAt;
    private (Instant First, Instant Last)? _responses;

    /// <summary>Whether an active controller has kept responding.</summary>
    public bool HasFound => _responses is var (first, last) && last >= first + ProofMs;

    /// <summary>Call many times a second.</summary>
    public void Tick(bool isWanted)
    {
        var now = loop.Steady;
        if (!isWanted || (_responses is var (_, last) && now >= last + ProofMs))
            _responses = null;
        if (!isWanted)
        {
            foreach (var voter in _voters.Values)
                voter.Dispose();
            _voters.Clear();
        }
        else if (now >= _asksAt)
        {
            _asksAt = now + IntervalMs;
            foreach (var voter in settings.Voters.Where(voter => voter.Id != settings.NodeId))
                Ask(voter);
        }
    }

    private void Ask(Voter voter)
    {
        if (!_voters.TryGetValue(voter.Id, out var remote))
            _voters[voter.Id] = remote = new RemoteController(loop, peers, settings.NodeId);
        var call = ControllerCall.Of(ApiKey.DescribeQuorum, new DescribeQuorumRequest());
        remote.Send(voter.Address, call, TimeoutMs, response =>
        {
            if (response is DescribeQuorumResponse { ErrorCode: ErrorCode.None })
                _responses = (_responses?.First ?? loop.Steady, loop.Steady);
        });
    }
}
