using Millrace.Broker.Partitions;
using Millrace.Core.Model;
using ReplicaLog = Millrace.Protocol.Messages.BrokerHeartbeatRequest.ReplicaLog;

namespace Millrace.Broker.Cluster.Lifecycle;

/// <summary>
/// Keeps, for the heartbeats, where this node's logs of leaderless partitions end, so that the controller can elect the
/// best one. It runs on the controller's loop, and reads each log on the maintenance loop of its directory.
/// </summary>
internal sealed class LogReports(ILoop loop, LocalReplicas replicas)
{
    private const int RetryMs = 5000;

    private Dictionary<Partition, Report> _reports = [];
    private object? _generation;

    /// <summary>Changes with each new report.</summary>
    public int Version { get; private set; }

    public List<ReplicaLog> Current => [.. _reports.Values.Select(report => report.Log).OfType<ReplicaLog>()];

    /// <summary>Call many times a second, after the first image is published.</summary>
    public void Tick()
    {
        if (replicas.Generation == _generation)
            return;
        _generation = replicas.Generation;
        var former = _reports;
        _reports = [];
        foreach (var replica in replicas.All)
        {
            if (replica.Image is not { HasLeader: false, Replicas.Length: > 1 } image)
                continue;
            if (former.TryGetValue(replica, out var report) && report.Epoch == image.LeaderEpoch)
                _reports[replica] = report;
            else
                Read(replica, _reports[replica] = new Report(image.LeaderEpoch));
        }
    }

    private void Read(Partition replica, Report report)
    {
        if (_reports.GetValueOrDefault(replica) != report || replica.IsOffline)
            return;
        replica.Directory!.Maintenance.Post(() =>
        {
            var log = replica.DescribeLog(report.Epoch);
            loop.Post(() =>
            {
                report.Log = log;
                Version++;
                if (log.EndOffset < 0)
                    loop.Schedule(loop.Steady + RetryMs, () => Read(replica, report));
            });
        });
    }

    private sealed class Report(LeaderEpoch epoch)
    {
        public LeaderEpoch Epoch => epoch;

        public ReplicaLog? Log { get; set; }
    }
}
