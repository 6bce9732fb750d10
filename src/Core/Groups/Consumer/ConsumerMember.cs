using System.Collections.Immutable;
using Millrace.Core.Groups.Classic;
using Millrace.Core.Groups.Modern;

namespace Millrace.Core.Groups.Consumer;

/// <summary>The stored state of a consumer group member.</summary>
internal sealed record ConsumerMember(string MemberId) : ModernMember(MemberId)
{
    /// <summary>The pattern that the member subscribes to in addition to named topics; "" if none.</summary>
    public string SubscribedTopicRegex { get; init; } = "";

    /// <summary>The assignor that the member requests; null lets the broker choose.</summary>
    public string? ServerAssignor { get; init; }

    /// <summary>Set while the member uses the classic protocol.</summary>
    public ClassicProtocols? Classic { get; init; }

    /// <summary>The assigned partitions, each with the epoch at which it was assigned (KIP-1251).</summary>
    public ImmutableSortedDictionary<TopicIdPartition, int> Assigned { get; init; } = Nothing;

    /// <summary>The partitions that the member must revoke and may still own.</summary>
    public ImmutableSortedDictionary<TopicIdPartition, int> PendingRevocation { get; init; } = Nothing;

    public static ImmutableSortedDictionary<TopicIdPartition, int> Nothing { get; } =
        ImmutableSortedDictionary<TopicIdPartition, int>.Empty;

    /// <summary>The partitions that no other member may be given: assigned or pending revocation.</summary>
    public IEnumerable<TopicIdPartition> Held => Assigned.Keys.Concat(PendingRevocation.Keys);

    /// <summary>Whether the member holds the partition, and the epoch at which it was assigned.</summary>
    public bool Holds(TopicIdPartition partition, out int epoch) =>
        Assigned.TryGetValue(partition, out epoch) || PendingRevocation.TryGetValue(partition, out epoch);

    /// <summary>Whether both members have the same metadata record.</summary>
    public bool IsDescribedAs(ConsumerMember other) =>
        InstanceId == other.InstanceId && RackId == other.RackId && ClientId == other.ClientId
        && ClientHost == other.ClientHost && RebalanceTimeoutMs == other.RebalanceTimeoutMs
        && ServerAssignor == other.ServerAssignor && SubscribesAs(other) && Equals(Classic, other.Classic);

    public bool SubscribesAs(ConsumerMember other) =>
        SubscribedTopicRegex == other.SubscribedTopicRegex
        && SubscribedTopicNames.SetEquals(other.SubscribedTopicNames);

    /// <summary>Whether both members have the same assignment record.</summary>
    public bool IsAssignedAs(ConsumerMember other) =>
        Epoch == other.Epoch && PreviousEpoch == other.PreviousEpoch && State == other.State
        && Assigned.SequenceEqual(other.Assigned) && PendingRevocation.SequenceEqual(other.PendingRevocation);
}

/// <summary>The session timeout and protocols that a classic member sent in JoinGroup.</summary>
internal sealed record ClassicProtocols(int SessionTimeoutMs, MemberProtocol[] Protocols)
{
    public bool Equals(ClassicProtocols? other) =>
        other is not null && SessionTimeoutMs == other.SessionTimeoutMs
        && Protocols.Length == other.Protocols.Length
        && Protocols.Zip(other.Protocols).All(pair =>
            pair.First.Name == pair.Second.Name && pair.First.Metadata.AsSpan().SequenceEqual(pair.Second.Metadata));

    public override int GetHashCode() => HashCode.Combine(SessionTimeoutMs, Protocols.Length);
}
