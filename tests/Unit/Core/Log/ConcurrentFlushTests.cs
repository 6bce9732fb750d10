using Millrace.Core.Log.Segments;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Shared.Simulated;

namespace Millrace.Unit.Core.Log;

/// <summary>What a log's flush waits for, and what a flush of the whole disk does for it.</summary>
public sealed class ConcurrentFlushTests
{
    private readonly LogFixture _fixture = new();

    [Fact]
    public void RecordsAreFlushedDuringACheckpoint()
    {
        _fixture.Fill(3);
        var flushes = new List<int>();
        _fixture.Disk.Before = (call, path) =>
        {
            if (call == DiskCall.Flush && !path.EndsWith(".log", StringComparison.Ordinal))
                flushes.Add(AppendAndFlushElsewhere());
        };
        _fixture.Log.Settings = _fixture.Log.Settings with { SegmentBytes = 1 << 20 };

        _fixture.Checkpoint();

        // Epochs, two indexes and the snapshot; no flush in between has to flush more than the log file.
        Assert.Equal([1, 1, 1, 1], flushes);
        Assert.Equal(_fixture.Log.LogEndOffset, _fixture.Log.FlushedOffset);
    }

    [Fact]
    public void RecordsAreFlushedWhileASegmentIsDeleted()
    {
        var log = _fixture.Log;
        _fixture.Fill(20);
        log.AdvanceLogStartOffset(log.DurableStartOffset = log.Segments[1].BaseOffset);
        var flushes = 0;
        _fixture.Disk.Before = (call, path) =>
        {
            if (call == DiskCall.Delete && path.EndsWith(".deleted", StringComparison.Ordinal))
                flushes += AppendAndFlushElsewhere();
        };

        Assert.False(log.DeleteObsolete(LogFixture.Now));
        Assert.True(log.DeleteObsolete(LogFixture.Now + log.Settings.FileDeleteDelayMs));

        Assert.NotEqual(0, flushes);
        Assert.Equal(log.LogEndOffset, log.FlushedOffset);
    }

    [Fact]
    public void AFlushOfTheDiskCoversOnlyTheRecordsBeforeItsMark()
    {
        var log = _fixture.Log;
        _fixture.Fill(2);
        var (mark, end, bytes) = (log.TryMarkForFlush()!.Value, log.LogEndOffset, log.AppendedBytes);
        _fixture.Fill(1);

        Assert.Equal(ErrorCode.None, log.TryConfirm(mark));

        Assert.Equal((end, bytes, 0), (log.FlushedOffset, log.DurableBytes, _fixture.Disk.Flushes));
        log.Flush();
        log.TryConfirm(mark);
        Assert.Equal((log.LogEndOffset, 0), (log.FlushedOffset, log.PendingBytes));
    }

    [Fact]
    public void AMarkDoesNotCoverRecordsThatReplacedTruncatedOnes()
    {
        _fixture.Fill(3);
        var mark = _fixture.Log.TryMarkForFlush()!.Value;
        _fixture.Log.TruncateTo(new Offset(3), LogFixture.Now);
        _fixture.Fill(2);

        Assert.Null(_fixture.Log.TryConfirm(mark));
        Assert.InRange(_fixture.Log.FlushedOffset.Value, 0, 3);
    }

    [Fact]
    public void ARollAfterACleanStartFlushesNothing()
    {
        _fixture.Fill(1);
        Assert.True(_fixture.Log.Close(clean: true));
        var reopened = new LogFixture(disk: _fixture.Disk);
        var calls = new List<DiskCall>();
        reopened.Disk.Before = (call, _) => calls.Add(call);

        reopened.Log.Roll(LogFixture.Now);

        Assert.Equal(2, reopened.Log.Segments.Count);
        Assert.DoesNotContain(calls, call => call is DiskCall.Flush or DiskCall.FlushDirectory);
    }

    /// <summary>A checkpoint is interrupted by an abort and a roll, which saves the same file.</summary>
    [Fact]
    public void ConcurrentSavesKeepEveryAbortedTransaction()
    {
        var disk = _fixture.Disk;
        var aborted = new AbortedTransactions(disk, "orders-0/0.txnindex");
        var roll = new Thread(aborted.Save) { IsBackground = true };
        aborted.Add(new AbortedTransaction(1, 0, 1, 2));
        disk.Before = (_, _) =>
        {
            disk.Before = null;
            aborted.Add(new AbortedTransaction(1, 2, 3, 4));
            roll.Start();
            SpinWait.SpinUntil(() => (roll.ThreadState & (ThreadState.Stopped | ThreadState.WaitSleepJoin)) != 0);
        };

        aborted.Save();
        roll.Join();

        Assert.Equal(2, new AbortedTransactions(disk, "orders-0/0.txnindex").All(Offset.Zero, new Offset(4))!.Length);
    }

    /// <summary>Returns the number of files that the other thread has flushed.</summary>
    private int AppendAndFlushElsewhere()
    {
        var (before, hook) = (_fixture.Disk.Flushes, _fixture.Disk.Before);
        _fixture.Disk.Before = null;
        _fixture.Fill(1);
        var thread = new Thread(() => _fixture.Log.Flush()) { IsBackground = true };
        thread.Start();
        Assert.True(thread.Join(TimeSpan.FromSeconds(60)), "The flush waits for the log's maintenance.");
        _fixture.Disk.Before = hook;
        return _fixture.Disk.Flushes - before;
    }
}
