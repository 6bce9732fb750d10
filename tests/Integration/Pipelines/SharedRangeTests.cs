using System.Runtime.CompilerServices;
using Millrace.Connect.Copying;
using Millrace.Pipelines.Sharing;

namespace Millrace.Integration.Pipelines;

/// <summary>Two readers of one range, over a source whose block N is filled with the byte N.</summary>
public sealed class SharedRangeTests
{
    private const int Blocks = 20, BlockBytes = 50_000;

    private static readonly int[] All = [.. Enumerable.Range(0, Blocks)];

    private int _reads, _open;

    private bool RepeatsInReverse { get; set; }

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task InAnyOrderAndWithAnyLimitEachReaderGetsEachBlockOnce()
    {
        for (var seed = 0; seed < 300; seed++)
        {
            var random = new Random(seed);
            var (fits, leavesAt) = (seed % 3 == 0, seed % 2 == 0 ? int.MaxValue : random.Next(Blocks));
            using var spool = SpoolOf(fits ? Blocks : random.Next(8));
            var range = new SharedRange(SourceAsync, spool);
            Reader[] readers = [new(range, CopyReader.Target), new(range, CopyReader.Topics)];
            var (leaver, bias) = (readers[random.Next(2)], random.NextDouble());
            _reads = 0;
            while (readers.Where(it => !it.HasEnded).ToList() is [var first, ..] active)
            {
                var reader = random.NextDouble() < bias ? first : active[^1];
                await (reader == leaver && reader.Seen.Count == leavesAt ? reader.DisposeAsync() : reader.StepAsync());
            }

            Assert.All(readers, it => Assert.Equal(All.Take(it == leaver ? leavesAt : Blocks), it.Seen));
            Assert.InRange(_reads, 1, fits && leavesAt > Blocks ? 1 : 2);
            Assert.Equal(0, _open);
        }
    }

    [Fact]
    public async Task AReaderThatStandsStillReadsForItselfAndItsSpaceIsFreed()
    {
        using var spool = SpoolOf(4);
        var range = new SharedRange(SourceAsync, spool);
        Reader slow = new(range, CopyReader.Topics), fast = new(range, CopyReader.Target);
        await slow.StepAsync();
        await slow.StepAsync();
        await fast.FinishAsync();

        Assert.NotNull(spool.TryAdd(new byte[4 * BlockBytes]));
        Assert.Null(spool.TryAdd([0]));
        await slow.FinishAsync();
        Assert.Equal(All, slow.Seen);
        Assert.Equal((2, 2), (_reads, slow.Skipped));
    }

    [Fact]
    public async Task AReadThatRepeatsOtherRowsFails()
    {
        RepeatsInReverse = true;
        using var spool = SpoolOf(4);
        var range = new SharedRange(SourceAsync, spool);
        var slow = new Reader(range, CopyReader.Topics);
        await slow.StepAsync();
        await new Reader(range, CopyReader.Target).FinishAsync();

        await Assert.ThrowsAsync<IOException>(slow.FinishAsync);
        Assert.Equal([0], slow.Seen);
    }

    [Fact]
    public async Task AReaderThatIsCancelledWithinARequestLeavesTheOtherItsRows()
    {
        using var spool = SpoolOf(Blocks);
        using var pause = new CancellationTokenSource();
        var range = new SharedRange(StallingAsync, spool);
        var other = new Reader(range, CopyReader.Topics);
        await other.StepAsync();
        var paused = range.ReadAsync(CopyReader.Target, (_, _) => default, pause.Token)
            .CountAsync(pause.Token).AsTask();
        var finishing = other.FinishAsync();
        await pause.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => paused);
        await finishing;
        Assert.Equal(All, other.Seen);
        Assert.Equal(0, _open);

        async IAsyncEnumerable<RowBlock> StallingAsync([EnumeratorCancellation] CancellationToken token)
        {
            await foreach (var block in SourceAsync(token))
            {
                if (_reads == 1 && block.Bytes.Span[0] == 5)
                    await new TaskCompletionSource().Task.WaitAsync(token);
                yield return block;
            }
        }
    }

    [Fact]
    public async Task WithoutAWritableDirectoryBothReadForThemselves()
    {
        using var spool = new BlockSpool("/dev/null/spool", long.MaxValue);
        var range = new SharedRange(SourceAsync, spool);
        foreach (var reader in new Reader[] { new(range, CopyReader.Target), new(range, CopyReader.Topics) })
        {
            await reader.FinishAsync();
            Assert.Equal(All, reader.Seen);
        }
    }

    private static BlockSpool SpoolOf(int blocks) => new(Path.GetTempPath(), blocks * BlockBytes);

    private async IAsyncEnumerable<RowBlock> SourceAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        var (buffer, isReversed) = (new byte[BlockBytes], ++_reads > 1 && RepeatsInReverse);
        _open++;
        try
        {
            await foreach (var number in All.ToAsyncEnumerable().WithCancellation(cancellation))
            {
                Array.Fill(buffer, (byte)(isReversed ? Blocks - number : number));
                yield return new RowBlock(null!, buffer, Rows: 1);
            }
        }
        finally
        {
            _open--;
        }
    }

    /// <summary>Checks that a block lasts until its next step, and then overwrites it, as a parser does.</summary>
    private sealed class Reader(SharedRange range, CopyReader role) : IAsyncDisposable
    {
        private IAsyncEnumerator<RowBlock>? _blocks;
        private Memory<byte> _last;

        public List<int> Seen { get; } = [];

        public int Skipped { get; private set; }

        public bool HasEnded { get; private set; }

        public async ValueTask StepAsync()
        {
            Assert.False(Seen is [.., var number] && _last.Span.ContainsAnyExcept((byte)number));
            _last.Span.Fill(byte.MaxValue);
            _blocks ??= range.ReadAsync(role, Skip, Cancellation).GetAsyncEnumerator(Cancellation);
            HasEnded = !await _blocks.MoveNextAsync();
            if (HasEnded)
                return;
            _last = _blocks.Current.Bytes;
            Assert.Equal(BlockBytes, _last.Length);
            Seen.Add(_last.Span[0]);
        }

        public async Task FinishAsync()
        {
            while (!HasEnded)
                await StepAsync();
        }

        public ValueTask DisposeAsync()
        {
            HasEnded = true;
            range.Decline(role);
            return _blocks?.DisposeAsync() ?? default;
        }

        private ValueTask Skip(int rows, CancellationToken cancellation)
        {
            Skipped += rows;
            return cancellation.IsCancellationRequested ? ValueTask.FromCanceled(cancellation) : default;
        }
    }
}
