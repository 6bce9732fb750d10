using Millrace.Base;
using Millrace.Core.Log.Segments;
using Millrace.Core.Model;
using Millrace.Protocol;

namespace Millrace.Core.Log;

/// <summary>
/// The producer state at an offset, to be written by a checkpoint. Captured under the partition's lock.
/// </summary>
internal sealed record LogCheckpoint(Offset Offset, byte[] Producers, Segment Active);

/// <content>File management: checkpoints and deletion.</content>
internal sealed partial class PartitionLog
{
    private readonly List<(Segment Segment, Instant Deadline)> _retired = [];
    private readonly List<Segment> _emptied = []; // dropped on a full disk, before the log start was checkpointed
    private Segment[] _obsolete = [];
    private long _snapshotOffset;

    /// <summary>
    /// The offsets of the last two checkpoint snapshots; null until the first checkpoint. Two are kept because recovery
    /// trusts the indexes only up to a snapshot below the recovery point, which the newest rarely is. Without such a
    /// snapshot it reads the whole segment.
    /// </summary>
    private Queue<long>? _checkpoints;

    /// <summary>
    /// Advances the log start offset and drops the segments entirely below it. <see cref="DeleteObsolete"/> deletes
    /// their files.
    /// </summary>
    public bool AdvanceLogStartOffset(Offset offset)
    {
        if (_offline || offset <= LogStartOffset || offset > LogEndOffset)
            return false;
        if (_unfinished is { } roll && offset >= roll.Segment.NextOffset)
            Guarded(FinishRoll); // Once this start is checkpointed, recovery cannot replay that segment's producers.
        Volatile.Write(ref _logStartOffset, offset.Value);
        DropSegmentsBelow(LogStartOffset);
        _epochs.StartAt(offset);
        return true;
    }

    /// <summary>Drops the active segment too if all its records are deleted, which frees its space.</summary>
    public void DropIfAllDeleted(Instant now)
    {
        if (_offline || LogStartOffset < LogEndOffset)
            return;
        Roll(now);
        DropSegmentsBelow(LogStartOffset);
    }

    /// <summary>
    /// Marks dropped segments as deleted, and deletes their files file.delete.delay.ms later. Call it without the
    /// partition's lock: it waits for the disk and for any flush in progress.
    /// </summary>
    /// <param name="now">The current time.</param>
    /// <param name="isDiskFull">Disk space is needed, possibly even to checkpoint the log start offset. All dropped
    /// segments are freed immediately, in offset order and durably one by one, so that a crash leaves no gap.</param>
    /// <returns>True if no dropped segments remain.</returns>
    public bool DeleteObsolete(Instant now, bool isDiskFull = false)
    {
        lock (_maintaining)
        {
            MarkObsolete(now, isDiskFull);

            // Deleting a large file takes long, so flushes continue meanwhile. None of them uses a retired segment.
            foreach ((Segment segment, Instant deadline) in _retired.ToArray())
            {
                if ((deadline > now && !isDiskFull) || !Guarded(() => segment.DeleteFiles()))
                    continue;
                _retired.Remove((segment, deadline));
                Interlocked.Exchange(ref _newNames, 1);
            }

            return _retired.Count + _emptied.Count + _obsolete.Length == 0;
        }
    }

    /// <summary>Whether a dropped or replaced segment that begins below an offset is still on the disk.</summary>
    public bool HasDroppedFilesBelow(Offset end)
    {
        using Lock.Scope maintaining = _maintaining.EnterScope();
        lock (_segmentsLock)
            return _obsolete.Concat(_retired.Select(it => it.Segment)).Any(segment => segment.BaseOffset < end);
    }

    /// <summary>
    /// Truncates an idle log's file to its last batch, as Kafka's tools expect. Returns true if a flush is needed.
    /// </summary>
    public bool TrimZeros() => !_offline && _segments[^1].HasZerosAhead && Guarded(_segments[^1].Trim);

    /// <summary>
    /// Begins a checkpoint, after which recovery need not read earlier batches; null if nothing has changed. Called
    /// under the partition's lock.
    /// </summary>
    public LogCheckpoint? BeginCheckpoint() =>
        _offline || LogEndOffset.Value == _snapshotOffset && _epochs.FirstUnflushed == long.MaxValue
            ? null
            : new LogCheckpoint(LogEndOffset, ProducerSnapshot.Encode(_producers), _segments[^1]);

    /// <summary>
    /// Makes the log, its epochs, its indexes and the producers of a checkpoint durable, in this order. On one thread
    /// at a time, without the partition's lock. Appends and their flushes continue meanwhile.
    /// </summary>
    /// <exception cref="IOException">The log is unchanged, but recovery will have to read more.</exception>
    public void WriteCheckpoint(LogCheckpoint checkpoint)
    {
        if (Flush() != ErrorCode.None)
            return;
        lock (_maintaining)
        {
            if (_offline || LogEndOffset < checkpoint.Offset)
                return;
            _epochs.Flush();
            bool isActive = _segments[^1] == checkpoint.Active;
            FinishRoll();
            if (checkpoint.Offset.Value <= Volatile.Read(ref _snapshotOffset))
                return;
            if (isActive)
            {
                checkpoint.Active.FlushIndexes();
            }
            else
            {
                lock (_flushing)
                    checkpoint.Active.Flush(); // The roll has left its indexes to the next flush.
            }

            _checkpoints ??= new(Recovery.NumbersOf(_disk, _directory, ".snapshot").Order().TakeLast(2));
            DiskFiles.WriteAtomically(
                _disk, Recovery.SnapshotPath(_directory, checkpoint.Offset), checkpoint.Producers);
            Volatile.Write(ref _snapshotOffset, Math.Max(checkpoint.Offset.Value, _snapshotOffset));
            _checkpoints.Enqueue(checkpoint.Offset.Value);
            if (_checkpoints.Count <= 2)
                return;
            long before = _checkpoints.Dequeue();
            string stale = Recovery.SnapshotPath(_directory, new Offset(before));
            if (_segments.All(segment => segment.BaseOffset.Value != before) && _disk.Exists(stale))
                _disk.Delete(stale);
        }
    }

    /// <summary>Makes the epochs durable, so that the recovery point can follow the flushes.</summary>
    /// <exception cref="IOException">The log is unchanged, but recovery will have to read more.</exception>
    public void FlushEpochs()
    {
        lock (_maintaining)
        {
            if (!_offline)
                _epochs.Flush();
        }
    }

    private void DropSegmentsBelow(Offset start)
    {
        if (IndexOf(_segments, start) == 0)
            return;
        using Lock.Scope changing = _segmentsLock.EnterScope(); // the cleaner swaps without the partition's lock
        Segment[] segments = _segments;
        int kept = IndexOf(segments, start);
        Invariant.That(kept == 0 || segments[kept - 1].NextOffset <= start); // no readable record is dropped
        ChangeSegments(now => now[kept..]);
        Retire(segments[..kept]);
    }

    /// <summary>Moves the dropped segments that may be deleted out of the reach of flushes.</summary>
    private void MarkObsolete(Instant now, bool isDiskFull)
    {
        lock (_flushing)
        {
            Guarded(DeleteEmptied);
            TryFinishRoll(); // Its snapshot has the producers of the batches that are deleted.
            if (isDiskFull)
            {
                Guarded(EmptyInOrder);
                TryFinishRoll();
            }

            Segment[] obsolete;
            lock (_segmentsLock)
            {
                obsolete = [.. _obsolete.Where(CanDelete)];
                _obsolete = [.. _obsolete.Except(obsolete)];
            }

            if (obsolete.Length > 0)
            {
                _retired.AddRange(obsolete.Select(segment => (segment, now + Settings.FileDeleteDelayMs)));

                // A power failure must leave either the old segments or their replacements.
                Guarded(() =>
                {
                    if (Interlocked.Exchange(ref _newNames, 0) != 0)
                        FlushNames();
                    foreach (Segment segment in obsolete)
                    {
                        MarkDeleted(segment);
                        if (segment.BaseOffset < _offloadedTo)
                            _disk.FlushDirectory(_directory); // a crash must leave no gap
                    }
                });
            }
        }
    }

    /// <summary>
    /// Empties the dropped segments in offset order. Each file keeps its .deleted name until the log start offset is
    /// checkpointed, so that recovery can distinguish a dropped segment from a lost one.
    /// </summary>
    private void EmptyInOrder()
    {
        Segment[] obsolete;
        lock (_segmentsLock)
            (obsolete, _obsolete) = (_obsolete, []);
        foreach (Segment segment in obsolete.OrderBy(segment => segment.BaseOffset))
        {
            bool isReplaced = segment.IsMarkedDeleted;
            if (_unfinished?.Segment == segment && !TryFinishRoll())
                DeleteSnapshotsAbove(Offset.None); // An older one would lack this segment's markers.
            MarkDeleted(segment);
            _disk.FlushDirectory(_directory);
            if (isReplaced)
            {
                segment.DeleteFiles();
                continue;
            }

            segment.File.Truncate(0);
            segment.File.Flush();
            _emptied.Add(segment);
        }
    }

    /// <summary>
    /// An earlier segment with the same base offset, which the cleaner has replaced, may still have the .deleted name.
    /// It is deleted first, because Windows replaces no open file.
    /// </summary>
    private void MarkDeleted(Segment segment, bool keepsSnapshot = false)
    {
        if (segment.IsMarkedDeleted)
            return;
        Segment? earlier;
        lock (_segmentsLock)
        {
            earlier = _obsolete.Concat(_retired.Select(it => it.Segment))
                .FirstOrDefault(other => other.IsMarkedDeleted && other.BaseOffset == segment.BaseOffset);
        }

        if (earlier is not null)
        {
            earlier.DeleteFiles();
            lock (_segmentsLock)
            {
                _obsolete = [.. _obsolete.Where(other => other != earlier)];
                _retired.RemoveAll(retired => retired.Segment == earlier);
            }
        }

        segment.MarkDeleted(keepsSnapshot);
    }

    private void DeleteEmptied()
    {
        foreach (Segment segment in _emptied.Where(IsDurablyDropped).ToArray())
        {
            segment.DeleteFiles();
            _emptied.Remove(segment);
        }
    }

    /// <summary>
    /// Whether a dropped segment may be deleted. Segments that the cleaner replaced are already marked.
    /// </summary>
    private bool CanDelete(Segment segment) => segment.IsMarkedDeleted || IsDurablyDropped(segment);

    private bool IsDurablyDropped(Segment segment) =>
        segment.NextOffset <= Offset.Max(DurableStartOffset, _offloadedTo);

    /// <summary>Queues the segments' files for deletion.</summary>
    private void Retire(Segment[] segments)
    {
        lock (_segmentsLock)
            _obsolete = [.. _obsolete, .. segments];
    }

    /// <summary>
    /// The live segments plus the dropped ones that a crash would bring back. Those must be flushed too, or recovery
    /// would truncate the log at a hole in them.
    /// </summary>
    private Segment[] SegmentsOnDisk()
    {
        lock (_segmentsLock)
        {
            return _obsolete.Length == 0
                ? _segments
                : [.. _obsolete.Where(segment => !segment.IsMarkedDeleted).OrderBy(s => s.BaseOffset), .. _segments];
        }
    }

    private List<Segment> TakeObsolete()
    {
        lock (_segmentsLock)
        {
            List<Segment> all = [.. _obsolete, .. _emptied, .. _retired.Select(retired => retired.Segment)];
            _obsolete = [];
            _emptied.Clear();
            _retired.Clear();
            return all;
        }
    }

    /// <summary>Replaces the segment array atomically. Every change to the segments uses this method.</summary>
    private void ChangeSegments(Func<Segment[], Segment[]> change)
    {
        lock (_segmentsLock)
            _segments = change(_segments);
    }

    private void WriteSnapshot(Offset offset, byte[] producers)
    {
        using IDiskFile file = DiskFiles.Replace(_disk, Recovery.SnapshotPath(_directory, offset), producers);
        Volatile.Write(ref _snapshotOffset, offset.Value);
    }
}
