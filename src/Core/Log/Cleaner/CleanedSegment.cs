using System.Buffers;
using Millrace.Core.Log.Segments;
using Millrace.Core.Model;
using Millrace.Protocol.Records;

namespace Millrace.Core.Log.Cleaner;

/// <summary>
/// The segment that the cleaner writes, in temporary files that readers do not see. Owned by one cleaning.
/// 1. Its batches are in offset order.
/// 2. After <see cref="Flush"/> the file contents are on stable storage, but the directory entries are not.
/// </summary>
internal sealed class CleanedSegment : ICleanedBatches, IDisposable
{
    private const int BufferSize = 1 << 20;

    /// <summary>Flushing a whole segment at once would make the producers' flushes queue behind it.</summary>
    private const int WriteBehindBytes = 4 << 20;

    private readonly IDisk _disk;
    private readonly IDiskFile _file;
    private readonly Offset _baseOffset;
    private readonly int _indexIntervalBytes;
    private readonly SegmentIndexes _indexes = new();
    private readonly List<AbortedTransaction> _aborted = [];
    private readonly byte[] _buffer = ArrayPool<byte>.Shared.Rent(BufferSize);
    private readonly PooledBuffer _encrypted = new(0);
    private int _buffered;
    private long _written;
    private long _flushed;
    private TimeIndex.Entry _greatest = new(RecordBatch.NoTimestamp, 0);

    public CleanedSegment(PartitionLog log, Offset baseOffset)
    {
        _disk = log.Disk;
        _baseOffset = baseOffset;
        _indexIntervalBytes = log.Settings.IndexIntervalBytes;
        Path = $"{log.Directory}/{baseOffset.Value:D20}";
        NextOffset = baseOffset;
        SwapFiles.Delete(_disk, Path, SwapFiles.Cleaned);
        _file = log.OpenCleaned(Path + ".log" + SwapFiles.Cleaned);
    }

    /// <summary>The path of the segment's files, without suffix.</summary>
    public string Path { get; }

    /// <summary>Gives the form in which a batch is stored, for which it may use the buffer.</summary>
    public Func<ReadOnlySpan<byte>, PooledBuffer, ReadOnlySpan<byte>>? Encrypt { get; init; }

    /// <summary>Limits what the segment may take of the volume; null for no limit.</summary>
    public DiskSpace? Space { get; init; }

    public long Size => _written + _buffered;

    /// <summary>The offset after the last batch.</summary>
    public Offset NextOffset { get; private set; }

    public void Append(ReadOnlySpan<byte> bytes)
    {
        if (Encrypt is not null)
            bytes = Encrypt(bytes, _encrypted);
        RecordBatch.TryRead(bytes, out RecordBatch batch);
        if (Size + bytes.Length > int.MaxValue)
            throw new IOException($"{Path}.log would exceed the maximum segment size");
        int relative = (int)(batch.LastOffset - _baseOffset.Value);
        // An empty batch has no record with its max timestamp.
        if (batch.Count > 0 && batch.MaxTimestamp > _greatest.Timestamp)
            _greatest = new TimeIndex.Entry(batch.MaxTimestamp, relative);
        _indexes.Note((int)Size, bytes.Length, relative, _greatest, _indexIntervalBytes);
        NextOffset = new Offset(batch.LastOffset + 1);
        Write(bytes);
        if (_written - _flushed < WriteBehindBytes)
            return;
        _file.Flush();
        _flushed = _written;
    }

    /// <summary>Keeps the transaction index entry of an aborted transaction whose marker is retained.</summary>
    public void Keep(AbortedTransaction aborted) => _aborted.Add(aborted);

    public void Flush()
    {
        WriteBuffer();
        _indexes.Times.MaybeAppend(_greatest.Timestamp, _greatest.RelativeOffset);
        foreach (IDiskFile file in _indexes.Save(_disk, Path, SwapFiles.Cleaned))
        {
            using (file)
                file.Flush();
        }

        if (_aborted.Count > 0)
            Save(".txnindex", TransactionIndex.Encode(_aborted));
        _file.Flush();
    }

    /// <summary>Closes the segment and deletes any of its files that were not renamed.</summary>
    public void Dispose()
    {
        ArrayPool<byte>.Shared.Return(_buffer);
        _encrypted.Dispose();
        _file.Dispose();
        SwapFiles.Delete(_disk, Path, SwapFiles.Cleaned);
    }

    private void Save(string suffix, byte[] content)
    {
        using IDiskFile file = DiskFiles.Replace(_disk, Path + suffix + SwapFiles.Cleaned, content);
        file.Flush();
    }

    private void Write(ReadOnlySpan<byte> bytes)
    {
        Space?.Take(bytes.Length, isProduced: false);
        if (bytes.Length > _buffer.Length - _buffered)
            WriteBuffer();
        if (bytes.Length > _buffer.Length)
        {
            _file.Write(_written, bytes);
            _written += bytes.Length;
            return;
        }

        bytes.CopyTo(_buffer.AsSpan(_buffered));
        _buffered += bytes.Length;
    }

    private void WriteBuffer()
    {
        _file.Write(_written, _buffer.AsSpan(0, _buffered));
        _written += _buffered;
        _buffered = 0;
    }
}
