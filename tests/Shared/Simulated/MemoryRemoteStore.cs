using Millrace.Core.Tiering;

namespace Millrace.Shared.Simulated;

/// <summary>A remote store in memory, for one thread. Each call completes before it returns.</summary>
internal sealed class MemoryRemoteStore : IRemoteStore
{
    /// <summary>The stored objects, which a test may remove or corrupt.</summary>
    public SortedDictionary<string, byte[]> Objects { get; } = new(StringComparer.Ordinal);

    public string Url => "memory://store";

    public void Put(string key, IRemoteContent content, Action<RemoteFailure?> done) => done(Write(key, content));

    public void Create(string key, IRemoteContent content, Action<RemoteFailure?> done) => done(
        Objects.ContainsKey(key) ? new RemoteFailure(RemoteError.AlreadyExists, $"{key} exists") : Write(key, content));

    public void Get(string key, Action<RemoteResult<byte[]>> done) =>
        done(Objects.TryGetValue(key, out var bytes) ? new RemoteResult<byte[]>([.. bytes]) : Missing(key));

    public void Read(string key, long position, Memory<byte> destination, Action<RemoteResult<int>> done)
    {
        if (!Objects.TryGetValue(key, out var bytes))
        {
            done(Missing(key));
            return;
        }
        var rest = bytes.AsMemory((int)Math.Min(position, bytes.Length));
        var count = Math.Min(rest.Length, destination.Length);
        rest[..count].CopyTo(destination);
        done(new RemoteResult<int>(count));
    }

    public void List(string prefix, string? page, int limit, Action<RemoteResult<RemotePage>> done)
    {
        limit = Math.Min(limit, IRemoteStore.MaxPageSize);
        var found = Objects.Keys
            .Where(key => key.StartsWith(prefix, StringComparison.Ordinal) && string.CompareOrdinal(key, page) > 0)
            .Take(limit).Select(key => new RemoteObject(key, Objects[key].Length)).ToList();
        done(new RemoteResult<RemotePage>(new RemotePage(found, found.Count == limit ? found[^1].Key : null)));
    }

    public void Delete(string key, Action<RemoteFailure?> done)
    {
        Objects.Remove(key);
        done(null);
    }

    public void Dispose()
    {
    }

    private static RemoteFailure Missing(string key) => new(RemoteError.NotFound, $"{key} does not exist");

    private RemoteFailure? Write(string key, IRemoteContent content)
    {
        var bytes = new byte[content.Length];
        try
        {
            content.Read(0, bytes);
        }
        catch (IOException e)
        {
            return new RemoteFailure(RemoteError.Unavailable, e.Message);
        }
        Objects[key] = bytes;
        return null;
    }
}
