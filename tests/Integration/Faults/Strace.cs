using System.Globalization;
using Millrace.Shared;

namespace Millrace.Integration.Faults;

/// <summary>
/// Makes system calls of a server fail while it runs. A test that wants that is skipped where strace is missing or may
/// not look into processes. The server is let go at disposal.
/// </summary>
internal sealed class Strace : IAsyncDisposable
{
    private const string Injected = "(INJECTED)";
    private const string Flushes = "fsync,fdatasync,syncfs";

    private readonly ChildProcess _process;
    private readonly FileInfo _calls;

    private Strace(ChildProcess process, FileInfo calls)
    {
        _process = process;
        _calls = calls;
    }

    /// <summary>How many calls failed by now.</summary>
    public int Failures => File.ReadLines(_calls.FullName)
        .Count(line => line.EndsWith(Injected, StringComparison.Ordinal));

    /// <summary>From its return on calls fail.</summary>
    /// <param name="server">Whose calls.</param>
    /// <param name="calls">Names of system calls, separated by commas.</param>
    /// <param name="error">How they fail, such as EIO.</param>
    /// <param name="when">Which calls of each thread: "3" the third, "3+" all from there on.</param>
    public static Task<Strace> Attach(MillraceServer server, string calls, string error, string when) =>
        Attach(server.Process.Id, ["-e", $"trace={calls}", "-e", $"inject={calls}:error={error}:when={when}"]);

    /// <summary>From its return on, flushes of these files hang until disposal.</summary>
    public static Task<Strace> BlockFlushes(MillraceServer server, IEnumerable<string> files) => Attach(
        server.Process.Id,
        [
            "-e", "trace=fdatasync", "-e", "inject=fdatasync:delay_enter=1000000000",
            .. files.Select(file => $"--trace-path={file}"),
        ]);

    /// <summary>From its return on, each flush takes this much longer.</summary>
    public static Task<Strace> SlowFlushes(MillraceServer server, int delayMs) =>
        Attach(server.Process.Id, ["-e", $"trace={Flushes}", "-e", $"inject={Flushes}:delay_enter={delayMs * 1000}"]);

    /// <summary>From its return on, every flush of the node and of its etcd member hangs until disposal.</summary>
    public static Task<Strace> HangDisk(ClusterNode node)
    {
        var children = Directory.GetDirectories($"/proc/{node.Process.Id}/task").SelectMany(ChildrenOf);
        return Attach(
            node.Process.Id,
            [
                "-e", $"trace={Flushes}", "-e", $"inject={Flushes}:delay_enter=1000000000",
                .. children.Select(child => $"--attach={child}"),
            ]);
    }

    private static string[] ChildrenOf(string thread)
    {
        try
        {
            return File.ReadAllText(Path.Combine(thread, "children")).Split(' ', StringSplitOptions.RemoveEmptyEntries);
        }
        catch (IOException)
        {
            return []; // The thread has ended.
        }
    }

    private static async Task<Strace> Attach(int processId, string[] options)
    {
        var program = SystemPrograms.Require("strace");
        var output = new FileInfo(Path.GetTempFileName());
        var id = processId.ToString(CultureInfo.InvariantCulture);
        var process = ChildProcess.Start(program, ["-f", "-p", id, "-o", output.FullName, .. options]);
        var strace = new Strace(process, output);
        await strace.IsAttached();
        return strace;
    }

    public async ValueTask DisposeAsync()
    {
        await _process.Terminate();
        await _process.DisposeAsync();
        _calls.Delete();
    }

    private async Task IsAttached()
    {
        using var deadline = ChildProcess.Deadline();
        var ended = _process.Exit(deadline.Token);
        await Poll.Until(
            () => ended.IsCompleted || _process.Errors.Contains("attached", StringComparison.Ordinal),
            () => $"strace does not attach: {_process.Errors}");
        if (!ended.IsCompleted)
            return;
        var errors = _process.Errors.Trim();
        await DisposeAsync();
        Assert.Skip($"calls can't be made to fail here: {errors}");
    }
}
