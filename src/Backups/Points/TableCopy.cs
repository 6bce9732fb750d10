using Millrace.Backups.Stored;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Core.Controller;
using Millrace.Core.Coordinators;
using Millrace.Core.Groups;
using Millrace.Core.Groups.Share;
using Millrace.Core.Log;
using Millrace.Core.Share;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;

namespace Millrace.Backups.Points;

/// <summary>
/// The committed state of one of the server's own topics. It follows the markers itself, because read_committed stops
/// at an open transaction and would miss those that committed after it began.
/// </summary>
internal sealed class TableCopy(ClusterReader cluster, string topic, TimeProvider time)
{
    /// <summary>A copy that is older starts again, long before compaction can remove a tombstone that it lacks.
    /// </summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromHours(1);

    private readonly Dictionary<TopicPartition, PartitionCopy> _partitions = [];
    private (Uuid? Topic, long UncleanEpochs) _history;
    private DateTimeOffset _readAt;

    public string Topic => topic;

    /// <summary>If set, reading fails at a record whose key does not begin with this byte.</summary>
    public byte? KeyStart { get; init; }

    /// <summary>Changes with the rows.</summary>
    public long Version { get; private set; }

    /// <summary>The live records, in their order within each partition.</summary>
    public List<TableRow> Rows() => [.. _partitions.SelectMany(it => it.Value.Rows(it.Key.Partition))];

    /// <summary>Reads up to the high watermarks.</summary>
    public async Task CatchUpAsync(ClusterImage image)
    {
        var found = image.Find(topic);
        List<TopicPartition> ids = [.. found?.PartitionIds ?? []];
        var starts = await cluster.OffsetsAsync(ids, OffsetSpec.Earliest);
        var ends = await cluster.OffsetsAsync(starts.Keys, OffsetSpec.Latest);
        if (ends.Count < ids.Count)
            throw new IOException($"{ids.Except(ends.Keys).First()} has no leader");

        var history = (found?.Id, found?.Partitions.Sum(it => (long)it.UncleanEpoch.Value) ?? 0);
        var continues = history == _history && time.GetUtcNow() - _readAt < MaxAge
            && _partitions.All(it => starts[it.Key] <= it.Value.Next && it.Value.Next <= ends[it.Key]);
        if (!continues)
        {
            _partitions.Clear();
            Version++;
        }

        _history = history;
        ids.ForEach(id => _partitions.TryAdd(id, new PartitionCopy(topic, KeyStart) { Next = starts[id] }));
        var behind = ids.FindAll(id => _partitions[id].Next < ends[id]);
        Version += behind.Count;
        await Task.WhenAll(behind.Select(async id =>
        {
            await foreach (var data in cluster.ReadAsync(id, _partitions[id].Next, ends[id]))
                _partitions[id].Read(data);
        }));
        _readAt = time.GetUtcNow();
    }

    private sealed class PartitionCopy(string topic, byte? keyStart)
    {
        private readonly Dictionary<string, ReadRecord> _latest = [];
        private readonly Dictionary<long, List<ReadRecord>> _open = []; // by producer id
        private readonly ShareStates _shares = new();

        public long Next { get; set; }

        public void Read(FetchedData data)
        {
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
            if (keyStart is not null && record.Key?.FirstOrDefault() != keyStart)
                throw new IOException($"{topic} has a foreign record at offset {record.Offset}");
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
