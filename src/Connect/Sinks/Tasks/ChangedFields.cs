using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>
/// Reports a topic whose key gets other fields, or whose rows get a new one or another type. The source sends no events
/// for the rows that exist, so the target keeps them as they were. Owned by one task.
/// </summary>
/// <param name="router">Reads the records before the first batch; null if they are in no topic.</param>
internal sealed class ChangedFields(ISink sink, SinkContext context, RequestRouter? router)
{
    /// <summary>Enough offsets to find a record among transaction markers.</summary>
    private const int LookBack = 16;
    private const int MaxReported = 10_000;
    private readonly Dictionary<TopicPartition, Shape> _last = [];
    private readonly HashSet<(string Topic, string? Change)> _reported = [];

    public async Task CheckAsync(SinkBatch batch, CancellationToken cancellation)
    {
        // The fields may have changed while the task was down, so each partition begins with its last written records.
        var unknown = batch.Ranges.Where(range => range.From > 0 && !_last.ContainsKey(range.Partition)).ToList();
        if (unknown.Count > 0 && router is not null)
        {
            var pipeline = new SinkPipeline(context.Config, _ => { }, sink);
            await foreach (var (id, raw) in router.ScanAsync(
                unknown.Select(range => (range.Partition, Math.Max(0, range.From - LookBack), range.From)),
                cancellation))
            {
                if (pipeline.Convert(id, raw).Record is { } record)
                    ShapeOf(id).Take(record);
            }
        }
        foreach (var range in batch.Ranges)
            ShapeOf(range.Partition);
        var (partition, shape) = (default(TopicPartition), default(Shape));
        foreach (var record in batch.Records)
        {
            if (shape is null || partition != record.Partition)
                (partition, shape) = (record.Partition, ShapeOf(record.Partition));
            var (key, row) = (shape.Key, shape.Row);
            shape.Take(record);
            if (key is not null && !ReferenceEquals(key, shape.Key))
                CompareKeys(record, NamesOf(key), NamesOf(shape.Key!));
            if (row is not null && !ReferenceEquals(row, shape.Row))
                CompareRows(record, row, shape.Row!);
        }
    }

    private static string NamesOf(Schema key) => string.Join(", ", key.Fields!.Select(field => field.Name));

    private Shape ShapeOf(TopicPartition partition) =>
        _last.TryGetValue(partition, out var shape) ? shape : _last[partition] = new Shape();

    private void CompareKeys(SinkRecord record, string before, string now)
    {
        if (before != now && _reported.Add((record.Partition.Topic, null)))
            Report(record, isWrong: true, new Finding("key_changed",
                $"the key of topic {record.Partition.Topic} changes from ({before}) to ({now}) at offset "
                + $"{record.Offset} of partition {record.Partition.Partition}, so later records may not find the rows "
                + "that were written before",
                "change the target's primary key likewise. If it has none, empty it and take an incremental snapshot"));
    }

    /// <summary>A type that does not hold all values of the former one means that the source has rewritten them.
    /// </summary>
    private void CompareRows(SinkRecord record, Schema before, Schema now)
    {
        foreach (var field in now.Fields!)
        {
            var former = before.IndexOf(field.Name) is var at and >= 0 ? before.Fields![at].Schema.Logical : null;
            var type = field.Schema.Logical;
            if (former is not null && (former == type || former.IsInferred || type.IsInferred || type.Covers(former)))
                continue;
            var change = former is null ? "is new" : $"changes from {former} to {type}";

            // Old rows are right without an optional field, and a new column gives them its default.
            var hasOldValues = !field.Schema.Optional || field.Schema.Default is not (null or "null");
            var isWrong = record.Operation is not null
                && (former is not null || (hasOldValues && !sink.KeepsAbsentFields));
            if (_reported.Count < MaxReported && _reported.Add((record.Partition.Topic, $"{field.Name} {change}")))
                Report(record, isWrong, new Finding(former is null ? "column_added" : "column_changed",
                    $"column {field.Name} {change} in topic {record.Partition.Topic}, so its value in older rows may "
                    + "differ from the source's", "take an incremental snapshot of the source table"));
        }
    }

    private void Report(SinkRecord record, bool isWrong, Finding finding) => context.Found?.Invoke(finding with
    {
        Severity = Severity.Hint,
        IsWrong = isWrong && !ShapeOf(record.Partition).IsRefilled,
        Table = record.Partition.Topic,
    });

    /// <summary>The last schemas in a partition. Rows without a declared schema may each have other fields.</summary>
    private sealed class Shape
    {
        public Schema? Key { get; private set; }

        public Schema? Row { get; private set; }

        /// <summary>Whether all rows follow the last migration again.</summary>
        public bool IsRefilled { get; private set; }

        public void Take(SinkRecord record)
        {
            if (record.IsMigration)
                IsRefilled = Migration.Parse(record.Raw.Header(Migration.Header)).IsBackfilled;
            if (record.Kind == ChangeKind.Skip)
                return;
            Key = record.Key.Struct?.Schema ?? Key;
            if ((record.Row ?? record.Before)?.Schema is { IsInferred: false } row)
                Row = row;
        }
    }
}
