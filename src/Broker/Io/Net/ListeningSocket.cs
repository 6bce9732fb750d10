using System.ComponentModel;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Millrace.Broker.Io.Linux;
using static Millrace.Broker.Io.Net.TcpSocket;

namespace Millrace.Broker.Io.Net;

/// <summary>
/// A listening TCP socket on a raw descriptor, because .NET's state for each accepted socket takes more memory than the
/// connection itself.
/// </summary>
internal sealed unsafe partial class ListeningSocket : IListeningSocket
{
    private const int NonBlockingCloseOnExec = 0x800 | 0x80000;
    private const int ReuseAddress = 2;
    private const int SendBuffer = 7;
    private const int ReceiveBuffer = 8;
    private const int IPv6Level = 41;
    private const int IPv6Only = 26;

    /// <exception cref="SocketException">The address cannot be bound.</exception>
    public ListeningSocket(IPEndPoint address, bool isDualStack)
    {
        var bound = isDualStack ? new IPEndPoint(IPAddress.IPv6Any, address.Port) : address;
        var isV6 = bound.AddressFamily == AddressFamily.InterNetworkV6;
        Descriptor = Check(Open(bound.AddressFamily, address.Address));
        try
        {
            Set(SocketLevel, ReuseAddress, 1); // Ignores closed connections; another listener still conflicts.
            if (isV6)
                Set(IPv6Level, IPv6Only, isDualStack ? 0 : 1);
            var serialized = bound.Serialize();
            fixed (byte* bytes = serialized.Buffer.Span)
                Check(bind(Descriptor, bytes, serialized.Size));
            Address = new IPEndPoint(address.Address, (LocalOf(Descriptor) ?? throw Failure()).Port);
        }
        catch
        {
            Close(Descriptor);
            throw;
        }
    }

    public int Descriptor { get; }

    public IPEndPoint Address { get; }

    /// <summary>What an operator can do about a failure of <see cref="TryAccept"/>.</summary>
    public static string RemedyFor(Win32Exception failure) => failure.NativeErrorCode switch
    {
        Errno.TooManyFiles => "Raise the process's limit of open files (ulimit -n, or LimitNOFILE of the service).",
        Errno.TooManyFilesInSystem => "Raise the system's limit of open files (sysctl fs.file-max).",
        _ => "It keeps trying.",
    };

    /// <summary>Whether an error of accept(2) concerns only the connection that it would have returned.</summary>
    public static bool IsConnectionError(int errno) => errno is Errno.ConnectionAborted or Errno.ConnectionReset
        or Errno.TimedOut or Errno.NetworkDown or Errno.NetworkUnreachable or Errno.NoNetwork or Errno.HostDown
        or Errno.HostUnreachable or Errno.Protocol or Errno.NoProtocolOption or Errno.NotSupported;

    public void SetBuffers(int sendBytes, int receiveBytes)
    {
        if (receiveBytes >= 0)
            Set(SocketLevel, ReceiveBuffer, receiveBytes);
        if (sendBytes >= 0)
            Set(SocketLevel, SendBuffer, sendBytes);
    }

    public void Listen(int backlog) => Check(listen(Descriptor, backlog));

    public void Watch(Loop loop, IWatched watcher) => loop.Watch(Descriptor, watcher, Epoll.Readable);

    public void SetPaused(Loop loop, bool isPaused) => loop.Change(Descriptor, isPaused ? 0 : Epoll.Readable);

    public bool TryAccept(out Accepted accepted)
    {
        accepted = default;
        var size = AddressBytes;
        var client = stackalloc byte[AddressBytes];
        var descriptor = accept4(Descriptor, client, &size, NonBlockingCloseOnExec);
        if (descriptor < 0)
        {
            var errno = Marshal.GetLastPInvokeError();
            return errno is Errno.Again or Errno.Interrupted || IsConnectionError(errno) ? false
                : throw new Win32Exception(errno);
        }

        var local = BrokerListener.IsWildcard(Address.Address) ? LocalOf(descriptor) : null;
        accepted = new Accepted(descriptor, EndPointOf(client)!, local ?? Address);
        return true;
    }

    public void Dispose() => Close(Descriptor);

    private void Set(int level, int option, int value) => Check(SetOption(Descriptor, level, option, value));

    private static int Check(int result) => result >= 0 ? result : throw Failure();

    private static SocketException Failure() => new((int)(Marshal.GetLastPInvokeError() switch
    {
        Errno.AccessDenied => SocketError.AccessDenied,
        Errno.TooManyFiles or Errno.TooManyFilesInSystem => SocketError.TooManyOpenSockets,
        Errno.AddressInUse => SocketError.AddressAlreadyInUse,
        Errno.AddressNotAvailable => SocketError.AddressNotAvailable,
        _ => SocketError.SocketError,
    }));

    [LibraryImport("libc", SetLastError = true)]
    private static partial int bind(int socket, void* address, int size);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int listen(int socket, int backlog);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int accept4(int socket, void* address, int* size, int flags);
}
