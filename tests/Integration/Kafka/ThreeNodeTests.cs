using System.Diagnostics;
using Millrace.Admin;
using Millrace.Admin.Access;
using Millrace.Connect.Runtime;
using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Integration.Kafka;

/// <summary>Change data capture into three nodes of Apache Kafka while they restart, hang and crash.</summary>
public sealed class ThreeNodeTests(Servers servers) : IAsyncDisposable
{
    private const string Name = "three";
    private const string Topic = "three.public.t";
    private const int Rows = 60_000;
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("kafka-");
    private readonly Dictionary<int, ChildProcess> _nodes = [];
    private readonly int _port = SixPorts();
    private int _rows = Rows;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task NothingStartsOverAndNothingIsLostOrDuplicated()
    {
        servers.Require();
        await Task.WhenAll(StartAsync(1), StartAsync(2), StartAsync(3));
        var bootstrap = string.Join(',', _nodes.Keys.Select(AddressOf));
        using var cluster = new KafkaCluster(bootstrap);
        await servers.Postgres.CreateDatabaseAsync(Name);
        await servers.Postgres.SqlAsync(Name, "CREATE TABLE t (id int PRIMARY KEY, v text); "
            + $"INSERT INTO t SELECT i, repeat('x', 2000) FROM generate_series(1, {Rows}) i");

        // A quota stretches the snapshot, which is one Kafka transaction, over the whole rolling restart.
        await QuotaAsync(cluster, 200_000);
        var properties = ConnectorUnderTest.Properties(servers.Postgres, Name, "s_three");
        properties["key.converter.schemas.enable"] = properties["value.converter.schemas.enable"] = "false";
        properties["max.queue.size.in.bytes"] = "8000000";
        await using var connector = new ConnectorUnderTest(properties, bootstrap);
        await Poll.Often(async () => (await cluster.Topics.ListAsync(Cancellation)).Any(t => t.Name == Topic),
            () => string.Join('\n', connector.Log));
        foreach (var node in _nodes.Keys.ToList())
        {
            await _nodes[node].Terminate();
            await RestartAsync(cluster, node);
        }
        Assert.Equal(ConnectorState.Snapshot, connector.Status.State);
        await QuotaAsync(cluster, null);
        await connector.CaughtUpAsync(servers.Postgres, Name);

        var id = $"millrace-connect-{Name}-{Name}";
        var coordinator = (await cluster.Transactions.DescribeAsync(id, Cancellation)).Coordinator;
        await FailAsync(connector, "frozen coordinator", coordinator, node => node.Freeze());
        _nodes[coordinator].Thaw();
        await InSyncAsync(cluster);
        var leader = await LeaderAsync(cluster, Topic);
        await FailAsync(connector, "killed leader of the table's topic", leader, node => node.Kill());
        await RestartAsync(cluster, leader);
        leader = await LeaderAsync(cluster, $"offsets-{Name}");
        await FailAsync(connector, "killed leader of the offsets topic", leader, node => node.Kill());

        Assert.DoesNotContain(connector.Log, line => line.Contains("trying again", StringComparison.Ordinal));
        var keys = TopicReader.Read(AddressOf(leader % 3 + 1), [Topic]).Select(record => record.Key).ToList();
        Assert.Equal(_rows, keys.Count);
        Assert.Empty(Enumerable.Range(1, _rows).Select(row => $"{{\"id\":{row}}}").Except(keys));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var node in _nodes.Values)
            await node.DisposeAsync();
        _directory.Delete(recursive: true);
    }

    private static int SixPorts()
    {
        while (true)
        {
            var ports = Enumerable.Range(0, 6).Select(_ => FreePort.Next()).ToList();
            if (ports[5] == ports[0] + 5)
                return ports[0];
        }
    }

    private static Task QuotaAsync(KafkaCluster cluster, double? bytesPerSecond) => cluster.Quotas.AlterAsync(
        new QuotaEntity(ClientId: "millrace-connect"),
        new Dictionary<string, double?> { ["producer_byte_rate"] = bytesPerSecond }, cancellation: Cancellation);

    private static async Task<int> LeaderAsync(KafkaCluster cluster, string topic) =>
        (await cluster.Topics.DescribeAsync(topic, Cancellation)).Partitions[0].Leader;

    private static Task InSyncAsync(KafkaCluster cluster) => Poll.Often(
        async () => (await cluster.Topics.ListAsync(Cancellation)).SelectMany(topic => topic.Partitions)
            .All(partition => partition.InSync.Count == 3),
        () => "a replica is not in sync");

    private string AddressOf(int node) => $"127.0.0.1:{_port + (2 * (node - 1))}";

    private async Task StartAsync(int node)
    {
        _nodes[node] = ChildProcess.Start(
            "bash", Peers.Program("kafka-cluster"), "node", _directory.FullName, $"{_port}", $"{node}");
        using var deadline = ChildProcess.Deadline();
        Assert.Equal("ready", await _nodes[node].Output.ReadLineAsync(deadline.Token));
    }

    private async Task RestartAsync(KafkaCluster cluster, int node)
    {
        await _nodes[node].DisposeAsync();
        await StartAsync(node);
        await InSyncAsync(cluster);
    }

    /// <summary>Fails a node between two changes, and prints how long the cluster and the connector need.</summary>
    private async Task FailAsync(ConnectorUnderTest connector, string what, int node, Func<ChildProcess, Task> fail)
    {
        using var survivor = new KafkaCluster(AddressOf(node % 3 + 1));
        await InsertAsync();
        await fail(_nodes[node]);
        var clock = Stopwatch.StartNew();
        await InsertAsync();
        await Poll.Often(async () => (await survivor.DescribeAsync(Cancellation)).Brokers.All(b => b.Id != node),
            () => $"the cluster still lists node {node}");
        var recovered = clock.Elapsed;
        await connector.CaughtUpAsync(servers.Postgres, Name);
        Console.WriteLine($"{what}: the cluster recovered after {recovered.TotalSeconds:0.0} s, and changes flowed "
            + $"{(clock.Elapsed - recovered).TotalSeconds:0.0} s later (goal: 10 s)");
    }

    private Task InsertAsync() => servers.Postgres.SqlAsync(
        Name, $"INSERT INTO t SELECT i, repeat('x', 2000) FROM generate_series({_rows + 1}, {_rows += 2000}) i");
}
