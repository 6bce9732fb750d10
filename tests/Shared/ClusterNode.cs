namespace Millrace.Shared;

/// <summary>One node of a <see cref="MillraceCluster"/>. It keeps its ports and directory over restarts.</summary>
internal sealed class ClusterNode : IAsyncDisposable
{
    private readonly string _file;
    private ChildProcess? _process;
    private string _former = "";

    public ClusterNode(int id, string folder)
    {
        (Id, Data, _file) = (id, Path.Combine(folder, "data"), Path.Combine(folder, "server.properties"));
        Settings = new() { ["node.id"] = $"{id}", ["log.dirs"] = Data };
    }

    public int Id { get; }

    public string Data { get; }

    public int Port { get; } = FreePort.Next();

    public string Bootstrap => $"127.0.0.1:{Port}";

    public string Http { get; } = $"127.0.0.1:{FreePort.Next()}";

    /// <summary>The configuration file of the next start.</summary>
    public Dictionary<string, string> Settings { get; }

    /// <summary>The program of the next start.</summary>
    public string Program { get; set; } = MillraceServer.Program;

    /// <summary>Further arguments of the next start.</summary>
    public string[] Arguments { get; set; } = [];

    /// <summary>A command, such as nsenter, that replaces itself with the program.</summary>
    public string[] Launcher { get; set; } = [];

    /// <summary>Starts Kafka in place of the program. Like a launcher, it must replace itself.</summary>
    public string[]? PeerCommand { get; set; }

    public bool IsRunning { get; private set; }

    /// <summary>The process that runs, or ran last.</summary>
    public ChildProcess Process => _process ?? throw new InvalidOperationException("The node was not started.");

    /// <summary>What all of the node's processes have logged.</summary>
    public string AllErrors => _former + _process?.Errors;

    /// <summary>Writes the configuration file, and returns its path.</summary>
    public async Task<string> WriteSettings()
    {
        await File.WriteAllLinesAsync(_file, Settings.Select(it => $"{it.Key}={it.Value}"));
        return _file;
    }

    /// <summary>Starts the node and waits until it is ready, for which the cluster needs a quorum.</summary>
    public async Task Start()
    {
        if (!await TryStart())
            throw new InvalidOperationException($"Node {Id} did not start: {Process.Errors}");
    }

    /// <summary>Like <see cref="Start"/>, but returns false if the process exits.</summary>
    public async Task<bool> TryStart()
    {
        (IsRunning, _former) = (true, AllErrors);
        await DisposeAsync();
        var command = PeerCommand
            ?? [.. Launcher, Program, "server", "--config", await WriteSettings(), "--http", Http];
        _process = ChildProcess.Start(command[0], [.. command[1..], .. Arguments]);
        using var deadline = ChildProcess.Deadline();
        try
        {
            if (await _process.Output.ReadLineAsync(deadline.Token) is { } line)
            {
                Assert.Equal("ready", line.Split(' ')[0]);
                return true;
            }
        }
        catch (OperationCanceledException)
        {
            Assert.Fail($"Node {Id} is not ready: {_process.Errors}");
        }

        await _process.Exit(deadline.Token);
        return IsRunning = false;
    }

    /// <summary>kill -9; the node's etcd member ends with it.</summary>
    public Task Kill()
    {
        IsRunning = false;
        return Process.Kill();
    }

    /// <summary>SIGTERM; returns the exit code.</summary>
    public Task<int> Terminate()
    {
        IsRunning = false;
        return Process.Terminate();
    }

    /// <summary>SIGSTOP. It cuts off the node's etcd member too, whose traffic passes through the process.</summary>
    public Task Freeze() => Process.Freeze();

    public void Thaw() => Process.Thaw();

    /// <summary>Deletes the data directory of a node that does not run.</summary>
    public void Wipe() => Directory.Delete(Data, recursive: true);

    public async ValueTask DisposeAsync()
    {
        (var process, _process) = (_process, null);
        if (process is not null)
            await process.DisposeAsync();
    }
}
