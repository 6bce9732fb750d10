using System.CommandLine;
using Millrace.Admin;
using Millrace.Commands.Answers;
using Millrace.Protocol;

namespace Millrace.Commands;

/// <summary>
/// A command that asks a cluster or changes it, any one that speaks Kafka's protocol. What it finds out is an
/// <see cref="Answer"/>; a failure is one line on stderr and an exit code.
/// </summary>
/// <param name="name">As it is typed.</param>
/// <param name="description">One sentence.</param>
/// <param name="examples">Whole command lines for --help.</param>
internal sealed class ClusterCommand(string name, string description, params string[] examples)
    : DocumentedCommand(name, description, examples)
{
    public ClusterCommand Runs(Func<ClusterRun, Task> work) => Runs(async run =>
    {
        await work(run);
        return ExitCode.Success;
    });

    /// <param name="work">Ends with an exit code.</param>
    public ClusterCommand Runs(Func<ClusterRun, Task<int>> work)
    {
        var output = Options.OfType<Option<AnswerForm>>().FirstOrDefault();
        if (output is null)
            Options.Add(output = Answer.Option());
        ClusterOptions.AddTo(this);
        SetAction((arguments, cancelled) => Failure.RunAsync(async () =>
        {
            using var cluster = ClusterOptions.Connect(arguments);
            return await work(new ClusterRun(
                arguments, cluster, new Answer(arguments.GetValue(output), Console.Out), cancelled));
        }));
        return this;
    }
}

/// <summary>One run of a <see cref="ClusterCommand"/>.</summary>
internal sealed record ClusterRun(
    ParseResult Arguments, KafkaCluster Cluster, Answer Answer, CancellationToken Cancelled)
{
    /// <summary>For commands that choose what they change: without it they only show it.</summary>
    public static Option<bool> Execute() => new("--execute") { Description = "Do it; without this it is only shown." };

    public T? Get<T>(Option<T> option) => Arguments.GetValue(option);

    /// <summary>An argument that can't be left out.</summary>
    public T Get<T>(Argument<T> argument) => Arguments.GetValue(argument)!;

    /// <summary>For commands that delete or change: a name that does not exist is no failure.</summary>
    public static Option<bool> IfExists() => new("--if-exists") { Description = "Succeed if it does not exist." };

    /// <summary>Does the work for one name after the other. If one fails, those before it are still reported.</summary>
    /// <param name="what">The result in one word, such as created.</param>
    /// <param name="names">What is worked on.</param>
    /// <param name="work">Does it for one name.</param>
    /// <param name="tolerated">An error that is reported as "exists" or "absent", and is no failure.</param>
    public async Task EachAsync(
        string what, IReadOnlyCollection<string> names, Func<string, Task> work, ErrorCode? tolerated = null)
    {
        var done = new List<(string, string)>();
        try
        {
            foreach (var name in names)
            {
                try
                {
                    await work(name);
                    done.Add((name, what));
                }
                catch (ClusterException refused) when (refused.Code == tolerated)
                {
                    done.Add((name, tolerated == ErrorCode.TopicAlreadyExists ? "exists" : "absent"));
                }
            }
        }
        finally
        {
            if (done.Count > 0)
                Answer.Did(done);
        }
    }

    public void TellIfDry(Option<bool> execute)
    {
        if (!Get(execute))
            Console.Error.WriteLine("Nothing was changed: --execute does it.");
    }
}
