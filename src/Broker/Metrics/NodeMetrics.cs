using Millrace.Broker.Io.Audit;
using Millrace.Broker.Io.Disk;
using Millrace.Broker.Io.Net;
using Millrace.Broker.Network;
using Millrace.Broker.Partitions;
using Millrace.Broker.Requests;
using Millrace.Broker.Tiering;
using Millrace.Core.Audit;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Groups;
using Millrace.Core.Model;
using Millrace.Core.Transactions;

namespace Millrace.Broker.Metrics;

/// <summary>The parts of a node that its metrics are read from, by any thread.</summary>
internal sealed record NodeMetrics(
    Acceptor Acceptor, IReadOnlyList<LoopResources> Loops, IReadOnlyList<LogFlusher> Flushers, ApiTable Apis,
    CountedAudit Refusals, AuditLog? Audit, TieredStorage? Tiering)
{
    /// <summary>The previous reading, which saves log lookups for offsets that have not moved.</summary>
    private volatile Dictionary<(string, TopicPartition), GroupLag> _lags = [];

    /// <summary>The advertised address of the first listener.</summary>
    public string Address => Acceptor.Listeners[0] is { AdvertisedHost: { } host } first
        ? $"{host}:{first.Advertised.Port}"
        : Acceptor.Listeners[0].Address.ToString();

    public int Connections => Loops.Sum(loop => loop.Connections);

    public int Brokers => Apis.Topics.Image.Brokers.Brokers.Values.Count(broker => !broker.IsFenced);

    public IEnumerable<Partition> Leaders => Apis.Topics.All.Where(partition => partition.IsLeader);

    public int OfflinePartitions =>
        Apis.Topics.Topics.Sum(topic => topic.Image.Partitions.Count(it => it.Leader == PartitionImage.NoLeader))
        + Leaders.Count(partition => partition.IsOpen && partition.Log.IsOffline);

    /// <summary>The total and usable bytes of the data volume with the least free space; -1 if unknown.</summary>
    public (long Total, long Usable) Space => Apis.Directories.Online.Select(dir => dir.Volume.Space())
        .Where(space => space.Usable >= 0).DefaultIfEmpty((Total: -1, Usable: -1)).MinBy(space => space.Usable);

    public Histogram FlushDurations
    {
        get
        {
            var all = new Histogram();
            foreach (var flusher in Flushers)
                all.Add(flusher.Durations);
            return all;
        }
    }

    /// <summary>
    /// A description of a disk failure that makes the node unusable; null if there is none. A node with an offline
    /// directory still serves the replicas in the others.
    /// </summary>
    public string? Failure =>
        (Apis.Directories.OnlineIds.Count > 0 ? Apis.Directories.Metadata : Apis.Directories.ForReplicas[0])
            .Disk.Failure is { } failure
            ? $"The data directory rejects writes after a storage failure: {failure.Message.TrimEnd('.')}. "
                + "Repair or replace the disk, then restart the broker."
            : Apis.Topics.Open.FirstOrDefault(it => it.Log.Failure is not null && !it.IsOffline) is { } offline
            ? $"{offline.Id} is offline: {offline.Log.Failure!.Message.TrimEnd('.')}. "
                + "Repair or replace the disk, then restart the broker."
            : null;

    private List<GroupOverview> Groups =>
        [.. Apis.Groups.Shards.SelectMany(shard => shard.Read(core => core.Overviews()) ?? [])];

    /// <summary>Reads all broker metrics. No lock is held for longer than it takes to copy a group's offsets.</summary>
    public IEnumerable<MetricFamily> Read()
    {
        var requests = RequestMetrics.Sum(Loops.Select(loop => loop.Metrics));
        var topics = Apis.Topics;
        var groups = Groups;
        List<TransactionState> transactions =
            [.. Apis.Transactions.Shards.SelectMany(shard => shard.Read(core => core.States()) ?? [])];
        var lags = ReadLags(groups);
        return
        [
            .. BrokerMetrics.Requests.Read(requests),
            .. BrokerMetrics.Errors.Read(requests.SelectMany(api => api.Errors)),
            .. BrokerMetrics.Clients.Read([this]),
            .. BrokerMetrics.Security.Read([this]),
            .. BrokerMetrics.Storage.Read([this]),
            .. DirectoryMetrics.Directories.Read(Apis.Directories.All),
            .. BrokerMetrics.Cluster.Read([this]),
            .. BrokerMetrics.Brokers.Read([this]),
            .. BrokerMetrics.Problems.Read(Apis.Problems.Current.GroupBy(it => (it.Kind, it.Severity))),
            .. BrokerMetrics.Members.Read(Apis.Problems.Member is { Version: not null } member ? [member] : []),
            .. TopicMetrics.Read(topics, Apis.Settings[BrokerConfigs.MetricsMaxPartitions]),
            .. GroupMetrics.Groups.Read(groups),
            .. GroupMetrics.States.Read(groups),
            .. GroupMetrics.Topics.Read(lags.GroupBy(lag => (lag.GroupId, lag.Partition.Topic))),
            .. GroupMetrics.Partitions.Read(lags),
            .. TransactionMetrics.States.Read(transactions.CountBy(it => it.Status)),
            .. TransactionMetrics.All.Read([new OpenTransactions(transactions, Loops[0].Loop.Steady)]),
            .. TieringMetrics.Read(Tiering, topics, Loops[0].Loop.Now),
        ];
    }

    /// <summary>Reads each group's lag in every partition for which it has a committed offset.</summary>
    public List<GroupLag> ReadLags() => ReadLags(Groups);

    private List<GroupLag> ReadLags(List<GroupOverview> groups)
    {
        var lags = GroupLag.Read(Apis.Groups, groups, Apis.Topics, _lags, Loops[0].Loop.Now);
        _lags = lags.ToDictionary(lag => (lag.GroupId, lag.Partition));
        return lags;
    }
}
