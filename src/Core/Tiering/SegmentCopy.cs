using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Records;

namespace Millrace.Core.Tiering;

/// <summary>
/// Copies a local log's batches into a remote segment. It verifies each one, and derives the leader epochs and the
/// producer state at the segment's end, so a remote segment can end after any batch.
/// </summary>
internal sealed class SegmentCopy
{
    private const int StepBytes = 256 << 10;

    private readonly PartitionLog _log;
    private readonly RemoteSegmentWriter _writer;
    private readonly ProducerStates _producers = new();
    private readonly List<EpochStart> _epochs;

    /// <param name="producers">The producer snapshot at the writer's base offset.</param>
    public SegmentCopy(PartitionLog log, RemoteSegmentWriter writer, IEnumerable<EpochStart> epochs, byte[] producers)
    {
        (_log, _writer, _epochs) = (log, writer, [.. epochs]);
        if (!ProducerSnapshot.TryDecode(producers, _producers))
            throw new IOException($"The producer snapshot at offset {writer.BaseOffset} in the store is invalid.");
        _producers.RemoveExpired(writer.Created, log.Settings.ProducerIdExpirationMs);
    }

    public IReadOnlyList<EpochStart> Epochs => _epochs;

    public byte[] Producers => ProducerSnapshot.Encode(_producers);

    public uint? LastBatchCrc { get; private set; }

    /// <summary>Whether the last step has ended before a corrupt or missing batch.</summary>
    public bool IsAtDamage { get; private set; }

    /// <summary>Copies the next few batches below an offset, and returns their size; 0 if none is left.</summary>
    /// <param name="distrust">Gets the offset of a corrupt batch that the log has taken for intact.</param>
    /// <exception cref="IOException">The log cannot be read.</exception>
    public int Step(Offset end, Action<Offset> distrust)
    {
        LogSlice slice = _log.Read(_writer.EndOffset, StepBytes, end, atLeastOneBatch: true);
        IsAtDamage = slice.Error == ErrorCode.CorruptMessage;
        if (IsAtDamage)
            return 0;
        if (slice.Error != ErrorCode.None)
            throw new IOException($"the local log cannot be read at offset {_writer.EndOffset} ({slice.Error})");
        using var buffer = new PooledBuffer(slice.Length);
        buffer.Advance(slice.Length);
        slice.CopyTo(buffer.Span);
        int copied = 0;
        foreach (RecordBatch batch in RecordBatch.Enumerate(buffer.Span))
        {
            if (!batch.IsCrcValid || !Continues(batch))
                break;
            Append(batch);
            copied += batch.SizeInBytes;
        }

        IsAtDamage = copied < slice.Length;
        if (IsAtDamage)
            distrust(_writer.EndOffset);
        return copied;
    }

    /// <summary>
    /// Appends a placeholder for a damaged range. The range may have had markers, so the producer state ends the open
    /// transactions. They are decided, and the index says which of them were aborted.
    /// </summary>
    public void SkipTo(Offset end)
    {
        foreach ((ProducerIdAndEpoch producer, TransactionMarker marker) in LostMarkers.Of(_producers, end, []))
        {
            RecordBatch.TryRead(marker.Encode(producer, _writer.Created), out RecordBatch ending);
            _producers.Append(ending, _writer.Created);
        }

        byte[] bytes = PartitionLog.Placeholder(_writer.EndOffset, end, _log.EpochAt(end + -1).Value, _writer.Created);
        RecordBatch.TryRead(bytes, out RecordBatch placeholder);
        Append(placeholder);
        LastBatchCrc = null;
    }

    /// <summary>Checks the base offset, which no checksum covers. The log may start inside its first batch.</summary>
    private bool Continues(scoped in RecordBatch batch) =>
        batch.BaseOffset <= Offset.Max(_writer.EndOffset, _log.GapsBelow).Value
        && (_writer.Length == 0 ? batch.LastOffset : batch.BaseOffset) >= _writer.EndOffset.Value;

    private void Append(scoped in RecordBatch batch)
    {
        if (_epochs.Count == 0 || batch.PartitionLeaderEpoch > _epochs[^1].Epoch)
            _epochs.Add(new EpochStart(batch.PartitionLeaderEpoch, new Offset(batch.BaseOffset)));
        _producers.Append(batch, _writer.Created);
        _writer.Append(batch.Bytes);
        LastBatchCrc = batch.Crc;
    }
}
