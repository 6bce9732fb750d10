using System.Net;
using System.Runtime.InteropServices;

namespace Millrace.Broker.Io.Net;

/// <summary>Tells the connections of this process to its private IPv4 loopback ports from those of others.</summary>
internal static partial class OwnConnections
{
    private const int InterNetwork = 2;
    private const int ConnectionsWithOwners = 4; // TCP_TABLE_OWNER_PID_CONNECTIONS
    private const int InsufficientBuffer = 122;

    /// <summary>Whether this process holds the client's end of the connection.</summary>
    public static bool Include(Accepted accepted) =>
        OperatingSystem.IsWindows() ? IsInTcpTable(accepted) : HasDescriptor(accepted);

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

    private static bool IsInTcpTable(Accepted accepted)
    {
        var table = Array.Empty<byte>();
        var size = 0;
        int error;
        while ((error = GetExtendedTcpTable(table, ref size, 0, InterNetwork, ConnectionsWithOwners, 0))
            == InsufficientBuffer)
            table = new byte[size *= 2]; // Connections may be added before the next call.
        if (error != 0)
            return false;

        // The number of rows precedes them.
        foreach (var row in MemoryMarshal.Cast<byte, TcpRow>(table.AsSpan(sizeof(int)))[..BitConverter.ToInt32(table)])
        {
            if (row.ProcessId == Environment.ProcessId
                && accepted.Client.Equals(EndPointOf(row.LocalAddress, row.LocalPort))
                && accepted.Local.Equals(EndPointOf(row.RemoteAddress, row.RemotePort)))
                return true;
        }

        return false;
    }

    private static IPEndPoint EndPointOf(uint address, uint port) =>
        new(address, (ushort)IPAddress.NetworkToHostOrder((short)port));

    [LibraryImport("iphlpapi")]
    private static partial int GetExtendedTcpTable(
        Span<byte> table, ref int size, int isSorted, int family, int tableClass, int reserved);

    /// <summary>MIB_TCPROW_OWNER_PID.</summary>
    private readonly record struct TcpRow(
        uint State, uint LocalAddress, uint LocalPort, uint RemoteAddress, uint RemotePort, int ProcessId);
}
