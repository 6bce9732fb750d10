using System.Security.Cryptography;
using Millrace.Credentials.Http;

namespace Millrace.ObjectStores;

/// <summary>
/// A cloud's store whose calls follow the <see cref="RetryPolicy"/>. Thread-safe.
/// 1. A repeated write keeps its condition, so it never overwrites what another writer has stored in between.
/// 2. That condition also fails if only the response to an earlier attempt was lost, and HTTP clients and proxies
/// repeat requests unseen. So a write has succeeded if the object has its content, and writers that fence each other
/// must write different contents.
/// </summary>
internal sealed class RetryingStore(IObjectStore store, IStoreContext context) : IObjectStore
{
    private readonly RetryPolicy _policy = new($"{store}", context);

    public Task CheckAsync(string prefix, CancellationToken cancellation) =>
        RunAsync(token => store.CheckAsync(prefix, token), cancellation);

    public Task PutAsync(string key, ArraySegment<byte> content, CancellationToken cancellation) =>
        RunAsync(token => store.PutAsync(key, content, token), cancellation);

    public Task DeleteAsync(string key, CancellationToken cancellation) =>
        RunAsync(token => store.DeleteAsync(key, token), cancellation);

    public Task<(byte[] Content, string Version)?> ReadAsync(string key, CancellationToken cancellation) =>
        _policy.RunAsync(token => store.ReadAsync(key, token), upload: null, cancellation);

    public Task<int?> ReadRangeAsync(
        string key, long position, ArraySegment<byte> destination, CancellationToken cancellation) =>
        _policy.RunAsync(token => store.ReadRangeAsync(key, position, destination, token), upload: null, cancellation);

    public Task<DateTimeOffset?> StoredAtAsync(string key, CancellationToken cancellation) =>
        _policy.RunAsync(token => store.StoredAtAsync(key, token), upload: null, cancellation);

    public Task<ObjectPage> ListAsync(string prefix, string? page, int limit, CancellationToken cancellation) =>
        _policy.RunAsync(token => store.ListAsync(prefix, page, limit, token), upload: null, cancellation);

    public async Task<string?> ReplaceAsync(string key, byte[] content, string? version, CancellationToken cancellation)
    {
        var written = await _policy.RunAsync(
            token => store.ReplaceAsync(key, content, version, token), upload: null, cancellation);
        if (written is not null)
            return written;
        return await ReadAsync(key, cancellation) is { } found && found.Content.SequenceEqual(content)
            ? found.Version : null;
    }

    public async Task<bool> UploadAsync(string key, Stream content, bool overwrite, CancellationToken cancellation)
    {
        if (await _policy.RunAsync(token => store.UploadAsync(key, content, overwrite, token), content, cancellation))
            return true;
        content.Position = 0;
        var hash = await SHA256.HashDataAsync(content, cancellation);
        return await ReadAsync(key, cancellation) is { } found && SHA256.HashData(found.Content).SequenceEqual(hash);
    }

    public void Dispose() => store.Dispose();

    private Task<bool> RunAsync(Func<CancellationToken, Task> request, CancellationToken cancellation) =>
        _policy.RunAsync(async token =>
        {
            await request(token);
            return true;
        }, upload: null, cancellation);
}
