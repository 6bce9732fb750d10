using Millrace.Base;
using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Lifecycle;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Broker.Io;
using Millrace.Broker.Io.Disk;
using Millrace.Broker.Io.Net;
using Millrace.Core.Configs;

namespace Millrace.Broker.Hosting;

/// <summary>
/// What a node's process has only in a cluster: the store, and the threads of the controller and its listener. They are
/// separate from those that serve clients, so that a slow disk or a busy client delays no heartbeat.
/// </summary>
internal sealed class MemberProcess : IDisposable
{
    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<string?> _left = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Loop _loop;
    private readonly Loop[] _fetchers;

    /// <param name="cluster">The node's place in the cluster.</param>
    /// <param name="store">The quorum store, which this object disposes.</param>
    /// <param name="listener">The controller listener; null unless the node is a voter.</param>
    /// <param name="settings">The broker's settings.</param>
    /// <param name="log">The server log.</param>
    /// <exception cref="ListenerException">The controller listener cannot be bound.</exception>
    public MemberProcess(
        ClusterSettings cluster, IQuorumStore store, BrokerListener? listener, BrokerSettings settings,
        Action<Notice> log)
    {
        try
        {
            Acceptor = listener is null ? null : new Acceptor([listener], log);
        }
        catch
        {
            store.Dispose();
            throw;
        }

        Network = new NetworkLoops(settings, log, count: 1, name: "controller-net");
        _loop = new Loop("controller", log);
        var fetchers = cluster.IsBroker ? Math.Clamp(settings[ReplicationConfigs.Fetchers], 2, 16) : 1;
        _fetchers = [.. Enumerable.Range(0, fetchers).Select(i => new Loop($"fetcher-{i}", log))];
        Machine = new ClusterMachine(cluster, store, _loop) { Fetchers = _fetchers };
    }

    public ClusterMachine Machine { get; }

    /// <summary>The controller listener; null unless the node is a voter.</summary>
    public Acceptor? Acceptor { get; }

    public NetworkLoops Network { get; }

    public Task Ready => _ready.Task;

    /// <summary>Completes with the reason if the node cannot be a member, and with null after it was asked to leave.
    /// </summary>
    public Task<string?> Left => _left.Task;

    /// <summary>Describes this process to the member. The listener between brokers is registered first.</summary>
    public MemberStart Start(DataDirectories directories, IEnumerable<BrokerListener> listeners, Action serve) =>
        new(directories.Metadata.DirectoryId, Randomness.Machine.NewUuid())
        {
            StoredClusterId = directories.Metadata.ClusterId,
            Endpoints = [.. listeners.OrderByDescending(it => it.IsProtected).Select(it => it.Registered)],
            OnJoined = directories.Format,
            OnRecovered = serve,
            OnReady = _ready.SetResult,
            OnLeft = _left.SetResult,
        };

    /// <summary>Hands over the node's partitions, and waits until no callback of the member can run any more.</summary>
    public void Leave(ClusterMember member, ILoop background)
    {
        member.Leave();
        Left.Wait(2 * ClusterMember.ShutdownMs);
        var passed = new TaskCompletionSource();
        background.Post(passed.SetResult);
        passed.Task.Wait();
    }

    /// <summary>Stops the store before the listener, through which an etcd leader hands over.</summary>
    public void Dispose()
    {
        Machine.Store.Dispose();
        Acceptor?.Dispose();
        Network.Dispose();
        _loop.Dispose();
        foreach (var fetcher in _fetchers)
            fetcher.Dispose();
    }
}
