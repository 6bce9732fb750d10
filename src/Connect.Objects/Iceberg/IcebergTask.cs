using System.Diagnostics;
using Millrace.Client;
using Millrace.Connect.Sinks;
using Millrace.Protocol;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>
/// Routes records to their tables, and commits all of them at an interval. Reading resumes at the consumer group's
/// offsets, which advance only after every table's commit; each table skips the records that it already has.
/// </summary>
internal sealed class IcebergTask(SinkContext context) : ISinkTask
{
    private readonly RestCatalog _catalog = new(context.Config);
    private readonly TableSettings _settings = new(context.Config);
    private readonly Dictionary<string, TableWriter> _writers = [];
    private readonly Dictionary<TopicPartition, long> _written = [];
    private Dictionary<TopicPartition, long> _durable = [];
    private long _committedAt = Stopwatch.GetTimestamp();
    private long _bytes;
    private bool _hasNotedTombstone;

    /// <summary>Of several tables, one that does not depend on the topic is the one that topics share.</summary>
    public SinkTargetName? TargetOf(string topic, Struct? source)
    {
        const string Topic = "${topic}";
        var formats = context.Config.List(TableSettings.Tables);
        if (_settings.IsRouted || formats.Count == 0)
            return null;
        var names = formats.FirstOrDefault(format => !format.Contains(Topic, StringComparison.Ordinal)) is { } shared
            ? new SinkTargetName(shared, shared)
            : new(_settings.OfTopic(topic)[0], formats[0].Replace(Topic, topic, StringComparison.Ordinal));
        return names with { AppliesTruncates = _settings.Upserts };
    }

    public async Task WriteAsync(SinkBatch batch, CancellationToken cancellation)
    {
        foreach (var delete in batch.Records.Where(record => _settings.Upserts && record.IsOfDeletedRow))
        {
            if (!_settings.IsRouted && _settings.OfTopic(delete.Topic).SelectMany(_settings.IdColumns).ToList()
                is [_, ..] ids)
                Fillers.RefuseAsKey(delete, ids);
        }
        foreach (var record in batch.Records)
        {
            try
            {
                foreach (var name in TablesOf(record))
                    await (await WriterOfAsync(name, cancellation)).AddAsync(record, batch.IsReplay, cancellation);
            }
            catch (Exception e) when (e is FormatException or OverflowException)
            {
                await batch.RejectAsync(record, (e as FieldException)?.Field, e.Message);
            }
            _bytes += (record.Raw.Value?.Length ?? 0) + (record.Raw.Key?.Length ?? 0) + 64;
            _written[record.Partition] = record.Offset + 1;
        }
        foreach (var range in batch.Ranges)
            _written[range.Partition] = range.To;
    }

    public async Task<IReadOnlyDictionary<TopicPartition, long>?> FlushAsync(
        bool isFinal, CancellationToken cancellation)
    {
        if (!isFinal && _bytes < context.Config.Int("max.buffer.bytes") && Stopwatch.GetElapsedTime(_committedAt)
            < TimeSpan.FromMilliseconds(context.Config.Int("iceberg.control.commit.interval-ms")))
            return _durable;
        foreach (var writer in _writers.Values)
            await writer.CommitAsync(_settings.Maintains && !isFinal, cancellation);
        (_committedAt, _bytes) = (Stopwatch.GetTimestamp(), 0);
        return _durable = new(_written);
    }

    /// <summary>Removes the tables' offsets of the partitions, so that the consumer group's alone decide.</summary>
    public async Task SetOffsetsAsync(
        IReadOnlyDictionary<TopicPartition, long?> offsets, CancellationToken cancellation)
    {
        var names = _settings.Fixed.Union(offsets.Keys.SelectMany(id => _settings.OfTopic(id.Topic)));
        if (!_settings.NamesAllTables)
            names = names.Union(await _catalog.ListAsync(cancellation));
        foreach (var name in names.Where(TableSettings.IsName).ToList())
        {
            var keys = offsets.Keys.Select(id => TableOffsets.KeyOf(context.Name, id))
                .Concat(offsets.Keys.Select(id => TableOffsets.OriginKeyOf(context.Name, id)));
            await _catalog.RemovePropertiesAsync(name, keys, cancellation);
        }
    }

    public ValueTask DisposeAsync()
    {
        _catalog.Dispose();
        return ValueTask.CompletedTask;
    }

    private string[] TablesOf(SinkRecord record)
    {
        if (_settings.Upserts && record.Kind == ChangeKind.Skip)
            return [];
        if ((_settings.Upserts || !record.IsTombstone) && _settings.TablesOf(record) is { } names)
            return names;
        if (!record.IsTombstone)
            throw new FieldException(context.Config.String("iceberg.tables.route-field"),
                "the route field has no value");
        if (!_hasNotedTombstone)
            context.Log($"tombstones such as {record.Id.As("record")} are left out: they have no row to append, "
                + $"and no route field unless it is in the key");
        _hasNotedTombstone = true;
        return [];
    }

    private async ValueTask<TableWriter> WriterOfAsync(string name, CancellationToken cancellation) =>
        _writers.TryGetValue(name, out var writer) ? writer : _writers[name] = new TableWriter(name,
            await _catalog.LoadAsync(name, _settings.Branch(name), cancellation), _catalog, _settings, context.Origins,
            context.Log);
}
