using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Tiering;

/// <summary>
/// One partition in the store. Used by one thread at a time. Methods fail with <see cref="RemoteStoreException"/> or
/// <see cref="RemoteDamageException"/>.
/// 1. No object is ever overwritten, and each version of the manifest derives from the one before it.
/// 2. Nothing is returned before its checksum is verified.
/// 3. Only a few pages and indexes are in memory, however many segments there are.
/// </summary>
internal sealed partial class RemoteLog(RemoteObjects objects, Uuid topicId, int partition, IRandomness randomness)
{
    public const int DefaultPageSize = 256;

    private const int KeptManifests = 4;
    private const int ListedManifests = 16;
    private const int MaxLoadAttempts = 5;
    private const int MaxCached = 4;

    private readonly OrderedDictionary<string, object> _cached = [];

    public RemoteKeys Keys { get; } = new(topicId, partition);

    /// <summary>The number of segments in a full page.</summary>
    public int PageSize { get; init; } = DefaultPageSize;

    /// <summary>The highest version that was loaded or committed since <see cref="Forget"/>.</summary>
    public RemoteManifest? Newest { get; private set; }

    /// <summary>Drops what is in memory.</summary>
    public void Forget()
    {
        Newest = null;
        _cached.Clear();
    }

    /// <summary>Reads the newest manifest; null if there is none.</summary>
    public async Task<RemoteManifest?> LoadAsync()
    {
        List<long> versions = await VersionsAsync();
        for (int attempt = 0; versions is [var version, ..]; attempt++)
        {
            if (attempt == MaxLoadAttempts)
                throw new RemoteStoreException(new(RemoteError.Unavailable, $"{Keys.Manifests} keeps changing"));
            byte[]? bytes = await TryGetAsync(Keys.Manifest(version));

            // Once a version is old enough to be deleted, a former leader may create another manifest under its key.
            versions = await VersionsAsync();
            if (bytes is not null && versions.FirstOrDefault() < version + KeptManifests)
            {
                return Note(RemoteFormat.Decode<RemoteManifest>(bytes) ?? throw new RemoteDamageException(
                    Offset.Zero, Offset.None, $"{Keys.Manifest(version)} is corrupt, or of a later release"));
            }
        }

        return null;
    }

    /// <summary>The segments that end above an offset and reach a timestamp, in order.</summary>
    public async IAsyncEnumerable<RemoteSegment> SegmentsAsync(
        RemoteManifest manifest, Offset from, long timestamp = long.MinValue)
    {
        bool IsWanted(RemoteSegment entry) => entry.EndOffset > from && entry.MaxTimestamp >= timestamp;
        foreach (RemoteSegment page in manifest.Pages.Where(IsWanted))
        {
            foreach (RemoteSegment segment in (await PageAsync(page)).Where(IsWanted))
                yield return segment;
        }

        foreach (RemoteSegment segment in manifest.Segments.Where(IsWanted))
            yield return segment;
    }

    /// <summary>The segment that covers an offset; null if none does.</summary>
    public async Task<RemoteSegment?> FindAsync(RemoteManifest manifest, Offset offset)
    {
        await foreach (RemoteSegment segment in SegmentsAsync(manifest, offset))
            return segment.BaseOffset <= offset ? segment : null;
        return null;
    }

    public Task<RemoteIndex> IndexAsync(RemoteSegment segment) => GetAsync<RemoteIndex>(segment.IndexName, segment);

    /// <summary>The index of the segment that ends at an offset; an empty one at the start.</summary>
    public async Task<RemoteIndex> IndexBeforeAsync(RemoteManifest manifest, Offset end) =>
        await FindAsync(manifest, end + -1) is { } segment
            ? await IndexAsync(segment)
            : new RemoteIndex([], [], ProducerSnapshot.Encode(new ProducerStates()));

    public async Task<RemoteHistory> HistoryAsync(RemoteManifest manifest) => new(
        manifest.StartOffset, manifest.EndOffset, manifest.Epochs,
        (await IndexBeforeAsync(manifest, manifest.EndOffset)).Producers);

    /// <summary>False if the newest manifest no longer needs the object, which may have been swept since.</summary>
    public async Task<bool> IsStillDamagedAsync(RemoteDamageException damage)
    {
        try
        {
            return damage.Name is null || await LoadAsync() is not { } manifest
                || await IsNamedAsync(manifest, damage.Name, damage.From);
        }
        catch (RemoteDamageException other)
        {
            return other.Name is null;
        }
    }

    /// <summary>Downloads a chunk's batches as they are stored. The caller disposes the buffer.</summary>
    public async Task<PooledBuffer> ReadAsync(RemoteSegment segment, RemoteChunk chunk)
    {
        if (segment.IsLost)
            throw segment.Loss();
        var bytes = new PooledBuffer(chunk.Length);
        bytes.Advance(await ReadAsync(segment, chunk.Position, bytes.GetMemory(chunk.Length)[..chunk.Length]));
        if (bytes.Length == chunk.Length && Crc32C.Compute(bytes.Span) == chunk.Crc)
            return bytes;
        bytes.Dispose();
        throw new RemoteDamageException(
            chunk.BaseOffset, chunk.EndOffset, $"{Keys.Data}{segment.Name} is corrupt from position {chunk.Position}")
        {
            Name = segment.Name,
        };
    }

    /// <summary>Checks that the store has a segment's index intact, and its batches in their full length.</summary>
    public async Task CheckPresenceAsync(RemoteSegment segment)
    {
        _cached.Remove(segment.IndexName);
        await IndexAsync(segment);
        if (await ReadAsync(segment, segment.Bytes - 1, new byte[1]) == 0)
            throw Damage(segment, segment.Name, "truncated");
    }

    private async Task<int> ReadAsync(RemoteSegment segment, long position, Memory<byte> destination)
    {
        try
        {
            return await objects.ReadAsync(Keys.Data + segment.Name, position, destination);
        }
        catch (RemoteStoreException failure) when (failure.Error == RemoteError.NotFound)
        {
            throw Damage(segment, segment.Name, "missing");
        }
    }

    private Task<RemoteSegment[]> PageAsync(RemoteSegment page) => GetAsync<RemoteSegment[]>(page.Name, page);

    private async Task<T> GetAsync<T>(string name, RemoteSegment range)
        where T : class
    {
        if (!_cached.Remove(name, out object? value))
        {
            byte[] bytes = await TryGetAsync(Keys.Data + name) ?? throw Damage(range, name, "missing");
            value = RemoteFormat.Decode<T>(bytes) ?? throw Damage(range, name, "corrupt");
        }

        _cached[name] = value;
        if (_cached.Count > MaxCached)
            _cached.RemoveAt(0);
        return (T)value;
    }

    private async Task<byte[]?> TryGetAsync(string key)
    {
        try
        {
            return await objects.GetAsync(key);
        }
        catch (RemoteStoreException failure) when (failure.Error == RemoteError.NotFound)
        {
            return null;
        }
    }

    /// <summary>The newest versions, in descending order.</summary>
    private async Task<List<long>> VersionsAsync()
    {
        List<long> versions = [];
        await foreach (RemoteObject found in objects.ListAsync(Keys.Manifests, ListedManifests))
        {
            if (Keys.VersionOf(found.Key) is { } version)
                versions.Add(version);
            if (versions.Count == ListedManifests)
                break;
        }

        return versions;
    }

    private RemoteManifest Note(RemoteManifest manifest)
    {
        if (Newest is null || manifest.Version > Newest.Version)
            Newest = manifest;
        return manifest;
    }

    private RemoteDamageException Damage(RemoteSegment range, string name, string state) =>
        new(range.BaseOffset, range.EndOffset, $"{Keys.Data}{name} is {state}") { Name = name };
}
