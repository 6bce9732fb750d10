using System.Net;
using Millrace.Broker.Io;
using Millrace.Broker.Metrics;
using Millrace.Broker.Partitions;
using Millrace.Broker.Requests;
using Millrace.Broker.Telemetry;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Log;
using Millrace.Protocol;
using Millrace.Protocol.Wire;

namespace Millrace.Broker;

/// <summary>
/// One broker in this process: builds its machine and its parts with constructors, starts them in order, and stops them
/// in reverse.
/// </summary>
/// <remarks>
/// <para>1. It listens only when the coordinators are loaded. 2. A log is recovered before it is read or written. 3.
/// <see cref="Dispose"/> flushes and closes every log, then marks the directory as left in order if all of that
/// succeeded.</para>
/// </remarks>
public sealed class Node : IDisposable
{
    private const int CommitterThreads = 4;

    private const int InFlightRequests = 256;
    private const int UnsentBytes = 1 << 20;

    private readonly DataDirectory _directory;
    private readonly Committer _committer;
    private readonly Loop _background;
    private readonly Loop _maintenance;
    private readonly Loop _cleaner;
    private readonly Loop[] _loops;
    private readonly BrokerParts _parts;
    private readonly NodeMetrics _metrics;
    private readonly Acceptor _acceptor;
    private readonly Action<Notice> _log;
    private readonly Func<IPEndPoint, IPEndPoint, ILocalRequests?> _find;

    private Node(
        DataDirectory directory, Acceptor acceptor, BrokerSettings settings, Action<Notice> log,
        Action<Notice>? trace)
    {
        _directory = directory;
        _acceptor = acceptor;
        _log = log;
        var files = new FileDisk(directory.Path, OpenFiles.ForLogs, CacheBytes(settings.Long("log.page.cache.bytes")));
        var disk = new FailStopDisk(files, directory.Path);
        _committer = new Committer(CommitterThreads, log) { AfterFlush = files.TrimCache };
        _background = new Loop("background", log);
        _maintenance = new Loop("maintenance", log);
        _cleaner = new Loop("log-cleaner", log);
        var count = settings.Int("num.network.threads");
        _loops = [.. Enumerable.Range(0, count).Select(i => new Loop($"loop-{i}", log)
        {
            Requests = MemoryBudget.Of(settings.Long("queued.max.request.bytes"), count),
            Responses = MemoryBudget.Of(settings.Long("queued.max.response.bytes"), count),
        })];
        _parts = new BrokerParts(
            new BrokerMachine
            {
                Disk = disk,
                FlushQueue = _committer,
                Background = _background,
                Maintenance = _maintenance,
                Cleaner = _cleaner,
                Randomness = Randomness.Machine,
                MemberIds = new MemberIds(),
                LogDirectory = new LogDirectory(directory.Path),
                Log = log,
                MakeReadOnly = directory.MakeReadOnly,
            },
            settings,
            directory.WasCleanlyShutDown);
        _parts.Recover(new NodeState(directory.DirectoryId, Randomness.Machine.NewUuid())
        {
            WasCleanlyShutDown = directory.WasCleanlyShutDown,
            Endpoints = [.. Listeners.Select(it => (it.Name, it.Advertised.Host, it.Advertised.Port))],
        });
        _parts.StartTasks();
        new IdleFilesTask(files.CloseIdle, _maintenance).Start();
        var apis = _parts.Apis(new NodeIdentity(directory.ClusterId, settings.NodeId) { Listeners = Listeners });
        _metrics = new NodeMetrics(acceptor, _loops, _committer, disk, apis);
        Accept(apis.Dispatcher(), settings, trace);
        LocalBrokers.Add(_find = Find);
    }

    /// <summary>The configured listeners, with their bound ports.</summary>
    public IReadOnlyList<BrokerListener> Listeners => _acceptor.Listeners;

    /// <summary>The address of the first listener.</summary>
    public IPEndPoint Address => Listeners[0].Address;

    /// <summary>The address for clients in this process: no limit or advertised address applies to them.</summary>
    public IPEndPoint InProcessAddress => _acceptor.InProcessAddress;

    /// <summary>The number of HTTP connections that the limit of open files leaves room for.</summary>
    public static int MaxHttpConnections => OpenFiles.ForHttp;

    /// <summary>The clients that were heard of their metrics, with what each pushed last (KIP-714).</summary>
    public IReadOnlyList<ClientState> Clients => _parts.Telemetry.States();

    /// <summary>Makes the runtime ready for the start, on another thread than what comes before it.</summary>
    public static void Prepare() => Rehearsal.Run();

    /// <summary>All metrics of the broker: <see cref="BrokerMetrics.Tables"/>. From any thread.</summary>
    public IEnumerable<MetricFamily> ReadMetrics() => _metrics.Read();

    /// <summary>How far each group is behind, by partition. From any thread.</summary>
    public IReadOnlyList<GroupLag> ReadLags() => _metrics.ReadLags();

    /// <summary>What a disk has failed to do, which makes the node useless; null while all is well.</summary>
    public string? Failure => _metrics.Failure;

    /// <summary>Ends when each thread that serves clients has got round to new work.</summary>
    public Task PassLoops() => Task.WhenAll(_loops.Select(loop =>
    {
        var passed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        loop.Post(passed.SetResult);
        return passed.Task;
    }));

    /// <summary>Starts a broker with one listener.</summary>
    public static Node Start(string path, IPEndPoint address, BrokerSettings settings, Action<Notice> log) =>
        Start(path, [new BrokerListener(BrokerListener.DefaultName, address)], settings, log);

    /// <summary>Starts a broker on the logs in <paramref name="path"/>, which is made if it is not there.</summary>
    /// <param name="trace">Takes a line for each request; null for none.</param>
    /// <exception cref="DataDirectoryException">The directory can't be used.</exception>
    /// <exception cref="InvalidConfigException">A setting can't be used.</exception>
    /// <exception cref="ListenerException">An address cannot be bound.</exception>
    /// <exception cref="IOException">A log can't be read or written.</exception>
    public static Node Start(
        string path, IReadOnlyList<BrokerListener> listeners, BrokerSettings settings, Action<Notice> log,
        Action<Notice>? trace = null)
    {
        var directory = DataDirectory.Open(path, settings.NodeId, Randomness.Machine, settings.Text("cluster.id"));
        Acceptor? acceptor = null;
        try
        {
            acceptor = new Acceptor(listeners, log);
            return new Node(directory, acceptor, settings, log, trace);
        }
        catch
        {
            acceptor?.Dispose();
            directory.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        LocalBrokers.Remove(_find);
        _acceptor.Dispose();
        foreach (var loop in _loops)
            loop.Dispose();
        _background.Dispose();
        _maintenance.Dispose();
        _cleaner.Dispose();
        _parts.StopCleaner();
        _committer.Dispose();
        MarkShutdown(_parts.Close());
        _directory.Dispose();
    }

    private void Accept(RequestDispatcher dispatcher, BrokerSettings settings, Action<Notice>? trace)
    {
        var limits = new ConnectionLimits(
            settings.Int("socket.request.max.bytes"), InFlightRequests, UnsentBytes,
            settings.Long(ConnectionConfigs.MaxIdle));
        var quotas = new ConnectionQuotas(
            new ConnectionSettings(settings, () => _parts.Controller.Image.Configs, _log),
            OpenFiles.ForClients(_loops.Length));
        _acceptor.Start(
            _loops,
            new ConnectionSetup(dispatcher, limits, quotas, _log, trace is null ? null : new RequestTrace(trace)),
            settings.Int("socket.send.buffer.bytes"), settings.Int("socket.receive.buffer.bytes"));
    }

    private Connection? Find(IPEndPoint client, IPEndPoint server) => !_acceptor.HasPort(server.Port) ? null
        : _loops.Select(loop => loop.Find(client, server)).FirstOrDefault(connection => connection is not null);

    private void MarkShutdown(bool isClean)
    {
        try
        {
            if (isClean)
                _directory.MarkCleanShutdown(_parts.Controller.BrokerEpoch);
            else
                _log("Not every log could be closed in order: the next start reads them again.");
        }
        catch (IOException failure)
        {
            _log($"The shutdown could not be noted, so the next start reads the logs again: "
                + $"{failure.Message.As("failure_message")}");
        }
    }

    private static long CacheBytes(long setting) => setting == 0 ? CachedPages.DefaultBudget : setting;
}
