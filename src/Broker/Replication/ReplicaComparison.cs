using Millrace.Base;
using Millrace.Broker.Fetching;
using Millrace.Broker.Partitions;
using Millrace.Broker.Partitions.Tasks;
using Millrace.Core.Model;

namespace Millrace.Broker.Replication;

/// <summary>
/// Compares the digests of scrubbed ranges with those of the other in-sync replicas. Every replica does so for itself.
/// 1. It asks the leader first, and further replicas only until one agrees.
/// 2. A replica is replaced only if a majority of all replicas agree on other records. Otherwise nothing says which is
/// right, and the difference is reported.
/// </summary>
/// <param name="replace">Makes a replica fetch everything from an offset again, or calls back if it cannot.</param>
internal sealed class ReplicaComparison(
    ReplicationSetup setup, ILoop loop, Action<Partition, Offset, Action> replace) : IReplicaComparison
{
    private const string ReplicasDiffer = "replicas_differ";

    private readonly OrderedDictionary<PeerAddress, IPeerChannel> _channels = [];
    private readonly HashSet<Partition> _foundInPass = [];
    private readonly List<Partition> _reported = [];
    private readonly HashSet<int> _silent = []; // waiting for their timeouts at every step would stall the pass
    private Instant _asksAllAt;

    public void Compare(Partition replica, ScrubbedRange range, Action<Agreement> done)
    {
        const long silentMs = 60_000;
        if (loop.Steady >= _asksAllAt)
        {
            _silent.Clear();
            _asksAllAt = loop.Steady + silentMs;
        }

        var image = replica.Image;
        var isCompared = replica.IsInIsr && !replica.Log.IsIncomplete;
        var peers = image.Isr.Where(id => isCompared && id != setup.NodeId && !_silent.Contains(id));
        Ask(new Vote(replica, range, new(peers.OrderBy(id => id != image.Leader)), done));
    }

    public void EndPass()
    {
        foreach (var channel in _channels.Values)
            channel.Dispose();
        _channels.Clear();
        foreach (var replica in _reported.Where(it => !_foundInPass.Contains(it)))
            setup.Log.Resolve(ReplicasDiffer, replica.Id.ToString());
        _reported.RemoveAll(it => !_foundInPass.Contains(it));
        _foundInPass.Clear();
    }

    private void Ask(Vote vote)
    {
        while (vote.Peers.TryDequeue(out var peer))
        {
            if (setup.AddressOf(peer) is not { } address)
                continue;
            if (!_channels.TryGetValue(address, out var channel))
                _channels[address] = channel = setup.Open(loop, address, "scrub");
            var timesOutAt = loop.Steady + setup.Settings.TimeoutMs;
            Verification.Request(channel, setup, vote.Replica, vote.Range.From, vote.Range.End, found =>
            {
                if (loop.Steady >= timesOutAt)
                    _silent.Add(peer);
                vote.HasResponse |= found is not null;
                OnResponse(vote, peer, found?.Digest);
            });
            return;
        }

        if (vote.Others.Count > 0)
            OnDifference(vote);
        vote.Done(vote.Others.Count > 0 ? Agreement.Differs : vote.HasResponse ? Agreement.Equal : Agreement.Unknown);
    }

    private void OnResponse(Vote vote, int peer, long? digest)
    {
        if (digest == DigestFetch.OnWire(vote.Range.Digest))
        {
            vote.Done(Agreement.Equal);
            return;
        }

        if (digest is { } other)
            vote.Others.Add((peer, other));
        Ask(vote);
    }

    private void OnDifference(Vote vote)
    {
        var (replica, range) = (vote.Replica, vote.Range);
        var largest = vote.Others.GroupBy(it => it.Digest, it => it.Node).MaxBy(nodes => nodes.Count())!.ToList();
        var nodes = string.Join(" and ", largest);
        if (2 * largest.Count > replica.Image.Replicas.Length)
        {
            setup.Log.Error($"{replica.Id.As("partition")} has other records between offsets {range.From.As("from")} "
                + $"and {(range.End + -1).As("to")} than nodes {nodes.As("nodes")}, which agree. It is copied again "
                + $"from there.");
            replace(replica, range.From, () => loop.Post(() => Report(
                vote, $"nodes {nodes}, and cannot be copied again before its own are saved",
                "Free space in its data directory, or repair the disk. Then restart this node.")));
            return;
        }

        Report(
            vote, $"node {nodes}, and no majority of its replicas says which are right",
            "Compare them with 'millrace log dump' (docs/operate/replicas.md, Replicas that differ).");
    }

    private void Report(Vote vote, string others, string remedy)
    {
        var (replica, range) = (vote.Replica, vote.Range);
        if (!_foundInPass.Add(replica))
            return;
        if (!_reported.Contains(replica))
            _reported.Add(replica);
        setup.Log.Report(new Problem(
            ReplicasDiffer, ProblemSeverity.Error,
            $"{replica.Id} has other records between offsets {range.From} and {range.End + -1} than {others}.", remedy)
        {
            Subject = replica.Id.ToString(),
        });
    }

    /// <param name="Peers">The replicas that are still to be asked.</param>
    private sealed record Vote(Partition Replica, ScrubbedRange Range, Queue<int> Peers, Action<Agreement> Done)
    {
        public bool HasResponse { get; set; }

        /// <summary>The replicas that have another digest.</summary>
        public List<(int Node, long Digest)> Others { get; } = [];
    }
}
