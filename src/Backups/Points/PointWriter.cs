using Millrace.Backups.Owning;
using Millrace.Backups.Stored;
using Millrace.Core.Controller;
using Millrace.Core.Tiering;

namespace Millrace.Backups.Points;

/// <summary>
/// Stores restore points. Any broker may. Thread-safe.
/// 1. A point replaces only the one that the root named before its state was read, so none replaces a newer one.
/// 2. The definitions are at least as new as the point.
/// 3. A partial point never replaces a complete one.
/// </summary>
internal sealed class PointWriter(
    BackupStore store, Ownership ownership, DefinitionsWriter definitions, BackupHost host) : IDisposable
{
    private static readonly TimeSpan MaxPeriodicWait = TimeSpan.FromMinutes(5);

    private readonly SemaphoreSlim _turn = new(1);
    private readonly PointTaker _taker = new(host.Reader, store, host);
    private CancellationTokenSource _periodic = new();
    private BackupObject? _lastTaken; // null unless the taker's last point is stored and complete

    /// <summary>Tiers further topics, and returns whether a point of the image would lack one of them.</summary>
    public Func<ClusterImage, Task<bool>>? ExtendTiering { get; set; }

    /// <summary>Keeps waiting after it has stored a partial point, because a long transaction may still end.</summary>
    /// <exception cref="OperationCanceledException">A requested point has taken its place.</exception>
    public Task<StoreRoot> SavePeriodicAsync() => SaveAsync(isPeriodic: true, MaxPeriodicWait, _periodic.Token);

    /// <summary>Returns the root, which has a partial point only if the new one is partial.</summary>
    public Task<StoreRoot> SaveRequestedAsync(TimeSpan maxWait, CancellationToken cancellation)
    {
        var saving = SaveAsync(isPeriodic: false, maxWait, cancellation);
        using var earlier = Interlocked.Exchange(ref _periodic, new CancellationTokenSource());
        earlier.Cancel();
        return saving;
    }

    public void Dispose()
    {
        _turn.Dispose();
        _periodic.Dispose();
    }

    private async Task<StoreRoot> SaveAsync(bool isPeriodic, TimeSpan maxWait, CancellationToken cancellation)
    {
        await _turn.WaitAsync(CancellationToken.None);
        try
        {
            var root = await ownership.ReadAsync();
            var mayRenew = isPeriodic && _lastTaken is not null && _lastTaken == root.Point;
            _lastTaken = null;
            DateTimeOffset time;
            PendingPoint? point = null;
            do
            {
                cancellation.ThrowIfCancellationRequested();
                time = store.Time.GetUtcNow();
                point = await _taker.TakeAsync(onlyIfChanged: mayRenew, cancellation) ?? point;
            }
            while (ExtendTiering is { } extend && await extend(_taker.Image));

            if (point is null)
                return await CommitAsync(root, root.Point! with { Time = time });
            await point.AwaitUploadsAsync(maxWait, PendingPoint.StuckAfter, cancellation);
            root = await StoreAsync(root, point.Describe(), time);
            if (point.IsComplete || !isPeriodic)
                return root;
            await point.AwaitUploadsAsync(maxWait, maxStall: maxWait, cancellation);
            return point.IsComplete ? await StoreAsync(root, point.Describe(), time) : root;
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task<StoreRoot> StoreAsync(StoreRoot before, RestorePoint point, DateTimeOffset time)
    {
        var repairs = before.Point is { } last && (last.RepairsOlderSinks ?? await IsFromRepairingReleaseAsync(last));
        await ownership.ConfirmAsync(); // The wait for the uploads may have outlasted a restore.
        var stored = await store.WriteAsync(BackupStore.Points, before.Point, point with { Time = time }, time);
        var next = stored with { LeftOut = point.DescribeLeftOut(), RepairsOlderSinks = repairs };
        return await CommitAsync(before, next);
    }

    private async Task<bool> IsFromRepairingReleaseAsync(BackupObject point)
    {
        try
        {
            return (await store.ReadAsync<RestorePoint>(point)).IsFromRepairingRelease();
        }
        catch (IOException unreadable) when (unreadable is not RemoteStoreException { Error: RemoteError.Unavailable })
        {
            return false; // A damaged point must not prevent its successor.
        }
    }

    private async Task<StoreRoot> CommitAsync(StoreRoot before, BackupObject next)
    {
        await definitions.SaveAsync();
        var isComplete = next.LeftOut is null;
        var root = await ownership.ChangeAsync(root =>
            (root.Point, root.PartialPoint) != (before.Point, before.PartialPoint) ? null
            : isComplete ? root with { Point = next, PartialPoint = null, ReplacedClusterIds = [] }
            : root with { PartialPoint = next });
        if ((root.PartialPoint ?? root.Point) != next)
            throw new IOException("another broker has stored a point meanwhile");

        _lastTaken = isComplete ? next : null;
        if (before.PartialPoint is { } replaced)
            await store.Objects.DeleteAsync(replaced.Key);
        await store.SweepAsync(BackupStore.Points, next);
        return root;
    }
}
