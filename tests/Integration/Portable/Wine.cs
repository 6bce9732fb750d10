using Millrace.Shared;

namespace Millrace.Integration.Portable;

/// <summary>A Wine prefix with the Windows build that MILLRACE_WINDOWS_PROGRAM names. Disposal ends its programs.
/// </summary>
public sealed class Wine : IAsyncLifetime
{
    private const string Stop = "wineserver -k; wineserver -w";

    /// <summary>Wine's services outlive idle minutes, so no test's process starts them. The overrides prevent two
    /// downloads.</summary>
    private const string Boot = "wineserver -p300 && WINEDLLOVERRIDES='mscoree=;mshtml=' wineboot -i";

    private static readonly string? Build = Environment.GetEnvironmentVariable("MILLRACE_WINDOWS_PROGRAM");

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("millrace-wine-");
    private readonly Lazy<Task> _boot;

    public Wine() => _boot = new(BootAsync);

    private string Variables => $"export WINEPREFIX='{_folder}/prefix' WINEDEBUG=-all";

    private string Script => Path.Combine(_folder.FullName, "millrace");

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    /// <summary>Returns a script that becomes the Windows program. Skips the test without Wine or the build.</summary>
    public async Task<string> ProgramAsync()
    {
        TestServers.Require("wine");
        Assert.SkipWhen(Build is null, "MILLRACE_WINDOWS_PROGRAM is not set: tools/build-windows prints its value");
        await _boot.Value;
        return Script;
    }

    public string NewPath() => Path.Combine(_folder.FullName, $"{Guid.NewGuid():N}");

    /// <summary>
    /// Runs a command to its end. Its output passes through a file, because under Wine a background process keeps the
    /// pipes of its parent open.
    /// </summary>
    public async Task<(int Code, string Output)> RunAsync(string[] variables, params string[] arguments)
    {
        var output = NewPath();
        await using var command = ChildProcess.Start("env",
        [
            .. variables, "sh", "-c", "exec \"$@\" </dev/null >\"$0\" 2>&1", output, await ProgramAsync(), .. arguments,
        ]);
        using var deadline = ChildProcess.Deadline();
        return (await command.Exit(deadline.Token), await File.ReadAllTextAsync(output, deadline.Token));
    }

    /// <summary>Ends a process, given its id in Windows, as the task manager does.</summary>
    public Task KillAsync(int id) => ShellAsync($"wine taskkill /f /pid {id}");

    /// <summary>Closes the connections of a killed program. Windows does that, but Wine's server can keep them open.
    /// </summary>
    public Task RebootAsync() => ShellAsync($"{Stop}; {Boot}");

    public async ValueTask DisposeAsync()
    {
        if (_boot.IsValueCreated)
            await ShellAsync(Stop);
        _folder.Delete(recursive: true);
    }

    private async Task BootAsync()
    {
        await File.WriteAllTextAsync(Script, $"#!/bin/sh\n{Variables}\nexec wine '{Build}' \"$@\"\n");
        await ShellAsync($"chmod +x '{Script}' && mkdir \"$WINEPREFIX\" && {Boot}");
    }

    private Task<string> ShellAsync(string commands) =>
        ChildProcess.Run("", "sh", "-c", $"exec </dev/null >/dev/null 2>&1; {Variables}; {commands}");
}
