using System.CommandLine;
using System.Net;
using Millrace.Commands.Cdc;
using Millrace.Commands.ConnectApi;
using Millrace.Commands.Logs;
using Millrace.Commands.Pipelines;
using Millrace.Commands.Status;
using Millrace.Commands.Topics;
using Millrace.Pipelines.Verifying;
using Millrace.Web.Findings;

namespace Millrace.Commands.Verify;

/// <summary>
/// <c>millrace verify NAME</c>: runs the comparison of each object that has the name. <c>verify topic|cdc|log</c> are
/// aliases of the three <c>verify</c> subcommands.
/// </summary>
internal sealed class VerifyCommand
{
    private readonly PipelineServer _server = new();
    private readonly Option<bool> _repair = PipelineCommand.RepairOption();

    private readonly Argument<string?> _name =
        ObjectChoice.Argument("The object to compare. One that is named topic, cdc or log needs its kind.");

    /// <param name="stdout">Where documents go.</param>
    public static Command Create(Func<Stream> stdout) => new VerifyCommand().Build(stdout);

    private static async Task<PipelineVerdict> CompareAsync(PipelineCall call, ObjectStatus found, bool repairs)
    {
        if (found.Kind is ObjectStatus.Pipeline or ObjectStatus.Stream)
            return call.Runnable(await call.VerifyAsync(found.Name, repairs));
        if (repairs)
            Console.Error.WriteLine($"warning: --repair has no effect on {found}, which is only compared");
        return found.Kind switch
        {
            ObjectStatus.Source or ObjectStatus.View => await call.SendAsync<PipelineVerdict>(
                HttpMethod.Post, $"sql/verify?name={Uri.EscapeDataString(found.Name)}"),
            ObjectStatus.Connector =>
                ConnectorDataCommands.VerdictOf(await ConnectorDataCommands.VerifyAsync(call.Rest, found.Name, [])),
            _ => throw new RefusedException(HttpStatusCode.Conflict, $"A {found.Kind} has no comparison of its own."),
        };
    }

    private DocumentedCommand Build(Func<Stream> stdout)
    {
        var command = new DocumentedCommand("verify",
            "Compare a pipeline, stream, source, view or connector with its origin. The exit code is 1 if they differ.",
            "millrace verify shop", "millrace verify pipeline/shop --repair", "millrace verify view/log -o json")
        {
            _name, _repair,
            TopicVerify.Create("verify topic"),
            CdcVerifyCommand.Create("verify cdc"),
            LogVerifyCommand.Create(stdout, "verify log"),
        };
        _server.AddTo(command);
        command.SetAction((result, _) => result.GetValue(_name) is { } name
            ? _server.RunOnExistingAsync(result, request: null, call => RunAsync(call, name))
            : Task.FromResult(Failure.Usage("Give the name of what to verify. 'millrace status' lists the names.")));
        return command;
    }

    /// <summary>An object that cannot be compared does not stop the others, and gives the exit code.</summary>
    private async Task<int> RunAsync(PipelineCall call, string name)
    {
        var results = new List<Result>();
        int? refusal = null;
        foreach (var found in ObjectChoice.Named(await ObjectChoice.ReadAsync(call), name))
        {
            try
            {
                var verdict = await CompareAsync(call, found, call.Rest.Value(_repair));
                results.Add(new Result(found.Name, found.Kind, verdict.IsEqual, verdict.Report));
            }
            catch (RefusedException refused)
            {
                refusal ??= refused.Code;
                var message = PipelineCall.Runnable(refused.Message, refused.Commands, call.Data);
                results.Add(new Result(found.Name, found.Kind, IsEqual: null, message.Split('\n')));
            }
            if (call.Answer.IsText)
                Print(results[^1]);
        }
        call.Answer.Show(results, _ => { }); // already printed, object by object
        return refusal ?? (results.TrueForAll(it => it.IsEqual == true) ? ExitCode.Success : ExitCode.Failure);

        static void Print(Result result)
        {
            var outcome = result.IsEqual switch { true => "equal", false => "not equal", null => "not compared" };
            Console.WriteLine($"{result.Kind} {result.Name}: {outcome}");
            foreach (var line in result.Report)
                Console.WriteLine($"  {line}");
        }
    }

    /// <param name="IsEqual">Null if it could not be compared.</param>
    private sealed record Result(string Name, string Kind, bool? IsEqual, IReadOnlyList<string> Report);
}
