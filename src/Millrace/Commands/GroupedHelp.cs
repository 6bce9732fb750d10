using System.CommandLine;

namespace Millrace.Commands;

/// <summary>Writes the help of a command whose options have groups, which the library's help cannot show.</summary>
/// <param name="width">The columns of the terminal.</param>
internal sealed class GroupedHelp(TextWriter output, int width)
{
    private const int LabelWidth = 38, MinTextWidth = 30;
    private const string Indent = "  ";

    public int Write(DocumentedCommand command)
    {
        output.WriteLine("Description:");
        foreach (var line in Wrap(command.Description, width - Indent.Length))
            output.WriteLine(Indent + line);
        var arguments = command.Arguments.Select(it => new Row($"<{it.Name}>", it.Description)).ToList();
        output.WriteLine();
        output.WriteLine("Usage:");
        output.WriteLine($"{Indent}{PathOf(command)} {string.Join(' ', arguments.Select(it => it.Label))} [options]");
        output.WriteLine();
        WriteSection("Arguments", arguments);
        var others = command.Options.Except(command.OptionGroups.SelectMany(group => group.Options));
        foreach (var group in command.OptionGroups.Append(new("Logins, server and output", [.. others])))
            WriteSection(group.Title, [.. group.Options.Where(option => !option.Hidden).Select(RowOf)]);
        return ExitCode.Success;
    }

    private static string PathOf(Command command) => command.Parents.FirstOrDefault() is Command parent
        ? $"{PathOf(parent)} {command.Name}" : "millrace";

    private static Row RowOf(Option option) => new(
        string.Join(", ", option.Aliases.Append(option.Name)) + (option.HelpName is { } value ? $" <{value}>" : ""),
        option.Description);

    private static IEnumerable<string> Wrap(string? text, int columns)
    {
        var line = "";
        foreach (var word in (text ?? "").Split(' '))
        {
            if (line.Length > 0 && line.Length + 1 + word.Length > Math.Max(columns, MinTextWidth))
            {
                yield return line;
                line = "";
            }
            line += line.Length == 0 ? word : $" {word}";
        }
        yield return line;
    }

    private void WriteSection(string title, List<Row> rows)
    {
        if (rows.Count == 0)
            return;
        output.WriteLine($"{title}:");
        foreach (var row in rows)
        {
            var hasOwnLine = row.Label.Length > LabelWidth;
            if (hasOwnLine)
                output.WriteLine(Indent + row.Label);
            foreach (var (index, line) in Wrap(row.Text, width - LabelWidth - 2 * Indent.Length).Index())
                output.WriteLine($"{Indent}{(index == 0 && !hasOwnLine ? row.Label : ""),-LabelWidth}{Indent}{line}");
        }
        output.WriteLine();
    }

    private sealed record Row(string Label, string? Text);
}
