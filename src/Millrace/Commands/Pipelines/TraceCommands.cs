using System.CommandLine;
using Millrace.Commands.Answers;
using Millrace.Commands.Records;
using Millrace.Web.Tracing;

namespace Millrace.Commands.Pipelines;

/// <summary><c>millrace trace</c> and <c>millrace pipeline wait</c>: say which readers have a change.</summary>
internal static class TraceCommands
{
    public static Command Trace()
    {
        var table = new Argument<string>("table") { Description = "The table's name, its full name or its topic." };
        var key = new Argument<string[]>("key")
        {
            Description = "The values of the row's key in their order, or each as COLUMN=VALUE.",
            Arity = ArgumentArity.OneOrMore,
        };
        var depth = new Option<int>("--depth")
        {
            Description = "How many offsets to search, from the end of the journal and of each partition.",
            HelpName = "N",
            DefaultValueFactory = _ => RowTrace.DefaultDepth,
        };
        var command = new DocumentedCommand("trace", "Show a row's recent changes, and who has processed them.",
            "millrace trace orders 7", "millrace trace public.order_lines order_id=7 line=2 --json")
        {
            table, key, depth,
        };
        return With(command, async (call, answer) =>
        {
            var trace = await call.SendAsync<RowTrace>(HttpMethod.Get, $"trace?depth={call.Rest.Value(depth)}"
                + Query("table", [call.Rest.Value(table)!]) + Query("key", call.Rest.Value(key)));
            answer.Show(trace, text => Write(trace, text));
            if (trace.Changes.Count == 0)
                return ExitCode.NotFound;
            return trace.Readers.All(it => it.State is ReaderState.Done or ReaderState.Filtered)
                ? ExitCode.Success : ExitCode.Failure;
        });
    }

    public static Command Wait()
    {
        var name = new Argument<string>("pipeline") { Description = "The pipeline's name." };
        var readers = DefinitionOptions.List("--for", "READER", "target, topics, views, sinks or groups, or one reader "
            + "such as group:billing. It can be repeated. The default is all but groups.");
        var timeout = PositionText.Duration("--timeout", "How long to wait at most. The default is 60s.");
        var command = new DocumentedCommand("wait", "Wait until readers have all that the source has committed. The "
            + "exit code is 1 if one cannot get it, and 7 after the timeout.",
            "millrace pipeline wait shop", "millrace pipeline wait shop --for group:billing --timeout 5m")
        {
            name, readers, timeout,
        };
        return With(command, async (call, answer) =>
        {
            var limit = call.Rest.Value(timeout) is { } time ? $"timeout_ms={(long)time.TotalMilliseconds}" : "";
            var report = await call.SendAsync<WaitReport>(HttpMethod.Get,
                $"{PipelineCall.PathOf(call.Rest.Value(name)!)}/wait?{limit}" + Query("for", call.Rest.Value(readers)));
            answer.Show(report, text => Write(report, text));
            return report.State switch
            {
                ReaderState.Done => ExitCode.Success,
                ReaderState.Waiting => ExitCode.TimedOut,
                _ => ExitCode.Failure,
            };
        });
    }

    public static DocumentedCommand With(DocumentedCommand command, Func<PipelineCall, Answer, Task<int>> action)
    {
        var json = DefinitionOptions.Flag("--json", "The same as --output json.");
        command.Add(json);
        var server = new PipelineServer();
        server.AddTo(command);
        command.SetAction((result, _) => server.RunOnExistingAsync(result, request: null,
            call => action(call, call.Rest.Value(json) ? new Answer(AnswerForm.Json, Console.Out) : call.Answer)));
        return command;
    }

    private static string Query(string name, string[]? values) =>
        string.Concat((values ?? []).Select(value => $"&{name}={Uri.EscapeDataString(value)}"));

    private static void Write(RowTrace trace, TextWriter text)
    {
        var tables = new Answer(AnswerForm.Table, text);
        if (trace.Changes.Count == 0)
        {
            text.WriteLine(TerminalText.Line($"No change of {trace.Table} with this key was found."));
            text.WriteLine("Give the row's key, with a value for each of its columns, or a document's _id.");
        }
        else
        {
            tables.Show(trace.Changes.Select(
                it => new { Time = $"{it.Time:u}", it.Operation, it.Position, it.Partition, it.Offset, it.Row }));
            if (trace.Changes[^1].Traceparent is { } parent)
                text.WriteLine(TerminalText.Line($"The last change has the traceparent {parent}."));
            text.WriteLine();
            tables.Show(trace.Readers);
            text.WriteLine();
        }
        foreach (var range in trace.Searched)
            text.WriteLine(range.Describe());
        if (trace.CapturedUntil is { } until)
            text.WriteLine($"The capture has the source's commits up to {until:u}.");
    }

    private static void Write(WaitReport report, TextWriter text)
    {
        text.WriteLine(report.State switch
        {
            ReaderState.Done => "The readers have all that the source had committed.",
            ReaderState.Waiting => "The timeout has passed, and these readers are behind:",
            _ => "These readers lack changes, or may lack them:",
        });
        new Answer(AnswerForm.Table, text).Show(report.Readers.Where(it => it.State != ReaderState.Done));
    }
}
