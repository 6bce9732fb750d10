using System.Text;
using System.Text.RegularExpressions;
using Millrace.Shared;

namespace Millrace.Integration.Docs;

/// <summary>
/// Does what a page says, in one shell in a directory of its own, and sees what the page shows. Addresses and paths of
/// the page are replaced by those that are free here.
/// </summary>
internal sealed partial class Reader : IAsyncDisposable
{
    private const string Done = "-- done";
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(3);

    private readonly DirectoryInfo? _directory;
    private readonly Dictionary<string, string> _replacements;
    private readonly ChildProcess _shell;
    private readonly StringBuilder _printed = new();

    /// <param name="replacements">What stands in the page, and what is meant here.</param>
    public Reader(Dictionary<string, string> replacements)
        : this(replacements, ChildProcess.Start("bash", "-o", "pipefail"))
    {
        _directory = Directory.CreateTempSubdirectory("millrace-docs-");
        _shell.Input.WriteLine($"cd {_directory}");
    }

    /// <param name="replacements">The same.</param>
    /// <param name="shell">Runs the commands where it stands. It is ended in the end.</param>
    public Reader(Dictionary<string, string> replacements, ChildProcess shell)
    {
        _replacements = replacements;
        _shell = shell;
        _shell.Input.WriteLine("exec 2>&1");
    }

    /// <summary>Runs every command, makes every file, and fails where something else comes than is shown.</summary>
    public async Task Follow(string page)
    {
        var blocks = Page.Read(page).ToList();
        Assert.Contains(blocks, block => block.IsCommand);
        foreach (var (i, block) in blocks.Index())
        {
            var shown = blocks.ElementAtOrDefault(i + 1) is { Language: "text" } next ? next.Text : "";
            if (block.File is not null)
                await Write(block.File, Here(block.Text));
            else if (block.Language == "sh")
                await Run(block.Text, shown);
            else if (block.Language == "sql")
                await Run($"psql -qX -v ON_ERROR_STOP=1 <<'END'\n{block.Text}END\n", shown);
            else if (block.Language == "console")
                await Converse(block.Text);
        }
    }

    /// <summary>
    /// Runs commands up to the first that fails; then all again, as who came too early does. A failure shows the first
    /// attempt too, because later ones can fail only for what that has done.
    /// </summary>
    public async Task Run(string commands, string shown = "")
    {
        if (await Attempt())
            return;
        var first = _printed.ToString();
        await Poll.Until(Attempt, () => $"{commands}\nfails first:\n{first}\nand last:\n{_printed}", WaitTimeout);

        Task<bool> Attempt() => Succeeds(Here(commands), Here(shown));
    }

    public async ValueTask DisposeAsync()
    {
        await _shell.DisposeAsync();
        _directory?.Delete(recursive: true);
    }

    private Task Write(string file, string text) =>
        _shell.Input.WriteLineAsync($"cat > {file} <<'{Done}'\n{text}\n{Done}");

    private string Here(string text) =>
        _replacements.Aggregate(text, (result, replacement) => Replace(result, replacement.Key, replacement.Value));

    /// <summary>A port matches only as a whole number, because an earlier replacement, such as 15432, can contain it.
    /// </summary>
    private static string Replace(string text, string written, string meant) => written.All(char.IsAsciiDigit)
        ? Regex.Replace(text, $@"(?<!\d){written}(?!\d)", meant)
        : text.Replace(written, meant);

    /// <summary>Types each line behind "$ "; what stands up to the next must come, and nothing else.</summary>
    private async Task Converse(string text)
    {
        foreach (var step in Here(text)[2..].Split("\n$ "))
        {
            var (command, shown) = step.TrimEnd('\n').Split('\n', 2) is [var only, var rest] ? (only, rest + "\n")
                : (step.TrimEnd('\n'), "");
            await Type($"{{ {command}\n}} < /dev/null");
            while (await Line(() => $"{command}\nprints\n{_printed}\nand does not end") is var line
                && !line.StartsWith(Done, StringComparison.Ordinal))
                _printed.AppendLine(line);
            var printed = _printed.ToString()[..^1];
            var expected = string.Join("(.|\n)*", shown.Split("...").Select(WithAnyMeasurement));
            Assert.True(Regex.IsMatch(printed, $"^{expected}$"), $"$ {command}\n{printed}\nis not\n{shown}");
        }
    }

    /// <summary>Returns when the commands have ended, and all that is shown has come, also from what runs on.</summary>
    private async Task<bool> Succeeds(string commands, string shown)
    {
        await Write("commands.sh", $"trap 'trap - ERR; return 1' ERR\n{commands}\ntrap - ERR");
        await Type(". ./commands.sh < /dev/null");
        var expected = new Queue<string>(shown.Split('\n', StringSplitOptions.RemoveEmptyEntries));
        for (var isDone = false; !isDone || expected.Count > 0;)
        {
            var line = await Line(() => $"{commands}\nprints\n{_printed}\nand not\n{string.Join('\n', expected)}");
            _printed.AppendLine(line);
            if (line == $"{Done} 1")
                return false;
            isDone |= line == $"{Done} 0";
            if (expected.TryPeek(out var next) && IsLike(line, next))
                expected.Dequeue();
        }

        return true;
    }

    private async Task Type(string command)
    {
        _printed.Clear();
        await _shell.Input.WriteLineAsync($"{command}; printf '\\n{Done} %s\\n' $?"); // on a line of its own always
        await _shell.Input.FlushAsync();
    }

    private async Task<string> Line(Func<string> state)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        deadline.CancelAfter(WaitTimeout);
        try
        {
            if (await _shell.Output.ReadLineAsync(deadline.Token) is { } line)
                return line;
        }
        catch (OperationCanceledException)
        {
            // Nothing more comes.
        }

        throw new InvalidOperationException(state());
    }

    /// <summary>Three dots stand for anything, a space for any white space.</summary>
    private static bool IsLike(string line, string shown) =>
        Regex.IsMatch(line, $"^{Regex.Escape(shown).Replace(@"\.\.\.", ".*").Replace(@"\ ", @"\s+")}$");

    /// <summary>A pattern for the text, in which a status may have another lag and another size of WAL.</summary>
    private static string WithAnyMeasurement(string shown) =>
        string.Join(@"[\d.]+ \w+", Measurement().Split(shown).Select(Regex.Escape));

    [GeneratedRegex(@"(?<=, lag |WAL retained in the source: )[\d.]+ \w+")]
    private static partial Regex Measurement();
}
