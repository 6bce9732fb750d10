using Millrace.Base;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Pipelines.Status;

namespace Millrace.Pipelines.Running;

/// <summary>
/// Keeps one target equal to its source, in one session after another. A session begins from what the target has
/// stored, so a crash, a lost connection and a refusal all take the same path.
/// </summary>
/// <param name="open">Connects, with the secrets as they are now.</param>
internal sealed class TargetRun(Func<CancellationToken, Task<RunParts>> open, RunPolicy policy, RunProgress progress)
{
    /// <summary>The one step without a deadline here, because the plain sink that does it has its own.</summary>
    public const string TakeoverStep = "the target to take the unread records of the topics";

    private static readonly ExponentialBackoff Retries = new(FirstMs: 100, MaxMs: 2000);
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(250);

    private readonly Watchdog _watchdog = new(progress);
    private readonly TargetSessions _sessions = new(policy, progress);

    /// <summary>Runs until it is cancelled. After a failure it waits for a request, or a changed capture.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        for (var failures = 0; ; cancellation.ThrowIfCancellationRequested())
        {
            var (requested, capture) = (LastRequest(), policy.Capture());
            try
            {
                await _watchdog.RunAsync(RunSessionAsync, cancellation);
            }
            catch (Exception e)
                when (e is ConnectorException or ConfigException && !cancellation.IsCancellationRequested)
            {
                progress.Fail(e);
                while (LastRequest() <= Math.Max(requested, progress.Summary.RepairId) && !HasChanged(capture))
                    await Task.Delay(Tick, progress.Time, cancellation);
                progress.Enter(RunPhase.Starting);
            }
            catch (Exception e) when (!cancellation.IsCancellationRequested) // Each driver has its own exceptions.
            {
                failures = progress.Summary.Phase == RunPhase.Following ? 0 : failures + 1;
                progress.Note("retry", $"trying again: {(IsBug(e) ? e.ToString() : e.Message)}", NoticeLevel.Warning);
                progress.Update(report => report with { Retries = report.Retries + 1 });
                progress.Enter(RunPhase.Retrying, e.Message);
                await Task.Delay(Retries.Delay(failures), progress.Time, cancellation);
            }
        }
    }

    private static bool IsBug(Exception error) => error is InvariantBrokenException or NullReferenceException
        or ArgumentException or InvalidCastException or KeyNotFoundException or IndexOutOfRangeException
        or InvalidOperationException;

    private bool HasChanged(IReadOnlyDictionary<string, string> before)
    {
        var now = policy.Capture();
        return now.Except(before).Concat(before.Except(now)).Any(it => it.Key != JournalProperties.Repairs.Name);
    }

    private long LastRequest() => policy.Repairs() is [.., var last] ? last.Id : 0;

    private async Task RunSessionAsync(CancellationToken cancellation)
    {
        progress.Await("a connection to the target");
        await using var parts = await open(cancellation);
        _watchdog.Watched = parts;
        await _sessions.RunAsync(parts, cancellation);
    }
}
