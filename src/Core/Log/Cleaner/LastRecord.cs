using Millrace.Protocol.Records;

namespace Millrace.Core.Log.Cleaner;

/// <summary>
/// Identifies the batch that holds a producer's state: its last data batch or, if it has none in its epoch, the marker
/// that set the epoch.
/// </summary>
internal readonly record struct LastRecord(long LastDataOffset, short Epoch)
{
    public bool IsIn(scoped in RecordBatch batch) => LastDataOffset >= 0
        ? batch.LastOffset == LastDataOffset
        : batch.IsControl && batch.ProducerEpoch == Epoch;
}
