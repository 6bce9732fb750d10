using System.Net;
using System.Net.Sockets;

namespace Millrace.Configuration;

/// <summary>Parses a local HOST:PORT address.</summary>
internal static class ListenAddress
{
    /// <summary>Returns null and an error message if the text is not a valid address.</summary>
    public static IPEndPoint? Parse(string text, out string problem)
    {
        problem = "give it as HOST:PORT with a port up to 65535";
        var colon = text.LastIndexOf(':');
        if (colon <= 0 || !ushort.TryParse(text.AsSpan(colon + 1), out var port))
            return null;
        var host = text[..colon].Trim('[', ']');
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
