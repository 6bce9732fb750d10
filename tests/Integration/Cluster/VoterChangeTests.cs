using System.Text.Json.Nodes;
using Millrace.Integration.Commands;
using Millrace.Shared;

namespace Millrace.Integration.Cluster;

/// <summary>The voters of real nodes with real etcd change while the cluster serves.</summary>
public sealed class VoterChangeTests
{
    private const StringComparison Ordinal = StringComparison.Ordinal;
    private const string VotersKey = "controller.quorum.voters";
    private const string BootstrapKey = "controller.quorum.bootstrap.servers";

    [Fact]
    public async Task KafkasToolReplacesTheActiveControllerUnderLoad()
    {
        await using var jvm = ChildProcess.Start("env", Java.Command("Tools"));
        await using var cluster = await MillraceCluster.Start();
        var added = AddController(cluster, 4);
        await added.Start();
        await Run(added, 0, "topic", "create", "t", "-p", "2", "-r", "3");
        Assert.DoesNotContain("etcd member serves", added.Process.Errors, Ordinal);
        using var load = new NumberedLoad(cluster.Bootstrap, "t", 2);
        var file = Path.Combine(Path.GetDirectoryName(added.Data)!, "server.properties");

        await Tool($"--bootstrap-server {cluster.Bootstrap} --command-config {file} add-controller", "already a voter");
        await load.Advance();
        var former = cluster.Controller;
        var remove = $"remove-controller -i {former.Id} -d {DirectoryId(former)}";
        await Tool($"--bootstrap-controller {Address(added)} {remove}", "is not among voters");
        await load.Advance();

        var status = await Tool($"--bootstrap-server {added.Bootstrap} describe --status");
        var voters = status.Split("CurrentVoters:")[1].Split("CurrentObservers:")[0];
        var endpoint = $"CONTROLLER://{Address(added)}";
        Assert.Contains($$"""{"id": 4, "directoryId": "{{DirectoryId(added)}}", "endpoints": ["{{endpoint}}"]}""",
            voters, Ordinal);
        Assert.DoesNotContain(DirectoryId(former), voters, Ordinal);

        // Without the removed node and one more, the quorum needs the new member's vote.
        await Poll.Until(
            () => !Directory.Exists($"{former.Data}/__cluster_metadata-0/etcd/data"), () => cluster.Errors);
        await load.Stop();
        await Run(added, 0, "cluster", "status", "--wait", "100");
        load.AssertAllAreIn(cluster.Bootstrap);
        await cluster.Nodes.First(node => node != former).Kill();
        await Until(cluster, added, "leader", "cluster", "voter", "list");
        await Run(added, 0, "topic", "create", "after", "-r", "1");

        async Task<string> Tool(string command, string done = "(never)")
        {
            var result = (IsDone: false, Output: "");

            // On a busy machine the change can outlast the request, and then ends by itself.
            await Poll.Until(
                async () => (result = await KafkaTool(jvm, $"MetadataQuorumCommand {command}")).IsDone
                    || jvm.Errors.Contains(done, Ordinal),
                () => result.Output + jvm.Errors + cluster.Errors);
            return result.Output;
        }
    }

    [Fact(Explicit = true)]
    public async Task ADeadVoterIsReplacedAndALostMajorityIsRebuiltAtNewAddresses()
    {
        await using var cluster = await MillraceCluster.Start();
        await Run(cluster[1], 0, "topic", "create", "t", "-p", "2");
        using var load = new NumberedLoad(cluster.Bootstrap, "t", 2);
        var added = AddController(cluster, 4);
        added.Settings[VotersKey] = $"{cluster.Voters},4@{Address(added)}";
        added.Settings.Remove(BootstrapKey);
        await added.Start();
        await cluster[3].Kill();

        Assert.Contains("voter remove 3", await Run(added, 1, "cluster", "decommission", "3"), Ordinal);
        await Until(cluster, added, "no longer a voter", "cluster", "voter", "remove", "3");
        await Until(cluster, added, "is a voter at", "cluster", "voter", "add", $"4@{Address(added)}");
        await Run(added, 0, "cluster", "decommission", "3");
        Assert.False(await cluster[3].TryStart());
        Assert.Contains("was unregistered", cluster[3].Process.Errors, Ordinal);
        Assert.Contains("voters_setting_outdated", await Healthy(added), Ordinal);
        await load.Stop();

        await Task.WhenAll(cluster[1].Kill(), cluster[2].Kill());
        cluster[1].Wipe();
        cluster[2].Wipe();

        // The lost voters return on other machines.
        await added.Terminate();
        ClusterNode[] voters = [cluster[1], cluster[2], added];
        Array.ForEach(voters[..2], Move);
        Array.ForEach(voters, node => node.Settings[VotersKey] = Entries(voters));
        var started = Task.WhenAll(voters.Select(node => node.Start()));
        string[] recover = ["cluster", "recover", "--bootstrap-controller", Address(added)];
        await Until(cluster, added, "majority_lost", [.. recover, "-o", "json"]);
        await Run(added, null, [.. recover, "--execute"]);
        await started;

        await Healthy(added);
        Assert.Equal(Entries(cluster[1], cluster[2], added), await Voters(added));
        load.AssertAllAreIn(added.Bootstrap);
    }

    [Fact(Explicit = true)]
    public async Task EmptyVotersKeepTheirNewAddressesAgainstTheSurvivorsSetting()
    {
        await using var cluster = await MillraceCluster.Start();
        await Run(cluster[1], 0, "topic", "create", "t");
        var lost = cluster.Nodes[1..];
        await Task.WhenAll(lost.Select(node => node.Kill()));
        lost.ForEach(node => node.Wipe());
        lost.ForEach(Move);
        cluster.Nodes.ForEach(node => node.Settings[VotersKey] = Entries([.. cluster.Nodes]));
        var started = Task.WhenAll(lost.Select(node => node.Start()));
        await Poll.Until(
            () => lost.TrueForAll(node => node.AllErrors.Contains("the same list", Ordinal)),
            () => cluster.Errors);

        await cluster[1].Kill();
        started = Task.WhenAll(started, cluster[1].Start());
        string[] recover = ["cluster", "recover", "--bootstrap-controller", Address(cluster[1])];
        await Until(cluster, cluster[1], "majority_lost", [.. recover, "-o", "json"]);
        await Run(cluster[1], null, [.. recover, "--execute"]);
        await started;
        await Run(cluster[2], 0, "topic", "describe", "t");
    }

    [Fact(Explicit = true)]
    public async Task VotersMoveOneByOneAndAllAtOnceAndOneReturnsFromABackup()
    {
        await using var cluster = await MillraceCluster.Start();
        await Run(cluster[1], 0, "topic", "create", "t", "-p", "2");
        using var load = new NumberedLoad(cluster.Bootstrap, "t", 2);
        await cluster[1].Terminate();
        using var backup = await DataBackup.Of(cluster[1].Data);
        await cluster[1].Start();
        await Healthy(cluster[1]);

        // One gets its address after it has moved, and one before.
        await cluster[3].Terminate();
        Move(cluster[3]);
        cluster[3].Settings[VotersKey] = Entries([.. cluster.Nodes]);
        await cluster[3].Start();
        await Until(cluster, cluster[1], $"voter add {Entries(cluster[3])}", "cluster", "status");
        await Until(cluster, cluster[1], "is a voter at", "cluster", "voter", "add", $"3@{Address(cluster[3])}");
        await Healthy(cluster[1]);
        await cluster[2].Terminate();
        Move(cluster[2]);
        await Until(cluster, cluster[1], "is a voter at", "cluster", "voter", "add", $"2@{Address(cluster[2])}");
        await cluster[2].Start();
        await Healthy(cluster[1]);
        await load.Advance();
        await load.Stop();

        // Neither its settings nor its directory has an address at which another voter is.
        await cluster[1].Terminate();
        await backup.RestoreTo(cluster[1].Data);
        await cluster[1].Start();
        await Healthy(cluster[1]);

        // Its directory is like a copy now, with the settings of another cluster.
        await cluster[1].Terminate();
        Move(cluster[1]);
        cluster[1].Settings[VotersKey] = $"{Entries(cluster[1])},2@127.0.0.1:{FreePort.Next()}";
        Assert.False(await cluster[1].TryStart());
        Assert.Contains("To start a copy of that cluster", cluster[1].Process.Errors, Ordinal);

        await Task.WhenAll(cluster[2].Terminate(), cluster[3].Terminate());
        cluster.Nodes.ForEach(Move);
        cluster.Nodes.ForEach(node => node.Settings[VotersKey] = Entries([.. cluster.Nodes]));
        await cluster.StartAll();
        await Healthy(cluster[1]);
        Assert.Equal(Entries([.. cluster.Nodes]), await Voters(cluster[1]));
        load.AssertAllAreIn(cluster.Bootstrap);
    }

    [Fact(Explicit = true)]
    public async Task OneControllerGrowsToThreeAndRejoinsThemFromAnEmptyDisk()
    {
        await using var cluster = new MillraceCluster();
        var broker = cluster.AddBroker(4);
        foreach (var node in cluster.Nodes)
        {
            node.Settings.Remove(VotersKey);
            node.Settings[BootstrapKey] = Address(cluster[1]);
            node.Settings["process.roles"] = node == broker ? "broker" : "controller";
        }

        await cluster.StartAll();
        await Run(broker, 0, "topic", "create", "t");
        foreach (var node in cluster.Nodes[1..3])
            await Until(cluster, broker, "is a voter at", "cluster", "voter", "add", Entries(node));

        // Its settings name only itself.
        await cluster[1].Kill();
        cluster[1].Wipe();
        await cluster[1].Start();
        await Poll.Until(
            () => cluster[1].Process.Errors.Contains("as a new etcd member", Ordinal), () => cluster.Errors);
        await Healthy(broker);

        foreach (var id in (string[])["2", "3"])
            await Until(cluster, broker, "no longer a voter", "cluster", "voter", "remove", id);
        await Task.WhenAll(cluster[2].Kill(), cluster[3].Kill());
        await Run(broker, 0, "topic", "create", "after");
        Assert.Equal(Entries(cluster[1]), await Voters(broker));
    }

    private static ClusterNode AddController(MillraceCluster cluster, int id)
    {
        var node = cluster.AddBroker(id);
        node.Settings.Remove(VotersKey);
        node.Settings[BootstrapKey] = $"{Address(cluster[1])},{Address(cluster[2])}";
        node.Settings["process.roles"] = "broker,controller";
        Move(node);
        return node;
    }

    private static void Move(ClusterNode node) =>
        node.Settings["listeners"] = $"PLAINTEXT://{node.Bootstrap},CONTROLLER://127.0.0.1:{FreePort.Next()}";

    private static string Address(ClusterNode node) => node.Settings["listeners"].Split("CONTROLLER://")[1];

    private static string Entries(params ClusterNode[] nodes) =>
        string.Join(',', nodes.Select(node => $"{node.Id}@{Address(node)}"));

    private static string DirectoryId(ClusterNode node) =>
        File.ReadLines($"{node.Data}/meta.properties").Single(it => it.StartsWith("directory.id=", Ordinal))[13..];

    private static Task<string> Healthy(ClusterNode node) =>
        Run(node, 0, "cluster", "status", "--wait", "100", "-o", "json");

    private static async Task<string> Voters(ClusterNode node) => string.Join(',',
        JsonNode.Parse(await Run(node, 0, "cluster", "voter", "list", "-o", "json"))!.AsArray()
            .Where(it => $"{it!["role"]}" != "observer").Select(it => $"{it!["id"]}@{it["address"]}"));

    /// <summary>Repeats a command, which a failover on a busy machine can fail.</summary>
    internal static async Task Until(MillraceCluster cluster, ClusterNode node, string text, params string[] arguments)
    {
        var output = "";
        await Poll.Until(
            async () => (output = await Run(node, null, arguments)).Contains(text, Ordinal),
            () => output + cluster.Errors);
    }

    private static async Task<string> Run(ClusterNode node, int? exitCode, params string[] arguments)
    {
        await using var command = InProcess.Start([.. arguments, "--bootstrap", node.Bootstrap]);
        using var deadline = ChildProcess.Deadline();
        var output = await command.Output.ReadToEndAsync(deadline.Token);
        var code = await command.Exit(deadline.Token);
        Assert.True(code == (exitCode ?? code),
            $"{string.Join(' ', arguments)}: {code}\n{output}{command.Errors}{node.AllErrors}");
        return output + command.Errors;
    }

    private static async Task<(bool IsDone, string Output)> KafkaTool(ChildProcess jvm, string command)
    {
        const string Exit = "-- exit ";
        using var deadline = ChildProcess.Deadline();
        await jvm.Input.WriteLineAsync($"org.apache.kafka.tools.{command}".Replace(' ', '\t'));
        await jvm.Input.FlushAsync(deadline.Token);
        var output = "";
        while (await jvm.Output.ReadLineAsync(deadline.Token) is { } line)
        {
            if (line.StartsWith(Exit, Ordinal))
                return (line == $"{Exit}0", output);
            output += $"{line}\n";
        }

        throw new IOException($"The JVM has ended: {output}{jvm.Errors}");
    }
}
