using Millrace.Broker.Io;
using Millrace.Core.Groups;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Core.Transactions;

namespace Millrace.Broker.Metrics;

/// <summary>The parts of a node that its metrics are read from, by any thread.</summary>
internal sealed record NodeMetrics(
    Acceptor Acceptor, IReadOnlyList<Loop> Loops, Committer Committer, FailStopDisk Disk, ApiTable Apis)
{
    /// <summary>As read last: what did not move since need not be looked up again.</summary>
    private volatile Dictionary<(string, TopicPartition), GroupLag> _lags = [];

    /// <summary>The advertised address of the first listener.</summary>
    public string Address => Acceptor.Listeners[0] is { AdvertisedHost: { } host } first
        ? $"{host}:{first.Advertised.Port}"
        : Acceptor.Listeners[0].Address.ToString();

    public int Connections => Loops.Sum(loop => loop.Watched);

    /// <summary>Of the data directory's volume, in bytes; -1 where that is not known.</summary>
    public (long Total, long Usable) Space => Apis.LogDirectory.Space();

    /// <summary>In words for the operator; null while no disk has failed.</summary>
    public string? Failure =>
        Disk.Failure is { } failure
            ? $"The data directory takes no more writes, for it failed to store some: {failure.Message.TrimEnd('.')}. "
                + "Mend the disk, then restart."
            : Apis.Topics.Open.FirstOrDefault(partition => partition.Log.Failure is not null) is { } offline
            ? $"{offline.Id} is offline: {offline.Log.Failure!.Message.TrimEnd('.')}. Mend the disk, then restart."
            : null;

    private List<GroupOverview> Groups =>
        [.. Apis.Groups.Shards.SelectMany(shard => shard.Read(core => core.Overviews()) ?? [])];

    /// <summary>All metrics of the broker. It takes no longer lock than one that copies a group's offsets.</summary>
    public IEnumerable<MetricFamily> Read()
    {
        var requests = RequestFigures.Sum(Loops.Select(loop => loop.Figures));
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
            .. BrokerMetrics.Storage.Read([this]),
            .. BrokerMetrics.Cluster.Read([this]),
            .. BrokerMetrics.Brokers.Read([this]),
            .. TopicMetrics.Topics.Read(topics.Topics),
            .. TopicMetrics.Partitions.Read(topics.Open),
            .. TopicMetrics.Leaders.Read(topics.Open.Select(partition => (partition, Apis.Node.NodeId))),
            .. GroupMetrics.Groups.Read(groups),
            .. GroupMetrics.States.Read(groups),
            .. GroupMetrics.Topics.Read(lags.GroupBy(lag => (lag.GroupId, lag.Partition.Topic))),
            .. GroupMetrics.Partitions.Read(lags),
            .. TransactionMetrics.States.Read(transactions.CountBy(it => it.Status)),
            .. TransactionMetrics.All.Read([new OpenTransactions(transactions, Loops[0].Steady)]),
        ];
    }

    /// <summary>How far each group is behind, in each partition for which it has committed offsets.</summary>
    public List<GroupLag> ReadLags() => ReadLags(Groups);

    private List<GroupLag> ReadLags(List<GroupOverview> groups)
    {
        var lags = GroupLag.Read(Apis.Groups, groups, Apis.Topics, _lags, Loops[0].Now);
        _lags = lags.ToDictionary(lag => (lag.GroupId, lag.Partition));
        return lags;
    }
}
