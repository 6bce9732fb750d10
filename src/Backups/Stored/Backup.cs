using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Tiering;

namespace Millrace.Backups.Stored;

/// <summary>What a prefix has of a cluster, as one version of its root names it.</summary>
internal sealed record Backup(BackupStore Store, StoreRoot Root, ClusterDefinitions Definitions, RestorePoint Point)
{
    public ClusterImage Image { get; } = Definitions.ReadImage();

    /// <summary>The server's own topics, whose records are in the backup itself.</summary>
    public Dictionary<string, List<TableRow>> Tables { get; } = new(Point.Tables)
    {
        [Definitions.SchemaTopic] = Definitions.Schemas,
    };

    /// <summary>Whether its cluster was rehearsing a restore.</summary>
    public bool IsOfRehearsal =>
        bool.TryParse(Image.Configs.OfAllBrokers.GetValueOrDefault(TieringConfigs.Rehearsal.Name), out var on) && on;

    /// <exception cref="RefusedException">There is no backup.</exception>
    /// <exception cref="IOException">It cannot be read.</exception>
    public static async Task<Backup> ReadAsync(BackupStore store, bool allowsEarlierPoint = false)
    {
        if (await store.ReadRootAsync() is not { Definitions: { } definitions } root)
        {
            throw new RefusedException($"{store.Objects.Url} has no backup: no cluster has stored one in its folder "
                + "cluster/. Give the remote.log.storage.url of the cluster to restore, with its whole prefix.");
        }

        var backup = new Backup(store, root, await store.ReadAsync<ClusterDefinitions>(definitions), RestorePoint.None);
        try
        {
            return root.Point is { } point ? backup.At(point, await store.ReadAsync<RestorePoint>(point)) : backup;
        }
        catch (IOException unreadable) when (unreadable is not RemoteStoreException)
        {
            if (await backup.AtEarlierPointAsync() is not { Root.Point.Time: var time } earlier)
                throw;
            return allowsEarlierPoint ? earlier : throw new IOException(
                $"{unreadable.Message} With --allow-missing, the restore returns to the point of {time:u}.");
        }
    }

    /// <summary>Whether the restored topic continues its partitions in the store.</summary>
    public bool IsRemote(TopicImage topic) => topic.IsTiered && !Tables.ContainsKey(topic.Name);

    public List<TableRow> RowsOf(string table) => Tables.GetValueOrDefault(table, []);

    private Backup At(BackupObject named, RestorePoint point) =>
        new(Store, Root with { Point = named }, Definitions, point);

    /// <summary>The store keeps the predecessor of the root's point. Returns null unless that is complete.</summary>
    private async Task<Backup?> AtEarlierPointAsync()
    {
        await foreach (var named in Store.PredecessorsAsync(BackupStore.Points, Root.Point!))
        {
            try
            {
                if (await Store.ReadAsync<RestorePoint>(named) is { Time: { } time } point
                    && point.DescribeLeftOut() is null)
                    return At(named with { Time = time }, point);
            }
            catch (IOException unreadable) when (unreadable is not RemoteStoreException)
            {
                // Another broker may have stored a point of the same number.
            }
        }

        return null;
    }
}
