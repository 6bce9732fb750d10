using Millrace.Broker.Io.Linux;
using Millrace.Core.Log;

namespace Millrace.Broker.Io.Disk;

/// <summary>
/// The system calls of a <see cref="FileDisk"/>. Thread-safe. The path beside a descriptor is only for messages. Every
/// failure is an <see cref="IOException"/>, of the types that <see cref="Native"/> throws. The members with a body only
/// make a disk faster.
/// </summary>
internal interface IFileCalls
{
    static IFileCalls OfThisSystem => Of(isPortable: !OperatingSystem.IsLinux());

    static IFileCalls Of(bool isPortable) => isPortable ? PortableFileCalls.Instance : LinuxFileCalls.Instance;

    /// <summary>Whether a transport can send from the descriptors.</summary>
    bool LendsDescriptors => false;

    /// <inheritdoc cref="Native.Open"/>
    int Open(string path, bool create);

    void Close(int descriptor);

    long Length(int descriptor, string path);

    /// <inheritdoc cref="IDiskFile.Read"/>
    int Read(int descriptor, long position, Span<byte> destination, string path);

    void Write(int descriptor, long position, ReadOnlySpan<byte> source, string path);

    void Truncate(int descriptor, long length, string path);

    /// <inheritdoc cref="IDiskFile.Flush"/>
    void Flush(int descriptor, string path);

    void FlushDirectory(string path);

    bool Exists(string path);

    /// <summary>Renames a file or a directory, and replaces any file at the destination.</summary>
    void Rename(string from, string to);

    /// <inheritdoc cref="Native.Unlink"/>
    void Delete(string path);

    /// <inheritdoc cref="Native.MakeDirectory"/>
    void CreateDirectory(string path);

    /// <inheritdoc cref="Native.Reserve"/>
    void Reserve(int descriptor, long length, string path)
    {
    }

    /// <inheritdoc cref="Native.DeviceOf"/>
    long DeviceOf(string path) => -1;

    /// <summary>Reads past the page cache. Returns null if that is not possible.</summary>
    int? ReadDirect(int descriptor, long position, Span<byte> destination, string path) => null;

    /// <summary>Whether the page at a position is in the page cache; also true if that is unknown.</summary>
    bool IsCached(int descriptor, long position) => true;

    /// <inheritdoc cref="IDiskFile.Prefetch"/>
    void Prefetch(int descriptor, long position, int length)
    {
    }

    /// <inheritdoc cref="Native.Evict"/>
    void Evict(int descriptor, long position, long length)
    {
    }
}
