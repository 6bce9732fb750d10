using System.Globalization;
using Millrace.Broker.Io;
using Millrace.Core.Configs;
using Millrace.Core.Model;
using Millrace.Core.Tiering;
using Millrace.Protocol.Encryption;

namespace Millrace.Backups.Stored;

/// <summary>The folder cluster/ of a prefix: the versions of its root, and the objects that they name. Thread-safe.
/// </summary>
/// <param name="keys">Encrypt and decrypt the named objects; null if there is no master key.</param>
internal sealed class BackupStore(RemoteObjects objects, MasterKeys? keys)
{
    public const string Definitions = "cluster/definitions/";
    public const string Points = "cluster/points/";
    public const string PutBack = "Put it back from the bucket's versions or from a copy of the bucket.";

    /// <summary>The place of a backup that counts as a copy wherever it is.</summary>
    public const string Elsewhere = "elsewhere";

    private const string Roots = "cluster/root/";
    private const int MaxAttempts = 5;

    /// <summary>
    /// A store reads a few keys beyond the end of a page. In a versioned bucket it must find them before the delete
    /// markers of all earlier versions, or a list would take longer each day.
    /// </summary>
    private const int KeptRoots = 8;

    /// <summary>Versions whose deletion has failed are looked for about once a day.</summary>
    private const int VersionsPerSweep = 10_000;

    private volatile StoreRoot? _last;

    public RemoteObjects Objects => objects;

    public MasterKeys? Keys => keys;

    /// <summary>Identifies the prefix, so that a restore can tell it from a copy.</summary>
    public string Place { get; init; } = objects.Url;

    /// <summary>Whether another place is only another name of this one.</summary>
    public Func<string, bool> HasAlias { get; init; } = _ => false;

    public TimeProvider Time { get; init; } = TimeProvider.System;

    public IRandomness Random { get; init; } = Randomness.Machine;

    /// <summary>Returns null if no cluster has written here.</summary>
    public async Task<StoreRoot?> ReadRootAsync()
    {
        for (var attempt = 1; await NewestRootKeyAsync() is { } key; attempt++)
        {
            if (_last is { } last && key == KeyOf(last.Version))
                return last;
            if (await TryGetAsync(key) is { } bytes)
                return _last = RemoteFormat.Decode<StoreRoot>(bytes) ?? throw Corrupt(key);
            if (attempt == MaxAttempts)
                throw new IOException($"{objects.Url}/{Roots} keeps changing.");
        }

        return null;
    }

    /// <summary>The keys of the root's versions that are still kept, oldest first.</summary>
    public IAsyncEnumerable<string> KeptRootKeysAsync() => RootKeysAsync(KeptRoots).Take(KeptRoots).Reverse();

    /// <summary>Stores a changed root as the next version. Returns null if the caller must read it again.</summary>
    public async Task<StoreRoot?> TryCommitAsync(StoreRoot changed)
    {
        var next = changed with { Version = changed.Version + 1, WrittenAt = Time.GetUtcNow() };
        try
        {
            await objects.CreateAsync(KeyOf(next.Version), new RemoteBytes(RemoteFormat.Encode(next)));
        }
        catch (RemoteStoreException failure) when (failure.Error == RemoteError.AlreadyExists)
        {
            return null;
        }

        if (next.Version > KeptRoots)
            await objects.DeleteAsync(KeyOf(next.Version - KeptRoots));
        if (next.Version % VersionsPerSweep == 0)
            await SweepRootsAsync(next.Version - KeptRoots);

        // The key is also free if a successor has used it and deleted it since.
        return await NewestRootKeyAsync() == KeyOf(next.Version) ? _last = next : null;
    }

    /// <summary>Uploads the successor of an object. It counts once a root names it.</summary>
    public async Task<BackupObject> WriteAsync<T>(string folder, BackupObject? previous, T value, DateTimeOffset time)
    {
        var number = (previous?.Number ?? 0) + 1;
        var key = $"{folder}{Sortable(number)}-{Random.NewUuid().Low:x16}";
        var bytes = RemoteFormat.Encode(value);
        await objects.PutAsync(key, new RemoteBytes(keys?.Encrypt(key, bytes, Random.Fill) ?? bytes));
        return new BackupObject(key, number, time, keys?.CurrentId) { Place = Place };
    }

    /// <summary>Deletes the objects before the predecessor of one that a root names, which may still have a reader.
    /// </summary>
    public async Task SweepAsync(string folder, BackupObject named)
    {
        await foreach (var found in objects.ListAsync(folder))
        {
            if (NumberOf(found.Key[folder.Length..]) < named.Number - 1)
                await objects.DeleteAsync(found.Key);
        }
    }

    /// <summary>The objects with the number before that of a named one. They get its time and its key's id.</summary>
    public IAsyncEnumerable<BackupObject> PredecessorsAsync(string folder, BackupObject named) => objects
        .ListAsync(folder)
        .Where(found => found.Key.StartsWith(folder + Sortable(named.Number - 1), StringComparison.Ordinal))
        .Select(found => named with { Key = found.Key, Number = named.Number - 1 });

    /// <exception cref="IOException">The object is missing or corrupt, or needs another master key.</exception>
    public async Task<T> ReadAsync<T>(BackupObject named)
        where T : class
    {
        var bytes = await TryGetAsync(named.Key)
            ?? throw new IOException($"{objects.Url}/{named.Key} is missing. {PutBack}");
        var plain = named.MasterKeyId is null ? bytes : keys?.Decrypt(named.Key, bytes);
        if (plain is null && named.MasterKeyId != keys?.CurrentId)
        {
            throw new IOException($"The backup in {objects.Url} is encrypted with the master key {named.MasterKeyId}. "
                + $"Set {EncryptionConfigs.MasterKeyFile} to a file that has this key.");
        }

        return RemoteFormat.Decode<T>(plain) ?? throw Corrupt(named.Key);
    }

    public async Task<byte[]?> TryGetAsync(string key)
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

    /// <summary>The newest version sorts first, so that one short list finds it.</summary>
    private static string KeyOf(long version) => Roots + Sortable(long.MaxValue - version);

    private static string Sortable(long number) => number.ToString("D19", CultureInfo.InvariantCulture);

    /// <summary>Null for a name that <see cref="WriteAsync"/> does not give, such as a user's copy of an object.
    /// </summary>
    private static long? NumberOf(string name) =>
        name.Split('-') is [var number, var random] && RemoteKeys.IsRandomPart(random)
            ? RemoteKeys.SortableNumber(number)
            : null;

    private ValueTask<string?> NewestRootKeyAsync() => RootKeysAsync(pageSize: 1).FirstOrDefaultAsync();

    private IAsyncEnumerable<string> RootKeysAsync(int pageSize) => objects.ListAsync(Roots, pageSize)
        .Select(found => found.Key).Where(key => RemoteKeys.SortableNumber(key[Roots.Length..]) is not null);

    private async Task SweepRootsAsync(long below)
    {
        await foreach (var key in RootKeysAsync(IRemoteStore.MaxPageSize))
        {
            if (string.CompareOrdinal(key, KeyOf(below)) > 0)
                await objects.DeleteAsync(key);
        }
    }

    private IOException Corrupt(string key) => new($"{objects.Url}/{key} is corrupt, or of a later release. {PutBack}");
}
