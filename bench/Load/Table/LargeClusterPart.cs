using System.Diagnostics;
using System.Text.RegularExpressions;
using Millrace.Bench.Compare;
using Millrace.Bench.Measurements;
using Millrace.Client;
using Millrace.Client.Connections;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Shared;

namespace Millrace.Load.Table;

/// <summary>
/// Measures the metadata of a large cluster. Three real voters with their etcd members manage 50 simulated brokers,
/// which have all the replicas. A real node then joins, and shows when a failover has reached it.
/// </summary>
internal sealed class LargeClusterPart(Report report, MillraceCluster cluster) : IDisposable
{
    private const int Brokers = 50;
    private const int FirstBroker = 100;
    private const int Replicas = 3;
    private const int PerTopic = 1000;

    /// <summary>With a million partitions, so many failovers write enough to make a snapshot due.</summary>
    private const int Crashes = 8;

    private static readonly int Topics = Plan.Partitions * 100 / PerTopic;

    private static readonly string Title =
        FormattableString.Invariant($"{Brokers} simulated brokers with {Topics * PerTopic:N0} partitions");

    private readonly List<SimulatedBroker> _brokers = [];

    public static async Task RunAsync(Report report)
    {
        await using var cluster = await MillraceCluster.Start();
        using var part = new LargeClusterPart(report, cluster);
        await part.FillAsync();
        var joined = await part.JoinAsync();
        await part.CrashBrokersAsync(joined);
        await part.CrashControllerAsync(joined);
    }

    public void Dispose() => _brokers.ForEach(broker => broker.Dispose());

    private static string NameOf(int topic) => FormattableString.Invariant($"topic-{topic:D6}");

    private static BrokerConnection Connect(ClusterNode node) =>
        BrokerConnection.Open(new BrokerEndpoint(new("127.0.0.1", node.Port), new ClientSettings(node.Bootstrap)));

    private static MetadataResponse Describe(BrokerConnection node, int topic) => node.Call<MetadataResponse>(
        ApiKey.Metadata,
        new MetadataRequest { Topics = [new() { Name = NameOf(topic) }], AllowAutoTopicCreation = false });

    private static void Create(BrokerConnection node, int topic, Func<int, List<int>> replicasOf)
    {
        var created = node.Call<CreateTopicsResponse>(ApiKey.CreateTopics, new CreateTopicsRequest
        {
            TimeoutMs = 30_000,
            Topics =
            [
                new()
                {
                    Name = NameOf(topic), NumPartitions = -1, ReplicationFactor = -1,
                    Assignments =
                    [
                        .. Enumerable.Range(0, PerTopic).Select(index =>
                            new CreateTopicsRequest.CreatableReplicaAssignment
                            {
                                PartitionIndex = index, BrokerIds = replicasOf(index),
                            }),
                    ],
                },
            ],
        }).Topics[0];

        // A request that is repeated after a change of the controller may find its own topic.
        Assert.True(created.ErrorCode is ErrorCode.None or ErrorCode.TopicAlreadyExists, created.ErrorMessage);
    }

    /// <summary>Each partition has one replica in each third of the brokers, and only the first third crashes.
    /// </summary>
    private async Task FillAsync()
    {
        using var node = Connect(await cluster.ControllerAsync());
        var clusterId = Describe(node, 0).ClusterId!;
        for (var id = FirstBroker; id < FirstBroker + Brokers; id++)
            _brokers.Add(new SimulatedBroker(id, clusterId, cluster));
        await Poll.Until(() => _brokers.TrueForAll(broker => broker.IsUnfenced), () => cluster.Errors);
        var thirds = _brokers.Index().ToLookup(it => it.Index % Replicas, it => it.Item.Id)
            .Select(third => third.ToArray()).ToArray();
        var random = new Random(1);
        var watch = Stopwatch.StartNew();
        for (var topic = 0; topic < Topics; topic++)
            Create(node, topic, index => [.. Enumerable.Range(index, Replicas).Select(Pick)]);
        Add("creating them, s", watch.Elapsed.TotalSeconds);

        int Pick(int turn) => random.GetItems(thirds[turn % Replicas], 1)[0];
    }

    private async Task<ClusterNode> JoinAsync()
    {
        var joined = cluster.AddBroker(4);
        await AwaitIdleAsync();
        var watch = Stopwatch.StartNew();
        await joined.Start();
        Add("a new node's start until it is ready, s", watch.Elapsed.TotalSeconds);
        using var node = Connect(joined);
        Assert.Equal(PerTopic, Describe(node, Topics - 1).Topics[0].Partitions.Count);
        Add("its resident MB", ProcessUsage.Of(joined.Process.Id)!.RssBytes / 1e6);
        var snapshots = new DirectoryInfo(Path.Combine(joined.Data, "__cluster_metadata-0")).GetFiles("*.checkpoint");
        Add("its snapshot, MB", snapshots.Select(file => file.Length).DefaultIfEmpty().Max() / 1e6);
        return joined;
    }

    private async Task CrashBrokersAsync(ClusterNode witness)
    {
        using var node = Connect(witness);
        List<double> seconds = [], cpuSeconds = [];
        foreach (var victim in _brokers.Where((_, index) => index % Replicas == 0).Take(Crashes))
        {
            await AwaitIdleAsync();
            var before = cluster.CpuSeconds();
            var watch = Stopwatch.StartNew();
            victim.Dispose();

            // A node publishes the topics in the order of their names.
            await Poll.Often(() => HasLeft(Topics - 1, victim.Id), () => cluster.Errors);
            seconds.Add(watch.Elapsed.TotalSeconds);
            await AwaitIdleAsync();
            cpuSeconds.Add(cluster.CpuSeconds() - before);
            Assert.True(HasLeft(0, victim.Id));
        }

        Add("a broker's crash until a node knows all new leaders, s", [.. seconds]);
        Add("a broker's crash, CPU s of four nodes and etcd", [.. cpuSeconds]);
        report.Note($"{Title}: the longest of {Crashes} failovers took {seconds.Max():0.0} s.");

        bool HasLeft(int topic, int broker) => Describe(node, topic).Topics[0].Partitions
            .Count(it => it.LeaderId >= 0 && !it.IsrNodes.Contains(broker)) == PerTopic;
    }

    private async Task CrashControllerAsync(ClusterNode witness)
    {
        using var node = Connect(witness);
        var controller = cluster.Controller;
        var watch = Stopwatch.StartNew();
        await controller.Kill();
        Create(node, Topics, _ => [_brokers[1].Id]);
        Add("the controller's crash until a topic is created, s", watch.Elapsed.TotalSeconds);
        await AwaitIdleAsync();
        var fenced = Regex.Count(cluster.Errors, @"Broker \d+ is fenced");
        Add("live brokers that were fenced", fenced - Crashes - 1);
    }

    /// <summary>Waits for snapshots and their upload, which would otherwise count for the next step.</summary>
    private async Task AwaitIdleAsync()
    {
        const double IdleCores = 0.4;
        for (var before = 0.0; cluster.CpuSeconds() is var now && now - before > IdleCores; before = now)
            await Task.Delay(TimeSpan.FromSeconds(1));
    }

    private void Add(string figure, params double[] values) => report.Add(
        new Row($"{Title}, {figure}", new Results([.. values.Select(it => new Figure(figure, it))])[figure], null));
}
