using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>
/// Accepts a record that the target has ignored for a newer version only if that version is this sink's: the partition
/// has a record of the same key at that offset or later, which the task then writes. Owned by one session.
/// </summary>
internal sealed class VersionConflicts(RequestRouter router)
{
    /// <summary>Further conflicts are only compared with the end of their partition.</summary>
    private const int MaxOpen = 100_000;
    private const long OffsetMask = (1L << SinkRecord.OffsetBits) - 1;
    private readonly Dictionary<(TopicPartition Partition, string? Key), Conflict> _open = [];
    private readonly Dictionary<TopicPartition, long> _ends = [];

    /// <summary>Checks a batch that the target has taken.</summary>
    /// <exception cref="ConnectorException">The target has a version that no record of the topic explains.</exception>
    public async Task CheckAsync(SinkBatch batch, CancellationToken cancellation)
    {
        foreach (var (record, version) in batch.Conflicts)
        {
            var conflict = new Conflict(record.Id, record.Offset, version);
            if (conflict.Offset >= _ends.GetValueOrDefault(record.Partition))
                await ReadEndAsync(record.Partition, cancellation);
            if (conflict.Epoch != record.Version >> SinkRecord.OffsetBits || conflict.Offset >= _ends[record.Partition])
                throw conflict.Failure();
            if (_open.Count < MaxOpen)
                _open[(record.Partition, record.Key.Text)] = conflict;
        }
        if (_open.Count == 0)
            return;
        foreach (var record in batch.Records)
            Resolve(record);
        foreach (var range in batch.Ranges.Where(range => _ends.TryGetValue(range.Partition, out var end)
            && range.To >= end))
            await ExpireAsync(range, cancellation);
    }

    /// <summary>Limits an offset to commit, so that a new session meets each open conflict again.</summary>
    public long Settled(TopicPartition partition, long offset) => _open.Count == 0 ? offset
        : _open.Where(open => open.Key.Partition == partition).Select(open => open.Value.Ignored).Append(offset).Min();

    private void Resolve(SinkRecord record)
    {
        if (record.Kind == ChangeKind.Truncate)
        {
            foreach (var (truncated, _) in _open.Where(
                open => open.Key.Partition == record.Partition && open.Value.Version == record.Version).ToList())
                _open.Remove(truncated);
        }
        var key = (record.Partition, record.Key.Text);
        if (_open.TryGetValue(key, out var conflict) && record.Version >= conflict.Version)
            _open.Remove(key);
    }

    /// <summary>Compaction may have replaced the version's record with a later one, which is before the present end.
    /// </summary>
    private async Task ExpireAsync(SinkRange range, CancellationToken cancellation)
    {
        var passed = _open.Where(open => open.Key.Partition == range.Partition && open.Value.Offset < range.To)
            .Select(open => open.Value).ToList();
        if (passed.Count > 0)
            await ReadEndAsync(range.Partition, cancellation);
        foreach (var conflict in passed)
        {
            conflict.Deadline ??= _ends[range.Partition];
            if (range.To >= conflict.Deadline)
                throw conflict.Failure();
        }
    }

    private async Task ReadEndAsync(TopicPartition partition, CancellationToken cancellation) =>
        _ends[partition] = (await router.AllOffsetsAsync([partition], OffsetSpec.Latest, cancellation))[partition];

    /// <param name="Record">The id of the record that was ignored.</param>
    /// <param name="Ignored">That record's offset.</param>
    /// <param name="Version">The version that the target has.</param>
    private sealed record Conflict(string Record, long Ignored, long Version)
    {
        public long Epoch => Version >> SinkRecord.OffsetBits;

        public long Offset => Version & OffsetMask;

        /// <summary>The offset before which a record of the key must come.</summary>
        public long? Deadline { get; set; }

        public ConnectorException Failure() => new(
            $"the target has ignored record {Record}, because its key has version {Version} there, which is not from "
            + "this partition. Another cluster, topic, partition or program has written it",
            $"set version.epoch={Epoch + 1}");
    }
}
