using Millrace.Protocol.Records;
using Millrace.Protocol.Records.Compression;

namespace Millrace.Core.Log;

/// <summary>The record section of a batch without compression: the batch's own bytes, or a pooled copy.</summary>
internal readonly ref struct BatchRecords
{
    [ThreadStatic]
    private static PooledBuffer? s_spare;

    private readonly PooledBuffer? _buffer;

    private BatchRecords(ReadOnlySpan<byte> bytes, PooledBuffer? buffer)
    {
        Bytes = bytes;
        _buffer = buffer;
    }

    public ReadOnlySpan<byte> Bytes { get; }

    public static DecompressResult Open(RecordBatch batch, int limit, out BatchRecords records)
    {
        if (batch.Compression == CompressionType.None)
        {
            records = new BatchRecords(batch.RecordBytes, null);
            return DecompressResult.Ok;
        }

        PooledBuffer buffer = s_spare ?? new PooledBuffer(0);
        (s_spare, buffer.Limit) = (null, limit);
        DecompressResult result = Codec.TryDecompress(batch.Compression, batch.RecordBytes, buffer);
        records = result == DecompressResult.Ok ? new BatchRecords(buffer.Span, buffer) : default;
        return result;
    }

    public void Dispose()
    {
        if (_buffer is null)
            return;
        _buffer.Dispose();
        s_spare = _buffer;
    }
}
