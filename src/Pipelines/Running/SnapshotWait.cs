using Millrace.Connect.Copying;
using Millrace.Connect.Journal;

namespace Millrace.Pipelines.Running;

/// <summary>
/// Opens a view, and lets the target follow while the source waits for running transactions. The target gets only
/// commits that were in the journal a moment before the view was seen to wait, so it rarely passes the view. The caller
/// must check that it has not. Single use.
/// </summary>
/// <param name="approach">Follows the journal towards a position, as far as the target may.</param>
internal sealed class SnapshotWait(TargetCursor cursor, Func<JournalPosition, CancellationToken, Task> approach)
{
    /// <summary>The time that the source's response may take after the view has got its position.</summary>
    private static readonly TimeSpan Margin = TimeSpan.FromMilliseconds(250);

    private readonly RunParts _parts = cursor.Parts;

    /// <param name="before">The journal's end.</param>
    public async Task<ISourceSnapshot> OpenAsync(
        Func<CancellationToken, Task<ISourceSnapshot>> open, JournalPosition before, CancellationToken cancellation)
    {
        using var abandoned = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var opening = open(abandoned.Token);
        try
        {
            if (cursor.State.HasCopied && cursor.Atomic?.IsAwaited != true)
                await FollowAsync(opening, before, cancellation);
            return await opening;
        }
        catch
        {
            await abandoned.CancelAsync();
            await ((Task)opening).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (opening.IsCompletedSuccessfully)
                await (await opening).DisposeAsync();
            throw;
        }
    }

    private async Task FollowAsync(Task opening, JournalPosition before, CancellationToken cancellation)
    {
        cursor.Progress.BeginSnapshotWait(before);
        for (var end = before; !opening.IsCompleted;)
        {
            await await Task.WhenAny(opening, Task.Delay(Margin, cursor.Progress.Time, cancellation));
            if (!_parts.Source.AwaitsTransactions && _parts.Sharing?.AwaitsTransactions != true)
                continue;
            if (await _parts.IsOutdated(cancellation))
                throw new OutdatedSessionException();
            await approach(end, cancellation);
            end = await _parts.Journal.EndAsync(cancellation) ?? end;
        }
        cursor.Progress.EndStaging();
    }
}
