using System.Globalization;

namespace Millrace.Demo;

/// <summary>One <c>millrace server</c> of the demo. It keeps its ports across a crash.</summary>
internal sealed class MillraceNode : IDisposable
{
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(60);

    private readonly string _directory;
    private readonly string[] _arguments;
    private readonly Guard _guard;
    private ChildProcess? _process;

    /// <param name="arguments">The server's arguments besides --data and --http.</param>
    public MillraceNode(string name, string directory, string[] arguments, Guard guard)
    {
        (Name, _directory, _arguments, _guard) = (name, directory, arguments, guard);
        Directory.CreateDirectory(directory);
    }

    public string Name { get; }

    public string Http { get; init; } = string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{FreePort.Next()}");

    public string Log => Path.Combine(_directory, "millrace.log");

    public bool HasFailed => _process is { HasFailed: true };

    public string LastOutput => _process?.LastOutput ?? "";

    private string Data => Path.Combine(_directory, "data");

    public void ThrowIfFailed()
    {
        if (_process is { HasFailed: true } failed)
            throw failed.Failure();
    }

    /// <summary>Starts the server and waits for its ready line.</summary>
    public async Task StartAsync(CancellationToken cancelled)
    {
        var ready = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _process = ChildProcess.Start(Name,
            ChildProcess.ThisProgram(["server", "--data", Data, "--http", Http, .. _arguments]),
            Log,
            line =>
            {
                if (line.StartsWith("ready ", StringComparison.Ordinal))
                    ready.TrySetResult();
            });
        _guard.Watch(_process.Id);
        for (var waited = TimeSpan.Zero; !ready.Task.IsCompleted; waited += TimeSpan.FromMilliseconds(100))
        {
            ThrowIfFailed();
            if (waited > StartTimeout)
                throw new DemoException($"Timed out waiting for {Name} to become ready.");
            await Task.WhenAny(ready.Task, Task.Delay(100, cancelled));
            cancelled.ThrowIfCancellationRequested();
        }
    }

    /// <summary>kill -9, which also ends the node's etcd member.</summary>
    public void Kill()
    {
        if (_process is null)
            return;
        _process.Kill();
        _guard.Forget(_process.Id);
        _process.Dispose();
        _process = null;
    }

    public void DeleteData() => Directory.Delete(Data, recursive: true);

    public void Dispose() => Kill();
}
