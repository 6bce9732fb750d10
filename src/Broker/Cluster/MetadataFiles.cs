using System.Buffers;
using Millrace.Base;
using Millrace.Core.Controller;
using Millrace.Core.Log;
using Millrace.Core.Log.Segments;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster;

/// <summary>The owner of a metadata log and its snapshot policy.</summary>
internal sealed record MetadataLogOptions(int NodeId)
{
    /// <summary>The offset up to which the log is known to have been flushed. It must not end earlier.</summary>
    public Offset RecoveryPoint { get; init; }

    /// <summary>metadata.log.max.record.bytes.between.snapshots</summary>
    public long BytesBetweenSnapshots { get; init; } = 20_971_520;

    /// <summary>False if the caller has the image already, so that the snapshot's records are only checked.</summary>
    public bool KeepsRecords { get; init; } = true;

    /// <summary>Makes a file read-only, given its path in the data directory.</summary>
    public Action<string> MakeReadOnly { get; init; } = _ => { };

    public required Action<Notice> Log { get; init; }
}

/// <param name="Encode">Returns the file's bytes. It may run on any thread.</param>
internal sealed record DueSnapshot(MetadataFiles Files, SnapshotId Id, Func<byte[]> Encode);

/// <summary>
/// The files of the metadata log: <c>__cluster_metadata-0</c> in the data directory, with its snapshots, in Kafka's
/// KRaft format (KIP-595, KIP-630). Written by one loop at a time.
/// 1. Records are on stable storage when <see cref="TryAppend"/> returns true.
/// 2. A single node starts a new leader epoch each time it opens them; a cluster member only copies batches.
/// 3. Unless the log starts at 0, a complete snapshot exists at or above its start. The two newest snapshots are kept,
/// and the log from the older one on.
/// 4. Only urgent records may use up the disk space reserved after the log's end.
/// </summary>
internal sealed class MetadataFiles : IDisposable
{
    public const string Folder = $"{TopicName.ClusterMetadata}-0";

    private const int ChunkBytes = 1 << 20;
    private const int ReservedBytes = 1 << 20;
    private const int BlockBytes = 4096;
    private const int SnapshotsKept = 2;

    public static readonly TopicPartition Partition = new(TopicName.ClusterMetadata, 0);

    private static readonly Uuid TopicId = new(0, 1);
    private static readonly LogSettings Settings = new() { FileDeleteDelayMs = 0, WritesZerosAhead = false };

    private readonly IDisk _disk;
    private readonly MetadataLogOptions _options;
    private readonly LoadedMetadata _quorum;
    private readonly PartitionLog _log;
    private LeaderEpoch _epoch;
    private long _bytesSinceSnapshot;
    private Segment? _reservedIn;
    private long _reservedTo;

    private MetadataFiles(IDisk disk, MetadataLogOptions options, PartitionLog log, LoadedMetadata loaded)
    {
        _disk = disk;
        _options = options;
        _log = log;
        _quorum = loaded;
    }

    public LeaderEpoch LeaderEpoch => _epoch;

    public Offset EndOffset => _log.LogEndOffset;

    public Offset FlushedOffset => _log.FlushedOffset;

    /// <summary>The time of the last record.</summary>
    public Instant ChangedAt => new(_quorum.LastTimestamp);

    public bool IsEmpty { get; private set; }

    /// <summary>The newest valid snapshot; null if there is none.</summary>
    public SnapshotId? NewestSnapshot { get; private set; }

    /// <summary>Opens or creates a single node's log, and starts a new leader epoch in it.</summary>
    /// <exception cref="IOException">The metadata is unreadable, corrupt or not that of a single node.</exception>
    public static MetadataFiles Open(IDisk disk, MetadataLogOptions options, Instant now)
    {
        disk.CreateDirectory(Folder);
        if (MetadataSnapshot.Find(disk).Count == 0 && options.RecoveryPoint <= Offset.Zero
            && !disk.List(Folder).Any(IsLogFile))
        {
            MetadataSnapshot.Write(
                disk, SnapshotId.Bootstrap, FeaturesImage.OfNewCluster.Records(), new LoadedMetadata(), now);
            options.MakeReadOnly(SnapshotId.Bootstrap.Path);
        }

        return Read(disk, options, now, opened => opened.BeginEpoch(now));
    }

    /// <summary>Opens or creates a cluster member's copy of the log.</summary>
    /// <exception cref="IOException">The metadata is unreadable or corrupt.</exception>
    public static MetadataFiles OpenCopy(IDisk disk, MetadataLogOptions options, Instant now)
    {
        disk.CreateDirectory(Folder);
        return Read(disk, options, now, _ => { });
    }

    /// <summary>Deletes the closed log and its snapshots, except one.</summary>
    public static void DeleteAllBut(IDisk disk, SnapshotId? keep)
    {
        foreach (var name in disk.List(Folder))
        {
            if (SnapshotId.TryParse(name, out var id) ? id != keep : IsLogFile(name))
                disk.Delete($"{Folder}/{name}");
        }

        disk.FlushDirectory(Folder);
    }

    /// <summary>Moves the closed log and its snapshots to a new folder inside their own, and returns its path.
    /// </summary>
    public static string MoveAside(IDisk disk)
    {
        var aside = Enumerable.Range(1, int.MaxValue).Select(number => $"{Folder}/replaced-{number}")
            .First(path => !disk.Exists(path));
        disk.CreateDirectory(aside);
        disk.FlushDirectory(Folder);

        // The newest files go first, so that a crash leaves a prefix of the log.
        foreach (var name in disk.List(Folder).OrderDescending(StringComparer.Ordinal))
        {
            if (SnapshotId.TryParse(name, out _) || IsLogFile(name))
                disk.Rename($"{Folder}/{name}", $"{aside}/{name}");
        }

        disk.FlushDirectory(aside);
        disk.FlushDirectory(Folder);
        return aside;
    }

    private static MetadataFiles Read(IDisk disk, MetadataLogOptions options, Instant now, Action<MetadataFiles> begin)
    {
        var snapshots = MetadataSnapshot.Find(disk);
        var loaded = NewestValid(disk, snapshots, options, out var snapshot);
        var log = OpenLog(disk, options, snapshot?.EndOffset ?? Offset.Zero, now);
        try
        {
            if (log.LogStartOffset > (snapshot?.EndOffset ?? Offset.Zero))
            {
                throw new IOException(
                    $"{Folder} starts at offset {log.LogStartOffset}, and no valid snapshot covers the earlier "
                    + $"records. {Remedies.ForMetadata}");
            }

            var opened = new MetadataFiles(disk, options, log, loaded)
            {
                NewestSnapshot = snapshot,
                _epoch = new LeaderEpoch(Math.Max(snapshot?.Epoch.Value ?? 0, log.LatestEpoch.Value)),
            };
            opened.ReadLog(snapshot?.EndOffset ?? Offset.Zero);
            begin(opened);
            return opened;
        }
        catch
        {
            log.Close(clean: false);
            throw;
        }
    }

    /// <summary>The records that were read at the opening. Only the first call returns them.</summary>
    public IEnumerable<IMessage> ReadAll() => _quorum.TakeRecords();

    public bool TryAppend(IReadOnlyList<IMessage> records, Instant now, bool isUrgent)
    {
        using var batch = new RecordBatchBuilder();
        Fill(batch, records, now);
        return TryWrite(batch.Build(), now, isUrgent);
    }

    /// <summary>Appends committed batches unchanged, and flushes them.</summary>
    /// <exception cref="IOException">A batch could not be stored.</exception>
    public void Copy(List<byte[]> batches, Instant now)
    {
        foreach (var bytes in batches)
        {
            RecordBatch.TryRead(bytes, out var batch);
            Invariant.That(batch.BaseOffset == EndOffset.Value);
            if (_log.AppendCopies(bytes, now) != CopyOutcome.Appended)
                throw new IOException(_log.Failure?.Message ?? "The disk is full or has failed.");
            (_epoch, _quorum.LastTimestamp) = (new LeaderEpoch(batch.PartitionLeaderEpoch), batch.MaxTimestamp);
            _bytesSinceSnapshot += bytes.Length;
        }

        if (_log.Flush() != ErrorCode.None)
            throw new IOException(_log.Failure?.Message ?? $"{Folder} can't be flushed.");
    }

    /// <summary>The header of the batch with that offset; null if the log does not have it.</summary>
    public byte[]? HeaderAt(Offset offset)
    {
        if (offset < _log.LogStartOffset || offset >= EndOffset)
            return null;
        var slice = _log.Read(offset, RecordBatch.HeaderSize, EndOffset, atLeastOneBatch: true);
        if (slice.Error != ErrorCode.None || slice.Length == 0)
            return null;
        var batch = new byte[slice.Length];
        slice.CopyTo(batch);
        return batch[..RecordBatch.HeaderSize];
    }

    /// <summary>The voters that the log or the quorum-state file names.</summary>
    public int[] Voters() => VotersOf(ReadState());

    /// <summary>Returns null unless the log has grown enough since the last one was taken.</summary>
    /// <param name="image">The image at the log's end.</param>
    public DueSnapshot? TakeDueSnapshot(ClusterImage image, Instant now)
    {
        if (_bytesSinceSnapshot < _options.BytesBetweenSnapshots)
            return null;
        _bytesSinceSnapshot = 0;
        var id = new SnapshotId(_log.LogEndOffset, _epoch);
        return new DueSnapshot(this, id, () => MetadataSnapshot.Encode(id, image.Records(), _quorum, now));
    }

    /// <summary>Writes a snapshot, which the log may have passed meanwhile, and deletes what it makes obsolete.
    /// </summary>
    public void Store(SnapshotId id, byte[] snapshot, Instant now)
    {
        if (id.EndOffset <= NewestSnapshot?.EndOffset)
            return;
        try
        {
            MetadataSnapshot.Write(_disk, id, snapshot);
            _options.MakeReadOnly(id.Path);
            NewestSnapshot = id;
            _log.Roll(now);
            DeleteObsolete(now);
        }
        catch (IOException failure) when (!_log.IsOffline)
        {
            _options.Log($"Cannot write a metadata snapshot, so the metadata log keeps growing: "
                + $"{failure.Message.As("failure_message")}");
        }
    }

    public void Dispose() => _log.Close(clean: true);

    public static void Fill(RecordBatchBuilder batch, IReadOnlyList<IMessage> records, Instant now)
    {
        using var writer = new WireWriter();
        foreach (var record in records)
        {
            writer.Clear();
            MetadataRecord.Write(writer, record);
            batch.Append(new Record
            {
                OffsetDelta = batch.Count,
                Timestamp = now.Milliseconds,
                HasValue = true,
                Value = writer.WrittenSpan,
            });
        }
    }

    private static LoadedMetadata NewestValid(
        IDisk disk, List<SnapshotId> snapshots, MetadataLogOptions options, out SnapshotId? found)
    {
        foreach (var id in snapshots.AsEnumerable().Reverse())
        {
            if (MetadataSnapshot.TryParse(DiskFiles.ReadAll(disk, id.Path), options.KeepsRecords) is { } loaded)
            {
                found = id;
                return loaded;
            }

            options.Log($"The metadata snapshot {id.Path.As("id_path")} is damaged; using the previous one.");
        }

        found = null;
        return new LoadedMetadata();
    }

    /// <summary>
    /// Opens the log with a full recovery, even after a clean shutdown, which is fast because the log starts at a
    /// snapshot. A log that ends before the snapshot adds nothing, and is restarted at the snapshot's end.
    /// </summary>
    private static PartitionLog OpenLog(IDisk disk, MetadataLogOptions options, Offset snapshotEnd, Instant now)
    {
        if (MetadataLogCheck.ValidEnd(disk) is var end && Offset.Max(end, snapshotEnd) < options.RecoveryPoint)
        {
            throw new IOException(
                $"{Folder} ends at offset {Offset.Max(end, snapshotEnd)} but was flushed up to "
                + $"{options.RecoveryPoint}: changes to topics and settings are missing. {Remedies.ForMetadata}");
        }

        var opening = new LogOpening(CleanlyClosed: false, Offset.Zero, snapshotEnd) { Report = options.Log };
        var log = PartitionLog.Open(disk, Partition, Settings, now, opening with
        {
            LogStartOffset = disk.List(Folder).Any(IsLogFile) ? Offset.Zero : snapshotEnd,
        });
        if (log.LogEndOffset < snapshotEnd)
        {
            log.Close(clean: false);
            foreach (var name in disk.List(Folder).Where(IsLogFile))
                disk.Delete($"{Folder}/{name}");
            disk.FlushDirectory(Folder);
            log = PartitionLog.Open(disk, Partition, Settings, now, opening);
        }

        if (log.TopicId != TopicId)
            log.AssignTopicId(TopicId);
        return log;
    }

    private static bool IsLogFile(string name) =>
        name is "leader-epoch-checkpoint"
        || System.IO.Path.GetExtension(name) is ".log" or ".index" or ".timeindex" or ".txnindex" or ".snapshot";

    private void ReadLog(Offset from)
    {
        var known = _quorum.Records.Count;
        var offset = from;
        while (offset < EndOffset)
        {
            var slice = _log.Read(offset, ChunkBytes, EndOffset, atLeastOneBatch: true);
            if (slice.Error != ErrorCode.None || slice.Length == 0)
                throw new IOException($"{Folder} can't be read at offset {offset}: {slice.Error}.");
            var next = Offset.Zero;
            var chunk = ArrayPool<byte>.Shared.Rent(slice.Length);
            slice.CopyTo(chunk.AsSpan(0, slice.Length));
            foreach (var batch in RecordBatch.Enumerate(chunk.AsSpan(0, slice.Length)))
            {
                if (batch.LastOffset >= offset.Value && !_quorum.TryAdd(batch))
                    throw new IOException(
                        $"{Folder} is damaged at offset {batch.BaseOffset}. {Remedies.ForMetadata}");
                next = new Offset(batch.LastOffset + 1);
            }

            ArrayPool<byte>.Shared.Return(chunk);
            _bytesSinceSnapshot += slice.Length;
            if (next <= offset)
                throw new IOException($"{Folder} is damaged at offset {offset}. {Remedies.ForMetadata}");
            offset = next;
        }

        IsEmpty = from == Offset.Zero && _quorum.Records.Count == known;
    }

    private QuorumState? ReadState() =>
        QuorumState.Read(_disk, _log.LatestEpoch, _options.NodeId, _quorum.KRaftVersion);

    private int[] VotersOf(QuorumState? state) => _quorum.Voters is { } inLog
        ? [.. inLog.Voters.Select(voter => voter.VoterId)]
        : [.. state?.Voters ?? []];

    private void BeginEpoch(Instant now)
    {
        var state = ReadState();
        var voters = VotersOf(state);
        if (voters.Any(voter => voter != _options.NodeId))
        {
            throw new UnservableMetadataException(
                $"The metadata quorum has the voters {string.Join(", ", voters)}, but node {_options.NodeId} runs "
                + "alone. Reduce the quorum to this node first.");
        }

        _epoch = new LeaderEpoch(Math.Max(state?.Epoch.Value ?? 0, _epoch.Value) + 1);
        try
        {
            QuorumState.Write(_disk, _epoch, _options.NodeId, _quorum.KRaftVersion);
        }
        catch (DiskFullException)
        {
            // The batches carry the epoch too, and Kafka trusts them if the file is out of date.
        }

        using var batch = new RecordBatchBuilder { IsControl = true };
        var self = new LeaderChangeMessage.Voter { VoterId = _options.NodeId };
        var change = new LeaderChangeMessage
        {
            LeaderId = _options.NodeId,
            Voters = [self],
            GrantingVoters = [self],
        };

        // Always version 0, because Kafka reads no other.
        ControlRecord.Append(batch, now.Milliseconds, ControlRecordType.LeaderChange, change);
        if (!TryWrite(batch.Build(), now, isUrgent: true))
            throw new IOException("The disk is full: free some space, then restart the broker.");
    }

    private bool TryWrite(Span<byte> batch, Instant now, bool isUrgent)
    {
        if (!TryReserve(batch.Length) && !isUrgent)
            return false;
        var result = _log.Append(batch, _epoch, now, AppendOrigin.Coordinator);
        if (result.Error == ErrorCode.KafkaStorageError && !_log.IsOffline)
            return false;
        if (result.Error != ErrorCode.None)
            throw new IOException(_log.Failure?.Message ?? $"{Folder} rejected an append: {result.Error}.");
        if (_log.Flush() != ErrorCode.None)
            throw new IOException(_log.Failure?.Message ?? $"{Folder} can't be flushed.");
        _bytesSinceSnapshot += batch.Length;
        _quorum.LastTimestamp = now.Milliseconds;
        return true;
    }

    /// <summary>Reserves disk space for this batch and for later urgent ones.</summary>
    private bool TryReserve(int batchBytes)
    {
        var active = _log.Segments[^1];
        if (active != _reservedIn)
            (_reservedIn, _reservedTo) = (active, 0);
        var needed = (active.Size + batchBytes + ReservedBytes + BlockBytes - 1) / BlockBytes * BlockBytes;
        if (needed <= _reservedTo)
            return true;
        try
        {
            active.File.Reserve(needed);
            _reservedTo = needed;
            return true;
        }
        catch (DiskFullException)
        {
            return false;
        }
    }

    /// <summary>Deletes all but the newest snapshots, and the log before the oldest one that is kept.</summary>
    private void DeleteObsolete(Instant now)
    {
        var snapshots = MetadataSnapshot.Find(_disk);
        if (snapshots.Count < SnapshotsKept)
            return;
        if (_log.AdvanceLogStartOffset(snapshots[^SnapshotsKept].EndOffset))
        {
            _log.DurableStartOffset = _log.LogStartOffset; // The snapshot makes the new start durable.
            _log.DeleteObsolete(now);
        }

        foreach (var old in snapshots[..^SnapshotsKept])
            _disk.Delete(old.Path);
    }
}
