using System.CommandLine;
using Millrace.Admin;
using Millrace.Base.Config;
using Millrace.Client;
using Millrace.Commands.Answers;
using Millrace.Commands.Options;
using Millrace.Protocol;

namespace Millrace.Commands;

/// <summary>
/// A command that queries or changes any Kafka-compatible cluster. It writes its result to an <see cref="Answer"/>; a
/// failure is one line on stderr and an exit code.
/// </summary>
/// <param name="name">The command's name.</param>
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

    /// <param name="work">Runs the command and returns its exit code.</param>
    public ClusterCommand Runs(Func<ClusterRun, Task<int>> work)
    {
        var output = Options.OfType<Option<AnswerForm>>().FirstOrDefault();
        if (output is null)
            Options.Add(output = Answer.Option());
        ClusterOptions.AddTo(this);
        SetAction((arguments, cancelled) => Failure.RunAsync(async () =>
        {
            using var cluster = ClusterOptions.Connect(arguments);
            using var registry = new ClusterRegistry(() => cluster.Settings);
            cluster.Schemas.Own = registry.Open;
            foreach (var warning in Options.Contains(ClusterOptions.SchemaRegistry) ? cluster.Schemas.Warnings() : [])
                await Console.Error.WriteLineAsync(TerminalText.Line(warning));
            var answer = new Answer(arguments.GetValue(output), Console.Out);
            var run = new ClusterRun(arguments, cluster, answer, cancelled);
            try
            {
                return await work(run);
            }
            catch (ClusterException unknown) when (unknown is { Subject: not null, Refusal: null })
            {
                if (await run.HintAsync(unknown) is not [_, ..] hint)
                    throw;
                throw new ClusterException(unknown.Code, $"{unknown.Message.TrimEnd('.')}.{hint}", unknown);
            }
        }));
        return this;
    }
}

/// <summary>One run of a <see cref="ClusterCommand"/>.</summary>
internal sealed record ClusterRun(
    ParseResult Arguments, KafkaCluster Cluster, Answer Answer, CancellationToken Cancelled)
{
    /// <summary>The --execute option, for commands that are a dry run by default.</summary>
    public static Option<bool> Execute() => new("--execute")
    {
        Description =
        "Apply the changes; the default is a dry run."
    };

    public T? Get<T>(Option<T> option) => Arguments.GetValue(option);

    /// <summary>The value of a required argument.</summary>
    public T Get<T>(Argument<T> argument) => Arguments.GetValue(argument)!;

    /// <summary>The --if-exists option, which makes a missing resource a success.</summary>
    public static Option<bool> IfExists() => new("--if-exists") { Description = "Succeed if it does not exist." };

    /// <summary>Does the work for one name after the other. If one fails, those before it are still reported.</summary>
    /// <param name="what">The result in one word, such as created.</param>
    /// <param name="names">The names to process.</param>
    /// <param name="work">Processes one name.</param>
    /// <param name="tolerated">An error that is reported as "exists" or "absent" instead of failing.</param>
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

    /// <summary>Suggests the topic or group that the user may have meant; empty for other errors.</summary>
    public async Task<string> HintAsync(ClusterException error)
    {
        try
        {
            var known = error.Code switch
            {
                ErrorCode.UnknownTopicOrPartition => (await Cluster.Topics.ListAsync(Cancelled)).Select(it => it.Name),
                ErrorCode.GroupIdNotFound => (await Cluster.Groups.ListAsync(Cancelled)).Select(it => it.Id),
                _ => [],
            };
            return NearestName.Hint(error.Subject?.Split(", ")[0] ?? "", known);
        }
        catch (ClusterException)
        {
            return ""; // The first error is the one to report.
        }
    }

    public void ReportDryRun(Option<bool> execute)
    {
        if (!Get(execute))
            Console.Error.WriteLine("Nothing was changed: add --execute to apply.");
    }
}
