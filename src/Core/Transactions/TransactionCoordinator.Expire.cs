using Millrace.Base;
using Millrace.Core.Coordinators;
using Millrace.Core.Model;

namespace Millrace.Core.Transactions;

// Background work: sending markers, aborting timed-out transactions and expiring unused transactional ids.
internal sealed partial class TransactionCoordinator
{
    /// <summary>Does the work that is due and returns when to call again, which is now if more may remain.</summary>
    public Instant Expire(Instant now, Effects effects)
    {
        SendMarkers(effects);
        while (HasBatchCapacity(effects)
            && _deadlines.TryPeek(out var id, out var due) && due <= now)
        {
            _deadlines.Dequeue();
            if (_armed.GetValueOrDefault(id) != due)
                continue;
            _armed.Remove(id);
            if (_states.Find(id) is not { IsOngoing: true } state)
                continue;
            if (state.Deadline <= now)
                Abort(state, now, effects);
            else
                Arm(state);
        }

        ForgetUnused(now, effects);
        if (effects.RecordCount > 0)
            return now;
        return _deadlines.TryPeek(out _, out var first) ? Instant.Min(first, _nextCheck) : _nextCheck;
    }

    private void SendMarkers(Effects effects)
    {
        foreach (var id in _unsent)
        {
            var state = _states.Find(id)!;
            Invariant.That(state.IsEnding);
            effects.Send(new TransactionMarkers(
                id, state.Producer, state.Status == TransactionStatus.PrepareCommit, state.Partitions)
            {
                // In a loaded record, the version may be that of the transaction's Produce requests, not of its end.
                RaisesEpoch = state.ClientTransactionVersion >= EpochsVersion && _lastEpochs.ContainsKey(id),
                InheritedEpoch = _inheritedEpochs.TryGetValue(id, out var epoch) ? epoch : null,
            });
        }

        _unsent.Clear();
    }

    private void ForgetUnused(Instant now, Effects effects)
    {
        if (_nextCheck <= now)
        {
            foreach (var state in _states.All.Where(state => IsUnused(state, now)))
                _unused.Enqueue(state.TransactionalId);
            _nextCheck = now + settings.ExpirationCheckIntervalMs;
        }

        while (HasBatchCapacity(effects) && _unused.TryDequeue(out var id))
            if (_states.Find(id) is { } state && IsUnused(state, now))
                TransactionRecords.Delete(effects, id);
    }

    private bool HasBatchCapacity(Effects effects) =>
        effects.RecordCount < settings.MaxExpiredRecords && effects.RecordBytes < settings.MaxExpiredBytes;

    private bool IsUnused(TransactionState state, Instant now) =>
        !state.IsOngoing && !state.IsEnding && state.UpdatedAt + settings.IdExpirationMs <= now;
}
