using System.Collections.Immutable;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Groups.Modern;

/// <summary>An assignor's view of a member: its subscribed topics and its previous target assignment.</summary>
internal sealed record AssignedMember(
    string MemberId,
    string? InstanceId,
    ImmutableSortedSet<Uuid> Topics,
    ImmutableSortedSet<TopicIdPartition> Target);

/// <summary>Assigns partitions to members. Implementations are deterministic.</summary>
internal interface IPartitionAssignor
{
    /// <summary>The name by which members select the assignor.</summary>
    string Name { get; }

    /// <summary>Computes the target assignment, by member id.</summary>
    /// <param name="members">All members, by id in ordinal order.</param>
    /// <param name="partitions">The partition count of each subscribed topic.</param>
    Dictionary<string, ImmutableSortedSet<TopicIdPartition>> Assign(
        IReadOnlyList<AssignedMember> members, IReadOnlyDictionary<Uuid, int> partitions);
}
