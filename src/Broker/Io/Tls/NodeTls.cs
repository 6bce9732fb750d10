using System.Net;
using Millrace.Base;
using Millrace.Broker.Network;
using Millrace.Core.Audit;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Model;

namespace Millrace.Broker.Io.Tls;

/// <summary>
/// A node's TLS: the certificates of each listener, and the threads that compute handshakes. Both come into being at
/// their first use. Nodes have a thread of their own, so that a crowd of clients delays no replication. Thread-safe.
/// </summary>
internal sealed class NodeTls(BrokerSettings settings, Action<Notice> log) : IDisposable
{
    private const int MaxClientWorkers = 8;
    private const int ExpiryCheckMs = 5000;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, TlsIdentity> _identities = [];
    private readonly Loop?[] _workers = new Loop[1 + Math.Clamp(Environment.ProcessorCount / 2, 1, MaxClientWorkers)];
    private uint _handshakes;

    public BrokerSettings Settings => settings;

    /// <summary>Gets the refused handshakes.</summary>
    public IAuditLog Audit { get; set; } = IAuditLog.None;

    /// <summary>The cluster's dynamic settings, which override the static ones.</summary>
    public Func<ConfigsImage> Dynamic { get; set; } = () => ConfigsImage.Empty;

    /// <summary>The listener's certificates, which the first call loads.</summary>
    /// <exception cref="InvalidConfigException">A file or a setting cannot be used.</exception>
    public TlsIdentity Of(string listener, SecurityProtocol protocol)
    {
        lock (_lock)
        {
            if (!_identities.TryGetValue(listener, out var identity))
                _identities[listener] = identity = new TlsIdentity(() => new(listener, InForce()), protocol, log);
            return identity;
        }
    }

    /// <summary>The certificates for an external etcd; null if it has none. The general ssl.* do not apply.</summary>
    /// <exception cref="InvalidConfigException">A file or a setting cannot be used.</exception>
    public TlsIdentity? OfEtcd()
    {
        if (!settings.Given.Keys.Any(IsOfEtcd))
            return null;
        lock (_lock)
            return _identities[TlsConfigs.EtcdName] = new TlsIdentity(() => EtcdConfig(settings), protocol: null, log);
    }

    /// <summary>Checks the certificates also while no handshake does. The loop must be one that may read files.
    /// </summary>
    public void WatchExpiry(ILoop loop) => loop.Schedule(loop.Steady + ExpiryCheckMs, () =>
    {
        List<TlsIdentity> identities;
        lock (_lock)
            identities = [.. _identities.Values];
        identities.ForEach(identity => _ = identity.Current);
        WatchExpiry(loop);
    });

    public static ListenerConfig EtcdConfig(BrokerSettings settings) =>
        new(TlsConfigs.EtcdName, settings.Given.Where(it => IsOfEtcd(it.Key)).ToDictionary());

    /// <summary>Wraps an accepted connection. The handshake begins when the transport is started.</summary>
    public ITransport Accept(ITransport transport, ILoop loop, BrokerListener listener)
    {
        var identity = Of(listener.Name, listener.Protocol);
        var isOfNodes = listener.IsProtected || listener.Divert is not null;
        var worker = Worker(isOfNodes ? 0 : 1 + (int)(Interlocked.Increment(ref _handshakes) % (_workers.Length - 1)));
        return new TlsTransport(transport, loop, new TlsHandshake(
            worker, (ssl, verdict) => ssl.AuthenticateAsServerAsync(identity.ServerOptions(verdict)), failure =>
            {
                if (failure is { Length: > 0 })
                    ReportRefusal(listener.Name, transport.Remote.Address, failure);
            }));
    }

    /// <summary>Adds TLS to the connections to the other nodes' listeners of this name.</summary>
    /// <exception cref="InvalidConfigException">A file or a setting cannot be used.</exception>
    public IDialer Dialer(IDialer inner, string listener, SecurityProtocol protocol) =>
        new TlsDialer(inner, Of(listener, protocol), Worker(0));

    public void ReportRefusal(string listener, IPAddress client, string reason)
    {
        Audit.Record(new AuditEvent(AuditKind.Login, $"{KafkaPrincipal.Anonymous}", $"{client}", "TLS", false)
        {
            Listener = listener,
            Detail = reason,
        });
        log($"The TLS handshake of {client.As("client_host")} on listener {listener.As("listener")} failed: "
            + $"{reason.As("reason")}.");
    }

    public void Dispose()
    {
        foreach (var worker in _workers)
            worker?.Dispose();
    }

    private static bool IsOfEtcd(string key) => ListenerConfig.ListenerOf(key) == TlsConfigs.EtcdName;

    private Loop Worker(int index)
    {
        lock (_lock)
            return _workers[index] ??= new Loop($"tls-{index}", log);
    }

    /// <summary>Skips invalid dynamic values, because older versions stored them without checking.</summary>
    private Dictionary<string, string> InForce()
    {
        var (values, configs) = (settings.Given.ToDictionary(), Dynamic());
        foreach (var (key, value) in configs.OfAllBrokers.Concat(configs.OfBroker(settings.NodeId)))
        {
            if (TlsConfigs.IsDynamic(key) && BrokerConfigs.Find(key)?.WhatIsWrong(value) is null)
                values[key] = EncryptionRules.Given(key, value, settings) ?? value; // without its key, loading fails
        }

        return values;
    }
}
