using System.Globalization;
using Confluent.Kafka;
using Millrace.Integration.Broker;
using Millrace.Integration.Connect;
using Millrace.Integration.Faults;
using Millrace.Shared;

namespace Millrace.Integration.Cluster;

/// <summary>Unmodified clients go on correctly while the nodes that coordinate them are killed.</summary>
public sealed class CoordinatorFailoverTests
{
    private const string Input = "copy-in";
    private const int Step = 300;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    /// <summary>With one partition each, a topic's leader is the coordinator of all its clients.</summary>
    private static readonly string[] Settings =
    [
        "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
        "share.coordinator.state.topic.num.partitions=1", "num.partitions=1", "group.initial.rebalance.delay.ms=0",
        "group.share.min.heartbeat.interval.ms=500", "group.share.heartbeat.interval.ms=500",
        "group.share.min.record.lock.duration.ms=2000", "group.share.record.lock.duration.ms=2000",
        "group.streams.min.heartbeat.interval.ms=500", "group.streams.heartbeat.interval.ms=500",
    ];

    private static readonly string[] Coordinators =
        ["__transaction_state", "__consumer_offsets", "__share_group_state"];

    private int _written;

    [Fact]
    public async Task AGroupAShareGroupAndACopierSurviveTheirCoordinators()
    {
        _ = Java.Command("ShareMember"); // skips before the cluster is started
        await using var cluster = await MillraceCluster.Start(Settings);
        using var producer = Producer(cluster);
        await ShareMember.Begin(cluster.Bootstrap, "shared");
        await Write(producer, Input);
        await using var group = new CommittingGroup(cluster.Bootstrap, Input, 1);
        await using var member = new ShareMember(cluster.Bootstrap, "shared", Input, "implicit");
        await using var copy = new ExactlyOnceCopy(cluster.Bootstrap, Input, "copy-out", perTransaction: 20);
        using var observer = new ConsumerBuilder<string, string>(
            new ConsumerConfig { BootstrapServers = cluster.Bootstrap, GroupId = "copy" })
            .SetLogHandler((_, _) => { }).SetErrorHandler((_, _) => { }).Build();

        await CaughtUp();
        for (var round = 0; round < FaultRun.Rounds(2, 30); round++)
        {
            await cluster.StartAll();
            await Write(producer, Input);
            await KillLeaderOf(cluster, producer, Coordinators[round % Coordinators.Length]);
            await Write(producer, Input);
            await CaughtUp();
        }

        await member.Leave();
        await CommitMarkers.AwaitAsync(cluster.Bootstrap, "copy-out");
        Assert.Equal(
            Enumerable.Range(0, _written).Select(Number),
            TopicReader.Read(cluster.Bootstrap, ["copy-out"]).Select(record => record.Value));
        var accepted = new HashSet<long>();
        foreach (var seen in member.Events)
        {
            Assert.False(seen.What == "record" && accepted.Contains(seen.Offset), $"{seen} came after its acceptance");
            if (seen.What == "acknowledged")
                accepted.Add(seen.Offset);
        }

        Task CaughtUp() => Poll.Until(
            () => group.Acknowledged.Values.Sum() == _written
                && member.Events.Where(it => it.What == "record").DistinctBy(it => it.Offset).Count() == _written
                && Committed(observer) == _written,
            () => $"{_written} written; group: {group}; share group: {member}; copier: {copy}\n{cluster.Errors}");
    }

    [Fact(Explicit = true)]
    public async Task KafkaStreamsCountsExactlyOnce()
    {
        var wordCount = Java.Command("WordCount");
        await using var cluster = await MillraceCluster.Start(Settings);
        using var producer = Producer(cluster);
        await Write(producer, "lines", "all");
        await producer.ProduceAsync(
            "counts", new() { Key = "all", Value = "0" }, TestContext.Current.CancellationToken);
        await using var application = ChildProcess.Start("env",
        [
            .. wordCount, cluster.Bootstrap, "word-count", "lines", "counts", $"{cluster[1].Data}-streams",
            "exactly_once_v2",
        ]);

        await Counted();
        for (var round = 0; round < FaultRun.Rounds(2, 12); round++)
        {
            await cluster.StartAll();
            await Write(producer, "lines", "all");
            await KillLeaderOf(cluster, producer, Coordinators[round % 2]);
            await Write(producer, "lines", "all");
            await Counted();
        }

        Assert.Equal(Enumerable.Range(0, _written + 1).Select(Number), Counts());

        Task Counted() => Poll.Until(
            () => Counts().Count > _written, () => $"{_written} written: {application.Errors}\n{cluster.Errors}");

        List<string?> Counts() => [.. TopicReader.Read(cluster.Bootstrap, ["counts"]).Select(record => record.Value)];
    }

    private static string Number(int number) => number.ToString(CultureInfo.InvariantCulture);

    private static IProducer<string, string> Producer(MillraceCluster cluster) =>
        new ProducerBuilder<string, string>(new ProducerConfig
        {
            BootstrapServers = cluster.Bootstrap,
            EnableIdempotence = true,
            ReconnectBackoffMaxMs = 200,
        }).SetLogHandler((_, _) => { }).Build();

    /// <summary>The copier's position; -1 while its coordinator does not respond.</summary>
    private static long Committed(IConsumer<string, string> observer)
    {
        try
        {
            return observer.Committed([new TopicPartition(Input, 0)], Timeout)[0].Offset.Value;
        }
        catch (KafkaException)
        {
            return -1;
        }
    }

    /// <summary>Waits until every replica is in sync, so that one can be lost, and kills the topic's leader.</summary>
    private static async Task KillLeaderOf(MillraceCluster cluster, IClient client, string topic)
    {
        using var admin = new DependentAdminClientBuilder(client.Handle).Build();
        List<TopicMetadata> topics = [];
        await Poll.Until(
            () => (topics = admin.GetMetadata(Timeout).Topics).SelectMany(it => it.Partitions)
                .All(partition => partition.InSyncReplicas.Length == 3),
            () => cluster.Errors);
        await cluster[topics.Single(it => it.Topic == topic).Partitions[0].Leader].Kill();
    }

    private async Task Write(IProducer<string, string> producer, string topic, string? value = null)
    {
        await Task.WhenAll(Enumerable.Range(_written, Step).Select(number =>
            producer.ProduceAsync(topic, new() { Key = "key", Value = value ?? Number(number) })));
        _written += Step;
    }
}
