using Millrace.Broker.Partitions;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Fetching;

/// <summary>Identifies a partition in a fetch: by topic name, or from version 13 by topic id.</summary>
internal readonly record struct FetchKey(string Topic, Uuid TopicId, int Partition);

/// <summary>A client's fetch parameters for one partition; -1 if not specified.</summary>
internal readonly record struct WantedRecords(
    long FetchOffset, int PartitionMaxBytes, int CurrentLeaderEpoch, int LastFetchedEpoch, long LogStartOffset,
    long HighWatermark)
{
    /// <summary>Whether the follower has refused the batch that it last got at this offset.</summary>
    public bool WasCorrupt { get; init; }

    public static WantedRecords Of(FetchRequest.FetchPartition wanted) => new(
        wanted.FetchOffset, wanted.PartitionMaxBytes, wanted.CurrentLeaderEpoch, wanted.LastFetchedEpoch,
        wanted.LogStartOffset, wanted.HighWatermark)
    {
        WasCorrupt = wanted.WasCorrupt,
    };
}

/// <summary>
/// A partition in a fetch: the client's position and, in a session, the offsets last sent to the client.
/// </summary>
internal sealed class FetchPartition : IRecyclable, IAppendListener
{
    private const int NameCharactersPerUnit = 64;

    private Offset _sentHighWatermark = Offset.None;
    private Offset _sentLogStartOffset = Offset.None;
    private bool _isNamedById;
    private IdlePartitions? _idle;

    public FetchKey Key { get; private set; }

    /// <summary>The client's latest fetch parameters.</summary>
    public WantedRecords Wanted { get; private set; }

    /// <summary>Whether the leader knows a follower's position and needs no further report of it.</summary>
    public bool IsReported { get; set; }

    /// <summary>Whether the partition returned records and must still be moved to the end of the session.</summary>
    public bool HasGot { get; set; }

    /// <summary>Whether its session has set it aside, so that no fetch looks at it.</summary>
    public bool IsSetAside { get; set; }

    /// <summary>Whether its next change must be queued. <see cref="IdlePartitions"/> owns this.</summary>
    public bool IsWatched { get; set; }

    /// <summary>The local replica; null if there is none.</summary>
    public Partition? Replica { get; private set; }

    /// <summary>The error to return when <see cref="Replica"/> is null.</summary>
    public ErrorCode Missing { get; private set; }

    /// <summary>The partition's share of the session cache's memory: 1 for a typical topic name.</summary>
    public int Weight => 1 + (Key.Topic.Length / NameCharactersPerUnit);

    bool IAppendListener.IsFollower => true;

    private bool WasKnown { get; set; }

    /// <summary>Whether a follower has all records and offsets, and the leader knows that.</summary>
    private bool IsIdle => IsReported && _sentHighWatermark.Value == Wanted.FetchOffset
        && Replica?.IsIdleAt(_sentLogStartOffset, _sentHighWatermark) == true;

    /// <summary>Initializes this object for a partition.</summary>
    public void Begin(FetchKey key, bool isNamedById, WantedRecords wanted) =>
        (Key, _isNamedById, Wanted) = (key, isNamedById, wanted);

    public void Update(WantedRecords wanted)
    {
        if (wanted.CurrentLeaderEpoch != Wanted.CurrentLeaderEpoch)
            _sentHighWatermark = Offset.None;
        (Wanted, IsReported) = (wanted, false);
    }

    public HostedTopic? TopicIn(LocalReplicas topics) =>
        _isNamedById ? topics.Find(Key.TopicId) : topics.Find(Key.Topic);

    /// <summary>The topic's name; null for an unknown id.</summary>
    public string? NameIn(LocalReplicas topics) => _isNamedById ? topics.Find(Key.TopicId)?.Name : Key.Topic;

    /// <summary>Makes the partition unreadable, in place of <see cref="Resolve"/>.</summary>
    public void Deny() => (Replica, Missing, IsReported) = (null, ErrorCode.TopicAuthorizationFailed, false);

    /// <summary>Looks up the partition. A topic id that was known and is now deleted is not UNKNOWN_TOPIC_ID.</summary>
    /// <param name="isFollower">Followers fetch every partition, so they must not make unused logs open.</param>
    public void Resolve(LocalReplicas topics, bool isFollower)
    {
        var topic = TopicIn(topics);
        WasKnown |= topic is not null;
        Replica = isFollower ? LocalReplicas.Peek(topic, Key.Partition) : LocalReplicas.Find(topic, Key.Partition);
        Missing = topic is null && _isNamedById && !WasKnown
            ? ErrorCode.UnknownTopicId
            : LocalReplicas.WhyMissing(topic, Key.Partition);
        IsReported = false;
    }

    /// <summary>Returns true if the partition is idle. Its next change is then reported.</summary>
    public bool TrySetAside(IdlePartitions idle, int follower)
    {
        if (!IsIdle)
            return false;
        _idle = idle;
        idle.Watch(this);
        Replica!.ListenFor(follower, this);
        return IsSetAside = IsIdle; // An append may have come before the registration.
    }

    void IAppendListener.OnAppended() => _idle!.OnChanged(this);

    /// <summary>Whether a follower has yet to learn the high watermark (KIP-1166) or the log start.</summary>
    public bool HasCommitNews(in FetchedPartition found) =>
        (found.HighWatermark > _sentHighWatermark && found.HighWatermark.Value > Wanted.HighWatermark)
        || (found.LogStartOffset > _sentLogStartOffset && found.LogStartOffset.Value > Wanted.LogStartOffset);

    /// <summary>
    /// Whether an incremental response includes the partition: it has records, an error, or a changed high watermark or
    /// log start offset.
    /// </summary>
    public bool IsNews(in FetchedPartition found) =>
        found.Slice.Length > 0 || found.IsFailure
        || found.HighWatermark != _sentHighWatermark || found.LogStartOffset != _sentLogStartOffset;

    /// <summary>
    /// Records the offsets sent to the client. After an error, the next response includes the partition.
    /// </summary>
    public void MarkSent(in FetchedPartition found)
    {
        _sentHighWatermark = found.IsFailure ? Offset.None : found.HighWatermark;
        _sentLogStartOffset = found.LogStartOffset;
    }

    public void Clear()
    {
        (_sentHighWatermark, _sentLogStartOffset) = (Offset.None, Offset.None);
        (Key, Wanted, Replica, Missing) = (default, default, null, ErrorCode.None);
        (_isNamedById, HasGot, WasKnown, IsReported) = (false, false, false, false);
    }

    public void Recycle()
    {
        Clear();
        Recycled<FetchPartition>.Give(this);
    }
}
