using System.Buffers;

namespace Millrace.Protocol.Records;

/// <summary>
/// Arrays whose size depends on a record. Usual sizes come from the shared pool. That pool rounds up to a power of two
/// and keeps an array of each size for every thread, so a few very large records would fill the heap with idle arrays.
/// These get an array of about their own size instead, which any thread reuses until the garbage collector takes it.
/// </summary>
public static class RecordPool
{
    private const int MaxPooledBytes = 8 << 20;

    private static readonly Lock SparesLock = new();
    private static readonly List<WeakReference<byte[]>> Spares = [];

    public static byte[] Rent(int bytes) =>
        bytes <= MaxPooledBytes ? ArrayPool<byte>.Shared.Rent(bytes) : TakeSpare(bytes) ?? Allocate(bytes);

    public static void Return(byte[] array)
    {
        if (array.Length <= MaxPooledBytes)
            ArrayPool<byte>.Shared.Return(array);
        else
            AddSpare(array);
    }

    private static byte[] Allocate(int bytes)
    {
        // Without room for a header or a codec's overhead, the next small write would double the buffer.
        int headroom = Math.Clamp(Array.MaxLength - bytes, 0, bytes / 16);
        return GC.AllocateUninitializedArray<byte>(bytes + headroom);
    }

    private static void AddSpare(byte[] array)
    {
        lock (SparesLock)
        {
            Spares.RemoveAll(spare => !spare.TryGetTarget(out _));
            Spares.Add(new WeakReference<byte[]>(array));
        }
    }

    /// <summary>Returns an array that is at most an eighth too large, or null.</summary>
    private static byte[]? TakeSpare(int bytes)
    {
        lock (SparesLock)
        {
            for (int i = 0; i < Spares.Count; i++)
            {
                if (Spares[i].TryGetTarget(out byte[]? array) && array.Length >= bytes
                    && array.Length - bytes <= bytes / 8)
                {
                    Spares.RemoveAt(i);
                    return array;
                }
            }
        }

        return null;
    }
}
