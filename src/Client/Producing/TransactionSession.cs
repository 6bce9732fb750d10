using Millrace.Base;
using Millrace.Client.Routing;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Client.Producing;

/// <summary>
/// A producer's dealings with its transaction coordinator (KIP-98). Each request follows the coordinator when it moves
/// and is repeated on retriable errors. Its calls block.
/// </summary>
internal sealed class TransactionSession(
    RequestRouter router, ProducerOptions options, StallWatch watch, Action<Notice> log) : IDisposable
{
    private readonly HashSet<ProducerPartition> _added = [];
    private BlockingLink? _coordinator;
    private long _begunAt;

    public long ProducerId { get; private set; } = -1;

    public short Epoch { get; private set; } = -1;

    public bool IsOpen => _added.Count > 0;

    /// <summary>Whether the open transaction is older than its timeout, so that the coordinator may end it.</summary>
    public bool HasTimedOut =>
        IsOpen && Environment.TickCount64 - _begunAt >= options.TransactionTimeout.TotalMilliseconds;

    /// <summary>Whether an EndTxn of this epoch went unanswered, so that it could still end a later transaction.
    /// </summary>
    public bool HasLostEnd { get; private set; }

    /// <summary>
    /// Obtains the next epoch, which fences earlier producers and requests. After the first call it fails if another
    /// producer has taken over (KIP-360).
    /// </summary>
    public void Initialize(CancellationToken cancellation)
    {
        var request = new InitProducerIdRequest
        {
            TransactionalId = options.TransactionalId,
            TransactionTimeoutMs = (int)options.TransactionTimeout.TotalMilliseconds,
            ProducerId = ProducerId,
            ProducerEpoch = Epoch,
        };
        var result = Call<InitProducerIdResponse>(ApiKey.InitProducerId, request, 4,
            response => (response.ErrorCode, options.TransactionalId), cancellation);
        (ProducerId, Epoch, HasLostEnd) = (result.ProducerId, result.ProducerEpoch, false);
    }

    /// <summary>Whether the partition is in the open transaction.</summary>
    public bool Has(ProducerPartition partition) => _added.Contains(partition);

    /// <summary>Adds partitions to the transaction; the first one begins it.</summary>
    public void Add(IEnumerable<ProducerPartition> partitions, CancellationToken cancellation)
    {
        if (!IsOpen)
            _begunAt = Environment.TickCount64;
        var added = partitions.Where(_added.Add).ToList();
        if (added.Count == 0)
            return;
        var request = new AddPartitionsToTxnRequest
        {
            V3AndBelowTransactionalId = options.TransactionalId,
            V3AndBelowProducerId = ProducerId,
            V3AndBelowProducerEpoch = Epoch,
            V3AndBelowTopics =
            [
                .. added.GroupBy(partition => partition.Topic).Select(topic => new AddPartitionsToTxnRequest.Topic
                {
                    Name = topic.Key.Name,
                    Partitions = [.. topic.Select(partition => partition.Index)],
                }),
            ],
        };
        Call<AddPartitionsToTxnResponse>(ApiKey.AddPartitionsToTxn, request, 3,
            response => response.ResultsByTopicV3AndBelow
                .SelectMany(topic => topic.ResultsByPartition, (topic, it) => (it.PartitionErrorCode, topic.Name))
                .FirstOrDefault(it => it.PartitionErrorCode is not (ErrorCode.None or ErrorCode.OperationNotAttempted)),
            cancellation);
    }

    public void End(bool commits, CancellationToken cancellation)
    {
        var request = new EndTxnRequest
        {
            TransactionalId = options.TransactionalId,
            ProducerId = ProducerId,
            ProducerEpoch = Epoch,
            Committed = commits,
        };
        Call<EndTxnResponse>(
            ApiKey.EndTxn, request, 4, response => (response.ErrorCode, options.TransactionalId), cancellation);
        _added.Clear();
    }

    public void Dispose()
    {
        _coordinator?.Dispose();
        _coordinator = null;
    }

    private TResponse Call<TResponse>(ApiKey key, IMessage request, short highest,
        Func<TResponse, (ErrorCode Code, string Subject)> errorOf, CancellationToken cancellation)
        where TResponse : IMessage, new()
    {
        for (ProducerRetries? retries = null; ;)
        {
            ClusterException error;
            try
            {
                _coordinator ??= new BlockingLink(router.FindCoordinatorAsync(CoordinatorKey.Transaction,
                    options.TransactionalId, cancellation).GetAwaiter().GetResult().Endpoint, watch);
                _coordinator.Send(key, request, highest, cancellation);
                var response = _coordinator.Receive<TResponse>(cancellation);
                var (code, subject) = errorOf(response);
                if (code == ErrorCode.None)
                    return response;
                error = ClusterException.Of(code, subject);
            }
            catch (ClusterException e)
            {
                HasLostEnd |= key == ApiKey.EndTxn && e is ClusterUnreachableException { WasSent: true };
                error = e;
            }

            if (error.Code is ErrorCode.NetworkException or ErrorCode.NotCoordinator
                or ErrorCode.CoordinatorNotAvailable)
                Dispose();
            (retries ??= new ProducerRetries(router.Settings, log)).Pause(error, cancellation);
        }
    }
}
