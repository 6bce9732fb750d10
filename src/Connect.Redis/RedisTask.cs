using System.Diagnostics;
using Millrace.Base;
using Millrace.Client;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Sinks;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Data;
using StackExchange.Redis;

namespace Millrace.Connect.Redis;

/// <summary>
/// Writes keys together with their partition's position, so that keys need no version and deletes leave nothing.
/// 1. Each slot has a position for each partition: all its records before that position are applied.
/// 2. A record before the position is never applied again, which fences an earlier task.
/// 3. A single server's positions are the task's offsets, so what Redis loses in a crash is written again.
/// </summary>
internal sealed class RedisTask(RedisConnection redis, SinkContext context) : ITableSinkTask
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);
    private readonly RedisSettings _settings = redis.Settings;
    private readonly Dictionary<TopicPartition, long> _written = [];
    private readonly Stopwatch _sinceCheck = Stopwatch.StartNew();
    private SinkTable? _truncated;
    private bool _hasReportedPartial;

    public IOriginStore Origins => new RedisOrigins(redis);

    public ISinkTables? Tables =>
        _settings.Keys.PatternOf("topic") is null ? null : new RedisTables(redis, context.Found);

    public void BeforeTruncate(SinkTable table) => _truncated = table;

    public async Task<bool> HasOffsetsAsync(CancellationToken cancellation)
    {
        var stored = await ReadOffsetsAsync().WaitAsync(cancellation);
        return _written.All(end => stored.GetValueOrDefault(end.Key) >= end.Value);
    }

    public async Task<IReadOnlyDictionary<TopicPartition, long>> StoredOffsetsAsync(CancellationToken cancellation)
    {
        foreach (var (partition, offset) in await ReadOffsetsAsync().WaitAsync(cancellation))
            _written[partition] = offset;
        return new Dictionary<TopicPartition, long>(_written);
    }

    public async Task<Dictionary<TopicPartition, long>> VersionsWithoutOriginAsync(
        IReadOnlyList<TopicPartition> partitions, CancellationToken cancellation)
    {
        var highest = new Dictionary<TopicPartition, long>();
        var fields = partitions.Select(partition => (RedisValue)$"{partition}").ToArray();
        foreach (var keys in (_settings.IsCluster ? redis.AllOffsetKeys : []).Chunk(WriteScript.MaxKeys))
        {
            var slots = await Task.WhenAll(keys.Select(key => redis.Database.HashGetAsync(key, fields)))
                .WaitAsync(cancellation);
            foreach (var (id, text) in slots.SelectMany(slot => partitions.Zip(slot)).Where(it => !it.Second.IsNull))
                highest[id] = Math.Max(highest.GetValueOrDefault(id), WriteScript.Position(text.ToString()));
        }
        return highest;
    }

    public SinkTargetName? TargetOf(string topic, Struct? source) => _settings.Mode == RedisMode.Invalidate ? null
        : new(_settings.Keys.SpaceOf(topic), _settings.Keys.SpaceOf(topic))
        {
            Address = $"{string.Join(',', _settings.Servers)}/{redis.Database.Database}",
            AppliesTruncates = _settings.Mode != RedisMode.Stream,
        };

    public async Task WriteAsync(SinkBatch batch, CancellationToken cancellation)
    {
        var appends = _settings.Mode == RedisMode.Stream;
        if (!appends && batch.Records is [{ Kind: ChangeKind.Truncate } truncate])
            await TruncateAsync(truncate, batch, cancellation);
        var changes = batch.Records
            .Where(record => appends ? !record.IsTombstone : record.Kind is ChangeKind.Upsert or ChangeKind.Delete)
            .Select(record => new Change(record, _settings.HasKeyIndex ? null : _settings.Keys.KeyOf(record)))
            .ToLookup(change => (change.Record.Partition, Slot: redis.SlotOf(change.Key)));
        var writes = _settings.IsCluster || batch.IsReplay
            ? changes.Select(run => WriteAsync(batch.IsReplay ? "" : $"{run.Key.Partition}", run.Key.Slot, run, null))
            : batch.Ranges.Select(range => WriteAsync($"{range.Partition}", 0, changes[(range.Partition, 0)], range));
        await Task.WhenAll(writes).WaitAsync(cancellation);
        await AwaitReplicasAsync().WaitAsync(cancellation);
        foreach (var range in _settings.IsCluster ? [] : batch.Ranges)
            _written[range.Partition] = range.To;
    }

    /// <summary>Notices that Redis has lost writes, also while the topics are idle.</summary>
    public async Task<IReadOnlyDictionary<TopicPartition, long>?> FlushAsync(
        bool isFinal, CancellationToken cancellation)
    {
        if (isFinal || _sinceCheck.Elapsed < CheckInterval)
            return null;
        _sinceCheck.Restart();
        var stored = await ReadOffsetsAsync().WaitAsync(cancellation);
        foreach (var (partition, offset) in _written)
        {
            if (stored.GetValueOrDefault(partition, offset) < offset)
                throw Lost($"{partition}");
        }
        return null;
    }

    public Task SetOffsetsAsync(IReadOnlyDictionary<TopicPartition, long?> offsets, CancellationToken cancellation)
    {
        var fields = offsets.Keys.Select(partition => (RedisValue)$"{partition}").ToArray();
        var kept = offsets.Where(pair => pair.Value is not null && !_settings.IsCluster)
            .Select(pair => new HashEntry($"{pair.Key}", WriteScript.Text(pair.Value!.Value))).ToArray();
        return Task.WhenAll(redis.AllOffsetKeys.Select(async key =>
        {
            await redis.Database.HashDeleteAsync(key, fields);
            if (kept.Length > 0)
                await redis.Database.HashSetAsync(key, kept);
        })).WaitAsync(cancellation);
    }

    public ValueTask DisposeAsync() => redis.DisposeAsync();

    private static SinkUnavailableException Lost(string partition) =>
        new($"Redis has lost recent writes of {partition}; the task writes them again");

    private void ReportMissing(string partition, long offset)
    {
        if (_settings.Mode != RedisMode.Invalidate)
            context.Log($"Redis had no offset of {partition.As("partition")}, so it may lack the keys "
                + $"from before offset {offset.As("offset")}. Reset the connector's offsets to write them again");
    }

    private long PositionOf(SinkRecord record) => _settings.IsCluster ? record.Version : record.Offset;

    private async Task<Dictionary<TopicPartition, long>> ReadOffsetsAsync()
    {
        if (_settings.IsCluster || context.Partitions.Count == 0)
            return [];
        var stored = await redis.Database.HashGetAsync(
            redis.OffsetKey(0), context.Partitions.Select(partition => (RedisValue)$"{partition}").ToArray());
        return context.Partitions.Zip(stored).Where(pair => !pair.Second.IsNull)
            .ToDictionary(pair => pair.First, pair => WriteScript.Position(pair.Second.ToString()));
    }

    /// <summary>Writes the changes of one partition and slot, in order.</summary>
    /// <param name="range">The offsets that a single server must have before and after.</param>
    private async Task WriteAsync(string partition, int slot, IEnumerable<Change> changes, SinkRange? range)
    {
        var (rest, lowest) = (new ArraySegment<Change>([.. changes]), range?.From ?? 0);
        do
        {
            var chunk = rest[..Math.Min(rest.Count, WriteScript.MaxKeys)];
            var next = chunk.Count == rest.Count && range is { } whole ? whole.To : PositionOf(chunk[^1].Record) + 1;
            var script = await PrepareAsync(slot, chunk);
            var stored = await script.RunAsync(
                redis.Database, partition, lowest, chunk.Count > 0 ? PositionOf(chunk[0].Record) : next, next);
            if (stored < lowest)
                throw Lost(partition);
            if (script.LackedPosition && lowest > 0)
                ReportMissing(partition, lowest);
            rest = stored is null ? rest[chunk.Count..]
                : rest[rest.TakeWhile(change => PositionOf(change.Record) < stored).Count()..];
            lowest = range is null ? 0 : stored ?? next;
        }
        while (rest.Count > 0 || lowest < range?.To);
    }

    private async Task<WriteScript> PrepareAsync(int slot, ArraySegment<Change> chunk)
    {
        var script = new WriteScript(redis.OffsetKey(slot), _settings);
        if (_settings.Mode == RedisMode.Stream)
        {
            foreach (var change in chunk)
                script.Append(change.Key, change.Record);
            return script;
        }
        if (_settings.HasKeyIndex)
        {
            await new KeyIndex(redis).AddAsync(script, [.. chunk.Select(change => change.Record)]);
            return script;
        }
        var keeps = _settings.Mode != RedisMode.Invalidate;
        var stored = keeps && chunk.Any(change => Documents.IsPartial(change.Record)) ? Complete(chunk) : null;
        for (var i = 0; i < chunk.Count; i++)
        {
            var (record, key) = chunk[i];
            var kept = stored?[i] is { } reading ? await reading : null;
            var isIncomplete = stored?[i] is not null && kept is null;
            var isNewKey = isIncomplete && (record.Operation == "c"
                || record.Headers.Any(header => header.Name == "__debezium.oldkey"));

            // A pipeline copies the table after this refusal, and so gets the row back.
            var canRepair = isIncomplete && context.Config.Given.ContainsKey(PipelineSettings.CaptureProperty);
            if ((isNewKey || canRepair) && _settings.TtlOf(record) < 0)
                Documents.RefuseIfPartial(record);
            if (!keeps || record.Kind == ChangeKind.Delete || isIncomplete)
                script.Delete(key);
            else
                script.Set(key, record, kept);
            if (isIncomplete && !_hasReportedPartial && _settings.TtlOf(record) < 0)
            {
                _hasReportedPartial = true;
                context.Log($"the row of {record.Id.As("record")} is not cached: it lacks an unchanged TOAST value "
                    + $"that Redis does not have. REPLICA IDENTITY FULL on the table prevents this");
            }
        }
        return script;
    }

    /// <summary>Fills in unchanged fields from earlier changes of the chunk, and starts to read the others.</summary>
    private Task<Dictionary<string, Value>?>?[] Complete(ArraySegment<Change> chunk)
    {
        var rows = new BatchRows<RedisKey>();
        var reads = new Task<Dictionary<string, Value>?>?[chunk.Count];
        for (var i = 0; i < chunk.Count; i++)
        {
            var (record, key) = chunk[i];
            record = rows.Add(key, record);
            chunk[i] = new Change(record, key);
            if (Documents.IsPartial(record))
                reads[i] = ReadUnchangedAsync(record, key, rows.MoveOf(key));
        }
        return reads;
    }

    /// <summary>Returns null if Redis lacks one of the values. A row is then not cached rather than wrong.</summary>
    private async Task<Dictionary<string, Value>?> ReadUnchangedAsync(
        SinkRecord record, RedisKey key, RowMove<RedisKey>? move)
    {
        var stored = move?.Origin is { } origin ? await RedisReader.ReadAsync(redis, origin.Id, isRow: true) : null;
        if (move is not { ReplacesRow: true })
            stored ??= await RedisReader.ReadAsync(redis, key, isRow: true);
        return stored is not null && record.Row!.Schema.Fields!.Zip(record.Row.Values)
            .All(field => !field.Second.IsUnchanged || stored.ContainsKey(field.First.Name)) ? stored : null;
    }

    private async Task TruncateAsync(SinkRecord record, SinkBatch batch, CancellationToken cancellation)
    {
        var pattern = _settings.Keys.PatternOf(record.Topic) ?? throw new SinkRecordException(
            "a truncate cannot tell the topic's keys from others: begin redis.keyspace with ${topic}:", null, record);
        var (position, keys) = (PositionOf(record), new List<RedisKey>());
        var matching = RedisReader.KeysAsync(redis, pattern, cancellation);

        // To invalidate is to delete the keys that the application has written.
        if (_settings.Mode != RedisMode.Invalidate)
            matching = new RowKeys(redis, ShapeOf(record), context.Found).AmongAsync(matching, cancellation);
        await foreach (var key in matching)
        {
            keys.Add(key);
            if (keys.Count == WriteScript.MaxKeys)
                await DeleteAsync();
        }
        await DeleteAsync();

        async Task DeleteAsync()
        {
            var lowest = _written.GetValueOrDefault(record.Partition);
            var refusals = await Task.WhenAll(keys.GroupBy(redis.SlotOf).Select(slot =>
            {
                var script = new WriteScript(redis.OffsetKey(slot.Key), _settings);
                foreach (var key in slot)
                    script.Delete(key);
                return script.RunAsync(
                    redis.Database, batch.IsReplay ? "" : $"{record.Partition}", lowest, position, position);
            })).WaitAsync(cancellation);
            if (refusals.Any(stored => stored < lowest))
                throw Lost($"{record.Partition}");
            keys.Clear();
        }
    }

    /// <summary>A truncate has no key, but its envelope's schema may name the columns.</summary>
    private RowShape ShapeOf(SinkRecord truncate)
    {
        if (_truncated is { } table && table.Topic == truncate.Topic)
            return RowShape.Of(_settings.Keys, table);
        var row = !SinkPipeline.OnlyRoutes(context.Config) ? null
            : truncate.ValueSchema?.Fields?.FirstOrDefault(field => field.Name == "after")?.Schema.Fields;
        return new RowShape(_settings.Keys, truncate.Topic, [], [.. row?.Select(field => field.Name) ?? []])
        {
            RepeatsKey = false,
        };
    }

    private async Task AwaitReplicasAsync()
    {
        var wanted = _settings.Config[RedisProperties.WaitReplicas];
        foreach (var server in wanted > 0 ? redis.Primaries : [])
        {
            var replicas =
                (int)await server.ExecuteAsync("WAIT", wanted, _settings.Config[RedisProperties.WaitTimeout]);
            if (replicas < wanted)
                throw new SinkUnavailableException($"only {replicas} of {wanted} replicas acknowledged the write");
        }
    }

    /// <param name="Key">Unset if the <see cref="KeyIndex"/> finds the keys.</param>
    private readonly record struct Change(SinkRecord Record, RedisKey Key);
}
