using System.CommandLine;
using System.CommandLine.Completions;
using Millrace.Admin;
using Millrace.Commands.Answers;

namespace Millrace.Commands;

/// <summary>Arguments and options that name what is in a cluster. The shell completes them by asking it.</summary>
internal static class ClusterNames
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    public static Argument<string> Topic() => Completed(
        new Argument<string>("topic") { Description = "The topic's name." }, Topics);

    public static Argument<string[]> TopicsArgument(string description) => Completed(
        new Argument<string[]>("topic") { Description = description, Arity = ArgumentArity.OneOrMore }, Topics);

    public static Argument<string> Group() => Completed(
        new Argument<string>("group") { Description = "The group's id." }, Groups);

    public static Argument<string[]> GroupsArgument(string description, ArgumentArity arity) => Completed(
        new Argument<string[]>("group") { Description = description, Arity = arity }, Groups);

    public static Argument<string> TransactionalId() => Completed(
        new Argument<string>("transactional-id") { Description = "The producer's transactional.id." },
        async (cluster, cancelled) => (await cluster.Transactions.ListAsync(cancelled)).Select(found => found.Id));

    private static async Task<IEnumerable<string>> Topics(KafkaCluster cluster, CancellationToken cancelled) =>
        (await cluster.Topics.ListAsync(cancelled)).Select(topic => topic.Name);

    private static async Task<IEnumerable<string>> Groups(KafkaCluster cluster, CancellationToken cancelled) =>
        (await cluster.Groups.ListAsync(cancelled)).Select(group => group.Id);

    /// <summary>An argument whose values the cluster knows.</summary>
    public static Argument<T> Completed<T>(
        Argument<T> argument, Func<KafkaCluster, CancellationToken, Task<IEnumerable<string>>> names)
    {
        argument.HelpName = argument.Name; // or --help would ask the cluster for names to show
        argument.CompletionSources.Add(context => Ask(context, names));
        return argument;
    }

    /// <summary>Who presses the tab key is told nothing of a cluster that does not answer.</summary>
    private static IEnumerable<string> Ask(
        CompletionContext context, Func<KafkaCluster, CancellationToken, Task<IEnumerable<string>>> names)
    {
        try
        {
            using var cluster = ClusterOptions.Connect(context.ParseResult);
            using var patience = new CancellationTokenSource(Patience);
            return names(cluster, patience.Token).GetAwaiter().GetResult()
                .Where(name => name.StartsWith(context.WordToComplete, StringComparison.Ordinal)
                    && TerminalText.IsSafe(name)); // the shell would print the others as they are
        }
        catch (Exception)
        {
            return [];
        }
    }
}
