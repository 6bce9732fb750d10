using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Millrace.Shared;

namespace Millrace.Integration.Chaos;

/// <summary>
/// The fault in which a voter is removed and added again, and each change is interrupted by another fault as soon as
/// the cluster has stored it. Nobody repeats the command, so the cluster must end the change by itself.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="interrupt">Injects and undoes the other fault, and returns what it did.</param>
internal sealed class VoterChanges(ChaosCluster cluster, Func<Task<string>> interrupt)
{
    public async Task<string> Inject(Machine voter)
    {
        var removal = await Change($"Node {voter.Id} is being removed", "remove", $"{voter.Id}");
        await AwaitVoters(Network.Nodes.Where(node => node != voter.Id));
        await cluster.Until(() => !HasEtcdData(voter), () => $"Node {voter.Id} keeps its etcd member.");
        await cluster.Settle();

        var entry = $"{voter.Id}@{Network.Address(voter.Id)}:{Network.ControllerPort}";
        var addition = await Change($"Node {voter.Id} is being added", "add", entry);
        await AwaitVoters(Network.Nodes);
        await Until(["status", "-o", "json"], status => !status.Contains("voter_change", StringComparison.Ordinal));
        return $"removed while {removal}, and added while {addition}";
    }

    private static bool HasEtcdData(Machine machine) =>
        Directory.Exists(Path.Combine(machine.Data, "__cluster_metadata-0", "etcd", "data"));

    private async Task<string> Change(string logLine, params string[] arguments)
    {
        var before = Count();
        var refusal = "";

        // After the last fault, the active controller may not have heard from all voters yet, and refuses.
        await Poll.Until(
            async () =>
            {
                await using var command = Start(["voter", .. arguments]);
                var output = command.Output.ReadToEndAsync(TestContext.Current.CancellationToken);
                await cluster.Until(() => Count() > before || output.IsCompleted, () => command.Errors);
                refusal = command.Errors;
                return Count() > before;
            },
            () => $"The change does not begin: {refusal}");
        return await interrupt();

        int Count() => cluster.Machines.Sum(machine => Regex.Count(machine.Log, logLine));
    }

    private Task AwaitVoters(IEnumerable<int> expected) => Until(
        ["voter", "list", "-o", "json"],
        list => JsonNode.Parse(list)!.AsArray().Where(node => $"{node!["role"]}" != "observer")
            .Select(node => (int)node!["id"]!).SequenceEqual(expected));

    private Task Until(string[] arguments, Func<string, bool> isExpected)
    {
        var output = "";
        return Poll.Until(
            async () =>
            {
                await using var command = Start(arguments);
                using var deadline = ChildProcess.Deadline();
                output = await command.Output.ReadToEndAsync(deadline.Token);
                return await command.Exit(deadline.Token) == 0 && isExpected(output);
            },
            () => $"The change of the voters does not end: {output}");
    }

    private ChildProcess Start(string[] arguments)
    {
        var launcher = cluster.Network[Network.Clients].Launcher;
        return ChildProcess.Start(launcher[0],
            [.. launcher[1..], MillraceServer.Program, "cluster", .. arguments, "--bootstrap", Network.Bootstrap]);
    }
}
