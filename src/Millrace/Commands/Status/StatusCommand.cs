using System.CommandLine;
using Millrace.Commands.Answers;
using Millrace.Commands.ConnectApi;
using Millrace.Commands.Pipelines;
using Millrace.Connect;
using Millrace.Pipelines.Status;
using Millrace.Web.Findings;

namespace Millrace.Commands.Status;

/// <summary><c>millrace status [NAME]</c>: shows the server's list of a user's objects, or some in detail.</summary>
internal sealed class StatusCommand
{
    private const string ClearScreen = "\e[H\e[2J";
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly PipelineServer _server = new();
    private readonly Argument<string?> _name = ObjectChoice.Argument("The object to show in detail.");
    private readonly Option<bool> _watch = new("--watch", "-w") { Description = "Refresh every two seconds." };

    public static Command Create() => new StatusCommand().Build();

    private static bool IsPipeline(ObjectStatus found) => found.Kind is ObjectStatus.Pipeline or ObjectStatus.Stream;

    /// <summary>A server in this process ends with the command, so nothing follows its source afterwards.</summary>
    private static ObjectStatus AfterCommand(ObjectStatus found, string data) => found with
    {
        State = found.State == PipelineStatus.Failed ? found.State : "stopped",
        Findings =
        [
            new Finding("not_running", $"Nothing runs in {data}.", "run the command that has started it again"),
            .. found.Findings.Where(it => it.Severity != Severity.Wait),
        ],
    };

    private DocumentedCommand Build()
    {
        var command = new DocumentedCommand("status",
            "Show the state, lag and problems of all that you have made. The exit code is 1 unless all is healthy.",
            "millrace status", "millrace status shop", "millrace status source/shop -o json", "millrace status --watch")
        {
            _name, _watch,
        };
        _server.AddTo(command);
        command.SetAction((result, _) => _server.RunOnExistingAsync(result, request: null,
            call => call.Rest.Value(_watch) ? WatchAsync(call) : ShowAsync(call, clear: () => { })));
        return command;
    }

    /// <param name="clear">Called when all is read, so that a screen does not flicker.</param>
    private async Task<int> ShowAsync(PipelineCall call, Action clear)
    {
        var name = call.Rest.Value(_name);
        var endsWithCommand = call.Embedded is not null && !call.Rest.Value(_watch);
        var objects = await ReadAsync();
        var details = new Dictionary<string, PipelineStatus>();
        foreach (var pipeline in objects.Where(IsPipeline).Where(_ => endsWithCommand || name is not null))
            details[pipeline.Name] = await DetailsAsync(pipeline.Name);
        if (endsWithCommand)
            objects = (await ReadAsync()).ConvertAll(it => AfterCommand(it, call.Data!));
        clear();
        call.Answer.Show(objects, text =>
        {
            if (name is null)
                StatusText.WriteAll(objects, text);
            else
                StatusText.WriteEach(objects, it => IsPipeline(it) ? details.GetValueOrDefault(it.Name) : null, text);
        });
        return objects.TrueForAll(it => it.IsHealthy) ? ExitCode.Success : ExitCode.Failure;

        async Task<List<ObjectStatus>> ReadAsync()
        {
            var all = await ObjectChoice.ReadAsync(call);
            return (name is null ? all : ObjectChoice.Named(all, name)).ConvertAll(found => found with
            {
                Findings = [.. found.Findings.Select(it => it with { Cure = call.Runnable(it.Remedy) })],
            });
        }

        Task<PipelineStatus> DetailsAsync(string pipeline) =>
            endsWithCommand ? call.LastingStatusAsync(pipeline) : call.StatusAsync(pipeline);
    }

    /// <summary>Continues while the server restarts, and returns the exit code of the last screen.</summary>
    private async Task<int> WatchAsync(PipelineCall call)
    {
        using var stop = new StopSignal();
        var isScreen = call.Answer.IsText && !Terminal.IsOutputRedirected;
        var code = await ShowAsync(call, Clear);
        while (true)
        {
            await Task.Delay(Interval, stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            try
            {
                stop.Token.ThrowIfCancellationRequested();
                code = await ShowAsync(call, Clear).WaitAsync(stop.Token);
            }
            catch (OperationCanceledException)
            {
                return code;
            }
            catch (Exception e) when (e is HttpRequestException or RefusedException)
            {
                Clear();
                code = Failure.Lines($"Cannot read the status: {e.Message}",
                    e is RefusedException refused ? refused.Code : ExitCode.Unreachable);
            }
        }

        void Clear()
        {
            if (isScreen)
                Terminal.RawOutput.Write(ClearScreen);
            if (call.Answer.IsText)
                Console.WriteLine($"-- {DateTimeOffset.UtcNow:u}");
        }
    }
}
