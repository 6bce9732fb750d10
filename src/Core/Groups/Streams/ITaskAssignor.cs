using System.Collections.Immutable;

namespace Millrace.Core.Groups.Streams;

/// <summary>An assignor's view of a member: its process, its current tasks and its task offsets.</summary>
internal sealed record AssignedStreamsMember(
    string MemberId, string ProcessId, HeldTasks Tasks, IReadOnlyDictionary<TaskId, long> Offsets);

/// <summary>Assigns tasks to members (KIP-1071). Implementations are deterministic.</summary>
internal interface ITaskAssignor
{
    /// <summary>The name by which groups select the assignor.</summary>
    string Name { get; }

    /// <summary>Computes the target assignment, by member id.</summary>
    /// <param name="members">All members, by id in ordinal order.</param>
    /// <param name="subtopologies">The subtopologies, by id.</param>
    /// <param name="standbyReplicas">The number of standby tasks per stateful task.</param>
    Dictionary<string, StreamsTasks> Assign(
        IReadOnlyList<AssignedStreamsMember> members,
        ImmutableSortedDictionary<string, ConfiguredSubtopology> subtopologies, int standbyReplicas);
}
