using Millrace.Core.Controller;
using Millrace.Core.Model;

namespace Millrace.Broker.Cluster.Quorum;

/// <summary>
/// Writes a member's <see cref="MetadataCopy"/> on the background loop, so that a hanging disk stops neither the
/// heartbeats nor the controller. The controller's loop queues the changes.
/// 1. The changes are written in order. Those that have waited together share one flush.
/// 2. A backlog beyond its limit is dropped, and a snapshot then replaces the copy.
/// 3. A large snapshot is encoded and checked on another loop, because the background loop also publishes failovers.
/// </summary>
/// <param name="computing">A loop that nothing urgent waits for.</param>
internal sealed class CopyWriter(MetadataCopy copy, ILoop background, ILoop computing)
{
    private const int LargeBytes = 1 << 20;
    private const long MaxBacklogBytes = 64 << 20;

    private readonly Lock _lock = new();
    private Backlog? _backlog;
    private long _snapshotEnd;

    /// <summary>The end of the copy's newest snapshot, as of the last write. Thread-safe.</summary>
    public Offset SnapshotEnd => new(Volatile.Read(ref _snapshotEnd));

    private SnapshotEncoder Encoder => field ??= new(background, computing, Store);

    public void Append(List<byte[]> batches) => Queue(backlog =>
    {
        backlog.Image = null;
        backlog.Bytes += batches.Sum(batch => batch.Length);
        if (backlog.IsDropped)
            backlog.Batches.Clear();
        else
            backlog.Batches.AddRange(batches);
    });

    public void Install(SnapshotId id, byte[] file) => Queue(backlog =>
    {
        backlog.Batches.Clear();
        backlog.Bytes = 0;
        backlog.Image = null;
        backlog.Snapshot = new StoredSnapshot(id, file);
    });

    /// <summary>Offers the image that follows all queued changes, in case a snapshot is due.</summary>
    public void Offer(ClusterImage image, SnapshotId end) => Queue(backlog => backlog.Image = (image, end));

    /// <summary>Calls back on any loop with the newest snapshot; null if that is unreadable or damaged.</summary>
    public void ReadSnapshot(Action<StoredSnapshot?> done) => background.Post(() =>
    {
        var read = copy.NewestSnapshot is { } id && copy.TryRead(id) is { } file ? new StoredSnapshot(id, file) : null;
        if (read?.Bytes.Length >= LargeBytes)
            computing.Post(Check);
        else
            Check();

        void Check() => done(read is not null && MetadataSnapshot.IsValid(read.Bytes) ? read : null);
    });

    /// <summary>Writes all that is queued. Call on the background loop, or after that has stopped.</summary>
    public void WriteBacklog()
    {
        Backlog? backlog;
        lock (_lock)
            (backlog, _backlog) = (_backlog, null);
        if (backlog is null)
            return;
        if (backlog.Snapshot is { } snapshot)
            copy.Install(snapshot.Id, snapshot.Bytes);
        if (backlog.IsDropped)
            copy.FallBehind();
        else if (backlog.Batches.Count > 0)
            copy.Append(backlog.Batches);
        if (backlog.Image is var (image, end) && copy.TakeDueSnapshot(image, end) is { } due)
            Encoder.Encode(due, image);
        NoteSnapshotEnd();
    }

    private void Store(DueSnapshot due, byte[] file)
    {
        copy.Store(due, file);
        NoteSnapshotEnd();
    }

    private void NoteSnapshotEnd() => Volatile.Write(ref _snapshotEnd, copy.NewestSnapshot?.EndOffset.Value ?? 0);

    private void Queue(Action<Backlog> change)
    {
        bool isFirst;
        lock (_lock)
        {
            isFirst = _backlog is null;
            change(_backlog ??= new Backlog());
        }

        if (isFirst)
            background.Post(WriteBacklog);
    }

    /// <summary>What is to be written, in the order of the properties.</summary>
    private sealed class Backlog
    {
        public StoredSnapshot? Snapshot { get; set; }

        public List<byte[]> Batches { get; } = [];

        public (ClusterImage Image, SnapshotId End)? Image { get; set; }

        public long Bytes { get; set; }

        public bool IsDropped => Bytes > MaxBacklogBytes;
    }
}

internal sealed record StoredSnapshot(SnapshotId Id, byte[] Bytes);
