using Millrace.Backups.Stored;
using Millrace.Core.Model;
using Millrace.Core.Tiering;

namespace Millrace.Backups.Restoring;

/// <summary>
/// Keeps the uploaded records that a restore leaves out or aborts. They were acknowledged, and the restored cluster
/// would delete their objects as orphans.
/// 1. The copy is in a folder that no cluster changes, and is complete before its partition is cut.
/// 2. The folder is a backup of its own, so <see cref="TopicRestore"/> and 'log verify' read it, encrypted or not.
/// 3. Several nodes and attempts of one restore make the same copy, and report the same.
/// </summary>
internal sealed class SetAside : IDisposable
{
    private readonly Backup _backup;
    private readonly IRemoteStore _remote;
    private readonly BackupStore _store;
    private readonly Lazy<Task> _definitions;

    public SetAside(Backup backup, Func<string, IRemoteStore> openFolder, string formerClusterId)
    {
        (_backup, _remote) = (backup, openFolder($"discarded/{formerClusterId}"));
        _store = new BackupStore(new RemoteObjects(_remote), backup.Store.Keys) { Time = backup.Store.Time };
        _definitions = new(CopyDefinitionsAsync);
    }

    public string Url => _remote.Url;

    /// <summary>Copies the objects from <see cref="StoredPartition.SetAsideFrom"/> on. Thread-safe.</summary>
    public async Task KeepAsync(StoredPartition partition)
    {
        var (manifest, from, log) = (partition.Manifest, partition.SetAsideFrom, LogOf(partition));
        if (from >= manifest.EndOffset && !partition.HasUnlistedSegments)
            return;

        // The markers of an earlier attempt with another layout must not replace that attempt's copy.
        var endsWithRestore = manifest.LastBatchCrc is null;
        if (endsWithRestore && await log.LoadAsync() is not null)
            return;
        await _definitions.Value;
        await CopyObjectsAsync(partition, from);
        try
        {
            await log.CommitAsync(manifest with
            {
                StartOffset = from,
                Pages = [.. manifest.Pages.Where(page => page.EndOffset > from)],
                Segments = [.. manifest.Segments.Where(segment => segment.EndOffset > from)],
            });
        }
        catch (RemoteStoreException failure) when (failure.Error == RemoteError.AlreadyExists)
        {
            // Another node or attempt has copied this version, or a later one.
        }
    }

    /// <summary>Returns the ranges in the folder, whichever node or attempt has copied them.</summary>
    public async Task<List<SetAsideRange>> ListAsync(List<StoredPartition> partitions)
    {
        var present = await _store.Objects.ListAsync(RemoteKeys.Topics).Select(found => found.Key)
            .Where(RemoteKeys.IsSegment).Select(RemoteKeys.Parse).ToHashSetAsync();
        List<SetAsideRange> ranges = [];
        foreach (var partition in partitions.Where(it => present.Contains(it.Log.Keys)))
        {
            var kept = await LogOf(partition).LoadAsync() ?? new RemoteManifest();
            long? last = kept.IsEmpty ? null : kept.EndOffset.Value - 1;
            ranges.Add(new(partition.Topic.Name, partition.Number, kept.StartOffset.Value, last));
        }

        return ranges;
    }

    public void Dispose() => _remote.Dispose();

    /// <summary>A page that cannot be read hides where its segments begin, so all of them are taken.</summary>
    private static async Task<Offset> FirstObjectAsync(StoredPartition partition, Offset from)
    {
        try
        {
            return (await partition.Log.FindAsync(partition.Manifest, from))?.BaseOffset ?? from;
        }
        catch (RemoteDamageException damage)
        {
            return damage.From;
        }
    }

    private RemoteLog LogOf(StoredPartition partition) =>
        new(_store.Objects, partition.Topic.Id, partition.Number, _backup.Store.Random);

    private async Task CopyDefinitionsAsync()
    {
        var definitions = _backup.Root.Definitions!;
        await CopyAsync(definitions.Key);
        await _store.TryCommitAsync(new StoreRoot("none") { Definitions = definitions, IsSetAside = true });
    }

    /// <summary>Goes by the listing, which also has the segments of a lost manifest or page.</summary>
    private async Task CopyObjectsAsync(StoredPartition partition, Offset from)
    {
        var (folder, first) = (partition.Log.Keys.Data, await FirstObjectAsync(partition, from));
        var pages = partition.Manifest.Pages.Where(page => page.EndOffset > from).Select(page => page.Name).ToHashSet();
        var copied = await _store.Objects.ListAsync(folder).Select(found => found.Key).ToHashSetAsync();
        await foreach (var found in _backup.Store.Objects.ListAsync(folder))
        {
            var name = found.Key[folder.Length..];
            var isWanted = RemoteKeys.ParseName(name)?.BaseOffset >= first || pages.Contains(name);
            if (isWanted && !copied.Contains(found.Key))
                await CopyAsync(found.Key);
        }
    }

    /// <summary>An object that has vanished since the listing was an orphan, which the former leader has swept.
    /// </summary>
    private async Task CopyAsync(string key)
    {
        if (await _backup.Store.TryGetAsync(key) is { } bytes)
            await _store.Objects.PutAsync(key, new RemoteBytes(bytes));
    }
}

/// <summary>The offsets of a partition that are set aside.</summary>
/// <param name="To">The last offset; null if no manifest lists the segments.</param>
internal sealed record SetAsideRange(string Topic, int Partition, long From, long? To);
