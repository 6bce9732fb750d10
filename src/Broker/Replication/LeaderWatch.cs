using System.Collections.Concurrent;
using Millrace.Broker.Cluster;
using Millrace.Broker.Partitions;
using Millrace.Core.Model;

namespace Millrace.Broker.Replication;

/// <summary>
/// Gives time to the leaders that wait for followers, so that requests time out and lagging followers leave the ISR.
/// Leaders whose followers have everything cost nothing. Runs on the background loop.
/// 1. A timer is set exactly while a partition is watched.
/// 2. Neither a pause of this process nor a stall of this node counts as the followers' lag.
/// </summary>
internal sealed class LeaderWatch(ILoop loop, IsrProposals proposals, NodeMetadata metadata, long maxLagMs)
    : ILeaderWatch
{
    private const long TickMs = 100;
    private const long MaxElapsedMs = 5 * TickMs;

    private readonly ConcurrentQueue<Partition> _added = new();
    private readonly List<Partition> _watched = [];
    private int _isTicking;

    public Instant Steady => loop.Steady;

    public void Watch(Partition leader)
    {
        _added.Enqueue(leader);
        Start();
    }

    public void Propose(Partition leader) => proposals.Add(leader);

    public void CatchUp(Action<bool> done) => metadata.CatchUp(done);

    private void Start()
    {
        if (Interlocked.Exchange(ref _isTicking, 1) != 0)
            return;
        var since = loop.Steady;
        loop.Schedule(since + TickMs, () => Tick(since));
    }

    private void Tick(Instant since)
    {
        try
        {
            while (_added.TryDequeue(out var leader))
                _watched.Add(leader);
            var now = loop.Steady;
            var elapsedMs = metadata.Responsiveness == Responsiveness.Stalled
                ? 0
                : Math.Min(now.Milliseconds - since.Milliseconds, MaxElapsedMs);
            _watched.RemoveAll(leader => !leader.Tick(now, elapsedMs, maxLagMs));
        }
        finally
        {
            Interlocked.Exchange(ref _isTicking, 0);
            if (_watched.Count > 0 || !_added.IsEmpty)
                Start();
        }
    }
}
