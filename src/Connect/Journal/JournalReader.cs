using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Connect.Config;
using Millrace.Schemas.Journal;

namespace Millrace.Connect.Journal;

/// <summary>
/// Holds a transaction's frames back until it has seen their commit. A transaction that is too large for that is
/// fetched twice, or with <see cref="PrecedesCommits"/> returned while the capture still writes it. Invariants:
/// 1. Only rows are returned before their commit was fetched.
/// 2. After such rows, it returns their commit or throws.
/// </summary>
internal sealed class JournalReader(
    RequestRouter router, ConnectorConfig config, JournalPosition start, Func<JournalReplay> newReplay) : IJournalReader
{
    private const int MaxHeldBytes = 4 << 20;
    private const int MaxReturnedBytes = 2 << 20;
    private const int MaxWaitMs = 450;

    /// <summary>The target holds locks meanwhile, so it waits only about ten seconds for a silent capture.</summary>
    private const int MaxSilentFetches = 20;

    private readonly FrameCursor _cursor = new(router, config);
    private readonly Queue<JournalFrame> _held = new();
    private JournalReplay? _replay;
    private Stage _stage;

    /// <summary>The first frame that is not decoded of the transaction whose commit is being sought.</summary>
    private FrameHeader? _begun;
    private long _begunBytes;

    /// <summary>The journal's end when that transaction proved large. A later part shows a working capture.</summary>
    private long? _writtenEnd;

    /// <summary>The frames up to this offset may be decoded.</summary>
    private long _released = -1;
    private int _silentFetches;
    private long _markedAtMs;

    /// <summary>What becomes of the frames of the transaction whose commit is being sought.</summary>
    private enum Stage
    {
        Holding,
        Passing,

        /// <summary>Some rows were passed on, and the rest waits because it has more than rows.</summary>
        HoldingRest,
    }

    /// <inheritdoc cref="IJournal.ReadEarlyAfter"/>
    public bool PrecedesCommits { get; init; }

    public long SeenEnd => _cursor.SeenEnd;

    private bool IsLarge => _begunBytes > MaxHeldBytes;

    public async Task<IReadOnlyList<JournalEntry>> ReadAsync(CancellationToken cancellation)
    {
        var replay = _replay ??= await OpenAsync(cancellation);
        var deadline = Environment.TickCount64 + MaxWaitMs;
        while (ReadyBytes() < MaxReturnedBytes)
        {
            if (_held.TryPeek(out var ready) && ready.Header.Offset <= _released)
                Decode(replay, _held.Dequeue());
            else if (PrecedesCommits && IsLarge && _writtenEnd is null)
                _writtenEnd = (await _cursor.RangeAsync(cancellation))?.End ?? long.MaxValue;
            else if (_cursor.Take() is { } frame)
                Hold(frame);
            else if (ReadyBytes() > 0 || Environment.TickCount64 >= deadline)
                break;
            else
                await FetchAsync(cancellation);
        }
        if (_stage == Stage.HoldingRest)
            return [];
        var entries = replay.Take();
        return entries.Count == 0 && TakeIdleMark(replay) is { } mark ? [mark] : entries;

        long ReadyBytes() => _stage == Stage.HoldingRest ? 0 : replay.Bytes;
    }

    public void Dispose() => _cursor.Dispose();

    private static IOException Unfinished(string why) =>
        new($"a large transaction is applied again, because the capture has {why} within it");

    /// <summary>Returns the last commit again if it has a later time, and no frame has followed it.</summary>
    private CommitEntry? TakeIdleMark(JournalReplay replay)
    {
        if (replay.Last?.Position is not { } last || _held.Count > 0 || _begun is not null || _released >= last.Offset)
            return null;
        var mark = IdleMarks.Renew(last);
        if (mark.CurrentAtMs <= Math.Max(last.CurrentAtMs, _markedAtMs))
            return null;
        _markedAtMs = mark.CurrentAtMs;
        return new CommitEntry(mark);
    }

    private async Task<JournalReplay> OpenAsync(CancellationToken cancellation)
    {
        var finder = new CommitFinder(_cursor, newReplay);
        if (await finder.FindAsync(start, cancellation) is not { } commit || finder.Replay is not { } replay)
            throw new JournalLostException(_cursor.Topic, $"no longer has the commit before offset {start.Offset}");

        _cursor.Seek(new OffsetRange(start.Offset, null), commit.Frame.Name);
        return replay;
    }

    private async Task FetchAsync(CancellationToken cancellation)
    {
        var hasRecords = await _cursor.FetchAsync(cancellation);
        _silentFetches = hasRecords || _stage == Stage.Holding ? 0 : _silentFetches + 1;
        if (_silentFetches > MaxSilentFetches)
            throw Unfinished("stopped");
    }

    private void Decode(JournalReplay replay, JournalFrame frame)
    {
        if (frame.Header.Commit < 0)
            throw new JournalLostException(_cursor.Topic, $"has begun again at offset {frame.Header.Offset}");
        var orders = replay.Orders;
        replay.Read(frame);
        if (_stage == Stage.Passing && replay.Orders != orders)
            _stage = Stage.HoldingRest;
    }

    private void Hold(JournalFrame frame)
    {
        var header = frame.Header;
        if (header.Kind == FrameKind.Opening && _stage != Stage.Holding)
            throw Unfinished("started again");
        if (header.Kind == FrameKind.Opening)
            _held.Clear();
        _held.Enqueue(frame);
        if (header.Offset <= _released)
            return;

        if (header.Kind == FrameKind.Part)
        {
            HoldPart(frame);
            return;
        }

        if (header.Kind == FrameKind.Commit && IsLarge)
            FetchAgain();
        (_released, _stage) = (header.Offset, Stage.Holding);
        (_begun, _begunBytes, _writtenEnd) = (null, 0, null);
    }

    private void HoldPart(JournalFrame frame)
    {
        if (_stage == Stage.Passing)
        {
            _released = frame.Header.Offset;
            return;
        }

        _begun ??= frame.Header;
        _begunBytes += frame.Body.Length;
        if (IsLarge)
            _held.Clear();
        if (_stage != Stage.Holding || !(frame.Header.Offset >= _writtenEnd))
            return;

        FetchAgain();
        (_stage, _begun, _begunBytes) = (Stage.Passing, null, 0);
    }

    private void FetchAgain()
    {
        _held.Clear();
        if (_begun is { } first)
            _cursor.Seek(new OffsetRange(first.Offset, null), first.Link);
    }
}
