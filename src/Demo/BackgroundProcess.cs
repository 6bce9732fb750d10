using System.Diagnostics;

namespace Millrace.Demo;

/// <summary>
/// A run of this program that outlives its parent and its terminal. This file has all that depends on Linux for that.
/// </summary>
/// <param name="Id">The process id.</param>
/// <param name="Birth">Distinguishes the process from a later one with the same id, also after a reboot.</param>
internal sealed record BackgroundProcess(int Id, string Birth)
{
    public static BackgroundProcess Current() => new(Environment.ProcessId, BirthOf(Environment.ProcessId) ?? "");

    /// <param name="log">The file to which its output is appended; null to read that from its standard output.</param>
    public static ProcessStartInfo StartInfo(IEnumerable<string> arguments, string? log)
    {
        var detach = ChildProcess.IsOnPath("setsid") ? "setsid" : "nohup";
        var script = $"exec {detach} \"$@\" </dev/null {(log is null ? "" : ">>\"$0\"")} 2>&1";
        return new("/bin/sh", ["-c", script, log ?? "sh", .. ChildProcess.ThisProgram(arguments)])
        {
            RedirectStandardOutput = log is null,
        };
    }

    public bool IsRunning() => BirthOf(Id) is { } birth && birth == Birth;

    /// <summary>Requests a clean shutdown. Returns false if the process has ended, or belongs to another user.
    /// </summary>
    public bool TryTerminate()
    {
        if (!IsRunning())
            return false;
        using var kill = Process.Start("/bin/sh", ["-c", $"kill -TERM {Id} 2>/dev/null"]);
        kill.WaitForExit();
        return kill.ExitCode == 0;
    }

    /// <summary>Returns null if the process has ended, even if no parent has collected its exit code.</summary>
    private static string? BirthOf(int id)
    {
        const int State = 0, StartTime = 19;
        return ProcessTree.StatusOf(id) is { } status && status[State] is not ("Z" or "X")
            ? $"{File.ReadAllText("/proc/sys/kernel/random/boot_id").Trim()}/{status[StartTime]}"
            : null;
    }
}
