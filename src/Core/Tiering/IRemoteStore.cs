namespace Millrace.Core.Tiering;

/// <summary>
/// The object store of tiered storage: a prefix in a bucket or directory, or a simulation of it.
/// 1. Keys are relative to the prefix, and sort by their bytes. Their parts are separated by '/', have only ASCII
/// letters, digits and "._-+=", and are not "." or "..". No key is the folder of another.
/// 2. No method blocks or throws. Each callback runs exactly once, on any thread, possibly before the method returns.
/// Calls are independent and may complete in any order. One that makes no progress fails; the caller retries.
/// 3. An object appears whole or not at all. Once a write or deletion has succeeded, it is durable, and every later
/// read and list shows it.
/// 4. A write or deletion that failed as <see cref="RemoteError.Unavailable"/> may take effect at any later time.
/// </summary>
internal interface IRemoteStore : IDisposable
{
    /// <summary>The most objects that one call of <see cref="List"/> returns.</summary>
    const int MaxPageSize = 1000;

    /// <summary>The store's URL without secrets, for messages.</summary>
    string Url { get; }

    /// <summary>
    /// Writes or replaces an object. The failure is null only if the store has the very bytes that were read from the
    /// content: a service confirms a checksum, and a file is synced. An exception of the content leaves no object.
    /// </summary>
    void Put(string key, IRemoteContent content, Action<RemoteFailure?> done);

    /// <summary>
    /// Like <see cref="Put"/>, but fails with <see cref="RemoteError.AlreadyExists"/> if the key exists, so at most one
    /// of several callers with different contents succeeds. The existing object may be the caller's own.
    /// </summary>
    void Create(string key, IRemoteContent content, Action<RemoteFailure?> done);

    /// <summary>Reads a whole object that is small enough for memory.</summary>
    void Get(string key, Action<RemoteResult<byte[]>> done);

    /// <summary>
    /// Fills the destination from a position, and reports the count; fewer bytes only at the end of the object. The
    /// destination belongs to the store until the callback runs. The caller verifies what it gets.
    /// </summary>
    void Read(string key, long position, Memory<byte> destination, Action<RemoteResult<int>> done);

    /// <summary>Lists the objects whose keys start with a text, in the order of their keys.</summary>
    /// <param name="page">Null for the first page, and then <see cref="RemotePage.Next"/>.</param>
    void List(string prefix, string? page, int limit, Action<RemoteResult<RemotePage>> done);

    /// <summary>Deletes an object; succeeds if it is missing.</summary>
    void Delete(string key, Action<RemoteFailure?> done);
}

/// <summary>
/// The bytes of an upload, which need not fit in memory. The store reads them on its own threads, one read at a time,
/// and may read them more than once. They must not change until the upload's callback runs.
/// </summary>
internal interface IRemoteContent
{
    long Length { get; }

    /// <summary>Fills the destination, which does not reach beyond the end. It may block.</summary>
    /// <exception cref="IOException">The bytes cannot be read.</exception>
    void Read(long position, Span<byte> destination);
}

/// <summary>An upload from memory.</summary>
internal sealed class RemoteBytes(ReadOnlyMemory<byte> bytes) : IRemoteContent
{
    public long Length => bytes.Length;

    public void Read(long position, Span<byte> destination) =>
        bytes.Span.Slice((int)position, destination.Length).CopyTo(destination);
}

internal enum RemoteError
{
    /// <summary>The store is unreachable, slow or throttling, or the content was unreadable. Retry later.</summary>
    Unavailable,

    /// <summary>The store refused the request, and will until an operator acts: a wrong key or bucket.</summary>
    Refused,

    /// <summary>The store works, and the object to read does not exist.</summary>
    NotFound,

    /// <summary>The object to create exists, and is unchanged.</summary>
    AlreadyExists,
}

/// <param name="Message">What failed and why, for the log. It has no secrets.</param>
internal sealed record RemoteFailure(RemoteError Error, string Message);

/// <summary>The outcome of a read. The value is meaningful only if the failure is null.</summary>
internal readonly record struct RemoteResult<T>(T Value, RemoteFailure? Failure = null)
{
    public static implicit operator RemoteResult<T>(RemoteFailure failure) => new(default!, failure);
}

internal readonly record struct RemoteObject(string Key, long Length);

/// <param name="Objects">May be fewer than the limit, or none, although more pages follow.</param>
/// <param name="Next">The opaque token of the next page; null after the last.</param>
internal sealed record RemotePage(IReadOnlyList<RemoteObject> Objects, string? Next);
