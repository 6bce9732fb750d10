using System.Buffers;
using System.Runtime.InteropServices;
using Millrace.Base;

namespace Millrace.Schemas.Data;

/// <summary>
/// One use of two pooled arrays, which hold the bytes of consecutive records and the values of their fields.
/// 1. Records, structs, values and their memory refer to this object, which is never reused. So they throw once the
/// arrays have returned to the pool, instead of showing a later record.
/// 2. The arrays return when the pool and each record have released the buffer. Any thread may release it.
/// 3. Only the thread that decodes allocates in it, and only for a record that has not released it.
/// </summary>
internal sealed class BatchBuffer(BatchBuffers pool, BatchBuffer.Arrays arrays) : MemoryManager<byte>
{
    /// <summary>The part for records. The rest is for what their fields decode to.</summary>
    public const int RecordBytes = 64 << 10;
    private const int AllBytes = 96 << 10;
    private const int FirstValues = 2048;
    private const int MaxValues = 16_384;
    private byte[]? _bytes = arrays.Bytes;
    private Value[] _values = arrays.Values;
    private int _usedBytes;
    private int _usedValues;
    private int _holders = 1;

    public byte[] Bytes
    {
        get
        {
            var bytes = _bytes;
            Invariant.That(bytes is not null, "a record is not used after its buffer is released");
            return bytes;
        }
    }

    /// <summary>Returns the buffer that some memory is in; null if it is in none.</summary>
    public static BatchBuffer? Of(ReadOnlyMemory<byte> memory) =>
        MemoryMarshal.TryGetMemoryManager<byte, BatchBuffer>(memory, out var buffer) ? buffer : null;

    public bool HasSpaceFor(int recordLength) => _usedBytes + recordLength <= RecordBytes;

    /// <summary>Returns the memory for a record, which holds the buffer until it calls <see cref="Release"/>.</summary>
    public Memory<byte> AddRecord(int length)
    {
        Interlocked.Increment(ref _holders);
        return AllocateBytes(length);
    }

    /// <summary>Returns a new array if the buffer is full.</summary>
    public Memory<byte> AllocateBytes(int length)
    {
        if (length > Bytes.Length - _usedBytes)
            return new byte[length];
        _usedBytes += length;
        return Slice(_usedBytes - length, length);
    }

    /// <summary>Returns null values, in a new array if the buffer is full.</summary>
    public ArraySegment<Value> AllocateValues(int count)
    {
        RequireHeld();
        while (count > _values.Length - _usedValues)
        {
            if (_values.Length >= MaxValues)
                return new Value[count];
            _values = new Value[2 * _values.Length]; // earlier structs keep the smaller array
            _usedValues = 0;
        }
        _usedValues += count;
        return new ArraySegment<Value>(_values, _usedValues - count, count);
    }

    public Memory<byte> Slice(int start, int length) => CreateMemory(start, length);

    public void RequireHeld() => _ = Bytes;

    public void Release()
    {
        var holders = Interlocked.Decrement(ref _holders);
        Invariant.That(holders >= 0);
        if (holders > 0)
            return;
        var released = new Arrays(Bytes, _values);
        _bytes = null;
        _values = [];
        Array.Clear(released.Values, 0, _usedValues);
        pool.Return(released);
    }

    public override Span<byte> GetSpan() => Bytes;

    public override MemoryHandle Pin(int elementIndex = 0) => Bytes.AsMemory(elementIndex).Pin();

    public override void Unpin()
    {
    }

    protected override void Dispose(bool disposing)
    {
    }

    internal readonly record struct Arrays(byte[] Bytes, Value[] Values)
    {
        public static Arrays Create() => new(new byte[AllBytes], new Value[FirstValues]);
    }
}
