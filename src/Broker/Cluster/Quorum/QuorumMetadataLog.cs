using Millrace.Base;
using Millrace.Core.Controller;
using Millrace.Core.Model;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster.Quorum;

/// <summary>
/// The metadata log of a cluster: the quorum store orders and keeps the batches, and every node copies them to its own
/// <c>__cluster_metadata-0</c>. It runs on the controller's loop.
/// 1. Each append compares the leader and the log's end inside its write, so a deposed controller writes nothing.
/// 2. Only the log decides an append's outcome: it is stored if the next batch has its epoch. A write without a
/// response is therefore repeated, and if the quorum stays silent the epoch is given up.
/// 3. A batch is queued for the local copy before the feed gets it. Nothing here waits for the disk.
/// 4. <see cref="Leader"/> is null between two epochs of this node, so no decision spans them.
/// </summary>
internal sealed class QuorumMetadataLog(
    QuorumSession store, MetadataCopy copy, CopyWriter writer, ClusterSettings settings) : IMetadataLog, IQuorumObserver
{
    private const int TickMs = 50;
    private const int RewriteMs = 1000;
    private const int CatchUpMs = 3000;
    private const int UploadBackoffMs = 5000;

    private readonly List<(Offset End, Instant Deadline, Action Done)> _catchingUp = [];
    private Joined? _joined;
    private IMetadataFeed? _feed;
    private PendingAppend? _append;
    private Instant _uploadsAt;
    private int _uploads;

    public MetadataLeader? Leader { get; private set; }

    public Offset EndOffset => _joined?.Follower.EndOffset ?? Offset.Zero;

    public bool IsCaughtUp => _joined?.Follower.IsCaughtUp == true;

    /// <summary>The election; available after <see cref="Join"/>.</summary>
    public QuorumElection Election => _joined!.Election;

    private QuorumFollower Follower => _joined!.Follower;

    /// <summary>Binds the log to the cluster that the store holds. Call before <see cref="Start"/>.</summary>
    /// <param name="cluster">The cluster, of whose log the local copy is a prefix.</param>
    /// <param name="incarnation">Identifies this process.</param>
    /// <param name="onLeader">Is called after each change of <see cref="Leader"/>.</param>
    public void Join(ClusterRecord cluster, Uuid incarnation, Action onLeader)
    {
        var follower = new QuorumFollower(store, cluster, copy, settings, this);
        _joined = new Joined(follower, new QuorumElection(store, follower, settings, $"{incarnation}"), onLeader);
    }

    public void Start(IMetadataFeed feed)
    {
        _feed = feed;
        feed.OnSnapshot(copy.TakeRecords());
        store.Repeat(TickMs, Tick);
    }

    public void Append(IReadOnlyList<IMessage> records, bool isUrgent, Action<AppendOutcome> done)
    {
        Invariant.That(_append is null && Leader is { IsSelf: true });
        var batches = new Queue<List<IMessage>>(MetadataBatches.Split([.. records], QuorumSession.MaxValueBytes));
        var fences = records.Any(record => record is BrokerRegistrationChangeRecord { Fenced: > 0 });
        _append = new PendingAppend(Follower.Leader!, batches, done)
        {
            HurriesUntil = store.Clock.Steady + (fences ? QuorumSession.StoreElectionMs : 0),
        };
        WriteNext(_append);
    }

    /// <inheritdoc cref="QuorumFollower.ReadEnd"/>
    public void ReadEnd(Action<Offset?> done) => store.Run(() => Follower.ReadEnd(done));

    public void CatchUp(Action done) => Follower.ReadEnd(end =>
    {
        _catchingUp.Add((end ?? Offset.Zero, store.Clock.Steady + CatchUpMs, done));
        OnProgress();
    });

    public void SnapshotIfDue(ClusterImage image) => writer.Offer(image, new(EndOffset, Follower.LastEpoch));

    void IQuorumObserver.OnBatches(List<byte[]> batches)
    {
        var loaded = new LoadedMetadata();
        foreach (var bytes in batches)
        {
            RecordBatch.TryRead(bytes, out var batch);
            if (!loaded.TryAdd(batch))
                throw new FormatException($"the batch at offset {batch.BaseOffset} is damaged");
            if (_append is { Outcome: null } append && batch.BaseOffset == append.Offset.Value)
            {
                var isOwn = batch.PartitionLeaderEpoch == append.Leader.Epoch.Value;
                append.Outcome = isOwn ? AppendOutcome.Stored : AppendOutcome.NotLeader;
            }
        }

        writer.Append(batches);
        _feed!.OnCommitted(loaded.Records);
    }

    void IQuorumObserver.OnSnapshot(SnapshotId id, byte[] file)
    {
        if (!MetadataSnapshot.IsValid(file))
            throw new FormatException($"the snapshot at offset {id.EndOffset} is damaged");
        _append?.Outcome ??= AppendOutcome.Unknown;
        writer.Install(id, file);
        _feed!.OnSnapshot(MetadataSnapshot.Records(file));
    }

    public void OnProgress()
    {
        if (Election.Leader != Leader)
            SetLeader(null);
        if (_append is { Outcome: { } outcome } append)
            Continue(append, outcome);
        if (_append is null || Election.Leader is not { IsSelf: true })
            SetLeader(Election.Leader);
        for (var i = 0; i < _catchingUp.Count; i++)
        {
            var (end, deadline, done) = _catchingUp[i];
            if (EndOffset < end && store.Clock.Steady < deadline)
                continue;
            _catchingUp.RemoveAt(i--);
            done();
        }
    }

    private void SetLeader(MetadataLeader? leader)
    {
        if (leader == Leader)
            return;
        Leader = leader;
        _joined!.OnLeader();
    }

    private bool Tick()
    {
        Follower.Tick();
        Election.Tick();
        var now = store.Clock.Steady;
        if (_append is { } append && now >= append.Deadline)
        {
            Election.GiveUp(() => { });
            append.Outcome = AppendOutcome.Unknown;
        }
        else if (_append is { } waiting && now >= waiting.RewritesAt)
        {
            Write(waiting);
        }

        OnProgress();
        UploadIfDue();
        return true;
    }

    private void Continue(PendingAppend append, AppendOutcome outcome)
    {
        if (outcome == AppendOutcome.Stored && append.Batches.Count > 0)
        {
            if (Follower.LastEpoch == append.Leader.Epoch)
            {
                WriteNext(append);
                return;
            }

            outcome = AppendOutcome.NotLeader; // The next controller aborts the transaction.
        }

        _append = null;
        append.Done(outcome);
    }

    private void WriteNext(PendingAppend append)
    {
        using var batch = new RecordBatchBuilder
        {
            BaseOffset = EndOffset.Value,
            PartitionLeaderEpoch = append.Leader.Epoch.Value,
        };
        MetadataFiles.Fill(batch, append.Batches.Dequeue(), store.Clock.Now);
        append.Write = new StoreWrite
        {
            Conditions =
                [(QuorumKeys.Leader, append.Leader.Bytes), (QuorumKeys.End, QuorumKeys.Encode(EndOffset.Value))],
            Puts =
            [
                new(QuorumKeys.End, QuorumKeys.Encode(EndOffset.Value + batch.Count)),
                new(QuorumKeys.Batch(EndOffset), batch.Build().ToArray()),
            ],
        };
        (append.Offset, append.Outcome) = (EndOffset, null);
        append.Deadline = store.Clock.Steady + Election.LostAfterMs;
        Write(append);
    }

    private void Write(PendingAppend append)
    {
        var write = append.Write;
        var now = store.Clock.Steady;
        append.RewritesAt = now + (now < append.HurriesUntil ? QuorumSession.QuickRetryMs : RewriteMs);
        store.Write(write, outcome =>
        {
            if (outcome == WriteOutcome.Applied)
                Follower.Apply(write.Puts);
            else if (outcome == WriteOutcome.Rejected)
                Follower.ReadEnd(_ => { });
        });
    }

    /// <summary>The active controller copies its newest local snapshot to the store, which trims the log there.
    /// </summary>
    private void UploadIfDue()
    {
        if (Leader is not { IsSelf: true } leader || store.Clock.Steady < _uploadsAt
            || writer.SnapshotEnd <= (Follower.Snapshot?.Id.EndOffset ?? Offset.Zero))
            return;
        _uploadsAt = Instant.Never;
        var name = $"{leader.Epoch.Value:D10}-{++_uploads:D10}";
        var fence = new StoreWrite
        {
            Conditions = [(QuorumKeys.Leader, Follower.Leader!.Bytes), (QuorumKeys.Snapshot, Follower.Snapshot?.Bytes)],
        };
        writer.ReadSnapshot(snapshot => store.Post(() =>
        {
            if (snapshot is null)
                OnUploaded(puts: null);
            else
                SnapshotUpload.Run(store, snapshot.Id, name, snapshot.Bytes, fence, OnUploaded);
        }));
    }

    /// <param name="puts">The entries that name the snapshot in the store; null if the upload has failed.</param>
    private void OnUploaded(IReadOnlyList<StoreEntry>? puts)
    {
        _uploadsAt = store.Clock.Steady + (puts is null ? UploadBackoffMs : 0);
        Follower.Apply(puts ?? []);
    }

    private sealed record Joined(QuorumFollower Follower, QuorumElection Election, Action OnLeader);

    /// <summary>The batches of one decision that are still to be written, and the one that is being written.</summary>
    private sealed record PendingAppend(LeaderRecord Leader, Queue<List<IMessage>> Batches, Action<AppendOutcome> Done)
    {
        public Instant HurriesUntil { get; init; }

        public StoreWrite Write { get; set; } = new();

        public Offset Offset { get; set; }

        public Instant RewritesAt { get; set; }

        public Instant Deadline { get; set; }

        public AppendOutcome? Outcome { get; set; }
    }
}
