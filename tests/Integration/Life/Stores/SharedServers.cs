using System.Collections.Concurrent;

namespace Millrace.Integration.Life.Stores;

/// <summary>The servers that several histories or moves share, each started when it is first needed.</summary>
internal sealed class SharedServers : IAsyncDisposable
{
    private readonly ConcurrentDictionary<string, Lazy<Task<IAsyncDisposable>>> _servers = new();

    public async Task<T> GetAsync<T>(string key, Func<Task<T>> start)
        where T : IAsyncDisposable =>
        (T)await _servers.GetOrAdd(key, _ => new Lazy<Task<IAsyncDisposable>>(async () => await start())).Value;

    public async ValueTask DisposeAsync()
    {
        foreach (var server in _servers.Values.Where(server => server.Value.IsCompletedSuccessfully))
            await (await server.Value).DisposeAsync();
    }
}
