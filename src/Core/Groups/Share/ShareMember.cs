using System.Collections.Immutable;
using Millrace.Core.Groups.Modern;

namespace Millrace.Core.Groups.Share;

/// <summary>The stored state of a share group member.</summary>
internal sealed record ShareMember(string MemberId) : ModernMember(MemberId)
{
    /// <summary>The assigned partitions, which other members may be assigned too.</summary>
    public ImmutableSortedSet<TopicIdPartition> Assigned { get; init; } = [];
}
