using System.Net.Sockets;

namespace Millrace.Base.Io;

/// <summary>TCP's keep-alive probes.</summary>
public static class TcpProbes
{
    /// <summary>Whether a socket can have its own number of them. Older Windows and Wine refuse that.</summary>
    public static bool AreTunable { get; } = !OperatingSystem.IsWindows() || TryToTune();

    private static bool TryToTune()
    {
        try
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, 3);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
