using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>
/// Knows which topics and source tables write to each table of the target. It learns that from the task's records, from
/// <see cref="TableWriters"/>, and from the first record of each topic, for rows that 0.2.0 wrote. Owned by one task.
/// 1. A truncate is refused if its table has rows from elsewhere.
/// 2. Nothing is written to a table for which two different names stand.
/// 3. A new connector does not write a topic to a table to which another has written it.
/// 4. Rows whose keys are offsets are not replaced by those of another topic of the same name.
/// </summary>
internal sealed class SharedTargets(ISink sink, SinkContext context, RequestRouter router)
{
    private const int MaxOrigins = 100_000;

    /// <summary>A topic that begins with so many records without a row counts as one that writes none.</summary>
    private const int MaxSampled = 100;
    private readonly Dictionary<Origin, SinkTargetName?> _targets = [];
    private readonly Dictionary<string, List<Origin>> _writers = [];
    private readonly HashSet<string> _sampled = [];
    private readonly HashSet<string> _reported = [];
    private readonly HashSet<Origin> _recorded = [];
    private readonly TableWriters _cluster = new(context, router);
    private readonly bool _isKeyed = sink.IsKeyed(context.Config);
    private IReadOnlyList<SubscribedTopic>? _sampledFor;
    private bool _hasBegun;

    /// <summary>
    /// Stops a connector that was renamed, which would repeat or skip records. Call it before the group gets offsets.
    /// It looks at all topics, so that all tasks decide alike.
    /// </summary>
    public async Task RequireNoPredecessorAsync(
        ISinkTask task, IReadOnlyList<SubscribedTopic> topics, CancellationToken cancellation)
    {
        if (!_hasBegun && await _cluster.PredecessorsAsync(topics, cancellation) is [_, ..] others)
        {
            await SampleAsync(task, topics, cancellation);
            var written = others.ToLookup(other => (other.Target, other.Topic));
            foreach (var (origin, target) in _targets)
            {
                foreach (var other in target is null ? [] : written[(_cluster.IdOf(target), origin.Topic)])
                {
                    if (await _cluster.CountsAsync(other, cancellation))
                        throw Renamed(other, target!);
                }
            }
        }
        _hasBegun = true;
    }

    /// <exception cref="SinkRecordException">A truncate would remove the rows of another topic or table.</exception>
    /// <exception cref="ConnectorException">The target treats two names as one.</exception>
    public async Task CheckAsync(
        ISinkTask task, IReadOnlyList<SubscribedTopic> topics, SinkBatch batch, CancellationToken cancellation)
    {
        var seen = new Dictionary<string, (string Routed, SourceTable Table)>();
        var hasSampled = false;
        foreach (var record in batch.Records)
        {
            var isSeen = seen.TryGetValue(record.Partition.Topic, out var last)
                && last.Routed == record.Topic && last.Table.IsOf(record.Source);
            if (isSeen || !HasOrigin(record))
                continue;
            seen[record.Partition.Topic] = (record.Topic, new SourceTable(record.Source, SourceTable.NameFields));
            var origin = Origin.Of(record);
            if (Learn(task, origin, record.Source) is not { } target)
                continue;
            if (target.IsRouted)
            {
                await RecordAsync(task, topics, origin, target, cancellation);
                continue;
            }
            var truncates = record.Kind == ChangeKind.Truncate && target.AppliesTruncates;
            if (record.Kind == ChangeKind.Truncate && !truncates && _isKeyed)
                context.Found?.Invoke(Finding.Wrong(StoredFindings.TruncateSkipped, origin.Topic,
                    $"a truncate in topic {origin.Topic} was skipped, so {target.Stored} keeps its rows",
                    "delete those rows from the target, and enable truncates in the sink"));

            // A topic that was empty at the last sample may have been written by another task since.
            var needsSample = !ReferenceEquals(_sampledFor, topics) || (!hasSampled && !_recorded.Contains(origin));
            if (truncates || (topics.Count > 1 && needsSample))
            {
                await SampleAsync(task, topics, cancellation);
                hasSampled = true;
            }
            foreach (var other in _writers.GetValueOrDefault(target.Stored) ?? [])
                Compare(origin, target, other, truncates ? record : null);
            if (!truncates)
                await RecordAsync(task, topics, origin, target, cancellation);
            else if (await _cluster.FindOtherAsync(target, origin.Topic, origin.Table, cancellation) is { } writer)
                throw Refusal(record, target, writer);
        }
    }

    /// <summary>Records where a topic is written, before its first row there.</summary>
    private async ValueTask RecordAsync(ISinkTask task, IReadOnlyList<SubscribedTopic> topics, Origin origin,
        SinkTargetName target, CancellationToken cancellation)
    {
        if (_recorded.Contains(origin))
            return;
        foreach (var topic in topics)
        {
            if (topic.Name != origin.Topic)
                continue;
            if (sink.KeysByOffset(context.Config) && task.OriginsOfRows(target.Stored) is { } store)
                await ClaimKeysAsync(store, topic, target, cancellation);
            await _cluster.AddAsync(target, topic, origin.Table, cancellation);
        }
        _recorded.Add(origin);
    }

    private async Task ClaimKeysAsync(
        IOriginStore store, SubscribedTopic topic, SinkTargetName target, CancellationToken cancellation)
    {
        var origins = StartOffsets.OriginsOf(context.Config, [topic]);
        var stored = (await store.ReadOriginsAsync([topic.Name], cancellation)).GetValueOrDefault(topic.Name);
        origins.RequireForKeys(topic.Name, stored, target.Stored);
        if (stored != origins.Of(topic.Name))
            await store.WriteOriginAsync(topic.Name, origins.Of(topic.Name), cancellation);
    }

    private ConnectorException Renamed(WriterEntry former, SinkTargetName target)
    {
        const string Prefix = SinkProperties.GroupPrefix;
        var writer = former.Group.StartsWith(Prefix, StringComparison.Ordinal)
            ? $"connector {former.Group[Prefix.Length..]}" : $"the connector with the consumer group {former.Group}";
        return new ConnectorException(
            $"{writer} has written topic {former.Topic} to {target.Stored}, and this one has no offsets, so it would "
            + "repeat or skip records",
            "give this connector that name to continue where it stopped. To write all records again, stop this one "
            + $"and reset its offsets (millrace connector offsets {context.Name})");
    }

    private static SinkRecordException Refusal(SinkRecord truncate, SinkTargetName target, string other) =>
        new($"a truncate would empty {target.Stored}, which also has the rows of {other}", record: truncate)
        {
            Remedy = "delete the truncated rows from the target, move the sink's offset past the truncate,",
        };

    private static bool HasOrigin(SinkRecord record) => record.Kind != ChangeKind.Skip && !record.IsTombstone;

    private void Compare(Origin origin, SinkTargetName target, Origin other, SinkRecord? truncate)
    {
        if (_targets[other]!.Given is var name && name != target.Given)
            throw new ConnectorException(
                $"the target treats the names {name} and {target.Given} as one, so the rows of {other} and of {origin} "
                + $"would replace each other in {target.Stored}",
                "give one of them another name with RegexRouter, or route both to the same name if that is intended");
        var isOtherTopic = other.Topic != origin.Topic;
        var isOtherTable = other.Table is not null && origin.Table is not null && other.Table != origin.Table;
        if (truncate is not null && (isOtherTopic || isOtherTable))
            throw Refusal(truncate, target, $"{other}");
        if (isOtherTopic && context.Config.Family("pipeline.").Any())
            throw new ConnectorException($"{other} and {origin} would both be copied to {target.Stored}",
                "delete the pipeline, and create it again with an empty target. It then names tables SCHEMA_TABLE");
        if (isOtherTopic && _isKeyed && _reported.Count < MaxOrigins && _reported.Add(target.Stored))
            context.Found?.Invoke(new Finding("target_shared",
                $"topics {other.Topic} and {origin.Topic} both write to {target.Stored}. They have no common order, so "
                + "a key that is in both, or a row that moves from one to the other, can be lost",
                "make sure that their keys differ. For the partitions of a PostgreSQL table, set "
                + "publish.via.partition.root=true in the source")
            { Severity = Severity.Hint });
    }

    private SinkTargetName? Learn(ISinkTask task, Origin origin, Struct? source)
    {
        if (_targets.TryGetValue(origin, out var target))
            return target;
        try
        {
            target = task.TargetOf(origin.Routed, source);
        }
        catch (Exception e) when (RecordFailure.IsOfRecord(e))
        {
            return null; // the write refuses such a record
        }
        if (_targets.Count >= MaxOrigins)
        {
            _targets.Clear();
            _writers.Clear();
            _sampled.Clear();
            _recorded.Clear();
        }
        if (target is not null && !_writers.TryAdd(target.Stored, [origin]))
            _writers[target.Stored].Add(origin);
        return _targets[origin] = target;
    }

    private async Task SampleAsync(
        ISinkTask task, IReadOnlyList<SubscribedTopic> topics, CancellationToken cancellation)
    {
        List<TopicPartition> partitions =
            [.. topics.Where(topic => !_sampled.Contains(topic.Name)).SelectMany(topic => topic.Partitions)];
        var firsts = await router.AllOffsetsAsync(partitions, OffsetSpec.Earliest, cancellation);
        var ends = await router.AllOffsetsAsync(partitions, OffsetSpec.LastStable, cancellation);
        using var fetches = new PartitionFetches(router, IsolationLevel.ReadCommitted) { MaxPartitionBytes = 16 << 10 };
        foreach (var topic in partitions.Where(id => ends[id] > 0).GroupBy(id => id.Topic))
        {
            var id = topic.MaxBy(partition => ends[partition] - firsts[partition]);
            if (firsts[id] < ends[id])
                fetches.Add(id.Topic, new() { [id.Partition] = new OffsetRange(firsts[id], ends[id]) });
            else
                Learn(task, new Origin(id.Topic, id.Topic, null), null); // retention has left only the name
        }
        var pipeline = new SinkPipeline(context.Config, _ => { }, sink);
        while (await fetches.NextAsync(cancellation) is { } fetched)
        {
            foreach (var data in fetched)
            {
                var id = new TopicPartition(data.Topic, data.Partition);
                var sample = data.Records.Take(MaxSampled).Select(raw => pipeline.Convert(id, raw).Record)
                    .FirstOrDefault(record => record is not null && HasOrigin(record));
                if (sample is not null)
                    Learn(task, Origin.Of(sample), sample.Source);
                else if (fetches.PositionOf(id) - firsts[id] < MaxSampled)
                    continue;
                _sampled.Add(id.Topic);
                fetches.Remove([id]);
            }
        }
        _sampledFor = topics;
    }

    /// <param name="Topic">The topic that is read.</param>
    /// <param name="Routed">Its name after the transforms.</param>
    /// <param name="Table">The source's table, if the record names it.</param>
    private readonly record struct Origin(string Topic, string Routed, string? Table)
    {
        public static Origin Of(SinkRecord record) => new(record.Partition.Topic, record.Topic,
            record.Source is not { } source ? null
                : string.Join('.', SourceTable.NameFields.Select(part => source[part].Text).OfType<string>()));

        public override string ToString() => $"topic {Topic}" + (Table is { Length: > 0 } ? $" (table {Table})" : "");
    }
}
