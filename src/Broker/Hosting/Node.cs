using System.Net;
using Millrace.Base;
using Millrace.Base.Owning;
using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Lifecycle;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Broker.Io;
using Millrace.Broker.Io.Audit;
using Millrace.Broker.Io.Disk;
using Millrace.Broker.Io.Net;
using Millrace.Broker.Io.Tls;
using Millrace.Broker.Metrics;
using Millrace.Broker.Network;
using Millrace.Broker.Partitions.Tasks;
using Millrace.Broker.Requests.Authorization;
using Millrace.Broker.Sasl;
using Millrace.Broker.Telemetry;
using Millrace.Core.Audit;
using Millrace.Core.Authorization;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Model;
using Millrace.Core.Tiering;
using Millrace.Protocol.Records;

namespace Millrace.Broker.Hosting;

/// <summary>
/// One broker in this process. It constructs its components, starts them in order and stops them in reverse.
/// 1. It accepts connections only after the coordinators are loaded.
/// 2. A log is recovered before it is read or written.
/// 3. <see cref="Dispose"/> flushes and closes every log, and marks a clean shutdown if all of that succeeds.
/// </summary>
public sealed class Node : IDisposable
{
    private readonly DataDirectories _directories;
    private readonly List<NodeDisk> _disks; // that of the metadata first
    private readonly Loop _background;
    private readonly Loop? _tiering;
    private readonly NetworkLoops _network;
    private readonly BrokerParts _parts;
    private readonly Acceptor _acceptor;
    private readonly NodeTls _tls;
    private readonly LoginParts _logins;
    private readonly Action<Notice> _log;
    private readonly MemberProcess? _process;
    private readonly ClusterMember? _member;
    private readonly IsrRejoin? _rejoin;
    private readonly AuditLog? _audit;
    private readonly CountedAudit _counted;
    private NodeMetrics? _metrics;

    private Node(
        DataDirectories directories, Acceptor acceptor, MemberProcess? process, AuditLog? audit, NodeTls tls,
        LoginParts logins, BrokerSettings settings, Action<Notice> log, Action<Notice>? trace,
        Lazy<IRecordValidator>? validator, NodeProblems problems, IRemoteStore? remoteStore)
    {
        (_directories, _acceptor, _process, _audit, _tls, _log) = (directories, acceptor, process, audit, tls, log);
        tls.Audit = _counted = new CountedAudit(audit ?? IAuditLog.None);
        _disks = [.. directories.Opened.Select(it => new NodeDisk(it, directories.Opened.Count, settings, log))];
        var directory = directories.Metadata;
        _background = new Loop("background", log, settings.IsPortable);
        _network = new NetworkLoops(settings, log);
        var dialers = new PeerDialers(process?.Machine.Settings, tls, _logins = logins, log);
        _parts = new BrokerParts(
            new BrokerMachine
            {
                Disk = _disks[0].Disk,
                Directories = directories.AreSeveral ? Several() : null,
                FlushQueue = _disks[0].Flusher,
                Background = _background,
                Maintenance = _disks[0].Maintenance,
                Cleaner = _disks[0].Cleaner,
                Peers = dialers.ToBrokers(),
                ControllerPeers = dialers.ToControllers(),
                Cluster = process?.Machine,
                Tiering = remoteStore is null ? null : new(remoteStore, _tiering = new Loop("tiering", log)),
                Randomness = Randomness.Machine,
                MemberIds = new MemberIds(),
                LogDirectory = new LogDirectory(directory.Path),
                Log = log,
                Problems = problems,
                Audit = Audit,
                Validator = validator,
                MakeReadOnly = directory.MakeReadOnly,
            },
            settings,
            directory.WasCleanlyShutDown);
        tls.Dynamic = () => _parts.Metadata.Image.Configs;
        logins.Start(_parts, acceptor, process, dialers, () => directory.ClusterId, Audit);
        if (process is not null)
        {
            if (process.Acceptor is { } controllers)
                Accept(controllers, process.Network, _parts.ControllerApis(), settings, trace: null);
            _rejoin = new IsrRejoin(settings.NodeId);
            _member = _parts.Join(process.Start(directories, acceptor.Listeners, Serve));
            return;
        }

        _parts.Recover(new NodeState(directory.DirectoryId, Randomness.Machine.NewUuid())
        {
            WasCleanlyShutDown = directory.WasCleanlyShutDown,
            Endpoints = [.. Listeners.Select(it => it.Registered)],
        });
        Serve();
        new DiskWatch(_parts.Directories, settings[LogDirConfigs.StallTimeout], log).Start(_background);

        void Serve()
        {
            ClusterId = directory.ClusterId;
            _parts.StartTasks();
            new SettingsWatch(_background, settings, _parts.Metadata, _parts.Channel, log).Start();
            tls.WatchExpiry(_disks[0].Maintenance);
            _disks.ForEach(disk => new IdleFilesTask(disk.Files.CloseIdle, disk.Maintenance).Start());
            var apis = _parts.Apis(new NodeIdentity(directory.ClusterId!, settings.NodeId) { Listeners = Listeners });
            _metrics = new NodeMetrics(MainAcceptor, _network.Resources, _disks.ConvertAll(disk => disk.Flusher), apis,
                _counted, _audit, _parts.Tiering);
            Accept(acceptor, _network, apis.Dispatcher(), settings, trace);
        }
    }

    /// <summary>The configured listeners, with their bound ports; on a node that is no broker, the controller's.
    /// </summary>
    public IReadOnlyList<BrokerListener> Listeners => MainAcceptor.Listeners;

    /// <summary>The address of the first listener.</summary>
    public IPEndPoint Address => Listeners[0].Address;

    /// <summary>The address for clients in this process: no limit or advertised address applies to them.</summary>
    public IPEndPoint InProcessAddress => _acceptor.InProcessAddress;

    /// <summary>Decides by the cluster's ACLs; it allows everything unless it is enabled.</summary>
    public Authorizer Authorizer => _parts.Authorizer;

    public IAuditLog Audit => _counted;

    /// <summary>The log that takes this node's problems: see <see cref="Problems"/>.</summary>
    public Action<Notice> Log => _log;

    /// <summary>The directory for <see cref="AuditFiles"/>; null if the node keeps no audit log.</summary>
    public string? AuditDirectory => _audit?.Directory;

    /// <summary>The number of HTTP connections that the limit of open files leaves room for.</summary>
    public static int MaxHttpConnections => OpenFiles.ForHttp;

    /// <summary>The clients known to client telemetry, with their latest pushed metrics (KIP-714).</summary>
    public IReadOnlyList<ClientState> Clients => _parts.Telemetry.States();

    /// <summary>
    /// Warms up the JIT for startup. Call on a separate thread, in parallel with earlier startup work.
    /// </summary>
    public static void Prepare() => JitWarmup.Run();

    /// <summary>All metrics of the broker: <see cref="BrokerMetrics.Tables"/>. From any thread.</summary>
    public IEnumerable<MetricFamily> ReadMetrics() => _metrics!.Read();

    /// <summary>Reads each group's lag by partition. Thread-safe.</summary>
    public IReadOnlyList<GroupLag> ReadLags() => _metrics!.ReadLags();

    /// <inheritdoc cref="TopicCount.Read"/>
    public IReadOnlyList<TopicCount> ReadTopicCounts() => TopicCount.Read(_metrics!.Apis.Topics);

    /// <summary>A description of a disk failure that makes the node unusable; null if there is none.</summary>
    public string? Failure => _metrics!.Failure;

    /// <summary>Why a cluster member should get no clients now, as a sentence; null if it serves.</summary>
    public string? NotReady => _member?.NotReady;

    /// <summary>Why a rolling restart should not yet stop the next node, as a sentence; null if it may.</summary>
    public string? NotRejoined =>
        NotReady ?? _process?.Machine.Store.WhyMemberIsDown ?? _rejoin?.WhyPending(_parts.Metadata.Image.Topics);

    /// <summary>Null until the node serves.</summary>
    public string? ClusterId { get; private set; }

    /// <summary>The certificates of a listener that the caller serves, such as HTTPS.</summary>
    /// <exception cref="InvalidConfigException">A file or a setting cannot be used.</exception>
    public TlsIdentity TlsOf(string listener) => _tls.Of(listener, SecurityProtocol.Ssl);

    /// <summary>Checks passwords and tokens for other protocols.</summary>
    public UserLogins Logins => _logins.Users;

    /// <summary>
    /// The properties with which a client at <see cref="InProcessAddress"/> reaches the whole cluster as a principal.
    /// They hold a secret, and are empty if the node has no security.
    /// </summary>
    /// <param name="principal">Null for the server itself.</param>
    /// <param name="from">The principal's address, for ACLs and the audit log; loopback by default.</param>
    public IReadOnlyDictionary<string, string> ClientPropertiesOf(KafkaPrincipal? principal, IPAddress? from = null) =>
        _logins.ClientPropertiesOf(principal, from);

    /// <summary>Whether this node's metadata has the topic.</summary>
    public bool HasTopic(string name) => _parts.Metadata.Image.Find(name) is not null;

    /// <summary>Returns a topic's entry in the inventory, which may be empty; null if there is no such topic.</summary>
    public TopicEntry? EntryOf(string name) =>
        _parts.Metadata.Image.Find(name) is { } topic ? TopicEntry.Of(name, topic.Configs) : null;

    /// <summary>Returns the topics that have an entry in the inventory, as this node's metadata has them.</summary>
    public List<TopicEntry> ReadInventory() =>
    [
        .. from topic in _parts.Metadata.Image.Topics.Values
           where !topic.Configs.IsEmpty
           let entry = TopicEntry.Of(topic.Name, topic.Configs)
           where !entry.IsEmpty
           select entry,
    ];

    /// <summary>Lets the broker learn which guarded parts still have their owner.</summary>
    public void UsePartOwners(IPartOwners owners) => _parts.Guard.Owners = owners;

    internal BrokerParts Parts => _parts;

    internal bool HasScramUsers => !_parts.Metadata.Image.Scram.Credentials.IsEmpty;

    /// <summary>Completes once the node serves. Until then a cluster member has no metrics.</summary>
    internal Task Ready => _process?.Ready ?? Task.CompletedTask;

    /// <summary>Completes with the reason if the node cannot be a member of its cluster, and must be stopped.</summary>
    internal Task<string?> Left => _process?.Left ?? (field ??= new TaskCompletionSource<string?>().Task);

    /// <summary>Null on a single node.</summary>
    internal IQuorumStore? Quorum => _process?.Machine.Store;

    private Acceptor MainAcceptor => _acceptor.Listeners.Count > 0 ? _acceptor : _process!.Acceptor!;

    /// <summary>Completes once every network loop has run a newly posted work item.</summary>
    public Task PassLoops() => Task.WhenAll(_network.Loops.Select(loop =>
    {
        var passed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        loop.Post(passed.SetResult);
        return passed.Task;
    }));

    /// <summary>Starts a broker with one listener.</summary>
    public static Node Start(string path, IPEndPoint address, BrokerSettings settings, Action<Notice> log) =>
        Start(path, [new BrokerListener(BrokerListener.DefaultName, address)], settings, log);

    /// <summary>Starts a broker on the directory <paramref name="path"/>, which is created if necessary.</summary>
    /// <param name="path">A value of log.dirs: one directory, or several that are separated by commas.</param>
    /// <param name="trace">Takes a line for each request; null for none.</param>
    /// <exception cref="DataDirectoryException">The directory can't be used.</exception>
    /// <exception cref="InvalidConfigException">A setting can't be used.</exception>
    /// <exception cref="ListenerException">An address cannot be bound.</exception>
    /// <exception cref="IOException">A log can't be read or written.</exception>
    public static Node Start(
        string path, IReadOnlyList<BrokerListener> listeners, BrokerSettings settings, Action<Notice> log,
        Action<Notice>? trace = null) => Start(path, listeners, settings, startMember: null, log, trace);

    /// <summary>
    /// Starts a single node, or a cluster member if <paramref name="startMember"/> is given, which runs once the
    /// directory is locked. A member returns at once and serves when <see cref="Ready"/> completes.
    /// </summary>
    internal static Node Start(
        string path, IReadOnlyList<BrokerListener> listeners, BrokerSettings settings,
        Func<NodeTls, Action<Notice>, MemberProcess>? startMember, Action<Notice> log, Action<Notice>? trace,
        LoginParts? logins = null, Lazy<IRecordValidator>? validator = null, IRemoteStore? remoteStore = null)
    {
        var problems = new NodeProblems();
        log = problems.Watch(log);
        logins ??= new LoginParts(settings, newValidator: null, log);
        settings.MasterKeys = MasterKeySource.ReadFor(DataDirectories.AllPaths(path, settings), settings);
        var directories =
            DataDirectories.Open(path, settings, startMember is null ? settings[BrokerConfigs.ClusterId] : null);
        var directory = directories.Metadata;
        Acceptor? acceptor = null;
        MemberProcess? process = null;
        AuditLog? audit = null;
        var tls = new NodeTls(settings, log);
        try
        {
            if (directories.HasLostMetadata && startMember is null)
            {
                log($"The directory with the metadata was given up. This node has lost {DataDirectories.MetadataLoss} "
                    + $"Check each topic's partitions and settings before clients write. {LogDirs.HangingRemedy}");
            }

            if (AuthorizationConfigs.IsAudited(settings))
                audit = new AuditLog(AuthorizationConfigs.AuditDirectory(settings, directory.Path), settings, log);
            foreach (var listener in listeners)
            {
                if (listener.Protocol.UsesTls)
                    tls.Of(listener.Name, listener.Protocol);
            }

            acceptor = new Acceptor(listeners, log, settings.IsPortable);
            process = startMember?.Invoke(tls, log);
            return new Node(
                directories, acceptor, process, audit, tls, logins, settings, log, trace, validator, problems,
                remoteStore is null ? null : new MeteredStore(remoteStore));
        }
        catch
        {
            process?.Dispose();
            acceptor?.Dispose();
            logins.Dispose();
            tls.Dispose();
            audit?.Dispose();
            directories.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        _process?.Leave(_member!, _background);
        _acceptor.Dispose();
        _logins.Dispose();
        _network.Dispose();
        _process?.Dispose();
        _background.Dispose();
        _tiering?.Dispose();
        _tls.Dispose();
        _disks.ForEach(disk => disk.StopLoops());
        _parts.StopCleaner();
        _disks.ForEach(disk => disk.StopFlusher());
        foreach (var (disk, dir) in _disks.Zip(_parts.Directories.Opened))
        {
            if (disk.Shared is { } shared)
                _parts.PrepareClose(dir, shared);
        }

        _parts.Close();
        _disks.ForEach(disk => disk.Dispose());
        foreach (var (disk, dir) in _disks.Zip(_parts.Directories.Opened).Where(it => !it.Second.IsOffline))
            MarkShutdown(disk.Directory, dir.IsClosed);
        _audit?.Dispose();
        _directories.Dispose();
    }

    private SeveralDirectories Several() => new([.. _disks.Skip(1).Select(disk => disk.NewLogDir())])
    {
        Absent = _directories.Absent,
        Removed = _directories.Removed,
        IsMetadataApart = _directories.IsMetadataApart,
        IsNew = _directories.AreNew,
        MetadataProbe = _directories.Metadata.Probe,
    };

    private void Accept(
        Acceptor acceptor, NetworkLoops network, RequestDispatcher dispatcher, BrokerSettings settings,
        Action<Notice>? trace)
    {
        var limits = new ConnectionLimits(
            settings[BrokerConfigs.SocketRequestMaxBytes], settings[ConnectionConfigs.MaxIdle]);
        var quotas = new ConnectionQuotas(
            new ConnectionSettings(settings, () => _parts.Metadata.Image.Configs, _log),
            OpenFiles.ForClients(_network.Loops.Count))
        {
            Rates = new AddressRates(() => _parts.Metadata.Image.ClientQuotas),
        };
        RequestObserver observer = RequestSpans.OnCompleted;
        if (trace is not null)
            observer += new RequestTrace(trace).OnCompleted;
        var setup = new ConnectionSetup(dispatcher, limits, _log)
        {
            Quotas = quotas,
            Gate = acceptor == _acceptor ? _parts.Gate : null,
            Observer = observer,
            Logins = _logins.Begin,
        };
        acceptor.Start(
            network, setup, quotas,
            _tls, settings[BrokerConfigs.SocketSendBufferBytes], settings[BrokerConfigs.SocketReceiveBufferBytes]);
    }

    private void MarkShutdown(DataDirectory directory, bool isClean)
    {
        try
        {
            if (isClean)
                directory.MarkCleanShutdown(_parts.Metadata.BrokerEpoch);
            else if (_metrics is not null) // A member that never served has opened no log.
                _log("Unclean shutdown: not every log could be closed, so the next start recovers the logs.");
        }
        catch (IOException failure)
        {
            _log($"Cannot write the clean shutdown marker, so the next start recovers the logs: "
                + $"{failure.Message.As("failure_message")}");
        }
    }
}
