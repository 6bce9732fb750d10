using System.Globalization;
using Millrace.Backups.Stored;
using Millrace.Base.Config;
using Millrace.Broker.Io.Disk;

namespace Millrace.Backups.Owning;

/// <summary>Takes a prefix from a cluster that no longer runs. If that one returns, it finds itself replaced.</summary>
internal static class Takeover
{
    private const int MissedHeartbeats = 3;

    /// <summary>A heartbeat of this age is old by any sane clock.</summary>
    private static readonly TimeSpan MaxClockError = TimeSpan.FromMinutes(15);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Returns when the owner has been silent for long enough, or a restore has replaced it.</summary>
    /// <exception cref="RefusedException">The owner runs.</exception>
    public static async Task AwaitSilenceAsync(BackupStore store, StoreRoot root, Action<string> progress)
    {
        if (await WatchAsync(store, root, progress) is { } changed)
            throw Running(store, changed);
    }

    /// <summary>Whether a cluster, or one that has replaced it, is seen to write a prefix. It changes nothing.
    /// </summary>
    public static async Task<bool> IsRunningAsync(BackupStore store, string clusterId, Action<string> progress)
    {
        if (await store.ReadRootAsync() is not { } root
            || (root.ClusterId != clusterId && !root.ReplacedClusterIds.Contains(clusterId)))
            return false;
        return await WatchAsync(store, root, progress) is not null;
    }

    /// <summary>Makes a moved or copied data directory the one that may write. Returns its cluster's id.</summary>
    public static async Task<string> AdoptAsync(BackupStore store, string directory, Action<string> progress)
    {
        var file = Path.Combine(directory, DataDirectory.MetaPropertiesName);
        var meta = File.Exists(file) ? JavaProperties.Parse(await File.ReadAllTextAsync(file)) : [];
        if (!int.TryParse(meta.GetValueOrDefault("node.id"), CultureInfo.InvariantCulture, out var node))
            throw new RefusedException($"--adopt: {directory} is no data directory. Give a broker's with --data.");
        var root = await store.ReadRootAsync();
        if (root is null || root.ClusterId != meta.GetValueOrDefault("cluster.id"))
        {
            throw new RefusedException($"--adopt: {store.Objects.Url} does not belong to the cluster of {directory}. "
                + "Give that cluster's URL, or restore this one into an empty directory.");
        }

        await AwaitSilenceAsync(store, root, progress);
        var writer = new StoreWriter(node, Epoch: -1, Incarnation: "", Ownership.FingerprintOf(directory));
        if (await store.TryCommitAsync(root with { Writers = [writer], HeartbeatMs = 0 }) is null)
            throw Running(store, root);
        await Task.Delay(Ownership.Validity, store.Time);
        return root.ClusterId;
    }

    public static RefusedException Running(BackupStore store, StoreRoot root) => new(
        $"Cluster {root.ClusterId} is running and writes to {store.Objects.Url}, so nothing was changed. Stop all of "
        + "its nodes first. To restore beside it, use --topic, or a copy of the prefix.");

    /// <summary>Returns the root of an owner that runs; null after its silence, or once a restore has replaced it.
    /// </summary>
    private static async Task<StoreRoot?> WatchAsync(BackupStore store, StoreRoot root, Action<string> progress)
    {
        var silence = TimeSpan.FromMilliseconds(root.HeartbeatMs * MissedHeartbeats);
        if (silence == TimeSpan.Zero || store.Time.GetUtcNow() - root.WrittenAt > MaxClockError)
            return null;
        progress($"Waiting {silence.TotalSeconds:0} s to see that cluster {root.ClusterId} no longer writes to "
            + $"{store.Objects.Url}.");
        for (var waited = TimeSpan.Zero; waited < silence; waited += PollInterval)
        {
            await Task.Delay(PollInterval, store.Time);
            var now = await store.ReadRootAsync();
            if (now?.Restore is not null)
                return null;
            if (now?.Version != root.Version)
                return now ?? root;
        }

        return null;
    }
}
