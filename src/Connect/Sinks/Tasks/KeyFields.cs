using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>
/// Reports a topic whose key gets other fields, as after a change of the table's primary key. The target then has rows
/// under keys that no later record names. Owned by one task.
/// </summary>
internal sealed class KeyFields(ISink sink, SinkContext context, RequestRouter router)
{
    /// <summary>Enough offsets to find a record among transaction markers.</summary>
    private const int LookBack = 16;
    private readonly Dictionary<TopicPartition, Schema?> _last = [];
    private readonly HashSet<string> _reported = [];

    public async Task CheckAsync(SinkBatch batch, CancellationToken cancellation)
    {
        // The key may have changed while the task was down, so each partition begins with its last written records.
        var unknown = batch.Ranges.Where(range => range.From > 0 && !_last.ContainsKey(range.Partition)).ToList();
        if (unknown.Count > 0)
        {
            var pipeline = new SinkPipeline(context.Config, _ => { }, sink);
            await foreach (var (id, raw) in router.ScanAsync(
                unknown.Select(range => (range.Partition, Math.Max(0, range.From - LookBack), range.From)),
                cancellation))
                _last[id] = pipeline.Convert(id, raw).Record?.Key.Struct?.Schema ?? _last.GetValueOrDefault(id);
        }
        foreach (var range in batch.Ranges)
            _last.TryAdd(range.Partition, null);
        SinkRecord? previous = null;
        foreach (var record in batch.Records)
        {
            if (record.Kind == ChangeKind.Skip || record.Key.Struct?.Schema is not { } key
                || (previous?.Partition == record.Partition && ReferenceEquals(previous.Key.Struct!.Schema, key)))
                continue;
            previous = record;
            if (_last.GetValueOrDefault(record.Partition) is { } before && !ReferenceEquals(before, key))
                Compare(record, NamesOf(before), NamesOf(key));
            _last[record.Partition] = key;
        }
    }

    private static string NamesOf(Schema key) => string.Join(", ", key.Fields!.Select(field => field.Name));

    private void Compare(SinkRecord record, string before, string now)
    {
        if (before != now && _reported.Add(record.Partition.Topic))
            context.Found?.Invoke(new Finding("key_changed",
                $"the key of topic {record.Partition.Topic} changes from ({before}) to ({now}) at offset "
                + $"{record.Offset} of partition {record.Partition.Partition}, so later records may not find the rows "
                + "that were written before",
                "change the target's primary key likewise. If it has none, empty it and take an incremental snapshot")
            { Severity = Severity.Hint });
    }
}
