using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Millrace.Broker.Io;

/// <summary>A connection as it is accepted: non-blocking, and the owner's to close.</summary>
internal readonly record struct Accepted(int Descriptor, IPEndPoint Client, IPEndPoint Local);

/// <summary>
/// A socket that waits for TCP connections, by its descriptor: what .NET keeps for each connection that it accepts
/// takes more memory than the connection itself.
/// </summary>
internal sealed unsafe partial class ListeningSocket : IDisposable
{
    private const int InterNetwork = 2;
    private const int InterNetworkV6 = 10;
    private const int StreamNonBlockingCloseOnExec = 1 | 0x800 | 0x80000;
    private const int NonBlockingCloseOnExec = 0x800 | 0x80000;
    private const int SocketLevel = 1;
    private const int ReuseAddress = 2;
    private const int SendBuffer = 7;
    private const int ReceiveBuffer = 8;
    private const int Tcp = 6;
    private const int NoDelay = 1;
    private const int Congestion = 13;
    private const int IPv6Level = 41;
    private const int IPv6Only = 26;

    private readonly SocketAddress _client;

    /// <summary>Takes the address; connections are refused until <see cref="Listen"/>.</summary>
    /// <exception cref="SocketException">The address can't be had.</exception>
    public ListeningSocket(IPEndPoint address)
    {
        var isV6 = address.AddressFamily == AddressFamily.InterNetworkV6;
        Descriptor = Check(socket(isV6 ? InterNetworkV6 : InterNetwork, StreamNonBlockingCloseOnExec, 0));
        try
        {
            Set(SocketLevel, ReuseAddress, 1); // of connections that are closed, not of another who listens
            Set(Tcp, NoDelay, 1); // for those that are accepted, too
            if (IPAddress.IsLoopback(address.Address))
                SendUnpaced(Descriptor);
            if (isV6)
                Set(IPv6Level, IPv6Only, 1);
            _client = address.Serialize();
            fixed (byte* bytes = _client.Buffer.Span)
                Check(bind(Descriptor, bytes, _client.Size));
            Address = LocalOf(Descriptor);
        }
        catch
        {
            Close(Descriptor);
            throw;
        }
    }

    public int Descriptor { get; }

    /// <summary>Where it listens, with the port that was given for 0.</summary>
    public IPEndPoint Address { get; }

    /// <summary>Of what is accepted; before <see cref="Listen"/>, for the handshake bounds them.</summary>
    public void SetBuffers(int sendBytes, int receiveBytes)
    {
        if (receiveBytes >= 0)
            Set(SocketLevel, ReceiveBuffer, receiveBytes);
        if (sendBytes >= 0)
            Set(SocketLevel, SendBuffer, sendBytes);
    }

    /// <summary>
    /// For a socket on loopback, where no link can be congested: BBR, the default of some systems, would pace what is
    /// sent by timers. Reno is in every kernel; a system that does not allow it keeps its own.
    /// </summary>
    public static void SendUnpaced(int descriptor)
    {
        var reno = "reno"u8;
        fixed (byte* name = reno)
            _ = setsockopt(descriptor, Tcp, Congestion, name, reno.Length);
    }

    public void Listen(int backlog) => Check(listen(Descriptor, backlog));

    /// <summary>False when none waits.</summary>
    /// <exception cref="SocketException">It can't be accepted now, most likely for want of descriptors.</exception>
    public bool TryAccept(out Accepted accepted)
    {
        while (true)
        {
            var size = _client.Buffer.Length;
            int descriptor;
            fixed (byte* bytes = _client.Buffer.Span)
                descriptor = accept4(Descriptor, bytes, &size, NonBlockingCloseOnExec);
            if (descriptor >= 0)
            {
                var local = Address.Address.Equals(IPAddress.Any) || Address.Address.Equals(IPAddress.IPv6Any)
                    ? LocalOf(descriptor)
                    : Address;
                accepted = new Accepted(descriptor, (IPEndPoint)Address.Create(_client), local);
                return true;
            }

            accepted = default;
            switch (Marshal.GetLastPInvokeError())
            {
                case Errno.Again:
                    return false;
                case Errno.Interrupted or Errno.ConnectionAborted:
                    continue; // the client is gone before it was accepted
                default:
                    throw Failure();
            }
        }
    }

    public void Dispose() => Close(Descriptor);

    public static void Close(int descriptor) => _ = close(descriptor);

    private IPEndPoint LocalOf(int descriptor)
    {
        var address = new SocketAddress(_client.Family, _client.Size);
        var size = address.Size;
        fixed (byte* bytes = address.Buffer.Span)
            Check(getsockname(descriptor, bytes, &size));
        return (IPEndPoint)new IPEndPoint(IPAddress.Any, 0).Create(address);
    }

    private void Set(int level, int option, int value) =>
        Check(setsockopt(Descriptor, level, option, &value, sizeof(int)));

    private static int Check(int result) => result >= 0 ? result : throw Failure();

    private static SocketException Failure() => new((int)(Marshal.GetLastPInvokeError() switch
    {
        Errno.AccessDenied => SocketError.AccessDenied,
        Errno.TooManyFiles or Errno.TooManyFilesInSystem => SocketError.TooManyOpenSockets,
        Errno.AddressInUse => SocketError.AddressAlreadyInUse,
        Errno.AddressNotAvailable => SocketError.AddressNotAvailable,
        _ => SocketError.SocketError,
    }));

    private static class Errno
    {
        public const int Interrupted = 4;
        public const int Again = 11;
        public const int AccessDenied = 13;
        public const int TooManyFilesInSystem = 23;
        public const int TooManyFiles = 24;
        public const int AddressInUse = 98;
        public const int AddressNotAvailable = 99;
        public const int ConnectionAborted = 103;
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int socket(int family, int type, int protocol);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int setsockopt(int socket, int level, int option, void* value, int size);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int bind(int socket, void* address, int size);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int listen(int socket, int backlog);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int accept4(int socket, void* address, int* size, int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int getsockname(int socket, void* address, int* size);

    [LibraryImport("libc")]
    private static partial int close(int descriptor);
}
