using System.Globalization;
using System.Runtime.InteropServices;
using Millrace.Integration.Faults;
using Millrace.Shared;

namespace Millrace.Integration.Chaos;

/// <summary>A node with its own network namespace, file system and wall clock.</summary>
internal sealed partial class Machine : IAsyncDisposable
{
    private const int SigContinue = 18;
    private const int SigStop = 19;

    private readonly NetworkNamespace _host;
    private readonly Volume _volume;
    private readonly ClusterNode _node;
    private readonly string _clockFile;
    private readonly Dictionary<string, long> _lostRolls = []; // by partition

    /// <param name="clockLibrary">The path of libfaketime; null to leave the clock alone.</param>
    public Machine(int id, NetworkNamespace host, Volume volume, string? clockLibrary, IEnumerable<string> settings)
    {
        (_host, _volume, _clockFile) = (host, volume, $"{volume.Path}.clock");
        string[] clock = clockLibrary is null ? [] :
        [
            .. FakeClock.Launcher(clockLibrary), $"FAKETIME_TIMESTAMP_FILE={_clockFile}",
            "FAKETIME_CACHE_DURATION=1",
        ];
        _node = new ClusterNode(id, volume.Path) { Launcher = [.. host.Launcher, .. clock] };
        var voters = Network.Nodes.Select(node => $"{node}@{Network.Address(node)}:{Network.ControllerPort}");
        var broker = $"PLAINTEXT://{Network.Address(id)}:{Network.BrokerPort}";
        _node.Settings["process.roles"] = "broker,controller";
        _node.Settings["controller.quorum.voters"] = string.Join(',', voters);
        _node.Settings["controller.listener.names"] = "CONTROLLER";
        _node.Settings["listeners"] = $"{broker},CONTROLLER://{Network.Address(id)}:{Network.ControllerPort}";
        _node.Settings["advertised.listeners"] = broker;
        foreach (var setting in settings.Select(line => line.Split('=', 2)))
            _node.Settings[setting[0]] = setting[1];
        SetClock(TimeSpan.Zero);
    }

    public int Id => _node.Id;

    public string Data => _node.Data;

    public string Log => _node.AllErrors;

    /// <summary>Whether the node has exited by itself.</summary>
    public bool HasDied => ProcessId is { } id && !Directory.Exists($"/proc/{id}");

    private int? ProcessId { get; set; }

    private string Filler => Path.Combine(_volume.Path, "filler");

    /// <summary>
    /// The offset before which this node may have compacted a partition. That includes its lost disks, because a
    /// replica that has copied the compacted log from them holds it in one segment.
    /// </summary>
    public long LastRoll(string partition) =>
        Math.Max(_lostRolls.GetValueOrDefault(partition), ReplicaFiles.ActiveOffset(Path.Combine(Data, partition)));

    public async Task Start()
    {
        await _node.Start();
        _host.Guard(ProcessId = _node.Process.Id);
    }

    public async Task Kill()
    {
        ProcessId = null;
        await _node.Kill();
        Forget();
    }

    public async Task Terminate()
    {
        ProcessId = null;
        var code = await _node.Terminate();
        Forget();
        Assert.True(code == 0, $"Node {Id} exited with code {code} after SIGTERM.");
    }

    /// <summary>Stops the node and its etcd member.</summary>
    public async Task Freeze()
    {
        await _node.Freeze();
        SignalEtcd(SigStop);
    }

    public void Thaw()
    {
        SignalEtcd(SigContinue);
        _node.Thaw();
    }

    /// <summary>
    /// Discards what a frozen node has not flushed. It must be frozen, because ext4 reports success for a flush that
    /// runs into the cut.
    /// </summary>
    public async Task CutPower()
    {
        _volume.CutPower();
        await Kill();
        await Remount();
    }

    /// <summary>Empties the disk of a killed node. Unmounting waits until its etcd has gone too.</summary>
    public async Task LoseDisk()
    {
        await Remount();
        foreach (var folder in new DirectoryInfo(Data).GetDirectories())
            _lostRolls[folder.Name] = LastRoll(folder.Name);
        _node.Wipe();
    }

    /// <summary>Copies the data directory. A running node is frozen meanwhile, as for a snapshot of its disk.</summary>
    public async Task<DataBackup> Backup()
    {
        if (!_node.IsRunning)
            return await DataBackup.Of(Data);
        await Freeze();
        try
        {
            return await DataBackup.Of(Data);
        }
        finally
        {
            Thaw();
        }
    }

    /// <summary>Returns the disk of a killed node to a backup. Mounting again makes the copy durable.</summary>
    public async Task Restore(DataBackup backup)
    {
        await LoseDisk();
        await backup.RestoreTo(Data);
        await Remount();
    }

    /// <summary>Like <see cref="Restore"/>, but the partitions' logs stay.</summary>
    public async Task RestoreMetadata(DataBackup backup)
    {
        await Remount();
        await backup.RestoreTo(Data, "__cluster_metadata-0");
        await backup.RestoreTo(Data, "quorum.properties");
        await Remount();
    }

    /// <summary>Has another file take the disk's space, but for these bytes and the node's reserve of a tenth.
    /// </summary>
    public Task Shrink(long bytes) => ChildProcess.Run(
        "", "fallocate", "-l", $"{_volume.Free - (new DriveInfo(_volume.Path).TotalSize / 10) - bytes}", Filler);

    public void Enlarge() => File.Delete(Filler);

    /// <summary>Moves the node's wall clock within a second. etcd reads the kernel's clock directly.</summary>
    public void SetClock(TimeSpan offset)
    {
        File.WriteAllText($"{_clockFile}.new", FormattableString.Invariant($"{offset.TotalSeconds:+0;-0}\n"));
        File.Move($"{_clockFile}.new", _clockFile, overwrite: true);
    }

    public async ValueTask DisposeAsync()
    {
        if (_node.IsRunning)
            await Kill();
        await _node.DisposeAsync();
        await _volume.DisposeAsync();
    }

    private async Task Remount()
    {
        await _volume.Unmount();
        await _volume.Mount();
    }

    private void Forget()
    {
        _host.Guard(null);
        FakeClock.CleanUpAfter(_node.Process.Id);
    }

    private void SignalEtcd(int signal)
    {
        var children = Directory.GetDirectories($"/proc/{ProcessId}/task")
            .SelectMany(task => File.ReadAllText($"{task}/children").Split(' ', StringSplitOptions.RemoveEmptyEntries));
        _ = Signal(int.Parse(Assert.Single(children), CultureInfo.InvariantCulture), signal);
    }

    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int Signal(int process, int signal);
}
