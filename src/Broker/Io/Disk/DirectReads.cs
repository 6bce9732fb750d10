using System.Runtime.InteropServices;
using Millrace.Broker.Io.Linux;

namespace Millrace.Broker.Io.Disk;

/// <summary>Reads with O_DIRECT, which neither uses the page cache nor changes what is in it.</summary>
internal static class DirectReads
{
    /// <summary>Positions, lengths and memory must be aligned to the device's logical block size.</summary>
    private const int Alignment = 4096;

    /// <summary>Fills the destination; fewer bytes only at the end of the file.</summary>
    /// <returns>The bytes read; null if the file system has no direct I/O.</returns>
    public static unsafe int? TryRead(int descriptor, long position, Span<byte> destination, string path)
    {
        var skipped = (int)(position % Alignment);
        var length = (skipped + destination.Length + Alignment - 1) / Alignment * Alignment;
        var memory = NativeMemory.AlignedAlloc((nuint)length, Alignment);
        try
        {
            var aligned = new Span<byte>(memory, length);
            if (Native.ReadDirect(descriptor, position - skipped, aligned, path) is not { } read)
                return null;
            var count = Math.Clamp(read - skipped, 0, destination.Length);
            aligned.Slice(skipped, count).CopyTo(destination);
            return count;
        }
        finally
        {
            NativeMemory.AlignedFree(memory);
        }
    }
}
