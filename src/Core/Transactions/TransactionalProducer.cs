using Millrace.Core.Model;

namespace Millrace.Core.Transactions;

/// <summary>The sender of a transactional request: a transactional id and the producer that claims it.</summary>
internal readonly record struct TransactionalProducer(string TransactionalId, ProducerIdAndEpoch Producer)
{
    public TransactionalProducer(string transactionalId, long producerId, short producerEpoch)
        : this(transactionalId, new ProducerIdAndEpoch(producerId, producerEpoch))
    {
    }
}
