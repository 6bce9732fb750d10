using System.Net;
using Millrace.Base;
using Millrace.Broker;
using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Lifecycle;
using Millrace.Broker.Hosting;
using Millrace.Broker.Network;
using Millrace.Broker.Partitions;
using Millrace.Broker.Requests;
using Millrace.Core.Controller;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol.Wire;
using Millrace.Shared.Simulated;
using Millrace.Simulation.Network;
using Millrace.Simulation.Restoring;

namespace Millrace.Simulation.Machine;

/// <summary>
/// One process of a node: the real parts and connections, composed as the server composes them, on simulated loops,
/// time, disk and network.
/// 1. Once it is dead, nothing of it runs any more.
/// 2. Its disk is its own: the next process gets what this one has left.
/// </summary>
internal sealed partial class SimBroker
{
    public const int ClientPort = 9092;

    private const string CleanShutdown = ".kafka_cleanshutdown";

    private readonly World _world;
    private readonly IDisk _disk;
    private readonly SimFlushQueue _flushQueue;
    private readonly VirtualLoop _background;
    private readonly LocalReplicas _none = new();
    private readonly BrokerListener _listener;
    private BrokerParts? _parts;
    private LogDir? _second;
    private bool _wasCleanlyShutDown;

    public SimBroker(World world, SimNode node)
    {
        (_world, Node) = (world, node);
        _disk = new FailStopDisk(PlantedBugs.Into(world.Bug, node.Disk, world, this), "data");
        _flushQueue = new SimFlushQueue(world, this);
        _background = new VirtualLoop(world, this, Lane.Background);
        _listener = new BrokerListener(
            BrokerListener.DefaultName, new IPEndPoint(SimNetwork.AddressOf(node.Id), ClientPort));
        Sockets = new SimHost(world, node.Id);
        Backup = world.BackupBucket is { } bucket ? new SimBackup(world, this, bucket) : null;
    }

    public SimNode Node { get; }

    public SimHost Sockets { get; }

    public SimBackup? Backup { get; }

    /// <summary>Whether a data directory has failed, or was absent at the start.</summary>
    public bool HasOfflineDirectory => _parts?.Directories.All.Any(dir => dir.IsOffline) == true;

    public bool IsDead { get; private set; }

    /// <summary>Whether its loops and flushes run: false once it stops or is dead.</summary>
    public bool IsRunning { get; private set; } = true;

    /// <summary>Until then its loops stand still, as under SIGSTOP.</summary>
    public Instant PausedUntil { get; set; }

    /// <summary>Until then the work of a lane waits for a slow disk.</summary>
    public Dictionary<Lane, Instant> StalledUntil { get; } = [];

    /// <summary>Empty before the metadata log is open.</summary>
    public LocalReplicas Topics => _parts?.Topics ?? _none;

    public ClusterImage Image => _parts?.Metadata.Image ?? ClusterImage.Empty;

    /// <summary>Its server log.</summary>
    public List<string> Told { get; } = [];

    private (string, string, int, short) Endpoint => (_listener.Name, _listener.Advertised.Host, ClientPort, 0);

    /// <summary>Whether a log waits for a flush.</summary>
    public bool IsFlushing => _flushQueue.IsBusy;

    /// <summary>Stops all work that uses the disk. The background loop is among it, since it stores the metadata.
    /// </summary>
    public void HangDisk(int durationMs)
    {
        foreach (var lane in (Lane[])[Lane.Flushes, Lane.Maintenance, Lane.Cleaner, Lane.Background])
            StalledUntil[lane] = _world.Time.Now + durationMs;
    }

    /// <summary>Whether a lane stands still; if so, the action is called when it may continue.</summary>
    public bool Defers(Lane lane, Action resume)
    {
        var until = new Instant(
            Math.Max(StalledUntil.GetValueOrDefault(lane).Milliseconds, PausedUntil.Milliseconds));
        if (until <= _world.Time.Now)
            return false;
        _world.Time.At(until, lane, resume);
        return true;
    }

    /// <summary>Starts a single node.</summary>
    /// <exception cref="IOException">A log can't be read or written.</exception>
    /// <exception cref="ProcessDiedException">The machine failed in the middle of it.</exception>
    public void Start()
    {
        var parts = Build(NewMachine());
        parts.Recover(new NodeState(new Uuid(2, 2), _world.Ids.NewUuid())
        {
            WasCleanlyShutDown = _wasCleanlyShutDown,
            Endpoints = [Endpoint],
        });
        parts.StartTasks();
        Serve(parts.Apis(new NodeIdentity(new Uuid(1, 1).ToString(), Node.Id)));

        // As if a client used each at once: recovery must survive a machine that stops in the middle of it.
        foreach (var partition in Topics.All.Where(it => !it.IsNew))
            partition.TryOpen();
    }

    /// <summary>Shuts down cleanly, as the server does. The caller then ends the process.</summary>
    public void Close()
    {
        IsRunning = false;
        Sockets.Close(isSilent: false);
        _parts!.StopCleaner();
        _flushQueue.Drain();
        if (_world.Seed % 2 == 0)
            _parts.PrepareClose(_parts.Directories.Metadata, Node.Disk);
        if (_parts.Close())
            DiskFiles.WriteAtomically(_disk, CleanShutdown, """{"version":0,"brokerEpoch":-1}""");
        if (_second is { IsClosed: true })
            DiskFiles.WriteAtomically(_second.Disk, CleanShutdown, """{"version":0,"brokerEpoch":-1}""");
    }

    /// <summary>The process is gone. If that is silent, its connections are not closed.</summary>
    public void Die(bool isSilent = false)
    {
        (IsDead, IsRunning) = (true, false);
        Sockets.Close(isSilent);
        _store?.Dispose();
    }

    public void Log(Notice notice)
    {
        if (notice.IsAudit || Node.Faults.IsStopped)
            return;
        Told.Add(notice.Text);
        if (notice.Problem is { Kind: DiskWatch.Kind })
            _world.Sometimes.Count(Rare.StallReported);
        if (notice.Problem is { Kind: MetadataWatch.Kind })
            _world.Sometimes.Count(Rare.ClientsTurnedAway);
        Node.Say($"logs: {notice}");
        _world.Tiering?.OnLogged(notice.Text);

        // The product logs an unexpected exception and carries on. Here it is a violation.
        if (notice.Values.Select(value => value.Value).OfType<Exception>().FirstOrDefault() is { } failure
            && !(failure is IOException && Node.Faults.HasFailed))
            _world.Fail($"the broker failed: {failure}");
    }

    /// <summary>Runs a piece of the broker's work. What it throws is a bug, unless the process has died.</summary>
    public void Guard(Action work)
    {
        var hasDied = false;
        try
        {
            work();
        }
        catch (ProcessDiedException)
        {
            hasDied = true;
        }
        catch (InvariantBrokenException) when (Node.Faults.IsStopped)
        {
            // A connection has caught the death and runs on, in a state that no real process has.
        }
        catch (InvariantBrokenException broken) when (Node.Faults.MayStopTheProcess)
        {
            Log(broken.Message);
            hasDied = true;
        }
        catch (IOException failure) when (Node.Faults.HasFailed)
        {
            Log($"A piece of work failed: {failure.Message}");
        }
        catch (Exception failure)
        {
            _world.Fail($"the broker failed: {failure}");
        }

        // A connection catches what its handlers throw, so the death may not have arrived here.
        if (!IsDead && (hasDied || Node.Faults.IsStopped))
            Node.OnDied();
    }

    private BrokerMachine NewMachine() => new()
    {
        Disk = _disk,
        FlushQueue = _flushQueue,
        Background = _background,
        Maintenance = new VirtualLoop(_world, this, Lane.Maintenance),
        Cleaner = new VirtualLoop(_world, this, Lane.Cleaner),
        Peers = new Peers(Sockets),
        Tiering = _world.Tiering?.MachineOf(this),
        Randomness = _world.Ids,
        MemberIds = _world.Ids,
        LogDirectory = new SimLogDirectory
        {
            Disk = Cluster.FullDisks.Applies(_world) && _world.Bug != PlantedBug.ReserveIgnored ? Node.Disk : null,
            Fingerprint = Node.Copies > 0 && _world.Bug != PlantedBug.CopiesLookLikeCrashes ? $"{Node.Copies}" : "",
        },
        Log = Log,
    };

    private BrokerParts Build(BrokerMachine machine)
    {
        _wasCleanlyShutDown = TakeMarker(_disk);
        if (Node.Second is { } second)
            machine = machine with { Directories = Open(second) };
        _parts = new BrokerParts(machine, Node.Settings, _wasCleanlyShutDown);
        PlantedBugs.Into(_world.Bug, _parts.Coordinators.Transactions, _background);
        return _parts;
    }

    private static bool TakeMarker(IDisk disk)
    {
        var isClean = disk.Exists(CleanShutdown);
        disk.Delete(CleanShutdown);
        disk.FlushDirectory("");
        return isClean;
    }

    private SeveralDirectories Open(SecondDirectory second)
    {
        if (second.IsAbsent)
            return new([]) { Absent = [(second.Id, SecondDirectory.Path, "unmounted")], Removed = second.Removed };
        _second = new LogDir(
            new SimLogDirectory(SecondDirectory.Path), new FailStopDisk(second.Disk, SecondDirectory.Path), _flushQueue,
            new VirtualLoop(_world, this, Lane.Maintenance), new VirtualLoop(_world, this, Lane.Cleaner))
        {
            Id = second.Id,
            WereLogsClosed = TakeMarker(second.Disk),
        };
        return new([_second]) { Removed = second.Removed };
    }

    private void Serve(ApiTable apis)
    {
        var handlers = PlantedBugs.Into(_world.Bug, apis.Handlers(), _parts!.Coordinators.Transactions);
        Listen(_listener, new RequestDispatcher(handlers), loops: 2);
    }

    private void Listen(BrokerListener listener, RequestDispatcher dispatcher, int loops) => Sockets.Listen(
        listener,
        [
            .. Enumerable.Range(0, loops).Select(_ => new LoopResources(
                new VirtualLoop(_world, this, Lane.Connections), _world.Scenario.ReceiveBytes, LoopResources.OnHeap)),
        ],
        new ConnectionSetup(dispatcher, new ConnectionLimits(), Log)
        {
            Gate = listener == _listener && _world.Bug != PlantedBug.StaleNodeKeepsClients ? _parts!.Gate : null,
            Observer = (request, _, _, _) => _world.Answering(this, request),
        });
}

/// <summary>The broker's process has ended in the middle of something: nothing of it may continue.</summary>
internal sealed class ProcessDiedException() : Exception("The process has died.");
