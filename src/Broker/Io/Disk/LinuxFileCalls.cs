using Millrace.Broker.Io.Linux;

namespace Millrace.Broker.Io.Disk;

/// <summary>A disk's system calls on Linux.</summary>
internal sealed class LinuxFileCalls : IFileCalls
{
    public static readonly LinuxFileCalls Instance = new();

    /// <summary>/dev/null: sendfile to it reads a range into the page cache without copying it.</summary>
    private static readonly Lazy<int> DevNull =
        new(() => Native.Open("/dev/null", create: false), LazyThreadSafetyMode.PublicationOnly);

    public bool LendsDescriptors => true;

    public int Open(string path, bool create) => Native.Open(path, create);

    public void Close(int descriptor) => Native.Close(descriptor);

    public long Length(int descriptor, string path) => Native.Length(descriptor, path);

    public int Read(int descriptor, long position, Span<byte> destination, string path) =>
        Native.Read(descriptor, position, destination, path);

    public void Write(int descriptor, long position, ReadOnlySpan<byte> source, string path) =>
        Native.Write(descriptor, position, source, path);

    public void Truncate(int descriptor, long length, string path) => Native.Truncate(descriptor, length, path);

    public void Flush(int descriptor, string path) => Native.Fdatasync(descriptor, path);

    public void FlushDirectory(string path) => Native.FsyncDirectory(path);

    public bool Exists(string path) => Native.PathExists(path);

    public void Rename(string from, string to) => Native.Rename(from, to);

    public void Delete(string path) => Native.Unlink(path);

    public void CreateDirectory(string path) => Native.MakeDirectory(path);

    public void Reserve(int descriptor, long length, string path) => Native.Reserve(descriptor, length, path);

    public long DeviceOf(string path) => Native.DeviceOf(path);

    public int? ReadDirect(int descriptor, long position, Span<byte> destination, string path) =>
        DirectReads.TryRead(descriptor, position, destination, path);

    public bool IsCached(int descriptor, long position) => Native.IsCached(descriptor, position);

    public void Prefetch(int descriptor, long position, int length) =>
        Sockets.SendFile(DevNull.Value, descriptor, position, length);

    public void Evict(int descriptor, long position, long length) => Native.Evict(descriptor, position, length);
}
