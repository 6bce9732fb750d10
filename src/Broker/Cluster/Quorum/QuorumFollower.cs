using Millrace.Core.Model;
using Millrace.Protocol.Records;

namespace Millrace.Broker.Cluster.Quorum;

/// <summary>Receives what a <see cref="QuorumFollower"/> has read.</summary>
internal interface IQuorumObserver
{
    /// <summary>The batches are consecutive and end at the follower's end offset.</summary>
    void OnBatches(List<byte[]> batches);

    void OnSnapshot(SnapshotId id, byte[] file);

    /// <summary>The follower's state may have changed.</summary>
    void OnProgress();
}

/// <summary>
/// Follows the quorum store: by a watch while that delivers, and by reads when it is silent or this node is behind.
/// 1. The state only moves forward, so results may arrive late, twice and in any order.
/// 2. Batches are delivered once and without gaps, unless a snapshot replaces the gap.
/// 3. A store that has lost what this node has read is not followed: the node restarts, and its formation decides.
/// </summary>
internal sealed class QuorumFollower(
    QuorumSession store, ClusterRecord cluster, MetadataCopy copy, ClusterSettings settings, IQuorumObserver observer)
{
    private const int ReadIntervalMs = 250;

    private IDisposable? _watch;
    private Instant _watchedAt;
    private Instant _readAt;
    private bool _isFetching;
    private SnapshotDownload? _download;
    private Offset _storeEnd = Offset.None;
    private byte[]? _lastHeader = copy.LastHeader;

    public Offset EndOffset { get; private set; } = copy.End.EndOffset;

    /// <summary>The epoch of the last delivered batch.</summary>
    public LeaderEpoch LastEpoch { get; private set; } = copy.End.Epoch;

    /// <summary>Null until the store has been read, as is <see cref="Pulse"/>.</summary>
    public LeaderRecord? Leader { get; private set; }

    public PulseRecord? Pulse { get; private set; }

    /// <summary>The pulse's latest reported value. It is below <see cref="Pulse"/> if a late write has replaced that.
    /// </summary>
    public byte[]? StoredPulse { get; private set; }

    public SnapshotRecord? Snapshot { get; private set; }

    /// <summary>When the pulse last changed.</summary>
    public Instant HeardAt { get; private set; }

    public bool IsCaughtUp => EndOffset == _storeEnd;

    /// <summary>Call several times a second.</summary>
    public void Tick()
    {
        var now = store.Clock.Steady;
        var silenceMs = settings.FetchTimeoutMs / 2;
        if ((_watch is null || now >= _watchedAt + silenceMs) && now >= _readAt + ReadIntervalMs)
        {
            _readAt = now;
            Refresh(range =>
            {
                if (range is not null)
                    Watch(range.Revision);
            });
        }

        Fetch();
    }

    /// <summary>Reads the store's state and calls back with the log's end; null if the store did not respond.</summary>
    public void ReadEnd(Action<Offset?> done) => Refresh(range => done(range is null ? null : _storeEnd));

    /// <summary>Takes in entries that are known to be in the store.</summary>
    public void Apply(IReadOnlyList<StoreEntry> entries)
    {
        var batches = new List<byte[]>();
        foreach (var (key, value) in entries)
        {
            if (key == QuorumKeys.Batch(EndOffset))
                Advance(value, batches);
            else
                ApplyState(key, value);
        }

        if (batches.Count > 0)
            observer.OnBatches(batches);
        observer.OnProgress();
    }

    private void Advance(byte[] value, List<byte[]> batches)
    {
        if (RecordBatch.TryRead(value, out var batch) != RecordBatchError.None || batch.BaseOffset != EndOffset.Value)
            throw new FormatException($"the batch at offset {EndOffset} is damaged");
        (EndOffset, LastEpoch) = (new Offset(batch.LastOffset + 1), new LeaderEpoch(batch.PartitionLeaderEpoch));
        _storeEnd = Offset.Max(_storeEnd, EndOffset);
        _lastHeader = value[..RecordBatch.HeaderSize];
        batches.Add(value);
    }

    private void ApplyState(string key, byte[] value)
    {
        StoredPulse = key == QuorumKeys.Pulse ? value : StoredPulse;
        switch (key)
        {
            case QuorumKeys.Rebuild:
                throw new IOException(Restarts.ToRejoin);
            case QuorumKeys.Voters:
                settings.Known.Observe(VoterList.Of(value));
                break;
            case QuorumKeys.End:
                _storeEnd = Offset.Max(_storeEnd, EndOf(value));
                break;
            case QuorumKeys.Leader when LeaderRecord.Of(value) is var leader
                && (Leader is null || leader.Epoch.Value > Leader.Epoch.Value):
                Leader = leader;
                break;
            case QuorumKeys.Pulse when PulseRecord.Of(value) is var pulse
                && (Pulse is null || (pulse.Epoch.Value, pulse.Count).CompareTo((Pulse.Epoch.Value, Pulse.Count)) > 0):
                (Pulse, HeardAt) = (pulse, store.Clock.Steady);
                break;
            case QuorumKeys.Snapshot when SnapshotRecord.Of(value) is var snapshot
                && (Snapshot is null || snapshot.Id.EndOffset > Snapshot.Id.EndOffset):
                Snapshot = snapshot;
                break;
        }
    }

    private void Refresh(Action<StoreRange?> done)
    {
        var (known, last, leader) = (EndOffset, _lastHeader, Leader);
        var votersEpoch = settings.Known.InForce.Epoch;
        store.ReadState(range =>
        {
            if (range is null)
            {
                done(null);
                return;
            }

            var state = new StoreState(range);
            if (state.Cluster != cluster || (state.Voters?.Epoch ?? 0) < votersEpoch)
                throw new IOException(Restarts.ToRejoin);

            // One leader writes one history, so the batches need comparing only when the leader has changed.
            var isSameLeader = state[QuorumKeys.Leader] is { } stored && LeaderRecord.Of(stored) == leader;
            StoreHistory.Contains(store, state, known, isSameLeader ? null : last, isContained =>
            {
                if (isContained == false)
                    throw new IOException(Restarts.ToRejoin);
                if (isContained == true)
                {
                    Apply(range.Entries);
                    Fetch();
                }

                done(isContained is null ? null : range);
            });
        });
    }

    private void Watch(long revision)
    {
        _watch?.Dispose();
        _watchedAt = store.Clock.Steady;
        IDisposable? watch = null;
        _watch = watch = store.Watch(
            revision,
            puts =>
            {
                _watchedAt = store.Clock.Steady;
                Apply(puts);
                Fetch();
            },
            () =>
            {
                watch!.Dispose();
                if (_watch == watch)
                    _watch = null;
            });
    }

    private void Fetch()
    {
        if (_isFetching || EndOffset >= _storeEnd)
            return;
        _isFetching = true;
        var from = EndOffset;
        if (Snapshot is { } snapshot && snapshot.Id.EndOffset > from)
        {
            if (_download?.Snapshot != snapshot)
                _download = new SnapshotDownload(store, snapshot);
            _download.Continue(file =>
            {
                if (snapshot.Id.EndOffset <= EndOffset)
                    _download = null;
                else if (file is not null)
                    Install(snapshot.Id, file);
                Fetched(from);
            });
            return;
        }

        store.ReadLog(QuorumKeys.Batch(from), range =>
        {
            Apply(range?.Entries ?? []);
            Fetched(from);
        });
    }

    /// <summary>Without progress the next tick tries again, by when the state names any newer snapshot.</summary>
    private void Fetched(Offset from)
    {
        _isFetching = false;
        if (EndOffset > from)
            Fetch();
    }

    private void Install(SnapshotId id, byte[] file)
    {
        _download = null;
        (EndOffset, LastEpoch) = (id.EndOffset, id.Epoch);
        _lastHeader = null;
        observer.OnSnapshot(id, file);
        observer.OnProgress();
    }

    private static Offset EndOf(byte[] value) => new(QuorumKeys.Number(QuorumKeys.Decode(value, 1)[0]));
}
