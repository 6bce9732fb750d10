using Millrace.Backups.Stored;
using Millrace.Core.Tiering;

namespace Millrace.Backups.Restoring;

/// <summary>
/// Finds where a backup was written. The cluster of a copied prefix may still run, and own the users' databases.
/// </summary>
/// <param name="storedAt">Returns when the object of a key came to the store; null if that is unknown.</param>
internal sealed class BackupOrigin(BackupStore store, Func<string, Task<DateTimeOffset?>> storedAt)
{
    /// <summary>One upload may have been slow.</summary>
    private const int SampledRoots = 2;

    private static readonly TimeSpan MaxUploadTime = TimeSpan.FromSeconds(1);

    public async Task<string> PlaceOfAsync(StoreRoot root)
    {
        if ((root.Point ?? root.Definitions)!.Place is { } place)
            return store.HasAlias(place) ? store.Place : place;
        return await WasWrittenHereAsync() ? store.Place : BackupStore.Elsewhere;
    }

    /// <summary>Earlier releases stored no place. The objects of a copy are younger than their content says.</summary>
    private async Task<bool> WasWrittenHereAsync()
    {
        await foreach (var key in store.KeptRootKeysAsync().Take(SampledRoots))
        {
            var root = RemoteFormat.Decode<StoreRoot>(await store.TryGetAsync(key));
            if (await storedAt(key) - root?.WrittenAt <= MaxUploadTime)
                return true;
        }

        return false;
    }
}
