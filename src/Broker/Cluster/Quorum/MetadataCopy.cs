using Millrace.Base;
using Millrace.Core.Controller;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster.Quorum;

/// <summary>
/// A cluster member's copy of the metadata log, in Kafka's format. A restart reads it and fetches only the rest. Once
/// the node has joined its cluster, only the <see cref="CopyWriter"/> changes it.
/// 1. The copy is a prefix of the committed log, or a snapshot of one.
/// 2. A disk error does not stop the node from following the quorum: the copy stays behind until a snapshot replaces
/// it.
/// </summary>
internal sealed class MetadataCopy : IDisposable
{
    private const int RetryMs = 5000;

    private readonly IDisk _disk;
    private readonly MetadataLogOptions _options;
    private readonly IClock _clock;
    private volatile MetadataFiles? _files;
    private bool _isBehind;
    private Instant _retriesAt;

    /// <param name="disk">The data directory.</param>
    /// <param name="options">The snapshot policy.</param>
    /// <param name="clock">The clock.</param>
    /// <param name="isReplaceable">Whether a quorum has this metadata too, so that damage is no loss.</param>
    /// <exception cref="IOException">The metadata is unreadable and exists only here.</exception>
    public MetadataCopy(IDisk disk, MetadataLogOptions options, IClock clock, bool isReplaceable)
    {
        (_disk, _clock) = (disk, clock);
        _options = options with { RecoveryPoint = Offset.Zero };
        try
        {
            _files = MetadataFiles.OpenCopy(disk, isReplaceable ? _options : options, clock.Now);
            Records = [.. _files.ReadAll()];
        }
        catch (IOException damage) when (isReplaceable && damage is not UnknownRecordException)
        {
            options.Log($"The local copy of the metadata cannot be read, and will be fetched from the quorum again. "
                + $"Check the disk. The error was: {damage.Message.As("failure_message")}");
        }
    }

    /// <summary>The records that were read at the start, until <see cref="TakeRecords"/>.</summary>
    public IReadOnlyList<IMessage> Records { get; private set; } = [];

    public bool IsReadable => _files is not null;

    /// <summary>The offset after the copy's last record, and that record's epoch.</summary>
    public SnapshotId End => _files is { } files ? new(files.EndOffset, files.LeaderEpoch) : SnapshotId.Bootstrap;

    /// <summary>The time of the copy's last record.</summary>
    public Instant ChangedAt => _files?.ChangedAt ?? default;

    /// <summary>The header of the last batch; null if the copy has only a snapshot.</summary>
    public byte[]? LastHeader => HeaderAt(new Offset(End.EndOffset.Value - 1));

    /// <summary>Thread-safe.</summary>
    public Offset FlushedOffset => _files?.FlushedOffset ?? Offset.Zero;

    public SnapshotId? NewestSnapshot => _files?.NewestSnapshot;

    /// <summary>Whether the files name a voter other than this node, as those of a Kafka cluster's member do.</summary>
    public bool HasOtherVoters => _files?.Voters().Any(voter => voter != _options.NodeId) == true;

    public IReadOnlyList<IMessage> TakeRecords()
    {
        (var records, Records) = (Records, []);
        return records;
    }

    /// <summary>The header of the batch with that offset; null if the log does not have it.</summary>
    public byte[]? HeaderAt(Offset offset) => _files?.HeaderAt(offset);

    /// <summary>Moves the files to a folder of their own, and returns its path. <see cref="Clear"/> must follow.
    /// </summary>
    /// <exception cref="IOException">The folder cannot be written.</exception>
    public string MoveAside()
    {
        _files?.Dispose();
        _files = null;
        return MetadataFiles.MoveAside(_disk);
    }

    /// <summary>Deletes the copy, and records the voters, which keeps a single node from opening it.</summary>
    /// <exception cref="IOException">The folder cannot be written.</exception>
    public void Clear(IEnumerable<int> voters)
    {
        Replace(keep: null);
        Records = [];
        QuorumState.WriteVoters(_disk, voters);
    }

    public void Append(List<byte[]> batches)
    {
        if (!_isBehind)
            Try(() => _files!.Copy(batches, _clock.Now));
    }

    /// <summary>Some batches will never be appended, so the next snapshot must replace the copy.</summary>
    public void FallBehind() => _isBehind = true;

    public void Install(SnapshotId id, byte[] file) => Try(() =>
    {
        MetadataSnapshot.Write(_disk, id, file);
        _options.MakeReadOnly(id.Path);
        Replace(id);
    });

    /// <summary>Returns the snapshot that the log's growth calls for. A copy that is behind is replaced at once.
    /// </summary>
    public DueSnapshot? TakeDueSnapshot(ClusterImage image, SnapshotId end)
    {
        if (!_isBehind)
            return _files!.TakeDueSnapshot(image, _clock.Now);
        if (_clock.Steady >= _retriesAt)
            Install(end, MetadataSnapshot.Encode(end, image.Records(), new LoadedMetadata(), _clock.Now));
        return null;
    }

    /// <summary>Writes a snapshot, unless the copy has fallen behind or was replaced since it was due.</summary>
    public void Store(DueSnapshot due, byte[] file)
    {
        if (!_isBehind && due.Files == _files)
            Try(() => due.Files.Store(due.Id, file, _clock.Now));
    }

    /// <summary>Returns a snapshot's file, which may be damaged; null if it is unreadable.</summary>
    public byte[]? TryRead(SnapshotId id)
    {
        try
        {
            return DiskFiles.ReadAll(_disk, id.Path);
        }
        catch (IOException)
        {
            return null;
        }
    }

    public void Dispose() => _files?.Dispose();

    private void Replace(SnapshotId? keep)
    {
        _files?.Dispose();
        _files = null;
        MetadataFiles.DeleteAllBut(_disk, keep);
        _files = MetadataFiles.OpenCopy(_disk, _options with { KeepsRecords = false }, _clock.Now);
    }

    private void Try(Action write)
    {
        try
        {
            write();
            if (_isBehind)
                _options.Log.Info("The local copy of the metadata is up to date again.");
            _isBehind = false;
        }
        catch (IOException failure)
        {
            if (!_isBehind)
            {
                _options.Log($"Cannot write the local copy of the metadata, so it stays behind the quorum: "
                    + $"{failure.Message.As("failure_message")}");
            }

            (_isBehind, _retriesAt) = (true, _clock.Steady + RetryMs);
        }
    }
}
