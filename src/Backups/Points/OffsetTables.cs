using Millrace.Core.Controller;

namespace Millrace.Backups.Points;

/// <summary>
/// The copies of the topics that users have chosen for their sources' offsets. A topic that is unreadable, or has other
/// records than offsets, is left out: it must neither prevent a restore point nor be replaced by its latest values.
/// </summary>
internal sealed class OffsetTables(ClusterReader cluster, TimeProvider time)
{
    private readonly Dictionary<string, TableCopy> _copies = [];
    private long _versionsOfRemoved;

    public IEnumerable<TableCopy> Copies => _copies.Values;

    /// <summary>Grows with every change of the copies.</summary>
    public long Version => _versionsOfRemoved + Copies.Sum(copy => copy.Version);

    public async Task CatchUpAsync(ClusterImage image, List<string> topics)
    {
        _copies.Keys.Except(topics).ToList().ForEach(Remove);
        topics.ForEach(topic => _copies.TryAdd(topic, new TableCopy(cluster, topic, time) { KeyStart = (byte)'[' }));
        var failures = await Task.WhenAll(
            topics.Select(topic => BackupRounds.FailureOfAsync(() => _copies[topic].CatchUpAsync(image))));
        foreach (var topic in topics.Where((_, index) => failures[index] is not null))
            Remove(topic);
    }

    private void Remove(string topic)
    {
        _versionsOfRemoved += _copies[topic].Version + 1;
        _copies.Remove(topic);
    }
}
