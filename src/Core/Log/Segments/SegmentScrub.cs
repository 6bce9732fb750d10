using System.Buffers;
using Millrace.Core.Model;
using Millrace.Protocol.Records;

namespace Millrace.Core.Log.Segments;

/// <summary>
/// Verifies a range of one segment as the device holds it, without the page cache, and sums up its batches for the
/// comparison with other replicas. Takes no lock, and is used for one range.
/// </summary>
/// <param name="from">The first offset; a batch that contains it counts.</param>
/// <param name="end">The offset after the last one; a batch that contains it does not count.</param>
internal sealed class SegmentScrub(Segment segment, Offset from, Offset end)
{
    private const int WindowBytes = 1 << 20;

    /// <summary>A damaged length must not cause a large allocation.</summary>
    private const int MaxBatchBytes = 128 << 20;

    private long _expected = -1;

    /// <summary>The offset below which the batches are intact.</summary>
    public Offset Verified => Offset.Max(from, Offset.Min(new Offset(_expected), end));

    public long BytesRead { get; private set; }

    /// <summary>A sum over the batches, so the digests of adjacent ranges add up to that of the whole.</summary>
    public long Digest { get; private set; }

    /// <summary>Whether the scrub stopped at bytes that are no valid batch. A wrong index can cause that too.</summary>
    public bool IsSuspect { get; private set; }

    /// <summary>Whether the scrub has passed the last batch of the segment.</summary>
    public bool IsAtEnd { get; private set; }

    /// <summary>Reads about <paramref name="maxBytes"/>, and at least one batch of the range.</summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public void Run(int maxBytes)
    {
        long size = segment.Size;
        long position = segment.Indexes.Offsets.PositionBefore(size, segment.RelativeOffset(from));
        int window = Math.Clamp(maxBytes, BatchScanner.WindowSize, WindowBytes);
        for (int wanted = window; position < size && Verified < end && !IsSuspect;)
        {
            if (BytesRead >= maxBytes && Verified > from)
                return;
            position += VerifyWindow(position, (int)Math.Min(wanted, size - position), out int unfinishedBytes);
            IsSuspect |= unfinishedBytes > Math.Min(size - position, MaxBatchBytes);
            wanted = Math.Max(window, unfinishedBytes);
        }

        IsAtEnd = position == size;
    }

    /// <summary>Returns the length of the intact batches.</summary>
    /// <param name="unfinishedBytes">The size of the batch that the window cuts off; 0 if there is none.</param>
    private int VerifyWindow(long position, int length, out int unfinishedBytes)
    {
        unfinishedBytes = 0;
        byte[] buffer = ArrayPool<byte>.Shared.Rent(length);
        try
        {
            int count = segment.File.ReadUncached(position, buffer.AsSpan(0, length));
            BytesRead += count;
            int intact = 0;
            RecordBatches batches = RecordBatch.Enumerate(buffer.AsSpan(0, count));
            while (batches.MoveNext())
            {
                if (!TryAdd(batches.Current))
                    return intact;
                intact += batches.Current.SizeInBytes;
            }

            IsSuspect = batches.Error != RecordBatchError.Incomplete || count < length;
            if (batches.Rest.Length >= RecordBatch.HeaderSize)
                unfinishedBytes = RecordBatch.FromHeader(batches.Rest).SizeInBytes;
            else if (!batches.Rest.IsEmpty)
                unfinishedBytes = RecordBatch.HeaderSize;
            return intact;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    /// <summary>Returns false at a damaged batch and at the end of the range.</summary>
    private bool TryAdd(scoped in RecordBatch batch)
    {
        long latestBase = Math.Max(_expected < 0 ? from.Value : _expected, segment.GapsBelow.Value);
        IsSuspect = !batch.IsCrcValid || batch.LastOffsetDelta < 0
            || batch.BaseOffset < Math.Max(_expected, segment.BaseOffset.Value) || batch.BaseOffset > latestBase
            || batch.LastOffset >= segment.NextOffset.Value
            || !segment.IsEpochRight(batch.BaseOffset, batch.PartitionLeaderEpoch);
        if (IsSuspect)
            return false;
        _expected = batch.LastOffset + 1;
        if (batch.LastOffset < from.Value)
            return true;
        if (batch.LastOffset < end.Value)
            Digest = unchecked(Digest + Hash(batch));
        return Verified < end;
    }

    /// <summary>Mixes the checksum with the two fields that it leaves out. All releases compute the same.</summary>
    private static long Hash(scoped in RecordBatch batch)
    {
        const ulong odd = 0x9E3779B97F4A7C15;
        unchecked
        {
            ulong hash = ((ulong)(uint)batch.PartitionLeaderEpoch << 32) | EncryptedBatch.PlainCrc(batch);
            hash = (hash ^ ((ulong)batch.BaseOffset * odd)) * odd;
            return (long)((hash ^ (hash >> 32)) * odd);
        }
    }
}
