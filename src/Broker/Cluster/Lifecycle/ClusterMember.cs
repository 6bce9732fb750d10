using Millrace.Base;
using Millrace.Broker.Cluster.Control;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Broker.Partitions;
using Millrace.Core.Controller;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol.Messages;

namespace Millrace.Broker.Cluster.Lifecycle;

/// <summary>
/// The lifecycle of a node in a cluster: join, follow the metadata, register, publish, get unfenced, and at the end
/// hand over. It runs on the controller's loop; <see cref="NotReady"/> and <see cref="Leave"/> are for any thread.
/// 1. The first published image holds this process's registration, so the node never acts on what it stored earlier.
/// 2. A process whose registration is replaced or removed leaves.
/// 3. Leaving takes a bounded time, also without a quorum.
/// </summary>
internal sealed class ClusterMember
{
    /// <summary>Shorter than the time that Kubernetes and systemd allow by default.</summary>
    public const int ShutdownMs = 20_000;

    /// <summary>The file that keeps a decommissioned broker from rejoining when its service restarts it.</summary>
    private const string Decommissioned = "decommissioned";

    private const int TickMs = 50;
    private const int FirstReportMs = 3000;
    private const int ReportIntervalMs = 30_000;

    private BrokerLifecycle? _broker;
    private Stage _stage;
    private volatile bool _isRecovered;
    private Instant? _leavesBy;
    private Instant _reportsAt;
    private bool _hasReported;
    private bool _mayBeDecommissioned; // until the metadata shows whether the stored registration still exists
    private volatile string? _notReady = "The node is starting.";

    private enum Stage
    {
        Joining,
        Registering,
        Recovering,
        Serving,
        Resigning,
        Left,
    }

    public required ILoop Loop { get; init; }

    public required ILoop Background { get; init; }

    public required LogDirs Directories { get; init; }

    /// <summary>Null on a node that has only ever had one data directory.</summary>
    public required DirectoryReports? Reports { get; init; }

    public required LogReports Logs { get; init; }

    public required ClusterSettings Settings { get; init; }

    public required MemberStart Host { get; init; }

    public required QuorumSession Session { get; init; }

    public required ClusterFormation Formation { get; init; }

    public required QuorumMetadataLog MetadataLog { get; init; }

    public required MetadataListener Listener { get; init; }

    public required PublishingQueue Published { get; init; }

    public required NodeMetadata Metadata { get; init; }

    public required NodeProblems Problems { get; init; }

    public required ControllerChannel Channel { get; init; }

    public required ControllerDuties Duties { get; init; }

    public required VoterDuties VoterDuties { get; init; }

    public required VoterWatch Voters { get; init; }

    public required DiskWatch Disks { get; init; }

    public required MetadataWatch Following { get; init; }

    /// <summary>Whether the logs hold all that this node has reported as flushed.</summary>
    public required bool AreLogsWhole { get; init; }

    public required Action<Notice> Log { get; init; }

    /// <summary>Why clients should not be sent to this node, as a sentence; null if they may.</summary>
    public string? NotReady => _notReady;

    /// <summary>The directory with the metadata. If it fails, the broker asks to be fenced, which moves its partitions.
    /// </summary>
    private IDisk Disk => Directories.Metadata.Disk;

    private BrokerImage? Registration => Listener.Image.Brokers.Find(Settings.NodeId);

    private bool IsOwn(BrokerImage? broker) => broker?.Registration.IncarnationId == Host.IncarnationId;

    public void Start()
    {
        (_reportsAt, Metadata.ControllerId) = (Loop.Steady + FirstReportMs, -1);
        Loop.Post(() => Session.Run(() =>
        {
            if (Disk.Exists(Decommissioned))
                FailAsDecommissioned();
            else
                Formation.Start(OnJoined);
        }));
        Loop.Post(Tick);
    }

    /// <summary>Begins a controlled shutdown, which ends with <see cref="MemberStart.OnLeft"/>.</summary>
    public void Leave() => Loop.Post(() =>
    {
        _leavesBy ??= Loop.Steady + ShutdownMs;
        if (_stage is Stage.Joining or Stage.Resigning or Stage.Left)
            return;
        MetadataLog.Election.Retire(forGood: false);
        MetadataLog.Election.GiveUp(() => { });
        MetadataLog.OnProgress();
    });

    private void FailAsDecommissioned() => Session.Fail($"Broker {Settings.NodeId} was unregistered from the cluster. "
        + $"Disable its service, or delete the file '{Decommissioned}' in its data directory to let it rejoin.");

    private void OnJoined(ClusterRecord cluster)
    {
        Host.OnJoined(cluster.ClusterId);
        Metadata.ClusterId = cluster.ClusterId;
        MetadataLog.Join(cluster, Host.IncarnationId, () =>
        {
            Metadata.ControllerId = MetadataLog.Leader?.NodeId ?? -1;
            Duties.OnLeader(cluster);
        });
        _stage = Stage.Registering;
        MetadataLog.Start(Listener);

        // Forming a quorum may remove registrations too.
        _mayBeDecommissioned = Settings.IsBroker && Registration?.Epoch >= cluster.SeedEnd;
        _broker = new BrokerLifecycle(
            Session, Settings, MetadataLog, Channel, Published, Directories,
            Settings.IsBroker ? Request(cluster) : null)
        {
            Problems = Problems,
            Logs = Logs,
        };
    }

    /// <summary>Call while the image is the stored one: its broker epoch shows how old the directory is.</summary>
    private BrokerRegistrationRequest Request(ClusterRecord cluster) => new()
    {
        BrokerId = Settings.NodeId,
        ClusterId = cluster.ClusterId,
        IncarnationId = Host.IncarnationId,
        Listeners =
        [
            .. Host.Endpoints.Select(it => new BrokerRegistrationRequest.Listener
            {
                Name = it.Listener, Host = it.Host, Port = (ushort)it.Port, SecurityProtocol = it.Protocol,
            }),
        ],
        Rack = Settings.Rack,
        LogDirs = Directories.Several is { IsNew: false }
            ? [.. Directories.OnlineIds, PartitionImage.UnassignedDirectory]
            : Directories.OnlineIds,
        PreviousBrokerEpoch = AreLogsWhole ? Registration?.Epoch ?? 0 : -1,
        FormerIncarnations = DirectoryHistory.Continue(
            Directories, Host.IncarnationId, Registration?.Registration.IncarnationId, AreLogsWhole, Log),
        WasCleanShutdown = ClosedLogs.AreUnchanged(Directories, Log),
        StoredMetadataOffset = MetadataLog.EndOffset.Value - 1,
    };

    private void Tick()
    {
        if (_stage is not (Stage.Joining or Stage.Resigning))
            Session.Run(Advance);
        if (Session.Failure is not null || (_leavesBy is not null && _stage == Stage.Joining))
            Finish();
        if (_stage == Stage.Left)
            return;
        Report();
        Loop.Schedule(Loop.Steady + TickMs, Tick);
    }

    private void Advance()
    {
        if (_stage == Stage.Left)
            return;
        Duties.Tick();
        VoterDuties.Tick();
        Voters.Tick();
        if (_stage != Stage.Registering)
            Voters.StoreRecord(Host.DirectoryId);
        if (_isRecovered)
        {
            Reports?.Tick();
            Logs.Tick();
            Disks.Tick(Loop.Steady);
            Following.Tick(Disks.State, Loop.Steady);
            Metadata.Responsiveness = Disks.State > Following.State ? Disks.State : Following.State;
        }

        if (MayRegister())
            SendHeartbeat();
        if (_leavesBy is { } deadline)
        {
            if (IsHandedOver(deadline))
                Resign();
        }
        else if (_stage == Stage.Registering)
        {
            RecoverIfRegistered();
        }
        else if (Settings.IsBroker && Registration is null)
        {
            Decommission();
        }
        else if (Settings.IsBroker && !IsOwn(Registration))
        {
            Session.Fail($"Another process has registered as node {Settings.NodeId}. Give each node its own node.id.");
        }
        else if (_stage == Stage.Recovering && _isRecovered && WhyNotServing() is null)
        {
            _stage = Stage.Serving;
            Report();
            Host.OnReady();
        }
    }

    /// <summary>
    /// The controller decides what a stalled broker gives up, and overlooks its wish to be fenced. So a broker that
    /// must be fenced in any case reports no stall.
    /// </summary>
    private void SendHeartbeat()
    {
        var cannotServe = !_isRecovered || Disk.Failure is not null || Reports is { HasAgreed: false };
        _broker!.Tick(
            wantFence: cannotServe || Following.Stall is not null, wantShutDown: _leavesBy is not null,
            cannotServe ? Responsiveness.Normal : Metadata.Responsiveness);
    }

    /// <summary>A broker that was unregistered while it was down must learn that before it registers again.</summary>
    private bool MayRegister()
    {
        if (_mayBeDecommissioned && Registration is null)
            Decommission();
        else if (MetadataLog.IsCaughtUp)
            _mayBeDecommissioned = false;
        return !_mayBeDecommissioned;
    }

    private void Decommission()
    {
        DiskFiles.WriteAtomically(Disk, Decommissioned, "");
        FailAsDecommissioned();
    }

    private void RecoverIfRegistered()
    {
        if (Settings.IsBroker ? !IsOwn(Registration) : MetadataLog.Leader is null || !MetadataLog.IsCaughtUp)
            return;
        if (!Settings.IsBroker && Registration is not null)
        {
            throw new IOException($"Node {Settings.NodeId} is registered as a broker, so process.roles must have "
                + "broker. To make it only a controller, decommission the broker first.");
        }

        _stage = Stage.Recovering;
        var publish = Listener.StartPublishing();
        Background.Post(() => Session.Run(() =>
        {
            Directories.Generations?.Advance();
            publish();
            foreach (var dir in Directories.Online)
                dir.Maintenance.Post(() => DiscardedRecords.Report(dir, Log));
            Host.OnRecovered();
            _isRecovered = true;
        }));
    }

    private bool IsHandedOver(Instant deadline)
    {
        if (_broker!.Epoch is null || !Settings.IsShutdownControlled || !IsOwn(Registration) || !_isRecovered)
            return true;
        if (_broker.MayShutDown && Metadata.Image.Brokers.Find(Settings.NodeId) is { IsFenced: true })
            return true;

        // When all nodes stop at once, the last ones have no quorum and nobody to hand over to.
        if (Loop.Steady < deadline && MetadataLog.Election.SilentMs < Settings.FetchTimeoutMs * 3 / 2)
            return false;
        Log("Stopping without handing over this broker's partitions: "
            + (Loop.Steady < deadline ? "the cluster has no active controller." : "the handover took too long."));
        return true;
    }

    private void Resign()
    {
        _stage = Stage.Resigning;
        MetadataLog.Election.Retire(forGood: true);
        MetadataLog.Election.GiveUp(Finish);
        MetadataLog.OnProgress();
    }

    private void Finish()
    {
        if (_stage == Stage.Left)
            return;
        _stage = Stage.Left;
        var failure = Session.Failure;
        Session.Fail("The node has left the cluster.");
        _notReady = Session.Failure;
        Host.OnLeft(failure);
    }

    /// <summary>Updates the status, and logs a wait that lasts.</summary>
    private void Report()
    {
        var reason = _notReady = _leavesBy is not null ? "The node is stopping." : WhyNotServing();
        if (reason is null)
        {
            if (_hasReported)
                Log.Info("The node is in service.");
            (_hasReported, _reportsAt) = (false, Loop.Steady + FirstReportMs);
        }
        else if (Loop.Steady >= _reportsAt && _leavesBy is null)
        {
            Log(reason);
            (_hasReported, _reportsAt) = (true, Loop.Steady + ReportIntervalMs);
        }
    }

    private string? WhyNotServing() => _stage switch
    {
        Stage.Joining => $"The node is waiting for {Formation.WaitingFor}.",
        _ when (Disks.Stall ?? Following.Stall) is { } stall => stall,
        _ when MetadataLog.Leader is null => "The cluster has no active controller, so leaders cannot change and "
            + "topics cannot be changed. A majority of the voters must run and reach each other.",
        Stage.Registering => "The node is waiting to be registered by the controller at "
            + $"{Settings.Known.InForce.Find(MetadataLog.Leader.NodeId)}.",
        _ when !_isRecovered => "The broker is starting: log recovery is in progress.",
        _ when Settings.IsBroker && (!Metadata.Image.Brokers.IsActive(Settings.NodeId)
            || (_stage == Stage.Recovering && Published.PublishedEnd < Metadata.EndOffset)) =>
            "The broker is fenced: it leads no partition until the controller gets its heartbeats.",
        _ => null,
    };
}
