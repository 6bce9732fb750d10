using Millrace.Base;
using Millrace.Core.Model;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Log.Segments;

/// <summary>
/// One segment of a partition's log: a file of batches with its indexes. Only the owning <see cref="PartitionLog"/>
/// writes it, under the partition's lock; readers take no lock.
/// 1. The first <c>Size</c> bytes never change. They are whole batches in offset order, except for corruption, which
/// <see cref="CheckedScanner"/> detects.
/// 2. <c>NextOffset</c> is published before <c>Size</c>, so a reader that reads Size first has an upper bound for the
/// offsets in those bytes.
/// 3. An index file may be stale, missing or wrong. It is checked against the log on use, and rebuilt from the log.
/// </summary>
internal sealed class Segment : IRecordSource
{
    private const string Deleted = ".deleted";
    private static readonly string[] Suffixes = [".log", ".index", ".timeindex", ".txnindex", ".snapshot"];

    private readonly IDisk _disk;
    private readonly string _path;
    private readonly IDiskFile _file;
    private readonly VerifiedRanges _verified = new();
    private SegmentIndexes? _indexes;
    private IDiskFile[] _unflushed = [];
    private ZerosAhead _zeros;
    private long _size;
    private long _nextOffset;
    private long _gapsBelow;
    private long _certainFrom; // the bytes from here on were appended or checked by this process
    private long _maxTimestamp = RecordBatch.NoTimestamp;
    private int _offsetOfMaxTimestamp;
    private bool _isSealed;
    private bool _isUsed;
    private volatile bool _isShortened; // since the last flush began
    private bool _isMarkedDeleted;

    /// <param name="spare">An empty file that is renamed to the segment's; null opens or creates that.</param>
    public Segment(
        IDisk disk, string directory, Offset baseOffset, Instant created, string namePrefix = "",
        IDiskFile? spare = null)
    {
        _disk = disk;
        _path = $"{directory}/{namePrefix}{baseOffset.Value:D20}";
        spare?.MoveTo(_path + ".log");
        _file = spare ?? disk.Open(_path + ".log");
        _nextOffset = baseOffset.Value;
        BaseOffset = baseOffset;
        Created = created;
        Aborted = new AbortedTransactions(disk, _path + ".txnindex");
    }

    public Offset BaseOffset { get; }

    public Instant Created { get; }

    /// <summary>The path of the segment's files, without suffix.</summary>
    public string Path => _path;

    public IDiskFile File => _file;

    public long Size => Volatile.Read(ref _size);

    public Offset NextOffset => new(Volatile.Read(ref _nextOffset));

    /// <summary>The offset below which compaction may have left gaps.</summary>
    public Offset GapsBelow
    {
        get => new(Volatile.Read(ref _gapsBelow));
        set => Volatile.Write(ref _gapsBelow, value.Value);
    }

    /// <summary>Called with the path of an index file that was corrupt and is rebuilt from the log file.</summary>
    public Action<string> OnRepair { get; set; } = _ => { };

    /// <summary>Whether a batch at an offset may have a leader epoch. No checksum covers that field.</summary>
    public Func<long, int, bool> IsEpochRight { get; set; } = (_, _) => true;

    /// <summary>The aborted transactions whose markers are in this segment.</summary>
    public AbortedTransactions Aborted { get; }

    /// <summary>The greatest timestamp of the first batch; -1 while the segment is empty.</summary>
    public long FirstTimestamp { get; private set; } = RecordBatch.NoTimestamp;

    public SegmentIndexes Indexes
    {
        get
        {
            Volatile.Write(ref _isUsed, true);
            return Volatile.Read(ref _indexes) ?? LoadIndexes();
        }
    }

    public long MaxTimestamp
    {
        get
        {
            if (Volatile.Read(ref _maxTimestamp) == RecordBatch.NoTimestamp)
                _ = Indexes;
            return Volatile.Read(ref _maxTimestamp);
        }
    }

    /// <summary>The log file has been renamed to .deleted.</summary>
    public bool IsMarkedDeleted => _isMarkedDeleted;

    /// <summary>
    /// The index files cover all batches so far, including the max timestamp, as in a closed segment.
    /// </summary>
    public bool IsIndexSaved { get; private set; }

    /// <summary>Whether more than batches need a flush: auxiliary files, or the log file's reduced length.</summary>
    public bool HasUnflushedFiles => _isShortened || Volatile.Read(ref _unflushed).Length > 0;

    /// <summary>The file may extend past its batches until <see cref="Trim"/> is called.</summary>
    public bool HasZerosAhead => _zeros.AreWritten;

    /// <summary>Initializes the segment as empty.</summary>
    public void StartEmpty() => StartAt(0, BaseOffset, new SegmentIndexes { IsCertain = true });

    /// <summary>
    /// Initializes the segment from the indexes of the batches before a position. Later batches are added next.
    /// </summary>
    public void StartAt(long position, Offset nextOffset, SegmentIndexes indexes)
    {
        _indexes = indexes;
        _size = position;
        _certainFrom = position;
        _nextOffset = nextOffset.Value;
        IsIndexSaved = false;
        _maxTimestamp = indexes.Times.Last.Timestamp;
        _offsetOfMaxTimestamp = indexes.Times.Last.RelativeOffset;
        FirstTimestamp = RecordBatch.NoTimestamp;
        if (position > 0)
            FirstTimestamp = ReadFirstTimestamp();
    }

    /// <summary>Accepts a sealed segment's file without scanning it. The indexes are loaded on first use.</summary>
    public void Trust(Offset nextOffset)
    {
        _nextOffset = nextOffset.Value;
        _size = _file.Length;
        _certainFrom = _size;
        _isSealed = true;
    }

    /// <summary>After a scan, sets <see cref="IsIndexSaved"/> if the index files match the indexes.</summary>
    public void CompareIndexes((int Offsets, TimeIndex.Entry Latest) files) =>
        IsIndexSaved = files == (Indexes.Offsets.Count, new TimeIndex.Entry(_maxTimestamp, _offsetOfMaxTimestamp));

    /// <summary>Writes batches after those registered so far. <see cref="Append"/> makes each one readable.</summary>
    /// <param name="batches">Whole batches, with their offsets assigned.</param>
    /// <param name="settings">The log's settings.</param>
    /// <param name="pendingBytes">The log's bytes that are not yet on stable storage.</param>
    public void Write(ReadOnlySpan<byte> batches, LogSettings settings, long pendingBytes)
    {
        _isSealed = false; // If a roll failed on a full disk, this segment stays active.
        if (settings.WritesZerosAhead)
            _zeros.Write(_file, _size, batches.Length, pendingBytes, settings.SegmentBytes);
        _file.Write(_size, batches);
    }

    /// <summary>Registers the next batch that <see cref="Write"/> has written.</summary>
    public void Append(scoped in RecordBatch batch, int indexIntervalBytes)
    {
        Invariant.That(batch.BaseOffset >= _nextOffset && batch.LastOffset >= batch.BaseOffset);
        Invariant.That(batch.LastOffset - BaseOffset.Value <= int.MaxValue); // the indexes store 32 bits
        Note(batch, indexIntervalBytes);
    }

    /// <summary>Registers a batch that is in the file directly after the batches registered so far.</summary>
    public void Note(scoped in RecordBatch batch, int indexIntervalBytes)
    {
        int relativeOffset = (int)(batch.LastOffset - BaseOffset.Value);
        IsIndexSaved = false;
        if (_size == 0)
            FirstTimestamp = batch.MaxTimestamp;
        if (batch.Count > 0 && batch.MaxTimestamp > _maxTimestamp)
        {
            _offsetOfMaxTimestamp = relativeOffset;
            Volatile.Write(ref _maxTimestamp, batch.MaxTimestamp);
        }

        var greatest = new TimeIndex.Entry(_maxTimestamp, _offsetOfMaxTimestamp);
        Indexes.Note((int)_size, batch.SizeInBytes, relativeOffset, greatest, indexIntervalBytes);
        Volatile.Write(ref _nextOffset, batch.LastOffset + 1);
        Volatile.Write(ref _size, _size + batch.SizeInBytes);
    }

    /// <summary>Defers checksum verification of the batches registered so far until they are read.</summary>
    public void LeaveUnverified() => _certainFrom = _size;

    /// <summary>Makes the next read of any batch so far verify its checksum again.</summary>
    public void Distrust()
    {
        LeaveUnverified();
        _verified.Clear();
    }

    /// <summary>Extends the segment over a damaged range, which stays in the file.</summary>
    public void Skip(DamagedRange damage)
    {
        _nextOffset = damage.End.Value;
        _size = damage.EndPosition;
        LeaveUnverified();
    }

    /// <summary>
    /// Does the part of <see cref="Seal"/> that must precede the next segment. After a kill, Kafka would take the last
    /// entry of a checkpoint's time index for the max timestamp, and so skip the later records or delete them early.
    /// </summary>
    public void EndTimeIndex()
    {
        Indexes.Times.MaybeAppend(_maxTimestamp, _offsetOfMaxTimestamp);
        Indexes.UpdateTimeIndexFile(_disk, _path);
    }

    /// <summary>No more appends: the last time entry and the index files are written.</summary>
    public void Seal()
    {
        Indexes.Times.MaybeAppend(_maxTimestamp, _offsetOfMaxTimestamp);
        SaveIndexes();
        _isSealed = true;
        IsIndexSaved = true;
    }

    /// <summary>Writes the unsaved index entries; <see cref="Flush"/> makes them durable.</summary>
    public void SaveIndexes()
    {
        FlushLater(Indexes.Save(_disk, _path));
        Aborted.Save();
    }

    /// <summary>Writes the unsaved index entries durably, and leaves no work to the log's next flush.</summary>
    public void FlushIndexes()
    {
        IDiskFile[] files = Indexes.Save(_disk, _path);
        try
        {
            foreach (IDiskFile file in files)
                file.Flush();
        }
        finally
        {
            foreach (IDiskFile file in files)
                file.Dispose();
        }

        Aborted.Save();
    }

    /// <summary>
    /// Includes the transaction index in the next flush. After an unclean shutdown its content may be only in the page
    /// cache, and a checkpoint relies on it.
    /// </summary>
    public void FlushAbortedLater() => FlushLater(Aborted.OpenIfPresent());

    /// <summary>Queues files for the next flush, which also closes them.</summary>
    public void FlushLater(IDiskFile[] files)
    {
        IDiskFile[] before;
        do
        {
            before = Volatile.Read(ref _unflushed);
        }
        while (Interlocked.CompareExchange(ref _unflushed, [.. before, .. files], before) != before);
    }

    public void Flush()
    {
        _isShortened = false;
        _zeros.OnFlush();
        _file.Flush();
        foreach (IDiskFile file in Interlocked.Exchange(ref _unflushed, []))
        {
            using (file)
                file.Flush();
        }
    }

    /// <summary>Takes the place of <see cref="Flush"/> after a flush of the whole disk.</summary>
    public void ConfirmFlush()
    {
        _isShortened = false;
        foreach (IDiskFile file in Interlocked.Exchange(ref _unflushed, []))
            file.Dispose();
    }

    public void Read(long position, Span<byte> destination)
    {
        if (_file.Read(position, destination) < destination.Length)
            throw new IOException($"{_path}.log ends before position {position + destination.Length}.");
    }

    /// <summary>Whether the offset index and the given number of bytes from an offset on are in memory.</summary>
    public bool IsCached(Offset from, int bytes) =>
        Volatile.Read(ref _indexes) is { } indexes
        && _file.IsCached(indexes.Offsets.PositionBefore(Size, RelativeOffset(from) + 1L), bytes, Size);

    public int AcquireDescriptor() => _file.AcquireDescriptor();

    public void ReleaseDescriptor() => _file.ReleaseDescriptor();

    public int RelativeOffset(Offset offset) => (int)Math.Clamp(offset - BaseOffset, 0, int.MaxValue);

    /// <summary>Scans the valid batches from the start of the segment.</summary>
    public CheckedScanner Scan(Span<byte> window) => new(this, 0, BaseOffset.Value, window);

    /// <summary>Scans the valid batches, starting at or before the batch that holds an offset.</summary>
    public CheckedScanner ScanTo(Offset offset, Span<byte> window)
    {
        SegmentIndexes indexes = Indexes;
        if (!indexes.Offsets.TryFind(RelativeOffset(offset), out OffsetIndex.Entry entry))
            return Scan(window);
        if (!indexes.IsCertain && !IsTrue(entry, out _))
        {
            indexes = RebuildIndexes();
            if (!indexes.Offsets.TryFind(RelativeOffset(offset), out entry))
                return Scan(window);
        }

        return new CheckedScanner(this, entry.Position, -1, window);
    }

    /// <summary>
    /// An offset before which no record has the timestamp or a later one.
    /// </summary>
    public Offset OffsetBefore(long timestamp)
    {
        SegmentIndexes indexes = Indexes;
        if (!indexes.Times.TryFind(timestamp, out TimeIndex.Entry entry))
            return BaseOffset;
        if (!indexes.IsCertain && !IsTrue(entry)
            && !RebuildIndexes().Times.TryFind(timestamp, out entry))
            return BaseOffset;
        return BaseOffset + entry.RelativeOffset;
    }

    /// <summary>The end of the verified range that contains a position.</summary>
    public long VerifiedEnd(long position)
    {
        if (position < _certainFrom)
            position = _verified.EndFrom(position);
        return position >= _certainFrom ? long.MaxValue : position;
    }

    public void AddVerified(long from, long to) => _verified.Add(from, Math.Min(to, _certainFrom));

    /// <summary>
    /// Durably truncates the segment before the first batch that ends at or above an offset, or at damage just before
    /// it. Reads only from the last index entry below the offset.
    /// </summary>
    public void TruncateTo(Offset offset, int indexIntervalBytes)
    {
        Span<byte> window = stackalloc byte[BatchScanner.WindowSize];
        CheckedScanner scanner = ScanTo(offset + -1, window);
        (long from, Offset first) = (scanner.Next, BaseOffset);
        (long end, Offset next) = (from, BaseOffset);
        while (scanner.MoveNext() && scanner.Header.LastOffset < offset.Value)
        {
            if (end == from && from > 0)
                first = new Offset(scanner.Header.BaseOffset);
            (end, next) = (scanner.Next, new Offset(scanner.Expected));
        }

        if (end == from && from > 0)
        {
            // The indexed batch is itself damaged, so the one before it must end the segment.
            Indexes.Offsets.TryFind(RelativeOffset(offset + -1), out OffsetIndex.Entry entry);
            TruncateTo(BaseOffset + entry.RelativeOffset, indexIntervalBytes);
            return;
        }

        _ = Aborted.All(BaseOffset, NextOffset);
        Aborted.TruncateTo(next);
        long certainFrom = _certainFrom;
        StartAt(from, first, Indexes.UpTo(from, next - BaseOffset));
        _certainFrom = Math.Min(certainFrom, from);
        (_zeros, _isSealed) = (default, false);
        var batches = new BatchScanner(_file, from, end, window);
        while (batches.MoveNext())
            Note(batches.Header, indexIntervalBytes);
        _file.Truncate(end);
        _file.Flush();
    }

    /// <summary>
    /// Rewrites the verified bytes, so that the next flush writes them even if a failed flush dropped their pages.
    /// </summary>
    public void WriteAgain()
    {
        byte[] chunk = new byte[Math.Min(64 * 1024, _size - _certainFrom)];
        for (long at = _certainFrom; at < _size; at += chunk.Length)
        {
            Span<byte> bytes = chunk.AsSpan(0, (int)Math.Min(chunk.Length, _size - at));
            Read(at, bytes);
            _file.Write(at, bytes);
        }
    }

    /// <summary>Truncates everything after the last batch: zeros, and the remains of a failed write.</summary>
    public void Trim()
    {
        if (_file.Length > _size)
        {
            _file.Truncate(_size);
            _isShortened = true;
        }

        _zeros = default;
    }

    /// <summary>Releases the memory of a sealed segment that has not been used since the last call.</summary>
    public void ReleaseIdle()
    {
        if (!_isSealed || HasUnflushedFiles || Volatile.Read(ref _indexes) is null)
            return;
        if (Volatile.Read(ref _isUsed))
        {
            Volatile.Write(ref _isUsed, false);
            return;
        }

        Distrust(); // data that is read from disk again is verified again
        Volatile.Write(ref _indexes, null);
        Aborted.Release();
    }

    /// <summary>
    /// Renames the log file with Kafka's .deleted suffix and deletes the auxiliary files. A reader that holds the
    /// segment can continue.
    /// </summary>
    /// <param name="keepsSnapshot">Keep the producer snapshot, for another segment with the same base offset.</param>
    public void MarkDeleted(bool keepsSnapshot = false)
    {
        if (_isMarkedDeleted)
            return;
        _file.MoveTo($"{_path}.log{Deleted}");
        _isMarkedDeleted = true;
        foreach (string suffix in keepsSnapshot ? Suffixes[1..^1] : Suffixes[1..])
            DeleteIfThere(_path + suffix);
    }

    /// <summary>
    /// Deletes the files and closes them to free their disk space. A reader that holds the segment gets an
    /// <see cref="IOException"/>.
    /// </summary>
    /// <param name="keepsSnapshot">Keep the producer snapshot at the base offset.</param>
    public void DeleteFiles(bool keepsSnapshot = false)
    {
        if (_isMarkedDeleted)
        {
            DeleteIfThere($"{_path}.log{Deleted}");
        }
        else
        {
            foreach (string suffix in keepsSnapshot ? Suffixes[..^1] : Suffixes)
                DeleteIfThere(_path + suffix);
        }

        Close();
    }

    public void Close()
    {
        foreach (IDiskFile file in Interlocked.Exchange(ref _unflushed, []))
            file.Dispose();
        _file.Dispose();
    }

    private void DeleteIfThere(string path)
    {
        if (_disk.Exists(path))
            _disk.Delete(path);
    }

    /// <summary>Whether an offset index entry matches the log.</summary>
    /// <param name="entry">The entry.</param>
    /// <param name="baseOffset">The base offset of the batch that the entry points to.</param>
    public bool IsTrue(OffsetIndex.Entry entry, out Offset baseOffset)
    {
        var scanner = new BatchScanner(_file, entry.Position, _file.Length, stackalloc byte[RecordBatch.HeaderSize]);
        bool isTrue = scanner.MoveNext() && scanner.Header.LastOffset == BaseOffset.Value + entry.RelativeOffset;
        baseOffset = isTrue ? new Offset(scanner.Header.BaseOffset) : Offset.None;
        return isTrue;
    }

    private bool IsTrue(TimeIndex.Entry entry)
    {
        CheckedScanner scanner = ScanTo(BaseOffset + entry.RelativeOffset, stackalloc byte[BatchScanner.WindowSize]);
        while (scanner.MoveNext())
        {
            long last = scanner.Header.LastOffset - BaseOffset.Value;
            if (last >= entry.RelativeOffset)
                return last == entry.RelativeOffset && scanner.Header.MaxTimestamp == entry.Timestamp;
        }

        return false;
    }

    /// <summary>Rebuilds the index files from the log, durably.</summary>
    public void RestoreIndexes()
    {
        RebuildIndexes();
        SaveIndexes();
        Flush();
    }

    private SegmentIndexes LoadIndexes()
    {
        if (!SegmentIndexes.TryLoad(_disk, _path, _size, out SegmentIndexes indexes))
        {
            string[] unsound = [.. SegmentIndexes.Unsound(_disk, _path, _size)];
            indexes = RebuildIndexes(out bool isWhole);
            foreach (string suffix in isWhole ? unsound : [])
                OnRepair(_path + suffix);
            return indexes;
        }

        if (indexes.Times.Count == 0 && _size > 0)
            return RebuildIndexes();
        indexes = Interlocked.CompareExchange(ref _indexes, indexes, null) ?? indexes;
        TimeIndex.Entry latest = indexes.Times.Last;
        if (!indexes.IsCertain && latest.Timestamp >= 0 && !IsTrue(latest))
            return RebuildIndexes();
        Volatile.Write(ref _maxTimestamp, latest.Timestamp);
        return indexes;
    }

    private SegmentIndexes RebuildIndexes() => RebuildIndexes(out _);

    /// <param name="isWhole">True if the log file is intact, so that an index that did not match it was
    /// corrupt.</param>
    private SegmentIndexes RebuildIndexes(out bool isWhole)
    {
        isWhole = true;
        long known = Volatile.Read(ref _maxTimestamp);
        var indexes = new SegmentIndexes { IsCertain = true };
        var greatest = new TimeIndex.Entry(RecordBatch.NoTimestamp, 0);
        Span<byte> window = stackalloc byte[BatchScanner.WindowSize];
        CheckedScanner scanner = Scan(window);
        while (true)
        {
            while (scanner.MoveNext())
            {
                int relativeOffset = (int)(scanner.Header.LastOffset - BaseOffset.Value);
                if (scanner.Header.Count > 0 && scanner.Header.MaxTimestamp > greatest.Timestamp)
                    greatest = new TimeIndex.Entry(scanner.Header.MaxTimestamp, relativeOffset);
                indexes.Note((int)scanner.Position, scanner.Header.SizeInBytes, relativeOffset, greatest,
                    LogSettings.Default.IndexIntervalBytes);
            }

            scanner.Remember();
            if (!scanner.IsDamaged)
                break;
            isWhole = false;
            DamagedRange damage = Resync.DamageAt(this, scanner.Next, scanner.Expected);
            scanner = new CheckedScanner(this, damage.EndPosition, damage.End.Value, window);
        }

        isWhole &= NextOffset.Value <= Math.Max(scanner.Expected, GapsBelow.Value);
        indexes.Times.MaybeAppend(greatest.Timestamp, greatest.RelativeOffset);
        Interlocked.CompareExchange(ref _maxTimestamp, indexes.Times.Last.Timestamp, known); // unless it has grown
        Volatile.Write(ref _indexes, indexes);
        return indexes;
    }

    private long ReadFirstTimestamp()
    {
        var scanner = new BatchScanner(_file, 0, _size, stackalloc byte[RecordBatch.HeaderSize]);
        return scanner.MoveNext() ? scanner.Header.MaxTimestamp : RecordBatch.NoTimestamp;
    }
}
