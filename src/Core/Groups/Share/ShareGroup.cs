using System.Collections.Immutable;
using Millrace.Core.Controller;
using Millrace.Core.Coordinators;
using Millrace.Core.Groups.Modern;
using Millrace.Core.Model;

namespace Millrace.Core.Groups.Share;

/// <summary>
/// A share group (KIP-932), whose members consume from the same partitions. Served by <see cref="ShareGroups"/>.
/// <para>1. Only partitions whose state the share coordinator has initialized are assigned.</para>
/// <para>2. Members never wait for each other: each gets its target assignment with its next heartbeat.</para>
/// </summary>
internal sealed class ShareGroup(string groupId)
    : ModernGroup<ShareMember, ImmutableSortedSet<TopicIdPartition>>(groupId)
{
    public override GroupType Type => GroupType.Share;

    /// <summary>Empty or Stable; share groups have no reconciliation phase.</summary>
    public override string StateName => IsEmpty ? "Empty" : "Stable";

    /// <summary>The partitions for which the share coordinator keeps this group's state.</summary>
    public SharedTopics Topics { get; set; } = SharedTopics.None;

    /// <summary>The topics image against which the metadata hash was last checked.</summary>
    public TopicsImage? SeenTopics { get; set; }

    /// <summary>When state initialization was last requested; used to delay retries.</summary>
    public Instant InitializeRequestedAt { get; set; } = new(0);

    public override void Delete(Effects effects)
    {
        ShareGroupRecords.OfGroup(effects, ShareGroupRecords.TargetEpoch, GroupId, null);
        ShareGroupRecords.OfGroup(effects, ShareGroupRecords.Topics, GroupId, null);
        ShareGroupRecords.OfGroup(effects, ShareGroupRecords.Epoch, GroupId, null);
    }
}
