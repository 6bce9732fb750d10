using System.CommandLine;
using System.Text.RegularExpressions;
using Millrace.Commands;

namespace Millrace.Unit.Commands;

/// <summary>What --help shows as examples.</summary>
public sealed partial class ExampleTests
{
    [Fact]
    public void EveryCommandHasThem() => Assert.Empty(
        Leaves(Program.Root()).Where(command => command is not DocumentedCommand { Examples.Count: > 0 })
            .Select(command => command.Name));

    [Fact]
    public void AreCommandLinesThatAreUnderstood()
    {
        var root = Program.Root();
        foreach (var example in Leaves(root).OfType<DocumentedCommand>().SelectMany(command => command.Examples)
            .SelectMany(line => line.Split(" < ")[0].Split(" | ")))
        {
            var words = Word().Matches(example).Select(word => word.Value.Trim('\'', '"')).ToList();
            if (words[0] == "millrace")
                Assert.True(root.Parse(words[1..]).Errors.Count == 0, example);
        }
    }

    [Theory]
    [InlineData("", "millrace server --data ./data", "millrace topic list --sizes")]
    [InlineData("topic", "millrace topic list --sizes", "millrace topic describe orders")]
    [InlineData("topic list", "millrace topic list --sizes", "millrace topic list -o name")]
    public void HelpEndsWithThem(string command, params string[] some)
    {
        var help = new StringWriter();
        Program.Root().Parse($"{command} --help").Invoke(new InvocationConfiguration { Output = help });

        var examples = $"{help}".Split("Examples:\n")[1].Split('\n', StringSplitOptions.TrimEntries);
        Assert.Equal(some, examples.Intersect(some));
    }

    [Fact]
    public void TheProgramsHelpListsEachCommandOnceUnderItsTask()
    {
        var (root, help) = (Program.Root(), new StringWriter());
        root.Parse("--help").Invoke(new InvocationConfiguration { Output = help });

        var first = $"{help}".Split("\n\n")[2].Split('\n').Select(line => line.Trim().Split(' ')[0]).ToHashSet();
        Assert.Subset(first, new HashSet<string> { "First", "replicate", "stream", "sql", "status", "verify" });
        Assert.All(root.Subcommands, command => Assert.Single(
            $"{help}".Split('\n'), line => line.StartsWith($"  {command.Name} ", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("replicate")]
    [InlineData("stream")]
    [InlineData("pipeline alter")]
    public void AHelpWithGroupsHasEachOptionOnceAndTheUsualOnesFirst(string words)
    {
        var (parsed, help) = (Program.Root().Parse($"{words} --help"), new StringWriter());
        parsed.Invoke(new InvocationConfiguration { Output = help });

        Assert.Contains($"Usage:\n  millrace {words} <", $"{help}", StringComparison.Ordinal);
        var sections = $"{help}".Split("\n\n").SkipWhile(it => !it.StartsWith("Arguments:", StringComparison.Ordinal));
        var labels = sections.Skip(1).Select(it => OptionLabel().Matches(it).Select(label => label.Value)).ToList();
        Assert.Subset(labels[0].ToHashSet(), new HashSet<string> { "--dry-run", "--tables", "--exclude" });
        Assert.InRange(labels[0].Count(), 3, 8);
        Assert.Equal(parsed.CommandResult.Command.Options.Where(it => !it.Hidden).Select(it => it.Name).Order(),
            labels.SelectMany(it => it).Order());
    }

    /// <summary>There are two ways to type it.</summary>
    [Theory]
    [InlineData("topic")]
    [InlineData("cdc")]
    [InlineData("log")]
    public void VerifyTakesTheSameEitherWay(string noun)
    {
        var root = Program.Root();
        Assert.Equal(Taken(noun, "verify"), Taken("verify", noun));

        IEnumerable<string> Taken(params string[] words)
        {
            var command = words.Aggregate<string, Command>(
                root, (parent, word) => parent.Subcommands.Single(sub => sub.Name == word));
            return command.Arguments.Select(argument => argument.Name)
                .Concat(command.Options.Select(option => option.Name));
        }
    }

    private static IEnumerable<Command> Leaves(Command command) => command.Hidden ? []
        : command.Subcommands.Any(sub => !sub.Hidden) ? command.Subcommands.SelectMany(Leaves) : [command];

    /// <summary>Between blanks, or between quotation marks.</summary>
    [GeneratedRegex("""'[^']*'|"[^"]*"|[^ ]+""")]
    private static partial Regex Word();

    [GeneratedRegex("(?<=^  (-[a-z], )?)--[a-z-]+", RegexOptions.Multiline)]
    private static partial Regex OptionLabel();
}
