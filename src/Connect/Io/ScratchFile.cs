namespace Millrace.Connect.Io;

/// <summary>An unlinked, encrypted file for records that do not fit into memory. Owned by one task.</summary>
/// <param name="directory">Where the file is. It is created if necessary.</param>
public sealed class ScratchFile(string directory) : IDisposable
{
    private const int BlockSize = 64 * 1024;

    private readonly ScratchBlocks _blocks = new(directory, BlockSize);
    private readonly byte[] _tail = new byte[BlockSize]; // the bytes after the last whole block

    public long Length { get; private set; }

    public void Append(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            var at = (int)(Length % BlockSize);
            var count = Math.Min(bytes.Length, BlockSize - at);
            bytes[..count].CopyTo(_tail.AsSpan(at));
            if (at + count == BlockSize)
                _blocks.Store(Length / BlockSize, _tail);
            bytes = bytes[count..];
            Length += count;
        }
    }

    /// <summary>Discards the bytes from a position on.</summary>
    public void Truncate(long length)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(length, Length);
        if (length / BlockSize < Length / BlockSize)
            _blocks.Load(length / BlockSize).CopyTo(_tail);
        Length = length;
    }

    /// <summary>Reads from a position; returns fewer bytes than fit only at the end of the file.</summary>
    public int Read(long position, Span<byte> destination)
    {
        var total = (int)Math.Clamp(Length - position, 0, destination.Length);
        for (var done = 0; done < total;)
        {
            var (block, at) = Math.DivRem(position + done, BlockSize);
            var count = (int)Math.Min(total - done, BlockSize - at);
            var bytes = block == Length / BlockSize ? _tail : _blocks.Load(block);
            bytes.Slice((int)at, count).CopyTo(destination[done..]);
            done += count;
        }
        return total;
    }

    public void Dispose() => _blocks.Dispose();
}
