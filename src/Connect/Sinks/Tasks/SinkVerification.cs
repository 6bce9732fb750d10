using System.Runtime.CompilerServices;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Groups;
using Millrace.Client.Routing;
using Millrace.Connect.Config;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>
/// Compares a keyed target with its topics while both are live. A first pass finds each key's last record, so that only
/// keys are held in memory. A second pass compares those records with the target. A key that has changed since is
/// neither right nor wrong. Differences name keys and fields, but no values.
/// </summary>
internal sealed class SinkVerification(
    ISink sink, ISinkReader reader, RequestRouter router, ConnectorConfig config, Action<string> report)
{
    private const int ChunkSize = 500;
    private const int MaxShown = 100;
    private const int MaxIdlePolls = 50;
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(200);
    private readonly SinkPipeline _pipeline = new(config, _ => { }, sink);
    private readonly Dictionary<string, Fold> _topics = [];
    private long _unreadable;

    /// <summary>Returns the number of keys that differ plus the number of partitions that the sink has not caught up
    /// on.
    /// </summary>
    public async Task<long> RunAsync(CancellationToken cancellation)
    {
        var partitions = await new Subscription(router, config).PartitionsAsync(cancellation);
        var firsts = await router.AllOffsetsAsync(partitions, OffsetSpec.Earliest, cancellation);
        var ends = await router.AllOffsetsAsync(partitions, OffsetSpec.LastStable, cancellation);
        var wrong = await CatchUpAsync(firsts, ends, cancellation);
        await foreach (var (record, key) in ChangesAsync(firsts, ends, cancellation))
            Of(record.Topic).Apply(record, key);
        var unreadable = _unreadable;
        await CompareAsync(firsts, ends, cancellation);
        foreach (var (topic, fold) in _topics)
            fold.Counted = await reader.CountAsync(topic, cancellation);
        var now = await router.AllOffsetsAsync(partitions, OffsetSpec.LastStable, cancellation);
        await foreach (var (record, key) in ChangesAsync(ends, now, cancellation))
            Of(record.Topic).Excuse(key);
        if (unreadable > 0)
            report($"{unreadable} records cannot be converted or have no key, and are not compared");
        if (_topics.Count == 0)
            report("the topics have no records to compare");
        return wrong + _topics.OrderBy(topic => topic.Key, StringComparer.Ordinal)
            .Sum(topic => Report(topic.Key, topic.Value));
    }

    private Fold Of(string topic) => _topics.TryGetValue(topic, out var fold) ? fold : _topics[topic] = new Fold();

    /// <summary>
    /// Waits while the sink makes progress. The ends that it does not reach are lowered and reported.
    /// </summary>
    private async Task<long> CatchUpAsync(
        Dictionary<TopicPartition, long> firsts, Dictionary<TopicPartition, long> ends, CancellationToken cancellation)
    {
        for (var (idle, before) = (0, 0L); ; await Task.Delay(Poll, cancellation))
        {
            var committed = await new GroupOffsets(router, config.GroupId).FetchAsync(cancellation);
            var lags = ends.ToDictionary(end => end.Key,
                end => end.Value - Math.Max(firsts[end.Key], committed.GetValueOrDefault(end.Key).Offset))
                .Where(lag => lag.Value > 0).ToList();
            var total = lags.Sum(lag => lag.Value);
            (idle, before) = (total == before ? idle + 1 : 0, total);
            if (total > 0 && idle < MaxIdlePolls)
                continue;
            foreach (var (id, lag) in lags)
            {
                report($"{id}: the sink has not written the last {lag} offsets, and makes no progress");
                ends[id] -= lag;
            }
            return lags.Count;
        }
    }

    /// <summary>Reads the changes with their keys as text. A truncate has none.</summary>
    private async IAsyncEnumerable<(SinkRecord Record, string? Key)> ChangesAsync(Dictionary<TopicPartition, long> from,
        Dictionary<TopicPartition, long> to, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await foreach (var (id, raw) in router.ScanAsync(
            to.Select(end => (end.Key, from[end.Key], end.Value)), cancellation))
        {
            var item = _pipeline.Convert(id, raw);
            if (item.Record is { Kind: ChangeKind.Truncate })
                yield return (item.Record, null);
            else if (item.Record is { Kind: not ChangeKind.Skip } && KeyOf(item.Record) is { } key)
                yield return (item.Record, key);
            else if (item.Failure is not null || item.Record?.Kind == ChangeKind.Upsert)
                _unreadable++;
        }
    }

    private string? KeyOf(SinkRecord record)
    {
        try
        {
            return reader.KeyOf(record).Text;
        }
        catch (Exception e) when (RecordFailure.IsOfRecord(e))
        {
            return null;
        }
    }

    private async Task CompareAsync(
        Dictionary<TopicPartition, long> firsts, Dictionary<TopicPartition, long> ends, CancellationToken cancellation)
    {
        var chunk = new List<(SinkRecord Record, string Key)>();
        await foreach (var (record, key) in ChangesAsync(firsts, ends, cancellation))
        {
            if (key is null || Of(record.Topic).Last(record, key) is not { } last)
                continue;
            if (chunk.Count == ChunkSize || (chunk.Count > 0 && chunk[0].Record.Topic != record.Topic))
                await CompareAsync(chunk, cancellation);
            chunk.Add((last, key));
        }
        if (chunk.Count > 0)
            await CompareAsync(chunk, cancellation);
    }

    /// <summary>Compares the records of one topic, and empties the list.</summary>
    private async Task CompareAsync(List<(SinkRecord Record, string Key)> chunk, CancellationToken cancellation)
    {
        var fold = Of(chunk[0].Record.Topic);
        try
        {
            var rows = await reader.ReadAsync(chunk.ConvertAll(one => one.Record), cancellation);
            var expected = chunk.ConvertAll(one => fold.Keys[one.Key].Exists ? reader.Expected(one.Record) : null);
            for (var i = 0; i < chunk.Count; i++)
            {
                fold.Rows += rows[i] is null ? 0 : 1;
                if (Difference(expected[i], rows[i]) is { } difference)
                    fold.Differences[chunk[i].Key] = difference;
            }
        }
        catch (Exception e) when (RecordFailure.IsOfRecord(e))
        {
            if (chunk is [var only])
                fold.Differences[only.Key] = $"its last record does not fit the target: {e.Message}";
            foreach (var half in chunk.Count == 1 ? [] : chunk.Chunk((chunk.Count + 1) / 2))
                await CompareAsync([.. half], cancellation);
        }
        chunk.Clear();
    }

    private static string? Difference(
        IReadOnlyDictionary<string, string?>? expected, IReadOnlyDictionary<string, string?>? found) =>
        expected is null ? found is null ? null : "is deleted in the topic, but the target has it"
        : found is null ? "is missing in the target"
        : expected.Where(field => found.GetValueOrDefault(field.Key) != field.Value).Select(field => field.Key).ToList()
            is [_, ..] fields ? $"differs in {string.Join(", ", fields)}" : null;

    private long Report(string topic, Fold fold)
    {
        foreach (var (key, difference) in fold.Differences.Take(MaxShown))
            report($"{topic}: key {key} {difference}");
        var extra = fold.HasChanged ? 0 : Math.Max(0, fold.Counted - fold.Rows ?? 0);
        report($"{topic}: {fold.Keys.Count} keys, {fold.Differences.Count} differ"
            + (extra > 0 ? $"; the target has {extra} rows that are not in the topic" : "")
            + (fold.Excused > 0 ? $"; {fold.Excused} changed during the comparison" : ""));
        return fold.Differences.Count + extra;
    }

    /// <summary>What is known of one topic, by its name after transforms.</summary>
    private sealed class Fold
    {
        /// <summary>The merged records so far of the keys whose last record lacks a TOAST value.</summary>
        private readonly Dictionary<string, SinkRecord> _partial = [];

        public Dictionary<string, (TopicPartition Partition, long Offset, bool Exists, bool IsPartial)> Keys { get; } =
            [];

        public Dictionary<string, string> Differences { get; } = [];

        /// <summary>The target's rows that have a key of the topic.</summary>
        public long Rows { get; set; }

        public long? Counted { get; set; }

        public bool HasChanged { get; private set; }

        public int Excused { get; private set; }

        public void Apply(SinkRecord record, string? key)
        {
            if (key is not null)
                Keys[key] = (record.Partition, record.Offset, record.Kind == ChangeKind.Upsert,
                    record.Row?.Values.Any(record.IsUnavailable) == true);
            foreach (var truncated in key is null ? Keys.Keys.ToList() : [])
                Keys[truncated] = Keys[truncated] with { Exists = false };
        }

        /// <summary>Returns the key's whole last record if this is it; otherwise null.</summary>
        public SinkRecord? Last(SinkRecord record, string key)
        {
            if (!Keys.TryGetValue(key, out var last))
                return null;
            if (last.IsPartial && _partial.Remove(key, out var previous))
                record = record.After(previous);
            if ((last.Partition, last.Offset) == (record.Partition, record.Offset))
                return record;
            if (last.IsPartial)
                _partial[key] = record;
            return null;
        }

        /// <summary>Forgets the difference of a key that has a newer record; all of them after a truncate.</summary>
        public void Excuse(string? key)
        {
            var before = Differences.Count;
            if (key is null)
                Differences.Clear();
            else
                Differences.Remove(key);
            (HasChanged, Excused) = (true, Excused + before - Differences.Count);
        }
    }
}
