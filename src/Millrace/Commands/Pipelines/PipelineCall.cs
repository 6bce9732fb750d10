using System.Diagnostics;
using System.Text.Json;
using System.Text.RegularExpressions;
using Millrace.Base.Config;
using Millrace.Commands.Answers;
using Millrace.Commands.ConnectApi;
using Millrace.Commands.Server;
using Millrace.Configuration;
using Millrace.Connect;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Verifying;

namespace Millrace.Commands.Pipelines;

/// <summary>One run of a command about pipelines.</summary>
/// <param name="Data">The data directory; null for the server at --http.</param>
/// <param name="Embedded">The server, if it runs in this process and so ends with the command.</param>
internal sealed partial record PipelineCall(RestCall Rest, string? Data, EmbeddedServer? Embedded)
{
    private const string Stopped = "stopped";
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(5), Interval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan FailureTimeout = TimeSpan.FromSeconds(30);

    private readonly long _startedAt = Stopwatch.GetTimestamp();

    public Answer Answer => Rest.Answer;

    /// <summary>It has the server's setting only after the first response.</summary>
    public Compatibility Compatibility => EnvironmentSettings.CommandCompatibility(Rest.ServerCompatibility);

    public static string PathOf(string pipeline) => "pipelines/" + RestCall.PathOf(pipeline).Split('/')[1];

    /// <summary>Adds --data to each command of a text, so that it runs as it is printed.</summary>
    /// <param name="commands">The commands of the response that has the text.</param>
    public static string Runnable(string text, IEnumerable<RemedyCommand> commands, string? data)
    {
        if (data is null)
            return text;
        var word = PlainWord().IsMatch(data) ? data : '"' + Special().Replace(data, @"\$0") + '"';
        var option = new CommandOption("--data", data) { Spelling = $"--data {word}" };
        return Remedy.Of(text, commands) is { Commands: [_, ..] } typed
            ? typed.Map(command => command with { Options = [.. command.Options, option] }).Text
            : ReleasedTexts.AppendToCommands(text, $" {option}");
    }

    public string Runnable(Remedy text) => Runnable(text.Text, text.Commands, Data);

    public PipelineVerdict Runnable(PipelineVerdict verdict) => verdict with
    {
        Report = [.. verdict.Report.Select(line => Runnable(line, verdict.Commands ?? [], Data))],
        Summary = verdict.Summary?.Select(line => Runnable(line, verdict.Commands ?? [], Data)).ToList(),
    };

    /// <summary>Prints a verdict, and returns its exit code.</summary>
    public int Show(PipelineVerdict verdict)
    {
        var shown = Runnable(verdict);
        Answer.Show(
            shown with { Summary = null }, text => (shown.Summary ?? shown.Report).ToList().ForEach(text.WriteLine));
        return verdict.IsEqual ? ExitCode.Success : ExitCode.Failure;
    }

    public Task<PipelineVerdict> VerifyAsync(string name, bool repairs) =>
        SendAsync<PipelineVerdict>(HttpMethod.Post, $"{PathOf(name)}/verify?repair={repairs}");

    public async Task<T> SendAsync<T>(HttpMethod method, string path, object? body = null) =>
        (await Rest.SendJsonAsync(method, path, body)).Deserialize<T>(Answer.Json)!;

    /// <param name="waits">Whether the target first gets what the source has now, if it can.</param>
    public async Task<PipelineStatus> StatusAsync(string name, bool waits = false)
    {
        var status = await SendAsync<PipelineStatus>(HttpMethod.Get, PathOf(name) + (waits ? "?wait=true" : ""));
        return status with
        {
            Problem = status.Problem is null ? null : WithData(status.Problem),
            Warnings = [.. status.Warnings.Select(WithData)],
            Findings = [.. status.Findings.Select(it => it with { Cure = Runnable(it.Remedy) })],
            Tables = [.. status.Tables.Select(it => it.Reason is null ? it : it with { Reason = WithData(it.Reason) })],
        };

        string WithData(string text) => Runnable(text, status.Commands, Data);
    }

    /// <summary>The status that holds after this command. A pipeline that ends with it gets a moment to fail.</summary>
    public async Task<PipelineStatus> LastingStatusAsync(string name)
    {
        var status = await StatusAsync(name);
        if (Embedded is null)
            return status;
        using var timer = new PeriodicTimer(Interval);
        while (status.State is not (PipelineStatus.Failed or PipelineStatus.Paused or PipelineStatus.Following)
            && Stopwatch.GetElapsedTime(_startedAt) < TimeoutOf(status)
            && await timer.WaitForNextTickAsync(Embedded.Stopped))
            status = await StatusAsync(name);
        if (status.State == PipelineStatus.Following && status.History is [.., { Kind: "failure" }])
            status = await StatusAsync(name, waits: true);
        var idle = $"nothing runs in {Data}. To continue, run the command {CommandOf(status)} again";
        var keepsState = status.State == PipelineStatus.Failed || !Compatibility.StatusNamesCopiesAndStops;
        return status with
        {
            State = keepsState ? status.State : Stopped,
            IsHealthy = false,
            Problem = status.Problem is null ? idle : $"{status.Problem}\n{idle}",
            Tables = [.. status.Tables.Select(
                table => table.State == PipelineTable.SetAside ? table : table with { State = Stopped })],
        };
    }

    /// <summary>The exit code of a <see cref="LastingStatusAsync"/>.</summary>
    public int CodeOf(PipelineStatus status)
    {
        var needsUser = status.State == PipelineStatus.Failed
            || status.Tables.Any(table => table.State == PipelineTable.SetAside)
            || status.Findings.Any(finding => finding.IsUnhealthy);
        var isOnlyBehind = !needsUser && (status.State == PipelineStatus.Retrying || Embedded is not null);
        return status.IsHealthy || (isOnlyBehind && !Compatibility.StatusFailsWhileRetrying)
            ? ExitCode.Success : ExitCode.Failure;
    }

    /// <summary>With --data, waits for the result of a request, and returns the exit code that it gives.</summary>
    /// <param name="waits">Whether it also waits without --data.</param>
    public async Task<int> FinishAsync(string name, bool waits = false)
    {
        if (Data is null && !waits)
            return ExitCode.Success;
        var status = await StatusAsync(name, waits: true);
        if (status.State is PipelineStatus.Failed or PipelineStatus.Retrying)
            return Failure.Lines($"{status.State}: {status.Problem}", ExitCode.Failure);
        var outcome = status.State == PipelineStatus.Paused
            ? Runnable("The pipeline is paused. The request takes effect after " + Remedy.Resume(name) + ".")
            : status.Problem ?? "The target is up to date.";
        return Failure.Lines(
            Embedded is null ? outcome : $"{outcome}\nTo follow the source, run the command {CommandOf(status)} again.",
            ExitCode.Success);
    }

    private static string CommandOf(PipelineStatus status) =>
        status.IsStream ? "millrace stream" : "millrace replicate";

    [GeneratedRegex(@"\A[\w./:@+-]+\z")]
    private static partial Regex PlainWord();

    [GeneratedRegex(@"[""$`\\]")]
    private static partial Regex Special();

    /// <summary>Where the state is shown in the place of "stopped", a slow start must not pass for a retry.</summary>
    private TimeSpan TimeoutOf(PipelineStatus status)
    {
        var isConnecting = status is { State: PipelineStatus.Retrying, History: not [.., { Kind: "retry" }] };
        var awaitsState = isConnecting && !Compatibility.StatusNamesCopiesAndStops;
        return awaitsState || MayFailAgain(status) ? FailureTimeout : StartTimeout;
    }

    /// <summary>Whether the last run has failed, or its history is not read yet, and this one has met no error.
    /// </summary>
    private static bool MayFailAgain(PipelineStatus status) => status.History is [] or [.., { Kind: "failure" }];
}
