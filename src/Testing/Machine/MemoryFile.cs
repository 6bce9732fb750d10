namespace Millrace.Testing.Machine;

/// <summary>The content of an in-memory file, shared by all its handles; at most 2 GB, like a log segment.</summary>
internal sealed class MemoryFile
{
    private byte[] _bytes = [];

    public int Length { get; private set; }

    public int Read(long position, Span<byte> destination)
    {
        var count = (int)Math.Clamp(Length - position, 0, destination.Length);
        _bytes.AsSpan((int)Math.Min(position, Length), count).CopyTo(destination);
        return count;
    }

    public void Write(long position, ReadOnlySpan<byte> source)
    {
        var end = checked((int)position + source.Length);
        if (end > Length)
            Truncate(end);
        source.CopyTo(_bytes.AsSpan((int)position));
    }

    /// <summary>Truncates the file, or extends it with zeros.</summary>
    public void Truncate(long length)
    {
        var size = checked((int)length);
        if (size > _bytes.Length)
            Array.Resize(ref _bytes, (int)Math.Clamp(2L * _bytes.Length, size, Array.MaxLength));
        if (size < Length)
            _bytes.AsSpan(size, Length - size).Clear();
        Length = size;
    }
}
