namespace Millrace.ObjectStores;

/// <summary>
/// A bucket, container or directory. An object appears whole or not at all, and is durable when the call returns. A
/// cloud's store is opened as a <see cref="RetryingStore"/>, so its users do not repeat calls. A call throws an
/// exception of the store's context, or a transient one such as <see cref="IOException"/>.
/// </summary>
public interface IObjectStore : IDisposable
{
    /// <summary>Checks that the store exists and that the login works, without changing it.</summary>
    Task CheckAsync(string prefix, CancellationToken cancellation);

    Task PutAsync(string key, ArraySegment<byte> content, CancellationToken cancellation);

    /// <summary>Whether <see cref="PutAsync"/> has written an object. It may download it, so call it rarely.</summary>
    async Task<bool> ExistsAsync(string key, CancellationToken cancellation) =>
        await ReadAsync(key, cancellation) is not null;

    /// <summary>Deletes an object, if it exists.</summary>
    Task DeleteAsync(string key, CancellationToken cancellation);

    /// <summary>Reads an object that <see cref="ReplaceAsync"/> wrote; null if there is none.</summary>
    Task<(byte[] Content, string Version)?> ReadAsync(string key, CancellationToken cancellation);

    /// <summary>Writes an object if it still has a version. Returns the new version; null if it has another.</summary>
    /// <param name="version">Null if the object must not exist.</param>
    Task<string?> ReplaceAsync(string key, byte[] content, string? version, CancellationToken cancellation);

    /// <summary>
    /// Writes an object of up to 4 GiB without buffering it, with a checksum that the service verifies. Returns false
    /// if the object exists and must not be overwritten; such an object must fit in memory.
    /// </summary>
    /// <param name="content">A seekable stream at its start. It stays open.</param>
    Task<bool> UploadAsync(string key, Stream content, bool overwrite, CancellationToken cancellation);

    /// <summary>Reads an object that <see cref="UploadAsync"/> wrote; null if there is none.</summary>
    async Task<byte[]?> DownloadAsync(string key, CancellationToken cancellation) =>
        (await ReadAsync(key, cancellation))?.Content;

    /// <summary>Fills a destination that is not empty, or reads to the object's end. Returns the count; null if there
    /// is no such object.</summary>
    Task<int?> ReadRangeAsync(
        string key, long position, ArraySegment<byte> destination, CancellationToken cancellation);

    /// <summary>Lists the objects whose keys start with a text, in the order of their keys' bytes.</summary>
    /// <param name="page">Null for the first page, and then <see cref="ObjectPage.Next"/>.</param>
    Task<ObjectPage> ListAsync(string prefix, string? page, int limit, CancellationToken cancellation);

    /// <summary>When an object came to this place, by the store's clock; null if that is unknown.</summary>
    Task<DateTimeOffset?> StoredAtAsync(string key, CancellationToken cancellation) =>
        Task.FromResult<DateTimeOffset?>(null);
}

/// <param name="Next">The token of the next page; null or empty after the last.</param>
public sealed record ObjectPage(IReadOnlyList<(string Key, long Length)> Objects, string? Next);
