using Millrace.Core.Controller;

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

    /// <exception cref="RefusedException">There is no backup.</exception>
    /// <exception cref="IOException">It cannot be read.</exception>
    public static async Task<Backup> ReadAsync(BackupStore store)
    {
        if (await store.ReadRootAsync() is not { Definitions: { } definitions } root)
        {
            throw new RefusedException($"{store.Objects.Url} has no backup: no cluster has stored one in its folder "
                + "cluster/. Give the remote.log.storage.url of the cluster to restore, with its whole prefix.");
        }

        return new Backup(store, root, await store.ReadAsync<ClusterDefinitions>(definitions),
            root.Point is { } point ? await store.ReadAsync<RestorePoint>(point) : RestorePoint.None);
    }

    /// <summary>Whether the restored topic continues its partitions in the store.</summary>
    public bool IsRemote(TopicImage topic) => topic.IsTiered && !Tables.ContainsKey(topic.Name);

    public List<TableRow> RowsOf(string table) => Tables.GetValueOrDefault(table, []);
}
