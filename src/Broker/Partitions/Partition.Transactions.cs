using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;

namespace Millrace.Broker.Partitions;

/// <content>The producer and transaction state of one partition.</content>
internal sealed partial class Partition
{
    /// <summary>How long after a refused batch those that were sent behind it may still arrive.</summary>
    private const long RefusedBatchMs = 2000;

    private Instant? _ordersNewProducersUntil;

    /// <summary>Whether the producer has begun a transaction here that no marker has ended.</summary>
    public bool HasOpenTransaction(ProducerIdAndEpoch producer)
    {
        lock (_lock)
            return Log.Producers.HasOpenTransaction(producer.Id, producer.Epoch);
    }

    /// <summary>Whether the producer may append transactional records without a further verification.</summary>
    /// <param name="sequence">The first sequence of the batch that is to be appended, if it has one.</param>
    public bool Admits(ProducerIdAndEpoch producer, int? sequence = null)
    {
        lock (_lock)
        {
            var producers = Log.Producers;
            if (producers.HasOpenTransaction(producer.Id, producer.Epoch)
                || producers.Guards.OriginOf(producer) != AppendOrigin.Client)
                return true;
            if (sequence is { } first)
                producers.Guards.NoteAttempt(producer, first);
            return false;
        }
    }

    /// <summary>Takes the guard to hold while the coordinator is asked. The log must be open.</summary>
    public VerificationGuard BeginVerification(ProducerIdAndEpoch producer)
    {
        lock (_lock)
            return Log.Producers.Guards.Take(producer);
    }

    /// <summary>
    /// Applies the coordinator's result and returns it; CONCURRENT_TRANSACTIONS if a marker has made it outdated.
    /// </summary>
    public ErrorCode EndVerification(VerificationGuard guard, ErrorCode result, bool raisesEpochs)
    {
        lock (_lock)
        {
            if (result == ErrorCode.None)
                return Log.Producers.Guards.TryConfirm(guard, raisesEpochs) ? result : ErrorCode.ConcurrentTransactions;
            Log.Producers.Guards.Release(guard);
            return result;
        }
    }

    /// <summary>Begins a group of appends to the logs on this partition's disk.</summary>
    public FlushGroup GroupFlushes() => new(flushQueue);

    /// <summary>The coordinator epoch of the producer's last marker here; -1 if there is none.</summary>
    public int CoordinatorEpochOf(long producerId)
    {
        lock (_lock)
            return Log.Producers.CoordinatorEpochOf(producerId);
    }

    /// <summary>
    /// Ends the producer's transaction in this partition, if it has one. The listener is notified when the marker is on
    /// stable storage, unless the append fails.
    /// </summary>
    /// <param name="producer">The producer, with the epoch that fences late writes.</param>
    /// <param name="marker">Commit or abort.</param>
    /// <param name="raisesEpoch">The epoch must be above that of an open transaction (KIP-890).</param>
    /// <param name="now">The marker's timestamp.</param>
    /// <param name="durable">The listener to notify after the flush.</param>
    public ErrorCode AppendMarker(
        ProducerIdAndEpoch producer, TransactionMarker marker, bool raisesEpoch, Instant now,
        ICommitListener durable) => Append(
        marker.Encode(producer, now), AppendOrigin.Coordinator, now, durable,
        unlessOpen: raisesEpoch ? producer : null).Error;

    /// <summary>
    /// Shows a transaction's records before its commit marker is flushed, because the coordinator has stored the
    /// decision and writes a lost marker again. Only a sole replica may: a deposed leader could get the marker of a
    /// later transaction than the one that it has open. Call under the lock.
    /// </summary>
    private Progress ShowCommitted(PartitionLog log) =>
        new(HasRisen: log.TryStabilizeCommits(new Offset(_highWatermark)), IsReleasing: false);

    /// <summary>Describes the tracked producers of this partition, by id.</summary>
    public List<DescribeProducersResponse.ProducerState> DescribeProducers()
    {
        lock (_lock)
        {
            return [.. Log.Producers.All.Select(producer => new DescribeProducersResponse.ProducerState
            {
                ProducerId = producer.Key,
                ProducerEpoch = producer.Value.Epoch,
                LastSequence = producer.Value.BatchCount == 0 ? -1 : producer.Value.LastBatch.LastSequence,
                LastTimestamp = producer.Value.LastRecordTimestamp ?? producer.Value.LastTimestamp,
                CoordinatorEpoch = producer.Value.CoordinatorEpoch,
                CurrentTxnStartOffset = producer.Value.CurrentTransactionFirstOffset,
            })];
        }
    }

    /// <summary>
    /// Refuses a repeated marker that would end the producer's next transaction. Also, just after this replica began to
    /// take writes, it makes an unknown producer that does not start at sequence 0 retry: its first batch may have been
    /// refused here, and must not be overtaken. Call under the lock.
    /// </summary>
    private ErrorCode ProducerRefusal(ReadOnlySpan<byte> data, AppendOrigin origin, ProducerIdAndEpoch? unlessOpen)
    {
        if (unlessOpen is { } producer && Log.Producers.HasOpenTransaction(producer.Id, producer.Epoch))
            return ErrorCode.InvalidProducerEpoch;
        if (_ordersNewProducersUntil is not { } until
            || origin is AppendOrigin.Coordinator or AppendOrigin.Link or AppendOrigin.Cutover)
            return ErrorCode.None;
        if (Leaders!.Steady < until)
        {
            var isEarly = RecordBatch.TryRead(data, out var batch) == RecordBatchError.None && batch.HasProducerId
                && batch.BaseSequence > 0 && !Log.Producers.ById.ContainsKey(batch.ProducerId);
            return isEarly ? ErrorCode.NotEnoughReplicas : ErrorCode.None;
        }

        _ordersNewProducersUntil = null;
        return ErrorCode.None;
    }
}
