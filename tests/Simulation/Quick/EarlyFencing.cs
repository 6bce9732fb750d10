using Millrace.Broker.Coordinators;
using Millrace.Broker.Network;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Simulation.Quick;

/// <summary>A planted bug: an EndTxn with the new epoch is fenced while the last one's markers are written.</summary>
internal sealed class EarlyFencing(RequestHandler right, TransactionCoordinators coordinators) : RequestHandler
{
    private const short FirstVersionWithEpochs = 5;

    public override void Handle(PendingRequest pending, ref WireReader body)
    {
        var copy = body;
        var request = new EndTxnRequest();
        request.Read(ref copy, pending.Version);
        var ending = coordinators.Find(request.TransactionalId)?.Read(core => core.Ending(request.TransactionalId));
        if (pending.Version >= FirstVersionWithEpochs && ending?.ProducerEpoch == request.ProducerEpoch)
            pending.Reply(new EndTxnResponse { ErrorCode = ErrorCode.ProducerFenced });
        else
            right.Handle(pending, ref body);
    }
}
