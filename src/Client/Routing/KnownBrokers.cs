using System.Collections.Concurrent;
using Millrace.Base.Config;
using Millrace.Client.Connections;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Client.Routing;

/// <summary>
/// The brokers that a client knows: its bootstrap addresses and those of the last metadata. Thread-safe.
/// </summary>
internal sealed class KnownBrokers : IDisposable
{
    /// <summary>After this time without a response, a broker may be hanging, and another one is consulted.</summary>
    public static readonly TimeSpan SlowAfter = TimeSpan.FromSeconds(1);

    private const short MetadataVersion = 12;
    private readonly ClientSettings _settings;
    private readonly ConcurrentDictionary<HostPort, BrokerLink> _links = new();
    private readonly List<BrokerLink> _bootstrap;
    private volatile List<BrokerLink> _listed = [];
    private volatile BrokerLink? _preferred;

    /// <exception cref="ClientSettingException">An address is malformed.</exception>
    public KnownBrokers(ClientSettings settings)
    {
        _settings = settings;
        var addresses = HostPort.ParseBootstrap(settings.BootstrapServers) is [_, ..] parsed ? parsed
            : throw new ClientSettingException("bootstrap.servers", settings.BootstrapServers, "must be HOST:PORT");
        _bootstrap = [.. addresses.Select(address => _links.GetOrAdd(address, new BrokerLink(new(address, settings))))];
    }

    /// <summary>The number of brokers in the last metadata.</summary>
    public int Count => _listed.Count;

    public BrokerLink At(string host, int port) => _links.GetOrAdd(new HostPort(host, port),
        address => new BrokerLink(new BrokerEndpoint(address, _settings)) { IsAdvertised = true });

    /// <summary>
    /// Sends a request that changes nothing to any broker. The one that responded last comes first and those that
    /// failed come last. If a broker is slow, the next one gets the request too, and the first response counts.
    /// </summary>
    public async Task<TResponse> AnyAsync<TResponse>(Request<TResponse> request, CancellationToken cancellation)
        where TResponse : IMessage, new()
    {
        using var others = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var waiting = new Queue<BrokerLink>(
            _bootstrap.Union(_listed).OrderBy(link => link.FailedAt).ThenBy(link => link != _preferred));
        var running = new Dictionary<Task, BrokerLink>();
        var reasons = new List<(BrokerLink Link, ClusterUnreachableException Error)>();
        try
        {
            while (waiting.Count + running.Count > 0)
            {
                if (waiting.TryDequeue(out var next))
                    running[next.CallAsync(request, others.Token)] = next;
                var done = await Task.WhenAny(
                    waiting.Count == 0 ? running.Keys : running.Keys.Append(Task.Delay(SlowAfter, others.Token)));
                cancellation.ThrowIfCancellationRequested();
                if (!running.Remove(done, out var link))
                    continue;
                try
                {
                    var response = await (Task<TResponse>)done;
                    _preferred = link;
                    return response;
                }
                catch (ClusterUnreachableException e) when (e.Refusal is null)
                {
                    reasons.Add((link, e));
                }
            }
        }
        finally
        {
            others.Cancel();
        }

        var reported = reasons.Where(reason => !reason.Link.IsAdvertised).Select(reason => reason.Error).ToList();
        throw new ClusterUnreachableException(string.Join("; ", reported.Select(e => e.Message)), reported[0])
        {
            HasRemedy = reported.Exists(e => e.HasRemedy),
        };
    }

    public async Task<MetadataResponse> MetadataAsync(MetadataRequest request, CancellationToken cancellation)
    {
        var metadata = await AnyAsync(
            new Request<MetadataResponse>(ApiKey.Metadata, request, MetadataVersion, _ => ErrorCode.None),
            cancellation);
        if (metadata.Brokers.Count > 0)
            _listed = [.. metadata.Brokers.Select(broker => At(broker.Host, broker.Port))];
        return metadata;
    }

    /// <summary>
    /// Returns whether the cluster has stopped listing a broker, as it does once the broker's session has expired and
    /// its roles have moved. False if that cannot be determined, as when there is no other broker to ask.
    /// </summary>
    public async Task<bool> HasLeftAsync(HostPort address, CancellationToken cancellation)
    {
        if (_listed.TrueForAll(link => link.Endpoint.Address == address))
            return false;
        try
        {
            var brokers = (await MetadataAsync(new MetadataRequest { Topics = [] }, cancellation)).Brokers;
            return brokers.Count > 0 && !brokers.Exists(broker => new HostPort(broker.Host, broker.Port) == address);
        }
        catch (Exception e) when (e is ClusterException or OperationCanceledException)
        {
            return false;
        }
    }

    /// <summary>
    /// Awaits a call, and fails it as soon as its broker has left the cluster. A broker that hangs would otherwise hold
    /// the call for the whole request timeout, long after another broker has taken over.
    /// </summary>
    public async Task<T> WatchAsync<T>(BrokerLink link, Task<T> call)
    {
        using var stop = new CancellationTokenSource();
        try
        {
            while (await Task.WhenAny(call, Task.Delay(SlowAfter, stop.Token)) != call)
            {
                var check = HasLeftAsync(link.Endpoint.Address, stop.Token);
                if (await Task.WhenAny(call, check) == check && await check)
                    link.Abort();
            }
            return await call;
        }
        finally
        {
            stop.Cancel();
        }
    }

    public void Dispose()
    {
        foreach (var link in _links.Values)
            link.Dispose();
    }
}
