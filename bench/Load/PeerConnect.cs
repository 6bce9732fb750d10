using Millrace.Shared;

namespace Millrace.Load;

/// <summary>Kafka Connect from the peers' folder with Debezium's connector for PostgreSQL; absent peers are a reason to
/// skip. It can be killed and started again with the same offsets.</summary>
internal sealed class PeerConnect : IAsyncDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("connect-");
    private readonly string[] _command;
    private ChildProcess? _process;

    /// <param name="bootstrap">Its broker.</param>
    /// <param name="connector">A file of the connector's properties.</param>
    public PeerConnect(string bootstrap, string connector) => _command =
    [
        $"DIR={_directory.FullName}", "bash", Peers.Program("connect-standalone"), $"{FreePort.Next()}", bootstrap,
        Peers.Require("jars", "debezium-postgres"), connector,
    ];

    /// <summary>The process that runs, or ran last.</summary>
    public ChildProcess Process => _process ?? throw new InvalidOperationException("not started");

    /// <summary>What it has logged.</summary>
    public string Log => File.ReadAllText(Path.Combine(_directory.FullName, "connect.log"));

    public async Task StartAsync()
    {
        if (_process is not null)
            await _process.DisposeAsync();
        _process = ChildProcess.Start("env", _command);
        await Poll.Until(() => _process.Errors.Contains("ready", StringComparison.Ordinal), () => _process.Errors);
    }

    public async ValueTask DisposeAsync()
    {
        if (_process is not null)
            await _process.DisposeAsync();
        _directory.Delete(recursive: true);
    }
}
