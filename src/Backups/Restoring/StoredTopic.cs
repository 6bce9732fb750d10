using System.Collections.Immutable;
using Millrace.Backups.Stored;
using Millrace.Core.Controller;
using Millrace.Core.Tiering;

namespace Millrace.Backups.Restoring;

/// <summary>A topic that can be copied from a store: a tiered one, or a deleted one that is still kept.</summary>
/// <param name="Backup">The backup as it applies to this topic.</param>
/// <param name="Notes">What the operator has to know, as sentences.</param>
internal sealed record StoredTopic(Backup Backup, TopicImage Image, bool IsDeleted, List<string> Notes)
{
    /// <param name="name">A deleted topic's id, or a name, which means the last tiered topic that had it.</param>
    /// <exception cref="RefusedException">The store has no such topic.</exception>
    public static async Task<StoredTopic> FindAsync(Backup backup, string name)
    {
        var deleted = (await DeletedAsync(backup)).FindAll(it => it.Name == name || it.Id == name);
        if (backup.Image.Find(name) is { IsTiered: true } topic && !deleted.Exists(it => it.TopicId == topic.Id))
            return new StoredTopic(backup, topic, IsDeleted: false, deleted.ConvertAll(Offer));
        if (deleted is not [.. var earlier, var last])
        {
            throw new RefusedException($"{backup.Store.Objects.Url} has no tiered topic {name}. "
                + "'millrace restore URL --dry-run' lists those that it has.");
        }

        // No restore point covers the topic any more, so all that was uploaded counts, as for set-aside records.
        var root = backup.Root with { IsSetAside = true, Point = null };
        var uncut = backup with { Root = root, Point = RestorePoint.None };
        var partitions = Enumerable.Repeat(PartitionImage.Unknown, last.Partitions).ToImmutableArray();
        var image = new TopicImage(last.Name, last.TopicId, partitions, last.Configs.ToImmutableSortedDictionary());
        return new StoredTopic(uncut, image, IsDeleted: true,
        [
            $"{Describe(last)} The store lacks the records that were not uploaded by then.", .. earlier.Select(Offer),
        ]);
    }

    /// <summary>A sentence for each deleted topic that can be restored.</summary>
    public static async Task<List<string>> OffersAsync(Backup backup) => (await DeletedAsync(backup)).ConvertAll(Offer);

    /// <summary>Call it after reading the topic, because a partition without objects looks empty.</summary>
    /// <exception cref="IOException">Its cluster has begun to delete the objects.</exception>
    public async Task RequireKeptAsync()
    {
        if (IsDeleted && await Backup.Store.TryGetAsync(DeletedTopic.KeyOf(Image.Id)) is null)
            throw new IOException($"The deleted topic {Image.Name} has expired during the copy, and is not restored.");
    }

    /// <summary>A restore brings back a topic that was deleted in its cluster's last second, and leaves the note.
    /// </summary>
    private static async Task<List<DeletedTopic>> DeletedAsync(Backup backup) =>
        (await DeletedTopic.ListAsync(backup.Store.Objects)).FindAll(topic => backup.Image.Find(topic.TopicId) is null
            || topic.DeletedAtMs > backup.Root.Definitions!.Time.ToUnixTimeMilliseconds());

    private static string Describe(DeletedTopic topic) =>
        $"A topic {topic.Name} was deleted at {DateTimeOffset.FromUnixTimeMilliseconds(topic.DeletedAtMs):u}.";

    private static string Offer(DeletedTopic topic) => $"{Describe(topic)} To restore it, give --topic={topic.Id}.";
}
