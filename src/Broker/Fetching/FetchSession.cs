using Millrace.Broker.Partitions;
using Millrace.Core.Model;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Fetching;

/// <summary>
/// An incremental fetch session (KIP-227): the partitions that a client fetches repeatedly, cached so that requests and
/// responses carry only changes. Owned by <see cref="FetchSessions"/>; fetches use it under its lock.
/// 1. Each key occurs once.
/// 2. Partitions that returned records move after those that did not.
/// 3. Only a change to the session allocates memory.
/// 4. A follower's idle partitions are set aside until they change, so a fetch costs what its active partitions cost.
/// </summary>
internal sealed class FetchSession : IRecyclable
{
    private const int MaxKeptPartitions = 256;

    /// <summary>Finds what notifies no listener, such as a log start that retention has moved.</summary>
    private const int ReviewMs = 5000;

    private Dictionary<FetchKey, FetchPartition> _byKey = [];
    private List<FetchPartition> _partitions = [];
    private List<FetchPartition> _behind = [];
    private List<FetchPartition>? _takenBack;
    private object? _resolvedBy;
    private FetchAccess _resolvedFor;
    private Instant _reviewAt;

    /// <summary>Held while the session is read or changed; never while waiting.</summary>
    public Lock Gate { get; } = new();

    /// <summary>The session id; 0 until the session is cached.</summary>
    public int Id { get; set; }

    /// <summary>The epoch expected in the next request.</summary>
    public int Epoch { get; private set; } = 1;

    public bool UsesTopicIds { get; set; }

    public bool IsOfFollower { get; set; }

    /// <summary>The principal that created the session; for any other it does not exist.</summary>
    public KafkaPrincipal? Owner { get; set; }

    public int Count => _byKey.Count;

    /// <summary>The session's share of the cache's memory.</summary>
    public long Weight { get; private set; }

    /// <summary>The partitions in read order, without those that are set aside.</summary>
    public List<FetchPartition> Partitions => _partitions;

    /// <summary>Null until <see cref="SetAsideIdle"/> is used, which only a cached session may do.</summary>
    public IdlePartitions? Idle { get; private set; }

    /// <summary>Applies the request's added, changed and forgotten partitions.</summary>
    public void Update(FetchRequest request)
    {
        foreach (var topic in request.Topics)
        {
            foreach (var wanted in topic.Partitions)
                Set(new FetchKey(topic.Topic, topic.TopicId, wanted.Partition), WantedRecords.Of(wanted));
        }

        PutTakenBackFirst();
        var isShorter = false;
        foreach (var topic in request.ForgottenTopicsData)
        {
            foreach (var partition in topic.Partitions)
            {
                if (_byKey.Remove(new FetchKey(topic.Topic, topic.TopicId, partition), out var forgotten))
                {
                    isShorter |= !forgotten.IsSetAside;
                    forgotten.IsSetAside = false;
                    Weight -= forgotten.Weight;
                }
            }
        }

        if (isShorter)
            _partitions.RemoveAll(partition => !_byKey.ContainsKey(partition.Key));
    }

    /// <summary>Advances the epoch that the next request must have.</summary>
    public void Advance() => Epoch = Next(Epoch);

    /// <summary>Returns the next epoch, wrapping around to 1.</summary>
    public static int Next(int epoch) => epoch == int.MaxValue ? 1 : epoch + 1;

    /// <summary>
    /// Looks up and authorizes all partitions if the topics or permissions have changed, or if one is missing, because
    /// its log may open later. It also takes back the idle partitions that have changed.
    /// </summary>
    public void Resolve(LocalReplicas topics, in FetchAccess access, in RequestHeader request)
    {
        while (Idle?.TakeChanged() is { } changed)
            TakeBack(changed);
        PutTakenBackFirst();
        var generation = topics.Generation;
        if (_resolvedBy == generation && _resolvedFor == access)
            return;
        TakeBackAll();
        foreach (var partition in _partitions)
        {
            if (access.Permissions is null || access.Permits(request, partition.NameIn(topics)))
                partition.Resolve(topics, IsOfFollower);
            else
                partition.Deny();
        }

        _resolvedFor = access;
        _resolvedBy = _partitions.TrueForAll(partition => partition.Replica is not null) ? generation : null;
    }

    /// <summary>Call it once the leaders know the follower's positions. Now and then it takes all back.</summary>
    public void SetAsideIdle(int follower, Instant now)
    {
        if (now >= _reviewAt)
        {
            _reviewAt = now + ReviewMs;
            TakeBackAll();
            return;
        }

        Idle ??= new();
        var active = 0;
        for (var i = 0; i < _partitions.Count; i++)
        {
            if (!_partitions[i].TrySetAside(Idle, follower))
                _partitions[active++] = _partitions[i];
        }

        _partitions.RemoveRange(active, _partitions.Count - active);
    }

    /// <summary>Adds the session's local replicas to the list. Call <see cref="Resolve"/> first.</summary>
    public void AddReplicas(List<Partition> replicas)
    {
        foreach (var partition in _partitions)
        {
            if (partition.Replica is { } replica)
                replicas.Add(replica);
        }
    }

    /// <summary>Moves the partitions that returned records to the end, so that the others are served first.</summary>
    public void MoveBehind()
    {
        var front = 0;
        for (var i = 0; i < _partitions.Count; i++)
        {
            var partition = _partitions[i];
            if (partition.HasGot)
                _behind.Add(partition);
            else
                _partitions[front++] = partition;
        }

        foreach (var partition in _behind)
        {
            partition.HasGot = false;
            _partitions[front++] = partition;
        }

        _behind.Clear();
    }

    public void Clear()
    {
        _partitions = RecycledList.Emptied(_partitions);
        if (_byKey.Count > MaxKeptPartitions)
            _byKey = [];
        else
            _byKey.Clear();
        _behind = RecycledList.EmptiedValues(_behind);
        (_resolvedBy, Id, Epoch, Weight, UsesTopicIds, IsOfFollower) = (null, 0, 1, 0, false, false);
        (_resolvedFor, Owner) = (default, null);
    }

    public void Recycle()
    {
        Clear();
        Recycled<FetchSession>.Give(this);
    }

    private void TakeBackAll()
    {
        if (_partitions.Count == _byKey.Count)
            return;
        foreach (var partition in _byKey.Values)
            TakeBack(partition);
        PutTakenBackFirst();
    }

    private void TakeBack(FetchPartition partition)
    {
        if (partition.IsSetAside)
            (_takenBack ??= []).Add(partition);
        partition.IsSetAside = false;
    }

    /// <summary>They have returned no records lately, so they must not wait behind the others' backlog.</summary>
    private void PutTakenBackFirst()
    {
        if (_takenBack is not { Count: > 0 })
            return;
        _partitions.InsertRange(0, _takenBack);
        _takenBack.Clear();
    }

    private void Set(FetchKey key, WantedRecords wanted)
    {
        if (_byKey.TryGetValue(key, out var present))
        {
            present.Update(wanted);
            TakeBack(present);
            return;
        }

        var added = Recycled<FetchPartition>.Take();
        added.Begin(key, UsesTopicIds, wanted);
        _byKey.Add(key, added);
        _partitions.Add(added);
        Weight += added.Weight;
        _resolvedBy = null;
    }
}
