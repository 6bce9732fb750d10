using Millrace.Integration.Chaos;
using Millrace.Integration.Commands;
using Millrace.Integration.Faults;
using Millrace.Integration.Restoring;
using Millrace.Shared;

namespace Millrace.Integration.Life;

/// <summary>The Millrace that runs the pipeline: one node, or a cluster of three.</summary>
internal sealed class Deployment : IAsyncDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("millrace-");
    private MillraceCluster? _cluster;
    private Bucket? _bucket;
    private Volume? _volume;
    private int _daysAhead;

    public IReadOnlyList<ClusterNode> Nodes { get; private set; } = [];

    public string Http => Nodes[0].Http;

    public string Bootstrap => string.Join(',', Nodes.Select(node => node.Bootstrap));

    public List<int> SqlPorts { get; } = [];

    public bool MayHaveCompacted => _daysAhead > 0;

    public async Task StartAsync(bool isCluster, bool hasSmallDisk)
    {
        _cluster = isCluster ? new MillraceCluster() : null;
        _volume = hasSmallDisk ? await Volume.Create(megabytes: 512) : null;
        Nodes = _cluster?.Nodes ?? [new ClusterNode(1, _volume?.Path ?? _folder.FullName)];
        Nodes[0].Settings.TryAdd("listeners", $"PLAINTEXT://{Nodes[0].Bootstrap}");
        foreach (var node in Nodes) // fewer logs make each restart cheaper
            node.Settings["offsets.topic.num.partitions"] = node.Settings["transaction.state.log.num.partitions"] = "3";
        foreach (var node in Nodes)
        {
            SqlPorts.Add(FreePort.Next());
            foreach (var setting in _bucket?.Settings.Select(it => it.Split('=', 2)) ?? [])
                node.Settings[setting[0]] = setting[1];
            node.Arguments = ["--sql", $"127.0.0.1:{SqlPorts[^1]}"];
        }
        await Task.WhenAll(Nodes.Select(node => node.Start()));
    }

    /// <summary>Call it before the start.</summary>
    public Task AddStoreAsync(bool tiersAll)
    {
        _bucket = new Bucket();
        _bucket.Settings.Add($"log.remote.storage.enable={(tiersAll ? "true" : "false")}");
        _bucket.Settings.Add("remote.log.manager.task.interval.ms=1000");
        return _bucket.AddMasterKeyAsync();
    }

    /// <summary>Loses all nodes with their directories, and restores them from the store.</summary>
    public async Task RestoreAsync(Func<Task> whileDown)
    {
        Assert.NotNull(_bucket);
        await KillAllAsync();
        await whileDown();
        foreach (var node in Nodes)
        {
            node.Wipe();
            await InProcess.Run("", "restore", _bucket.Url, "--config", await node.WriteSettings());
        }

        await Task.WhenAll(Nodes.Select(node => node.Start()));
    }

    public static async Task KillAsync(ClusterNode node)
    {
        await node.Kill();
        FakeClock.CleanUpAfter(node.Process.Id);
    }

    /// <summary>Restarts all nodes with their clocks further ahead, and has them apply retention at once.</summary>
    public async Task SkipDaysAsync(int days)
    {
        _daysAhead += days;
        foreach (var node in Nodes)
        {
            await KillAsync(node);
            node.Launcher = [.. FakeClock.Launcher(FakeClock.Require()), $"FAKETIME=+{_daysAhead}d"];
            node.Settings["log.retention.check.interval.ms"] = "1000";
        }
        await Task.WhenAll(Nodes.Select(node => node.Start()));
    }

    /// <summary>Leaves far less space than the node's reserve during an action.</summary>
    public async Task WithFullDiskAsync(Func<Task> action)
    {
        Assert.NotNull(_volume);
        var filler = Path.Combine(_volume.Path, "filler");
        await ChildProcess.Run("", "fallocate", "-l", $"{_volume.Free - (4 << 20)}", filler);
        await action();
        File.Delete(filler);
    }

    /// <summary>Ends the nodes, and copies their logs and data directories.</summary>
    public async Task SaveAsync(string folder)
    {
        await KillAllAsync();
        foreach (var node in Nodes)
        {
            var copy = Path.Combine(folder, $"node{node.Id}");
            await File.WriteAllTextAsync($"{copy}.log", node.AllErrors);
            if (Directory.Exists(node.Data))
                await ChildProcess.Run("", "cp", "-a", "--sparse=always", node.Data, copy);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await KillAllAsync();
        foreach (var node in Nodes)
            await node.DisposeAsync();
        if (_cluster is not null)
            await _cluster.DisposeAsync();
        if (_volume is not null)
            await _volume.DisposeAsync();
        _bucket?.Dispose();
        _folder.Delete(recursive: true);
    }

    private Task KillAllAsync() => Task.WhenAll(Nodes.Where(node => node.IsRunning).Select(KillAsync));
}
