using Millrace.Core.Coordinators;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Core.Transactions;

// InitProducerId: ownership of a transactional id.
internal sealed partial class TransactionCoordinator
{
    public int IdCount => _states.All.Count;

    public string? LimitReached => IdCount < settings.MaxIds ? null : "transaction.coordinator.max.ids";

    /// <summary>
    /// Gives the transactional id to the requester with a higher epoch, aborting any open transaction. A request that
    /// names a producer succeeds only if no other producer took the id meanwhile; a retry gets the same response
    /// (KIP-360).
    /// </summary>
    /// <param name="request">The request, with a non-empty transactional id and optionally a producer id and
    /// epoch.</param>
    /// <param name="response">The response to fill in.</param>
    /// <param name="newProducerId">An unused producer id; -1 if none has been allocated yet.</param>
    /// <param name="now">The current time.</param>
    /// <param name="effects">Receives the records to append.</param>
    /// <param name="firstTrustedId">A lower producer id is replaced, because its next epoch may have been given out
    /// before a restore.</param>
    /// <returns>False, with no change, if a new producer id is needed and none was supplied.</returns>
    public bool InitProducerId(
        InitProducerIdRequest request, InitProducerIdResponse response, long newProducerId, Instant now,
        Effects effects, long firstTrustedId = 0)
    {
        var state = _states.Find(request.TransactionalId!);
        var expected = new ProducerIdAndEpoch(request.ProducerId, request.ProducerEpoch);
        var isNamed = expected.Id != NoProducerId;
        if (request.TransactionTimeoutMs <= 0 || request.TransactionTimeoutMs > settings.MaxTimeoutMs)
            return Refuse(response, ErrorCode.InvalidTransactionTimeout);
        if (state is null && LimitReached is not null)
            return Refuse(response, ErrorCode.PolicyViolation);
        if (state is null)
            return TryBegin(request, response, newProducerId, now, effects);
        if (state.IsAwaitedBy(expected))
            return Refuse(response, ErrorCode.ConcurrentTransactions);
        if (isNamed && !MayResume(state, expected))
            return Refuse(response, ErrorCode.ProducerFenced);
        if (isNamed && state.IsOngoing && expected.Epoch != state.ProducerEpoch && expected.Epoch != LastEpoch(state))
            return Refuse(response, ErrorCode.ProducerFenced);
        if (state.IsOngoing)
            Abort(state, now, effects);
        if (state.IsOngoing || state.IsEnding)
            return Refuse(response, ErrorCode.ConcurrentTransactions);

        if (isNamed && expected.Epoch != state.ProducerEpoch)
        {
            return expected.Epoch == LastEpoch(state)
                ? Give(state, state.Producer, expected.Epoch)
                : Refuse(response, ErrorCode.ProducerFenced);
        }

        var last = isNamed ? state.ProducerEpoch : NoEpoch;
        if (!state.IsEpochExhausted && state.ProducerId >= firstTrustedId)
            return Give(state, state.Producer with { Epoch = (short)(state.ProducerEpoch + 1) }, last);
        return newProducerId != NoProducerId && Give(state, new ProducerIdAndEpoch(newProducerId, 0), last);

        bool Give(TransactionState of, ProducerIdAndEpoch producer, short lastEpoch)
        {
            _lastEpochs[of.TransactionalId] = lastEpoch;
            (response.ProducerId, response.ProducerEpoch) = (producer.Id, producer.Epoch);
            TransactionRecords.Store(
                effects, of.Initialize(producer.Id, producer.Epoch, request.TransactionTimeoutMs, now));
            return true;
        }
    }

    private static bool TryBegin(
        InitProducerIdRequest request, InitProducerIdResponse response, long producerId, Instant now, Effects effects)
    {
        if (producerId == NoProducerId)
            return false;
        (response.ProducerId, response.ProducerEpoch) = (producerId, 0);
        TransactionRecords.Store(effects, new TransactionState
        {
            TransactionalId = request.TransactionalId!,
            ProducerId = producerId,
            PreviousProducerId = NoProducerId,
            NextProducerId = NoProducerId,
            ProducerEpoch = 0,
            NextProducerEpoch = NoEpoch,
            TimeoutMs = request.TransactionTimeoutMs,
            Status = TransactionStatus.Empty,
            Partitions = [],
            UpdatedAt = now,
            StartedAt = null,
            ClientTransactionVersion = 0,
        });
        return true;
    }

    /// <summary>
    /// Whether the requester has the current producer id, or the previous one with its epochs exhausted; it may have
    /// missed the response with the new id.
    /// </summary>
    private static bool MayResume(TransactionState state, ProducerIdAndEpoch expected) =>
        expected.Id == state.ProducerId
        || (expected.Id == state.PreviousProducerId && expected.Epoch >= short.MaxValue - 1);

    private short LastEpoch(TransactionState state) => _lastEpochs.GetValueOrDefault(state.TransactionalId, NoEpoch);

    private static bool Refuse(InitProducerIdResponse response, ErrorCode error)
    {
        TransactionErrors.Fail(response, error);
        return true;
    }
}
