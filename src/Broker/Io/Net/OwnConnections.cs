using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using static System.Buffers.Binary.BinaryPrimitives;

namespace Millrace.Broker.Io.Net;

/// <summary>Tells the connections of this process to its private IPv4 loopback ports from those of others.</summary>
internal static partial class OwnConnections
{
    private const int ConnectionsWithOwners = 4; // TCP_TABLE_OWNER_PID_CONNECTIONS
    private const int InsufficientBuffer = 122;
    private const int UsualBytes = 64 << 10; // Each call lists all connections, also if the table is too small.
    private const int SpareBytes = 4096; // for connections that are added between two calls

    /// <summary>MIB_TCPROW_OWNER_PID and MIB_TCP6ROW_OWNER_PID. A dual-stack socket may be in either table.</summary>
    private static readonly RowLayout[] Layouts =
    [
        new(AddressFamily.InterNetwork, Bytes: 24, LocalAddress: 4..8, LocalPort: 8, RemotePort: 16),
        new(AddressFamily.InterNetworkV6, Bytes: 56, LocalAddress: 0..16, LocalPort: 20, RemotePort: 44),
    ];

    /// <summary>Wine names no connection's owner, and takes a second to list the connections of a busy machine.
    /// </summary>
    private static volatile bool _lacksOwners;

    private static bool IsWine => NativeLibrary.TryGetExport(NativeLibrary.Load("ntdll"), "wine_get_version", out _);

    /// <summary>Whether this process holds the client's end of the connection.</summary>
    public static bool Include(Accepted accepted) => OperatingSystem.IsWindows()
        ? _lacksOwners || Layouts.Any(layout => IsInTcpTable(accepted, layout))
        : HasDescriptor(accepted);

    private static bool HasDescriptor(Accepted accepted)
    {
        // The client's descriptor is nearly always just below the accepted one, which saves the listing.
        for (var descriptor = accepted.Descriptor - 1; descriptor >= 0; descriptor--)
        {
            if (IsClient(descriptor))
                return true;
        }

        return OpenFiles.Descriptors().Any(IsClient);

        bool IsClient(int descriptor) => accepted.Client.Equals(TcpSocket.LocalOf(descriptor))
            && accepted.Local.Equals(TcpSocket.PeerOf(descriptor));
    }

    private static bool IsInTcpTable(Accepted accepted, RowLayout layout)
    {
        var size = UsualBytes;
        var table = new byte[size];
        int error;
        while ((error = GetExtendedTcpTable(table, ref size, 0, layout.Family, ConnectionsWithOwners, 0))
            == InsufficientBuffer)
            table = new byte[size += SpareBytes];

        // The number of rows precedes them, and each ends with its process's id.
        var rows = error == 0 ? BitConverter.ToInt32(table) : 0;
        for (var i = 0; i < rows; i++)
        {
            var row = table.AsSpan(sizeof(int) + (i * layout.Bytes), layout.Bytes);
            var local = new IPEndPoint(
                new IPAddress(row[layout.LocalAddress]), ReadUInt16BigEndian(row[layout.LocalPort..]));
            var owner = BitConverter.ToInt32(row[^sizeof(int)..]);
            if (!accepted.Client.Equals(TcpSocket.Unmapped(local))
                || accepted.Local.Port != ReadUInt16BigEndian(row[layout.RemotePort..]))
                continue;
            _lacksOwners = owner == 0 && IsWine;
            if (owner == Environment.ProcessId || _lacksOwners)
                return true;
        }

        return false;
    }

    [LibraryImport("iphlpapi")]
    private static partial int GetExtendedTcpTable(
        Span<byte> table, ref int size, int isSorted, AddressFamily family, int tableClass, int reserved);

    private sealed record RowLayout(AddressFamily Family, int Bytes, Range LocalAddress, int LocalPort, int RemotePort);
}
