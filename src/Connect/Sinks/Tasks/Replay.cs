using Millrace.Base;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Connect.Runtime;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>
/// Writes a sink's dead letters to its target again, while its tasks are stopped. They do not pass through their
/// topics, which other consumers read. A letter never replaces a later record of its key. One that fails gets a new
/// letter.
/// </summary>
internal sealed class Replay(ISink sink, SinkContext context, RequestRouter router, string deadLetterTopic)
{
    private const int MaxLetters = 10_000;
    private const int MaxBytes = 32 << 20;
    private readonly SinkPipeline _pipeline = new(context.Config, context.Log, sink);
    private readonly DeadLetterLog _letters = new(router, context.Config, deadLetterTopic);
    private readonly RowGuards _guards = new(sink, context, router, new(sink, context.Config, router));
    private readonly Relay? _relay = sink.RelayOf(context.Config);
    private long _total;
    private long _superseded;
    private long _failed;

    /// <param name="topic">Selects the letters of one topic; null for all.</param>
    /// <param name="cancellation">Cancels the replay. The next one continues it.</param>
    public async Task<ReplayResult> RunAsync(string? topic, CancellationToken cancellation)
    {
        var (chunk, bytes) = (new List<StoredLetter>(), 0L);
        await foreach (var stored in _letters.PendingAsync(long.MaxValue, cancellation))
        {
            if (topic is not null && stored.Letter.Topic != topic)
                continue;
            chunk.Add(stored);
            if ((bytes += stored.Original.Value?.Length ?? 0) < MaxBytes && chunk.Count < MaxLetters)
                continue;
            await WriteAsync(chunk, topic, cancellation);
            (chunk, bytes) = ([], 0);
        }
        if (chunk.Count > 0)
            await WriteAsync(chunk, topic, cancellation);
        return new ReplayResult(_total - _superseded - _failed, _superseded, _failed);
    }

    private async Task WriteAsync(List<StoredLetter> chunk, string? topic, CancellationToken cancellation)
    {
        var topics = await new Subscription(router, context.Config).ReadAsync(cancellation);
        var items = (sink.IsKeyed(context.Config) ? WithoutFormerTopics(chunk, topics) : chunk)
            .DistinctBy(stored => (stored.Origin, stored.TopicId, stored.Original.Offset))
            .OrderBy(stored => (stored.Origin, stored.Original.Offset))
            .Select(stored => _pipeline.Convert(stored.Origin, stored.Original)).ToArray();
        _total += items.Length;
        if (sink.IsKeyed(context.Config) || _relay is not null)
            await SupersedeAsync(items, cancellation);
        using var letters = new DeadLetterWriter(router, context.Config, context.Task, context.Log)
        {
            IsReplay = true,
            Subscribed = topics,
            Counted = count => Interlocked.Add(ref _failed, count),
        };
        await using (var task = await sink.OpenAsync(context, cancellation))
        {
            var delivery = new Delivery(task, context.Config[SinkProperties.ConnectorClass], null,
                failures => letters.RejectAsync(failures, cancellation))
            {
                Check = batch => _guards.CheckAsync(task, topics, batch, cancellation),
                CheckConflicts = new VersionConflicts(router).CheckAsync,
                Tolerates = true,
            };
            foreach (var batch in items.Chunk(context.Config[SinkProperties.BatchSize]))
                await delivery.WriteAsync(batch, cancellation);
            await task.FlushAsync(isFinal: true, cancellation);
        }
        await _letters.MarkAsync(chunk, topic, cancellation);
    }

    /// <summary>No offset shows which records are later than a letter of a topic that was created again since.
    /// </summary>
    private List<StoredLetter> WithoutFormerTopics(List<StoredLetter> chunk, IReadOnlyList<SubscribedTopic> topics)
    {
        var ids = topics.ToDictionary(topic => topic.Name, topic => topic.Id);
        var isFormer = chunk.ToLookup(stored =>
            stored.TopicId is { } id && ids.GetValueOrDefault(stored.Letter.Topic, id) != id);
        foreach (var (name, count) in isFormer[true].CountBy(stored => stored.Letter.Topic))
        {
            context.Log($"the replay leaves out {count.As("letters")} dead letters of topic {name.As("topic")}, which "
                + $"was created again since, because they could replace newer rows");
            (_total, _failed) = (_total + count, _failed + count);
        }
        return [.. isFormer[false]];
    }

    /// <summary>
    /// Removes the records whose key has a later record in the topic. If that one lacks an unchanged TOAST value which
    /// the letter has, it is written in the letter's place, with the value.
    /// </summary>
    private async Task SupersedeAsync(SinkItem[] items, CancellationToken cancellation)
    {
        await using var reader = await sink.OpenReaderAsync(context.Config, cancellation);
        var places = Enumerable.Range(0, items.Length).Where(i => items[i].Record is not null).ToList();
        var byKey = places.ToLookup(i => (items[i].Record!.Topic, KeyOf(items[i].Record!)));
        var replaced = _relay is null ? new ReplacedLetters(OfSameKey, _ => [])
            : await new RelayedLetters(_relay, context, _pipeline).IndexAsync(items, places, router, cancellation);
        var truncates = places.FindAll(i => items[i].Record!.Kind == ChangeKind.Truncate);
        var firsts = places.GroupBy(i => items[i].Partition)
            .ToDictionary(same => same.Key, same => items[same.First()].To);
        var ends = await router.OffsetsAsync(firsts.Keys, OffsetSpec.LastStable, cancellation);
        var later = new Dictionary<int, (SinkRecord Record, bool IsFilled)>();
        await foreach (var (id, raw) in router.ScanAsync(
            ends.Select(end => (end.Key, firsts[end.Key], end.Value)), cancellation))
        {
            if (raw.ValueBytes.IsNull)
            {
                var tombstone = new SinkRecord(id, raw, key: default, value: default);
                foreach (var i in replaced.ByTombstone(tombstone).Where(i => Precedes(i, tombstone)))
                    later[i] = (tombstone, false);
            }
            if (_pipeline.Convert(id, raw).Record is not { Kind: not ChangeKind.Skip } record)
                continue;
            var affected = record.Kind == ChangeKind.Truncate ? places : replaced.ByRecord(record).Concat(truncates);
            foreach (var i in affected.Where(i => Precedes(i, record) && items[i].Record!.Topic == record.Topic))
            {
                var merged = items[i].Record!.Kind == ChangeKind.Truncate ? record
                    : record.After(later.GetValueOrDefault(i).Record ?? items[i].Record!);
                later[i] = (merged, !ReferenceEquals(merged, record));
            }
        }
        foreach (var (i, (record, isFilled)) in later)
        {
            var filled = !isFilled ? null
                : _relay is null ? record : RelayedLetters.Completed(record, items[i].Record!);
            items[i] = items[i] with { Record = filled };
            _superseded += isFilled ? 0 : 1;
        }

        bool Precedes(int place, SinkRecord record) =>
            items[place].Partition == record.Partition && items[place].To <= record.Offset;

        IEnumerable<int> OfSameKey(SinkRecord record) =>
            KeyOf(record) is { IsNull: false } key ? byKey[(record.Topic, key)] : [];

        Value KeyOf(SinkRecord record)
        {
            try
            {
                return record.Kind is ChangeKind.Truncate or ChangeKind.Skip ? default
                    : reader?.KeyOf(record) ?? record.Key;
            }
            catch (Exception e) when (RecordFailure.IsOfRecord(e))
            {
                return default; // The write refuses such a record.
            }
        }
    }
}
