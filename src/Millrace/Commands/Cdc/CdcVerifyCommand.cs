using System.CommandLine;
using System.Data.Common;
using Millrace.Commands.Answers;
using Millrace.Commands.Options;
using Millrace.Configuration;
using Millrace.Connect;
using Millrace.Connect.Cdc.Plugins;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;

namespace Millrace.Commands.Cdc;

/// <summary><c>millrace cdc verify CONNECTOR</c>: compares a connector's topics with its tables.</summary>
internal static class CdcVerifyCommand
{
    /// <param name="typed">The command's words on the command line.</param>
    public static Command Create(string typed = "cdc verify")
    {
        var connector = new Argument<string>("connector") { Description = GivenConnector.Description };
        var tables = new Option<string[]>("--table")
        {
            Description = "A table as schema.table, or a regular expression; all that are captured if none is given.",
            HelpName = "TABLE",
        };
        var chunk = new Option<int>("--chunk")
        {
            Description = "Rows between two updates of the progress line.",
            DefaultValueFactory = _ => CaptureVerification.DefaultChunkSize,
        };
        var output = Answer.Option();
        var command = new DocumentedCommand(
            typed.Split(' ')[1],
            "Compare the topics of a connector with its tables, row by row, while both are live. Names each key that "
            + "differs; the exit code is 1 if one does.",
            $"millrace {typed} shop.properties", $"millrace {typed} shop --table public.orders")
        {
            connector, GivenConnector.ServerFile, tables, chunk, output,
        };
        ClusterOptions.AddTo(command, withProperties: false);
        command.SetAction((result, cancelled) => Failure.RunAsync(async () =>
        {
            var properties = await GivenConnector.PropertiesAsync(result, result.GetValue(connector)!, cancelled);
            return await RunAsync(ClusterOptions.Connector(result, properties), result.GetValue(output),
                result.GetValue(tables) ?? [], result.GetValue(chunk), result, cancelled);
        }));
        return command;
    }

    private static async Task<int> RunAsync(ConnectorConfig config, AnswerForm form, string[] tables, int chunk,
        ParseResult result, CancellationToken cancelled)
    {
        using var registry = new ClusterRegistry(() => config.ClientSettings(config.BootstrapServers!));
        var isTable = form == AnswerForm.Table;
        var verified = new List<(VerifiedTable Table, List<string> Keys)>();
        var differing = new List<string>();
        using var line = new ProgressLine();
        var verification = (Plugins.All.Of(config.Given) as ICapturePlugin ?? throw new UsageException(
            Plugins.All.TypeOf(config.Given) == ConnectorType.Sink
                ? $"Connector {config.Name} is a sink; use 'millrace connector verify'."
                : $"Connector {config.Name} cannot be verified: only Debezium's connector classes can."))
            .NewVerification(config.In(new() { OwnRegistry = _ => registry.Open() }), config.BootstrapServers!);
        verification.Differs = isTable ? Print : differing.Add;
        verification.Progress = (table, rows) => line.Show($"{table}: {rows} rows");
        string? reported = null;
        verification.Stalled = lag =>
        {
            line.Clear();
            if (lag != reported)
                Console.Error.WriteLine($"Waiting up to a minute: {reported = lag}.");
            return ServerHttp.FailureAsync(result, config.Name, config.BootstrapServers!, cancelled);
        };
        try
        {
            await foreach (var table in verification.RunAsync(tables, chunk, cancelled))
            {
                verified.Add((table, [.. differing]));
                differing.Clear();
                if (isTable)
                    Print($"{table with { Problem = table.Problem?.ReplaceLineEndings(" | ") }}");
            }
        }
        catch (Exception away) when (away is DbException or IOException or ConnectorException or TimeoutException)
        {
            line.Clear();
            foreach (var text in ConnectorException.LinesOf(away))
                Console.Error.WriteLine(text);
            return ExitCode.Failure;
        }

        line.Clear();
        new Answer(form, Console.Out).Show(
            verified.Select(it => new
            {
                it.Table.Table,
                it.Table.Rows,
                Differences = it.Keys,
                it.Table.Problem,
                it.Table.Note,
            }),
            _ => { }); // already printed, table by table
        return verified.Sum(it => it.Table.Wrong) == 0 ? ExitCode.Success : ExitCode.Failure;

        void Print(string text)
        {
            line.Clear();
            Console.WriteLine(text);
        }
    }
}
