using Millrace.Base;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Config;
using Millrace.Connect.Transforms;

namespace Millrace.Connect.Cdc.Snapshots;

/// <summary>
/// Works off the queue of incremental snapshots on a task of its own, while the stream continues. It writes nothing to
/// the database: the log's positions are the watermarks. Invariants:
/// 1. A chunk's rows and the position that records them are in one Kafka transaction.
/// 2. A chunk is published only after every transaction that its query saw.
/// 3. Only the snapshot at the head of the queue advances, and only while the queue is not paused.
/// </summary>
internal sealed class ChunkedSnapshot(CaptureContext context, StreamHead head, IChunkSource source)
{
    private static readonly ExponentialBackoff Retries = new(FirstMs: 20, MaxMs: 5000);

    private SweepWindow? _sweep;
    private int _retries;

    private bool HasWork => head.Queue is { IsPaused: false, Tables.Count: > 0 };

    /// <summary>Notes a change that the stream is publishing in its turn.</summary>
    public void Changed(TableSchema table, RowChange change)
    {
        source.Changed(table, change);
        _sweep?.Changed(table, change);
    }

    public async Task RunAsync(CancellationToken cancellation)
    {
        while (true)
        {
            var read = await OpenAsync(cancellation);
            try
            {
                await (read.IsRead ? SweepAsync(read, cancellation) : ChunkAsync(read, cancellation));
            }
            catch (UnreadableTableException e)
            {
                await FailAsync(read, e, cancellation);
            }
        }
    }

    /// <summary>Waits for a table to read, and starts to watch the stream for it.</summary>
    private async Task<TableSnapshot> OpenAsync(CancellationToken cancellation)
    {
        await head.EnterAsync(cancellation);
        _sweep = null;
        if (!HasWork)
        {
            source.Close();
            head.Leave();
            await source.IdleAsync();
            await head.EnterWhenAsync(() => HasWork, cancellation);
        }

        var read = head.Queue.Tables[0];
        source.Open(read);
        if (read.IsRead)
            _sweep = new SweepWindow(new RecordPipeline(context.Config, _ => { }));
        head.Leave();
        return read;
    }

    private async Task ChunkAsync(TableSnapshot read, CancellationToken cancellation)
    {
        var chunk = await source.ReadAsync(read, cancellation);
        await head.EnterAsync(cancellation);
        if (!IsFirst(read) || !chunk.TryHold())
        {
            await LeaveAndPauseAsync(read, cancellation);
            return;
        }

        head.Leave();
        await head.EnterWhenAsync(() => head.Offset.Log.Covers(chunk.High) || !IsFirst(read), cancellation);
        if (!IsFirst(read) || !await TryPublishAsync(chunk, cancellation))
        {
            await LeaveAndPauseAsync(read, cancellation);
            return;
        }

        Invariant.That(IsFirst(read));
        _retries = 0;
        var needsSweep = chunk.IsLast && context.PublishesDeletes && context.Faults.NeedsSweep(head.Queue, read);
        head.Queue = head.Queue.WithFirst(chunk.Progress with { IsRead = needsSweep });
        if (chunk.Count > 0)
            await context.Notices.InProgressAsync(head.Queue, cancellation);
        if (chunk.IsLast && !needsSweep)
            head.Queue = context.Faults.Finish(head.Queue, hasExtraKeys: context.PublishesDeletes, obstacle: null);
        await EndTurnAsync(chunk.IsLast && !needsSweep ? "SUCCEEDED" : null, cancellation);
    }

    private async Task<bool> TryPublishAsync(Chunk chunk, CancellationToken cancellation)
    {
        Invariant.That(head.Offset.Log.Covers(chunk.High));
        var position = new SourcePosition
        {
            CommitMicros = CaptureContext.NowMicros,
            Snapshot = SourcePosition.Incremental,
        };
        try
        {
            return await chunk.TryPublishAsync(position, cancellation);
        }
        catch (UnreadableTableException)
        {
            head.Leave(); // A table without chunks is read in the turn, and each row so far is complete by itself.
            throw;
        }
    }

    /// <summary>Writes tombstones for the keys of the topic that the table no longer has.</summary>
    private async Task SweepAsync(TableSnapshot read, CancellationToken cancellation)
    {
        var found = new SweptKeys();
        await new KeySweep(context.Topics).RunAsync(read, await source.NeighboursAsync(read, cancellation), found,
            present => source.ScanKeysAsync(read, present, cancellation), cancellation);
        await head.EnterAsync(cancellation);
        if (!IsFirst(read) || !source.AreScansCurrent())
        {
            await LeaveAndPauseAsync(read, cancellation);
            return;
        }

        _retries = 0;
        var deletes = context.Faults.Deletes(head.Queue, read);
        var tombstones = _sweep!.Tombstones(found);
        foreach (var tombstone in deletes ? tombstones : [])
            await context.Notices.DeleteAsync(tombstone, cancellation);
        if (found.Obstacle is { } obstacle)
            context.Notices.DeletesMissed(read.Table, obstacle);
        head.Queue = context.Faults.Finish(
            head.Queue, hasExtraKeys: found.Obstacle is not null || (!deletes && tombstones.Any()), found.Obstacle);
        await EndTurnAsync("SUCCEEDED", cancellation);
    }

    /// <summary>Ends a turn whose query was of no use. The same query is repeated only after a pause.</summary>
    private async Task LeaveAndPauseAsync(TableSnapshot read, CancellationToken cancellation)
    {
        var isRepeated = IsFirst(read);
        head.Leave();
        if (isRepeated)
            await Task.Delay(Retries.Delay(_retries++), cancellation);
    }

    private bool IsFirst(TableSnapshot read) => HasWork && ReferenceEquals(head.Queue.Tables[0], read);

    private async Task FailAsync(TableSnapshot read, UnreadableTableException thrown, CancellationToken cancellation)
    {
        if (await source.DiagnoseAsync(read, thrown, cancellation) is not { } error)
            return;

        // The gap is still open; the next start reports the fix.
        if (read.IsRequired && !error.IsMissing)
            throw new IOException($"cannot read {read.Table}, whose topic lacks rows: {error.Message}", error);
        await head.EnterAsync(cancellation);
        if (!IsFirst(read))
        {
            head.Leave();
            return;
        }

        var isDropped = head.Dropped.Remove(read.Table) && error.IsMissing;
        if (!isDropped)
            context.Notices.Failed(read, error);
        if (error.IsMissing)
            head.Queue = head.Queue.WithoutFaultsOf(read.Table.Equals);
        await EndTurnAsync(error.Status, cancellation);
    }

    /// <param name="status">The outcome, if the snapshot at the head of the queue has ended.</param>
    /// <param name="cancellation">Cancels the wait for queue space.</param>
    private async Task EndTurnAsync(string? status, CancellationToken cancellation)
    {
        if (status is not null)
        {
            await context.Notices.TableCompletedAsync(head.Queue, status, cancellation);
            if (head.Queue.Tables[0].Filter is null && MigrationProperties.AreProvided(context.Config.All))
                head.Queue = head.Queue with { FinishedReads = head.Queue.FinishedReads + 1 };
            head.Queue = head.Queue.WithoutFirst();
        }

        await head.CompleteAsync(cancellation);
        head.Leave();
    }
}
