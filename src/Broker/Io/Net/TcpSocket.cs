using System.ComponentModel;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Millrace.Broker.Io.Linux;

namespace Millrace.Broker.Io.Net;

/// <summary>C library calls that create, configure and inspect non-blocking TCP sockets on raw descriptors.</summary>
internal static unsafe partial class TcpSocket
{
    public const int SocketLevel = 1;
    public const int AddressBytes = 28; // sockaddr_in6

    private const int InterNetwork = 2;
    private const int InterNetworkV6 = 10;
    private const int StreamNonBlockingCloseOnExec = 1 | 0x800 | 0x80000;
    private const int PendingError = 4;
    private const int KeepAlive = 9;
    private const int Linger = 13;
    private const int Tcp = 6;
    private const int NoDelay = 1;
    private const int Congestion = 13;

    /// <summary>
    /// Creates a socket that will bind or connect to the address; -1 with errno set on failure. Accepted sockets
    /// inherit its options.
    /// </summary>
    public static int Open(AddressFamily family, IPAddress address)
    {
        var descriptor = socket(
            family == AddressFamily.InterNetworkV6 ? InterNetworkV6 : InterNetwork, StreamNonBlockingCloseOnExec, 0);
        if (descriptor < 0)
            return descriptor;
        _ = SetOption(descriptor, SocketLevel, KeepAlive, 1);
        _ = SetOption(descriptor, Tcp, NoDelay, 1);
        if (IPAddress.IsLoopback(address))
            SendUnpaced(descriptor);
        return descriptor;
    }

    /// <summary>
    /// Returns a socket that becomes writable when <see cref="ErrorOf"/> has the outcome. Closing it discards unsent
    /// bytes. The kernel would otherwise deliver an abandoned request, such as a transaction marker, after its retry.
    /// </summary>
    /// <exception cref="Win32Exception">The attempt has failed already.</exception>
    public static int BeginConnect(IPEndPoint remote)
    {
        var descriptor = Open(remote.AddressFamily, remote.Address);
        if (descriptor < 0)
            throw new Win32Exception();
        var noLinger = stackalloc int[] { 1, 0 };
        _ = setsockopt(descriptor, SocketLevel, Linger, noLinger, 2 * sizeof(int));
        var serialized = remote.Serialize();
        int errno;
        fixed (byte* bytes = serialized.Buffer.Span)
            errno = connect(descriptor, bytes, serialized.Size) == 0 ? 0 : Marshal.GetLastPInvokeError();
        if (errno is 0 or Errno.InProgress or Errno.Interrupted)
            return descriptor;
        Close(descriptor);
        throw new Win32Exception(errno);
    }

    /// <summary>Returns and clears the socket's pending error number; 0 if there is none.</summary>
    public static int ErrorOf(int descriptor)
    {
        var (error, size) = (0, sizeof(int));
        return getsockopt(descriptor, SocketLevel, PendingError, &error, &size) == 0 ? error
            : Marshal.GetLastPInvokeError();
    }

    /// <summary>Returns -1 with errno set on failure.</summary>
    public static int SetOption(int descriptor, int level, int option, int value) =>
        setsockopt(descriptor, level, option, &value, sizeof(int));

    /// <summary>
    /// Selects Reno for a loopback socket, where no link can be congested: BBR, the default on some systems, would pace
    /// sends with timers. Every kernel has Reno; a system that disallows it keeps its default.
    /// </summary>
    public static void SendUnpaced(int descriptor)
    {
        var reno = "reno"u8;
        fixed (byte* name = reno)
            _ = setsockopt(descriptor, Tcp, Congestion, name, reno.Length);
    }

    public static void Close(int descriptor) => _ = close(descriptor);

    /// <summary>Null unless the descriptor is an IP socket.</summary>
    public static IPEndPoint? LocalOf(int descriptor)
    {
        var size = AddressBytes;
        var address = stackalloc byte[AddressBytes];
        return getsockname(descriptor, address, &size) == 0 ? EndPointOf(address) : null;
    }

    public static IPEndPoint? PeerOf(int descriptor)
    {
        var size = AddressBytes;
        var address = stackalloc byte[AddressBytes];
        return getpeername(descriptor, address, &size) == 0 ? EndPointOf(address) : null;
    }

    /// <summary>Reads a sockaddr, also on macOS. Returns null unless it is of IP.</summary>
    public static IPEndPoint? EndPointOf(byte* sockaddr)
    {
        // A SocketAddress has the layout of this system, whose numbers for the families may not be Linux's.
        var address = new SocketAddress(AddressFamily.InterNetworkV6, AddressBytes);
        new Span<byte>(sockaddr, AddressBytes).CopyTo(address.Buffer.Span);
        return address.Family is AddressFamily.InterNetwork or AddressFamily.InterNetworkV6
            ? Unmapped(new IPEndPoint(IPAddress.Any, 0).Create(address))
            : null;
    }

    /// <summary>Gives the IPv4 clients of a dual-stack socket their IPv4 form.</summary>
    public static IPEndPoint Unmapped(EndPoint endPoint)
    {
        var end = (IPEndPoint)endPoint;
        return end.Address.IsIPv4MappedToIPv6 ? new IPEndPoint(end.Address.MapToIPv4(), end.Port) : end;
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int socket(int family, int type, int protocol);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int connect(int socket, void* address, int size);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int setsockopt(int socket, int level, int option, void* value, int size);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int getsockopt(int socket, int level, int option, void* value, int* size);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int getsockname(int socket, void* address, int* size);

    [LibraryImport("libc")]
    private static partial int getpeername(int socket, void* address, int* size);

    [LibraryImport("libc")]
    private static partial int close(int descriptor);
}
