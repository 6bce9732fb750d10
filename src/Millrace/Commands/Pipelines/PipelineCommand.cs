using System.CommandLine;
using System.Text.Json;
using Millrace.Commands.Answers;
using Millrace.Commands.ConnectApi;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Status;

namespace Millrace.Commands.Pipelines;

/// <summary><c>millrace pipeline</c>: manages the copies that <c>millrace replicate</c> has started.</summary>
internal static class PipelineCommand
{
    public static Command Create() => new DocumentedCommand("pipeline",
        "Manage the copies that 'millrace replicate' has started.", "millrace pipeline list",
        "millrace pipeline status shop --data ./data")
    {
        List(), Status(),
        Change("pause", "paused", "Stop writing to the target. The changes wait in the topics."),
        Change("resume", "resumed", "Continue after a pause or a failure."),
        Verify(), Resync(),
        Named("cutover", "After the source's writers have stopped: wait for the target, verify it and advance its "
            + "sequences. The exit code is 0 if it is safe to switch.",
            (call, path) => CompareAsync(call, $"{path}/cutover")),
        Delete(),
    };

    public static async Task<T> SendAsync<T>(RestCall call, HttpMethod method, string path, object? body = null) =>
        (await call.SendJsonAsync(method, path, body)).Deserialize<T>(Answer.Json)!;

    private static DocumentedCommand List() => With(
        new DocumentedCommand("list", "List pipelines with their state and lag.", "millrace pipeline list -o json"),
        async call =>
        {
            var all = await SendAsync<PipelineStatus[]>(call, HttpMethod.Get, "pipelines");
            call.Answer.Show(all.Select(it => new { it.Name, it.State, it.LagSeconds, it.Source, it.Target }));
            return ExitCode.Success;
        });

    private static DocumentedCommand Status() => Named("status",
        "Show a pipeline's state, progress and lag. The exit code is 1 if it has failed.", async (call, path) =>
        {
            var status = await SendAsync<PipelineStatus>(call, HttpMethod.Get, path);
            call.Answer.Show(status, text =>
            {
                text.WriteLine($"{status.Name}: {status.Source} -> {status.Target}");
                text.WriteLine(PipelineProgress.Line(status, rowsPerSecond: 0));
                foreach (var line in status.Warnings.Concat(status.Problem?.Split('\n') ?? []))
                    text.WriteLine(line);
            });
            return status.State == "failed" ? ExitCode.Failure : ExitCode.Success;
        });

    private static DocumentedCommand Change(string verb, string done, string description) =>
        Named(verb, description, (call, path) => DidAsync(call, HttpMethod.Put, $"{path}/{verb}", done));

    private static DocumentedCommand Verify()
    {
        var repair = new Option<bool>("--repair")
        {
            Description = "Copy the rows that differ again, and delete those that only the target has.",
        };
        var command = Named("verify", "Compare the target with the source while both change. The exit code is 1 if "
            + "they differ.", (call, path) => CompareAsync(call, $"{path}/verify?repair={call.Value(repair)}"));
        command.Add(repair);
        return command;
    }

    private static async Task<int> CompareAsync(RestCall call, string path)
    {
        var verdict = await SendAsync<PipelineVerdict>(call, HttpMethod.Post, path);
        call.Answer.Show(verdict, text => verdict.Report.ToList().ForEach(text.WriteLine));
        return verdict.IsEqual ? ExitCode.Success : ExitCode.Failure;
    }

    private static DocumentedCommand Resync()
    {
        var tables = new Option<string[]>("--tables") { Description = "Only these tables.", HelpName = "TABLE,..." };
        var command = Named("resync", "Copy the source's rows again, while changes are followed. Rows that only the "
            + "target has stay.", (call, path) => DidAsync(call, HttpMethod.Post, $"{path}/resync?" + string.Join('&',
                ReplicateCommand.Items(call.Value(tables)).Select(table => $"table={Uri.EscapeDataString(table)}")),
            "resyncing"), needsRunningServer: true);
        command.Add(tables);
        return command;
    }

    private static DocumentedCommand Delete()
    {
        var keep = new Option<bool>("--keep-capture")
        {
            Description = "Leave the source connector and its topics, for other consumers.",
        };
        var command = Named("delete", "End a pipeline, and remove its slot, publication and topics unless another "
            + "pipeline shares them. The target keeps its tables.",
            (call, path) => DidAsync(call, HttpMethod.Delete, $"{path}?keep_capture={call.Value(keep)}", "deleted"));
        command.Add(keep);
        return command;
    }

    private static async Task<int> DidAsync(RestCall call, HttpMethod method, string path, string done)
    {
        await call.SendAsync(method, path);
        call.Answer.Did(done, path.Split('/', '?')[1]);
        return ExitCode.Success;
    }

    /// <param name="action">Gets the path of the named pipeline.</param>
    private static DocumentedCommand Named(
        string verb, string description, Func<RestCall, string, Task<int>> action, bool needsRunningServer = false)
    {
        var name = new Argument<string>("pipeline") { Description = "The pipeline's name." };
        return With(new DocumentedCommand(verb, description, $"millrace pipeline {verb} shop") { name },
            call => action(call, "pipelines/" + RestCall.PathOf(call.Value(name)!).Split('/')[1]), needsRunningServer);
    }

    /// <param name="needsRunningServer">Whether the work continues after the request.</param>
    private static DocumentedCommand With(
        DocumentedCommand command, Func<RestCall, Task<int>> action, bool needsRunningServer = false)
    {
        var server = new PipelineServer();
        server.AddTo(command);
        command.SetAction((result, _) => result.GetValue(server.Data) is var data && data is not null
            && !File.Exists(Path.Combine(data, PipelineServer.AddressFile))
            ? Task.FromResult(Failure.Usage($"--data {data}: 'millrace replicate' has not run in this directory."))
            : server.RunAsync(result, data, (call, embedded) => needsRunningServer && embedded is not null
                ? Task.FromResult(Failure.Usage("The pipeline is not running. Run 'millrace replicate' again first."))
                : action(call)));
        return command;
    }
}
