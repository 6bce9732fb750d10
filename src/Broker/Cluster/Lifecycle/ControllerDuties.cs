using Millrace.Base;
using Millrace.Broker.Cluster.Control;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Core.Controller;

namespace Millrace.Broker.Cluster.Lifecycle;

/// <summary>
/// The decisions that no request starts: the first one of each epoch that this node leads, and the periodic one that
/// fences silent brokers. It runs on the controller's loop.
/// </summary>
internal sealed class ControllerDuties(
    IClock clock, ClusterSettings settings, Controller core, ActiveController controller,
    QuorumMetadataLog metadataLog, Action<Notice> log)
{
    private bool _isTickQueued;

    /// <summary>Call when the leader changes, before any other decision is queued.</summary>
    public void OnLeader(ClusterRecord cluster)
    {
        core.Resign();
        if (metadataLog.Leader is not { } leader)
            return;
        log.Info($"Node {leader.NodeId.As("controller_id")} is the active controller in epoch "
            + $"{leader.Epoch.Value.As("controller_epoch")}.");
        if (!leader.IsSelf)
            return;
        var activation = new ClusterActivation(cluster.ClusterId)
        {
            ExpectedBrokers = settings.IsBroker ? settings.Voters.Count : 0,
            IsNew = cluster.SeedEnd >= 0 && core.Image.Brokers.Brokers.Values.All(it => it.Epoch < cluster.SeedEnd),
            FormerController = metadataLog.Election.SilentLeader,
            HasFormerControllerCrashed = metadataLog.Election.HasSilentLeaderCrashed,
            WallClock = clock.Now,
        };
        controller.Run((_, records) => core.ActivateCluster(activation, clock.Steady, records), _ => { });
    }

    /// <summary>Call many times a second.</summary>
    public void Tick()
    {
        if (_isTickQueued || metadataLog.Leader is not { IsSelf: true })
            return;
        _isTickQueued = true;
        controller.Run((_, records) => core.Tick(clock.Steady, records), _ => _isTickQueued = false);
    }
}
