using Millrace.Backups.Owning;
using Millrace.Backups.Stored;
using Millrace.Core.Controller;
using Millrace.Core.Model;
using Millrace.Core.Tiering;

namespace Millrace.Backups.Restoring;

/// <summary>
/// Makes one node's data directory from the store.
/// 1. Nothing is changed before the whole backup has been checked.
/// 2. The first node stores a plan, from which every node and every later attempt derives the same metadata and logs.
/// 3. The cluster gets a new id, and epochs and producer ids above any that the former one can have used.
/// 4. No uploaded record is destroyed: what the restored topics lack is <see cref="SetAside"/>.
/// 5. A restore from a copied prefix stops all connectors if the original's cluster is seen to run. Otherwise its sinks
///    repair nothing, unless the user says that it is no rehearsal.
/// </summary>
internal sealed class ClusterRestore(BackupStore store, IRestoreTarget target, RestoreOptions options)
{
    private const int MaxAttempts = 5;

    /// <summary>Bounds the wait for an original that does not respond. Its heartbeats show within 30 s.</summary>
    private static readonly TimeSpan MaxWatchTime = TimeSpan.FromSeconds(45);

    private readonly List<string> _notes = [];

    /// <summary>The brokers that get replicas; empty for the default.</summary>
    public int[] Brokers { get; init; } = [];

    /// <summary>Matters only if the newest point is partial.</summary>
    public PointChoice? Point { get; init; }

    /// <summary>Opens a folder of the prefix as a store of its own.</summary>
    public required Func<string, IRemoteStore> OpenFolder { get; init; }

    /// <summary>Returns when the object of a key came to the store; null if that is unknown.</summary>
    public Func<string, Task<DateTimeOffset?>> StoredAt { get; init; } = _ => Task.FromResult<DateTimeOffset?>(null);

    /// <summary>Opens another place for reading; null if this store's login is not meant for it.</summary>
    public Func<string, IRemoteStore?> OpenPlace { get; init; } = _ => null;

    public required ServiceRestore Services { get; init; }

    public required Action<string> Progress { get; init; }

    public async Task<RestoreReport> RunAsync()
    {
        _notes.Clear();
        if (!options.IsDryRun)
            target.RequireEmpty();
        var backup = await ChoosePointAsync(await Backup.ReadAsync(store, options.AllowsMissing));
        if (backup.Root.IsSetAside)
            throw new RefusedException($"{store.Objects.Url} has only what a restore set aside. Copy it with --topic.");
        backup = await LocateAsync(backup);
        var layout = LayoutOf(backup.Root.Restore);
        var rehearses = await RehearsesAsync(backup, layout);
        if (!options.IsDryRun)
            await Takeover.AwaitSilenceAsync(store, backup.Root, Progress);
        var partitions = await StoredPartition.InspectAsync(backup, backup.Image.Topics.Values.Where(backup.IsRemote));
        if (!options.AllowsMissing)
            StoredPartition.RequireIntact(partitions);
        if (!options.AllowsMissing && backup.Root.Restore is null)
            partitions.ForEach(partition => partition.RequireRecentPoint());
        var root = JoinsBegunRestore(backup, layout, rehearses) ? backup.Root
            : Planned(backup, layout, partitions, rehearses);
        RequireSameConnectors(root.Restore!);
        ExplainOrigin(backup, root.Restore!, rehearses);
        using var aside = new SetAside(backup, OpenFolder, root.Restore!.FormerClusterId);
        if (!options.IsDryRun)
        {
            target.Begin();
            if (root != backup.Root)
                root = await store.TryCommitAsync(root) ?? await PlanOfOtherNodeAsync(backup.Root, layout);
            await Task.Delay(Ownership.Validity, store.Time);
            await StoredPartition.EachAsync(partitions, partition => CutAsync(partition, root.Restore!, aside));
        }

        var metadata = new RestoredMetadata(backup, root);
        var tables = new RestoredTables(backup, metadata, partitions, Services);
        if (options.IsDryRun)
        {
            return RestoreReport.OfCluster(backup, backup.Root, partitions, tables).WithNotes(_notes)
                .WithNotes(await StoredTopic.OffersAsync(backup));
        }

        var ranges = await aside.ListAsync(partitions);
        target.Write(metadata, tables.Rows);
        return RestoreReport.OfCluster(backup, root, partitions, tables).WithNotes(_notes)
            .WithSetAside(aside.Url, ranges);
    }

    private static string? PlaceOf(Backup backup) => (backup.Root.Point ?? backup.Root.Definitions)!.Place;

    private bool IsCopy(Backup backup) => PlaceOf(backup) != store.Place;

    /// <summary>The place is stored with the plan, so that other nodes and later attempts decide the same.</summary>
    private async Task<Backup> LocateAsync(Backup backup)
    {
        var root = backup.Root;
        var place = options.Connectors == ConnectorChoice.Start ? store.Place
            : await new BackupOrigin(store, StoredAt).PlaceOfAsync(root);
        return backup with
        {
            Root = root with
            {
                Point = root.Point is { } point ? point with { Place = place } : null,
                Definitions = root.Definitions! with { Place = place },
            },
        };
    }

    /// <summary>A dry run does not wait for heartbeats, and a begun restore of the copy has decided already.</summary>
    private async Task<bool> RehearsesAsync(Backup backup, Layout layout)
    {
        if (options.Connectors is ConnectorChoice.Rehearse or ConnectorChoice.Start)
            return options.Connectors == ConnectorChoice.Rehearse;
        var isDecided = layout.Fits(backup.Root.Restore) && backup.Root.Restore!.MayBeRehearsal;
        if (backup.IsOfRehearsal || !IsCopy(backup) || options.IsDryRun || isDecided)
            return backup.IsOfRehearsal;
        using var original = OpenPlace(PlaceOf(backup)!);
        try
        {
            return original is not null && await Takeover.IsRunningAsync(
                new(new RemoteObjects(original), store.Keys), backup.Root.ClusterId, Progress).WaitAsync(MaxWatchTime);
        }
        catch (Exception e) when (e is RemoteStoreException or IOException or TimeoutException)
        {
            return false; // After a real loss, the original is often gone too.
        }
    }

    /// <summary>A copy can have the plan of a real restore, which a rehearsal must not follow.</summary>
    private bool JoinsBegunRestore(Backup backup, Layout layout, bool rehearses)
    {
        if (!layout.Fits(backup.Root.Restore))
            return false;
        if (backup.Root.Restore!.MayBeRehearsal)
            return layout.Voters.Length > 0 || options.Connectors is null;
        if (!IsCopy(backup) || backup.Root.Restore.IsRehearsal)
            return true;
        if (layout.Voters.Length == 0 || options.IsDryRun)
            return false;
        if (!rehearses)
            return true; // Nodes can have one store at different mount points.

        // If this is the same store under another name, a new plan would strand the nodes that are already restored.
        throw new RefusedException($"A restore of this cluster has begun at another URL than {store.Objects.Url}. To "
            + "join it, give the same URL on every node, or --start-connectors. To rehearse, copy the prefix again "
            + "once the restored cluster runs.");
    }

    private void ExplainOrigin(Backup backup, RestorePlan plan, bool rehearses)
    {
        if (options.Connectors is ConnectorChoice.Rehearse || !(plan.IsRehearsal || plan.MayBeRehearsal))
            return;
        var origin = backup.IsOfRehearsal ? "is the backup of a rehearsal"
            : !IsCopy(backup) ? "has a restore that has begun so"
            : PlaceOf(backup) == BackupStore.Elsewhere ? "seems to be a copy"
            : $"is a copy of {PlaceOf(backup)}{(rehearses ? ", whose cluster runs" : "")}";
        _notes.Add(plan.IsRehearsal
            ? $"This restore counts as a rehearsal, because {store.Objects.Url} {origin}. "
                + "A restore that begins with --start-connectors does not."
            : $"This restore may be a rehearsal, because {store.Objects.Url} {origin}. Its connectors reach the real "
                + "databases, but a plain sink repairs its target only after you change its restore.repair. Begin a "
                + "real restore with --start-connectors, and a rehearsal with --rehearse.");
    }

    private void RequireSameConnectors(RestorePlan plan)
    {
        var flag = options.Connectors switch
        {
            ConnectorChoice.Start when plan.StopsConnectors => "--start-connectors",
            ConnectorChoice.Stop when !plan.StopsConnectors => "--stop-connectors",
            ConnectorChoice.Rehearse when !plan.IsRehearsal => "--rehearse",
            _ => null,
        };
        if (flag is null)
            return;
        var remedy = options.Connectors == ConnectorChoice.Start
            ? "Leave the flag out, and resume the connectors after the start."
            : "Rehearse on a new copy of the prefix.";
        throw new RefusedException(
            $"A restore of {store.Objects.Url} has begun without {flag}, and all its attempts must agree. {remedy}");
    }

    private StoreRoot Planned(Backup backup, Layout layout, List<StoredPartition> partitions, bool isRehearsal)
    {
        var (root, now) = (backup.Root, new Instant(backup.Store.Time.GetUtcNow().ToUnixTimeMilliseconds()));
        var highestEpoch = partitions.Select(partition => partition.Manifest.LeaderEpoch)
            .Concat([Rebuild.HighestEpoch(backup.Image), root.Restore?.Counters.Epoch ?? 0]).Max();
        var changedAt = new Instant(root.Definitions!.Time.ToUnixTimeMilliseconds());
        var counters = Rebuild.Beyond(highestEpoch, endOffset: 0, backup.Image.NextProducerId, changedAt, now);
        var former = root.Restore?.FormerClusterId ?? root.ClusterId;
        return root with
        {
            ClusterId = $"{backup.Store.Random.NewUuid()}",
            Writers = [],
            HeartbeatMs = 0,
            StoppingEpochs = [],
            ReplacedClusterIds = [.. root.ReplacedClusterIds.Union([former])],
            Restore = new RestorePlan(former, now.Milliseconds, counters, layout.Brokers, layout.Voters)
            {
                AllowsMissing = options.AllowsMissing,
                StopsConnectors = isRehearsal || options.Connectors == ConnectorChoice.Stop,
                IsRehearsal = isRehearsal,
                MayBeRehearsal = !isRehearsal && IsCopy(backup),
                EarlierClusterIds = [.. root.ReplacedClusterIds.Except([former])],
            },
        };
    }

    /// <summary>Another node's restore, or a former leader's last write, can commit first.</summary>
    private static async Task CutAsync(StoredPartition partition, RestorePlan plan, SetAside aside)
    {
        var epoch = plan.Counters.Epoch;
        for (var attempt = 1; partition.Restored is null; attempt++)
        {
            if (partition.Manifest.LeaderEpoch > epoch)
            {
                throw new IOException("The restored cluster has started meanwhile, or another restore has replaced "
                    + "this one. A node joins a running cluster with an empty directory.");
            }

            if (partition.Manifest.LeaderEpoch == epoch)
            {
                partition.Restored = partition.Manifest;
                return;
            }

            await aside.KeepAsync(partition);
            try
            {
                var cut = new PartitionCut(partition.Log, partition.Manifest, epoch, new Instant(plan.TimeMs));
                partition.Restored = await cut.CommitAsync(partition.Start, partition.Cut);
            }
            catch (RemoteStoreException lost) when (lost.Error == RemoteError.AlreadyExists && attempt < MaxAttempts)
            {
                await partition.InspectAsync();
            }
        }
    }

    /// <summary>The default is the complete point. Without one, it would lose all offsets and connectors.</summary>
    private async Task<Backup> ChoosePointAsync(Backup backup)
    {
        if (backup.Root.PartialPoint is not { } partial)
            return backup;
        var root = backup.Root with { PartialPoint = null };
        var complete = root.Point is { } older ? $"the point of {older.Time:u}" : "the state without any point";
        var choice = Point ?? (root.Point is null ? null : PointChoice.Complete);
        if (choice == PointChoice.Complete)
        {
            _notes.Add($"A newer restore point, of {partial.Time:u}, leaves out {partial.LeftOut}. " + (options.IsDryRun
                ? "A restore gives it up, unless you choose it with --point partial."
                : "This restore has given it up, with its group offsets and connectors, so --point partial no longer "
                    + "finds it. Its uploaded records are restored or set aside."));
        }

        return choice switch
        {
            PointChoice.Complete => backup with { Root = root },
            PointChoice.Partial => new Backup(store, root with { Point = partial, ReplacedClusterIds = [] },
                backup.Definitions, await store.ReadAsync<RestorePoint>(partial)),
            _ => throw new IOException($"The newest restore point, of {partial.Time:u}, leaves out {partial.LeftOut}. "
                + "With --point partial, the restore uses it, and transactions and sources that wrote there may be "
                + $"incomplete. With --point complete, it returns to {complete}."),
        };
    }

    private async Task<StoreRoot> PlanOfOtherNodeAsync(StoreRoot read, Layout layout) =>
        await store.ReadRootAsync() is { } now && layout.Fits(now.Restore)
        && (now.Point, now.Definitions) == (read.Point, read.Definitions)
            ? now
            : throw Takeover.Running(store, read);

    private Layout LayoutOf(RestorePlan? begun)
    {
        if (target.Cluster is not { } cluster)
        {
            return Brokers.Length == 0 ? new Layout([target.NodeId], [])
                : throw new RefusedException("--brokers is for a cluster: give this node's settings with --config.");
        }

        int[] voters = [.. cluster.Voters.Select(voter => voter.Id).Order()];
        if (voters.Length == 0)
            throw new RefusedException("A restored cluster forms from controller.quorum.voters: set it on every node.");
        int[] brokers = Brokers.Length > 0 ? [.. Brokers.Distinct().Order()]
            : begun is not null && begun.Voters.SequenceEqual(voters) ? begun.Brokers
            : voters;
        if (brokers.Contains(cluster.NodeId) != cluster.IsBroker)
        {
            throw new RefusedException($"The replicas would go to the nodes {string.Join(',', brokers)}, but node "
                + $"{cluster.NodeId} is {(cluster.IsBroker ? "a broker too" : "no broker")}. Run the restore on every "
                + "node with the ids of all brokers in --brokers.");
        }

        return new Layout(brokers, voters);
    }

    private sealed record Layout(int[] Brokers, int[] Voters)
    {
        public bool Fits(RestorePlan? plan) =>
            plan is not null && plan.Brokers.SequenceEqual(Brokers) && plan.Voters.SequenceEqual(Voters);
    }
}

internal enum PointChoice
{
    Complete,
    Partial,
}

internal enum ConnectorChoice
{
    /// <summary>The restore is real, even if the prefix is a copy.</summary>
    Start,

    /// <summary>The stored connectors are stopped, even if the restore is real.</summary>
    Stop,

    /// <summary>The restore is a rehearsal, even if nothing shows that the prefix is a copy.</summary>
    Rehearse,
}

/// <param name="Connectors">Null stops them only if the prefix is a copy of one whose cluster runs.</param>
internal sealed record RestoreOptions(bool IsDryRun, bool AllowsMissing, ConnectorChoice? Connectors = null);
