using System.Globalization;
using Millrace.Core.Log.Segments;
using Millrace.Core.Model;
using Millrace.Protocol.Records;

namespace Millrace.Core.Log;

/// <summary>
/// Opens and recovers the segments in a log directory. Segments below the recovery point are trusted, and after a clean
/// shutdown all but the last are. The rest is re-read to check lengths, ascending offsets and, above the recovery
/// point, checksums.
/// 1. Unreadable data above the recovery point was never known to be durable: the log is truncated there, and no later
/// batch survives.
/// 2. Unreadable data below the recovery point stays in place and is marked as damaged.
/// 3. A log that ends below its recovery point, or is lost entirely, resumes at the recovery point, so that no offset
/// is assigned twice.
/// 4. Everything truncated, damaged or missing is reported, before any truncation.
/// 5. Data above the recovery point is rewritten before it counts as durable, because a failed flush in an earlier
/// process leaves pages that only appear to be on disk.
/// 6. <see cref="ZerosAhead"/> are not part of the log and are removed silently.
/// </summary>
internal sealed class Recovery(
    IDisk disk, string directory, LogSettings settings, Instant now, LogOpening opening, Action<DamagedRange> report)
{
    private readonly List<Segment> _segments = [];

    /// <summary>The files that remain after the leftovers are deleted. Listing is most of a small log's cost.</summary>
    private IReadOnlyList<string> _names = [];

    /// <summary>
    /// The end offset of the log as found on disk. Offsets from there to the recovery point are lost.
    /// </summary>
    public Offset FoundEnd { get; private set; }

    /// <summary>The log is being created: its directory is empty and it has no checkpoints.</summary>
    public bool IsNew { get; init; }

    /// <summary>The records before the first segment are in remote storage.</summary>
    public bool StartsRemotely { get; private set; }

    /// <summary>Recovery created files in the directory.</summary>
    public bool HasNewFiles { get; private set; }

    /// <summary>The segment that the last roll has ended, if its indexes have yet to be written.</summary>
    public Segment? Unsealed { get; private set; }

    /// <summary>The derived files that were unexpectedly corrupt or missing and are rebuilt from the log.</summary>
    public List<string> Repaired { get; } = [];

    /// <summary>The segments in order, at least one; the last is ready for appends.</summary>
    public Segment[] OpenSegments(LeaderEpochs epochs)
    {
        if (IsNew)
        {
            StartSegment(Offset.Zero);
            return [.. _segments];
        }

        long[] bases = DropBelowStart(FindSegments());
        bool lacksStart = bases.Length > 0 && bases[0] > opening.LogStartOffset.Value;
        StartsRemotely = lacksStart && disk.Exists($"{directory}/{PartitionLog.TieringMarker}");
        if (opening.IsStartKnown && lacksStart && !StartsRemotely)
        {
            if (!_names.Any(MarksDroppedStart))
                ReportLostStart(bases[0]);
        }
        else
        {
            foreach (string name in _names.Where(MarksDroppedStart))
                disk.Delete($"{directory}/{name}");
        }

        Offset trusted = TrustedOffset();
        var names = _names.ToHashSet();
        for (int i = 0; i < bases.Length; i++)
        {
            Segment segment = NewSegment(bases[i]);
            _segments.Add(segment);
            bool isLast = i == bases.Length - 1;

            // A flush that reached the next segment also reached the indexes of this one.
            if (!isLast && (opening.CleanlyClosed || bases[i + 1] < opening.RecoveryPoint.Value))
            {
                segment.Trust(new Offset(bases[i + 1]));
                RestoreMissing(segment, names);
                continue;
            }

            (int, TimeIndex.Entry)? files = LoadPrefix(segment, trusted);
            bool isWhole = Scan(segment, epochs);
            if (opening.CleanlyClosed && files is { } saved)
                segment.CompareIndexes(saved);
            else if (opening.CleanlyClosed && segment.Size > 0 && isWhole
                && (!isLast || segment.NextOffset >= opening.RecoveryPoint))
                Repaired.AddRange(Unsound(segment));
            if (!opening.CleanlyClosed)
                segment.WriteAgain();
            if (!isLast && !Continues(segment, bases[i + 1], isWhole))
            {
                DeleteSegmentsAfter(segment, bases[(i + 1)..]);
                break;
            }

            if (i == bases.Length - 2)
                Unsealed = segment; // A full disk may have interrupted its roll, and must not keep the log closed.
            else if (!isLast)
                segment.Seal();
        }

        if (_segments.Count == 0)
            StartSegment(Offset.Max(opening.LogStartOffset, Offset.Zero));
        FoundEnd = _segments[^1].NextOffset;
        if (_segments[^1].NextOffset < opening.RecoveryPoint)
            AddMissing(_segments[^1], opening.RecoveryPoint);
        var resumeAt = Offset.Max(opening.RecoveryPoint, opening.LogStartOffset);
        if (_segments[^1].NextOffset < resumeAt)
            ResumeAt(resumeAt);
        return [.. _segments];
    }

    /// <summary>
    /// Loads the producer state at the log end from the newest valid snapshot and the batches after it. Aborted
    /// transactions among those batches are added to their segments.
    /// </summary>
    /// <param name="onReplayed">Is called when the producer state is that at a segment's end.</param>
    /// <returns>The snapshot's offset, or the log's first offset if no snapshot is usable.</returns>
    public static Offset LoadProducers(
        IDisk disk, string directory, Segment[] segments, ProducerStates producers,
        Action<Offset, string>? onDamage = null, Action<Segment>? onReplayed = null)
    {
        long end = segments[^1].NextOffset.Value;
        long loaded = segments[0].BaseOffset.Value;
        var snapshots = new Stack<long>(NumbersOf(disk, directory, ".snapshot").Order());
        while (snapshots.TryPop(out long offset))
        {
            string path = SnapshotPath(directory, new Offset(offset));
            if (offset <= end && ProducerSnapshot.TryDecode(DiskFiles.ReadAll(disk, path), producers))
            {
                loaded = offset;
                break;
            }

            if (offset <= end)
                onDamage?.Invoke(new Offset(offset), path);
            disk.Delete(path);
        }

        bool isNewest = true; // the newest of the older snapshots is kept if valid: see TrustedOffset
        foreach (long older in snapshots)
        {
            string path = SnapshotPath(directory, new Offset(older));
            if (segments.All(segment => segment.BaseOffset.Value != older)
                && !(isNewest && older > segments[^1].BaseOffset.Value
                    && ProducerSnapshot.TryDecode(DiskFiles.ReadAll(disk, path), new ProducerStates())))
                disk.Delete(path);
            isNewest = false;
        }

        foreach (Segment segment in segments.Where(segment => segment.NextOffset.Value > loaded))
        {
            LoadAborted(disk, directory, segments, segment);
            Replay(segment, producers, new Offset(loaded), segment.Aborted.Add);
            onReplayed?.Invoke(segment);
        }

        LoadAborted(disk, directory, segments, segments[^1]);
        return new Offset(loaded);
    }

    /// <summary>
    /// Loads a segment's transaction index, or rebuilds and saves it. The file may name markers that a power failure
    /// has taken from the log, and would look valid again once other records have those offsets.
    /// </summary>
    private static void LoadAborted(IDisk disk, string directory, Segment[] segments, Segment segment)
    {
        if (segment.Aborted.All(segment.BaseOffset, segment.NextOffset) is not null)
            return;
        segment.Aborted.Replace(RebuildAborted(disk, directory, segments, segment));
        try
        {
            segment.Aborted.Save();
        }
        catch (DiskFullException)
        {
            segment.Aborted.Invalidate();
        }
    }

    /// <summary>
    /// Rebuilds from the log the aborted transactions of a segment whose transaction index is corrupt.
    /// </summary>
    public static List<AbortedTransaction> RebuildAborted(
        IDisk disk, string directory, Segment[] segments, Segment damaged)
    {
        var producers = new ProducerStates();
        long loaded = segments[0].BaseOffset.Value;
        foreach (long offset in NumbersOf(disk, directory, ".snapshot").OrderDescending())
        {
            if (offset <= damaged.BaseOffset.Value && ProducerSnapshot.TryDecode(
                DiskFiles.ReadAll(disk, SnapshotPath(directory, new Offset(offset))), producers))
            {
                loaded = offset;
                break;
            }
        }

        List<AbortedTransaction> aborted = [];
        foreach (Segment segment in segments)
        {
            if (segment.NextOffset.Value > loaded && segment.BaseOffset <= damaged.BaseOffset)
                Replay(segment, producers, new Offset(loaded), segment == damaged ? aborted.Add : _ => { });
        }

        return aborted;
    }

    public static string SnapshotPath(string directory, Offset offset) => $"{directory}/{offset.Value:D20}.snapshot";

    /// <summary>Replays the batches from an offset on into a producer state.</summary>
    public static void ReplayProducers(Segment[] segments, ProducerStates producers, Offset from)
    {
        foreach (Segment segment in segments.Where(segment => segment.NextOffset > from))
            Replay(segment, producers, from, _ => { });
    }

    private static void Replay(
        Segment segment, ProducerStates producers, Offset from, Action<AbortedTransaction> onAborted)
    {
        Span<byte> window = stackalloc byte[BatchScanner.WindowSize];
        CheckedScanner scanner = segment.ScanTo(from, window);
        while (true)
        {
            while (scanner.MoveNext())
            {
                RecordBatch header = scanner.Header;
                if (header.BaseOffset < from.Value || !header.HasProducerId)
                    continue;
                EndedTransaction? ended = header.IsControl
                    ? ReplayControl(segment, scanner.Position, header.SizeInBytes, producers)
                    : producers.Append(header, new Instant(header.MaxTimestamp));
                if (ended is { IsAborted: true } aborted)
                {
                    onAborted(new AbortedTransaction(
                        aborted.ProducerId, aborted.FirstOffset, aborted.LastOffset,
                        producers.LastStableAfter(aborted)));
                }
            }

            if (!scanner.IsDamaged)
                break;
            DamagedRange damage = Resync.DamageAt(segment, scanner.Next, scanner.Expected);
            scanner = new CheckedScanner(segment, damage.EndPosition, damage.End.Value, window);
        }
    }

    private static EndedTransaction? ReplayControl(
        Segment segment, long position, int size, ProducerStates producers)
    {
        using var buffer = new PooledBuffer(size);
        Span<byte> bytes = buffer.GetSpan(size)[..size];
        segment.Read(position, bytes);
        return RecordBatch.TryRead(bytes, out RecordBatch batch) == RecordBatchError.None
            ? producers.Append(batch, new Instant(batch.MaxTimestamp))
            : null;
    }

    /// <summary>Rebuilds the leader epochs from all batches, after their checkpoint file was lost.</summary>
    public static void RebuildEpochs(Segment[] segments, LeaderEpochs epochs)
    {
        Span<byte> window = stackalloc byte[BatchScanner.WindowSize];
        foreach (Segment segment in segments)
        {
            var scanner = new BatchScanner(segment.File, 0, segment.Size, window);
            while (scanner.MoveNext())
            {
                RecordBatch batch = scanner.Header;
                epochs.Assign(new LeaderEpoch(batch.PartitionLeaderEpoch), new Offset(batch.BaseOffset));
            }
        }
    }

    /// <summary>
    /// The offset up to which index files are known to be durable: a checkpoint writes its snapshot after them.
    /// </summary>
    private Offset TrustedOffset()
    {
        if (opening.CleanlyClosed)
            return new Offset(long.MaxValue);
        long newest = NumbersOf(_names, ".snapshot")
            .Where(offset => offset < opening.RecoveryPoint.Value)
            .DefaultIfEmpty(0)
            .Aggregate(Math.Max); // Enumerable.Max() would be JIT-compiled at every startup
        return new Offset(newest);
    }

    /// <summary>
    /// Rebuilds the missing indexes of a segment that is not scanned. Corrupt indexes are detected on first use.
    /// </summary>
    private void RestoreMissing(Segment segment, HashSet<string> names)
    {
        string[] missing = [.. new[] { ".index", ".timeindex" }
            .Where(suffix => !names.Contains($"{segment.BaseOffset.Value:D20}{suffix}"))];
        if (missing.Length == 0 || segment.File.Length == 0)
            return;
        Repaired.AddRange(missing.Select(suffix => segment.Path + suffix));
        try
        {
            segment.RestoreIndexes();
            HasNewFiles = true;
        }
        catch (DiskFullException)
        {
            // The indexes are rebuilt in memory on first use.
        }
    }

    /// <summary>
    /// The paths of a segment's corrupt index files. If both can be decoded, the offset index is the corrupt one: it
    /// pointed to a position where no batch starts.
    /// </summary>
    private string[] Unsound(Segment segment)
    {
        string[] unsound = [.. SegmentIndexes.Unsound(disk, segment.Path, segment.Size)];
        return [.. (unsound.Length > 0 ? unsound : [".index"]).Select(suffix => segment.Path + suffix)];
    }

    /// <summary>Accepts, without scanning, the prefix of a segment that its index files cover.</summary>
    /// <returns>The files' offset entry count and last time entry; null if the files cannot be trusted.</returns>
    private (int Offsets, TimeIndex.Entry Latest)? LoadPrefix(Segment segment, Offset trusted)
    {
        segment.StartEmpty();
        if (trusted <= segment.BaseOffset
            || !SegmentIndexes.TryLoad(disk, segment.Path, segment.File.Length, out SegmentIndexes indexes))
            return null;
        (int, TimeIndex.Entry) files = (indexes.Offsets.Count, indexes.Times.Last);
        if (trusted - segment.BaseOffset <= int.MaxValue)
        {
            indexes.Offsets.TruncateTo(trusted - segment.BaseOffset);
            indexes.Times.TruncateTo(trusted - segment.BaseOffset);
        }

        if (!indexes.Offsets.TryFind(int.MaxValue, out OffsetIndex.Entry last))
            return files;
        if (!segment.IsTrue(last, out Offset baseOffset))
            return null;
        indexes.Times.TruncateTo(last.RelativeOffset + 1L);
        indexes = new SegmentIndexes(indexes.Offsets, indexes.Times);
        segment.StartAt(last.Position, baseOffset, indexes);
        return files;
    }

    /// <summary>
    /// Adds the valid batches from the segment's current size on. Returns true if no damage was found.
    /// </summary>
    private bool Scan(Segment segment, LeaderEpochs epochs)
    {
        long length = segment.File.Length;
        Offset expected = segment.Size == 0 ? segment.BaseOffset : Offset.None;
        bool isWhole = true;
        while (true)
        {
            Walk(segment, length, expected, epochs);
            if (segment.Size == length)
                return isWhole;
            Offset end = segment.NextOffset;
            if (end >= opening.RecoveryPoint && segment.Size >= ZerosAhead.From(segment.File, length))
            {
                segment.Trim();
                return isWhole;
            }

            isWhole = false;
            if (end >= opening.RecoveryPoint)
            {
                Cut(segment, length);
                return false;
            }

            DamagedRange damage = Resync.DamageAt(
                segment, segment.Size, length, end, segment.BaseOffset + int.MaxValue, opening.RecoveryPoint);
            segment.Skip(damage);
            report(damage);
            expected = damage.End;
        }
    }

    private void Walk(Segment segment, long length, Offset expected, LeaderEpochs epochs)
    {
        var scanner = new BatchScanner(
            segment.File, segment.Size, length, stackalloc byte[BatchScanner.WindowSize]);
        while (scanner.MoveNext())
        {
            RecordBatch batch = scanner.Header;
            long next = Math.Max(expected.Value, segment.NextOffset.Value);
            if (batch.LastOffsetDelta < 0 || batch.LastOffset - segment.BaseOffset.Value > int.MaxValue
                || batch.BaseOffset < next
                || (expected != Offset.None && batch.BaseOffset > Math.Max(next, segment.GapsBelow.Value))
                || (batch.LastOffset >= opening.RecoveryPoint.Value
                    && !BatchChecksum.IsValid(segment.File, scanner.Position, batch)))
                return;
            if (!opening.TrustsEpochFile || epochs.WasLost || batch.LastOffset >= opening.RecoveryPoint.Value)
                epochs.Assign(new LeaderEpoch(batch.PartitionLeaderEpoch), new Offset(batch.BaseOffset));
            segment.Note(batch, settings.IndexIntervalBytes);
            if (batch.LastOffset < opening.RecoveryPoint.Value)
                segment.LeaveUnverified();
            expected = segment.NextOffset;
        }
    }

    /// <summary>Truncates a torn log tail, as left by a crash in the middle of a write.</summary>
    private void Cut(Segment segment, long length)
    {
        Offset end = Offset.Max(
            Resync.LastOffset(segment.File, segment.Size, length, segment.NextOffset), EndByHeader(segment, length));
        report(new DamagedRange(
            DamageKind.Cut, segment.NextOffset, end, segment.Path + ".log", segment.Size, length));
        segment.File.Truncate(segment.Size);
        segment.File.Flush();
    }

    /// <summary>
    /// The end offset that the torn batch's header claims, if it is the header of the expected next batch.
    /// </summary>
    private static Offset EndByHeader(Segment segment, long length)
    {
        const int maxRecords = 1 << 20;
        Span<byte> bytes = stackalloc byte[RecordBatch.HeaderSize];
        if (length - segment.Size < bytes.Length || segment.File.Read(segment.Size, bytes) < bytes.Length)
            return segment.NextOffset;
        RecordBatch header = RecordBatch.FromHeader(bytes);
        return header.Magic == 2 && header.BaseOffset == segment.NextOffset.Value
            && header.LastOffsetDelta is >= 0 and < maxRecords
            ? new Offset(header.LastOffset + 1)
            : segment.NextOffset;
    }

    /// <summary>Whether the next segment begins where this one ends, or the gap between them is known damage.</summary>
    private bool Continues(Segment segment, long nextBase, bool isWhole)
    {
        Offset end = segment.NextOffset;
        if (isWhole && end.Value <= nextBase && nextBase <= Math.Max(end.Value, segment.GapsBelow.Value))
            return true;
        if (end >= opening.RecoveryPoint || end.Value > nextBase)
            return false;
        if (end.Value < nextBase)
            AddMissing(segment, new Offset(nextBase));
        return true;
    }

    private void DeleteSegmentsAfter(Segment segment, long[] lost)
    {
        foreach (long baseOffset in lost)
        {
            Segment later = NewSegment(baseOffset);
            long length = later.File.Length;
            Offset end = Resync.LastOffset(later.File, 0, length, later.BaseOffset);
            Offset from = Offset.Max(segment.NextOffset, later.BaseOffset);
            report(new DamagedRange(DamageKind.Cut, from, end, later.Path + ".log", 0, length));
            later.DeleteFiles();
        }
    }

    private void ResumeAt(Offset offset)
    {
        if (_segments[^1].Size > 0)
            _segments[^1].Seal();
        StartSegment(offset);
    }

    private void AddMissing(Segment segment, Offset end)
    {
        report(new DamagedRange(
            DamageKind.Missing, segment.NextOffset, end, segment.Path + ".log", segment.Size, segment.Size));
    }

    private void StartSegment(Offset baseOffset)
    {
        Segment segment = NewSegment(baseOffset.Value);
        segment.StartEmpty();
        _segments.Add(segment);
        HasNewFiles = true;
    }

    private Segment NewSegment(long baseOffset) => new(disk, directory, new Offset(baseOffset), now)
    {
        GapsBelow = opening.GapsBelow ?? Offset.Zero,
    };

    /// <summary>
    /// Whether a .log.deleted file shows that a segment was dropped before the log start offset could be checkpointed.
    /// On a full disk such a file is emptied, though a crash may come before that.
    /// </summary>
    private bool MarksDroppedStart(string name)
    {
        if (!name.EndsWith(".log.deleted", StringComparison.Ordinal))
            return false;
        using IDiskFile file = disk.Open($"{directory}/{name}");
        return file.Length == 0
            || (long.TryParse(name.AsSpan(0, name.IndexOf('.')), out long baseOffset)
                && Resync.LastOffset(file, 0, file.Length, new Offset(baseOffset)) > opening.LogStartOffset);
    }

    private void ReportLostStart(long firstBase)
    {
        string file = $"{directory}/{opening.LogStartOffset.Value:D20}.log";
        report(new DamagedRange(
            DamageKind.Missing, opening.LogStartOffset, new Offset(firstBase), file, Position: 0, EndPosition: 0));
    }

    /// <summary>
    /// Deletes the segments entirely below the log start offset. A crash can undo the deletion of any of them.
    /// </summary>
    private long[] DropBelowStart(long[] bases)
    {
        int first = Math.Max(Array.FindLastIndex(bases, at => at <= opening.LogStartOffset.Value), 0);
        foreach (long below in bases[..first])
            NewSegment(below).DeleteFiles(keepsSnapshot: true); // it may be the newest that survives
        if (first > 0)
            _names = disk.List(directory);
        return bases[first..];
    }

    private long[] FindSegments()
    {
        SwapFiles.Finish(disk, directory);
        List<string> kept = [];
        foreach (string name in disk.List(directory))
        {
            if (name.EndsWith(".tmp", StringComparison.Ordinal)
                || (name.EndsWith(".deleted", StringComparison.Ordinal) && !MarksDroppedStart(name)))
                disk.Delete($"{directory}/{name}");
            else
                kept.Add(name);
        }

        _names = kept;
        long[] bases = [.. NumbersOf(kept, ".log").Order()];
        foreach (string suffix in (string[])[".index", ".timeindex", ".txnindex"])
        {
            foreach (long orphan in NumbersOf(kept, suffix).Except(bases))
                disk.Delete($"{directory}/{orphan:D20}{suffix}");
        }

        return bases;
    }

    public static IEnumerable<long> NumbersOf(IDisk disk, string directory, string suffix) =>
        NumbersOf(disk.List(directory), suffix);

    private static IEnumerable<long> NumbersOf(IEnumerable<string> names, string suffix) =>
        names
            .Where(name => name.EndsWith(suffix, StringComparison.Ordinal))
            .Select(name => long.TryParse(
                name.AsSpan(0, name.Length - suffix.Length), NumberStyles.None, CultureInfo.InvariantCulture,
                out long number) ? number : -1)
            .Where(number => number >= 0);
}
