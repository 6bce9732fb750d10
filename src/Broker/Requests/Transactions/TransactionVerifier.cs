using Millrace.Broker.Coordinators;
using Millrace.Core.Model;
using Millrace.Core.Transactions;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Broker.Requests.Transactions;

/// <summary>
/// Verifies that partitions are in a transaction before its records are written to them (KIP-890). Otherwise the
/// transaction would hang there without a marker.
/// 1. Records written in <c>use</c> are followed by the transaction's marker: the partition's membership is on stable
/// storage, and the transaction cannot end before <c>use</c> returns.
/// 2. While the previous transaction is ending, verification waits for a limited time.
/// </summary>
internal sealed class TransactionVerifier(TransactionCoordinators coordinators)
{
    private const int MaxWaitMs = 1_000;

    /// <summary>Verifies or adds the partitions, then calls <paramref name="use"/> once.</summary>
    /// <param name="loop">The loop on which <paramref name="use"/> is called later.</param>
    /// <param name="requester">The producer.</param>
    /// <param name="partitions">The partitions, which must exist.</param>
    /// <param name="adds">Whether to add those that are not part of the transaction.</param>
    /// <param name="use">Gets each partition's error. It runs under the shard's lock, so it must not respond.</param>
    public void Verify(
        ILoop loop, TransactionalProducer requester, IReadOnlyCollection<TopicPartition> partitions, bool adds,
        Action<Func<TopicPartition, ErrorCode>> use)
    {
        var deadline = loop.Steady + MaxWaitMs;
        Attempt();

        void Attempt()
        {
            var response = new AddOffsetsToTxnResponse();
            var isServed = coordinators.Find(requester.TransactionalId)?.Run((core, now, effects) =>
            {
                if (adds)
                    response.ErrorCode = core.AddPartitions(
                        requester, partitions, TransactionCoordinator.EpochsVersion, now, effects);
                effects.Reply(
                    new CoordinatorRequest(_ => loop.Post(() => Use(response.ErrorCode))), response, afterCommit: true);
            });
            if (isServed != true)
                loop.Post(() => use(_ => ErrorCode.CoordinatorNotAvailable));
        }

        void Use(ErrorCode error)
        {
            var isUsed = false;
            var isServed = error != ErrorCode.None || coordinators.Find(requester.TransactionalId)?.Read(core =>
            {
                error = core.VerifyPartition(requester, partitions.First());
                isUsed = error != ErrorCode.ConcurrentTransactions;
                if (isUsed)
                    use(partition => core.VerifyPartition(requester, partition));
                return core;
            }) is not null;
            if (isUsed)
                return;
            if (isServed && error == ErrorCode.ConcurrentTransactions && loop.Steady < deadline)
                coordinators.AwaitEnd(requester.TransactionalId, loop, deadline, Attempt);
            else
                use(_ => isServed ? error : ErrorCode.NotCoordinator);
        }
    }
}
