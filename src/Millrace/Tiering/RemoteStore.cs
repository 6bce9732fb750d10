using System.Runtime.InteropServices;
using Millrace.Core.Tiering;
using Millrace.ObjectStores;

namespace Millrace.Tiering;

/// <summary>
/// Tiered storage's view of an object store. Every call runs on the thread pool. Thread-safe.
/// 1. Nothing is written before the store has shown that it refuses to create an object twice, on which fencing rests.
/// 2. A failure to connect, or of that check, fails only the calls that waited for it; the next call tries again.
/// </summary>
internal sealed class RemoteStore(string url, string root, Func<CancellationToken, Task<IObjectStore>> open)
    : IRemoteStore
{
    private readonly CancellationTokenSource _closing = new();
    private readonly Lock _gate = new();
    private Task<IObjectStore>? _opened;
    private Task<bool>? _checked;
    private Task<bool>? _isOrdered;

    public string Url => url;

    /// <summary>Returns the store of a folder, such as "a/b". The caller disposes it.</summary>
    public RemoteStore Below(string folder) => new($"{url}/{folder}", $"{root}{folder}/", open);

    public void Put(string key, IRemoteContent content, Action<RemoteFailure?> done) =>
        Report(() => WriteAsync(key, content, overwrite: true), result => done(result.Failure));

    public void Create(string key, IRemoteContent content, Action<RemoteFailure?> done) =>
        Report(() => WriteAsync(key, content, overwrite: false), result => done(result.Failure));

    public void Get(string key, Action<RemoteResult<byte[]>> done) => Report(() => GetAsync(key), done);

    public void Read(string key, long position, Memory<byte> destination, Action<RemoteResult<int>> done) =>
        Report(() => ReadAsync(key, position, destination), done);

    public void List(string prefix, string? page, int limit, Action<RemoteResult<RemotePage>> done) =>
        Report(() => ListAsync(prefix, page, limit), done);

    public void Delete(string key, Action<RemoteFailure?> done) => Report(() => CallAsync(async (store, closing) =>
    {
        await store.DeleteAsync(PathOf(key), closing);
        return true;
    }), result => done(result.Failure));

    /// <inheritdoc cref="IObjectStore.StoredAtAsync"/>
    public Task<DateTimeOffset?> StoredAtAsync(string key) =>
        CallAsync((store, closing) => store.StoredAtAsync(PathOf(key), closing));

    /// <summary>Checks the login, the rights to write and delete, conditional writes and the order of lists.</summary>
    public void Check(Action<RemoteFailure?> done) => Report(CheckAsync, result => done(result.Failure));

    public void Dispose()
    {
        if (_closing.IsCancellationRequested)
            return;
        _closing.Cancel();
        _closing.Dispose();
        if (_opened is { IsCompletedSuccessfully: true } opened)
            opened.Result.Dispose();
    }

    /// <summary>A callback that throws is a bug, and ends the process as it does on any other thread.</summary>
    private static void Report<T>(Func<Task<T>> call, Action<RemoteResult<T>> done)
    {
        var task = Task.Run(call);
        task.ConfigureAwait(false).GetAwaiter().OnCompleted(() => done(
            task.Exception?.InnerException is RemoteStoreException failed
                ? new RemoteFailure(failed.Error, failed.Message)
                : new RemoteResult<T>(task.Result)));
    }

    private Task<byte[]> GetAsync(string key) =>
        CallAsync(async (store, closing) => await store.DownloadAsync(PathOf(key), closing) ?? throw Missing(key));

    private Task<int> ReadAsync(string key, long position, Memory<byte> target) => CallAsync(async (store, closing) =>
    {
        if (target.IsEmpty)
            return 0;
        var isArray = MemoryMarshal.TryGetArray<byte>(target, out var array);
        var buffer = isArray ? array : new byte[target.Length];
        var count = await store.ReadRangeAsync(PathOf(key), position, buffer, closing) ?? throw Missing(key);
        if (!isArray)
            buffer.AsMemory(0, count).CopyTo(target);
        return count;
    });

    private Task<RemotePage> ListAsync(string prefix, string? page, int limit) => CallAsync(async (store, closing) =>
    {
        var found = await store.ListAsync(PathOf(prefix), page, Math.Min(limit, IRemoteStore.MaxPageSize), closing);
        return new RemotePage([.. found.Objects.Select(it => new RemoteObject(it.Key[root.Length..], it.Length))],
            string.IsNullOrEmpty(found.Next) ? null : found.Next);
    });

    private async Task<bool> WriteAsync(string key, IRemoteContent content, bool overwrite)
    {
        await CheckAsync();
        return await UploadAsync(key, content, overwrite) ? true
            : throw new RemoteStoreException(new(RemoteError.AlreadyExists, $"{url}/{key} exists"));
    }

    private Task<bool> UploadAsync(string key, IRemoteContent content, bool overwrite) =>
        CallAsync(async (store, closing) =>
        {
            await using var stream = new ContentStream(content, closing);
            return await store.UploadAsync(PathOf(key), stream, overwrite, closing);
        });

    private async Task<bool> CheckAsync() => await CheckFenceAsync() && await ListsInOrderAsync() ? true
        : throw RemoteContext.Instance.Refused(
            $"{url} does not list its keys in order, so the newest version of an object cannot be found",
            "use a general purpose bucket, not a directory bucket");

    /// <summary>The result is kept either way, because the order is a property of the bucket.</summary>
    private Task<bool> ListsInOrderAsync() => UntilSuccess(ref _isOrdered, () => CallAsync(async (store, closing) =>
    {
        var prefix = $"probe/{Guid.NewGuid():N}-";
        var shuffled = "4170536".Select(digit => prefix + digit).ToList();
        await Task.WhenAll(shuffled.Select(key => UploadAsync(key, new RemoteBytes(new byte[1]), overwrite: true)));
        var listed = await new RemoteObjects(this).ListAsync(prefix).Select(it => it.Key).ToListAsync(closing);
        foreach (var key in shuffled)
            await store.DeleteAsync(PathOf(key), closing);
        return listed.SequenceEqual(listed.Order(StringComparer.Ordinal));
    }));

    private Task<bool> CheckFenceAsync() => UntilSuccess(ref _checked, () => CallAsync(async (store, closing) =>
    {
        var key = $"probe/{Guid.NewGuid():N}";
        var isFenced = await UploadAsync(key, new RemoteBytes("first"u8.ToArray()), overwrite: false)
            && !await UploadAsync(key, new RemoteBytes("second"u8.ToArray()), overwrite: false);
        await store.DeleteAsync(PathOf(key), closing);
        return isFenced ? true : throw RemoteContext.Instance.Refused(
            $"{url} ignores conditional writes, so a former leader could overwrite its successor's objects",
            "use a store, or a version of it, that supports If-None-Match");
    }));

    /// <summary>Shares one attempt among its callers, and starts another if the last has failed.</summary>
    private Task<T> UntilSuccess<T>(ref Task<T>? attempt, Func<Task<T>> start)
    {
        lock (_gate)
            return attempt is { IsFaulted: false, IsCanceled: false } ? attempt : attempt = Task.Run(start);
    }

    /// <summary>Runs a call, which fails only with a <see cref="RemoteStoreException"/>.</summary>
    private async Task<T> CallAsync<T>(Func<IObjectStore, CancellationToken, Task<T>> call)
    {
        try
        {
            var closing = _closing.Token;
            return await call(await UntilSuccess(ref _opened, () => open(closing)), closing);
        }
        catch (Exception e) when (e is not RemoteStoreException)
        {
            throw RemoteContext.Instance.Unavailable(
                _closing.IsCancellationRequested ? $"{url} is closed" : $"{url} is not available: {e.Message}", e);
        }
    }

    /// <summary>A key may come from the store's own content, and must not lead out of the prefix.</summary>
    private string PathOf(string key) => !key.Split('/').Contains("..") ? root + key
        : throw new RemoteStoreException(new(RemoteError.Refused, $"{key} is not below {url}"));

    private RemoteStoreException Missing(string key) => new(new(RemoteError.NotFound, $"{url}/{key} does not exist"));
}
