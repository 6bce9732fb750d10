using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Core.Controller;
using Millrace.Core.Coordinators;
using Millrace.Core.Groups;
using Millrace.Core.Groups.Share;
using Millrace.Core.Log;
using Millrace.Core.Share;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;

namespace Millrace.Backups;

/// <summary>
/// The committed state of one of the server's own topics. It follows the markers itself, because read_committed stops
/// at an open transaction and would miss those that committed after it began. Discard it after a failure.
/// </summary>
internal sealed class TableCopy(RequestRouter router, string topic)
{
    /// <summary>A copy that is older starts again, long before compaction can remove a tombstone that it lacks.
    /// </summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromHours(1);

    private readonly Dictionary<int, PartitionCopy> _partitions = [];
    private Uuid? _topicId;
    private DateTime _readAt;

    public string Topic => topic;

    /// <summary>Changes with the rows.</summary>
    public long Version { get; private set; }

    /// <summary>The live records, in their order within each partition.</summary>
    public List<TableRow> Rows() => [.. _partitions.SelectMany(it => it.Value.Rows(it.Key))];

    /// <summary>Reads up to the high watermarks.</summary>
    public async Task CatchUpAsync(ClusterImage image, CancellationToken cancellation)
    {
        var id = image.Find(topic)?.Id;
        var ranges = id is null ? [] : await router.RangesAsync(topic, cancellation) ?? [];
        var continues = id == _topicId && DateTime.UtcNow - _readAt < MaxAge && _partitions.All(it =>
            ranges.TryGetValue(it.Key, out var range) && range.Next <= it.Value.Next && it.Value.Next <= range.End);
        if (!continues)
        {
            _partitions.Clear();
            Version++;
        }

        (_topicId, _readAt) = (id, DateTime.UtcNow);
        foreach (var (partition, range) in ranges)
            _partitions.TryAdd(partition, new PartitionCopy(topic) { Next = range.Next });
        using var fetches = new PartitionFetches(router, IsolationLevel.ReadUncommitted);
        fetches.Add(topic, ranges.ToDictionary(it => it.Key, it => it.Value with { Next = _partitions[it.Key].Next }));
        while (await fetches.NextAsync(cancellation) is { } fetched)
        {
            foreach (var data in fetched)
                _partitions[data.Partition].Read(data);
            Version += fetched.Count;
        }
    }

    private sealed class PartitionCopy(string topic)
    {
        private readonly Dictionary<string, ReadRecord> _latest = [];
        private readonly Dictionary<long, List<ReadRecord>> _open = []; // by producer id
        private readonly ShareStates _shares = new();

        public long Next { get; set; }

        public void Read(FetchedData data)
        {
            ClusterException.Check(data.Error, $"{topic}-{data.Partition}");
            var position = 0;
            foreach (var records in RecordDecoder.Decode(topic, data))
            {
                RecordBatch.TryRead(data.Batches.Span[position..], out var batch);
                position += batch.SizeInBytes;
                if (batch.BaseOffset >= data.Range.End)
                    return;
                Next = batch.LastOffset + 1;
                if (TransactionMarker.TryRead(batch, out var marker))
                    End(batch.ProducerId, marker.IsCommit);
                else if (!batch.IsTransactional)
                    records.ForEach(Apply);
                else if (!_open.TryAdd(batch.ProducerId, records))
                    _open[batch.ProducerId].AddRange(records);
            }
        }

        public IEnumerable<TableRow> Rows(int partition)
        {
            foreach (var record in _latest.Values.OrderBy(record => record.Offset))
                yield return new(partition, record.Timestamp.ToUnixTimeMilliseconds(), record.Key!, record.Value!);
            using var effects = new Effects();
            foreach (var (key, state) in _shares.All)
            {
                effects.Clear();
                ShareRecords.Store(effects, key, state);
                var record = effects.Record(0);
                yield return new(partition, state.WriteTimestamp, record.Key.ToArray(), record.Value!.Value.ToArray());
            }
        }

        /// <summary>Members join again after a restore, so only positions are kept.</summary>
        private static bool IsPosition(byte[] groupKey) => GroupRecords.TypeOf(groupKey)
            is GroupRecords.LegacyOffsetCommit or GroupRecords.OffsetCommit
            or ShareGroupRecords.Epoch or ShareGroupRecords.Topics;

        private void End(long producer, bool isCommit)
        {
            if (_open.Remove(producer, out var records) && isCommit)
                records.ForEach(Apply);
        }

        private void Apply(ReadRecord record)
        {
            if (record.Key is null || (topic == TopicName.ConsumerOffsets && !IsPosition(record.Key)))
                return;
            if (topic == TopicName.ShareGroupState)
            {
                _shares.Replay(record.Key, record.Value is null ? default(ReadOnlyMemory<byte>?) : record.Value);
                return;
            }

            var key = Convert.ToBase64String(record.Key);
            if (_latest.GetValueOrDefault(key)?.Offset > record.Offset)
                return;
            if (record.Value is null)
                _latest.Remove(key);
            else
                _latest[key] = record;
        }
    }
}
