using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Control;
using Millrace.Broker.Cluster.Lifecycle;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Broker.Network;
using Millrace.Broker.Partitions;
using Millrace.Core.Authorization;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Controller.Admin;
using Millrace.Core.Model;
using Millrace.Core.Quotas;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Hosting;

/// <summary>
/// The part of a node that keeps and decides metadata: the metadata log, the controller and the channel to it. Only
/// this class chooses between a single node's log and a quorum's. It is built before the components that use it.
/// </summary>
internal sealed class ControlParts : IDisposable
{
    private readonly BrokerMachine _machine;
    private readonly BrokerSettings _settings;
    private readonly LogDirs _directories;
    private readonly Controller _core;
    private readonly IMetadataLog _log;
    private readonly MetadataFiles? _files;
    private readonly (Membership? Membership, MetadataCopy Copy, QuorumSession Session)? _quorum;
    private readonly VoterChanges? _voters;
    private readonly CopyWriter? _copyWriter;
    private MemberDirectory? _directory;

    /// <exception cref="IOException">The metadata log can't be read or written.</exception>
    public ControlParts(BrokerMachine machine, BrokerSettings settings, LogDirs directories, ClientQuotas quotas)
    {
        (_machine, _settings, _directories) = (machine, settings, directories);
        _core = new Controller(settings, machine.Randomness);
        Metadata = new NodeMetadata(settings.NodeId);
        Authorizer = new Authorizer(settings);
        var (disk, log, loop) = (machine.Disk, machine.Log, machine.Cluster?.Loop ?? machine.Background);
        var options = new MetadataLogOptions(settings.NodeId)
        {
            RecoveryPoint = directories.Metadata.Checkpoints.RecoveryPointOf(MetadataFiles.Partition),
            BytesBetweenSnapshots = settings[BrokerConfigs.BytesBetweenSnapshots],
            MakeReadOnly = machine.MakeReadOnly,
            Log = log,
        };
        var cluster = machine.Cluster?.Settings;
        var progress = new QuorumProgress(cluster);
        if (cluster is null)
        {
            Membership.RefuseForSingleNode(disk);
            _files = MetadataFiles.Open(disk, options, loop.Now);
            _log = new LocalMetadataLog(_files, settings.NodeId, loop, machine.Cleaner);
        }
        else
        {
            var membership = Membership.Read(disk);
            var copy = new MetadataCopy(disk, options, loop, isReplaceable: membership is not null);
            _quorum = (membership, copy, new QuorumSession(loop, machine.Cluster!.Store));
            _copyWriter = new CopyWriter(copy, machine.Background, machine.Cleaner);
            _log = new QuorumMetadataLog(_quorum.Value.Session, copy, _copyWriter, cluster);
            Recovery = new RecoveryRequests(
                _quorum.Value.Session, cluster, disk, copy,
                () => _directory is { HasJoined: false } stored ? stored.Image : _core.Image, log);
            _voters = new VoterChanges(loop, _quorum.Value.Session, cluster, _log, progress)
            {
                Metadata = Metadata,
                Brokers = () => _core.Image.Brokers.Brokers.Keys,
            };
        }

        Controller = new ActiveController(
            loop, _core, _log, cluster is null ? new LocalDiskCheck(directories, log) : null, log);
        var requests = new ControllerRequests(loop, Controller, _log, progress, quotas, log)
        {
            AuditLog = machine.Audit,
            Voters = _voters,
        };
        RemoteController? remote = null;
        if (_log is QuorumMetadataLog quorumLog)
        {
            Gate = new ClientGate();
            var controllers = machine.ControllerPeers ?? machine.Peers;
            Crashes = new CrashWatch(_quorum!.Value.Session, cluster!, quorumLog, _core, Controller, log)
            {
                Brokers = new PortProbe(loop, machine.Peers, settings.NodeId),
                Controllers = new PortProbe(loop, controllers, settings.NodeId),
            };
            remote = new RemoteController(loop, controllers, settings.NodeId) { OnClosed = Crashes.OnControllerClosed };
        }

        Channel = new ControllerChannel(loop, machine.Background, _log, requests, remote);
        if (new DelegationTokens(settings).IsEnabled)
            RemoveExpiredTokensLater(loop);
    }

    public NodeMetadata Metadata { get; }

    public Authorizer Authorizer { get; }

    public ActiveController Controller { get; }

    public ControllerChannel Channel { get; }

    /// <summary>Null on a single node.</summary>
    public RecoveryRequests? Recovery { get; }

    /// <summary>Null on a single node.</summary>
    public CrashWatch? Crashes { get; }

    /// <summary>Null on a single node, which never turns its clients away.</summary>
    public ClientGate? Gate { get; }

    /// <summary>The offset below which the local metadata log is on stable storage. Thread-safe.</summary>
    public Offset FlushedOffset => _files?.FlushedOffset ?? _quorum!.Value.Copy.FlushedOffset;

    /// <summary>Writes the metadata that a cluster member has received. Call on the background loop.</summary>
    public void StoreRecords() => _copyWriter?.WriteBacklog();

    /// <summary>Activates a single node and publishes its metadata.</summary>
    /// <exception cref="IOException">The metadata is corrupt or cannot be served.</exception>
    public SingleNode StartAlone(NodeState node, PublishingQueue queue)
    {
        var single = new SingleNode(_core, _log, Listener(queue), _directories, _machine.Log);
        single.Start(node with { IsLogEmpty = _files!.IsEmpty, WallClock = _machine.Background.Now });
        Metadata.FirstProducerId = DirectoryOrigin.FirstProducerId(_directories.Metadata, _core.Image.NextProducerId);
        return single;
    }

    /// <summary>Begins to join the cluster, and returns at once.</summary>
    public ClusterMember Join(MemberStart host, PublishingQueue queue, LocalReplicas replicas)
    {
        _directories.Identify(host.DirectoryId, isSingleNode: false);
        var (membership, copy, session) = _quorum!.Value;
        var (cluster, _, loop) = _machine.Cluster!;
        var log = (QuorumMetadataLog)_log;
        Metadata.CatchUp = new MetadataBarrier(loop, log, queue).CatchUp;
        var known = new KnownCluster(
            membership, host.StoredClusterId ?? (_settings[BrokerConfigs.ClusterId] is { Length: > 0 } id ? id : null));
        _directory = new MemberDirectory(cluster, _directories, copy, known, _machine.Log);
        var stallTimeoutMs = _settings[LogDirConfigs.StallTimeout];
        var search = new ControllerSearch(loop, _machine.ControllerPeers ?? _machine.Peers, cluster);
        var member = new ClusterMember
        {
            Loop = loop,
            Background = _machine.Background,
            Directories = _directories,
            Reports = _directories.Several is null ? null : new(loop, _directories, replicas, Metadata, Channel),
            Logs = new LogReports(loop, replicas),
            Settings = cluster,
            Host = host,
            Session = session,
            Formation = new ClusterFormation(session, cluster, _directory, Metadata, _machine.Randomness),
            MetadataLog = log,
            Listener = Listener(queue),
            Published = queue,
            Metadata = Metadata,
            Problems = _machine.Problems,
            Channel = Channel,
            Duties = new ControllerDuties(loop, cluster, _core, Controller, log, _machine.Log),
            VoterDuties = new VoterDuties(session, cluster.Known, log, _voters!, _machine.Log),
            Voters = new VoterWatch(session, cluster, _directory, Metadata, _machine.Log),
            Disks = new DiskWatch(_directories, stallTimeoutMs, _machine.Log),
            Following = new MetadataWatch(log, queue, search, Gate!, stallTimeoutMs, _machine.Log),
            AreLogsWhole = !_directories.HasOutdated
                && (_directories.WereLogsClosed || !_settings[BrokerConfigs.LogFlushRelaxed]),
            Log = _machine.Log,
        };
        member.Start();
        return member;
    }

    /// <summary>Closes the metadata log's files, after the loops have stopped.</summary>
    public void Dispose()
    {
        _files?.Dispose();
        StoreRecords();
        _quorum?.Copy.Dispose();
    }

    private void RemoveExpiredTokensLater(ILoop loop) => loop.Schedule(
        loop.Steady + _settings[SaslConfigs.TokenCheckMs],
        () =>
        {
            if (Metadata.Image.DelegationTokens.Tokens.IsEmpty) // as it is until the node has started
                RemoveExpiredTokensLater(loop);
            else
                Controller.Run(Remove, _ => RemoveExpiredTokensLater(loop));

            void Remove(Controller core, List<IMessage> records) =>
                DelegationTokens.RemoveExpired(core.Image.DelegationTokens, loop.Now, records);
        });

    private MetadataListener Listener(PublishingQueue queue) =>
        new(_settings.NodeId, _core, _log, queue) { Authorizer = Authorizer };
}
