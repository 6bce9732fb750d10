using System.Collections.Immutable;
using Millrace.Core.Groups.Modern;

namespace Millrace.Core.Groups.Streams;

/// <summary>The endpoint at which a member serves interactive queries.</summary>
internal readonly record struct UserEndpoint(string Host, ushort Port);

/// <summary>The stored state of a streams group member, which is one thread of an application process.</summary>
internal sealed record StreamsMember(string MemberId) : ModernMember(MemberId)
{
    /// <summary>The epoch of the topology that the member runs; -1 until it reports one.</summary>
    public int TopologyEpoch { get; init; } = -1;

    /// <summary>The member's process; members of one process share its state directories.</summary>
    public string ProcessId { get; init; } = "";

    public UserEndpoint? UserEndpoint { get; init; }

    public ImmutableSortedDictionary<string, string> ClientTags { get; init; } = NoTags;

    /// <summary>The tasks assigned to the member.</summary>
    public HeldTasks Assigned { get; init; } = HeldTasks.None;

    /// <summary>The tasks that the member must revoke and may still run.</summary>
    public HeldTasks PendingRevocation { get; init; } = HeldTasks.None;

    public static ImmutableSortedDictionary<string, string> NoTags { get; } =
        ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    /// <summary>Whether the member holds the task as active, and the epoch at which it was assigned.</summary>
    public bool Runs(TaskId task, out int since) =>
        Assigned.Active.TryGetValue(task, out since) || PendingRevocation.Active.TryGetValue(task, out since);

    /// <summary>Whether both members have the same metadata record.</summary>
    public bool IsDescribedAs(StreamsMember other) =>
        InstanceId == other.InstanceId && ClientId == other.ClientId && ClientHost == other.ClientHost
        && RebalanceTimeoutMs == other.RebalanceTimeoutMs && UserEndpoint == other.UserEndpoint
        && IsAssignableAs(other);

    /// <summary>Whether both members are equal in every field that an assignment may depend on.</summary>
    public bool IsAssignableAs(StreamsMember other) =>
        TopologyEpoch == other.TopologyEpoch && RackId == other.RackId && ProcessId == other.ProcessId
        && ClientTags.SequenceEqual(other.ClientTags);

    /// <summary>Whether both members have the same assignment record.</summary>
    public bool IsAssignedAs(StreamsMember other) =>
        Epoch == other.Epoch && PreviousEpoch == other.PreviousEpoch && State == other.State
        && Assigned == other.Assigned && PendingRevocation == other.PendingRevocation;
}
