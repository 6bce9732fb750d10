using Millrace.Base;
using Millrace.Client;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>
/// Hands items to a sink's task in batches, and finds the records that the target refuses.
/// 1. The ranges of a partition follow each other without a gap.
/// 2. A range covers a failed record only after <paramref name="reject"/> has returned for it.
/// 3. The records before a failed one are written first.
/// 4. A batch that ends within a source transaction is partial, and holds no end of an earlier one.
/// </summary>
/// <param name="next">The offset at which each partition's next range begins; null in a replay, which has no
/// ranges.</param>
/// <param name="reject">Makes failures durable, or throws to stop the task.</param>
internal sealed class Delivery(ISinkTask task, string connectorClass, Dictionary<TopicPartition, long>? next,
    Func<IReadOnlyList<RecordFailure>, Task> reject)
{
    /// <summary>Runs before each write, and throws if the task may no longer write.</summary>
    public Func<Task>? Confirm { get; init; }

    /// <summary>Runs before each write, and may refuse a record as the target does.</summary>
    public required Func<SinkBatch, Task> Check { get; init; }

    /// <summary>Runs after each write, for <see cref="SinkBatch.Conflicts"/>.</summary>
    public required Func<SinkBatch, CancellationToken, Task> CheckConflicts { get; init; }

    /// <summary>Receives the number of records that each write has delivered.</summary>
    public Action<int>? Written { get; init; }

    /// <summary>Receives the records of each write, for a caller that counts them once they are durable.</summary>
    public PendingRecords? Pending { get; init; }

    /// <summary>Whether failures of converters and transforms are handled together, not one after another.</summary>
    public bool Tolerates { get; init; }

    /// <summary>Whether the last batch was partial, so that its offsets are not durable yet.</summary>
    public bool IsMidTransaction { get; private set; }

    public async Task WriteAsync(ArraySegment<SinkItem> items, CancellationToken cancellation)
    {
        if (Tolerates && items.Select(item => item.Failure).OfType<RecordFailure>().ToList() is [_, ..] failures)
            await reject(failures);
        var start = 0;
        for (var i = 0; i < items.Count; i++)
        {
            var failure = Tolerates ? null : items[i].Failure;
            if (failure is null && items[i].Record is not ({ Kind: ChangeKind.Truncate } or { IsMigration: true }))
                continue;
            await WriteOrSplitAsync(items[start..i], cancellation);
            if (failure is not null)
                await reject([failure]);
            await WriteOrSplitAsync(items[i..(start = i + 1)], cancellation);
        }
        await WriteOrSplitAsync(items[start..], cancellation);
    }

    private async Task WriteOrSplitAsync(ArraySegment<SinkItem> items, CancellationToken cancellation)
    {
        var whole = items.Count;
        while (whole > 0 && items[whole - 1].IsMidTransaction)
            whole--;
        if (whole > 0 && whole < items.Count)
        {
            await WriteOrSplitAsync(items[..whole], cancellation);
            items = items[whole..];
        }
        if (items.Count == 0 || await TryWriteAsync(items, cancellation) is not { } refusal)
            return;
        var places = Enumerable.Range(0, items.Count).Where(i => items[i].Record is not null).ToList();
        var named = (refusal as SinkRecordException)?.Record?.Raw;
        var culprit = places.Count == 1 ? 0 : places.FindIndex(i => ReferenceEquals(items[i].Record!.Raw, named));
        if (culprit >= 0)
        {
            var at = places[culprit];
            await WriteOrSplitAsync(items[..at], cancellation);
            await RefuseAsync(items[at].Record!, refusal);
            items[at] = items[at] with { Record = null };
            items = items[at..];
        }

        // The rest is halved after a known culprit too, so that many refusals do not cost quadratic time.
        var half = culprit < 0 ? places[places.Count / 2] : items.Count / 2;
        await WriteOrSplitAsync(items[..half], cancellation);
        await WriteOrSplitAsync(items[half..], cancellation);
    }

    /// <summary>Returns the target's refusal of one of the records; null if they are written.</summary>
    private async Task<Exception?> TryWriteAsync(ArraySegment<SinkItem> items, CancellationToken cancellation)
    {
        var (records, ends) = (new List<SinkRecord>(items.Count), new Dictionary<TopicPartition, long>());
        var rejected = new HashSet<(TopicPartition, long)>();
        for (var i = 0; i < items.Count; i++)
        {
            if (items[i].Record is { } record)
                records.Add(record);
            if (next is not null && (i + 1 == items.Count || items[i + 1].Partition != items[i].Partition))
                ends[items[i].Partition] = items[i].To;
        }
        SinkRange[] ranges = [.. ends.Select(end => new SinkRange(end.Key, next![end.Key], end.Value))];
        var batch = new SinkBatch(records, ranges, refusal =>
        {
            lock (rejected)
                rejected.Add((refusal.Record!.Partition, refusal.Record.Offset));
            return RefuseAsync(refusal.Record!, refusal);
        })
        {
            IsReplay = next is null,
            IsPartial = items[^1].IsMidTransaction,
        };
        try
        {
            await Check(batch);
            await (Confirm?.Invoke() ?? Task.CompletedTask);
            await task.WriteAsync(batch, cancellation);
        }
        catch (Exception refusal) when (records.Count > 0 && RecordFailure.IsOfRecord(refusal))
        {
            return refusal;
        }
        catch (ConnectorException)
        {
            Pending?.Add(Taken()); // The last flush says which of them the target had taken before it failed.
            throw;
        }
        Pending?.Add(Taken());
        IsMidTransaction = batch.IsPartial;
        await CheckConflicts(batch, cancellation);
        foreach (var range in ranges)
        {
            Invariant.That(next![range.Partition] == range.From);
            next[range.Partition] = range.To;
        }
        Written?.Invoke(records.Count - rejected.Count);
        return null;

        List<SinkRecord> Taken() => rejected.Count == 0 ? records
            : records.FindAll(record => !rejected.Contains((record.Partition, record.Offset)));
    }

    private Task RefuseAsync(SinkRecord record, Exception refusal) =>
        reject([new RecordFailure(record.Partition, record.Raw, RecordFailure.Put, connectorClass, refusal)]);
}
