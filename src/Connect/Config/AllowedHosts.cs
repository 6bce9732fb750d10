using System.Net;
using System.Net.Sockets;
using Millrace.Credentials.Http;

namespace Millrace.Connect.Config;

/// <summary>
/// The hosts that connectors may reach. A host is allowed if the list has its name, or every address that the name
/// resolves to. An empty list allows all hosts. Immutable.
/// </summary>
public sealed class AllowedHosts
{
    public const string Setting = "connector.allowed.hosts";

    private readonly List<string> _names = [];
    private readonly List<IPNetwork> _networks = [];

    /// <param name="list">Comma-separated names, *.domain patterns, addresses and networks.</param>
    /// <exception cref="ConfigException">An entry is malformed.</exception>
    public AllowedHosts(string list)
    {
        foreach (var entry in list.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
        {
            if (!entry.Contains(']') && IPAddress.TryParse(entry, out var address))
                _networks.Add(new IPNetwork(address, address.GetAddressBytes().Length * 8));
            else if (IPNetwork.TryParse(entry, out var network))
                _networks.Add(network);
            else if (Uri.CheckHostName(entry.StartsWith("*.", StringComparison.Ordinal) ? entry[2..] : entry)
                == UriHostNameType.Dns)
                _names.Add(entry.TrimEnd('.'));
            else
                throw new ConfigException(Setting, entry, "is not a host. Write it without a scheme or port, as "
                    + "db.example.com, *.example.com, 10.1.2.3, 10.1.0.0/16 or fd00::/8");
        }
    }

    public bool IsRestricted => _names.Count + _networks.Count > 0;

    /// <summary>Creates HTTP clients that check every connection that they open, also after a redirect.</summary>
    public HttpFactory Http => IsRestricted ? field ??= new(ConnectAsync) : HttpFactory.Unrestricted;

    /// <summary>Checks a host that a connector's property names.</summary>
    /// <exception cref="ConfigException">The host is not allowed.</exception>
    public void Check(string key, string host)
    {
        try
        {
            if (!IsRestricted || HasName(host)
                || (_networks.Count > 0 && HasAll(Literal(host) ?? Dns.GetHostAddresses(host))))
                return;
        }
        catch (Exception unknown) when (unknown is SocketException or ArgumentException)
        {
            // A name without addresses is in no network.
        }

        // The host is not quoted, because it may be the value of a reference to a secret.
        throw new ConfigException(key, null, "names a host that connectors may not reach. "
            + $"An operator can add it to {Setting} in the server's settings");
    }

    /// <summary>Connects to the very addresses that were checked, so a changed DNS record cannot evade the list.
    /// </summary>
    /// <exception cref="IOException">The host is not allowed.</exception>
    public async Task<Socket> ConnectAsync(DnsEndPoint target, CancellationToken cancellation)
    {
        var isNamed = !IsRestricted || HasName(target.Host);
        var addresses = !isNamed && _networks.Count == 0 ? []
            : Literal(target.Host) ?? await Dns.GetHostAddressesAsync(target.Host, cancellation);
        if (!isNamed && !HasAll(addresses))
            throw new IOException($"Connectors may not reach {target.Host}: it is not in {Setting}.");
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(addresses, target.Port, cancellation);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private bool HasName(string host) => Literal(host) is null && _names.Any(name => name.StartsWith('*')
        ? Uri.CheckHostName(host) == UriHostNameType.Dns
            && host.TrimEnd('.').EndsWith(name[1..], StringComparison.OrdinalIgnoreCase)
        : host.TrimEnd('.').Equals(name, StringComparison.OrdinalIgnoreCase));

    private bool HasAll(IPAddress[] addresses) => addresses.Length > 0 && addresses
        .Select(address => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address)
        .All(address => _networks.Any(network => network.Contains(address)));

    private static IPAddress[]? Literal(string host) =>
        IPAddress.TryParse(host.Trim('[', ']'), out var address) ? [address] : null;
}
