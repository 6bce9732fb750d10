namespace Millrace.Core.Log.Segments;

/// <summary>
/// Zeros that are written behind the last batch of a busy log file, for the next batches to be written over. The
/// kernel then keeps the file in few large pages in the place of many small ones, and a flush finds its blocks and its
/// length on the disk already (decision 0004). Kafka's files end so with <c>preallocate</c>.
/// </summary>
/// <remarks>
/// <para>Owned by its <see cref="Segment"/>. 1. Nothing but zeros is ever written over. 2. They end at a multiple of
/// <see cref="LeastStep"/>, which tells them from what a crash leaves of a batch. 3. A log that was hardly written
/// since it was last at rest has none. 4. A flush writes them to the disk too: beyond the least, a step is at most a
/// quarter of what waits for one.</para>
/// </remarks>
internal struct ZerosAhead
{
    private const int LeastStep = 16 * 1024;
    private const int MostStep = 256 * 1024;
    private const int BusyBytes = 4 * LeastStep;

    private long _appended;
    private long _end;

    /// <summary>Some were written, or tried to.</summary>
    public readonly bool AreWritten => _end > 0;

    /// <summary>
    /// From where on a file of a length holds nothing but zeros that may have been written ahead; the length if there
    /// are none. The last batch may end behind it, in zeros of its own.
    /// </summary>
    public static long From(IDiskFile file, long length)
    {
        if (length % LeastStep != 0)
            return length;
        Span<byte> step = stackalloc byte[LeastStep];
        for (long at = length - LeastStep; at >= Math.Max(length - (2 * MostStep), 0); at -= LeastStep)
        {
            if (step[..file.Read(at, step)].LastIndexOfAnyExcept((byte)0) is var last and >= 0)
                return at + last + 1;
        }

        return length;
    }

    /// <summary>Before a batch is written at the end of the batches.</summary>
    /// <param name="file">The log file.</param>
    /// <param name="position">Where the batch goes.</param>
    /// <param name="bytes">Its size.</param>
    /// <param name="pendingBytes">Of the log, not yet on stable storage.</param>
    /// <param name="segmentBytes">Where the file ends at the latest.</param>
    /// <exception cref="IOException">The disk has failed; a full one is met by the batch itself.</exception>
    public void Write(IDiskFile file, long position, int bytes, long pendingBytes, int segmentBytes)
    {
        _appended += bytes;
        if (position + bytes <= _end || _appended < BusyBytes)
            return;
        int step = 1 << int.Log2((int)Math.Clamp(pendingBytes / 4, LeastStep, MostStep));
        long end = (position + bytes + step - 1) / step * step;

        // A large batch gets large pages by itself; and a segment that fills up is to have nothing to cut off.
        if (2L * bytes > step || end + bytes > segmentBytes)
            return;
        long from = Math.Max(Math.Max(_end, position), end - step);
        _end = end;
        try
        {
            file.Write(from, Zeros.Bytes.AsSpan(0, (int)(end - from)));
        }
        catch (DiskFullException)
        {
            // The batch may still fit.
        }
    }

    private static class Zeros
    {
        public static readonly byte[] Bytes = new byte[MostStep];
    }
}
