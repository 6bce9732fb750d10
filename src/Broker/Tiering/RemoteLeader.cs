using Millrace.Base;
using Millrace.Broker.Partitions;
using Millrace.Core.Configs;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Core.Tiering;

namespace Millrace.Broker.Tiering;

/// <summary>
/// The only writer of a partition in the store, for one leader epoch. Its steps run one at a time.
/// 1. It changes the store only after it has committed its epoch, on top of a history that its log continues.
/// 2. After a commit of unknown outcome it claims the store again.
/// 3. It never removes records from the store's end. A leader that lacks them starts from there, or reports a conflict.
/// </summary>
/// <param name="onRewritten">Called when segments were replaced, so that their cached records are stale.</param>
internal sealed partial class RemoteLeader(
    TieringSetup setup, Partition replica, RemoteLog remote, LeaderEpoch epoch, Action onRewritten)
{
    private const string RestoredRemedy = "Either this data directory is older than the store, or another cluster "
        + "writes to it. Run 'millrace restore' into an empty directory to continue from the store.";

    private RemoteManifest? _manifest;
    private bool _isPurged;

    public bool IsCurrent => replica.Leads(epoch) && replica.Settings.IsTiered;

    public bool HasClaimed => _manifest is not null;

    /// <summary>Thread-safe.</summary>
    public RemoteStatus Status { get; private set; } =
        new(0, 0, replica.IsUnused ? Offset.Zero : Offset.None, 0, PendingSince: null, Failure: null);

    private RemoteManifest Manifest => _manifest!;

    private PartitionLog Log => replica.Log;

    /// <summary>Commits this leader's epoch, which fences every former one.</summary>
    public async Task ClaimAsync()
    {
        if (_manifest is { } held && held.Version != _unsweptAfter)
            return;
        _manifest = null;
        using var slot = await setup.Lookups.TakeAsync();
        var found = await LoadAsync() ?? new RemoteManifest();
        var isBlank = Log.LatestEpoch == LeaderEpoch.None && !found.IsEmpty && found.EndOffset > Log.LogStartOffset;
        var mustRestart = replica.AwaitsStore && (isBlank || !found.IsContinuedBy(Log));
        if (!mustRestart)
            CheckFit(found);

        // This log may lack the tombstones for records that a replica with less compaction has uploaded.
        var isMixed = found.EndOffset < Offset.Min(found.FirstCopyEnd, Log.RemovedBelow)
            && found.LeaderEpoch != epoch.Value && !mustRestart && !replica.HasRemoteRecords;
        if (isMixed || found.EndOffset == Offset.Zero)
        {
            var compactedTo = Log.Settings.Compact ? Stable : Offset.Zero;
            found = new RemoteManifest { Version = found.Version, FirstCopyEnd = compactedTo };
        }

        await CommitAsync(found);
        var claimed = Manifest;
        _manifest = null; // until the log is known to continue it
        if (mustRestart)
            await RestartAsync(claimed);
        if (replica.AwaitsStore && Log.LastStableOffset(claimed.EndOffset) < claimed.EndOffset && !claimed.IsEmpty)
        {
            var last = await remote.IndexBeforeAsync(claimed, claimed.EndOffset);
            if (!replica.TryEndTransactions(epoch, claimed.EndOffset, last.Aborted, setup.Loop.Now))
                throw new IOException("the markers of its open transactions cannot be written");
        }

        replica.OnCompared(epoch);
        _manifest = claimed;
        onRewritten(); // The commit of a compaction may have succeeded unnoticed.
        SweepLater();
    }

    /// <summary>Empties the store for a topic that is no longer tiered. A manifest stays, to keep the fence.</summary>
    public async Task PurgeAsync()
    {
        if (_isPurged || !replica.Settings.DeletesOnDisable)
            return;
        using var slot = await setup.Lookups.TakeAsync();
        if (await LoadAsync() is { } found && !replica.Settings.IsTiered)
        {
            await CommitAsync(new RemoteManifest { Version = found.Version });
            _sweepBelow = Everything;
            SweepLater();
        }

        _isPurged = true;
    }

    private async Task<RemoteManifest?> LoadAsync()
    {
        var found = await remote.LoadAsync();
        return found is null || found.LeaderEpoch <= epoch.Value ? found : throw new RemoteConflictException(
            $"the store was written in leader epoch {found.LeaderEpoch}, and this node leads in {epoch}",
            $"If this node is cut off from its cluster, that ends when it rejoins. {RestoredRemedy}");
    }

    private void CheckFit(RemoteManifest found)
    {
        if (!found.IsContinuedBy(Log))
        {
            throw new RemoteConflictException(
                $"the store has records below offset {found.EndOffset} that this log lacks", RestoredRemedy);
        }

        var (stored, local) = (Offset.Max(found.EndOffset, Log.LogStartOffset), Log.LocalStartOffset);
        if (stored >= local)
            return;
        replica.OnCompared(epoch); // Nothing in the store is newer, and the remedy needs a leader.
        throw new RemoteConflictException(
            $"offsets {stored} to {local + -1} are neither in the store nor on this node",
            "Check remote.log.storage.url, restore the objects, or elect a replica that has the records. To give up "
            + $"all records before offset {local} instead, delete them with DeleteRecords.");
    }

    private async Task RestartAsync(RemoteManifest manifest)
    {
        var history = await remote.HistoryAsync(manifest);
        var end = Log.LogEndOffset;
        var isPrefix = end <= manifest.StartOffset
            || (end < manifest.EndOffset && manifest.EpochAt(end + -1) == Log.LatestEpoch);
        var isStored = isPrefix && await HasObjectsAsync(manifest, Log.LocalStartOffset, end);
        await setup.RunOnAsync(replica.Directory!.Maintenance, () =>
        {
            var isKept = isStored || Log.SizeInBytes == 0
                || DiscardedRecords.TryKeep(replica, Log.LocalStartOffset, new RepeatedWork(setup.Log), setup.Log);
            if (!isKept || !replica.TryRestartAsLeader(epoch, history, setup.Loop.Now))
                throw new IOException("its log cannot be restarted at the end of the store");
        });
        setup.Log.Info($"{replica.Id.As("partition")} ended at offset {end.As("end")} and continues at "
            + $"{manifest.EndOffset.As("offset")}, after its records in remote storage.");
        if (end > manifest.EndOffset)
        {
            setup.Log($"{replica.Id.As("partition")} has lost the offsets {manifest.EndOffset.As("from")} to "
                + $"{(end + -1).As("to")}, which were not in remote storage. New records get these offsets again, so "
                + $"reset the consumer groups that have read them.");
        }
    }

    private async Task<bool> HasObjectsAsync(RemoteManifest manifest, Offset from, Offset end)
    {
        try
        {
            await foreach (var segment in remote.SegmentsAsync(manifest, from).TakeWhile(it => it.BaseOffset < end))
                await remote.CheckPresenceAsync(segment);
            return true;
        }
        catch (RemoteDamageException)
        {
            return false;
        }
    }

    private async Task CommitAsync(RemoteManifest changed)
    {
        _manifest = null;

        // Only followers truncate, so all that was read in this epoch is of one log.
        if (!replica.Leads(epoch))
            throw new IOException("this node no longer leads it");
        _manifest = await remote.CommitAsync(changed with
        {
            LeaderEpoch = epoch.Value,
            Topic = replica.Id.Topic,
            WrittenAtMs = setup.Loop.Now.Milliseconds,
        });
        Status = Status with { Bytes = changed.Bytes, Segments = changed.SegmentCount, EndOffset = changed.EndOffset };
    }

    /// <summary>Returns the cipher for new segments, whose key is in the store first; null for a plain topic.</summary>
    private async Task<BatchCipher?> CipherAsync(bool mayRotate)
    {
        if (!Log.IsEncrypted && Manifest.Keys.Count == 0)
            return null;
        var master = setup.Settings.MasterKeys;
        var rotationMs = mayRotate ? setup.Settings[EncryptionConfigs.RotationMs] : long.MaxValue;
        if (RemoteCipher.Renew(Manifest.Keys, master, setup.Randomness, setup.Loop.Now, rotationMs) is { } keys)
            await CommitAsync(Manifest with { Keys = keys });
        return RemoteCipher.Open(Manifest.Keys, master, setup.Randomness);
    }
}
