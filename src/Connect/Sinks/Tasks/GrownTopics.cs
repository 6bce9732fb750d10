using System.Buffers.Binary;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Millrace.Base;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Producing;
using Millrace.Client.Routing;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>
/// Keeps the order of a key that has moved, after its topic was given more partitions. The unread records of such a
/// topic are written in stages. A stage ends before each record whose key has an older record in another partition, and
/// the next begins when all tasks have committed it. Owned by one task.
/// </summary>
internal sealed class GrownTopics(SinkContext context, RequestRouter router, bool usesVersions)
{
    /// <summary>Marks a topic in the history. No topic's name has this suffix.</summary>
    private const string Mark = "/grown";

    /// <summary>The history's entry for the end offsets of the stage that an epoch of versions is limited to.</summary>
    private const string Stage = "/stage";
    private const int MaxKeys = 1_000_000;
    private const int MaxStages = 10;
    private const int SampledOffsets = 100;

    /// <summary>So few records are written before a later one can overtake them.</summary>
    private const int SmallBacklog = 1000;
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private readonly TopicHistory _history = new(router, context.Config, _ => { });
    private readonly int _epoch = context.Config[SinkProperties.VersionEpoch];
    private readonly Dictionary<SubscribedTopic, bool> _hasGrown = [];

    /// <summary>
    /// Returns all partitions of the task's topics that have grown. Call it before the history gets their new counts.
    /// </summary>
    public async Task<List<TopicPartition>> FindAsync(
        IReadOnlyList<SubscribedTopic> topics, IReadOnlyList<TopicPartition> own, CancellationToken cancellation)
    {
        var unknown = topics.Where(topic => topic.Count > 1 && !_hasGrown.ContainsKey(topic)).ToList();
        var history = unknown.Count == 0 ? [] : await _history.ReadAsync(cancellation);
        var marks = new Dictionary<string, TopicIdentity?>();
        foreach (var topic in unknown)
        {
            var hasGrown = history.GetValueOrDefault(topic.Name) is { } before && before.Id == topic.Id
                ? before.Count < topic.Count : await HadFewerPartitionsAsync(topic, cancellation);
            if (hasGrown)
                marks[topic.Name + Mark] = history[topic.Name + Mark] = new(_epoch, topic.Id, topic.Count);
        }
        await _history.WriteAsync(marks, cancellation);
        foreach (var topic in unknown)
            _hasGrown[topic] = history.GetValueOrDefault(topic.Name + Mark)?.Id == topic.Id;
        return
        [
            .. topics.Where(topic => _hasGrown.GetValueOrDefault(topic) && own.Any(id => id.Topic == topic.Name))
                .SelectMany(topic => topic.Partitions),
        ];
    }

    /// <summary>Returns the end offsets of each stage. After the last, the partitions need no common order.</summary>
    /// <exception cref="ConnectorException">The next stage needs higher versions than its offsets give.</exception>
    public async IAsyncEnumerable<Dictionary<TopicPartition, long>> StagesAsync(
        List<TopicPartition> partitions, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var names = string.Join(", ", partitions.Select(id => id.Topic).Distinct());
        for (var stage = 0; partitions.Count > 0; stage++)
        {
            var from = await PositionsAsync(partitions, cancellation);
            var ends = await router.AllOffsetsAsync(partitions, OffsetSpec.LastStable, cancellation);
            var begun = usesVersions ? await ReadStageAsync(from, cancellation) : null;
            var limits = begun ?? (stage < MaxStages ? await LimitsAsync(from, ends, cancellation) : null);
            var isLast = begun is null && limits?.All(limit => limit.Value == ends[limit.Key]) == true;
            if (isLast && partitions.Sum(id => ends[id] - from[id]) <= SmallBacklog)
                yield break;
            if (limits is null || (begun is null && limits.All(limit => limit.Value <= from[limit.Key])))
            {
                foreach (var topic in partitions.Select(id => id.Topic).Distinct())
                    context.Found?.Invoke(KeysMoved(topic));
                yield break;
            }
            if (usesVersions && !isLast && begun is null)
                await WriteStageAsync(limits, cancellation);
            context.Log.Info($"{names.As("topics")} was given more partitions, so all tasks first write its older "
                + $"records");
            yield return limits;
            while ((await PositionsAsync(partitions, cancellation)).Any(at => at.Value < limits[at.Key]))
                await Task.Delay(PollInterval, cancellation);
            if (isLast)
                yield break;
            if (usesVersions)
                throw new ConnectorException($"the older records of the keys that have moved in {names} are written, "
                    + "and the target would ignore their newer ones", $"set version.epoch={_epoch + 1}");
        }
    }

    private static Finding KeysMoved(string topic) => Finding.Wrong(StoredFindings.KeysMoved, topic,
        $"{topic} was given more partitions, and the sink cannot order the unread records of the keys that have moved, "
        + "so their rows may get old values", "take an incremental snapshot once the sink has caught up");

    private static UInt128 HashOf(byte[] key)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(key, hash);
        return BinaryPrimitives.ReadUInt128LittleEndian(hash);
    }

    /// <summary>
    /// For a topic that the sink has not read yet: whether the first keys of its partitions are where Kafka's
    /// partitioner puts them among fewer partitions. A key that fits no number shows another partitioner.
    /// </summary>
    private async Task<bool> HadFewerPartitionsAsync(SubscribedTopic topic, CancellationToken cancellation)
    {
        List<TopicPartition> partitions = [.. topic.Partitions];
        var firsts = await router.AllOffsetsAsync(partitions, OffsetSpec.Earliest, cancellation);
        var ends = await router.AllOffsetsAsync(partitions, OffsetSpec.LastStable, cancellation);
        var samples = partitions.Select(id => (id, firsts[id], Math.Min(ends[id], firsts[id] + SampledOffsets)));
        var hasMoved = false;
        await foreach (var (id, record) in router.ScanAsync(samples, cancellation))
        {
            if (record.Key is not { } key || Murmur2.PartitionOf(key, topic.Count) == id.Partition)
                continue;
            if (Enumerable.Range(1, topic.Count).All(count => Murmur2.PartitionOf(key, count) != id.Partition))
                return false;
            hasMoved = true;
        }
        return hasMoved;
    }

    private async Task<Dictionary<TopicPartition, long>> PositionsAsync(
        List<TopicPartition> partitions, CancellationToken cancellation)
    {
        var committed = await StartOffsets.CommittedAsync(router, context.Config, cancellation);
        var firsts = await router.AllOffsetsAsync(partitions, OffsetSpec.Earliest, cancellation);
        return partitions.ToDictionary(id => id, id => Math.Max(firsts[id], committed.GetValueOrDefault(id).Offset));
    }

    /// <summary>A task that starts later would find a longer stage, in which a key has two records of one epoch.
    /// </summary>
    private Task WriteStageAsync(Dictionary<TopicPartition, long> limits, CancellationToken cancellation) =>
        _history.WriteAsync(limits.GroupBy(limit => limit.Key.Topic).ToDictionary(topic => topic.Key + Stage,
            TopicIdentity? (topic) => new(_epoch,
                string.Join(',', topic.OrderBy(limit => limit.Key).Select(limit => limit.Value)), topic.Count())),
            cancellation);

    /// <summary>Returns the stage that has begun in this epoch; null if there is none.</summary>
    private async Task<Dictionary<TopicPartition, long>?> ReadStageAsync(
        Dictionary<TopicPartition, long> from, CancellationToken cancellation)
    {
        var history = await _history.ReadAsync(cancellation);
        Dictionary<TopicPartition, long>? limits = null;
        foreach (var topic in from.Keys.Select(id => id.Topic).Distinct())
        {
            if (history.GetValueOrDefault(topic + Stage) is not { } stage || stage.Epoch != _epoch)
                continue;
            limits ??= new(from);
            foreach (var (partition, end) in stage.Id.Split(',').Index())
                limits[new TopicPartition(topic, partition)] = long.Parse(end, CultureInfo.InvariantCulture);
        }
        return limits;
    }

    /// <summary>Returns the first offset of each partition that must wait; null if there are too many keys.</summary>
    private async Task<Dictionary<TopicPartition, long>?> LimitsAsync(
        Dictionary<TopicPartition, long> from, Dictionary<TopicPartition, long> ends, CancellationToken cancellation)
    {
        var limits = new Dictionary<TopicPartition, long>(ends);
        var oldest = new Dictionary<(string Topic, UInt128 Key), Place>();
        await foreach (var (id, record) in router.ScanAsync(
            from.Select(start => (start.Key, start.Value, ends[start.Key])), cancellation))
        {
            if (record.Key is null)
                continue;
            var key = (id.Topic, HashOf(record.Key));
            var place = new Place(id.Partition, record.Offset, record.Timestamp.ToUnixTimeMilliseconds());
            if (oldest.TryAdd(key, place) && oldest.Count > MaxKeys)
                return null;
            var other = oldest[key];
            if (other.Partition == place.Partition)
                continue;
            if (other.Timestamp == place.Timestamp)
                return null;
            var later = other.Timestamp < place.Timestamp ? place : other;
            oldest[key] = later == place ? other : place;
            var waiting = new TopicPartition(id.Topic, later.Partition);
            limits[waiting] = Math.Min(limits[waiting], later.Offset);
        }
        return limits;
    }

    private readonly record struct Place(int Partition, long Offset, long Timestamp);
}
