using Millrace.Connect.Journal;

namespace Millrace.Pipelines.Cutover;

/// <summary>Follows the journal during a cutover, in a task of its own, because it is trimmed behind its targets.
/// </summary>
internal sealed class SourceWrites : IAsyncDisposable
{
    /// <summary>The limits of the time without a write that counts as the writers' end.</summary>
    public const long MinQuietMs = 2000, MaxQuietMs = 30_000;

    private readonly CancellationTokenSource _stop = new();
    private readonly OpenPipeline _pipeline;
    private readonly Task _reading;
    private volatile Tally _tally;

    /// <param name="changes">Gets each entry before it is counted.</param>
    public SourceWrites(OpenPipeline pipeline, JournalPosition start, RecentChanges changes)
    {
        _pipeline = pipeline;
        _tally = new Tally(start, Entries: 0, Rows: 0, start.CurrentAtMs, LongestGapMs: 0);
        _reading = Task.Run(() => ReadAsync(changes, _stop.Token));
    }

    /// <summary>Counts up to the present end of the source's log.</summary>
    public async Task<Tally> CountAsync(CancellationToken cancellation)
    {
        var end = await _pipeline.CapturedAsync(cancellation);
        while (_tally.At.Offset < end.Offset)
            await PollAsync(cancellation);
        return _tally;
    }

    /// <summary>Waits for a silence that is long for this application. Returns null if the time ends first.</summary>
    /// <param name="isConfirmed">Whether the user has said that the writers have stopped.</param>
    public async Task<Tally?> AwaitQuietAsync(bool isConfirmed, Func<bool> isOver, CancellationToken cancellation)
    {
        var neededMs = isConfirmed ? MinQuietMs : Math.Clamp(2 * _tally.LongestGapMs, MinQuietMs, MaxQuietMs);
        for (long? entriesAtEnd = null; ; await PollAsync(cancellation))
        {
            var tally = _tally;
            if (tally.QuietMs >= neededMs)
                return tally;

            // Writers that have stopped in time get the rest of the silence, while the capture shows that it lasts.
            if (isOver() && (entriesAtEnd ??= tally.Entries) != (await CountAsync(cancellation)).Entries)
                return null;
            if (isOver())
                await _pipeline.CatchUpAsync(cancellation);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }

    /// <summary>The reading ends only with a failure, which this throws.</summary>
    private async Task PollAsync(CancellationToken cancellation) =>
        await await Task.WhenAny(_reading, Task.Delay(OpenPipeline.Poll, cancellation));

    private async Task ReadAsync(RecentChanges changes, CancellationToken cancellation)
    {
        var tally = _tally;
        using var reader = _pipeline.Journal.ReadAfter(tally.At, JournalContent.Rows);
        for (var (entries, rows) = (0L, 0L); ;)
        {
            foreach (var entry in await reader.ReadAsync(cancellation))
            {
                if (entry is CommitEntry commit)
                {
                    tally = tally.After(commit.Position, entries, rows);
                    if (await changes.TryCheckAsync(tally.At, cancellation))
                        _tally = tally;
                    continue;
                }
                changes.Take(entry);
                entries++;
                rows += entry is ChangeEntry { Migration: null } ? 1 : 0;
            }
        }
    }

    /// <summary>The writes up to a commit. Times are the capture's.</summary>
    /// <param name="Entries">The rows, migrations and orders to copy.</param>
    internal sealed record Tally(JournalPosition At, long Entries, long Rows, long WrittenAtMs, long LongestGapMs)
    {
        public long QuietMs => At.CurrentAtMs - WrittenAtMs;

        public Tally After(JournalPosition at, long entries, long rows) => entries == Entries ? this with { At = at }
            : new(at, entries, rows, at.CurrentAtMs, Entries == 0 ? 0 : Math.Max(LongestGapMs, QuietMs));
    }
}
