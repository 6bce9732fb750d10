using System.Buffers;

namespace Millrace.Protocol.Records;

/// <summary>
/// Arrays whose size depends on a record. Usual sizes come from the shared pool. That pool rounds up to a power of two
/// and keeps an array of each size for every thread, so a few very large records would fill the heap with idle arrays.
/// These get an array of about their own size instead, which the garbage collector takes back.
/// </summary>
public static class RecordPool
{
    private const int MaxPooledBytes = 8 << 20;

    public static byte[] Rent(int bytes)
    {
        if (bytes <= MaxPooledBytes)
            return ArrayPool<byte>.Shared.Rent(bytes);

        // Without room for a header or a codec's overhead, the next small write would double the buffer.
        int headroom = Math.Clamp(Array.MaxLength - bytes, 0, bytes / 16);
        return GC.AllocateUninitializedArray<byte>(bytes + headroom);
    }

    public static void Return(byte[] array)
    {
        if (array.Length <= MaxPooledBytes)
            ArrayPool<byte>.Shared.Return(array);
    }
}
