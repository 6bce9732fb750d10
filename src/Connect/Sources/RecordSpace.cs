using Millrace.Protocol.Records;

namespace Millrace.Connect.Sources;

/// <summary>
/// Pooled memory that the keys and values of consecutive parts fill one after another, so that a small transaction
/// needs no buffer of its own. The part that finds a buffer full releases it, so parts must be disposed in the order in
/// which they were filled. Owned by the task that fills them.
/// </summary>
/// <param name="bufferBytes">The size that the buffers reach by doubling, so that a quiet source holds little.</param>
internal sealed class RecordSpace(int bufferBytes)
{
    private const int FirstBufferBytes = 64 << 10;

    private byte[] _buffer = [];
    private int _used;

    /// <param name="full">Receives the buffers to return to the pool once the copy is no longer used.</param>
    public ArraySegment<byte> Copy(ArraySegment<byte> bytes, ref List<byte[]>? full)
    {
        if (bytes.Array is null)
            return default;
        var copy = Reserve(bytes.Count, ref full);
        bytes.AsSpan().CopyTo(copy);
        return copy;
    }

    /// <summary>Returns the current buffer to the pool. No part may use it any more.</summary>
    public void Release()
    {
        RecordPool.Return(_buffer);
        _buffer = [];
        _used = 0;
    }

    private ArraySegment<byte> Reserve(int count, ref List<byte[]>? full)
    {
        if (count > bufferBytes)
        {
            (full ??= []).Add(RecordPool.Rent(count));
            return new(full[^1], 0, count);
        }
        if (count > _buffer.Length - _used)
        {
            (full ??= []).Add(_buffer);
            var doubled = Math.Max(2 * _buffer.Length, FirstBufferBytes);
            _buffer = RecordPool.Rent(Math.Clamp(doubled, count, bufferBytes));
            _used = 0;
        }
        _used += count;
        return new(_buffer, _used - count, count);
    }
}
