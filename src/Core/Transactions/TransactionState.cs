using Millrace.Base;
using Millrace.Core.Model;

namespace Millrace.Core.Transactions;

/// <summary>The status of a transaction, with the values stored in the log.</summary>
internal enum TransactionStatus : sbyte
{
    Empty = 0,
    Ongoing = 1,
    PrepareCommit = 2,
    PrepareAbort = 3,
    CompleteCommit = 4,
    CompleteAbort = 5,
    Dead = 6,
    PrepareEpochFence = 7,
}

/// <summary>
/// The state of a transactional id, from its last record in __transaction_state: its producer and its current
/// transaction. Unset ids and epochs are -1 (KIP-98, KIP-890).
/// </summary>
internal sealed record TransactionState
{
    public required string TransactionalId { get; init; }

    public required long ProducerId { get; init; }

    /// <summary>The previous producer id, if it has changed.</summary>
    public required long PreviousProducerId { get; init; }

    /// <summary>The producer id that the client will use after this transaction.</summary>
    public required long NextProducerId { get; init; }

    public required short ProducerEpoch { get; init; }

    public required short NextProducerEpoch { get; init; }

    public required int TimeoutMs { get; init; }

    public required TransactionStatus Status { get; init; }

    /// <summary>The partitions in the transaction, each of which needs a marker.</summary>
    public required IReadOnlyList<TopicPartition> Partitions { get; init; }

    public required Instant UpdatedAt { get; init; }

    /// <summary>When the last transaction began; null while there was none.</summary>
    public required Instant? StartedAt { get; init; }

    /// <summary>The transaction.version that the client uses; 2 bumps the epoch with every transaction.</summary>
    public required short ClientTransactionVersion { get; init; }

    /// <summary>The producer that owns the transactional id.</summary>
    public ProducerIdAndEpoch Producer => new(ProducerId, ProducerEpoch);

    /// <summary>True if the outcome is decided but the markers are not all written yet.</summary>
    public bool IsEnding => Status is TransactionStatus.PrepareCommit or TransactionStatus.PrepareAbort;

    public bool IsOngoing => Status == TransactionStatus.Ongoing;

    /// <summary>True at the last usable epoch; the one above is reserved for the marker that fences it.</summary>
    public bool IsEpochExhausted => ProducerEpoch >= short.MaxValue - 1;

    /// <summary>When an open transaction is aborted.</summary>
    public Instant Deadline => IsOngoing && StartedAt is { } start ? start + TimeoutMs : Instant.Never;

    /// <summary>
    /// Whether the end that is being completed has given the requester its id and epoch. The response to EndTxn does
    /// not wait for the markers, so the producer's next request may come before they are written.
    /// </summary>
    public bool IsAwaitedBy(ProducerIdAndEpoch requester) =>
        IsEnding && requester == (NextProducerId < 0 ? Producer : new ProducerIdAndEpoch(NextProducerId, 0));

    /// <summary>Adds partitions, starting the transaction if needed.</summary>
    public TransactionState Add(IEnumerable<TopicPartition> partitions, short clientVersion, Instant now)
    {
        Invariant.That(!IsEnding);
        return this with
        {
            Status = TransactionStatus.Ongoing,
            Partitions = [.. Partitions.Union(partitions)],
            StartedAt = IsOngoing ? StartedAt : now,
            UpdatedAt = now,
            ClientTransactionVersion = clientVersion,
        };
    }

    /// <summary>
    /// Decides the outcome. A bumped epoch, which the markers carry, fences late writes; if the epochs are exhausted,
    /// the producer continues with <paramref name="nextProducerId"/>.
    /// </summary>
    public TransactionState Prepare(bool isCommit, bool raisesEpoch, long nextProducerId, Instant now)
    {
        Invariant.That(IsOngoing || (!IsEnding && !isCommit && raisesEpoch));
        return this with
        {
            Status = isCommit ? TransactionStatus.PrepareCommit : TransactionStatus.PrepareAbort,
            ProducerEpoch = raisesEpoch ? (short)(ProducerEpoch + 1) : ProducerEpoch,
            NextProducerId = nextProducerId,
            StartedAt = IsOngoing ? StartedAt : now,
            UpdatedAt = now,
            ClientTransactionVersion = raisesEpoch ? TransactionCoordinator.EpochsVersion : (short)0,
        };
    }

    /// <summary>Completes the transaction once all its markers are durable.</summary>
    public TransactionState Complete(Instant now)
    {
        Invariant.That(IsEnding);
        var complete = this with
        {
            Status = Status == TransactionStatus.PrepareCommit
                ? TransactionStatus.CompleteCommit
                : TransactionStatus.CompleteAbort,
            Partitions = [],
            UpdatedAt = now,
        };
        return NextProducerId < 0 ? complete : complete with
        {
            ProducerId = NextProducerId,
            PreviousProducerId = ProducerId,
            NextProducerId = -1,
            ProducerEpoch = 0,
        };
    }

    /// <summary>Resets the state to Empty, for a producer with this id and epoch.</summary>
    public TransactionState Initialize(long producerId, short epoch, int timeoutMs, Instant now)
    {
        Invariant.That(!IsOngoing && !IsEnding && (producerId != ProducerId || epoch >= ProducerEpoch));
        return this with
        {
            ProducerId = producerId,
            PreviousProducerId = producerId == ProducerId ? PreviousProducerId : ProducerId,
            ProducerEpoch = epoch,
            TimeoutMs = timeoutMs,
            Status = TransactionStatus.Empty,
            Partitions = [],
            UpdatedAt = now,
            StartedAt = null,
        };
    }
}
