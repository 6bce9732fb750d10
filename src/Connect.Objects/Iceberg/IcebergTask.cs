using System.Diagnostics;
using Millrace.Base;
using Millrace.Client;
using Millrace.Connect.Config;
using Millrace.Connect.Io;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Sinks;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>
/// Routes records to their tables, and commits all of them at an interval. Reading resumes at the consumer group's
/// offsets, which advance only after every table's commit; each table skips the records that it already has.
/// </summary>
internal sealed class IcebergTask(SinkContext context) : ITableSinkTask
{
    private static readonly string[] AddressProperties =
    [
        "iceberg.catalog.uri", "iceberg.catalog.warehouse", "iceberg.catalog.prefix",
        TableSettings.Tables + ".default-commit-branch",
    ];

    private readonly RestCatalog _catalog = new(context.Config);
    private readonly TableSettings _settings = new(context.Config);
    private readonly DigestStore _digests = RowIndex.NewStoreForWriter();
    private readonly Dictionary<string, TableWriter> _writers = [];

    /// <summary>The dynamic tables that were missing since the last commit.</summary>
    private readonly HashSet<string> _missing = [];
    private readonly Dictionary<TopicPartition, long> _written = [];
    private Dictionary<TopicPartition, long> _durable = [];
    private long _committedAt = Stopwatch.GetTimestamp();
    private long _bytes;
    private bool _hasNotedTombstone;
    private bool _hasNotedUnrouted;

    public ISinkTables? Tables =>
        context.Config[IcebergProperties.Tables].Count == 1 ? new IcebergTables(_catalog, _settings, context) : null;

    public async Task<string?> TableIdAsync(string topic, CancellationToken cancellation) =>
        _settings.OfTopic(topic) is [var name, ..]
            ? (await _catalog.LoadAsync(name, _settings.Branch(name), cancellation))?.Uuid : null;

    /// <summary>Of several tables, one that does not depend on the topic is the one that topics share.</summary>
    public SinkTargetName TargetOf(string topic, Struct? source)
    {
        var formats = context.Config[IcebergProperties.Tables];
        var address = string.Join(' ', AddressProperties.Select(context.Config.All.GetValueOrDefault));
        if (_settings.IsRouted || formats.Count == 0)
        {
            var routed = $"the tables that field {_settings.RouteField} chooses";
            return new(routed, routed) { Address = $"{address} {string.Join(',', formats)}", IsRouted = true };
        }
        var names = formats.FirstOrDefault(format => !NameTemplate.HasTopic(format)) is { } shared
            ? new SinkTargetName(shared, shared)
            : new(_settings.OfTopic(topic)[0], NameTemplate.WithTopic(formats[0], topic));
        return names with { Address = address, AppliesTruncates = _settings.Upserts };
    }

    public async Task WriteAsync(SinkBatch batch, CancellationToken cancellation)
    {
        foreach (var delete in batch.Records.Where(record => _settings.Upserts && record.IsOfDeletedRow))
        {
            var fields = _settings.OfTopic(delete.Topic).SelectMany(_settings.IdColumns).ToList();
            if (_settings.IsRouted)
                fields.Add(_settings.RouteField);
            if (fields.Count > 0)
                Fillers.RefuseAsKey(delete, fields);
        }
        foreach (var record in batch.Records)
        {
            try
            {
                foreach (var name in TablesOf(record))
                {
                    if (await WriterOfAsync(name, cancellation) is { } writer)
                        await writer.AddAsync(record, isNumbered: !batch.IsReplay, cancellation);
                    else
                        LeaveOut(record, "the route field names a table that does not exist");
                }
            }
            catch (Exception e) when (e is FormatException or OverflowException)
            {
                await batch.RejectAsync(record, (e as FieldException)?.Field, e.Message);
            }
            _bytes += record.Raw.Length + 64;
            _written[record.Partition] = record.Offset + 1;
        }
        foreach (var range in batch.Ranges)
            _written[range.Partition] = range.To;
    }

    public async Task<IReadOnlyDictionary<TopicPartition, long>?> FlushAsync(
        bool isFinal, CancellationToken cancellation)
    {
        if (!isFinal && _bytes < context.Config[IcebergProperties.MaxBufferBytes]
            && Stopwatch.GetElapsedTime(_committedAt)
            < TimeSpan.FromMilliseconds(context.Config[IcebergProperties.CommitIntervalMs]))
            return _durable;
        foreach (var writer in _writers.Values)
            await writer.CommitAsync(_settings.Maintains && !isFinal, cancellation);
        _missing.Clear();
        _hasNotedUnrouted = false;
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
        _digests.Dispose();
        return ValueTask.CompletedTask;
    }

    private string[] TablesOf(SinkRecord record)
    {
        if (_settings.Upserts && record.Kind == ChangeKind.Skip)
            return [];
        if ((_settings.Upserts || !record.IsTombstone) && _settings.TablesOf(record) is { } names)
            return names;
        if (!record.IsTombstone)
        {
            // A skipped change would leave its row as it was.
            if (_settings.Upserts)
                throw new FieldException(_settings.RouteField, "the route field has no value. A delete has it only if "
                    + "it is in the key, or the source table has REPLICA IDENTITY FULL");
            LeaveOut(record, "the route field has no value");
            return [];
        }
        if (!_hasNotedTombstone)
            context.Log($"tombstones such as {record.Id.As("record")} are left out: they have no row to append, "
                + $"and no route field unless it is in the key");
        _hasNotedTombstone = true;
        return [];
    }

    /// <summary>Iceberg's connector skips a record without a table. A topic for dead letters gets it here.</summary>
    private void LeaveOut(SinkRecord record, string reason)
    {
        var config = context.Config;
        if (config[SinkProperties.Tolerance] == "all" && config[SinkProperties.DeadLetters] != "")
            throw new FieldException(_settings.RouteField, reason);
        if (!_hasNotedUnrouted)
            context.Log($"records such as {record.Id.As("record")} are left out: {reason.As("reason")}. To keep them, "
                + $"set errors.tolerance=all and errors.deadletterqueue.topic.name");
        _hasNotedUnrouted = true;
    }

    /// <summary>Returns null for a dynamic table that neither exists nor may be created.</summary>
    private async ValueTask<TableWriter?> WriterOfAsync(string name, CancellationToken cancellation)
    {
        if (_writers.TryGetValue(name, out var writer) || _missing.Contains(name))
            return writer;
        var table = await _catalog.LoadAsync(name, _settings.Branch(name), cancellation);
        if (table is not null || _settings.Creates || !_settings.IsDynamic)
            return _writers[name] = new TableWriter(name, table, _catalog, _settings, context) { Digests = _digests };
        _missing.Add(name);
        return null;
    }
}
