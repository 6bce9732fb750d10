using System.Diagnostics;

namespace Millrace.TestRunner;

internal static class Command
{
    /// <summary>Runs a program and returns its output, without the last line break.</summary>
    public static async Task<string> RunAsync(string program, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo("env", [program, .. arguments])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        var texts = await Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync();
        if (process.ExitCode == 0)
            return texts[0].TrimEnd('\n');
        var end = string.Join('\n', string.Concat(texts).TrimEnd().Split('\n').TakeLast(30));
        throw new RunnerException($"'{program} {string.Join(' ', arguments)}' failed:\n{end}");
    }
}
