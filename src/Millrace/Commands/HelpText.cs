using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;

namespace Millrace.Commands;

/// <summary>
/// Adds examples to --help: the command's own, or for a command group the first example of each subcommand.
/// The program's own help lists the commands by task.
/// </summary>
internal sealed class HelpText(HelpAction help) : SynchronousCommandLineAction
{
    private const int MaxWidth = 120;

    public override bool ClearsParseErrors => true;

    public static void Extend(RootCommand root)
    {
        var option = root.Options.OfType<HelpOption>().Single();
        foreach (var other in new[] { "-?", "/?", "/h" }) // Windows conventions
            option.Aliases.Remove(other);
        option.Action = new HelpText((HelpAction)option.Action!);
    }

    public override int Invoke(ParseResult parseResult)
    {
        help.MaxWidth = Math.Min(help.MaxWidth, MaxWidth);
        var output = parseResult.InvocationConfiguration.Output;
        var code = parseResult.CommandResult.Command switch
        {
            RootCommand root => WriteByTask(root, output),
            DocumentedCommand { OptionGroups.Count: > 0 } grouped =>
                new GroupedHelp(output, help.MaxWidth).Write(grouped),
            _ => help.Invoke(parseResult),
        };
        output.WriteLine("Examples:");
        foreach (var example in Examples(parseResult.CommandResult.Command))
            output.WriteLine($"  {example}");
        return code;
    }

    private static IEnumerable<string> Examples(Command command) => command is DocumentedCommand documented
        ? documented.Examples
        : command.Subcommands.Where(sub => !sub.Hidden).SelectMany(sub => Examples(sub).Take(1));

    /// <summary>The library's help has no groups of commands.</summary>
    private static int WriteByTask(RootCommand root, TextWriter output)
    {
        output.WriteLine($"""
            {root.Description}

            Usage:
              millrace [command] [options]
              millrace [command] --help
              millrace --version

            """);
        var width = root.Subcommands.Max(command => command.Name.Length);
        foreach (var group in CommandGroup.All)
        {
            output.WriteLine($"{group.Title}:");
            foreach (var command in root.Subcommands.Where(command => group.Names.Contains(command.Name)))
                output.WriteLine($"  {command.Name.PadRight(width)}  {command.Description}");
            output.WriteLine();
        }
        return 0;
    }
}
