using Millrace.Broker.Cluster;
using Millrace.Broker.Coordinators;
using Millrace.Broker.Network;
using Millrace.Core.Model;
using Millrace.Core.Transactions;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Broker.Requests.Transactions;

/// <summary>
/// EndTxn (key 26), versions 0 to 5. Commits or aborts a transaction. Responds when the decision is on stable storage;
/// the markers are written afterwards. While those of the previous transaction are written, the request waits briefly,
/// because a client's backoff after CONCURRENT_TRANSACTIONS would take longer.
/// Version 5 bumps the producer epoch with each transaction and returns it (KIP-890). A fenced producer gets
/// PRODUCER_FENCED from version 2, INVALID_PRODUCER_EPOCH before.
/// </summary>
internal sealed class EndTxnHandler(ProducerIds producerIds, TransactionCoordinators coordinators)
    : RequestHandler<EndTxnRequest>
{
    private const short FirstVersionWithEpochs = 5;
    private const int PauseCheckMs = 2;
    private const int MaxWaitMs = 100;

    protected override void Handle(PendingRequest pending, EndTxnRequest request) =>
        Decide(pending, request, newProducerId: -1, pending.Loop.Steady + MaxWaitMs);

    private void Decide(PendingRequest pending, EndTxnRequest request, long newProducerId, Instant deadline)
    {
        var response = new EndTxnResponse();
        var raisesEpoch = pending.Version >= FirstVersionWithEpochs;
        var isDecided = true;
        var isPaused = false;
        var isEarly = false;
        var isServed = coordinators.Find(request.TransactionalId)?.Run((core, now, effects) =>
        {
            isPaused = request.Committed && coordinators.Pause.IsPaused(pending.Loop.Steady);
            isDecided = !isPaused && core.EndTransaction(request, response, raisesEpoch, newProducerId, now, effects);
            isEarly = response.ErrorCode == ErrorCode.ConcurrentTransactions && pending.Loop.Steady < deadline;
            if (isDecided && !isEarly)
                effects.Reply(new CoordinatorRequest(_ => Reply(pending, response)), response, afterCommit: true);
        });
        if (isServed != true)
            Refuse(pending, request.TransactionalId.Length == 0
                ? ErrorCode.InvalidRequest
                : coordinators.ErrorFor(request.TransactionalId));
        else if (isPaused)
            pending.Loop.Post(() => pending.Loop.Schedule(
                pending.Loop.Steady + PauseCheckMs, () => Decide(pending, request, newProducerId, deadline)));
        else if (isEarly)
            pending.Loop.Post(() => coordinators.AwaitEnd(
                request.TransactionalId, pending.Loop, deadline,
                () => Decide(pending, request, newProducerId, deadline)));
        else if (!isDecided)
            producerIds.Next((id, _) =>
            {
                if (id < 0)
                    Refuse(pending, ErrorCode.NotCoordinator);
                else
                    Decide(pending, request, id, deadline);
            });
    }

    private static void Reply(PendingRequest pending, EndTxnResponse response)
    {
        response.ErrorCode = FencedError.For(response.ErrorCode, pending.Version);
        pending.Reply(response);
    }

    private static void Refuse(PendingRequest pending, ErrorCode error)
    {
        var response = new EndTxnResponse();
        TransactionErrors.Fail(response, error);
        pending.Reply(response);
    }
}
