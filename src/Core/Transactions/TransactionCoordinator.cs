using Millrace.Core.Coordinators;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Transactions;

/// <summary>
/// Coordinates the transactional ids that map to one partition of __transaction_state (KIP-98, 360, 890). A pure core:
/// the shell serialises the calls, appends the records, replays them and sends the replies and markers.
/// <para>States: Empty, Ongoing, PrepareCommit or PrepareAbort, CompleteCommit or CompleteAbort, then Ongoing again.
/// InitProducerId leads from a completed state to Empty. A Dead id has no record.</para>
/// <para>1. Only <see cref="Replay"/> changes states, both live and on load.</para>
/// <para>2. The Prepare record decides the outcome: no partitions are added after it, and the markers are sent again
/// after a restart.</para>
/// <para>3. The Complete record is appended only after the shell reports that all markers are committed.</para>
/// <para>4. A transactional id has one valid producer id and epoch; all others are rejected.</para>
/// </summary>
internal sealed partial class TransactionCoordinator(TransactionSettings settings) : ICoordinatorCore
{
    /// <summary>The transaction.version from which every transaction has an epoch of its own.</summary>
    public const short EpochsVersion = 2;

    private const long NoProducerId = -1;
    private const short NoEpoch = -1;

    private readonly TransactionStates _states = new();
    private readonly Dictionary<string, short> _lastEpochs = []; // epoch before the last bump; not stored
    private readonly Dictionary<string, int> _inheritedEpochs = []; // see InheritEpoch; not stored
    private readonly SortedSet<string> _unsent = new(StringComparer.Ordinal); // ids whose markers are still to be sent
    private readonly PriorityQueue<string, Instant> _deadlines = new();
    private readonly Dictionary<string, Instant> _armed = [];
    private readonly Queue<string> _unused = new();
    private Instant _nextCheck = Instant.Never;

    public static string Kept => "transactions";

    public static void Fail(IMessage response, ErrorCode error) => TransactionErrors.Fail(response, error);

    public void Replay(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value, long transactionOf = ICoordinatorCore.NoProducerId)
    {
        if (_states.Replay(key, value) is not { } id)
            return;
        var state = _states.Find(id);
        if (state is { IsEnding: true })
            _unsent.Add(id);
        else
            _unsent.Remove(id);
        if (state is { IsOngoing: true })
            Arm(state);
        if (state is null)
        {
            _lastEpochs.Remove(id);
            _inheritedEpochs.Remove(id);
        }
    }

    /// <summary>Does nothing: __transaction_state has no transactional records.</summary>
    public void ReplayEndTransaction(long producerId, bool isCommit)
    {
    }

    public void Start(Instant now) => _nextCheck = now + settings.ExpirationCheckIntervalMs;

    /// <summary>Does nothing: this coordinator parks no requests, and clients retry instead.</summary>
    public void Resign(ErrorCode error, Effects effects)
    {
    }

    /// <summary>
    /// Adds partitions to the producer's transaction, starting one if needed. Partitions already in it are not an
    /// error.
    /// </summary>
    /// <param name="requester">The requesting producer.</param>
    /// <param name="partitions">The partitions, which must exist.</param>
    /// <param name="clientVersion">The transaction.version that the client uses.</param>
    /// <param name="now">The current time.</param>
    /// <param name="effects">Receives the records to append.</param>
    public ErrorCode AddPartitions(
        in TransactionalProducer requester, IReadOnlyCollection<TopicPartition> partitions, short clientVersion,
        Instant now, Effects effects)
    {
        var error = CheckMayAdd(requester, out var state);
        if (error != ErrorCode.None)
            return error;
        if (!state!.IsOngoing || partitions.Except(state.Partitions).Any())
            TransactionRecords.Store(effects, state.Add(partitions, clientVersion, now));
        return ErrorCode.None;
    }

    /// <summary>
    /// Whether a partition is part of the producer's transaction: TRANSACTION_ABORTABLE where it is not.
    /// </summary>
    public ErrorCode VerifyPartition(in TransactionalProducer requester, in TopicPartition partition)
    {
        var error = CheckMayAdd(requester, out var state);
        return error != ErrorCode.None ? error
            : state!.Partitions.Contains(partition) ? ErrorCode.None
            : ErrorCode.TransactionAbortable;
    }

    /// <summary>Verifies several partitions, and writes each one's error.</summary>
    public void VerifyPartitions(
        in TransactionalProducer requester, IReadOnlyList<TopicPartition> partitions, Span<ErrorCode> errors)
    {
        for (var i = 0; i < partitions.Count; i++)
            errors[i] = VerifyPartition(requester, partitions[i]);
    }

    /// <summary>
    /// Handles markers that a partition refused because it knows a higher coordinator epoch. Either a later coordinator
    /// exists, or an operator or another cluster left that epoch. The Prepare record is stored again, which only the
    /// current coordinator can commit, and only after that commit are the markers sent with the partition's epoch.
    /// </summary>
    public void InheritEpoch(TransactionMarkers refused, int coordinatorEpoch, Effects effects)
    {
        if (Ending(refused.TransactionalId) is not { } state || state.Producer != refused.Producer)
            return;
        _inheritedEpochs[state.TransactionalId] = coordinatorEpoch;
        TransactionRecords.Store(effects, state);
    }

    /// <summary>Completes a transaction once all its <see cref="TransactionMarkers"/> are committed.</summary>
    public void CompleteTransaction(TransactionMarkers written, Instant now, Effects effects)
    {
        if (_states.Find(written.TransactionalId) is not { IsEnding: true } state || state.Producer != written.Producer)
            return;
        TransactionRecords.Store(effects, state.Complete(now));
        effects.IsRepeatable = true; // the next transaction writes nothing until a later record here is committed
    }

    /// <summary>The state of an id whose markers are being written; else null.</summary>
    public TransactionState? Ending(string transactionalId) =>
        _states.Find(transactionalId) is { IsEnding: true } state ? state : null;

    private ErrorCode CheckMayAdd(in TransactionalProducer requester, out TransactionState? state)
    {
        state = _states.Find(requester.TransactionalId);
        return requester.TransactionalId.Length == 0 ? ErrorCode.InvalidRequest
            : state?.IsAwaitedBy(requester.Producer) == true ? ErrorCode.ConcurrentTransactions
            : state is null || state.ProducerId != requester.Producer.Id ? ErrorCode.InvalidProducerIdMapping
            : state.ProducerEpoch != requester.Producer.Epoch ? ErrorCode.ProducerFenced
            : state.IsEnding ? ErrorCode.ConcurrentTransactions
            : ErrorCode.None;
    }

    /// <summary>Schedules <see cref="Expire"/> to check the transaction no later than its deadline.</summary>
    private void Arm(TransactionState state)
    {
        if (_armed.TryGetValue(state.TransactionalId, out var armed) && armed <= state.Deadline)
            return;
        _armed[state.TransactionalId] = state.Deadline;
        _deadlines.Enqueue(state.TransactionalId, state.Deadline);
    }
}
