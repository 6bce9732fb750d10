using Millrace.Base;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Running;

/// <summary>
/// Runs the sessions of one target: each copies what is due and follows the journal, in turn. A refusal rolls its
/// session back, so the next one decides about it. It does no I/O but through its parts, and runs in the simulator.
/// </summary>
internal sealed class TargetSessions(RunPolicy policy, RunProgress progress)
{
    private const int RoundsPerSession = 10;
    private static readonly ExponentialBackoff Retries = new(FirstMs: 100, MaxMs: 2000);

    private TableRefusedException? _refused;
    private bool _hasStarted;

    /// <summary>Returns when another session is to follow at once.</summary>
    public async Task RunAsync(RunParts parts, CancellationToken cancellation)
    {
        try
        {
            var cursor = await new SessionStart(parts, policy, progress) { IsFirst = !_hasStarted }
                .RunAsync(Interlocked.Exchange(ref _refused, null), cancellation);
            _hasStarted = true;
            while (await CopyAsync(cursor, cancellation))
                await new Follower(cursor) { EndsIn = state => state.NeedsCopy }.RunAsync(cancellation);
        }
        catch (TableRefusedException refused) when (_hasStarted)
        {
            _refused = refused;
            progress.Enter(RunPhase.Retrying, refused.Message);
        }
        catch (TableRefusedException refused)
        {
            throw new Connect.ConnectorException(
                refused.Message, refused.Remedy ?? $"run 'millrace pipeline resync {policy.Pipeline}'", refused);
        }
    }

    /// <summary>Returns false if the copy needs a new session.</summary>
    private async Task<bool> CopyAsync(TargetCursor cursor, CancellationToken cancellation)
    {
        for (var (rounds, mayFollow) = (0, true); cursor.State.NeedsCopy;)
        {
            if (await cursor.Parts.IsOutdated(cancellation))
                return false;
            string? obstacle;
            await using (var round = new CopyRound(cursor, mayFollow))
            {
                obstacle = await round.RunAsync(cancellation);
                mayFollow &= !round.HasStaged;
            }

            if (obstacle is not null && ++rounds == RoundsPerSession)
                throw new TimeoutException($"a copy cannot begin: {obstacle}");
            if (obstacle is not null)
                await Task.Delay(Retries.Delay(rounds), progress.Time, cancellation);
            if (cursor.TakeRepairs())
                await cursor.CommitAsync([], cancellation);
        }

        return true;
    }
}
