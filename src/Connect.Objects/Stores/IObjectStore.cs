namespace Millrace.Connect.Objects.Stores;

/// <summary>
/// A bucket, container or directory. An object appears whole or not at all, and is durable when the call returns. A
/// store does not retry: it throws what the runtime takes for transient, or a <see cref="ConnectorException"/>.
/// </summary>
internal interface IObjectStore : IDisposable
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
}
