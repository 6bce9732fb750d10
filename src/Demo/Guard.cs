using Millrace.Base.Io;

namespace Millrace.Demo;

/// <summary>
/// A small process that cleans up when the demo exits or is killed: it kills the remaining processes and removes the
/// directory. It runs in its own session (setsid), so it survives a kill of the demo's process group. On Windows, the
/// system ends the processes, and only a clean exit removes the directory.
/// </summary>
internal sealed class Guard : IDisposable
{
    /// <summary>
    /// The guard's script. Each input line is "keep" or "remove" for the directory, and the full list of process ids.
    /// The end of the input means that the demo has exited. It ignores terminal signals, and removes the diagnostics
    /// pipes of a killed demo.
    /// </summary>
    private const string Script = """
        trap '' INT TERM HUP
        fate=$4; while read -r word line; do fate=$word pids=$line; done
        [ -z "$pids" ] || kill -9 $pids 2>/dev/null
        rm -f "$2"clr-debug-pipe-"$3"-* "$2"dotnet-diagnostic-"$3"-*
        [ "$fate" = keep ] || { rm -rf "$1" 2>/dev/null || { sleep 1; rm -rf "$1"; }; }
        """;

    private readonly ChildProcess? _process;
    private readonly string _directory;
    private readonly HashSet<int> _pids = [];
    private string _fate;

    /// <param name="directory">The directory to remove at the end.</param>
    /// <param name="keep">Remove nothing.</param>
    public Guard(string directory, bool keep)
    {
        _fate = keep ? "keep" : "remove";
        _directory = directory;
        if (OperatingSystem.IsWindows())
            return;
        string[] ownSession = ChildProcess.IsOnPath("setsid") ? ["setsid"] : [];
        _process = ChildProcess.Start("guard",
            [.. ownSession, "sh", "-c", Script, "millrace-demo-guard",
                directory, Path.GetTempPath(), $"{Environment.ProcessId}", _fate],
            Path.Combine(directory, "guard.log"), _ => { });
    }

    /// <summary>Creates a temporary directory that a server under another user can enter.</summary>
    public static string NewDirectory(string prefix)
    {
        var directory = Directory.CreateTempSubdirectory(prefix).FullName;
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(directory, (UnixFileMode)0b111_001_001);
        return directory;
    }

    public void Watch(int pid)
    {
        lock (_pids)
        {
            _pids.Add(pid);
            Report();
        }
    }

    public void Forget(int pid)
    {
        lock (_pids)
        {
            _pids.Remove(pid);
            Report();
        }
    }

    public void StopKeeping()
    {
        lock (_pids)
        {
            _fate = "remove";
            Report();
        }
    }

    /// <summary>Waits without a limit, because a busy disk needs many seconds to remove a database.</summary>
    public void Dispose()
    {
        _process?.End(Timeout.InfiniteTimeSpan);
        _process?.Dispose();
        if (_process is null && _fate == "remove")
            BusyFiles.Retry(() => Directory.Delete(_directory, recursive: true));
    }

    private void Report() => _process?.WriteLine($"{_fate} {string.Join(' ', _pids)}");
}
