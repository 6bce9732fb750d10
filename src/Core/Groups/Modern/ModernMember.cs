using System.Collections.Immutable;

namespace Millrace.Core.Groups.Modern;

/// <summary>A member's reconciliation state.</summary>
internal enum MemberState
{
    /// <summary>The member has its whole target assignment for its epoch.</summary>
    Stable,

    /// <summary>The member must revoke partitions before it gets a new epoch.</summary>
    UnrevokedPartitions,

    /// <summary>The member has the new epoch but waits for other members to release partitions of its target.</summary>
    UnreleasedPartitions,
}

/// <summary>
/// The stored state of a member of a group with broker-side assignment. Immutable: a request produces a new value,
/// which takes effect when its records are replayed.
/// </summary>
internal abstract record ModernMember(string MemberId)
{
    /// <summary>The epoch of a static member that has left temporarily.</summary>
    public const int AwayEpoch = -2;

    /// <summary>Set for static members (KIP-345).</summary>
    public string? InstanceId { get; init; }

    public string? RackId { get; init; }

    public string ClientId { get; init; } = "";

    public string ClientHost { get; init; } = "";

    /// <summary>How long the member may take to revoke partitions.</summary>
    public int RebalanceTimeoutMs { get; init; } = -1;

    /// <summary>The topics subscribed by name, in ordinal order.</summary>
    public ImmutableSortedSet<string> SubscribedTopicNames { get; init; } = NoNames;

    public int Epoch { get; init; }

    public int PreviousEpoch { get; init; }

    public MemberState State { get; init; }

    /// <summary>The empty set of names, with ordinal ordering.</summary>
    public static ImmutableSortedSet<string> NoNames { get; } =
        ImmutableSortedSet.Create<string>(StringComparer.Ordinal);

    /// <summary>Whether the member has its whole target assignment for that epoch.</summary>
    public bool IsReconciledTo(int targetEpoch) => State == MemberState.Stable && Epoch == targetEpoch;
}
