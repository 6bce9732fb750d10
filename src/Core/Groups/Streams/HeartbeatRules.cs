using Millrace.Core.Controller;
using Millrace.Core.Groups.Modern;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using TaskIds = Millrace.Protocol.Messages.StreamsGroupHeartbeatRequest.TaskIds;
using TaskOffset = Millrace.Protocol.Messages.StreamsGroupHeartbeatRequest.TaskOffset;

namespace Millrace.Core.Groups.Streams;

/// <summary>Validation of StreamsGroupHeartbeat requests that does not depend on the group's state.</summary>
internal static class HeartbeatRules
{
    public static ApiError? Refusal(StreamsGroupHeartbeatRequest request)
    {
        if (request.Topology is { } topology && IllegalTopic(topology) is { } illegal)
            return new ApiError(ErrorCode.StreamsInvalidTopology, illegal);
        if (request.Topology?.Subtopologies.Any(sub => sub.SourceTopicRegex.Count > 0) == true)
            return new ApiError(ErrorCode.InvalidRequest, "Sources by regular expressions are not supported.");
        if (WhatIsWrong(request) is { } problem)
            return new ApiError(ErrorCode.InvalidRequest, problem);
        return request.Topology?.Subtopologies.SelectMany(sub => sub.StateChangelogTopics)
            .FirstOrDefault(topic => topic.Partitions != 0) is not { } changelog ? null
            : new ApiError(ErrorCode.StreamsInvalidTopology,
                $"The changelog topic {changelog.Name} must not specify a partition count.");
    }

    /// <summary>The tasks that the member reports as owned; null if not reported.</summary>
    public static StreamsTasks? OwnedBy(StreamsGroupHeartbeatRequest request) => request.ActiveTasks is null ? null
        : new StreamsTasks(
            [.. Tasks(request.ActiveTasks)], [.. Tasks(request.StandbyTasks!)], [.. Tasks(request.WarmupTasks!)]);

    /// <summary>Returns an error message if an owned task is not in the topology; otherwise null.</summary>
    public static string? WhatIsWrong(StreamsTasks owned, ConfiguredTopology configured)
    {
        foreach (var task in owned.Active.Concat(owned.Standby).Concat(owned.Warmup))
            if (!configured.HasTask(task))
                return $"There is no task {task.Partition} of the subtopology {task.SubtopologyId}.";
        return null;
    }

    /// <summary>
    /// Reads the task offsets that the member reports; omitted lists keep their values. Null if a task is listed twice.
    /// </summary>
    public static TaskOffsets? TryRead(StreamsGroupHeartbeatRequest request, TaskOffsets former)
    {
        var offsets = request.TaskOffsets is null ? former.Offsets : TryRead(request.TaskOffsets);
        var ends = request.TaskEndOffsets is null ? former.EndOffsets : TryRead(request.TaskEndOffsets);
        return offsets is null || ends is null ? null : new TaskOffsets(offsets, ends);
    }

    private static Dictionary<TaskId, long>? TryRead(List<TaskOffset> reported)
    {
        var offsets = new Dictionary<TaskId, long>();
        foreach (var task in reported)
            if (!offsets.TryAdd(new TaskId(task.SubtopologyId, task.Partition), task.Offset))
                return null;
        return offsets;
    }

    private static IEnumerable<TaskId> Tasks(List<TaskIds> subtopologies) =>
        subtopologies.SelectMany(sub => sub.Partitions.Select(i => new TaskId(sub.SubtopologyId, i)));

    private static string? WhatIsWrong(StreamsGroupHeartbeatRequest request)
    {
        var lists = (request.ActiveTasks, request.StandbyTasks, request.WarmupTasks);
        return string.IsNullOrWhiteSpace(request.MemberId) ? "The member id is empty."
            : string.IsNullOrWhiteSpace(request.GroupId) ? "The group id is empty."
            : request.InstanceId is { } instance && string.IsNullOrWhiteSpace(instance) ? "The instance id is empty."
            : request.RackId is { } rack && string.IsNullOrWhiteSpace(rack) ? "The rack id is empty."
            : request.MemberEpoch == 0 ? WhatIsWrongWithJoin(request)
            : request is { MemberEpoch: ModernMember.AwayEpoch, InstanceId: null }
                ? "Member epoch -2 requires an instance id."
            : request.MemberEpoch < ModernMember.AwayEpoch ? $"Member epoch {request.MemberEpoch} is invalid."
            : lists is not ((null, null, null) or (not null, not null, not null))
                ? "Active, standby and warm-up tasks must be all set or all null."
            : request.Topology is not null ? "Only a joining member may send the topology."
            : null;
    }

    private static string? WhatIsWrongWithJoin(StreamsGroupHeartbeatRequest request) =>
        request.RebalanceTimeoutMs == -1 ? "A joining member must set its rebalance timeout."
        : (request.ActiveTasks, request.StandbyTasks, request.WarmupTasks)
            is not ({ Count: 0 }, { Count: 0 }, { Count: 0 }) ? "A joining member must send empty task lists."
        : request.Topology is null ? "A joining member must send the topology."
        : null;

    private static string? IllegalTopic(StreamsGroupHeartbeatRequest.TopologyData topology)
    {
        var names = topology.Subtopologies.SelectMany(sub => sub.SourceTopics
            .Concat(sub.RepartitionSourceTopics.Select(topic => topic.Name))
            .Concat(sub.StateChangelogTopics.Select(topic => topic.Name))).ToList();
        return names.FirstOrDefault(TopicName.IsInternal) is { } reserved
            ? $"The topic {reserved} is internal to the cluster and cannot be used in a topology."
            : names.Select(TopicName.WhatIsWrong).FirstOrDefault(problem => problem is not null) is { } illegal
                ? $"Invalid topic name: {illegal}."
                : null;
    }
}
