using System.Collections.Concurrent;

namespace Millrace.Shared;

/// <summary>A database server that a <see cref="ServerPool{T}"/> can give to one test after another.</summary>
internal interface IPooledServer
{
    /// <summary>Removes what a test has left. Returns false if the server then differs from a new one.</summary>
    Task<bool> TryResetAsync();

    /// <summary>Stops the server and deletes its files.</summary>
    Task DestroyAsync();
}

/// <summary>
/// Running servers of one kind. Each is leased to one test at a time, because an open transaction or a global lock of
/// one test would block another. The pool holds at most as many servers as were leased at once.
/// </summary>
internal sealed class ServerPool<T> where T : IPooledServer
{
    private readonly ConcurrentStack<T> _idle = new();

    public ServerPool() => AppDomain.CurrentDomain.ProcessExit +=
        (_, _) => Task.WaitAll(_idle.Select(server => server.DestroyAsync()));

    public async Task<T> AcquireAsync(Func<Task<T>> start) => _idle.TryPop(out var idle) ? idle : await start();

    public async Task ReleaseAsync(T server)
    {
        if (await server.TryResetAsync())
            _idle.Push(server);
        else
            await server.DestroyAsync();
    }
}
