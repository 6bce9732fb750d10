using System.Buffers;

namespace Millrace.Protocol.Records;

/// <summary>
/// A growable buffer from the <see cref="RecordPool"/>, owned by its creator. <see cref="Dispose"/> returns the array
/// and invalidates all spans taken from it. A later write rents a new array.
/// </summary>
public sealed class PooledBuffer(int capacity = 256, int limit = int.MaxValue) : IBufferWriter<byte>, IDisposable
{
    private byte[] _array = RecordPool.Rent(Math.Min(capacity, limit));

    public int Length { get; private set; }

    /// <summary>The maximum size in bytes.</summary>
    public int Limit { get; set; } = limit;

    public bool IsFull => Length >= Limit;

    /// <summary>The written bytes; writable, since headers are patched in place.</summary>
    public Span<byte> Span => _array.AsSpan(0, Length);

    public ReadOnlyMemory<byte> Memory => _array.AsMemory(0, Length);

    public void Clear() => Length = 0;

    public void Advance(int count)
    {
        if ((uint)count > (uint)(_array.Length - Length))
            throw new ArgumentOutOfRangeException(nameof(count));
        if (Length + count > Limit)
            throw new BufferLimitException();
        Length += count;
    }

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        Reserve(Math.Max(sizeHint, 1));
        return _array.AsMemory(Length);
    }

    public Span<byte> GetSpan(int sizeHint = 0)
    {
        Reserve(Math.Max(sizeHint, 1));
        return _array.AsSpan(Length);
    }

    public void Write(ReadOnlySpan<byte> source)
    {
        source.CopyTo(GetSpan(source.Length));
        Advance(source.Length);
    }

    public void Dispose()
    {
        RecordPool.Return(_array);
        _array = [];
        Length = 0;
    }

    private void Reserve(int count)
    {
        long needed = (long)Length + count;
        if (needed <= _array.Length)
            return;
        int maxLength = Math.Min(Limit, Array.MaxLength);
        if (needed > maxLength)
            throw new BufferLimitException();
        long doubled = Math.Min(2L * Math.Max(_array.Length, 128), maxLength);
        byte[] larger = RecordPool.Rent((int)Math.Max(needed, doubled));
        Span.CopyTo(larger);
        RecordPool.Return(_array);
        _array = larger;
    }
}

/// <summary>A buffer would grow beyond its limit. Caught where the limit was set.</summary>
public sealed class BufferLimitException : Exception;
