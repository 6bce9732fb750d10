using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Coordinators;
using Millrace.Core.Model;
using Millrace.Core.Transactions;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Broker.Coordinators;

/// <summary>The shards of the transaction coordinator, on the partitions of <c>__transaction_state</c>.</summary>
/// <param name="deliver">Starts the delivery of a transaction's markers.</param>
internal sealed class TransactionCoordinators(ShardSetup setup, BrokerSettings settings, Action<MarkerDelivery> deliver)
    : CoordinatorShards<TransactionCoordinator>(TopicName.TransactionState, setup)
{
    private readonly Action<MarkerDelivery> _deliver = deliver;
    private readonly TransactionSettings _settings = new()
    {
        MaxTimeoutMs = settings[BrokerConfigs.TransactionMaxTimeoutMs],
        MaxIds = settings[BrokerConfigs.TransactionCoordinatorMaxIds],
        IdExpirationMs = settings[BrokerConfigs.TransactionalIdExpirationMs],
        ExpirationCheckIntervalMs = settings[BrokerConfigs.TransactionCleanupIntervalMs],
    };

    private readonly Dictionary<string, List<Action>> _waiting = []; // by transactional id; its own lock

    public CommitPause Pause { get; } = new();

    /// <summary>
    /// Adds partitions to a transaction, or only verifies that they are in it. Calls back once, on any thread, when the
    /// result is committed, with each partition's error in their order.
    /// </summary>
    /// <param name="addsAs">The transaction.version of the client that adds; null only verifies.</param>
    public void Admit(
        TransactionalProducer requester, IReadOnlyList<TopicPartition> partitions, short? addsAs,
        Action<ErrorCode[]> then)
    {
        var errors = new ErrorCode[partitions.Count];
        var outcome = new AddOffsetsToTxnResponse();
        var isServed = Find(requester.TransactionalId)?.Run((core, now, effects) =>
        {
            if (addsAs is { } version)
                outcome.ErrorCode = core.AddPartitions(requester, partitions, version, now, effects);
            else
                core.VerifyPartitions(requester, partitions, errors);
            var request = new CoordinatorRequest(_ => Answer(outcome.ErrorCode))
            {
                IsRefused = Array.Exists(errors, FatalErrors.Include),
            };
            effects.Reply(request, outcome, afterCommit: true);
        });
        if (isServed != true)
            Answer(ErrorFor(requester.TransactionalId));

        void Answer(ErrorCode error)
        {
            if (error != ErrorCode.None)
                Array.Fill(errors, error);
            then(errors);
        }
    }

    /// <summary>
    /// Calls back once, on the given loop, when the id's ending transaction is complete or the deadline passes.
    /// </summary>
    public void AwaitEnd(string transactionalId, ILoop loop, Instant deadline, Action then)
    {
        ITimer? timer = null;
        timer = loop.Schedule(deadline, Resume);
        lock (_waiting)
        {
            _waiting.TryAdd(transactionalId, []);
            _waiting[transactionalId].Add(Wake);
        }

        if (Find(transactionalId)?.Read(core => core.Ending(transactionalId)) is null)
            Wake();

        void Wake() => loop.Post(Resume);

        void Resume()
        {
            lock (_waiting)
            {
                if (!_waiting.TryGetValue(transactionalId, out var waiters) || !waiters.Remove(Wake))
                    return;
                if (waiters.Count == 0)
                    _waiting.Remove(transactionalId);
            }

            timer!.Cancel();
            then();
        }
    }

    protected override TransactionCoordinator NewCore(ClusterImage image) => new(_settings);

    /// <summary>
    /// Delivers the markers, then completes the transaction. If that cannot be stored, the shard reloads and sends the
    /// markers again.
    /// </summary>
    protected override void Send(CoordinatorShard<TransactionCoordinator> shard, CoordinatorMessage message)
    {
        var (markers, generation) = ((TransactionMarkers)message, shard.Generation);
        _deliver(new MarkerDelivery(markers, markers.InheritedEpoch ?? shard.Epoch.Value, IsAbandoned, Done));

        bool IsAbandoned() => shard.Generation != generation;

        void Done(int? fencedBy)
        {
            shard.Run((core, now, effects) =>
            {
                if (IsAbandoned())
                    return;
                if (fencedBy is { } epoch)
                    core.InheritEpoch(markers, epoch, effects);
                else
                    core.CompleteTransaction(markers, now, effects);
            });
            lock (_waiting)
                _waiting.GetValueOrDefault(markers.TransactionalId)?.ForEach(wake => wake());
        }
    }
}
