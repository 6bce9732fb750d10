using Millrace.Base;
using Millrace.Client;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Status;

namespace Millrace.Pipelines.Running;

/// <summary>
/// Gives each wait of a session a reason and a deadline. A wait may last while a database says that it works or waits
/// for the session, or while the session computes. Otherwise the connection counts as frozen, and the session is ended.
/// A wait for the source has a limit even then, because the copy's snapshot and slot burden the source meanwhile.
/// </summary>
internal sealed class Watchdog(RunProgress progress)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ReportAfter = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Doubles each time that it is reached, so that a slow step which shows no activity still ends.</summary>
    private static readonly ExponentialBackoff Deadlines =
        new(FirstMs: 20_000, MaxMs: 10 * TimeSpan.MillisecondsPerMinute);

    /// <summary>Doubles each time that it is reached, so that a source with long transactions is still copied.
    /// </summary>
    private static readonly ExponentialBackoff SourceLimits =
        new(FirstMs: 10 * TimeSpan.MillisecondsPerMinute, MaxMs: TimeSpan.MillisecondsPerDay);

    private int _reachedLimits;
    private int _reachedDeadlines;

    /// <summary>The target's position at the last deadline.</summary>
    private JournalPosition? _stoodAt;

    /// <summary>The session's parts, once it has connected.</summary>
    public RunParts? Watched { get; set; }

    /// <exception cref="TimeoutException">The session has stood still.</exception>
    public async Task RunAsync(Func<CancellationToken, Task> session, CancellationToken cancellation)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Watched = null;
        var work = new OwnWork();
        var (running, watching) = (work.RunAsync(session, ended.Token), WatchAsync(work, ended.Token));
        var first = await Task.WhenAny(running, watching);
        await ended.CancelAsync();

        // A driver that ignores the cancellation must not hold up the next session, which fences it.
        await Task.WhenAll(running, watching).WaitAsync(AnswerTimeout, progress.Time, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        progress.EndCopy();
        await first;
    }

    private async Task WatchAsync(OwnWork work, CancellationToken cancellation)
    {
        for (var activeAt = progress.Time.GetTimestamp(); ;)
        {
            await SharedTicks.NextAsync(Interval, progress.Time, cancellation);
            var activity = progress.Step.Silence < ReportAfter || Watched is not { } parts ? null
                : progress.Step.What == JournalSearch.Capture && parts.IsCaptureBusy() ? "it reads a large transaction"
                : await AskAsync(parts.Target.ActivityAsync, cancellation)
                    ?? Limited(await AskAsync(parts.SourceActivityAsync, cancellation) ?? ActivityOf(work));
            var (what, silence) = progress.Step;
            var waiting = silence < ReportAfter ? null
                : $"waiting for {what}" + (activity is null ? "" : $": {activity}");
            progress.Update(report => report with { Waiting = waiting });
            if (activity is not null || what == TargetRun.TakeoverStep)
                activeAt = progress.Time.GetTimestamp();
            RequireProgress(what, silence, progress.Time.GetElapsedTime(activeAt));
        }
    }

    /// <summary>Work for other tables must not hide a copy that stands still.</summary>
    private string? ActivityOf(OwnWork work) => work.IsRunning && !progress.IsStaging ? "Millrace is computing" : null;

    /// <exception cref="TimeoutException">The deadline is reached.</exception>
    private void RequireProgress(string what, TimeSpan silence, TimeSpan inactivity)
    {
        var report = progress.Summary;
        if (report.Phase == RunPhase.Following && report.Position?.Offset != _stoodAt?.Offset)
            _reachedDeadlines = 0;

        // Connecting and waiting for the capture lose nothing in a retry, and an outage must not slow the recovery.
        var grows = Watched is not null && what != JournalSearch.Capture;
        var deadline = Deadlines.Delay(grows ? _reachedDeadlines : 0);
        if (silence <= deadline || inactivity <= deadline)
            return;
        if (grows)
            _reachedDeadlines++;
        _stoodAt = report.Position;
        throw new TimeoutException($"the pipeline has waited {deadline.TotalSeconds} seconds for {what}");
    }

    /// <summary>Returns the source's or the session's activity with its limit.</summary>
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
