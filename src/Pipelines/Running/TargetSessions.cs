using Millrace.Base;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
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
    private const int MaxLostCopies = 2;
    private static readonly ExponentialBackoff Retries = new(FirstMs: 100, MaxMs: 2000);

    private readonly RetainedRows _retained = new();
    private readonly AtomicCopies _atomic = new(progress);
    private TableRefusedException? _refused;
    private bool _hasStarted;

    /// <summary>Whether a copy has loaded rows, and the target has not followed the journal since.</summary>
    private bool _hasStaged;
    private int _lostCopies;

    /// <summary>False after a switch has refused another table's migration: each such refusal repeats the load.
    /// </summary>
    private bool _mayCarry = true;

    private CopyBatches Batches => field ??= new(policy, progress);

    /// <summary>Returns when another session is to follow at once.</summary>
    public async Task RunAsync(RunParts parts, CancellationToken cancellation)
    {
        try
        {
            var cursor = await new SessionStart(parts, policy, progress) { IsFirst = !_hasStarted }
                .RunAsync(Interlocked.Exchange(ref _refused, null), cancellation);
            _hasStarted = true;
            cursor.Atomic = _atomic;
            _atomic.IsAwaited &= !cursor.State.MustStandStill;
            if (_atomic.IsAwaited)
                progress.Enter(RunPhase.Copying);
            while (await CopyUnlessPausedAsync(cursor, cancellation))
                await (cursor.State.LackingDetails.Any()
                    ? new DefinitionRound(cursor).RunAsync(cancellation) : FollowAsync(cursor, cancellation));
        }
        catch (MigrationDeferredException)
        {
            _atomic.IsAwaited = true;
        }
        catch (ConnectorException)
        {
            _atomic.Reset();
            throw;
        }
        catch (OutdatedSessionException)
        {
            progress.Enter(RunPhase.Starting);
        }
        catch (SnapshotExpiredException)
        {
            progress.Enter(RunPhase.Copying);
        }
        catch (JournalLostException lost) when (_hasStaged)
        {
            _hasStaged = false;
            if (++_lostCopies < MaxLostCopies)
                throw;
            throw new ConnectorException(
                $"the source changes more during a copy than the journal keeps: {lost.Message}",
                $"raise {JournalProperties.MaxBytes.Name} of the source connector, and run "
                + Remedy.Resume(policy.Pipeline), lost);
        }
        catch (TableRefusedException refused) when (_hasStarted)
        {
            _refused = refused;
            if (refused.IsOfMigration)
                progress.Enter(RunPhase.Copying);
            else
                progress.Enter(RunPhase.Retrying, refused.Message);
        }
        catch (TableRefusedException refused)
        {
            throw new ConnectorException(
                refused.Message, refused.Remedy ?? ("run " + Remedy.Resync(policy.Pipeline)), refused)
            { Code = TableRefusedException.Code, Table = refused.Table };
        }
    }

    private async Task FollowAsync(TargetCursor cursor, CancellationToken cancellation)
    {
        var start = cursor.Position;
        try
        {
            await new Follower(cursor)
            {
                EndsIn = state => state.NeedsCopy || state.LackingDetails.Any(),
                ReadsEarly = cursor.Parts.Target.Abilities.RollsBack,
                Idle = policy.IdleCheck is { } interval && cursor.Parts.Cutover is null
                    ? new IdlePace(interval, progress.Time) : null,
            }.RunAsync(cancellation);
        }
        finally
        {
            if (cursor.Position != start)
                (_hasStaged, _lostCopies) = (false, 0);
        }
    }

    /// <summary>A first copy whose last tables are set aside or deselected still needs a round that ends it.</summary>
    private bool IsCopyDue(TargetCursor cursor) =>
        cursor.State.NeedsCopy || !cursor.State.HasCopied || _atomic.IsAwaited;

    /// <inheritdoc cref="CopyAsync"/>
    private async Task<bool> CopyUnlessPausedAsync(TargetCursor cursor, CancellationToken cancellation)
    {
        if (policy.Pause is not { } pause || !IsCopyDue(cursor))
            return await CopyAsync(cursor, cancellation);
        await pause.AwaitEndAsync(cursor, cancellation);
        var isCopied = false;
        if (!await pause.TryReadAsync(async token => isCopied = await CopyAsync(cursor, token), cancellation))
            _hasStaged = false;
        return isCopied;
    }

    /// <summary>Returns false if the copy needs a new session.</summary>
    private async Task<bool> CopyAsync(TargetCursor cursor, CancellationToken cancellation)
    {
        for (var (rounds, mayFollow) = (0, true); IsCopyDue(cursor);)
        {
            if (await cursor.Parts.IsOutdated(cancellation))
                return false;
            string? obstacle;
            var start = cursor.Position;
            await using (var round = new CopyRound(cursor, _retained, Batches, mayFollow) { MayCarry = _mayCarry })
            {
                try
                {
                    obstacle = await round.RunAsync(cancellation);
                }
                catch (Exception e) when (round.IsAtomic)
                {
                    if (_atomic.Fail(start, e))
                        throw;
                    return false;
                }
                catch (TableRefusedException refused) when (round.HasStaged && round.Carried.Contains(refused.Table))
                {
                    _mayCarry = false;
                    throw;
                }
                finally
                {
                    _hasStaged |= round.HasStaged;
                }
                mayFollow = obstacle is null || (mayFollow && !round.HasStaged);
            }

            _atomic.IsAwaited &= obstacle is not null && cursor.Position.Offset == start.Offset;
            _mayCarry |= obstacle is null;
            rounds = obstacle is null ? 0 : rounds + 1;
            if (rounds == RoundsPerSession)
                throw new TimeoutException($"a copy cannot begin: {obstacle}");
            if (obstacle is not null)
                await Task.Delay(Retries.Delay(rounds), progress.Time, cancellation);
            if (cursor.TakeRepairs())
                await cursor.CommitAsync([], cancellation);
        }

        return true;
    }
}
