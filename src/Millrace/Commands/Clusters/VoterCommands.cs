using System.CommandLine;
using Millrace.Base.Config;
using Millrace.Broker.Cluster;
using Millrace.Configuration;

namespace Millrace.Commands.Clusters;

/// <summary><c>millrace cluster voter list|add|remove</c>.</summary>
internal static class VoterCommands
{
    private const int FewestThatSurviveAFailure = 3;

    public static Command Create() => new("voter", "The voters of the metadata quorum.") { List(), Add(), Remove() };

    private static ClusterCommand List() =>
        new ClusterCommand("list", "Show the voters with their addresses, and the nodes that only follow the metadata.",
            "millrace cluster voter list")
        .Runs(ShowAsync);

    private static ClusterCommand Add()
    {
        var entry = new Argument<string>("voter")
        {
            Description = "ID@HOST:PORT: the node's id, and where other nodes reach its controller listener.",
        };
        return new ClusterCommand("add", "Make a running controller a voter, or give a voter another address.",
            "millrace cluster voter add 4@kafka4:9093") { entry }
        .Runs(async run =>
        {
            var voter = Voter.Parse(run.Get(entry)!) ?? throw new UsageException(
                $"{run.Get(entry)}: give the voter as ID@HOST:PORT, such as 4@kafka4:9093.");
            await run.Cluster.Voters.AddAsync(voter.Id, new HostPort(voter.Host, voter.Port), run.Cancelled);
            Console.Error.WriteLine($"Node {voter.Id} is a voter at {voter.Address}.");
        });
    }

    private static ClusterCommand Remove()
    {
        var node = new Argument<int>("node") { Description = "The voter's id." };
        return new ClusterCommand("remove", "Take a voter out of the quorum, whether it runs or not.",
            "millrace cluster voter remove 3") { node }
        .Runs(async run =>
        {
            var id = run.Get(node);
            var voters = (await run.Cluster.Voters.ListAsync(run.Cancelled)).Count(it => it.Role != "observer");
            await run.Cluster.Voters.RemoveAsync(id, run.Cancelled);
            Console.Error.WriteLine($"Node {id} is no longer a voter. A broker keeps its replicas; to remove it too, "
                + $"run 'millrace cluster decommission {id}'.");
            if (voters <= FewestThatSurviveAFailure)
                Console.Error.WriteLine("The quorum now stops if any voter fails. Add voters until there are three.");
        });
    }

    private static async Task ShowAsync(ClusterRun run) =>
        run.Answer.Show(await run.Cluster.Voters.ListAsync(run.Cancelled));
}
