using System.Diagnostics;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Topics;

/// <summary>
/// Writes a snapshot event for each row that its topic lacks, and a tombstone for each key that its table lacks. It
/// commits as it goes, because a Kafka transaction has a time limit. After a crash, those rows are found equal.
/// </summary>
internal sealed class TopicsCopy(CopyOrder order, TopicsOutput output, TopicAccess access, RequestRouter router)
    : ITableCopy
{
    private static readonly TimeSpan CommitInterval = TimeSpan.FromSeconds(1);

    /// <summary>Whether this is what a plain connector calls its initial snapshot.</summary>
    private readonly bool _isInitial = order.ContinuesFirstCopy || order.Incomplete.IsSupersetOf(
        order.Tables.Select(described => described.Table.Names.FullName).Concat(order.Current));

    /// <summary>The last row of an initial snapshot so far. Its marker depends on the row that follows it.</summary>
    private ChangeEntry? _held;
    private string? _lastTopic;
    private long _committedAt = Stopwatch.GetTimestamp();

    public required TargetContext Context { get; init; }

    /// <summary>Notes that the topics are complete. The rows are in place already.</summary>
    public required Func<CancellationToken, Task> Switch { get; init; }

    /// <summary>Receives the <see cref="WholeTopic.Start"/> of each topic that is compared with all rows.</summary>
    public required Dictionary<string, long> Starts { get; init; }

    /// <inheritdoc cref="TopicRefill.IsTooLong"/>
    public required Func<JournalTable, bool> IsTooLong { get; init; }

    public required Func<CancellationToken, Task<bool>>? FillStep { get; init; }

    public bool RunsBesideWrites => false;

    public bool IsDivisible => true;

    private ClearValuesReport Hidden => field ??= new ClearValuesReport(Context, access);

    public Task StageAsync(CancellationToken cancellation) => output.GuardAsync(async stop =>
    {
        await output.FlushAsync(stop); // The comparison must see the changes before the view.
        foreach (var described in order.Tables.Where(table => table.Creation?.Table.IsUnlogged != true))
            await (described is { Table.IsPartial: true, Key.Count: > 0 }
                ? WriteRowsAsync(described.Table, _ => true, stop) : CopyAsync(described, stop));
        await ReleaseAsync(next: null, stop);
        await output.FlushAsync(stop);
    }, cancellation);

    public Task SwitchAsync(CancellationToken cancellation) => Switch(cancellation);

    public Task FinishAsync(CancellationToken cancellation) => Task.CompletedTask;

    public ValueTask DisposeAsync() => default;

    private async Task CopyAsync(DescribedTable described, CancellationToken cancellation)
    {
        var hasKey = described is { Key.Count: > 0 } or { Row: null };
        var table = described.Table;
        var name = table.Names.FullName;
        var ranges = await router.RangesAsync(table.Names.Topic, cancellation) ?? [];
        if (IsTooLong(table.Names) && ranges.GetValueOrDefault(0).End is { } end)
        {
            Starts[table.Names.Topic] = end;
            Context.Repaired(name, await WriteRowsAsync(table, _ => true, cancellation));
            return;
        }
        var records = ranges.Values.Sum(range => range.End - range.Next) ?? 0;
        using var published = new PublishedRows(access, table.Names, ranges.Count)
        {
            KeepsExtraRows = order.Of(name).KeepsExtraRows,
            Clear = await Hidden.BeginAsync(table.Names, cancellation),
        };
        if (records > 0)
            await published.ReadAsync(() => order.Progress.Advance(name, 0), cancellation);
        if (published.Clear is { } clear)
            await Hidden.EndAsync(clear, table.Names, () => order.Progress.Advance(name, 0), cancellation);
        if (!hasKey && await HasAllAsync(published, table, cancellation))
        {
            Starts[table.Names.Topic] = published.AfterTruncate;
            return;
        }
        if (!published.KeepsExtraRows && (!hasKey || published.KeylessSum is not null))
            await TruncateAsync(published, table.Names, cancellation);
        Starts[table.Names.Topic] = published.Start;
        var written = await WriteRowsAsync(table, row => published.Lacks(row.Record), cancellation);
        written += await DeleteExtraAsync(published, table.Names, cancellation);
        if (written > 0 && !order.Incomplete.Contains(name))
            Context.Repaired(name, written);
    }

    /// <summary>Returns the number of events.</summary>
    private async Task<long> WriteRowsAsync(
        ViewTable table, Func<ChangeEntry, bool> isDue, CancellationToken cancellation)
    {
        var written = 0L;
        await foreach (var rows in order.View.ReadAsync(table, null, cancellation))
        {
            foreach (var row in rows.Where(isDue))
            {
                await WriteAsync(row, cancellation);
                written++;
            }
            order.Progress.Advance(table.Names.FullName, rows.Count);
            await CommitIfDueAsync(cancellation);
        }
        return written;
    }

    /// <summary>Returns the number of tombstones.</summary>
    private async Task<long> DeleteExtraAsync(
        PublishedRows published, JournalTable table, CancellationToken cancellation)
    {
        var written = 0L;
        output.Activity = $"topic {table.Topic} is searched for the keys of deleted rows";
        if (published.IsLarge)
            await output.FlushAsync(cancellation);
        foreach (var events in published.ExtraKeys())
        {
            foreach (var tombstone in await published.TombstonesAsync(events, cancellation))
            {
                await output.Writer.WriteAsync(tombstone, cancellation);
                written++;
            }
            await CommitIfDueAsync(cancellation);
        }
        output.Activity = null;
        order.Progress.Advance(table.FullName, 0);
        return written;
    }

    private async Task<bool> HasAllAsync(PublishedRows published, ViewTable table, CancellationToken cancellation)
    {
        if (published is not { HasKeys: false, KeylessSum: { } rest })
            return false;
        await foreach (var rows in order.View.ReadAsync(table, null, cancellation))
        {
            rest -= published.SumOf(rows);
            order.Progress.Advance(table.Names.FullName, 0);
        }
        return rest == 0;
    }

    /// <summary>No tombstone removes a row without a key, so the topic's readers begin again.</summary>
    private async Task TruncateAsync(PublishedRows published, JournalTable table, CancellationToken cancellation)
    {
        if (published.LastEvent is not { } last || EventText.TruncateBeside(new RecordBytes(last)) is not { } value)
            return;
        var record = new ReadRecord(0, 0, DateTimeOffset.UtcNow, null, null, []) { ValueBytes = value };
        await output.WriteAsync(new ChangeEntry(table, table.Topic, record), cancellation);
        await output.FlushAsync(cancellation);
        published.Outdate();
    }

    private async ValueTask WriteAsync(ChangeEntry row, CancellationToken cancellation)
    {
        if (_isInitial)
            await ReleaseAsync(next: row, cancellation);
        else
            await output.WriteAsync(EventText.WithMarker(row, SourcePosition.Incremental), cancellation);
    }

    private ValueTask ReleaseAsync(ChangeEntry? next, CancellationToken cancellation)
    {
        var row = _held;
        _held = next;
        if (row is null)
            return default;
        var marker = next is null && !order.HasLaterBatch ? "last"
            : _lastTopic is null && !order.ContinuesFirstCopy ? "first"
            : next?.Topic != row.Topic ? "last_in_data_collection"
            : _lastTopic != row.Topic ? "first_in_data_collection"
            : null;
        _lastTopic = row.Topic;
        return output.WriteAsync(marker is null ? row : EventText.WithMarker(row, marker), cancellation);
    }

    private async ValueTask CommitIfDueAsync(CancellationToken cancellation)
    {
        if (Stopwatch.GetElapsedTime(_committedAt) < CommitInterval)
            return;
        await output.FlushAsync(cancellation);
        _committedAt = Stopwatch.GetTimestamp();
    }
}
