using Millrace.Connect.S3;
using Millrace.Protocol.Io.Http;

namespace Millrace.Connect.Objects.Stores;

/// <summary>A bucket of Amazon S3 or of a compatible store.</summary>
internal sealed class S3Store(S3Settings settings, HttpFactory http) : IObjectStore
{
    private readonly S3Bucket _bucket = new(settings, http);

    public Task CheckAsync(string prefix, CancellationToken cancellation) => _bucket.CheckAsync(prefix, cancellation);

    public async Task PutAsync(string key, ArraySegment<byte> content, CancellationToken cancellation)
    {
        using var stream = new MemoryStream(content.Array!, content.Offset, content.Count);
        await _bucket.PutAsync(key, stream, cancellation);
    }

    public Task DeleteAsync(string key, CancellationToken cancellation) => _bucket.DeleteAsync(key, cancellation);

    public Task<(byte[] Content, string Version)?> ReadAsync(string key, CancellationToken cancellation) =>
        _bucket.GetAsync(key, cancellation);

    public Task<string?> ReplaceAsync(string key, byte[] content, string? version, CancellationToken cancellation) =>
        _bucket.ReplaceAsync(key, content, version, cancellation);

    public void Dispose() => _bucket.Dispose();
}
