using Millrace.Integration.Commands;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>Runs <c>millrace replicate</c> and <c>millrace pipeline</c>.</summary>
internal static class PipelineCommands
{
    /// <summary>The password of every user in these tests.</summary>
    public const string Password = "hunter2";

    /// <summary>Returns all that a command prints, which never has the password.</summary>
    public static Task<string> RunAsync(int code, params string[] arguments) => CheckedAsync(code,
        arguments.Contains("--data") ? RunProcessAsync(MillraceServer.Run(arguments)) : InProcess.Try("", arguments));

    public static Task<string> RunAsync(this MillraceServer server, int code, params string[] arguments) =>
        RunAsync(code, [.. arguments, "--http", server.Http]);

    /// <summary>The same in a process that has an environment variable, given as NAME=VALUE.</summary>
    public static Task<string> RunWithAsync(string variable, int code, params string[] arguments) => CheckedAsync(
        code, RunProcessAsync(ChildProcess.Start("env", [variable, MillraceServer.Program, .. arguments])));

    private static async Task<string> CheckedAsync(int code, Task<(int, string, string)> running)
    {
        var (exit, output, errors) = await running.WaitAsync(TimeSpan.FromMinutes(5));
        Assert.True(exit == code, output + errors);
        Assert.DoesNotContain(Password, output + errors);
        return output + errors;
    }

    public static async Task<(int, string, string)> RunProcessAsync(ChildProcess started)
    {
        await using var command = started;
        using var deadline = ChildProcess.Deadline();
        var output = await command.Output.ReadToEndAsync(deadline.Token);
        return (await command.Exit(deadline.Token), output, command.Errors);
    }
}
