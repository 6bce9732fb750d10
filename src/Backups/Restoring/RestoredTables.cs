using Millrace.Backups.Stored;
using Millrace.Core.Controller;
using Millrace.Core.Coordinators;
using Millrace.Core.Groups;
using Millrace.Core.Share;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Backups.Restoring;

/// <summary>The records of the server's own topics, with no position beyond the restored data. Pure.</summary>
internal sealed class RestoredTables
{
    private readonly StringCache _strings = new();
    private readonly Backup _backup;
    private readonly RestoredMetadata _metadata;
    private readonly Dictionary<string, long[]> _ends;

    public RestoredTables(
        Backup backup, RestoredMetadata metadata, List<StoredPartition> partitions, ServiceRestore services)
    {
        (_backup, _metadata) = (backup, metadata);
        _ends = partitions.GroupBy(it => it.Topic.Name, it => it.End).ToDictionary(it => it.Key, it => it.ToArray());
        Services = services(backup, metadata.Plan, _ends);
        Rows = new(backup.Tables)
        {
            [TopicName.ConsumerOffsets] = [.. Stored(TopicName.ConsumerOffsets).Select(OfGroup).OfType<TableRow>()],
            [TopicName.ShareGroupState] = [.. Stored(TopicName.ShareGroupState).Select(OfShare).OfType<TableRow>()],
        };
        foreach (var (topic, rows) in Services.Tables)
            Rows[topic] = rows;
    }

    public Dictionary<string, List<TableRow>> Rows { get; }

    public RestoredServices Services { get; }

    public List<MovedPosition> Moved { get; } = [];

    private static TableRow Rewritten(TableRow row, Action<Effects> write)
    {
        using var effects = new Effects();
        write(effects);
        return row with { Value = effects.Record(0).Value!.Value.ToArray() };
    }

    private List<TableRow> Stored(string topic) => _backup.RowsOf(topic);

    /// <summary>Returns null for an offset whose topic was deleted after the restore point.</summary>
    private TableRow? OfGroup(TableRow row)
    {
        if (GroupRecords.TypeOf(row.Key) is not (GroupRecords.OffsetCommit or GroupRecords.LegacyOffsetCommit))
            return row;
        var key = GroupRecords.ReadKey<OffsetCommitKey>(row.Key, _strings);
        if (_backup.Image.Find(key.Topic) is not { } topic || !_backup.Point.Topics.ContainsKey($"{topic.Id}"))
            return null;
        var value = GroupRecords.ReadValue<OffsetCommitValue>(row.Value, OffsetCommitValue.HighestVersion, _strings);
        value.Offset = Limited(key.Group, key.Topic, key.Partition, value.Offset);
        value.LeaderEpoch = -1;
        value.TopicId = _metadata.Image.Find(key.Topic)!.Id;
        value.CommitTimestamp = _metadata.Plan.TimeMs; // An old backup's offsets would expire at once.
        return Rewritten(row, effects => GroupRecords.Commit(effects, key, value));
    }

    private TableRow? OfShare(TableRow row)
    {
        var states = new ShareStates();
        states.Replay(row.Key, row.Value);
        var (key, state) = states.All.Single();
        if (_metadata.Image.Find(key.TopicId) is not { } topic)
            return null;
        var end = EndOf(topic.Name, key.Partition);
        var kept = state with
        {
            StartOffset = Limited(key.GroupId, topic.Name, key.Partition, state.StartOffset),
            Batches = [.. state.Batches.Where(batch => batch.LastOffset < end)],
        };
        if (kept.Batches.Count < state.Batches.Count)
            kept = kept with { DeliveryCompleteCount = ShareState.None };
        return Rewritten(row, effects => ShareRecords.Store(effects, key, kept));
    }

    private long EndOf(string topic, int partition) => _ends.GetValueOrDefault(topic, []).ElementAtOrDefault(partition);

    private long Limited(string group, string topic, int partition, long offset)
    {
        var end = EndOf(topic, partition);
        if (offset > end)
            Moved.Add(new MovedPosition(group, topic, partition, offset, end));
        return Math.Min(offset, end);
    }
}
