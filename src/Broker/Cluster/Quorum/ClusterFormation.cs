using Millrace.Core.Controller;
using Millrace.Core.Model;

namespace Millrace.Broker.Cluster.Quorum;

/// <summary>
/// Joins the cluster that the store holds, or forms it if the store has none. The nodes first announce what their
/// directories hold, and the one that the <see cref="RollCall"/> names starts the log with a snapshot of its metadata.
/// 1. A node never joins a store that lacks metadata which the node has. If no broker has served on that store and no
/// user has changed it, it is abandoned and rebuilt. Otherwise the node objects, and waits for an operator.
/// 2. A directory with topics of another cluster is refused and left unchanged.
/// 3. A store that has lost a change of the voters gets the newest list of any node.
/// </summary>
internal sealed class ClusterFormation(
    QuorumSession store, ClusterSettings settings, MemberDirectory directory, NodeMetadata metadata,
    IRandomness randomness)
{
    private const int PollMs = 100;

    /// <summary>How long a rebuild waits for brokers that its newest copy does not know, and so cannot wait for.
    /// </summary>
    private const int GraceMs = 1500;

    private Instant? _completeSince;
    private (string Generation, bool IsSuperseded)? _abandoned;
    private string? _objectsTo;
    private bool _isBusy;

    /// <summary>What the node waits for, as the end of a sentence.</summary>
    public string WaitingFor { get; private set; } = "";

    private string RecoverCommand => "'millrace cluster recover --bootstrap-controller "
        + $"{string.Join(',', settings.Voters.Select(voter => voter.Address))}'";

    private MetadataCopy Copy => directory.Copy;

    /// <summary>Calls back once the local copy is a prefix of the cluster's log. A refusal fails the session.</summary>
    public void Start(Action<ClusterRecord> onJoined)
    {
        directory.RefusePartitionsWithoutMetadata();
        WaitingFor = NoQuorum();
        store.Repeat(PollMs, () =>
        {
            if (_isBusy || directory.HasJoined)
                return !directory.HasJoined;
            _isBusy = true;
            store.ReadState(range => OnState(range is null ? null : new StoreState(range), onJoined));
            return true;
        });
    }

    private void OnState(StoreState? state, Action<ClusterRecord> onJoined)
    {
        _isBusy = false;
        if (state is null)
            WaitingFor = NoQuorum();
        else if (LostVoters(state) is { } voters)
            Restore(state, voters);
        else if (state.Cluster is not { } cluster)
            TakePart(state);
        else if (cluster.Generation != _objectsTo)
            Examine(state, cluster, onJoined);
        else
            WaitingFor = Operator();
    }

    /// <summary>This node's list of voters, if the store has an older one.</summary>
    private VoterList? LostVoters(StoreState state)
    {
        var own = state.Cluster is not { } cluster ? settings.Known.Newest
            : cluster.Generation == directory.Generation ? directory.Voters
            : null;
        return own?.Epoch > (state.Voters?.Epoch ?? 0) ? own : null;
    }

    private void Restore(StoreState state, VoterList voters) => Write(new StoreWrite
    {
        Conditions = [.. state.Unchanged(QuorumKeys.Cluster, QuorumKeys.Voters)],
        Puts = [new(QuorumKeys.Voters, voters.Bytes)],
    });

    private string NoQuorum() => settings switch
    {
        { EtcdEndpoints.Count: > 0 } => $"etcd at {string.Join(',', settings.EtcdEndpoints)}",
        { Voters: [] } => $"the voters at {string.Join(',', settings.BootstrapServers)}: one of a running cluster, or "
            + "all of a new one",
        { Voters: [var only], IsVoter: false } => $"the controller {only}, which must have process.roles=controller: "
            + "a broker that is its own only voter runs alone",
        _ => $"the voters {string.Join(',', settings.Voters)}: a new cluster needs all, an existing one a majority. If "
            + $"a majority has lost its data, run {RecoverCommand}",
    };

    private string Operator() => "an operator: it has metadata that the quorum lacks, and the quorum has since been "
        + $"used without it. {RecoverCommand} shows both, and lets you choose";

    private void Examine(StoreState state, ClusterRecord cluster, Action<ClusterRecord> onJoined)
    {
        var rebuilt = RebuiltRecord.In(state);
        var standing = directory.StandingIn(cluster, rebuilt, state.End);
        if (standing == Standing.Behind)
        {
            Join();
            return;
        }

        _isBusy = true;
        if (standing == Standing.Ahead)
        {
            Contest(state, cluster, sharesEpochs: false);
            return;
        }

        StoreHistory.Contains(store, state, Copy.End.EndOffset, Copy.LastHeader, isContained =>
        {
            _isBusy = isContained == false;
            if (isContained == true)
                Join();
            else if (isContained == false)
                Contest(state, cluster, sharesEpochs: true);
        });

        void Join()
        {
            if (!settings.Known.TryJoin(state.Voters, cluster.VoterIds))
            {
                RefuseVoters(cluster);
                return;
            }

            directory.Join(cluster, rebuilt);
            if (state[QuorumKeys.Objections + settings.NodeId] is not null)
                Write(new StoreWrite { Deletes = [QuorumKeys.Only(QuorumKeys.Objections + settings.NodeId)] });
            metadata.FirstProducerId = rebuilt?.FirstProducerId ?? 0;
            onJoined(cluster);
        }
    }

    /// <summary>The voters may have been changed since the store was read, so only a setting is refused.</summary>
    private void RefuseVoters(ClusterRecord cluster)
    {
        WaitingFor = $"the addresses of the voters {cluster.VoterIds}: give them in controller.quorum.voters";
        if (settings.Known.Newest.Epoch == 0)
        {
            throw new IOException($"controller.quorum.voters names the nodes {RollCall.VoterIds(settings)}, but the "
                + $"voters of cluster {cluster.ClusterId} are {cluster.VoterIds}. Give it all of those.");
        }
    }

    /// <summary>This node has metadata that the store lacks.</summary>
    private void Contest(StoreState state, ClusterRecord cluster, bool sharesEpochs) =>
        StoreHistory.Beyond(store, state, sharesEpochs || IsEarlier(state, cluster) ? Copy : null, history =>
        {
            _isBusy = false;
            var hasOtherData = directory.Announcement.Lineage != cluster.Lineage
                && state[QuorumKeys.Snapshot] is not null;
            if (history is { IsUnused: true } && !hasOtherData)
            {
                var order = new RebuildOrder(cluster.Generation, settings.NodeId, IsChosen: false, SetAside: []);
                Write(order.Abandon(state), () => directory.Log(
                    "The quorum lacks metadata that this node has, so its voters were restored from a backup or have "
                    + "lost their disks. It is rebuilt from the newest copy of any node."));
            }
            else if (history is not null)
            {
                var objection = new Objection(
                    directory.Announcement, sharesEpochs, history.Served, directory.FirstTopics());
                var write = new StoreWrite
                {
                    Conditions = [.. state.Unchanged(QuorumKeys.Cluster)],
                    Puts = [new(QuorumKeys.Objections + settings.NodeId, objection.Bytes)],
                };
                Write(write, () => _objectsTo = cluster.Generation);
            }
        });

    /// <summary>Whether the store has returned to a generation before that of the copy. Rebuilds skip offsets.
    /// </summary>
    private bool IsEarlier(StoreState state, ClusterRecord cluster) =>
        directory.Announcement.Lineage == cluster.Lineage && state.End < Copy.End.EndOffset.Value;

    private void TakePart(StoreState state)
    {
        var order = RebuildOrder.In(state);
        var isAbandoned = directory.Generation.Length > 0 && order?.Generation == directory.Generation;
        if (isAbandoned && _abandoned?.Generation != directory.Generation)
        {
            _isBusy = true;
            StoreHistory.Contains(store, state, Copy.End.EndOffset, Copy.LastHeader, isContained =>
            {
                _isBusy = false;
                _abandoned = isContained is { } isSuperseded ? (directory.Generation, isSuperseded) : null;
            });
            return;
        }

        if (state.Voters is { } stored)
            settings.Known.Learn(stored);
        var own = directory.Announcement with
        {
            IsSuperseded = isAbandoned && _abandoned!.Value.IsSuperseded,
            VoterIds = RollCall.VoterIds(settings),
        };
        var key = QuorumKeys.Announcements + settings.NodeId;
        var rollCall = new RollCall(state, settings);
        if (state[key]?.SequenceEqual(own.Bytes) != true)
        {
            Write(new StoreWrite
            {
                Conditions = [.. state.Unchanged(QuorumKeys.Cluster, QuorumKeys.Rebuild)],
                Puts = [new(key, own.Bytes)],
            });
        }
        else if (Obstacle(state, rollCall) is { } obstacle)
        {
            WaitingFor = obstacle;
            _completeSince = null;
        }
        else if (!rollCall.IsRebuild || store.Clock.Steady >= (_completeSince ??= store.Clock.Steady) + GraceMs)
        {
            Form(state, rollCall, order);
        }
    }

    /// <summary>Why this node does not form the cluster now; null if it does.</summary>
    private string? Obstacle(StoreState state, RollCall rollCall)
    {
        if (state[QuorumKeys.Founder] is { } value && QuorumKeys.Decode(value, 1)[0] is var founder)
            return founder == $"{settings.NodeId}" ? null : $"node {founder} to form the cluster from its data";
        if (!settings.IsVoter && !rollCall.IsRebuild)
            return "the voters to form the cluster";
        if (rollCall.Missing.Count > 0)
        {
            return $"node {string.Join(" and ", rollCall.Missing)} to start with the same controller.quorum.voters, "
                + "because the cluster is formed from the node that has the most data"
                + (rollCall.IsRebuild ? $". To continue without a broker that is lost, run {RecoverCommand}" : "");
        }

        return rollCall.Source == settings.NodeId ? null : $"node {rollCall.Source} to form the cluster from its data";
    }

    private void Form(StoreState state, RollCall rollCall, RebuildOrder? order)
    {
        var unchanged = new StoreWrite
        {
            Conditions =
            [
                .. state.Unchanged(settings.Voters.Select(voter => QuorumKeys.Announcements + voter.Id)),
                .. state.Unchanged(QuorumKeys.Founder, QuorumKeys.Cluster, QuorumKeys.Rebuild, QuorumKeys.Voters),
            ],
        };
        var end = Copy.End;
        var cluster = directory.NewCluster(randomness);
        if (end.EndOffset == Offset.Zero)
        {
            directory.RefusePartitionsWithoutCopy();
            if (settings.MayFormEmpty())
                Write(Forming(unchanged, cluster, end));
            else
                WaitingFor = "the remote store, which may have a backup to restore";
        }
        else if (directory.Generation.Length > 0)
        {
            FormAgain(unchanged, cluster, rollCall, order);
        }
        else if (state[QuorumKeys.Founder] is null)
        {
            // Only the one founder marks its directory, so another node with data can still run alone.
            Write(unchanged with { Puts = [new(QuorumKeys.Founder, QuorumKeys.Encode(settings.NodeId))] });
        }
        else
        {
            directory.Mark(cluster);
            Upload(Forming(unchanged, cluster, end), cluster, end, directory.Image);
        }
    }

    private void FormAgain(StoreWrite unchanged, ClusterRecord cluster, RollCall rollCall, RebuildOrder? order)
    {
        var rebuild = Rebuild.Beyond(
            rollCall.Related.Max(it => Math.Max(it.Epoch, it.HighestEpoch)), rollCall.Related.Max(it => it.End),
            rollCall.Related.Max(it => it.NextProducerId), Copy.ChangedAt, store.Clock.Now);
        var start = new SnapshotId(new Offset(rebuild.EndOffset), new LeaderEpoch(rebuild.Epoch));

        // An operator's choice also overrules the newer copies that have announced.
        var source = order is { IsChosen: true }
            ? rollCall.Related.MaxBy(it => (it.Epoch, it.End))!
            : directory.Announcement;
        var rebuilt = new RebuiltRecord(
            order?.Generation ?? "", source.Epoch, source.End, rebuild.FirstProducerId, order?.SetAside ?? []);
        var forming = Forming(unchanged, cluster, start);
        Upload(
            forming with { Puts = [.. forming.Puts, new(QuorumKeys.Rebuilt, rebuilt.Bytes)] }, cluster, start,
            rebuild.Apply(directory.Image));
    }

    private static StoreWrite Forming(StoreWrite unchanged, ClusterRecord cluster, SnapshotId end) => unchanged with
    {
        Puts =
        [
            new(QuorumKeys.Cluster, cluster.Bytes), new(QuorumKeys.End, QuorumKeys.Encode(end.EndOffset.Value)),
            new(QuorumKeys.Leader, new LeaderRecord(end.Epoch, -1, "-").Bytes),
            new(QuorumKeys.Pulse, new PulseRecord(end.Epoch, PulseRecord.Resigned).Bytes),
        ],
        Deletes =
        [
            QuorumKeys.Only(QuorumKeys.Rebuild), QuorumKeys.Only(QuorumKeys.GivenUp),
            (QuorumKeys.Batch(end.EndOffset), QuorumKeys.After(QuorumKeys.Log)),
        ],
    };

    private void Upload(StoreWrite forming, ClusterRecord cluster, SnapshotId end, ClusterImage image)
    {
        _isBusy = true;
        var file = MetadataSnapshot.Encode(end, image.Records(), new LoadedMetadata(), store.Clock.Now);
        SnapshotUpload.Run(
            store, end, $"{end.Epoch.Value:D10}-{cluster.Generation}", file, forming, _ => _isBusy = false);
    }

    private void Write(StoreWrite write, Action? onApplied = null)
    {
        _isBusy = true;
        store.Write(write, outcome =>
        {
            _isBusy = false;
            if (outcome == WriteOutcome.Applied)
                onApplied?.Invoke();
        });
    }
}
