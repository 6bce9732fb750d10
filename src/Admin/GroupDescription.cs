namespace Millrace.Admin;

public enum GroupType
{
    Classic,
    Consumer,
    Share,
    Streams,
}

/// <summary>A group as the list has it; the state is Kafka's word.</summary>
public sealed record GroupSummary(string Id, GroupType Type, string State, string ProtocolType);

/// <summary>A group with its members.</summary>
public sealed record GroupDescription(
    string Id, GroupType Type, string State, string ProtocolType, string Assignor, IReadOnlyList<GroupMember> Members)
{
    /// <summary>The id of the broker that has the group.</summary>
    public int Coordinator { get; init; }

    /// <summary>Null for classic groups, whose generation is not told.</summary>
    public int? Epoch { get; init; }
}

/// <summary>A member and what it reads.</summary>
public sealed record GroupMember(
    string Id, string? InstanceId, string ClientId, string Host, IReadOnlyList<TopicPartition> Assignment);

/// <summary>A group's place in a partition. What is null is not known: nothing was committed, or there is no leader.
/// </summary>
public sealed record GroupOffset(
    TopicPartition Partition, long? Committed, long? LogStart, long? LogEnd, long? Lag, string Metadata,
    GroupMember? Member);

/// <summary>A position as it is and as it will be.</summary>
public sealed record OffsetChange(TopicPartition Partition, long? Current, long New);

/// <summary>
/// Where a group shall go on, as kafka-consumer-groups has it. Without topics and partitions it is meant for all that
/// the group has a position in.
/// </summary>
public sealed record OffsetReset
{
    private readonly Func<GroupOffset, long, long> _choose;

    private OffsetReset(Func<GroupOffset, long, long> choose) => _choose = choose;

    public IReadOnlyCollection<string> Topics { get; init; } = [];

    public IReadOnlyCollection<TopicPartition> Partitions { get; init; } = [];

    internal DateTimeOffset? Time { get; private init; }

    public static OffsetReset ToEarliest { get; } = new((offset, _) => offset.LogStart!.Value);

    public static OffsetReset ToLatest { get; } = new((offset, _) => offset.LogEnd!.Value);

    /// <summary>Where it is; the end where it has no position yet.</summary>
    public static OffsetReset ToCurrent { get; } = new((offset, _) => offset.Committed ?? offset.LogEnd!.Value);

    public static OffsetReset ToOffset(long wanted) => new((_, _) => wanted);

    /// <summary>Records forward, or back if negative, from where it is.</summary>
    public static OffsetReset ShiftBy(long count) =>
        new((offset, _) => long.CreateSaturating((Int128)(offset.Committed ?? offset.LogEnd!.Value) + count));

    /// <summary>The first record from then on; the end if there is none.</summary>
    public static OffsetReset ToTimestamp(DateTimeOffset time) =>
        new((offset, found) => found < 0 ? offset.LogEnd!.Value : found) { Time = time };

    /// <summary>So long before now.</summary>
    public static OffsetReset ByDuration(TimeSpan duration) => ToTimestamp(DateTimeOffset.UtcNow - duration);

    internal long Of(GroupOffset offset, long atTime) => _choose(offset, atTime);
}

internal static class GroupTypes
{
    /// <summary>Brokers before 3.7 tell no type: there was one.</summary>
    public static GroupType Of(string name) =>
        Enum.TryParse<GroupType>(name, ignoreCase: true, out var type) ? type : GroupType.Classic;
}
