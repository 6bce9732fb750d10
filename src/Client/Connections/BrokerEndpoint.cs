using Millrace.Base.Config;

namespace Millrace.Client.Connections;

/// <summary>A broker's address and the settings with which to connect to it. The address is its identity.</summary>
public sealed record BrokerEndpoint(HostPort Address, ClientSettings Settings)
{
    /// <summary>Another broker of the same cluster.</summary>
    public BrokerEndpoint At(string host, int port) => this with { Address = new HostPort(host, port) };

    public bool Equals(BrokerEndpoint? other) => Address == other?.Address;

    public override int GetHashCode() => Address.GetHashCode();

    public override string ToString() => Address.ToString();
}
