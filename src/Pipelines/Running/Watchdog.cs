using Millrace.Base;

namespace Millrace.Pipelines.Running;

/// <summary>
/// Gives each wait of a session a reason and a deadline. A wait may last while a database says that it works or waits
/// for the session. Otherwise the connection counts as frozen, and the session is ended. A wait for the source has a
/// limit even then, because the copy's snapshot and slot burden the source meanwhile.
/// </summary>
internal sealed class Watchdog(RunProgress progress)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ReportAfter = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(20);

    /// <summary>Doubles each time that it is reached, so that a source with long transactions is still copied.
    /// </summary>
    private static readonly ExponentialBackoff SourceLimits =
        new(FirstMs: 10 * TimeSpan.MillisecondsPerMinute, MaxMs: TimeSpan.MillisecondsPerDay);

    private int _reachedLimits;

    /// <summary>The session's parts, once it has connected.</summary>
    public RunParts? Watched { get; set; }

    /// <exception cref="TimeoutException">The session has stood still.</exception>
    public async Task RunAsync(Func<CancellationToken, Task> session, CancellationToken cancellation)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Watched = null;
        var (running, watching) = (session(ended.Token), WatchAsync(ended.Token));
        var first = await Task.WhenAny(running, watching);
        await ended.CancelAsync();

        // A driver that ignores the cancellation must not hold up the next session, which fences it.
        await Task.WhenAll(running, watching).WaitAsync(AnswerTimeout, progress.Time, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        progress.EndCopy();
        await first;
    }

    private async Task WatchAsync(CancellationToken cancellation)
    {
        for (var activeAt = progress.Time.GetTimestamp(); ;)
        {
            await Task.Delay(Interval, progress.Time, cancellation);
            var activity = progress.Step.Silence < ReportAfter || Watched is not { } parts ? null
                : progress.Step.What == JournalSearch.Capture && parts.IsCaptureBusy() ? "it reads a large transaction"
                : await AskAsync(parts.Target.ActivityAsync, cancellation)
                    ?? Limited(await AskAsync(parts.SourceActivityAsync, cancellation));
            var (what, silence) = progress.Step;
            var waiting = silence < ReportAfter ? null
                : $"waiting for {what}" + (activity is null ? "" : $": {activity}");
            progress.Update(report => report with { Waiting = waiting });
            if (activity is not null || what == TargetRun.TakeoverStep)
                activeAt = progress.Time.GetTimestamp();
            if (silence > Deadline && progress.Time.GetElapsedTime(activeAt) > Deadline)
                throw new TimeoutException($"the pipeline has waited {Deadline.TotalSeconds} seconds for {what}");
        }
    }

    /// <summary>Returns the source's activity with its limit.</summary>
    /// <exception cref="TimeoutException">The limit is reached.</exception>
    private string? Limited(string? activity)
    {
        if (activity is null)
            return null;
        var (what, silence) = progress.Step;
        var allowed = SourceLimits.Delay(_reachedLimits);
        var limit = $"{allowed.TotalMinutes} minutes";
        if (silence < allowed)
            return $"{activity}; the copy begins again after {limit} without progress";
        _reachedLimits++;
        throw new TimeoutException($"the pipeline has waited {limit} for {what}: {activity}");
    }

    private async Task<string?> AskAsync(Func<CancellationToken, Task<string?>> ask, CancellationToken cancellation)
    {
        using var timeout = new CancellationTokenSource(AnswerTimeout, progress.Time);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token);
        try
        {
            return await ask(ended.Token).WaitAsync(ended.Token);
        }
        catch (Exception) when (!cancellation.IsCancellationRequested)
        {
            return null; // A database that does not answer shows no activity.
        }
    }
}
