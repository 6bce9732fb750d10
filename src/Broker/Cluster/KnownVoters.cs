namespace Millrace.Broker.Cluster;

/// <summary>
/// The voters as this process knows them. Thread-safe.
/// 1. <see cref="Newest"/> serves only to reach the quorum store. It may come from the settings or from other nodes.
/// 2. Once the node has joined its cluster, <see cref="InForce"/> comes only from the store, and its epoch only rises.
/// </summary>
/// <param name="seed">controller.quorum.voters</param>
internal sealed class KnownVoters(IReadOnlyList<Voter> seed)
{
    private readonly Lock _lock = new();
    private volatile VoterList _newest = new(0, seed);
    private volatile VoterList? _stored;
    private volatile VoterList? _inForce;
    private volatile bool _isMisplaced;
    private long _relocatedEpoch = -1;

    public VoterList Newest => _newest;

    public VoterList InForce => _inForce ?? _newest;

    public bool HasJoined => _inForce is not null;

    /// <summary>The store's value, for the condition of a write; null while the voters have never been changed.
    /// </summary>
    public byte[]? StoredValue => _stored is { Epoch: > 0 } stored ? stored.Bytes : null;

    /// <summary>Whether the store still has the addresses from before <see cref="Relocate"/>.</summary>
    public bool IsRelocated => _stored is { } stored && !stored.HasVotersOf(InForce.Voters);

    /// <summary>Whether this voter does not reach itself at its address in the list, so that other nodes may not.
    /// </summary>
    public bool IsMisplaced
    {
        get => _isMisplaced;
        set => _isMisplaced = value;
    }

    /// <summary>Begins a run of the node. Until the first change, the setting gives the voters' addresses.</summary>
    /// <param name="copy">The list in the data directory; null if there is none.</param>
    public void Start(VoterList? copy)
    {
        lock (_lock)
        {
            _newest = copy is not { Voters.Count: > 0 } ? new VoterList(0, seed)
                : copy.Epoch == 0 ? copy.At(seed)
                : copy;
            _stored = null;
            _inForce = null;
            _relocatedEpoch = -1;
        }
    }

    /// <summary>Takes another node's list, if it is newer.</summary>
    public void Learn(VoterList list)
    {
        lock (_lock)
            _newest = list.Epoch > _newest.Epoch ? list : _newest;
    }

    /// <summary>Takes the list of the running voters, whatever its epoch.</summary>
    public void Adopt(VoterList list)
    {
        lock (_lock)
            _newest = list;
    }

    /// <summary>Takes the addresses of the setting, at which all voters have been found.</summary>
    public void Relocate()
    {
        lock (_lock)
        {
            _relocatedEpoch = _newest.Epoch;
            _newest = Placed(_newest);
            _inForce = _stored is null ? null : Placed(_stored);
        }
    }

    /// <summary>Takes the store's voters. Returns false if this node lacks their addresses.</summary>
    /// <param name="stored">The store's list; null if the voters have never been changed.</param>
    /// <param name="founderIds">The ids of the voters that formed the cluster, sorted and separated by commas.</param>
    public bool TryJoin(VoterList? stored, string founderIds)
    {
        lock (_lock)
        {
            var founders = founderIds.Split(',');
            var known = _newest.Voters.Concat(seed).DistinctBy(voter => voter.Id);
            var list = stored ?? new VoterList(0, [.. known.Where(voter => founders.Contains($"{voter.Id}"))]);
            if (stored is null && list.Ids != founderIds)
                return false;
            _stored = list;
            _inForce = Placed(list);
            _newest = _inForce;
            return true;
        }
    }

    /// <summary>Takes a list that is, or was, in the store that this node has joined.</summary>
    public void Observe(VoterList list)
    {
        lock (_lock)
        {
            if (_stored is null || list.Epoch <= _stored.Epoch)
                return;
            _stored = list;
            _inForce = Placed(list);
            _newest = list.Epoch > _newest.Epoch ? _inForce : _newest;
        }
    }

    private VoterList Placed(VoterList list) => list.Epoch == _relocatedEpoch ? list.At(seed) : list;
}
