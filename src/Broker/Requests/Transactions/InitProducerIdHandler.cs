using Millrace.Broker.Cluster;
using Millrace.Broker.Coordinators;
using Millrace.Broker.Network;
using Millrace.Core.Authorization;
using Millrace.Core.Transactions;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Broker.Requests.Transactions;

/// <summary>
/// InitProducerId (key 22), versions 0 to 5. An idempotent producer always gets a new id. A transactional producer gets
/// its id with a higher epoch, which fences earlier instances.
/// From version 3 a producer may send its id and epoch to resume after an error (KIP-360). An open transaction is
/// aborted, and the client gets CONCURRENT_TRANSACTIONS until that is complete. A fenced producer gets PRODUCER_FENCED
/// from version 4, INVALID_PRODUCER_EPOCH before.
/// </summary>
internal sealed class InitProducerIdHandler(ProducerIds producerIds, TransactionCoordinators coordinators)
    : RequestHandler<InitProducerIdRequest>
{
    private const short FirstVersionWithFenced = 4;

    protected override void Handle(PendingRequest pending, InitProducerIdRequest request)
    {
        if (request.TransactionalId is { } name
            && !pending.Access.Allows(AclOperation.Write, ResourceType.TransactionalId, name))
            Refuse(pending, ErrorCode.TransactionalIdAuthorizationFailed);
        else if (request.TransactionalId is null && !MayBeIdempotent(pending))
            Refuse(pending, ErrorCode.ClusterAuthorizationFailed);
        else if (request.ProducerId < 0 != request.ProducerEpoch < 0 || request.TransactionalId is "")
            Refuse(pending, ErrorCode.InvalidRequest);
        else if (request.TransactionalId is null)
            producerIds.Next((id, error) =>
            {
                if (error != ErrorCode.None)
                    Refuse(pending, error);
                else
                    pending.Reply(new InitProducerIdResponse { ProducerId = id, ProducerEpoch = 0 });
            });
        else
            Decide(pending, request, newProducerId: -1);
    }

    private static bool MayBeIdempotent(PendingRequest pending) =>
        pending.Permissions?.AllowsAny(AclOperation.Write, ResourceType.Topic) != false
        || pending.Access.Allows(AclOperation.IdempotentWrite, ResourceType.Cluster, Access.Cluster);

    private void Decide(PendingRequest pending, InitProducerIdRequest request, long newProducerId)
    {
        var response = new InitProducerIdResponse();
        var isDecided = true;
        var isServed = coordinators.Find(request.TransactionalId!)?.Run((core, now, effects) =>
        {
            isDecided = core.InitProducerId(request, response, newProducerId, now, effects, producerIds.FirstTrusted);
            if (isDecided)
                effects.Reply(new CoordinatorRequest(_ => Reply(pending, response)), response, afterCommit: true);
        });
        if (isServed != true)
            Refuse(pending, coordinators.ErrorFor(request.TransactionalId!));
        else if (!isDecided)
            producerIds.Next((id, _) =>
            {
                if (id < 0)
                    Refuse(pending, ErrorCode.NotCoordinator);
                else
                    Decide(pending, request, id);
            });
    }

    private static void Reply(PendingRequest pending, InitProducerIdResponse response)
    {
        if (response.ErrorCode == ErrorCode.ProducerFenced && pending.Version < FirstVersionWithFenced)
            response.ErrorCode = ErrorCode.InvalidProducerEpoch;
        pending.Reply(response);
    }

    private static void Refuse(PendingRequest pending, ErrorCode error)
    {
        var response = new InitProducerIdResponse();
        TransactionErrors.Fail(response, error);
        pending.Reply(response);
    }
}
