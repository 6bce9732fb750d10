using Millrace.Core.Model;

namespace Millrace.Core.Tiering;

/// <summary>The calls of a store as tasks, which fail with <see cref="RemoteStoreException"/>.</summary>
/// <param name="post">Runs each completion, and with it the code that awaits it; null uses the store's threads.</param>
internal sealed class RemoteObjects(IRemoteStore store, Action<Action>? post = null)
{
    public string Url => store.Url;

    public Task PutAsync(string key, IRemoteContent content) =>
        Call<bool>(done => store.Put(key, content, failure => done(new(true, failure))));

    public Task CreateAsync(string key, IRemoteContent content) =>
        Call<bool>(done => store.Create(key, content, failure => done(new(true, failure))));

    public Task DeleteAsync(string key) => Call<bool>(done => store.Delete(key, failure => done(new(true, failure))));

    public Task<byte[]> GetAsync(string key) => Call<byte[]>(done => store.Get(key, done));

    public Task<int> ReadAsync(string key, long position, Memory<byte> destination) =>
        Call<int>(done => store.Read(key, position, destination, done));

    public async IAsyncEnumerable<RemoteObject> ListAsync(string prefix, int pageSize = IRemoteStore.MaxPageSize)
    {
        string? next = null;
        do
        {
            RemotePage page = await Call<RemotePage>(done => store.List(prefix, next, pageSize, done));
            foreach (RemoteObject found in page.Objects)
                yield return found;
            next = page.Next;
        }
        while (next is not null);
    }

    private Task<T> Call<T>(Action<Action<RemoteResult<T>>> start)
    {
        var call = new TaskCompletionSource<T>();
        start(post is null ? Complete : result => post(() => Complete(result)));
        return call.Task;

        void Complete(RemoteResult<T> result)
        {
            if (result.Failure is { } failure)
                call.SetException(new RemoteStoreException(failure));
            else
                call.SetResult(result.Value);
        }
    }
}

/// <summary>A call of the store failed.</summary>
internal sealed class RemoteStoreException(RemoteFailure failure) : IOException(failure.Message)
{
    public RemoteError Error => failure.Error;
}

/// <summary>An object is missing or corrupt, so a range of offsets cannot be read.</summary>
/// <param name="end">Exclusive; None if the extent is unknown.</param>
internal sealed class RemoteDamageException(Offset from, Offset end, string reason) : IOException(
    $"offsets {(end == Offset.None ? $"from {from}" : $"{from} to {end + -1}")} cannot be read: {reason}")
{
    public Offset From => from;

    public Offset End => end;

    /// <summary>The segment, index or page; null if the manifest itself is at fault.</summary>
    public string? Name { get; init; }
}
