using System.Net;
using System.Net.Sockets;

namespace Millrace.Shared;

/// <summary>
/// Ports for servers that are stopped and started again. They are below the ephemeral range, so no client gets one
/// while its server is down. The integration suite runs beside the others and has a range of its own.
/// </summary>
internal static class FreePort
{
    private const int Count = 10_000;
    private static readonly int First =
        typeof(FreePort).Assembly.GetName().Name == "Millrace.Integration" ? 12_000 : 22_000;
    private static int s_next = Random.Shared.Next(Count);

    public static int Next()
    {
        while (true)
        {
            var port = First + (int)((uint)Interlocked.Increment(ref s_next) % Count);
            using var listener = new TcpListener(IPAddress.Loopback, port);
            try
            {
                listener.Start();
                return port;
            }
            catch (SocketException)
            {
                // Somebody has it: try the next one.
            }
        }
    }
}
