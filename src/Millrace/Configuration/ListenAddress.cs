using System.Net;
using System.Net.Sockets;
using Millrace.Base.Config;

namespace Millrace.Configuration;

/// <summary>Parses a local HOST:PORT address.</summary>
internal static class ListenAddress
{
    /// <summary>Returns null and an error message if the text is not a valid address.</summary>
    public static IPEndPoint? Parse(string text, out string problem)
    {
        problem = "give it as HOST:PORT with a port up to 65535";
        if (HostPort.Parse(text) is not var (host, port))
            return null;
        if (IPAddress.TryParse(host, out var given))
            return new IPEndPoint(given, port);
        try
        {
            var address = Dns.GetHostAddresses(host).MinBy(found => found.AddressFamily);
            return address is null ? null : new IPEndPoint(address, port);
        }
        catch (SocketException)
        {
            problem = $"cannot resolve '{host}'; give an address of this machine";
            return null;
        }
    }
}
