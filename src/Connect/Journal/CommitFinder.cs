using Millrace.Client.Consuming;
using Millrace.Schemas.Journal;

namespace Millrace.Connect.Journal;

/// <summary>
/// Finds commits, by decoding from the checkpoint that each frame names. It continues its last replay where it can.
/// Owned by one task.
/// </summary>
/// <param name="newReplay">Makes the replay that a reader continues with; null if only the commits are needed.</param>
internal sealed class CommitFinder(FrameCursor cursor, Func<JournalReplay>? newReplay = null)
{
    private const int SearchGrowth = 8;

    /// <summary>Stands at the commit that was found last.</summary>
    public JournalReplay? Replay { get; private set; }

    /// <summary>The last frame among the topic's offsets; null if there is none.</summary>
    public async Task<JournalFrame?> LastFrameAsync(OffsetRange whole, CancellationToken cancellation)
    {
        JournalFrame? last = null;
        for (var (end, count) = (whole.End ?? 0, 1L); last is null && end > whole.Next; count *= SearchGrowth)
        {
            cursor.Seek(new OffsetRange(Math.Max(whole.Next, end - count), end));
            while (await cursor.NextAsync(cancellation) is { } frame)
            {
                last = frame;
                cursor.AllowHole();
            }
            end -= count;
        }
        return last;
    }

    /// <summary>The last commit up to a frame; null if there is none, or the journal lacks what it needs.</summary>
    public async Task<JournalCommit?> CommitOfAsync(
        JournalFrame? frame, OffsetRange whole, CancellationToken cancellation)
    {
        if (frame is null || frame.Header.Checkpoint < whole.Next)
            return null;
        if (Replay?.Last is { } known && known.Frame.Header.Checkpoint == frame.Header.Checkpoint)
        {
            if (known.Frame.Header == frame.Header && known.Frame.Name == frame.Name)
                return known;
            if (known.Position.Offset <= frame.Header.Commit
                && await ReplayAsync(Replay, frame.Header, cancellation) is { } later)
                return later;
        }
        return await ReplayAsync(newReplay?.Invoke() ?? new JournalReplay(), frame.Header, cancellation);
    }

    public async Task<JournalCommit?> EndAsync(CancellationToken cancellation)
    {
        while (await cursor.RangeAsync(cancellation) is { } whole)
        {
            // A trim during the search may have taken what was the end.
            var end = await CommitOfAsync(await LastFrameAsync(whole, cancellation), whole, cancellation);
            if (end is not null || (await cursor.RangeAsync(cancellation))?.Next == whole.Next)
                return end;
        }
        return null;
    }

    /// <summary>Returns null unless the journal has that very commit.</summary>
    public async Task<JournalCommit?> FindAsync(JournalPosition position, CancellationToken cancellation)
    {
        if (await cursor.RangeAsync(cancellation) is not { } whole
            || position.Offset <= whole.Next || position.Offset > whole.End)
            return null;
        var frame = await FirstFrameAsync(new OffsetRange(position.Offset - 1, position.Offset), cancellation);
        return await CommitOfAsync(frame, whole, cancellation) is { } found && found.IsAt(position) ? found : null;
    }

    public async Task<JournalCommit?> OriginAsync(CancellationToken cancellation)
    {
        if (await EndAsync(cancellation) is not { } end
            || await cursor.RangeAsync(cancellation) is not { } whole || end.Facts.Origin < whole.Next)
            return null;
        var frame = await FirstFrameAsync(whole with { Next = end.Facts.Origin }, cancellation);
        while (frame is { Header.Kind: not FrameKind.Commit })
            frame = await cursor.NextAsync(cancellation);
        return await CommitOfAsync(frame, whole, cancellation) is { IsOrigin: true } origin ? origin : null;
    }

    public ValueTask<JournalFrame?> FirstFrameAsync(OffsetRange range, CancellationToken cancellation)
    {
        cursor.Seek(range);
        return cursor.NextAsync(cancellation);
    }

    private async Task<JournalCommit?> ReplayAsync(
        JournalReplay replay, FrameHeader wanted, CancellationToken cancellation)
    {
        Replay = null;
        var start = replay.Last?.Position.Offset ?? wanted.Checkpoint;
        cursor.Seek(new OffsetRange(start, wanted.Commit + 1), replay.Last?.Frame.Name);
        try
        {
            // One writer has written all of these frames, so their offsets are dense.
            for (var offset = start; offset <= wanted.Commit; offset++)
            {
                if (await cursor.NextAsync(cancellation) is not { } frame || frame.Header.Offset != offset)
                    return null;
                replay.Read(frame);
                replay.Take();
            }
        }
        catch (JournalLostException)
        {
            return null;
        }

        Replay = replay;
        return replay.Last;
    }
}
