using System.ComponentModel;
using System.Diagnostics;

namespace Millrace.Demo;

/// <summary>
/// A run of this program that outlives its parent and its terminal. This file has all that the systems differ in.
/// </summary>
/// <param name="Id">The process id.</param>
/// <param name="Birth">Distinguishes the process from a later one with the same id, also after a reboot.</param>
internal sealed record BackgroundProcess(int Id, string Birth)
{
    public static BackgroundProcess Current() => new(Environment.ProcessId, BirthOf(Environment.ProcessId) ?? "");

    /// <param name="log">The file to which its output is appended; null to read that from its standard output.</param>
    public static ProcessStartInfo StartInfo(IEnumerable<string> arguments, string? log)
    {
        if (OperatingSystem.IsWindows())
            return WithHiddenConsole([.. ChildProcess.ThisProgram(arguments)], log);
        var detach = ChildProcess.IsOnPath("setsid") ? "setsid" : "nohup";
        var script = $"exec {detach} \"$@\" </dev/null {(log is null ? "" : ">>\"$0\"")} 2>&1";
        return new("/bin/sh", ["-c", script, log ?? "sh", .. ChildProcess.ThisProgram(arguments)])
        {
            RedirectStandardOutput = log is null,
        };
    }

    public bool IsRunning() => BirthOf(Id) is { } birth && birth == Birth;

    /// <summary>
    /// Requests a clean shutdown with SIGTERM, which Windows lacks. Returns false if the process has ended, or belongs
    /// to another user.
    /// </summary>
    public bool TryTerminate()
    {
        if (!IsRunning())
            return false;
        using var kill = Process.Start("/bin/sh", ["-c", $"kill -TERM {Id} 2>/dev/null"]);
        kill.WaitForExit();
        return kill.ExitCode == 0;
    }

    /// <summary>
    /// A console of its own keeps Ctrl-C and the terminal's end away, and its children open no windows. It inherits no
    /// pipe of the caller, whose reader would wait for its end. The caller disposes the log's handle.
    /// </summary>
    private static ProcessStartInfo WithHiddenConsole(string[] command, string? log)
    {
        var output = log is null ? null
            : new FileStream(log, FileMode.Append, FileAccess.Write, FileShare.ReadWrite).SafeFileHandle;
        return new(command[0], command[1..])
        {
            CreateNoWindow = true,
            InheritedHandles = [],
            StandardInputHandle = File.OpenNullHandle(),
            StandardOutputHandle = output,
            StandardErrorHandle = output,
            RedirectStandardOutput = log is null,
            RedirectStandardError = log is null,
        };
    }

    /// <summary>Returns null if the process has ended, even if no parent has collected its exit code.</summary>
    private static string? BirthOf(int id)
    {
        const int State = 0, StartTime = 19;
        if (!OperatingSystem.IsLinux())
            return StartTimeOf(id);
        return ProcessTree.StatusOf(id) is { } status && status[State] is not ("Z" or "X")
            ? $"{File.ReadAllText("/proc/sys/kernel/random/boot_id").Trim()}/{status[StartTime]}"
            : null;
    }

    private static string? StartTimeOf(int id)
    {
        try
        {
            using var process = Process.GetProcessById(id);
            return process.HasExited ? null : $"{process.StartTime.ToUniversalTime().Ticks}";
        }
        catch (Exception gone) when (gone is ArgumentException or InvalidOperationException or Win32Exception)
        {
            return null; // The id may also belong to another user's process by now.
        }
    }
}
