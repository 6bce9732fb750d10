using System.Diagnostics.CodeAnalysis;
using Millrace.Base;

namespace Millrace.Backups.Points;

/// <summary>Repeats the tasks of a backup. One that keeps failing backs off, and is reported as a problem.</summary>
internal sealed class BackupRounds(TimeProvider time, Action<Notice> log)
{
    public const string ProblemKind = "backup_failing";

    /// <summary>A round fails whenever a leader moves at the wrong moment, which is no problem yet.</summary>
    private static readonly TimeSpan ToleratedFailure = TimeSpan.FromSeconds(15);

    private static readonly ExponentialBackoff Backoff = new(FirstMs: 250, MaxMs: 10_000);

    private volatile bool _isStopped;

    /// <summary>Returns why the work has failed; null if it has not.</summary>
    [SuppressMessage("Design", "CA1031", Justification = "A backup that ended on any failure would end in silence.")]
    public static async Task<string?> FailureOfAsync(Func<Task> work)
    {
        try
        {
            await work();
            return null;
        }
        catch (Exception failure)
        {
            return failure is OperationCanceledException ? "it takes too long" : failure.Message.TrimEnd('.');
        }
    }

    public void Start(string subject, TimeSpan interval, Func<Task> round) => _ = RepeatAsync(subject, interval, round);

    /// <summary>No further round begins.</summary>
    public void Stop() => _isStopped = true;

    private async Task RepeatAsync(string subject, TimeSpan interval, Func<Task> round)
    {
        await Task.Yield();
        var succeededAt = time.GetTimestamp();
        for (var failures = 0; !_isStopped;)
        {
            var reason = await FailureOfAsync(round);
            if (reason is null)
            {
                (failures, succeededAt) = (0, time.GetTimestamp());
                log.Resolve(ProblemKind, subject);
            }
            else if (failures > 0 && time.GetElapsedTime(succeededAt) > ToleratedFailure && !_isStopped)
            {
                Report(subject, reason);
            }

            await Task.Delay(reason is null ? interval : Backoff.Delay(failures++), time);
        }
    }

    private void Report(string subject, string reason) => log.Report(new Problem(
        ProblemKind, ProblemSeverity.Warning, $"Cannot store the backup's {subject}: {reason}.",
        "Remove the cause. Until then a restore returns to an older state, and tiered topics are not compacted.")
    {
        Subject = subject,
    });
}
