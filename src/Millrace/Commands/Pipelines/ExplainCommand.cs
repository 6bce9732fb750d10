using System.CommandLine;
using Millrace.Base.Config;
using Millrace.Commands.Answers;
using Millrace.Configuration;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Explaining;

namespace Millrace.Commands.Pipelines;

/// <summary><c>millrace pipeline explain</c>: says what a file of SQL would cost a pipeline.</summary>
internal static class ExplainCommand
{
    private const int MaxKiB = Explanation.MaxScriptLength >> 10;

    public static Command Create()
    {
        var name = new Argument<string>("pipeline") { Description = "The name of a pipeline, or of a source in SQL." };
        var file = new Argument<string>("file") { Description = $"At most {MaxKiB} KiB of SQL; - for standard input." };
        var json = DefinitionOptions.Flag("--json", "The same as --output json.");
        var command = new DocumentedCommand("explain", "Say what a migration would cost, without running it. The exit "
            + "code is 1 for a copy, a stop or an unknown cost.", "millrace pipeline explain shop migration.sql")
        {
            name, file, json,
        };
        var server = new PipelineServer();
        server.AddTo(command);
        command.SetAction((result, _) => server.RunOnExistingAsync(result, request: null, async call =>
        {
            var path = PipelineCall.PathOf(call.Rest.Value(name)!) + "/explain";
            var body = new { sql = Read(call.Rest.Value(file)!) };
            var explanation = await call.SendAsync<Explanation>(HttpMethod.Post, path, body);
            var answer = call.Rest.Value(json) ? new Answer(AnswerForm.Json, Console.Out) : call.Answer;
            answer.Show(explanation, text => Write(explanation, text));
            return explanation.IsCheap ? ExitCode.Success : ExitCode.Failure;
        }));
        return command;
    }

    private static string Read(string path)
    {
        if (path != "-" && !File.Exists(path))
            throw new UsageException($"{TerminalText.Line(path)} is not a file.");
        using Stream input = path == "-" ? Terminal.OpenInput() : File.OpenRead(path);
        var bytes = new byte[Explanation.MaxScriptLength + 1];
        var count = input.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
        return count < bytes.Length ? SettingsText.Decode(bytes.AsSpan(0, count))
            : throw new UsageException($"The SQL is larger than {MaxKiB} KiB. Split it, or leave out its rows.");
    }

    private static void Write(Explanation explanation, TextWriter text)
    {
        foreach (var same in explanation.Costs.GroupBy(cost => $"line {cost.Line}: {cost.Table}".TrimEnd()))
        {
            text.WriteLine(TerminalText.Line(same.Key));
            foreach (var cost in same)
            {
                var reason = CopyReason.Shown(cost.Reason, cost.ReasonCode);
                text.WriteLine(TerminalText.Line($"  {cost.Reader}  {cost.Step,-7}  {reason}"));
            }
        }
        if (explanation.Costs.Count == 0)
            text.WriteLine("The file has no statement that changes anything.");
        foreach (var note in explanation.Notes)
            text.WriteLine(TerminalText.Line($"note: {note}"));
    }
}
