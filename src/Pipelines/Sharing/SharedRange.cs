using System.Runtime.CompilerServices;
using Millrace.Connect.Copying;
using Millrace.Protocol.Records;

namespace Millrace.Pipelines.Sharing;

/// <summary>
/// One read of a range of rows, for two readers. The reader that is ahead requests the source's next block, and leaves
/// it in the spool for the other. Thread-safe. Invariants:
/// 1. Each reader gets each row exactly once, or an exception.
/// 2. A reader waits only for the source. If the spool is full, the reader that is behind reads for itself.
/// </summary>
/// <param name="read">Begins a read of the range in the source.</param>
internal sealed class SharedRange(Func<CancellationToken, IAsyncEnumerable<RowBlock>> read, BlockSpool spool)
{
    /// <summary>A larger row is not shared, because that takes another copy of it in memory.</summary>
    private const int MaxBlockBytes = 16 << 20;

    private readonly Lock _lock = new();
    private readonly ReaderNumbers _requests = new(1);
    private readonly Member[] _members = [new(), new()];
    private SourceRead? _source;
    private bool _isComplete;

    private enum Phase
    {
        Expected,
        Reading,

        /// <summary>The reader gets no more blocks of the shared read.</summary>
        Out,
    }

    /// <summary>Whether a read by this reader would go to the source by itself.</summary>
    public bool Excludes(CopyReader reader)
    {
        lock (_lock)
            return _members[(int)reader].Phase == Phase.Out;
    }

    /// <summary>Keeps nothing for a reader that has not begun.</summary>
    public void Decline(CopyReader reader)
    {
        lock (_lock)
        {
            if (_members[(int)reader] is { Phase: Phase.Expected } member)
                Exclude(member);
        }
    }

    /// <param name="skipped">See <see cref="ViewRequest.Skipped"/>.</param>
    public async IAsyncEnumerable<RowBlock> ReadAsync(CopyReader reader,
        Func<int, CancellationToken, ValueTask> skipped, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var (own, other) = (_members[(int)reader], _members[1 - (int)reader]);
        var (taken, checksum) = (0L, 0u);
        if (TryJoin(own))
        {
            try
            {
                for (; await NextAsync(own, other, cancellation) is { } block; taken++)
                {
                    checksum = Crc32C.Append(checksum, block.Bytes.Span);
                    yield return block;
                }
                if (!Excludes(reader))
                    yield break;
            }
            finally
            {
                await LeaveAsync(own, other);
            }
        }

        await using var blocks = read(cancellation).GetAsyncEnumerator(cancellation);
        var again = 0u;
        for (; taken > 0 && await blocks.MoveNextAsync(); taken--)
        {
            again = Crc32C.Append(again, blocks.Current.Bytes.Span);
            await skipped(blocks.Current.Rows, cancellation);
        }
        if (taken > 0 || again != checksum)
            throw new IOException("the source has returned a table's rows in another order when they were read again");
        while (await blocks.MoveNextAsync())
            yield return blocks.Current;
    }

    private bool TryJoin(Member own)
    {
        lock (_lock)
        {
            if (own.Phase != Phase.Expected)
                return false;
            own.Phase = Phase.Reading;
            return true;
        }
    }

    /// <summary>Returns null after the last block, and when the reader is excluded.</summary>
    private async ValueTask<RowBlock?> NextAsync(Member own, Member other, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        if (TakeKept(own) is { } kept)
            return kept;
        using var turn = await _requests.AcquireAsync(cancellation);
        if (TakeKept(own) is { } latest)
            return latest;
        if (SourceFor(own) is not { } source)
            return null;
        try
        {
            return Share(await source.NextAsync(cancellation), own, other);
        }
        catch
        {
            lock (_lock)
                Exclude(other);
            throw;
        }
    }

    private RowBlock? TakeKept(Member own)
    {
        lock (_lock)
        {
            if (!own.Kept.TryDequeue(out var kept))
                return null;
            var bytes = own.BufferOf(kept.Place.Length);
            spool.Take(kept.Place, bytes.Span);
            return kept.Block with { Bytes = bytes };
        }
    }

    private SourceRead? SourceFor(Member own)
    {
        lock (_lock)
            return _isComplete || own.Phase == Phase.Out ? null : _source ??= new SourceRead(read);
    }

    private RowBlock? Share(RowBlock? next, Member own, Member other)
    {
        lock (_lock)
        {
            _isComplete = next is null;
            if (next is not { Bytes: var bytes } block || other.Phase == Phase.Out)
                return next;
            if (bytes.Length > MaxBlockBytes || spool.TryAdd(bytes.Span) is not { } place)
            {
                Exclude(other);
                return block;
            }
            other.Kept.Enqueue((block with { Bytes = default }, place));

            // The other reader may request the next block, which replaces these bytes.
            var copy = own.BufferOf(bytes.Length);
            bytes.CopyTo(copy);
            return block with { Bytes = copy };
        }
    }

    /// <summary>No read stays open for a reader that may never come, because it holds a session and a lock.</summary>
    private ValueTask LeaveAsync(Member own, Member other)
    {
        SourceRead? source;
        lock (_lock)
        {
            Exclude(own);
            own.Buffer = [];
            if (other.Phase == Phase.Reading)
                return default;
            if (!_isComplete)
                Exclude(other);
            (source, _source) = (_source, null);
        }
        return source?.DisposeAsync() ?? default;
    }

    private void Exclude(Member member)
    {
        member.Phase = Phase.Out;
        while (member.Kept.TryDequeue(out var kept))
            spool.Release(kept.Place);
        member.Kept.TrimExcess();
    }

    private sealed class Member
    {
        public Phase Phase { get; set; }

        /// <summary>The blocks that the other reader has had, and this one has not.</summary>
        public Queue<(RowBlock Block, BlockSpool.Place Place)> Kept { get; } = [];

        public byte[] Buffer { get; set; } = [];

        public Memory<byte> BufferOf(int length)
        {
            if (Buffer.Length < length)
                Buffer = GC.AllocateUninitializedArray<byte>(length + (length / 8));
            return Buffer.AsMemory(0, length);
        }
    }

    /// <summary>A read that outlives either reader. Only the reader that waits for a block can cancel it.</summary>
    private sealed class SourceRead(Func<CancellationToken, IAsyncEnumerable<RowBlock>> read) : IAsyncDisposable
    {
        private readonly CancellationTokenSource _stop = new();
        private IAsyncEnumerator<RowBlock>? _blocks;

        public async ValueTask<RowBlock?> NextAsync(CancellationToken cancellation)
        {
            _blocks ??= read(_stop.Token).GetAsyncEnumerator(_stop.Token);
            await using var link = cancellation.Register(_stop.Cancel);
            var hasNext = await _blocks.MoveNextAsync();
            await link.DisposeAsync();
            _stop.Token.ThrowIfCancellationRequested();
            return hasNext ? _blocks.Current : null;
        }

        public async ValueTask DisposeAsync()
        {
            if (_blocks is not null)
                await _blocks.DisposeAsync();
            _stop.Dispose();
        }
    }
}
