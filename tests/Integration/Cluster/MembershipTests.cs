using System.Diagnostics;
using System.Formats.Tar;
using System.IO.Compression;
using System.Net;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Millrace.Integration.Commands;
using Millrace.Integration.Faults;
using Millrace.Shared;

namespace Millrace.Integration.Cluster;

/// <summary>Real nodes and real etcd form a cluster from Kafka's configuration, and survive nodes coming and going.
/// </summary>
public sealed class MembershipTests
{
    private const StringComparison Ordinal = StringComparison.Ordinal;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task TheControllerIsKilledAndWipedAndRefillsItself()
    {
        await using var cluster = await MillraceCluster.Start();
        using var admin = Admin(cluster.Bootstrap);
        await Create(cluster, admin, "t", partitions: 3, replicas: -1);
        using var load = new NumberedLoad(cluster.Bootstrap, "t", 3);
        var dead = cluster.Controller;
        for (var round = FaultRun.Rounds(1, 10); round > 0; round--)
        {
            await InSync(cluster, admin, "t");
            await load.Advance();
            await (dead = cluster.Controller).Kill();
            var watch = Stopwatch.StartNew();
            await load.Advance();
            FaultRun.Report($"Writes resumed {watch.ElapsedMilliseconds} ms after kill -9 of the controller.");
            dead.Wipe();
            await dead.Start();

            // A wiped voter is ready, and can be in sync, before its new etcd member votes.
            await new CommandLine(dead.Bootstrap).Run("cluster status --wait 120");
        }

        await InSync(cluster, admin, "t");
        await load.Stop();

        // The refilled node is needed for the quorum and for the minimum ISR.
        await cluster.Nodes.First(node => node != dead).Kill();
        await Create(cluster, admin, "after", partitions: 1, replicas: 2);
        load.AssertAllAreIn(dead.Bootstrap);

        await cluster.Nodes.First(node => node != dead && node.IsRunning).Kill();
        using var http = new HttpClient();
        await Poll.Until(
            async () => (await http.GetAsync($"http://{dead.Http}/readyz", Cancellation)).StatusCode
                == HttpStatusCode.ServiceUnavailable,
            () => cluster.Errors);
        Assert.Equal(0, await dead.Terminate());
    }

    [Fact]
    public async Task AReleasedSingleNodeBecomesTheFirstOfThreeAndRollsUnderLoad()
    {
        await using var cluster = new MillraceCluster("log.retention.ms=-1");
        var folder = Path.GetDirectoryName(cluster[1].Data)!;
        await using (var file = File.OpenRead(Checkout.File("tests", "Integration", "Upgrade", "format-1.tar.gz")))
        await using (var archive = new GZipStream(file, CompressionMode.Decompress))
            await TarFile.ExtractToDirectoryAsync(archive, folder, overwriteFiles: false, Cancellation);
        var clusterId = File.ReadLines($"{cluster[1].Data}/meta.properties")
            .Single(it => it.StartsWith("cluster", Ordinal));
        var empty = Task.WhenAll(cluster[2].Start(), cluster[3].Start());
        await Poll.Until(() => cluster[3].AllErrors.Contains("is waiting for", Ordinal), () => cluster.Errors);
        await Task.WhenAll(empty, cluster[1].Start());

        Assert.Contains(clusterId, File.ReadLines($"{cluster[3].Data}/meta.properties"));
        Assert.Equal(["1", "2"], NumberedLoad.Read(cluster[2].Bootstrap, "orders", 2).SelectMany(values => values));
        using var admin = Admin(cluster.Bootstrap);
        await InSync(cluster, admin, "__consumer_offsets");
        await Create(cluster, admin, "t", partitions: 3, replicas: 3);
        using var load = new NumberedLoad(cluster.Bootstrap, "t", 3);
        foreach (var node in cluster.Nodes)
        {
            await load.Advance();
            Assert.Equal(0, await node.Terminate());
            await load.Advance();
            await node.Start();
            await InSync(cluster, admin, "t");
        }

        await load.Stop();
        load.AssertAllAreIn(cluster.Bootstrap);
        Assert.Contains("is shutting down; its partitions move", cluster.Errors, Ordinal);
        Assert.All(await Task.WhenAll(cluster.Nodes.Select(node => node.Terminate())), code => Assert.Equal(0, code));
        await using var alone = MillraceServer.In(cluster[1].Data);
        Assert.False(await alone.TryStartAgain());
        Assert.Contains("cannot run as a single node", alone.Errors, Ordinal);
    }

    [Fact]
    public async Task AFurtherBrokerJoinsAndWrongNodesAreRefused()
    {
        await using var cluster = await MillraceCluster.Start("broker.session.timeout.ms=600000");
        var foreign = cluster.AddBroker(5);
        foreign.Settings["cluster.id"] = "MkU3OEVBNTcwNTJENDM2Qk";
        cluster.AddBroker(4).Settings["controller.quorum.voters"] = cluster.Voters[..cluster.Voters.LastIndexOf(',')];
        await cluster[4].Start();
        await Poll.Until(() => cluster[4].AllErrors.Contains("voters_setting_outdated", Ordinal), () => cluster.Errors);

        // The controller's session is too long to lapse; the duplicate's own setting only ends its retries sooner.
        var duplicate = cluster.AddBroker(4);
        duplicate.Settings["broker.session.timeout.ms"] = "600";
        await Task.WhenAll(
            AssertRefused(foreign, "belongs to cluster MkU3OEVBNTcwNTJENDM2Qk"),
            AssertRefused(duplicate, "Another running node has node.id 4"));

        using var admin = Admin(cluster[4].Bootstrap);
        await Create(cluster, admin, "t", partitions: 1, replicas: 4);
        var tooMany = await Assert.ThrowsAsync<CreateTopicsException>(
            () => admin.CreateTopicsAsync([new() { Name = "u", NumPartitions = 1, ReplicationFactor = 5 }]));
        Assert.Equal(ErrorCode.InvalidReplicationFactor, tooMany.Results[0].Error.Code);

        static async Task AssertRefused(ClusterNode node, string message)
        {
            Assert.False(await node.TryStart());
            Assert.Equal(1, await node.Process.Exit(Cancellation));
            Assert.Contains(message, node.AllErrors.Split("Cannot run in the cluster")[^1], Ordinal);
        }
    }

    /// <summary>Repeats the request, because a failover or a fenced broker on a busy machine can fail it.</summary>
    private static Task Create(
        MillraceCluster cluster, IAdminClient admin, string topic, int partitions, short replicas) => Poll.Until(
        async () =>
        {
            try
            {
                await admin.CreateTopicsAsync(
                    [new() { Name = topic, NumPartitions = partitions, ReplicationFactor = replicas }],
                    new() { RequestTimeout = TimeSpan.FromSeconds(10) });
                return true;
            }
            catch (KafkaException failure)
            {
                return failure is CreateTopicsException { Results: [{ Error.Code: ErrorCode.TopicAlreadyExists }] };
            }
        },
        () => $"{topic} cannot be created.\n{cluster.Errors}");

    private static IAdminClient Admin(string bootstrap) =>
        new AdminClientBuilder(new AdminClientConfig { BootstrapServers = bootstrap })
            .SetLogHandler((_, _) => { }).Build();

    private static Task InSync(MillraceCluster cluster, IAdminClient admin, string topic) => Poll.Until(
        () =>
        {
            try
            {
                return admin.GetMetadata(topic, TimeSpan.FromSeconds(2)).Topics is [{ Partitions: [_, ..] all }]
                    && all.TrueForAll(partition => partition.InSyncReplicas.Length == 3);
            }
            catch (KafkaException)
            {
                return false;
            }
        },
        () => $"{topic} does not get three in-sync replicas.\n{cluster.Errors}");
}
