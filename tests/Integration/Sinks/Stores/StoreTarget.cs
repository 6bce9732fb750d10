using Millrace.Shared;

namespace Millrace.Integration.Sinks.Stores;

/// <summary>A keyed target that is one process, in a temporary directory and on a free loopback port.</summary>
internal abstract class StoreTarget : SinkTarget
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("store-");
    private ChildProcess? _process;

    public override Delivery Delivery => Delivery.Keyed;

    public int Port { get; } = FreePort.Next();

    public int ProcessId => _process!.Id;

    /// <summary>The sink's own properties.</summary>
    public abstract Dictionary<string, string> Properties { get; }

    public string Folder => _directory.FullName;

    /// <summary>The server's program and arguments.</summary>
    protected abstract string[] Command { get; }

    public static async Task<T> StartAsync<T>(T target) where T : StoreTarget
    {
        try
        {
            await target.RestartAsync();
            return target;
        }
        catch
        {
            await target.DisposeAsync();
            throw;
        }
    }

    public override Task<Dictionary<string, string>> ConfigureAsync(IReadOnlyList<string> topics) =>
        Task.FromResult(Properties);

    public override async Task RestartAsync()
    {
        _process = ChildProcess.Start("sh", ["-c", "exec \"$@\" >&2", "sh", .. Command]);
        Exception? last = null;
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        await Poll.Until(
            async () => await pace.WaitForNextTickAsync() && (last = await Record.ExceptionAsync(ConnectAsync)) is null,
            () => $"the server does not start: {last}\n{_process.Errors}", 2 * Patience.Limit);
    }

    public override async Task KillAsync()
    {
        if (_process is not null)
            await _process.DisposeAsync();
        _process = null;
    }

    public override async ValueTask DisposeAsync()
    {
        await KillAsync();
        _directory.Delete(recursive: true);
    }

    /// <summary>Throws until the server serves.</summary>
    protected abstract Task ConnectAsync();
}
