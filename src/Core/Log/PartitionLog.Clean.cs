using Millrace.Core.Log.Cleaner;
using Millrace.Core.Log.Segments;
using Millrace.Core.Model;

namespace Millrace.Core.Log;

/// <summary>Support for the log cleaner: the records that must be retained, and the segment swap.</summary>
internal sealed partial class PartitionLog
{
    private long _removedBelow;
    private int _removals;
    private IDiskFile? _cleaned; // the file that the cleaner writes, or has written last

    internal IDisk Disk => _disk;

    internal string Directory => _directory;

    /// <summary>The offset below which compaction may have left gaps.</summary>
    internal Offset GapsBelow => new(Volatile.Read(ref _gapsBelow));

    /// <summary>
    /// The offset below which compaction may have removed tombstones or transaction markers, here or on the replica
    /// from which this log was copied. A replica that ends below it may hold the records that those ended, and cannot
    /// get them from this log.
    /// </summary>
    internal Offset RemovedBelow => new(Volatile.Read(ref _removedBelow));

    /// <summary>
    /// Changes before and after each swap that removes tombstones or markers. Reads that see one value are of one state
    /// of the log, so a replica can copy the range below <see cref="RemovedBelow"/> with them.
    /// </summary>
    internal int Removals => Volatile.Read(ref _removals);

    /// <summary>Raises <see cref="RemovedBelow"/>. Checkpoint it before the log lacks those records.</summary>
    internal void AllowRemovals(Offset below)
    {
        lock (_segmentsLock)
            Volatile.Write(ref _removedBelow, Math.Max(_removedBelow, below.Value));
    }

    /// <summary>Lowers <see cref="RemovedBelow"/>, after a truncation.</summary>
    internal void LimitRemovals(Offset below)
    {
        lock (_segmentsLock)
            Volatile.Write(ref _removedBelow, Math.Min(_removedBelow, below.Value));
    }

    /// <summary>Opens the file of a cleaned segment, which the log's deletion closes.</summary>
    internal IDiskFile OpenCleaned(string path)
    {
        using Lock.Scope maintaining = _maintaining.EnterScope();
        return _cleaned = _disk.Open(path);
    }

    internal void CountRemoval() => Interlocked.Increment(ref _removals);

    /// <summary>Allows gaps below an offset. Called before the cleaner removes records there.</summary>
    internal void AllowGaps(Offset below)
    {
        if (below > GapsBelow)
            LimitGaps(below);
    }

    private void LimitGaps(Offset below)
    {
        Volatile.Write(ref _gapsBelow, below.Value);
        foreach (Segment segment in _segments)
            segment.GapsBelow = below;
    }

    /// <summary>
    /// The batch of each producer that must stay in the log, so that the producer can continue and older epochs stay
    /// fenced. Called under the partition's lock.
    /// </summary>
    internal Dictionary<long, LastRecord> LastRecords() => _producers.ById.ToDictionary(
        producer => producer.Key,
        producer => new LastRecord(
            producer.Value.BatchCount > 0 ? producer.Value.LastBatch.LastOffset : -1, producer.Value.Epoch));

    /// <summary>The aborted transactions that may have records below an offset.</summary>
    /// <exception cref="DamagedLogException">An index can't be read.</exception>
    internal List<AbortedTransaction> AbortedTransactionsBelow(Offset end)
    {
        var all = new List<AbortedTransaction>();
        Segment[] segments = _segments;
        foreach (Segment segment in segments.AsSpan(..^1))
        {
            string path = segment.Path + ".txnindex";
            if (!_disk.Exists(path))
                continue;
            if (!TransactionIndex.TryDecode(
                DiskFiles.ReadAll(_disk, path), segment.BaseOffset.Value, segment.NextOffset.Value,
                out List<AbortedTransaction> aborted))
                throw new DamagedLogException($"{path} is damaged");
            all.AddRange(aborted.Where(transaction => transaction.FirstOffset < end.Value));
        }

        // The active segment's file lacks the aborts since the last checkpoint.
        Segment active = segments[^1];
        AbortedTransaction[] latest = active.Aborted.All(active.BaseOffset, active.NextOffset)
            ?? throw new DamagedLogException($"{active.Path}.txnindex is damaged");
        all.AddRange(latest.Where(transaction => transaction.FirstOffset < end.Value));
        return all;
    }

    /// <summary>
    /// Replaces segments with the cleaned segment made from them, which is already on stable storage. Returns false if
    /// the log has changed meanwhile or is offline. After a power failure at any point, recovery finds either the old
    /// segments or the new one. Appends, flushes and reads continue meanwhile, because deleting a file waits for the
    /// disk. Call it without the partition's lock.
    /// </summary>
    internal bool Replace(Segment[] old, CleanedSegment cleaned, int truncations)
    {
        // A record may be removed only once the record that supersedes it is on stable storage. The flush also closes
        // the index files that a shared flush has left queued, whose names are about to change.
        if (Flush() != Protocol.ErrorCode.None)
            return false;
        using Lock.Scope maintaining = _maintaining.EnterScope();
        if (_offline)
            return false;
        FinishRoll();
        foreach (Segment segment in old)
        {
            // Load both now: the file names will soon belong to the new segment.
            _ = segment.Indexes;
            _ = segment.Aborted.All(segment.BaseOffset, segment.NextOffset);
        }

        if (!Guarded(() =>
        {
            SwapFiles.Rename(_disk, cleaned.Path, SwapFiles.Cleaned, SwapFiles.Swap);
            _disk.FlushDirectory(_directory);
        }) || _offline)
            return false;
        Segment[] segments = _segments;
        int at = truncations == Truncations ? PlaceOf(old, segments) : -1;
        if (at < 0)
        {
            SwapFiles.Rename(_disk, cleaned.Path, SwapFiles.Swap, SwapFiles.Cleaned);
            return false;
        }

        return Guarded(() =>
        {
            SwapIn(old, cleaned.Path, segments[at + old.Length].BaseOffset);
            _disk.FlushDirectory(_directory);
        });
    }

    /// <summary>
    /// The index of the segments if they are consecutive in the log and none is the active one; else -1.
    /// </summary>
    private static int PlaceOf(Segment[] old, Segment[] segments)
    {
        int at = Array.IndexOf(segments, old[0]);
        return at >= 0 && at + old.Length < segments.Length
            && segments.AsSpan(at, old.Length).SequenceEqual(old)
            ? at
            : -1;
    }

    /// <summary>The log start may advance meanwhile and drop some or all of the old segments.</summary>
    private void SwapIn(Segment[] old, string path, Offset end)
    {
        foreach (Segment segment in old)
            MarkDeleted(segment, keepsSnapshot: segment == old[0]);
        SwapFiles.Rename(_disk, path, SwapFiles.Swap, "");
        var segmentOfAll = Adopt(new Segment(_disk, _directory, old[0].BaseOffset, old[^1].Created));
        segmentOfAll.Trust(end);
        lock (_segmentsLock)
        {
            Segment[] segments = _segments;
            int first = Math.Max(Array.IndexOf(segments, old[0]), 0);
            int after = Array.IndexOf(segments, old[^1]) + 1;
            if (after > 0)
                ChangeSegments(_ => [.. segments[..first], segmentOfAll, .. segments[after..]]);
            Retire(after > 0 ? segments[first..after] : [segmentOfAll]);
        }
    }
}
