using CsCheck;
using Millrace.Admin.Replication;
using Millrace.Client;
using Millrace.Unit.Properties;

namespace Millrace.Unit.Admin;

public sealed class ReplicaPlannerTests
{
    [Fact]
    public void ANewBrokerGetsItsShareAndNoMoreIsCopied()
    {
        var status = Cluster(4, racks: 0, [.. Enumerable.Repeat<int[]>([1, 2, 3], 12)]);
        var plan = new ReplicaPlanner(status).Rebalance(minReplicas: 0);
        var after = status.After(plan).Partitions;
        Assert.Equal([9, 9, 9, 9], after.SelectMany(p => p.Replicas).CountBy(id => id).Select(it => it.Value));
        Assert.Equal([3, 3, 3, 3], after.CountBy(p => p.Replicas[0]).Select(it => it.Value));
        Assert.Equal(Enumerable.Repeat(4, 9), plan.SelectMany(move => move.Added));
    }

    [Fact]
    public void DrainingMovesOnlyLeadershipWhereNoBrokerIsFree()
    {
        var status = Cluster(3, racks: 0, [1, 2, 3], [1, 2], [2, 3], [1]);
        Assert.Equal([[2, 3, 1], [2, 3], [2, 3], [2]], Replicas(status, new ReplicaPlanner(status).Drain(1, false))
            .Select(replicas => replicas.Contains(1) ? replicas.Take(2).Order().Append(1) : replicas.Order()));
        Assert.Empty(new ReplicaPlanner(status).Drain(1, leadersOnly: true).SelectMany(move => move.Added));
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(3, 1)]
    public void DrainingKeepsTheSpreadOverRacksWhereANodeIsFree(int drained, int narrowed)
    {
        var status = Cluster(5, racks: 3, [1, 2, 3]);
        var plan = new ReplicaPlanner(status).Drain(drained, leadersOnly: false);
        Assert.DoesNotContain(drained, Assert.Single(plan).To);
        Assert.Equal(narrowed, RackRisk.CountNarrowed(status, plan));
    }

    [Fact]
    public void ABrokerThatIsDownGetsNothing()
    {
        var status = Cluster(4, racks: 0, [1, 2], [1, 2]);
        status = status with { Brokers = [.. status.Brokers.Select(b => b with { IsUp = b.Id != 3 })] };
        Assert.Equal([[2, 4], [2, 4]], Replicas(status, new ReplicaPlanner(status).Drain(1, leadersOnly: false)));
    }

    [Fact]
    public void RebalancingSpreadsOverRacksAndIsStable() => Gen.Select(Gen.Int[3, 7], Gen.Int[0, 3], Gen.Int[1, 3])
        .SelectMany(shape => Gen.Shuffle(Enumerable.Range(1, shape.Item1).ToArray(), shape.Item3).Array[1, 30]
            .Select(partitions => Cluster(shape.Item1, shape.Item2, partitions)))
        .Check(status =>
        {
            var after = status.After(new ReplicaPlanner(status).Rebalance(minReplicas: 3));
            var racks = status.Brokers.ToDictionary(broker => broker.Id, broker => broker.Rack);
            Assert.All(after.Partitions, p => Assert.Equal(
                (3, racks.Values.Distinct().Count()),
                (p.Replicas.Distinct().Count(), p.Replicas.DistinctBy(id => racks[id]).Count())));
            Assert.Empty(new ReplicaPlanner(after).Rebalance(minReplicas: 3));
        }, cases: 200);

    private static ClusterStatus Cluster(int brokers, int racks, params int[][] partitions) => new(
        [.. Enumerable.Range(1, brokers).Select(
            id => new BrokerStatus(id, "host", 9092, racks == 0 ? null : $"rack{id % racks}", IsUp: true))],
        null,
        [.. partitions.Select((ids, i) => new PartitionStatus(new TopicPartition("t", i), ids[0], ids, ids))]);

    private static IEnumerable<IEnumerable<int>> Replicas(ClusterStatus status, IReadOnlyList<ReplicaMove> plan) =>
        status.After(plan).Partitions.Select(partition => partition.Replicas);
}
