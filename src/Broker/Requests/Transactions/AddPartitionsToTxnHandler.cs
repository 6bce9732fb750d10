using Millrace.Broker.Coordinators;
using Millrace.Broker.Network;
using Millrace.Core.Authorization;
using Millrace.Core.Model;
using Millrace.Core.Transactions;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Broker.Requests.Transactions;

/// <summary>
/// AddPartitionsToTxn (key 24), versions 0 to 5. Adds partitions to a transaction: all of them, or none if one does not
/// exist or is denied.
/// From version 4 a request has several transactions and may only verify, as brokers do (KIP-890). While the producer's
/// previous transaction is ending, the response waits briefly, because a client's backoff after CONCURRENT_TRANSACTIONS
/// would take longer. An empty transaction list, to which Kafka never responds, closes the connection. So does one of
/// more than 10,000, which would block the loop.
/// </summary>
internal sealed class AddPartitionsToTxnHandler(TransactionCoordinators coordinators)
    : RequestHandler<AddPartitionsToTxnRequest>
{
    private const short FirstVersionWithMany = 4;
    private const short FirstVersionWithEpochs = 5;
    private const int MaxTransactions = 10_000;
    private const int MaxWaitMs = 100;

    /// <summary>A broker's other transactions wait behind its request, and the broker asks again by itself.</summary>
    private const int MaxBatchWaitMs = 20;

    protected override void Handle(PendingRequest pending, AddPartitionsToTxnRequest request)
    {
        if (pending.Version < FirstVersionWithMany)
        {
            var requester = new TransactionalProducer(
                request.V3AndBelowTransactionalId, request.V3AndBelowProducerId, request.V3AndBelowProducerEpoch);
            Decide(pending, requester, request.V3AndBelowTopics, isVerifying: false, topics =>
                pending.Reply(new AddPartitionsToTxnResponse { ResultsByTopicV3AndBelow = topics }));
        }
        else if (!pending.Access.Allows(AclOperation.ClusterAction, ResourceType.Cluster, Access.Cluster))
        {
            pending.Reply(new AddPartitionsToTxnResponse { ErrorCode = ErrorCode.ClusterAuthorizationFailed });
        }
        else if (request.Transactions.Count is 0 or > MaxTransactions)
        {
            pending.Refuse($"AddPartitionsToTxn of {request.Transactions.Count} transactions");
        }
        else
        {
            DecideAll(pending, request.Transactions);
        }
    }

    /// <summary>Handles several transactions and responds when the last has its result.</summary>
    private void DecideAll(PendingRequest pending, List<AddPartitionsToTxnRequest.Transaction> transactions)
    {
        var response = new AddPartitionsToTxnResponse();
        var open = transactions.Count;
        foreach (var transaction in transactions)
        {
            var requester = new TransactionalProducer(
                transaction.TransactionalId, transaction.ProducerId, transaction.ProducerEpoch);
            var result = new AddPartitionsToTxnResponse.Result { TransactionalId = transaction.TransactionalId };
            response.ResultsByTransaction.Add(result);
            Decide(pending, requester, transaction.Topics, transaction.VerifyOnly, topics =>
            {
                result.TopicResults = topics;
                if (Interlocked.Decrement(ref open) == 0)
                    pending.Reply(response);
            });
        }
    }

    private void Decide(
        PendingRequest pending, TransactionalProducer requester, List<AddPartitionsToTxnRequest.Topic> wanted,
        bool isVerifying, Action<List<AddPartitionsToTxnResponse.TopicResult>> answer)
    {
        var partitions = wanted.SelectMany(
            topic => topic.Partitions, (topic, index) => new TopicPartition(topic.Name, index)).Distinct().ToList();
        var image = coordinators.Image;
        var isOfClient = pending.Version < FirstVersionWithMany;
        var mayWrite = !isOfClient
            || pending.Access.Allows(AclOperation.Write, ResourceType.TransactionalId, requester.TransactionalId);
        var problems = partitions.ConvertAll(Problem);
        if (!mayWrite || problems.Exists(problem => problem is not null))
        {
            Answer([.. problems.Select(problem => problem ?? ErrorCode.OperationNotAttempted)]);
            return;
        }

        short? addsAs = isVerifying ? null
            : pending.Version >= FirstVersionWithEpochs ? TransactionCoordinator.EpochsVersion
            : (short)0;
        var deadline = pending.Loop.Steady + (pending.Version < FirstVersionWithMany ? MaxWaitMs : MaxBatchWaitMs);
        Attempt();

        ErrorCode? Problem(TopicPartition id) => !mayWrite ? ErrorCode.TransactionalIdAuthorizationFailed
            : isOfClient && !pending.Access.Allows(AclOperation.Write, ResourceType.Topic, id.Topic)
                ? ErrorCode.TopicAuthorizationFailed
            : image.Find(id.Topic)?.Has(id.Partition) == true ? null
            : ErrorCode.UnknownTopicOrPartition;

        void Attempt() => coordinators.Admit(requester, partitions, addsAs, errors =>
        {
            if (errors.Contains(ErrorCode.ConcurrentTransactions) && pending.Loop.Steady < deadline)
                pending.Loop.Post(
                    () => coordinators.AwaitEnd(requester.TransactionalId, pending.Loop, deadline, Attempt));
            else
                Answer(errors);
        });

        void Answer(ErrorCode[] errors)
        {
            var byPartition = partitions.Zip(errors).ToDictionary();
            answer(wanted.ConvertAll(topic => new AddPartitionsToTxnResponse.TopicResult
            {
                Name = topic.Name,
                ResultsByPartition = topic.Partitions.ConvertAll(index => new AddPartitionsToTxnResponse.PartitionResult
                {
                    PartitionIndex = index,
                    PartitionErrorCode = FencedError.For(byPartition[new(topic.Name, index)], pending.Version),
                }),
            }));
        }
    }
}
