using Millrace.Shared;

namespace Millrace.Integration.Capture;

/// <summary>A copy of a server's data directory. The server must be down for both steps.</summary>
internal sealed class DiskSnapshot(string data) : IDisposable
{
    private readonly string _copy = $"{data}.snapshot";

    public Task TakeAsync() => ChildProcess.Run("", "cp", "-a", "--sparse=always", data, _copy);

    public Task RestoreAsync()
    {
        Directory.Delete(data, recursive: true);
        return ChildProcess.Run("", "cp", "-a", _copy, data);
    }

    public void Dispose()
    {
        if (Directory.Exists(_copy))
            Directory.Delete(_copy, recursive: true);
    }
}
