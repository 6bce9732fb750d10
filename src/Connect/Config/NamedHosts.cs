using System.Text.RegularExpressions;
using Millrace.Base.Config;

namespace Millrace.Connect.Config;

/// <summary>Finds the hosts in the properties that connectors of every kind can have.</summary>
internal static partial class NamedHosts
{
    /// <summary>Returns each host with its property: other clusters, registries, token endpoints and webhooks.
    /// </summary>
    public static IEnumerable<(string Key, string Host)> Of(ConnectorConfig config) =>
        from property in config.All
        from address in property.Value.Split(
            ',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
        let isBroker = property.Key.EndsWith("bootstrap.servers", StringComparison.Ordinal)
        where isBroker || SharedUrl().IsMatch(property.Key)
        select (property.Key, isBroker && HostPort.ParseBootstrap(address) is [var it] ? it.Host : HostOf(address));

    private static string HostOf(string address) => address.Contains("://", StringComparison.Ordinal)
        ? Uri.TryCreate(address, UriKind.Absolute, out var url) ? url.IdnHost : address
        : HostPort.Parse(address)?.Host ?? address;

    [GeneratedRegex(@"(schema\.registry|(token|issuer)\.endpoint|notification\.http)\.url\z")]
    private static partial Regex SharedUrl();
}
