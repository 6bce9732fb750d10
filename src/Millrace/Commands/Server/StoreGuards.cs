using Millrace.Base;
using Millrace.Broker.Cluster;
using Millrace.Broker.Hosting;
using Millrace.Broker.Io.Disk;
using Millrace.Configuration;
using Millrace.Core.Configs;
using Millrace.Core.Tiering;
using Millrace.Logging;

namespace Millrace.Commands.Server;

/// <summary>
/// Refuses a start that does not fit the remote store. Only a new cluster needs the store for that: a node that has
/// data, or that joins a cluster, starts while the store is down.
/// </summary>
internal static class StoreGuards
{
    /// <summary>How long a new cluster waits for a store that is started together with it.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Backoff = TimeSpan.FromSeconds(1);

    /// <summary>For a node that has no store.</summary>
    /// <exception cref="UsageException">It has a replica of a tiered topic.</exception>
    public static void RefuseTieredTopics(Node node)
    {
        if (node.Parts.Topics.All.FirstOrDefault(replica => replica.Settings.IsTiered) is not { } tiered)
            return;
        throw new UsageException($"Topic {tiered.Id.Topic} is tiered, and this node has no store. Set "
            + $"{TieringConfigs.SystemEnable}=true and the cluster's {RemoteStoreConfigs.Url}.\n"
            + "If that store is gone for good, give an empty directory as file:///DIRECTORY. Then give up each tiered "
            + "topic's history with 'millrace config set topic/NAME remote.storage.enable=false "
            + "remote.log.delete.on.disable=true'.");
    }

    /// <summary>Keeps a new cluster off a used prefix. Returns a member's settings; null for a single node.</summary>
    /// <exception cref="UsageException">A single node is new, and the prefix is not known to be free.</exception>
    public static ClusterSettings? Guard(ServerSettings settings, IRemoteStore store, CancellationToken stop)
    {
        // A cluster that does not own the prefix writes nothing there, and reports that.
        if (!settings.Broker.Compatibility.RefusesStartWithoutStore)
            return settings.Cluster;
        if (settings.Cluster is { } cluster)
            return cluster with { MayFormEmpty = MayFormEmpty(store, stop) };
        RefuseEmptyNode(settings.Broker, store, stop);
        return null;
    }

    /// <summary>Leaves the directories empty, as a restore needs them.</summary>
    private static void RefuseEmptyNode(BrokerSettings settings, IRemoteStore store, CancellationToken stop)
    {
        var isNew = !DataDirectories.AllPaths(settings[LogDirConfigs.Directories], settings)
            .Any(path => File.Exists(Path.Combine(path, DataDirectory.MetaPropertiesName)));
        var remedy = $"run 'millrace restore {store.Url} --data {settings[LogDirConfigs.Directories]}'";
        if (isNew && WhyNotFreeAsync(store, remedy, stop).GetAwaiter().GetResult() is { } reason)
            throw new UsageException(reason);
    }

    private static Func<bool> MayFormEmpty(IRemoteStore store, CancellationToken stop)
    {
        var remedy = $"stop all nodes, empty their directories, and run 'millrace restore {store.Url} --config FILE' "
            + "on each";
        var check = new Lazy<Task<string?>>(() => WhyNotFreeAsync(store, remedy, stop));
        return () => check.Value.IsCompleted
            && (check.Value.Result is { } reason ? throw new IOException(reason) : true);
    }

    private static async Task<string?> WhyNotFreeAsync(IRemoteStore store, string remedy, CancellationToken stop)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(stop);
        timeout.CancelAfter(Timeout);
        string? failure = null;
        while (!timeout.IsCancellationRequested)
        {
            try
            {
                var isUsed = await new RemoteObjects(store).ListAsync("cluster/", pageSize: 1).AnyAsync(timeout.Token)
                    .AsTask().WaitAsync(timeout.Token);
                return !isUsed ? null : $"{store.Url} has a cluster's backup, and this node has no data. If its disk "
                    + $"is missing, mount it. If that cluster is lost, {remedy}. A new cluster needs its own prefix in "
                    + $"{RemoteStoreConfigs.Url}.";
            }
            catch (RemoteStoreException unreadable)
            {
                if (failure is null)
                    Log.Line($"Waiting for the store, which may have a backup: {unreadable.Message.As("reason")}");
                failure = unreadable.Message.TrimEnd('.');
                await Task.Delay(Backoff, timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (OperationCanceledException)
            {
                break;
            }
        }

        return $"This node has no data, and cannot see whether {store.Url} has a backup to restore: "
            + $"{failure ?? "it does not respond"}. Check {RemoteStoreConfigs.Url} and the store, and start again.";
    }
}
