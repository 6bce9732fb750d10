using Millrace.Core.Tiering;

namespace Millrace.Backups.Owning;

/// <summary>
/// A store that is changed only with a confirmed <see cref="Ownership"/>. Writes wait until the node has one. A write
/// that is delayed beyond a restore is harmless, because the restore also gives every manifest a higher epoch.
/// </summary>
internal sealed class OwnedStore(IRemoteStore store) : IRemoteStore
{
    private readonly TaskCompletionSource<Ownership> _ownership =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    public string Url => store.Url;

    public IRemoteStore Unguarded => store;

    public void Use(Ownership ownership) => _ownership.SetResult(ownership);

    public void Put(string key, IRemoteContent content, Action<RemoteFailure?> done) =>
        _ = WriteAsync(() => store.Put(key, content, done), done);

    public void Create(string key, IRemoteContent content, Action<RemoteFailure?> done) =>
        _ = WriteAsync(() => store.Create(key, content, done), done);

    public void Delete(string key, Action<RemoteFailure?> done) => _ = WriteAsync(() => store.Delete(key, done), done);

    public void Get(string key, Action<RemoteResult<byte[]>> done) => store.Get(key, done);

    public void Read(string key, long position, Memory<byte> destination, Action<RemoteResult<int>> done) =>
        store.Read(key, position, destination, done);

    /// <summary>A replaced cluster must not find its successor's manifests, whose offsets have other records.</summary>
    public void List(string prefix, string? page, int limit, Action<RemoteResult<RemotePage>> done)
    {
        if (_ownership.Task is { IsCompleted: true, Result.Foreign: { } foreign })
            done(foreign);
        else
            store.List(prefix, page, limit, done);
    }

    public void Dispose() => store.Dispose();

    private async Task WriteAsync(Action write, Action<RemoteFailure?> done)
    {
        try
        {
            await (await _ownership.Task).ConfirmAsync();
        }
        catch (Exception failure) when (failure is IOException or ObjectDisposedException)
        {
            done(new((failure as RemoteStoreException)?.Error ?? RemoteError.Unavailable, failure.Message));
            return;
        }

        write();
    }
}
