namespace Millrace.Protocol.Wire;

/// <summary>Stored record batches: copied when a response is written, or only when it is sent.</summary>
public interface IRecordSource
{
    /// <summary>Fills <paramref name="destination"/> from byte <paramref name="position"/> of the source.</summary>
    void Read(long position, Span<byte> destination);

    /// <summary>
    /// Acquires a descriptor of the file that holds the bytes at the same positions. It stays valid until
    /// <see cref="ReleaseDescriptor"/>, whatever happens to the file. Returns -1 if the source has no descriptor.
    /// </summary>
    /// <exception cref="IOException">The file is gone.</exception>
    int AcquireDescriptor() => -1;

    /// <summary>Releases one acquisition of the descriptor.</summary>
    void ReleaseDescriptor()
    {
    }
}

/// <summary>A file range that is sent between the bytes of a <see cref="WireWriter"/>.</summary>
/// <param name="Source">The descriptor's owner, to which it is released once the bytes are sent or discarded.</param>
/// <param name="Descriptor">The file descriptor.</param>
/// <param name="Position">The file position of the first byte.</param>
/// <param name="Length">The length in bytes.</param>
/// <param name="At">The number of the writer's own bytes that precede the range.</param>
public readonly record struct StoredSlice(IRecordSource Source, int Descriptor, long Position, int Length, int At);
