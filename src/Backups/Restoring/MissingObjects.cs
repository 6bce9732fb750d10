using Millrace.Backups.Stored;
using Millrace.Core.Controller;
using Millrace.Core.Tiering;

namespace Millrace.Backups.Restoring;

/// <summary>
/// Lists the objects that a restore needs, while their cluster runs. Unlike the <see cref="BackupVerifier"/>, it checks
/// only that the segments exist and have their sizes.
/// </summary>
internal static class MissingObjects
{
    /// <summary>The cluster may replace an object just after its name was read.</summary>
    private const int MaxAttempts = 3;

    /// <summary>Returns why a restore would stop, as sentences; null if nothing is missing.</summary>
    /// <param name="running">Returns the cluster's metadata, which knows of a deleted topic before the backup.</param>
    /// <exception cref="RemoteStoreException">The store is unavailable.</exception>
    public static async Task<string?> DescribeAsync(BackupStore store, Func<ClusterImage> running)
    {
        for (var attempt = 1; await store.ReadRootAsync() is { Definitions: not null }; attempt++)
        {
            try
            {
                var backup = await Backup.ReadAsync(store);
                var topics = backup.Image.Topics.Values
                    .Where(topic => backup.IsRemote(topic) && running().Find(topic.Id) is { IsTiered: true });
                StoredPartition.RequireIntact(await StoredPartition.InspectAsync(backup, topics));
                break;
            }
            catch (IOException damage) when (damage is not RemoteStoreException)
            {
                if (attempt == MaxAttempts)
                    return $"A restore would stop. {damage.Message}";
            }
        }

        return null;
    }
}
