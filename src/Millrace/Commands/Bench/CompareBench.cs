using System.CommandLine;
using Millrace.Base.Config;
using Millrace.Bench.Brokers;
using Millrace.Bench.Compare;
using Millrace.Bench.Wire;
using Millrace.Configuration;

namespace Millrace.Commands.Bench;

/// <summary><c>millrace bench compare A B</c>: two brokers in one run, A-B-B-A.</summary>
internal static class CompareBench
{
    private static readonly List<string> RowNames =
    [
        .. CompareRow.All.Concat(CompareRow.Alone).Select(row => row.Name),
        .. ScaleRow.All.Concat(ScaleRow.Alone).Select(row => row.Name),
    ];

    public static Command Create()
    {
        var a = new Argument<string>("A") { Description = "HOST:PORT, or a shell command that starts a broker." };
        var b = new Argument<string?>("B")
        {
            Description = "The baseline broker. Without it, only A is measured.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var rows = new Option<string>("--rows")
        {
            Description = $"The workloads to run: {string.Join(',', RowNames)}",
            DefaultValueFactory = _ => "all",
        };
        var rounds = BenchOption.Number("--rounds", "How often A-B-B-A is run.", 1, 1, 100);
        var data = BrokerOptions.DataParent();
        var tool = Text("--kafka-tool",
            "A shell command for Kafka's performance tools, with {tool} and {arguments} in it.", "COMMAND");
        var metrics = Text("--metrics", "The URL of A's runtime metrics; may contain {port+1}.", "URL");
        var goals = Text("--goals", "A file of targets for the report to check, one per line.", "FILE");
        var write = Text("--write", "A document to write the report into, between its markers.", "FILE");
        var window = new WindowOptions();
        var report = new ReportOptions();
        var command = new DocumentedCommand("compare",
            "Measure two brokers in turn, A-B-B-A, and print the ratios. Commands have {data}, {port} and {port+1} in "
            + "them; each visit gets a new data directory and, as root, an empty page cache.",
            "millrace bench compare 127.0.0.1:9092 127.0.0.1:9093 --rows produce-1K-64K")
        {
            a, b, rows, rounds, data, tool, metrics, goals, write,
        };
        window.AddTo(command, byBytes: false);
        report.AddTo(command);
        command.SetAction(result => BenchCommand.Run(() =>
        {
            var asked = Goals(result.GetValue(goals));
            var names = Names(result.GetValue(rows)!);
            var options = new CompareOptions(
                result.GetValue(rounds), window.WarmUp(result), window.Duration(result), result.GetValue(data)!)
            {
                Rows = [.. CompareRow.All.Where(row => names.Contains(row.Name))],
                AloneRows = [.. CompareRow.Alone.Where(row => names.Contains(row.Name))],
                ScaleRows = [.. ScaleRow.All.Where(row => names.Contains(row.Name))],
                AloneScaleRows = [.. ScaleRow.Alone.Where(row => names.Contains(row.Name))],
                Limits = report.Limits(result),
                Tool = result.GetValue(tool) is { } template ? new PerfTool(template) : null,
                Metrics = result.GetValue(metrics),
            };
            var comparison = new Comparison(options, Console.Error.WriteLine);
            var compared = comparison.Run(
                Contender(result.GetValue(a)!), result.GetValue(b) is { } other ? Contender(other) : null);
            report.Print(result, compared.ToJson(), CompareText.Of(compared));
            if (result.GetValue(write) is { } document)
            {
                var markdown = CompareMarkdown.Of(compared, asked);
                File.WriteAllText(document, CompareMarkdown.Into(File.ReadAllText(document), markdown));
            }

            return comparison.HasFailed ? ExitCode.Failure : ExitCode.Success;
        }));
        return command;
    }

    private static Option<string?> Text(string name, string description, string help) =>
        new(name) { Description = description, HelpName = help };

    private static List<Goal> Goals(string? file)
    {
        try
        {
            return file is null ? [] : Goal.Parse(File.ReadLines(file));
        }
        catch (IOException missing)
        {
            throw new UsageException($"--goals {file}: {missing.Message}");
        }
        catch (FormatException invalid)
        {
            throw new UsageException(invalid.Message);
        }
    }

    /// <summary>Parses a broker argument: a text with a space is a command, any other an address.</summary>
    private static Contender Contender(string text) => text.Contains(' ', StringComparison.Ordinal)
        ? new Contender(new BrokerCommand(text), null)
        : HostPort.ParseList(text) is [{ Port: > 0 } address, ..] ? new Contender(null, Cluster.Endpoint(address))
        : throw new UsageException($"{text}: give HOST:PORT, or a command with {{data}} and {{port}} in it.");

    private static List<string> Names(string names)
    {
        if (names == "all")
            return RowNames;
        var asked = names.Split(',').ToList();
        return asked.Find(name => !RowNames.Contains(name)) is { } unknown
            ? throw new UsageException($"--rows {unknown}: use one of {string.Join(", ", RowNames)}.")
            : asked;
    }
}
