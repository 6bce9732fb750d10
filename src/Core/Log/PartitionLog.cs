using Millrace.Base;
using Millrace.Core.Log.Segments;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Log;

/// <summary>
/// The state known before a log is opened: whether it was closed cleanly, and its checkpointed offsets.
/// </summary>
internal readonly record struct LogOpening(bool CleanlyClosed, Offset RecoveryPoint, Offset LogStartOffset)
{
    /// <summary>
    /// The log start offset comes from a checkpoint, so a first segment above it means that segments were lost.
    /// </summary>
    public bool IsStartKnown { get; init; }

    /// <summary>
    /// The offset below which compaction may have left gaps. Null if unknown, in which case a compacted log may have
    /// gaps anywhere.
    /// </summary>
    public Offset? GapsBelow { get; init; }

    /// <summary>See <see cref="PartitionLog.RemovedBelow"/>. Null if unknown, in which case any gap counts.</summary>
    public Offset? RemovedBelow { get; init; }

    /// <summary>Limits what appends may take of the volume; null for no limit.</summary>
    public DiskSpace? Space { get; init; }

    /// <summary>The epoch file is believed below the recovery point, rather than the batches' headers.</summary>
    public bool TrustsEpochFile { get; init; }

    /// <summary>The checkpointed high watermark.</summary>
    public Offset HighWatermark { get; init; }

    /// <summary>The offset that the log must reach again, after committed records were removed from it.</summary>
    public Offset RefillTo { get; init; }

    /// <summary>Receives each damaged range that a read finds, once. Called on any thread.</summary>
    public Action<DamagedRange>? OnDamage { get; init; }

    /// <summary>Receives operator messages about damaged, missing or rebuilt data. Called on any thread.</summary>
    public Action<Notice>? Report { get; init; }
}

/// <summary>The end of a log before a flush of its whole disk, which therefore covers everything below it.</summary>
internal readonly record struct FlushMark(long EndOffset, long AppendedBytes, int Truncations);

/// <summary>
/// The log of one partition: its segments, producer state and leader epochs in one directory, in Kafka's file formats.
/// The partition owns it and holds its lock around every call that modifies it. <see cref="Flush"/>,
/// <see cref="WriteCheckpoint"/>, <see cref="DeleteObsolete"/> and all reads may run concurrently, without the lock.
/// 1. LogStartOffset and FlushedOffset never exceed LogEndOffset. Only <see cref="TruncateTo"/> lowers any of them.
/// 2. Batches below LogEndOffset are complete: the end is published after the bytes are in the file.
/// 3. Everything below FlushedOffset survives a power failure.
/// 4. After a failed write or flush the log stays offline, because only recovery can determine what the disk holds.
/// 5. A full disk is not a failure: the append is rejected and changes nothing.
/// 6. Corrupt data is never returned, and each corruption is reported once.
/// </summary>
internal sealed partial class PartitionLog
{
    private readonly IDisk _disk;
    private readonly string _directory;
    private readonly Action<Notice> _report;
    private readonly ProducerStates _producers = new();
    private readonly LeaderEpochs _epochs;
    private readonly Lock _maintaining = new(); // checkpoints and deletions, for which no flush waits; taken first
    private readonly Lock _flushing = new();
    private readonly Lock _segmentsLock = new();
    private readonly HashSet<(string File, long Position)> _reported = [];
    private volatile Segment[] _segments;
    private volatile bool _offline;
    private volatile IOException? _failure;
    private LogSettings _settings;
    private int _newNames = 1; // files were created since the directory was flushed
    private bool _isDirectoryDurable;
    private long _endAtOpening; // moves with a truncation
    private long _logStartOffset;
    private long _logEndOffset;
    private long _flushedOffset;
    private long _appendedBytes;
    private long _appendedDataRecords;
    private long _flushedBytes; // _appendedBytes when the last flush began
    private long _durableBytes; // _appendedBytes when the last successful flush began
    private long _firstUnstableOffset;
    private long _gapsBelow;

    private PartitionLog(IDisk disk, TopicPartition partition, LogSettings settings, Instant now, LogOpening opening)
    {
        _disk = disk;
        _directory = partition.ToString();
        _report = opening.Report ?? (_ => { });
        _settings = settings;
        opening = opening with
        {
            GapsBelow = opening.GapsBelow ?? (settings.Compact ? new Offset(long.MaxValue) : Offset.Zero),
        };
        Partition = partition;
        _producers.CopiedBelow = settings.Link?.CopiedBelow(partition.Partition) ?? 0;
        var isNew = !disk.Exists(_directory) && opening.RecoveryPoint <= Offset.Zero
            && opening.LogStartOffset <= Offset.Zero;
        disk.CreateDirectory(_directory);
        TopicId = PartitionMetadata.Read(disk, _directory);
        _hasEncrypted = !isNew && disk.Exists($"{_directory}/{EncryptionMarker}");
        _epochs = new LeaderEpochs(disk, _directory);
        var recovery = new Recovery(disk, _directory, settings, now, opening, OnLoss) { IsNew = isNew };
        _segments = recovery.OpenSegments(_epochs);
        LimitGaps(Offset.Min(opening.GapsBelow.Value, recovery.FoundEnd));
        _removedBelow = Offset.Min(opening.RemovedBelow ?? GapsBelow, GapsBelow).Value;
        Space = opening.Space;
        _logEndOffset = _endAtOpening = _segments[^1].NextOffset.Value;
        if (opening.CleanlyClosed && !recovery.HasNewFiles)
            (_newNames, _isDirectoryDurable) = (0, true); // the clean shutdown flushed the directory
        if (_epochs.WasLost && _logEndOffset > _segments[0].BaseOffset.Value)
            RestoreEpochs(recovery.Repaired, opening);
        _epochs.TruncateTo(new Offset(_logEndOffset + 1));
        bool hasHistory = settings.IsTiered || (recovery.StartsRemotely && !settings.DeletesOnDisable);
        _logStartOffset = Math.Clamp(
            opening.LogStartOffset.Value, hasHistory ? 0 : _segments[0].BaseOffset.Value, _logEndOffset);
        DurableStartOffset = opening.LogStartOffset;
        _unfinished = recovery.Unsealed is { } unsealed ? new UnfinishedRoll(unsealed, Producers: null) : null;
        _snapshotOffset = isNew ? 0 : Recovery.LoadProducers(
            disk, _directory, _segments, _producers,
            onDamage: (offset, path) =>
            {
                if (opening.CleanlyClosed || offset < opening.RecoveryPoint)
                    recovery.Repaired.Add(path);
            },
            onReplayed: segment =>
            {
                if (segment == recovery.Unsealed)
                    _unfinished = new UnfinishedRoll(segment, ProducerSnapshot.Encode(_producers));
            }).Value;
        _producersLoadedAt = _snapshotOffset;
        _firstUnstableOffset = _producers.FirstUnstable(LogEndOffset);
        _jitterMs = Jitter(_segments[^1]);
        if (_snapshotOffset < _logEndOffset && LocalStartOffset == LogEndOffset)
            // No batch is left from which to rebuild the producer state.
            Guarded(() => WriteSnapshot(LogEndOffset, ProducerSnapshot.Encode(_producers)));
        _flushedOffset = opening.CleanlyClosed ? _logEndOffset
            : opening.RecoveryPoint.Value <= _logEndOffset ? opening.RecoveryPoint.Value
            : 0;
        foreach (Segment segment in _segments)
        {
            if (!opening.CleanlyClosed && (segment == _segments[^1] || segment.NextOffset.Value > _flushedOffset))
                segment.FlushAbortedLater();
            Adopt(segment);
        }

        Invariant.That(_logStartOffset <= _logEndOffset && _flushedOffset <= _logEndOffset);
        HighWatermarkAtOpening = Offset.Min(Offset.Max(opening.HighWatermark, LocalStartOffset), LogEndOffset);
        (RefillTo, _onDamage) = (opening.RefillTo, opening.OnDamage);
        if (recovery.Repaired.Count > 0)
            ReportRepaired(recovery.Repaired);
    }

    public TopicPartition Partition { get; }

    /// <summary>From partition.metadata; empty until it is assigned.</summary>
    public Uuid TopicId { get; private set; }

    /// <summary>The topic's settings; may be replaced at any time.</summary>
    public LogSettings Settings
    {
        get => _settings;
        set
        {
            _settings = value;
            FollowCutover();
        }
    }

    public Offset LogStartOffset => new(Volatile.Read(ref _logStartOffset));

    public Offset LogEndOffset => new(Volatile.Read(ref _logEndOffset));

    /// <summary>The offset below which the log is on stable storage.</summary>
    public Offset FlushedOffset => new(Volatile.Read(ref _flushedOffset));

    /// <summary>Bytes appended since the last flush began.</summary>
    public long UnflushedBytes => Volatile.Read(ref _appendedBytes) - Volatile.Read(ref _flushedBytes);

    /// <summary>Bytes not yet known to be on stable storage, including those of a flush in progress.</summary>
    public long PendingBytes => Volatile.Read(ref _appendedBytes) - Volatile.Read(ref _durableBytes);

    /// <summary>Bytes appended since the log was opened that are on stable storage.</summary>
    public long DurableBytes => Volatile.Read(ref _durableBytes);

    /// <summary>Bytes appended since the log was opened.</summary>
    public long AppendedBytes => Volatile.Read(ref _appendedBytes);

    /// <summary>Offsets appended since the log was opened.</summary>
    public long AppendedRecords => LogEndOffset.Value - _endAtOpening;

    /// <summary>Records appended since the log was opened, without transaction markers.</summary>
    public long AppendedDataRecords => Volatile.Read(ref _appendedDataRecords);

    /// <summary>The offset from which recovery must read the log; everything below is on stable storage.</summary>
    public Offset RecoveryPoint => new(Math.Min(
        Math.Min(Volatile.Read(ref _flushedOffset), _epochs.FirstUnflushed), Volatile.Read(ref _unindexedFrom)));

    /// <summary>
    /// The log start offset as stored in log-start-offset-checkpoint. Segments above it are kept, because the log would
    /// start there again after a crash.
    /// </summary>
    public Offset DurableStartOffset { get; set; }

    public LeaderEpoch LatestEpoch => _epochs.Latest;

    public bool IsOffline => _offline || _disk.Failure is not null;

    /// <summary>
    /// The log's directory is deleted or being deleted; another log may be created under the same name.
    /// </summary>
    public bool IsDeleted { get; private set; }

    /// <summary>The error that took the log offline; null if it is online, or was merely closed or deleted.</summary>
    public IOException? Failure => _failure;

    /// <summary>The last append failed because the disk is full.</summary>
    public bool IsDiskFull { get; private set; }

    public long SizeInBytes => _segments.Sum(segment => segment.Size);

    public int ProducerCount => _producers.Count;

    internal DiskSpace? Space { get; }

    internal IReadOnlyList<Segment> Segments => _segments;

    internal ProducerStates Producers => _producers;

    /// <summary>Opens or creates the log. After an unclean shutdown it is recovered and then flushed.</summary>
    /// <exception cref="IOException">The directory cannot be read or written.</exception>
    public static PartitionLog Open(
        IDisk disk, TopicPartition partition, LogSettings settings, Instant now, LogOpening opening)
    {
        var log = new PartitionLog(disk, partition, settings, now, opening);
        if ((log.FlushedOffset < log.LogEndOffset || log.HasRollWork) && log.Flush() != ErrorCode.None)
            throw new IOException($"Cannot flush the log of {partition}.");
        return log;
    }

    /// <summary>Writes the topic ID. The next flush makes it durable, before any record counts as durable.</summary>
    public void AssignTopicId(Uuid topicId)
    {
        _segments[^1].FlushLater([PartitionMetadata.Put(_disk, _directory, topicId)]);
        Interlocked.Exchange(ref _newNames, 1);
        TopicId = topicId;
    }

    /// <summary>
    /// The end of what read_committed consumers see: the high watermark, or the first offset of the earliest
    /// transaction that is open or not yet stable.
    /// </summary>
    public Offset LastStableOffset(Offset highWatermark) =>
        Offset.Min(highWatermark, new Offset(Math.Min(Volatile.Read(ref _firstUnstableOffset), LinkedStableOffset)));

    /// <summary>The high watermark has moved: transactions whose markers it has passed become stable.</summary>
    public void OnHighWatermark(Offset highWatermark)
    {
        if (_producers.HasTransactions)
            Volatile.Write(ref _firstUnstableOffset, _producers.FirstUnstable(highWatermark));
    }

    /// <summary>Makes committed transactions stable before the high watermark passes their markers.</summary>
    /// <returns>False if no transaction became stable.</returns>
    public bool TryStabilizeCommits(Offset highWatermark)
    {
        if (!_producers.TryStabilizeCommits())
            return false;
        Volatile.Write(ref _firstUnstableOffset, _producers.FirstUnstable(highWatermark));
        return true;
    }

    /// <summary>Removes producers that have been inactive for longer than producer.id.expiration.ms.</summary>
    public void RemoveExpiredProducers(Instant now) => _producers.RemoveExpired(now, Settings.ProducerIdExpirationMs);

    /// <summary>
    /// Makes everything appended before the call durable. Callable on any thread, without the partition's lock.
    /// </summary>
    public ErrorCode Flush()
    {
        lock (_flushing)
        {
            if (_offline)
                return ErrorCode.KafkaStorageError;
            Volatile.Write(ref _flushedBytes, Volatile.Read(ref _appendedBytes));
            long end = Volatile.Read(ref _logEndOffset);
            bool isRollFinished = TryFinishRoll();
            if (_offline)
                return ErrorCode.KafkaStorageError;
            bool newNames = Interlocked.Exchange(ref _newNames, 0) != 0;
            Segment[] segments = SegmentsOnDisk(); // read after the end offset, so they cover everything below it
            try
            {
                FlushSegments(segments);
                if (newNames)
                    FlushNames();
            }
            catch (IOException failure)
            {
                Fail(failure);
                return ErrorCode.KafkaStorageError;
            }

            Invariant.That(_flushedOffset <= end && _durableBytes <= _flushedBytes);
            if (isRollFinished)
                Volatile.Write(ref _unindexedFrom, long.MaxValue);
            Volatile.Write(ref _flushedOffset, end);
            Volatile.Write(ref _durableBytes, _flushedBytes);
            return ErrorCode.None;
        }
    }

    /// <summary>
    /// Call before a flush of the whole disk, and pass the result to <see cref="TryConfirm"/>. Returns null rather than
    /// wait for a flush, truncation or deletion of this log, because the disk's other logs would wait too.
    /// It writes the files of an unfinished roll, so that the flush covers them.
    /// </summary>
    public FlushMark? TryMarkForFlush()
    {
        if (!_flushing.TryEnter())
            return null;
        try
        {
            long bytes = Volatile.Read(ref _appendedBytes);
            var mark = new FlushMark(Volatile.Read(ref _logEndOffset), bytes, _truncations);
            TryFinishRoll();
            return mark;
        }
        finally
        {
            _flushing.Exit();
        }
    }

    /// <summary>
    /// Takes the place of <see cref="Flush"/> after all files and directories of the disk were flushed. The auxiliary
    /// files stay queued for the log's own next flush, which closes them. Never waits.
    /// </summary>
    /// <returns>Null if the log needs another flush, because it is busy or was truncated.</returns>
    public ErrorCode? TryConfirm(FlushMark mark)
    {
        if (IsOffline)
            return ErrorCode.KafkaStorageError;
        if (!_flushing.TryEnter())
            return null;

        // After a truncation, other records may have the offsets below the mark.
        bool isValid = mark.Truncations == _truncations;
        if (isValid)
        {
            Volatile.Write(ref _flushedBytes, Math.Max(_flushedBytes, mark.AppendedBytes));
            Volatile.Write(ref _flushedOffset, Math.Max(_flushedOffset, mark.EndOffset));
            Volatile.Write(ref _durableBytes, _flushedBytes);
        }

        _flushing.Exit();
        return isValid ? ErrorCode.None : null;
    }

    /// <summary>
    /// Closes the files. If <paramref name="clean"/>, first flushes the log and writes the producer snapshot and
    /// indexes, so that the next open needs no recovery. Returns true if that clean close succeeded.
    /// </summary>
    public bool Close(bool clean)
    {
        if (CloseSpare() && clean && !_offline)
            Guarded(() => _disk.Delete($"{_directory}/{SpareFile}"));
        bool isClean = clean && !_offline && Guarded(FinishRoll)
            && (IsCheckpointed ? CloseIndexes() : CloseWhatIsNew());
        _offline = true;
        foreach (Segment segment in _segments)
            segment.Close();
        foreach (Segment segment in TakeObsolete())
        {
            if (clean && segment.IsMarkedDeleted && segment.File.Length > 0)
                Guarded(() => segment.DeleteFiles());
            segment.Close();
        }

        return isClean;
    }

    /// <summary>
    /// Closes the files, renames the directory to Kafka's -delete name, and deletes it. Windows renames no directory
    /// with an open file. Slices that readers still hold fail from then on.
    /// </summary>
    public void Delete()
    {
        using Lock.Scope maintaining = _maintaining.EnterScope();
        lock (_flushing)
        {
            _offline = true;
            IsDeleted = true;
            CancelRoll();
            CloseSpare();
            _cleaned?.Dispose();
            foreach (Segment segment in (IEnumerable<Segment>)[.. _segments, .. TakeObsolete()])
                segment.Close();
            Delete(_disk, Partition, TopicId);
        }
    }

    /// <summary>Deletes the directory of a log that is not open.</summary>
    public static void Delete(IDisk disk, TopicPartition partition, Uuid topicId)
    {
        string doomed = $"{partition}.{topicId.High:x16}{topicId.Low:x16}-delete";
        disk.DeleteDirectory(doomed);
        disk.Rename(partition.ToString(), doomed);
        disk.FlushDirectory("");
        disk.DeleteDirectory(doomed);
    }

    /// <summary>
    /// Whether everything that the next open reads is already on stable storage, as for an unmodified log.
    /// </summary>
    private bool IsCheckpointed =>
        LogEndOffset.Value == _snapshotOffset && FlushedOffset == LogEndOffset
        && _epochs.FirstUnflushed == long.MaxValue && !_segments[^1].HasUnflushedFiles
        && Volatile.Read(ref _newNames) == 0 && !LacksIndexes;

    private bool CloseWhatIsNew() =>
        Guarded(() =>
        {
            SealActive();
            _epochs.Flush();
        }) && Flush() == ErrorCode.None;

    /// <summary>
    /// Writes the active segment's index files, which Kafka expects for every segment. Empty ones need no flush,
    /// because losing them loses nothing.
    /// </summary>
    private bool CloseIndexes()
    {
        Segment active = _segments[^1];
        if (active.IsIndexSaved)
            return true;
        if (!Guarded(active.Trim) || !Guarded(active.Seal))
            return false;
        if (active.Size == 0)
            return true;
        Interlocked.Exchange(ref _newNames, 1);
        return Flush() == ErrorCode.None;
    }

    private void FlushSegments(Segment[] segments)
    {
        // Walk back to the first segment with nothing to flush. The last one may be empty, so it never ends the walk.
        for (int i = segments.Length - 1; i >= 0; i--)
        {
            if (segments[i].NextOffset.Value > _flushedOffset || segments[i].HasUnflushedFiles)
                segments[i].Flush();
            else if (i < segments.Length - 1 && !LacksIndexes)
                break;
        }
    }

    private void FlushNames()
    {
        _disk.FlushDirectory(_directory);
        if (!_isDirectoryDurable)
            _disk.FlushDirectory("");
        _isDirectoryDurable = true;
    }

    private void Report(DamagedRange damage)
    {
        lock (_reported)
        {
            if (!_reported.Add((damage.File, damage.Position)))
                return;
            Remember(damage);
        }

        _report(damage.Describe(Partition));
        _onDamage?.Invoke(damage);
    }

    private bool Guarded(Action change)
    {
        try
        {
            change();
            return true;
        }
        catch (DiskFullException)
        {
            return false;
        }
        catch (IOException failure)
        {
            Fail(failure);
            return false;
        }
    }

    /// <summary>
    /// Takes the log offline. Only the first failure is kept; errors in a closed or deleted log are ignored.
    /// </summary>
    private void Fail(IOException failure)
    {
        if (!_offline)
            _failure = failure;
        _offline = true;
    }
}
