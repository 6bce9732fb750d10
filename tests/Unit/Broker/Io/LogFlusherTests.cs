using Millrace.Broker.Io.Disk;
using Millrace.Broker.Partitions;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Wire;
using Millrace.Shared.Simulated;
using Millrace.Unit.Core.Log;

namespace Millrace.Unit.Broker.Io;

public sealed class LogFlusherTests
{
    private readonly List<string> _told = [];

    /// <summary>One that is written to during each of its flushes would keep the only thread for itself.</summary>
    [Fact]
    public async Task PartitionsTakeTurns()
    {
        const int Most = 100;
        using var flusher = new LogFlusher(1, _told.Add);
        var other = new PartitionOnDisk("other", flusher);
        var first = new FlushAwaited();
        var turns = 0;
        var turnsBefore = 0;
        other.Disk.DuringFlush = _ => turnsBefore = turns;
        var busy = new PartitionOnDisk("busy", flusher);
        busy.Disk.DuringFlush = path =>
        {
            if (!path.EndsWith(".log", StringComparison.Ordinal) || ++turns > Most)
                return;
            busy.Append(new FlushAwaited());
            if (turns == 1)
                other.Append(first);
        };
        busy.Append(new FlushAwaited());

        Assert.Equal(ErrorCode.None, await first.Outcome);
        Assert.InRange(turnsBefore, 1, 2);
    }

    [Fact]
    public async Task AFlushThatHangsLeavesTheOthersTheirs()
    {
        using var release = new ManualResetEventSlim();
        using var flusher = new LogFlusher(2, _told.Add);
        var hanging = new PartitionOnDisk("hanging", flusher) { Disk = { DuringFlush = _ => release.Wait() } };
        var stuck = new FlushAwaited();
        hanging.Append(stuck);
        for (var i = 0; i < 10; i++)
        {
            var waiter = new FlushAwaited();
            new PartitionOnDisk($"good-{i}", flusher).Append(waiter);
            Assert.Equal(ErrorCode.None, await waiter.Outcome);
        }

        Assert.False(stuck.Outcome.IsCompleted);
        release.Set();
        Assert.Equal(ErrorCode.None, await stuck.Outcome);
    }

    [Fact]
    public async Task OneFlushServesAllThatGatheredBeforeIt()
    {
        using var flusher = new LogFlusher(1, _told.Add);
        var flushes = 0;
        var waiters = new List<FlushAwaited>();
        var partition = new PartitionOnDisk("a", flusher);
        partition.Disk.DuringFlush = path =>
        {
            if (!path.EndsWith(".log", StringComparison.Ordinal) || ++flushes > 1)
                return;
            for (var i = 0; i < 50; i++)
            {
                waiters.Add(new FlushAwaited());
                partition.Append(waiters[^1]);
            }
        };
        var first = new FlushAwaited();
        partition.Append(first);
        await first.Outcome;
        await Task.WhenAll(waiters.Select(waiter => waiter.Outcome));
        Assert.Equal(2, flushes);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void WhatIsQueuedIsFlushedBeforeTheEnd(bool shares)
    {
        var flusher = new LogFlusher(2, _told.Add) { Shared = shares ? new CountedFlush() : null };
        var waiters = new List<FlushAwaited>();
        for (var i = 0; i < 200; i++)
        {
            waiters.Add(new FlushAwaited());
            new PartitionOnDisk($"p{i}", flusher).Append(waiters[^1]);
        }

        flusher.Dispose();

        Assert.All(waiters, waiter => Assert.True(waiter.Outcome.IsCompletedSuccessfully));
        Assert.Empty(_told);
    }

    [Fact]
    public async Task ManyPartitionsShareAFlushThatDoesNotCoverLaterAppends()
    {
        var (shared, late) = (new CountedFlush(), new FlushAwaited());
        using var flusher = new LogFlusher(1, _told.Add) { Shared = shared };
        var partitions = Many(flusher);
        shared.During = () => partitions[0].Append(late);

        Assert.All(await AppendToAll(flusher, partitions), outcome => Assert.Equal(ErrorCode.None, outcome));
        Assert.Equal(ErrorCode.None, await late.Outcome);

        Assert.Equal(1, shared.Count);
        Assert.Equal([partitions[0]], partitions.Where(partition => partition.Disk.Flushes > 0));
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task TheLogsOfACommitShareAFlushIfThatIsCheapAndSucceeds(bool isCheap, bool succeeds)
    {
        var shared = new CountedFlush { IsCheap = isCheap, Succeeds = succeeds };
        using var flusher = new LogFlusher(4, _told.Add) { Shared = shared };
        var commit = Many(flusher).Take(3).Select(it => (Partition: it, Waiter: new FlushAwaited())).ToList();

        using (new FlushGroup(flusher))
            commit.ForEach(it => it.Partition.Append(it.Waiter));

        Assert.All(await Task.WhenAll(commit.Select(it => it.Waiter.Outcome)), it => Assert.Equal(ErrorCode.None, it));
        Assert.Equal(isCheap ? 1 : 0, shared.Count);
        Assert.Equal(isCheap && succeeds ? 0 : 3, commit.Count(it => it.Partition.Disk.Flushes > 0));
    }

    [Fact]
    public async Task ASharedFlushDoesNotWaitForABusyLog()
    {
        using var flusher = new LogFlusher(1, _told.Add) { Shared = new CountedFlush() };
        using var isBusy = new ManualResetEventSlim();
        using var release = new ManualResetEventSlim();
        var (partitions, waiters) = (Many(flusher), new List<FlushAwaited>());
        var busy = partitions[0];
        busy.Append(durable: null);
        busy.Disk.DuringFlush = _ =>
        {
            isBusy.Set();
            release.Wait();
        };
        var checkpoint = new Thread(() => busy.Log.Flush()) { IsBackground = true };
        checkpoint.Start();
        Assert.True(isBusy.Wait(TimeSpan.FromSeconds(60), TestContext.Current.CancellationToken));
        try
        {
            var all = AppendToAll(flusher, partitions, waiters);
            await Task.WhenAll(waiters.Skip(1).Select(waiter => waiter.Outcome))
                .WaitAsync(TimeSpan.FromSeconds(60), TestContext.Current.CancellationToken);
            Assert.False(waiters[0].Outcome.IsCompleted);
            release.Set();
            Assert.All(await all, outcome => Assert.Equal(ErrorCode.None, outcome));
        }
        finally
        {
            release.Set();
            checkpoint.Join();
        }
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 0)]
    public async Task WithoutASuccessfulSharedFlushEachLogFlushesItself(bool isWorthwhile, int attempts)
    {
        var shared = new CountedFlush { IsCheap = isWorthwhile, Succeeds = false };
        using var flusher = new LogFlusher(1, _told.Add) { Shared = shared };
        var partitions = Many(flusher);
        partitions.ForEach(partition => partition.Disk.FailFlushes = true);

        var outcomes = await AppendToAll(flusher, partitions);

        Assert.All(outcomes, outcome => Assert.Equal(ErrorCode.KafkaStorageError, outcome));
        Assert.Equal(attempts, shared.Count);
    }

    private static List<PartitionOnDisk> Many(LogFlusher flusher) =>
        [.. Enumerable.Range(0, 50).Select(i => new PartitionOnDisk($"p{i}", flusher))];

    /// <summary>Appends during another partition's flush, so that all are queued when the one thread is free.</summary>
    private static Task<ErrorCode[]> AppendToAll(
        LogFlusher flusher, List<PartitionOnDisk> partitions, List<FlushAwaited>? waiters = null)
    {
        (waiters ??= []).AddRange(partitions.Select(_ => new FlushAwaited()));
        var first = new PartitionOnDisk("first", flusher);
        first.Disk.DuringFlush = _ =>
        {
            first.Disk.DuringFlush = null;
            foreach (var (partition, waiter) in partitions.Zip(waiters))
                partition.Append(waiter);
        };
        first.Append(new FlushAwaited());
        return Task.WhenAll(waiters.Select(waiter => waiter.Outcome));
    }

    private sealed class CountedFlush : ISharedFlush
    {
        public bool IsCheap { get; init; } = true;

        public bool Succeeds { get; init; } = true;

        public Action? During { get; set; }

        public int Count { get; private set; }

        public bool IsWorthwhileForFew => IsCheap;

        public bool IsWorthwhile(int flushes) => IsCheap;

        public bool TryFlush()
        {
            Count++;
            During?.Invoke();
            return Succeeds;
        }
    }

    /// <summary>Each has a disk of its own, as simulated disks are for one thread.</summary>
    private sealed class PartitionOnDisk
    {
        private readonly Partition _partition;

        public PartitionOnDisk(string topic, LogFlusher flusher)
        {
            var id = new TopicPartition(topic, 0);
            var log = PartitionLog.Open(
                Disk, id, LogSettings.Default, LogFixture.Now, new LogOpening(true, Offset.Zero, Offset.Zero));
            _partition = new Partition(id, new Uuid(1, 1), log, flusher);
        }

        public SimDisk Disk { get; } = new();

        public PartitionLog Log => _partition.Log;

        public void Append(ICommitListener? durable) => Assert.Equal(
            ErrorCode.None,
            _partition.Append(LogFixture.Batch(["v"]), AppendOrigin.Client, LogFixture.Now, durable).Error);
    }

    private sealed class FlushAwaited : ICommitListener
    {
        private readonly TaskCompletionSource<ErrorCode> _outcome =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task<ErrorCode> Outcome => _outcome.Task;

        public void OnCommitted(ErrorCode error) => _outcome.SetResult(error);
    }
}
