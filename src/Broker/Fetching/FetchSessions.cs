using Millrace.Core.Model;

namespace Millrace.Broker.Fetching;

/// <summary>
/// The node's bounded cache of fetch sessions (KIP-227). Owned by the fetch handler and used from any loop.
/// 1. It holds at most <paramref name="slots"/> sessions, with a total weight of at most <see cref="MaxWeight"/>.
/// 2. A new session evicts the least recently used one if that was idle for <see cref="IdleMs"/>; otherwise the
/// smallest that is older than that and smaller than the new one.
/// 3. If nothing can be evicted, a consumer fetches without a session, and a follower gets an extra slot.
/// </summary>
internal sealed class FetchSessions(int slots, IRandomness randomness)
{
    /// <summary>The maximum number of partitions in all sessions, given typical topic names.</summary>
    public const long MaxWeight = 1_000_000;

    private const long IdleMs = 120_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<int, Slot> _slots = [];
    private long _weight;

    public int Count
    {
        get
        {
            lock (_gate)
                return _slots.Count;
        }
    }

    /// <summary>See <see cref="MaxWeight"/>.</summary>
    public long Weight => Volatile.Read(ref _weight);

    public FetchSession? Find(int id)
    {
        lock (_gate)
            return _slots.GetValueOrDefault(id)?.Session;
    }

    public void Remove(int id)
    {
        lock (_gate)
            RemoveSlot(id);
    }

    /// <summary>Caches the session and assigns its id. If the cache is full, the id stays 0.</summary>
    public void TryAdd(FetchSession session, Instant now)
    {
        lock (_gate)
        {
            if (_slots.Count >= slots)
                Evict(session.Count, now);
            if ((_slots.Count >= slots && !session.IsOfFollower) || _weight + session.Weight > MaxWeight)
                return;
            session.Id = NewId();
            _slots[session.Id] = new Slot(session, now);
            Use(session, now);
        }
    }

    /// <summary>Records a use of the session. Returns false if it grew too large and was evicted.</summary>
    public bool Touch(FetchSession session, Instant now)
    {
        lock (_gate)
        {
            if (_slots.ContainsKey(session.Id))
                Use(session, now);
            if (_weight <= MaxWeight)
                return true;
            RemoveSlot(session.Id);
            return false;
        }
    }

    private void Use(FetchSession session, Instant now)
    {
        var slot = _slots[session.Id];
        _weight += session.Weight - slot.Weight;
        slot.Weight = session.Weight;
        slot.Count = session.Count;
        slot.LastUsed = now;
    }

    private void Evict(int count, Instant now)
    {
        if (_slots.Count == 0)
            return;
        var idle = _slots.MinBy(slot => slot.Value.LastUsed);
        if (idle.Value.LastUsed + IdleMs < now)
        {
            RemoveSlot(idle.Key);
            return;
        }

        var old = _slots.Where(slot => slot.Value.Created + IdleMs < slot.Value.LastUsed).ToList();
        if (old.Count == 0)
            return;
        var smallest = old.MinBy(slot => (slot.Value.Count, slot.Key));
        if (smallest.Value.Count < count)
            RemoveSlot(smallest.Key);
    }

    private void RemoveSlot(int id)
    {
        if (_slots.Remove(id, out var slot))
            _weight -= slot.Weight;
    }

    private int NewId()
    {
        int id;
        do
            id = (int)(randomness.NewUuid().Low & int.MaxValue);
        while (id == 0 || _slots.ContainsKey(id));
        return id;
    }

    private sealed class Slot(FetchSession session, Instant created)
    {
        public FetchSession Session => session;

        public Instant Created => created;

        public Instant LastUsed { get; set; }

        public int Count { get; set; }

        public long Weight { get; set; }
    }
}
