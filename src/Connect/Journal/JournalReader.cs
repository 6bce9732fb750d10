using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Connect.Config;
using Millrace.Schemas.Journal;

namespace Millrace.Connect.Journal;

/// <summary>
/// Holds a transaction's frames back until it has seen their commit. A transaction that is too large for that is
/// fetched twice. Invariant: no frame is decoded before its commit was fetched.
/// </summary>
internal sealed class JournalReader(
    RequestRouter router, ConnectorConfig config, JournalPosition start, JournalContent content) : IJournalReader
{
    private const int MaxHeldBytes = 4 << 20;
    private const int MaxReturnedBytes = 2 << 20;
    private const int MaxWaitMs = 450;

    private readonly FrameCursor _cursor = new(router, config);
    private readonly Queue<JournalFrame> _held = new();
    private JournalReplay? _replay;

    /// <summary>The first frame of the transaction whose commit is being sought.</summary>
    private FrameHeader? _begun;

    private long _begunBytes;

    /// <summary>The frames up to this offset may be decoded.</summary>
    private long _committed = -1;

    public async Task<IReadOnlyList<JournalEntry>> ReadAsync(CancellationToken cancellation)
    {
        var replay = _replay ??= await OpenAsync(cancellation);
        var deadline = Environment.TickCount64 + MaxWaitMs;
        while (replay.Bytes < MaxReturnedBytes)
        {
            if (_held.TryPeek(out var ready) && ready.Header.Offset <= _committed)
                Decode(replay, _held.Dequeue());
            else if (_cursor.Take() is { } frame)
                Hold(frame);
            else if (replay.Bytes > 0 || Environment.TickCount64 >= deadline)
                break;
            else
                await _cursor.FetchAsync(cancellation);
        }
        return replay.Take();
    }

    public void Dispose() => _cursor.Dispose();

    private async Task<JournalReplay> OpenAsync(CancellationToken cancellation)
    {
        var finder = new CommitFinder(_cursor, content);
        if (await finder.FindAsync(start, cancellation) is not { } commit || finder.Replay is not { } replay)
            throw new JournalLostException(_cursor.Topic, $"no longer has the commit before offset {start.Offset}");
        _cursor.Seek(new OffsetRange(start.Offset, null), commit.Frame.Name);
        return replay;
    }

    private void Decode(JournalReplay replay, JournalFrame frame)
    {
        if (frame.Header.Commit < 0)
            throw new JournalLostException(_cursor.Topic, $"has begun again at offset {frame.Header.Offset}");
        replay.Read(frame);
    }

    private void Hold(JournalFrame frame)
    {
        var header = frame.Header;
        if (header.Kind == FrameKind.Opening)
            _held.Clear();
        _held.Enqueue(frame);
        if (header.Offset <= _committed)
            return;
        if (header.Kind == FrameKind.Part)
        {
            _begun ??= header;
            if ((_begunBytes += frame.Body.Length) > MaxHeldBytes)
                _held.Clear();
            return;
        }

        if (header.Kind == FrameKind.Commit && _begunBytes > MaxHeldBytes && _begun is { } first)
        {
            _held.Clear();
            _cursor.Seek(new OffsetRange(first.Offset, null), first.Link);
        }
        (_committed, _begun, _begunBytes) = (header.Offset, null, 0);
    }
}
