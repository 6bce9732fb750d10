using System.Net;
using System.Net.Sockets;
using Millrace.Base;
using Millrace.Core.Configs;
using Millrace.Core.Controller;

namespace Millrace.Broker.Io.Net;

/// <summary>
/// The connection limits in force: this broker's dynamic value, else the cluster's, else the static one.
/// </summary>
/// <remarks>Owned by the acceptor's loop, which serves no client and so may wait for DNS.</remarks>
internal sealed class ConnectionSettings(BrokerSettings settings, Func<ConfigsImage> cluster, Action<Notice> log)
{
    private readonly Dictionary<(string?, string), int> _limits = [];
    private readonly Dictionary<IPAddress, int> _overrides = [];
    private string _overridesText = "";
    private ConfigsImage? _configs;

    /// <summary>Reads the dynamic settings again if they have changed.</summary>
    public void Refresh()
    {
        var configs = cluster();
        if (ReferenceEquals(configs, _configs))
            return;
        _configs = configs;
        _limits.Clear();
        var overrides = Find(ConnectionConfigs.Overrides) ?? "";
        if (overrides == _overridesText)
            return;
        _overridesText = overrides;
        _overrides.Clear();
        foreach (var (host, max) in ConnectionConfigs.ParseOverrides(overrides)!)
        {
            foreach (var address in Resolve(host))
                _overrides[address] = max;
        }
    }

    /// <summary>A limit of the broker, or of one of its listeners.</summary>
    public int Limit(string name, string? listener = null)
    {
        if (!_limits.TryGetValue((listener, name), out var limit))
        {
            var text = Find(listener is null ? name : ConnectionConfigs.For(listener, name));
            _limits[(listener, name)] = limit = text is null ? int.MaxValue : int.Parse(text);
        }

        return limit;
    }

    /// <summary>The limit of one client address, and the setting that it comes from.</summary>
    public (string Setting, int Max) LimitOf(IPAddress client) => _overrides.TryGetValue(client, out var max)
        ? (ConnectionConfigs.Overrides, max)
        : (ConnectionConfigs.MaxPerIp, Limit(ConnectionConfigs.MaxPerIp));

    /// <summary>Skips invalid values, because older versions stored these settings without checking them.</summary>
    private string? Find(string name) => _configs!.OfBroker(settings.NodeId).Concat(_configs.OfAllBrokers)
        .Concat(settings.Given)
        .FirstOrDefault(setting => setting.Key.Equals(name, StringComparison.OrdinalIgnoreCase)
            && BrokerSettings.WhatIsWrong(name, setting.Value) is null).Value;

    private IPAddress[] Resolve(string host)
    {
        try
        {
            return IPAddress.TryParse(host, out var address) ? [address] : Dns.GetHostAddresses(host);
        }
        catch (Exception failure) when (failure is SocketException or ArgumentException)
        {
            log($"The entry for {host.As("host")} in max.connections.per.ip.overrides has no effect, because the name "
                + $"cannot be resolved: {failure.Message.As("reason")}. Give its IP address.");
            return [];
        }
    }
}
