using System.Formats.Tar;
using System.IO.Compression;
using Confluent.Kafka;
using Millrace.Integration.Broker;
using Millrace.Integration.Commands;
using Millrace.Integration.Connect;
using Millrace.Integration.Upgrade;
using Millrace.Shared;

namespace Millrace.Integration.Cluster;

/// <summary>
/// Upgrades of a cluster of release 0.2.0 (commit 9998a552). format-2-cluster.tar.gz is what its three nodes left after
/// kill -9. The archive never changes. To record another format, name that release's program in MILLRACE_RELEASE and
/// set MILLRACE_WRITE_RELEASE.
/// </summary>
public sealed class ReleasedClusterTests
{
    private const string Schema = """{"type":"record","name":"Order","fields":[{"name":"id","type":"int"}]}""";
    private const string MasterKey = "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f";
    private static readonly string Archive =
        Checkout.File("tests", "Integration", "Upgrade", "format-2-cluster.tar.gz");

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Format2OpensWholeAndContinues()
    {
        if (Environment.GetEnvironmentVariable("MILLRACE_WRITE_RELEASE") is not null)
            await Record();
        await using var cluster = RecordedCluster();
        await Extract(cluster);
        await cluster.StartAll();
        await Run(cluster, "", "cluster", "status", "--wait", "100");

        await Run(cluster, "c:3\n", "produce", "orders", "-k", ":", "-p", "0");
        Assert.Equal([["1", "3"], ["2"]], NumberedLoad.Read(cluster.Bootstrap, "orders", 2));
        Assert.Equal([["diagnosis"]], NumberedLoad.Read(cluster.Bootstrap, "patients", 1));
        using var producer = new LedgerProducer(cluster.Bootstrap); // aborts the transaction that was left open
        producer.Commit("after");
        await CommitMarkers.AwaitAsync(cluster.Bootstrap, "ledger");
        Assert.Equal([["committed", "after"]], NumberedLoad.Read(cluster.Bootstrap, "ledger", 1));
        using var consumer = Consumer(cluster);
        Assert.Equal(1, consumer.Committed([new TopicPartition("orders", 1)], TimeSpan.FromMinutes(1))[0].Offset);
        Assert.Contains("123456", await Run(cluster, "", "topic", "describe", "orders"), StringComparison.Ordinal);
        Assert.Contains("ann", await Run(cluster, "", "user", "list"), StringComparison.Ordinal);
        Assert.Equal(Schema, await ValidatedTopics.Rest.GetStringAsync(
            $"http://{cluster[2].Http}/subjects/orders-value/versions/1/schema", Cancellation));
    }

    /// <summary><c>./dev upgrade</c> builds releases 0.2.0 and 0.6.0, and runs this test.</summary>
    [Theory(Explicit = true)]
    [InlineData("MILLRACE_RELEASE")]
    [InlineData("MILLRACE_LAST_RELEASE")]
    public async Task NodesAreUpgradedInTurnWithoutAClientError(string releaseVariable)
    {
        await using var cluster = new MillraceCluster();
        cluster.Nodes.ForEach(node => node.Program = MillraceServer.RequireRelease(releaseVariable));
        await cluster.StartAll();
        await Run(cluster, "", "topic", "create", "numbers", "-p", "6");
        await Run(cluster, "", "topic", "create", "ledger", "-p", "1");
        using var load = new NumberedLoad(cluster.Bootstrap, "numbers", 6);
        using var producer = new LedgerProducer(cluster.Bootstrap);
        var committed = new List<string>();

        // The active controller goes last, so that it serves new brokers, and its successor an old one.
        var controller = cluster.Controller;
        foreach (var node in cluster.Nodes.OrderBy(node => node == controller))
        {
            await Use(node == controller ? null : $"before{node.Id}");
            Assert.Equal(0, await node.Terminate());
            await Use(null);
            node.Program = MillraceServer.Program;
            await node.Start();
            await Run(cluster, "", "cluster", "status", "--wait", "100");
        }

        await Use("after");
        await ChangeVoters(cluster, "no longer a voter", "remove", $"{controller.Id}");
        await Use("without");
        await ChangeVoters(cluster, "is a voter at", "add", cluster.Voters.Split(',')[controller.Id - 1]);
        await Run(cluster, "", "cluster", "status", "--wait", "100");
        await Use("with");
        await load.Stop();
        load.AssertAllAreIn(cluster.Bootstrap);
        await CommitMarkers.AwaitAsync(cluster.Bootstrap, "ledger");
        Assert.Equal([committed], NumberedLoad.Read(cluster.Bootstrap, "ledger", 1));

        async Task Use(string? newTopic)
        {
            await load.Advance();
            committed.Add($"{committed.Count}");
            producer.Commit(committed[^1]);
            if (newTopic is not null)
                await Run(cluster, "", "topic", "create", newTopic);
        }
    }

    private static Task ChangeVoters(MillraceCluster cluster, string expected, params string[] arguments) =>
        VoterChangeTests.Until(cluster, cluster[1], expected, ["cluster", "voter", .. arguments]);

    /// <summary>The quorum stores the voters' addresses, so they are the same in every run.</summary>
    private static MillraceCluster RecordedCluster()
    {
        // The archive gets older, and nothing in it may expire.
        var cluster = new MillraceCluster("log.retention.ms=-1", $"offsets.retention.minutes={int.MaxValue}",
            "controller.quorum.voters=1@127.0.2.1:9093,2@127.0.2.2:9093,3@127.0.2.3:9093");
        foreach (var node in cluster.Nodes)
        {
            var keyFile = Path.Combine(node.Data, "..", "master.key");
            File.WriteAllText(keyFile, MasterKey);
            node.Settings["encryption.master.key.file"] = Path.GetFullPath(keyFile);
            node.Settings["listeners"] = $"PLAINTEXT://{node.Bootstrap},CONTROLLER://127.0.2.{node.Id}:9093";
        }

        return cluster;
    }

    private static async Task Record()
    {
        await using var cluster = RecordedCluster();
        cluster.Nodes.ForEach(node => node.Program = MillraceServer.RequireRelease());
        await cluster.StartAll();
        await Run(cluster, "", "topic", "create", "orders", "-p", "2", "-c", "max.message.bytes=123456");
        await Run(cluster, "", "topic", "create", "patients", "-p", "1", "-c", "encryption.enable=true");
        await Run(cluster, "", "topic", "create", "ledger", "-p", "1");
        await Run(cluster, "a:1\n", "produce", "orders", "-k", ":", "-p", "0");
        await Run(cluster, "b:2\n", "produce", "orders", "-k", ":", "-p", "1", "-z", "zstd");
        await Run(cluster, "diagnosis\n", "produce", "patients");
        await Run(cluster, "secret\n", "user", "set", "ann");
        await ValidatedTopics.Register(cluster[1].Http, "orders-value", "AVRO", Schema);
        using var consumer = Consumer(cluster);
        consumer.Commit([new TopicPartitionOffset("orders", 1, 1)]);
        using var producer = new LedgerProducer(cluster.Bootstrap);
        producer.Commit("committed");
        producer.Abort("aborted");
        producer.LeaveOpen("open");
        await Task.WhenAll(cluster.Nodes.Select(node => node.Kill()));

        // tar leaves out etcd's sockets.
        var root = Path.GetFullPath(Path.Combine(cluster[1].Data, "..", ".."));
        await ChildProcess.Run("", "tar", [
            "-C", root, "-cf", Archive, "-I", "gzip -9", "--owner=0", "--group=0",
            "--transform", @"s|^node\(.\)-./data|\1|",
            .. cluster.Nodes.Select(node => Path.GetRelativePath(root, node.Data)),
        ]);
    }

    private static async Task Extract(MillraceCluster cluster)
    {
        var root = Path.GetFullPath(Path.Combine(cluster[1].Data, "..", ".."));
        await using (var archive = new GZipStream(File.OpenRead(Archive), CompressionMode.Decompress))
            await TarFile.ExtractToDirectoryAsync(archive, root, overwriteFiles: false, Cancellation);
        cluster.Nodes.ForEach(node => Directory.Move(Path.Combine(root, $"{node.Id}"), node.Data));
    }

    private static Task<string> Run(MillraceCluster cluster, string input, params string[] arguments) =>
        InProcess.Run(input, [.. arguments, "--bootstrap", cluster.Bootstrap]);

    private static IConsumer<Ignore, Ignore> Consumer(MillraceCluster cluster) => new ConsumerBuilder<Ignore, Ignore>(
        new ConsumerConfig { BootstrapServers = cluster.Bootstrap, GroupId = "billing" }).Build();
}
