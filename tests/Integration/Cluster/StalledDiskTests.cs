using System.Net;
using Confluent.Kafka;
using Millrace.Integration.Commands;
using Millrace.Integration.Faults;
using Millrace.Shared;

namespace Millrace.Integration.Cluster;

/// <summary>
/// Flushes that do not return. Sessions and followers time out later than any test ends, so only the detection of the
/// stall can explain that writes continue.
/// </summary>
public sealed class StalledDiskTests
{
    private const string Stalled = "is stalled: a flush has not returned";

    private static readonly string[] EndlessTimeouts =
        ["broker.session.timeout.ms=600000", "replica.lag.time.max.ms=600000"];

    [Fact]
    public async Task ABrokerGivesUpItsPartitionsAndClientsNamesItsDiskAndReturns()
    {
        await using var cluster = new MillraceCluster(EndlessTimeouts);
        var broker = cluster.AddBroker(4);
        await cluster.StartAll();
        var command = new CommandLine(cluster[1].Bootstrap);
        await NumberedLoad.CreateTopic(cluster.Bootstrap, "numbers", [4, 1, 2], [1, 4, 2]);
        using var load = new NumberedLoad(cluster.Bootstrap, "numbers", 2);
        await load.Advance();

        await using (await Strace.HangDisk(broker))
        {
            await UntilLogged(broker, Stalled);
            await load.Advance();
            await UntilLogged(cluster.Controller, "Broker 4 is fenced");
            await AssertNamesItsDisk(broker, command);
        }

        await command.Run("cluster status --wait 120");
        await load.Stop();
        load.AssertAllAreIn(broker.Bootstrap);
    }

    [Fact]
    public async Task TheControllerKeepsOnlyThePartitionThatHasNoOtherReplica()
    {
        await using var cluster = await MillraceCluster.Start(EndlessTimeouts);
        var controller = cluster.Controller;
        var other = cluster.Nodes.First(node => node != controller);
        var command = new CommandLine(other.Bootstrap);
        await NumberedLoad.CreateTopic(cluster.Bootstrap, "numbers", [1, 2, 3], [2, 3, 1], [3, 1, 2]);
        await NumberedLoad.CreateTopic(cluster.Bootstrap, "sole", [controller.Id]);
        using var load = new NumberedLoad(cluster.Bootstrap, "numbers", 3);
        await load.Advance();

        await using (await Strace.HangDisk(controller))
        {
            await UntilLogged(controller, Stalled);
            await load.Advance();
            await AssertNamesItsDisk(controller, command);
            Assert.Equal(controller.Id, Describe(other, "sole")[0].Leader);
            Assert.All(Describe(other, "numbers"), it => Assert.DoesNotContain(controller.Id, it.InSyncReplicas));
        }

        await command.Run("cluster status --wait 120");
        await load.Stop();
        load.AssertAllAreIn(cluster.Bootstrap);
    }

    [Fact]
    public async Task WritesWaitAndNothingIsFencedWhenAllReplicasHang()
    {
        // The voters keep their disks, so a controller is there that could fence.
        await using var cluster = new MillraceCluster(EndlessTimeouts);
        ClusterNode[] brokers = [cluster.AddBroker(4), cluster.AddBroker(5)];
        await cluster.StartAll();
        var command = new CommandLine(cluster[1].Bootstrap);
        await NumberedLoad.CreateTopic(cluster.Bootstrap, "numbers", [4, 5]);
        await command.Run("topic alter numbers -c min.insync.replicas=1");
        using (var idle = new NumberedLoad(cluster.Bootstrap, "numbers", 1))
        {
            await idle.Advance();
            await idle.Stop();
        }

        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig
        {
            BootstrapServers = cluster.Bootstrap,
        }).SetLogHandler((_, _) => { }).Build();
        Task<DeliveryResult<Null, string>> write;
        await using (await Strace.HangDisk(brokers[0]))
        await using (await Strace.HangDisk(brokers[1]))
        {
            write = producer.ProduceAsync("numbers", new() { Value = "last" }, TestContext.Current.CancellationToken);
            foreach (var broker in brokers)
                await UntilPrinted(command, "cluster status", $"{broker.Data} {Stalled}");
            Assert.Equal([4, 5], Describe(cluster[1], "numbers")[0].InSyncReplicas);
            Assert.False(write.IsCompleted);
            Assert.DoesNotContain("is fenced: it crashed", cluster.Errors, StringComparison.Ordinal);
        }

        Assert.Equal(PersistenceStatus.Persisted, (await write).Status);
    }

    [Fact]
    public async Task ASingleNodeNamesItsDiskAndItsWritesWait()
    {
        await using var server = await MillraceServer.Start("--set", "log.flush.stall.timeout.ms=1000");
        var command = new CommandLine(server.Bootstrap);
        await command.Run("topic create numbers -p 1");
        using var load = new NumberedLoad(server.Bootstrap, "numbers", 1);
        await load.Advance();

        await using (await Strace.BlockFlushes(server, Directory.GetFiles(Path.Combine(server.Data, "numbers-0"))))
            await UntilPrinted(command, "cluster status", $"{server.Data} {Stalled}");

        await load.Advance();
        await command.Run("cluster status --wait 120");
        await load.Stop();
        load.AssertAllAreIn(server.Bootstrap);
    }

    private static async Task AssertNamesItsDisk(ClusterNode node, CommandLine command)
    {
        var disk = $"{node.Data} {Stalled}";
        await UntilLogged(node, "so it closes its clients' connections");
        using var http = SecuredHttp.Client($"http://{node.Http}");
        var ready = await http.Send("GET /readyz");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, ready.Status);
        Assert.Contains(disk, ready.Body, StringComparison.Ordinal);
        var metrics = (await http.Send("GET /metrics")).Body;
        Assert.Contains(
            """millrace_node_problems{kind="disk_stalled",severity="error"} 1""", metrics, StringComparison.Ordinal);
        Assert.Matches($$"""millrace_log_dir_flush_wait_seconds\{directory="{{node.Data}}"\} [1-9]""", metrics);
        await UntilPrinted(command, "cluster status", disk);
        await UntilPrinted(command, "doctor", disk);
    }

    private static Task UntilLogged(ClusterNode node, string text) =>
        Poll.Until(() => node.AllErrors.Contains(text, StringComparison.Ordinal), () => node.AllErrors);

    /// <summary>Repeats the command until it fails and prints the text.</summary>
    private static Task UntilPrinted(CommandLine command, string words, string text)
    {
        var printed = "";
        return Poll.Until(
            async () =>
            {
                var (code, output, errors) = await command.Try("", words);
                printed = output + errors;
                return code == 1 && output.Contains(text, StringComparison.Ordinal);
            },
            () => printed);
    }

    private static List<PartitionMetadata> Describe(ClusterNode node, string topic)
    {
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = node.Bootstrap })
            .SetLogHandler((_, _) => { }).Build();
        return admin.GetMetadata(topic, Patience.Limit).Topics[0].Partitions;
    }
}
