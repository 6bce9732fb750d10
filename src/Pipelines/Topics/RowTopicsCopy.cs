using System.Diagnostics;
using System.Runtime.CompilerServices;
using Millrace.Base;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Producing;
using Millrace.Client.Routing;
using Millrace.Connect;
using Millrace.Connect.Cdc;
using Millrace.Connect.Config;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Sources;
using Millrace.Pipelines.Targets;
using Millrace.Pipelines.Topics.Formats;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Json;

namespace Millrace.Pipelines.Topics;

/// <summary>
/// The copy of <see cref="RowTopics"/>: a snapshot event for each row that a topic lacks, and a delete event for each
/// that its table lacks, because many readers skip tombstones. It commits as it goes, and each event is right by
/// itself, so another copy can continue at any point.
/// </summary>
internal sealed class RowTopicsCopy(CopyOrder order, RowTopics topics, TopicsOutput output, RequestRouter router)
    : ITableCopy
{
    /// <summary>Marks an event that is made of its row's last one, and not read from the source.</summary>
    public const string RepairHeader = "__millrace.repair";

    private const string UnknownRowsFinding = "topic_rows_unknown";
    private static readonly TimeSpan CommitInterval = TimeSpan.FromSeconds(1);
    private static readonly KeyValuePair<string, byte[]?> Repair = new(RepairHeader, "true"u8.ToArray());

    private long _committedAt = Stopwatch.GetTimestamp();

    /// <summary>How many rows of the present table have been written or deleted.</summary>
    private long _written;

    /// <summary>The source block of the present table's refills and deletes, which is that of a copied row.</summary>
    private byte[] _source = [];

    public required TargetContext Context { get; init; }

    public required ClearValuesReport Hidden { get; init; }

    /// <inheritdoc cref="TopicsCopy.Switch"/>
    public required Func<CancellationToken, Task> Switch { get; init; }

    public bool RunsBesideWrites => false;

    public bool IsDivisible => true;

    public Task StageAsync(CancellationToken cancellation) => output.GuardAsync(async stop =>
    {
        await output.FlushAsync(stop); // The comparison must see the changes before the view.
        foreach (var described in order.Tables.Where(table => table.Creation?.Table.IsUnlogged != true))
        {
            if (described is not { Table.IsPartial: true, Key.Count: > 0 })
                await CopyAsync(described, stop);
            else if (!order.Of(described.Table.Names.FullName).SendsNoRows)
                await WriteRowsAsync(described.Table, _ => true, stop);
        }
        await output.FlushAsync(stop);
    }, cancellation);

    public Task SwitchAsync(CancellationToken cancellation) => Switch(cancellation);

    public Task FinishAsync(CancellationToken cancellation) => Task.CompletedTask;

    public ValueTask DisposeAsync() => default;

    private async Task CopyAsync(DescribedTable described, CancellationToken cancellation)
    {
        var table = topics.Routed(described.Table.Names);
        var name = table.FullName;
        var ranges = await Backoff.RetryAsync(
            router.Settings, () => router.RangesAsync(table.Topic, cancellation), cancellation) ?? [];
        var clear = Hidden.Begin(described, topics.Routes.Assign(table));
        using var live = new LiveRows(topics.Format, table.Topic, described.Row is null ? null : described.Key)
        {
            Clear = clear,
        };
        var budget = NeedsOnlyRows(described) ? TopicRefill.BudgetOf(described.Table) : long.MaxValue;
        await foreach (var record in ReadAsync(table, ranges, cancellation))
        {
            if (--budget < 0)
                break;
            live.Apply(record);
        }
        if (budget < 0)
        {
            await SendAllAsync(described.Table, cancellation);
            return;
        }
        await Hidden.EndAsync(clear, table, () => order.Progress.Advance(name, 0), cancellation);
        if (order.Of(name).SendsNoRows)
            return;
        var isTrimmed = ranges.Values.Any(range => range.Next > 0)
            && !await topics.IsCompactedAsync(table.Topic, cancellation);
        ReportUnknownRows(table, isTrimmed || live.HasUnreadable);
        _written = 0;
        var source = await order.View.SourceBlockAsync(described.Table, cancellation);
        _source = order.Incomplete.Contains(name) ? source : EventText.WithMarker(source, SourcePosition.Incremental);
        if (!await TryRefillAsync(described, ranges, live, cancellation))
            await CopyFromSourceAsync(described, ranges, live, cancellation);
        if (_written > 0 && !order.Incomplete.Contains(name))
            Context.Repaired(name, _written);
    }

    /// <summary>Whether the topic is read only to spare the source, and neither for deletes nor for clear values.
    /// </summary>
    private bool NeedsOnlyRows(DescribedTable described)
    {
        var table = described.Table.Names;
        var route = topics.Routes.Assign(table);

        // The last copy has searched for clear values, but a rename can bring a column under a rule.
        var isSearched = route.Origins?.All(column => column.Names.Count == 1) == true;
        return TopicRefill.MayReplace(order, table.FullName) && !order.Of(table.FullName).MayHaveLostRows
            && route is { HasAllKeys: true, HasNewKeys: false } && described.Key.Count > 0
            && (isSearched || !(described.HasPseudonyms || Hidden.HasRules(table)));
    }

    private async Task SendAllAsync(ViewTable table, CancellationToken cancellation)
    {
        var name = table.Names.FullName;
        Context.Log($"{name.As("table")} is read from the source, because {TopicRefill.TooLong.As("reason")}");
        _written = 0;
        await WriteRowsAsync(table, _ => true, cancellation);
        Context.Repaired(name, _written);
    }

    /// <summary>Whether all rows have got the table's present columns from the topic's own events.</summary>
    private async Task<bool> TryRefillAsync(
        DescribedTable described, Dictionary<int, OffsetRange> ranges, LiveRows live, CancellationToken cancellation)
    {
        var table = topics.Routed(described.Table.Names);
        var hasAllRecords = ranges.Count > 0 && ranges.Values.All(range => range.Next == 0) && !live.HasUnreadable;
        if (!hasAllRecords || described.HasPseudonyms || !TopicRefill.MayReplace(order, table.FullName)
            || topics.Format is not PlainFormat format || described.Row is not { } schema
            || topics.Routes.Find(table.FullName) is not { IsOutdated: false, Origins: [_, ..] origins })
            return false;
        var rows = new RefilledRows(schema, origins);
        var unfilled = live.Count;
        await foreach (var last in ReadAsync(table, ranges, cancellation))
        {
            if (live.EnvelopeIfLast(last) is not { } envelope)
                continue;
            var row = rows.Of(envelope).ToArray();
            var isCurrent = JsonMembers.Find(envelope, "after"u8).SequenceEqual(row);
            if (row is [] || !(isCurrent || await TryReplaceAsync(last, format.SnapshotOf(last, row, _source))))
                break;
            unfilled--;
        }
        if (unfilled != 0)
            Context.Log($"{table.FullName.As("table")} is read from the source, because its topic lacks a whole row");
        return unfilled == 0;

        ValueTask<bool> TryReplaceAsync(ReadRecord old, byte[] value)
        {
            var headers = old.Headers.Where(it => it.Key == CloudEventsFormat.ContentTypeHeader)
                .Append(Repair).ToList();
            var refilled = new SourceRecord(table.Topic, old.Key!, value, headers) { Partition = old.Partition };
            _written++;
            return topics.TryWriteAsync(new ChangeEntry(table, table.Topic, old), refilled, cancellation);
        }
    }

    private async Task CopyFromSourceAsync(
        DescribedTable described, Dictionary<int, OffsetRange> ranges, LiveRows live, CancellationToken cancellation)
    {
        var table = topics.Routed(described.Table.Names);
        var name = table.FullName;

        // A reader that has removed an old row already would apply its delete to the row that the copy writes.
        if (live.IsAmbiguous && described.Key.Count == 0 && !order.Of(name).KeepsExtraRows)
            await DeleteAsync(table, ranges, record => live.TakeExtra(record, onlyFormerKeys: false), cancellation);

        // A reader that finds rows by columns of its own takes the delete of a former key for that of the present row.
        var hasOtherFields = live.HasFormerKeys;
        var hasOtherTexts = !hasOtherFields && described.Key.Count > 0 && topics.Routes.Assign(table).HasNewKeys;
        var deletesFirst = !order.Of(name).KeepsExtraRows && (hasOtherFields || hasOtherTexts);
        if (deletesFirst && hasOtherTexts)
            await FindExtraAsync(described.Table, live, cancellation);
        if (deletesFirst)
            await DeleteAsync(table, ranges, it => live.TakeExtra(it, onlyFormerKeys: hasOtherFields), cancellation);
        var writesAll = deletesFirst && described.Key.Count > 0;
        await WriteRowsAsync(described.Table, row => live.IsEmpty || live.Lacks(row.Record) || writesAll, cancellation);
        if (!order.Of(name).KeepsExtraRows && live.HasExtra)
            await DeleteAsync(table, ranges, record => live.TakeExtra(record, onlyFormerKeys: false), cancellation);
    }

    /// <summary>Only the table shows which keys have a former text, such as 7 for "7".</summary>
    private async Task FindExtraAsync(ViewTable table, LiveRows live, CancellationToken cancellation)
    {
        await foreach (var rows in order.View.ReadAsync(table, null, cancellation))
        {
            foreach (var row in rows)
                _ = live.Lacks(row.Record);
            order.Progress.Advance(table.Names.FullName, 0);
            await CommitIfDueAsync(cancellation);
        }
    }

    private async Task WriteRowsAsync(ViewTable table, Func<ChangeEntry, bool> isDue, CancellationToken cancellation)
    {
        var isInitial = order.Incomplete.Contains(table.Names.FullName);
        await foreach (var rows in order.View.ReadAsync(table, null, cancellation))
        {
            var route = topics.Routes.Assign(table.Names);
            CopiedJson? direct = null;
            foreach (var row in rows.Where(isDue))
            {
                _written++;
                if (direct?.Encode(route.Topic, row) is { Size: <= LargeEvents.CheckedFrom } encoded)
                {
                    var partition = Murmur2.PartitionOf(encoded.Key, route.Partitions);
                    await output.WriteAsync(encoded with { Partition = partition }, cancellation);
                    continue;
                }

                // The first event also creates its topic, and notes its table in the inventory.
                var marked = isInitial ? row : EventText.WithMarker(row, SourcePosition.Incremental);
                await topics.WriteAsync(marked, cancellation);
                route = topics.Routes.Assign(table.Names);
                direct ??= CopiedJson.Like(row, marked, topics.Format);
            }
            order.Progress.Advance(table.Names.FullName, rows.Count);
            await CommitIfDueAsync(cancellation);
        }
    }

    private async Task DeleteAsync(JournalTable table, Dictionary<int, OffsetRange> ranges,
        Func<ReadRecord, (int Count, OldRow Old)> takeExtra, CancellationToken cancellation)
    {
        await foreach (var last in ReadAsync(table, ranges, cancellation))
        {
            var (count, old) = takeExtra(last);
            for (var i = 0; i < count; i++)
                await WriteDeleteAsync(table.Topic, last, old, cancellation);
            _written += count;
        }
    }

    private async Task WriteDeleteAsync(string topic, ReadRecord last, OldRow old, CancellationToken cancellation)
    {
        var headers = last.Headers.Where(it => it.Key == ChangeReader.VerbatimHeader).Append(Repair).ToList();
        var key = last.Key is { } bytes ? new ArraySegment<byte>(bytes) : default;
        var tombstone = new SourceRecord(topic, key, default, headers) { Partition = last.Partition };
        var delete = tombstone with
        {
            Value = topics.Format.DeleteOf(topic, last, old, _source),
            Headers = [.. headers, .. last.Headers.Where(it => it.Key == CloudEventsFormat.ContentTypeHeader)],
        };

        // Compaction must keep both the insert and the delete of a row without a key, since readers count them.
        if (old == OldRow.Whole && last.Key is not null)
            delete = delete with { Key = topics.NewFillerKey(topic) };
        await output.WriteAsync(delete, cancellation);
        if (old != OldRow.Whole && Context.Capture[CaptureProperties.TombstonesOnDelete])
            await output.WriteAsync(tombstone, cancellation);
    }

    private async IAsyncEnumerable<ReadRecord> ReadAsync(JournalTable table, Dictionary<int, OffsetRange> ranges,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var fetches = new PartitionFetches(router, IsolationLevel.ReadCommitted);
        fetches.Add(table.Topic, ranges);
        while (await fetches.NextAsync(cancellation) is { } fetched)
        {
            foreach (var data in fetched)
            {
                foreach (var record in data.Records)
                    yield return record;
                order.Progress.Advance(table.FullName, 0);
            }
            await CommitIfDueAsync(cancellation);
        }
    }

    private void ReportUnknownRows(JournalTable table, bool hasAny)
    {
        Context.Withdraw(it => it.Name == UnknownRowsFinding && it.Table == table.FullName);
        if (!hasAny)
            return;
        var finding = Finding.Wrong(UnknownRowsFinding, table.FullName,
            $"topic {table.Topic} has lost records or has some of another format, so after the copy of "
            + $"{table.FullName} its readers may have rows twice, or keep deleted ones",
            $"run 'millrace topic delete {table.Topic} --force'. It is then written again, and its readers must "
            + "begin again");
        Context.Found(finding with { IsOnlyOfTopic = true });
    }

    private async ValueTask CommitIfDueAsync(CancellationToken cancellation)
    {
        if (Stopwatch.GetElapsedTime(_committedAt) < CommitInterval)
            return;
        await output.FlushAsync(cancellation);
        _committedAt = Stopwatch.GetTimestamp();
    }
}
