using System.Diagnostics;
using System.Text.Json.Nodes;
using Millrace.Integration.Broker;
using Millrace.Integration.Commands;
using Millrace.Shared;

namespace Millrace.Integration.Cluster;

/// <summary>Real nodes and real etcd after lost disks and restores, and <c>millrace cluster recover</c>.</summary>
public sealed class RecoveryTests
{
    private const StringComparison Ordinal = StringComparison.Ordinal;

    [Fact]
    public async Task ALostMajorityIsRebuiltFromTheSurvivor()
    {
        await using var cluster = await MillraceCluster.Start();
        await Run(cluster, 0, "topic", "create", "t", "-p", "2");
        using var load = new NumberedLoad(cluster.Bootstrap, "t", 2);
        await load.Advance();
        await load.Stop();
        await Run(cluster, 0, "cluster", "status", "--wait", "100");
        await Task.WhenAll(cluster[1].Kill(), cluster[2].Kill());
        await AwaitStep(cluster, "voters_down");
        cluster[1].Wipe();
        cluster[2].Wipe();
        var started = cluster.StartAll();

        var plan = await AwaitStep(cluster, "majority_lost");

        Assert.Equal([false, false, true], plan["nodes"]!.AsArray().Select(node => (int)node!["topics"]! > 0));
        Assert.False(started.IsCompleted);
        await Run(cluster, null, "cluster", "recover", "--execute");
        await started;
        await Run(cluster, 0, "cluster", "status", "--wait", "100");
        load.AssertAllAreIn(cluster[1].Bootstrap);
    }

    [Fact(Explicit = true)]
    public async Task PartitionsThatWaitForACrashedBrokerAreShownAndForced()
    {
        await using var cluster = await MillraceCluster.Start();
        await Run(cluster, 0, "topic", "create", "t", "-p", "3", "-r", "2");
        await Run(cluster, 0, "topic", "create", "other", "-p", "3", "-r", "2");
        using var load = new NumberedLoad(cluster.Bootstrap, "t", 3);
        await load.Advance();
        await load.Stop();
        await Run(cluster, 0, "cluster", "status", "--wait", "100");
        await Task.WhenAll(cluster.Nodes.Select(node => node.Kill()));
        var waited = Stopwatch.StartNew();
        await Run(cluster, 3, "cluster", "status", "--wait", "5");
        Assert.True(waited.Elapsed >= TimeSpan.FromSeconds(5), "--wait gave up while no broker listened.");
        await Task.WhenAll(cluster[2].Start(), cluster[3].Start());

        var plan = await AwaitStep(cluster, "was in sync, and ends at offset");

        Assert.Contains("start broker 1,", plan.ToJsonString(), Ordinal);
        Assert.Contains("waits for the replicas on broker 1", await Run(cluster, 1, "cluster", "status"), Ordinal);
        Assert.Contains("no such topic", await Run(cluster, 2, "cluster", "recover", "--topic", "t:3"), Ordinal);
        Assert.Contains("Done: ", await Run(cluster, 0, "cluster", "recover", "--topic", "t", "--execute"), Ordinal);
        await AwaitStep(cluster, "nothing_to_recover", "--topic", "t");
        Assert.Contains("other-", await Run(cluster, 0, "cluster", "recover"), Ordinal);
        await cluster[1].Start();
        await Run(cluster, 0, "cluster", "status", "--wait", "100");
        load.AssertAllAreIn(cluster.Bootstrap);
    }

    [Fact(Explicit = true)]
    public async Task ARebuildContinuesWithoutABrokerWhoseNewerMetadataIsChosenLater()
    {
        await using var cluster = new MillraceCluster();
        var voters = cluster.Nodes.ToList();
        var broker = cluster.AddBroker(4);
        await cluster.StartAll();
        await Task.WhenAll(cluster.Nodes.Select(node => node.Terminate()));
        var backups = await Task.WhenAll(voters.Select(voter => DataBackup.Of(voter.Data)));
        await cluster.StartAll();
        await Run(cluster, 0, "topic", "create", "later", "-p", "1", "-r", "4");
        using var load = new NumberedLoad(cluster.Bootstrap, "later", 1);
        await load.Advance();
        await load.Stop();
        await Task.WhenAll(cluster.Nodes.Select(node => node.Terminate()));
        foreach (var (voter, backup) in voters.Zip(backups))
        {
            using (backup)
                await backup.RestoreTo(voter.Data);
        }

        var started = Task.WhenAll(voters.Select(voter => voter.Start()));
        string[] atVoter = ["--bootstrap-controller", cluster.Voters.Split('@')[^1]];
        await AwaitStep(cluster, "waits for node 4,", atVoter);
        await Run(cluster, 0, ["cluster", "recover", "--execute", .. atVoter]);
        await started;
        Assert.DoesNotContain("later", await Run(cluster, 0, "topic", "list"), Ordinal);

        started = broker.Start();
        await AwaitStep(cluster, "metadata_conflict");
        var refusal = await Run(cluster, 1, "cluster", "recover", "--execute");
        Assert.True(refusal.Contains("the topics later", Ordinal), refusal);
        await Run(cluster, 0, "cluster", "recover", "--source", "4", "--execute");
        await started;

        await Run(cluster, 0, "cluster", "status", "--wait", "100");
        load.AssertAllAreIn(cluster.Bootstrap);
    }

    [Fact(Explicit = true)]
    public async Task LostControllersAreRebuiltFromABrokerWhileAnotherIsDown()
    {
        await using var cluster = new MillraceCluster();
        var controllers = cluster.Nodes.ToList();
        controllers.ForEach(node => node.Settings["process.roles"] = "controller");
        var broker = cluster.AddBroker(4);
        var absent = cluster.AddBroker(5);
        string[] atBroker = ["--bootstrap", broker.Bootstrap];
        await cluster.StartAll();
        await Run(cluster, 0, ["topic", "create", "t", "-p", "2", "-r", "2", .. atBroker]);
        using var load = new NumberedLoad(broker.Bootstrap, "t", 2);
        await load.Advance();
        await load.Stop();

        // A shutdown writes metadata. If only the absent broker had that, its return would be a conflict.
        await absent.Kill();
        await Task.WhenAll(controllers.Append(broker).Select(node => node.Terminate()));
        controllers.ForEach(node => node.Wipe());

        var started = Task.WhenAll(controllers.Append(broker).Select(node => node.Start()));
        string[] atVoter = ["--bootstrap-controller", cluster.Voters.Split('@')[^1]];
        await AwaitStep(cluster, "waits for node 5,", [.. atVoter, .. atBroker]);
        await Run(cluster, null, ["cluster", "recover", "--execute", .. atVoter, .. atBroker]);
        await started;

        string[] blind = ["cluster", "recover", "--execute", "-o", "json", "--bootstrap", absent.Bootstrap, .. atVoter];
        Assert.Contains("not_inspected", await Run(cluster, 1, blind), Ordinal);
        Assert.Contains("t-0", await Run(cluster, 0, ["cluster", "recover", .. atBroker]), Ordinal);
        await absent.Start();
        await Run(cluster, 0, ["cluster", "status", "--wait", "100", .. atBroker]);
        load.AssertAllAreIn(broker.Bootstrap);
    }

    [Fact]
    public async Task ANodeStartsAgainAfterItsMasterKeyIsLost()
    {
        var key = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(key, new string('1', 64), TestContext.Current.CancellationToken);
            await using var server = await MillraceServer.Start("--set", $"encryption.master.key.file={key}");
            var command = new CommandLine(server.Bootstrap);
            await command.Run("topic create secret -p 1 -c encryption.enable=true");
            await Logs.Write(server.Bootstrap, "secret", "lost");
            await File.WriteAllTextAsync(key, new string('2', 64), TestContext.Current.CancellationToken);
            const string Recover = "cluster recover --data {0} --master-key-file {1} --execute";
            Assert.Contains("A running node", (await command.Try("", Recover, server.Data, key)).Errors, Ordinal);
            await server.Terminate();
            Assert.False(await server.TryStartAgain());

            Assert.Contains("encrypted records of secret-0", await command.Run(Recover, server.Data, key), Ordinal);

            await server.StartAgain();
            await Logs.Write(server.Bootstrap, "secret", "new");
            await command.Run("topic trim secret --before 1 --execute");
            Assert.Equal(["new"], NumberedLoad.Read(server.Bootstrap, "secret", 1)[0]);
            Assert.True(File.Exists(Path.Combine(server.Data, "encryption.keys.1.lost")));
        }
        finally
        {
            File.Delete(key);
        }
    }

    [Fact(Explicit = true)]
    public async Task OnlyASuperUserInspectsAVoterThatWaits()
    {
        const string Login = "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required";
        await using var cluster = new MillraceCluster(
            "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:node",
            "sasl.enabled.mechanisms=PLAIN", "sasl.mechanism.inter.broker.protocol=PLAIN",
            "sasl.mechanism.controller.protocol=PLAIN",
            $"{Login} username=node password=node-secret user_node=node-secret user_app=app-secret;");
        await cluster.StartAll();
        await Run(cluster, 4, As("app"));
        await Task.WhenAll(cluster.Nodes.Select(node => node.Kill()));
        var started = cluster[3].Start();

        await Poll.Until(
            async () => (await Run(cluster, null, As("node"))).Contains("Start nodes 1, 2", Ordinal),
            () => cluster.Errors);

        Assert.Contains("only to super.users", await Run(cluster, 3, As("app")), Ordinal);
        await Task.WhenAll(started, cluster.StartAll());

        string[] As(string user) =>
        [
            "cluster", "recover", "--bootstrap-controller", cluster.Voters.Split('@')[^1],
            "-X", "security.protocol=SASL_PLAINTEXT", "-X", "sasl.mechanism=PLAIN",
            "-X", $"{Login} username={user} password={user}-secret;",
        ];
    }

    private static async Task<JsonNode> AwaitStep(MillraceCluster cluster, string text, params string[] options)
    {
        var output = "";
        string[] command = ["cluster", "recover", "-o", "json", .. options];
        await Poll.Until(
            async () => (output = await Run(cluster, null, command)).Contains(text, Ordinal),
            () => output + cluster.Errors);
        return JsonNode.Parse(output[..(output.LastIndexOf('}') + 1)])!;
    }

    /// <summary>Runs a command, by default against node 3, and returns its output and errors.</summary>
    private static async Task<string> Run(MillraceCluster cluster, int? exitCode, params string[] arguments)
    {
        await using var command = InProcess.Start(
            arguments.Contains("--bootstrap") ? arguments : [.. arguments, "--bootstrap", cluster[3].Bootstrap]);
        using var deadline = ChildProcess.Deadline();
        var output = await command.Output.ReadToEndAsync(deadline.Token);
        var code = await command.Exit(deadline.Token);
        Assert.True(code == (exitCode ?? code),
            $"{string.Join(' ', arguments)}: {code}\n{output}{command.Errors}{cluster.Errors}");
        return output + command.Errors;
    }
}
