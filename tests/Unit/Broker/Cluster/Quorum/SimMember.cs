using Millrace.Base;
using Millrace.Broker;
using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Lifecycle;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Broker.Hosting;
using Millrace.Broker.Io;
using Millrace.Broker.Network;
using Millrace.Broker.Partitions;
using Millrace.Core.Audit;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Log;
using Millrace.Protocol.Encryption;
using Millrace.Protocol.Wire;
using Millrace.Shared.Simulated;

namespace Millrace.Unit.Broker.Cluster.Quorum;

/// <summary>A node of a <see cref="SimCluster"/>: the real components on one loop and a simulated disk.</summary>
internal sealed class SimMember(SimCluster cluster, int id) : IFlushQueue
{
    private Uuid _directoryId = Randomness.Machine.NewUuid();
    private IQuorumStore? _store;
    private bool _wereLogsClosed;

    public int Id => id;

    public SimDisk Disk { get; set; } = new();

    /// <summary>What tells the data directory from a copy of its files; empty if nothing does.</summary>
    public string Fingerprint { get; set; } = "";

    /// <summary>A second data directory; null if log.dirs has none.</summary>
    public (Uuid Id, SimDisk Disk)? Second { get; set; }

    /// <summary>Whether the second directory is unmounted at the next start.</summary>
    public bool IsSecondAbsent { get; set; }

    /// <summary>The value of log.dirs.removed; null on a node that has only ever had one directory.</summary>
    public List<Uuid>? Removed { get; set; }

    public SimLoop Loop { get; private set; } = new();

    public BrokerParts Parts { get; private set; } = null!;

    public ClusterMember Member { get; private set; } = null!;

    /// <summary>The host name of the node's listeners.</summary>
    public string Host { get; init; } = $"node{id}";

    /// <summary>What meta.properties says.</summary>
    public string? ClusterId { get; set; }

    public Dictionary<string, string> Settings { get; } = new() { ["node.id"] = $"{id}" };

    public MasterKeys? MasterKeys { get; set; }

    public IAuditLog Audit { get; set; } = IAuditLog.None;

    public List<string> Log { get; } = [];

    /// <summary>The entries of <see cref="Log"/> with their details.</summary>
    public List<Notice> Notices { get; } = [];

    public RequestDispatcher? ControllerApis { get; private set; }

    public RequestDispatcher? ClientApis { get; private set; }

    public bool IsRunning { get; private set; }

    public bool IsFrozen { get; set; }

    /// <summary>Whether fetches from and to this node fail. The node still reaches the controller.</summary>
    public bool IsCutOff { get; set; }

    /// <summary>Takes the partitions that want a flush; null if they are flushed at once.</summary>
    public List<Partition>? HeldFlushes { get; set; }

    public bool IsReady => IsRunning && Member.NotReady is null;

    /// <summary>Why the node has left the cluster by itself.</summary>
    public string? Failure { get; private set; }

    public ClusterImage Image => Parts.Metadata.Image;

    public void Start(params int[] voters)
    {
        var settings = new ClusterSettings(
            id, [.. (voters.Length > 0 ? voters : [1, 2, 3]).Select(it => new Voter(it, $"node{it}", 9093))])
        {
            IsBroker = Settings.GetValueOrDefault("process.roles") != "controller",
            Rack = Settings.GetValueOrDefault("broker.rack"),
        };
        if (Settings.GetValueOrDefault("process.roles") == "broker,controller")
            settings = settings with { IsController = true };
        settings.Known.Start(Membership.Read(Disk)?.Voters);
        Build(loop => new ClusterMachine(settings, _store = cluster.Store.Connect(id), loop));
        (IsRunning, Failure, ControllerApis) = (true, null, Parts.ControllerApis());
        Member = Parts.Join(new MemberStart(_directoryId, Randomness.Machine.NewUuid())
        {
            StoredClusterId = ClusterId,
            Endpoints = [("PLAINTEXT", Host, 9092, 0)],
            OnJoined = joined => ClusterId ??= joined,
            OnRecovered = Serve,
            OnReady = () => { },
            OnLeft = failure =>
            {
                Failure = failure;
                End();
            },
        });
    }

    /// <summary>Starts the directory as a single node; <see cref="Kill"/> ends that.</summary>
    public void StartAlone()
    {
        Build(_ => null);
        ClusterId ??= $"{Randomness.Machine.NewUuid()}";
        Parts.Recover(new NodeState(_directoryId, Randomness.Machine.NewUuid()));
        Serve();
        IsRunning = true;
    }

    public void Kill()
    {
        End();
        Disk = Disk.Crash();
        if (Second is var (directory, disk))
            Second = (directory, disk.Crash());
    }

    /// <summary>Closes the logs as a clean shutdown does, without handing over the partitions first.</summary>
    public void Stop()
    {
        Parts.StopCleaner();
        _wereLogsClosed = Parts.Close();
        Kill();
    }

    public void Wipe()
    {
        End();
        (Disk, ClusterId, _directoryId) = (new SimDisk(), null, Randomness.Machine.NewUuid());
    }

    public void Enqueue(Partition partition)
    {
        if (HeldFlushes is null)
            Loop.Post(partition.Flush);
        else
            HeldFlushes.Add(partition);
    }

    public void ReleaseFlushes()
    {
        var held = HeldFlushes;
        HeldFlushes = null;
        held?.ForEach(Enqueue);
    }

    private void Serve()
    {
        if (cluster.Replicates)
            Parts.StartTasks();
        ClientApis = Parts.Apis(new NodeIdentity(ClusterId!, id)).Dispatcher();
    }

    private void End()
    {
        (IsRunning, IsFrozen, ControllerApis, ClientApis) = (false, false, null, null);
        _store?.Dispose();
    }

    private SeveralDirectories Several(List<Uuid> removed) => new(
        Second is var (directory, disk) && !IsSecondAbsent
            ? [new(new SimLogDirectory("/data2"), new FailStopDisk(disk, Host), this, Loop, Loop) { Id = directory }]
            : [])
    {
        Absent = IsSecondAbsent ? [(Second!.Value.Id, "/data2", "it does not exist")] : [],
        Removed = removed,
    };

    private void Build(Func<ILoop, ClusterMachine?> machine)
    {
        Loop = new SimLoop();
        Loop.Advance(cluster.Now.Milliseconds - Loop.Now.Milliseconds);
        Parts = new BrokerParts(
            new BrokerMachine
            {
                Disk = new FailStopDisk(Disk, Host),
                Directories = Removed is null ? null : Several(Removed),
                FlushQueue = this,
                Background = Loop,
                Maintenance = Loop,
                Cleaner = Loop,
                Peers = cluster,
                Cluster = machine(Loop),
                Randomness = Randomness.Machine,
                MemberIds = new MemberIds(),
                LogDirectory = new SimLogDirectory { Disk = Disk, Fingerprint = Fingerprint },
                Audit = Audit,
                Log = notice =>
                {
                    Notices.Add(notice);
                    Log.Add(notice.Text);
                },
            },
            new BrokerSettings(Settings) { MasterKeys = MasterKeys },
            _wereLogsClosed);
        _wereLogsClosed = false;
    }
}
