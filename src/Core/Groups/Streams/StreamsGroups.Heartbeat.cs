using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Coordinators;
using Millrace.Core.Groups.Classic;
using Millrace.Core.Groups.Modern;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Core.Groups.Streams;

// StreamsGroupHeartbeat: members join, reconcile and leave through heartbeats.
internal sealed partial class StreamsGroups
{
    private const int JoinEpoch = 0;
    private const int AwayEpoch = ModernMember.AwayEpoch;

    /// <summary>
    /// Handles a heartbeat. Member epoch 0 joins, -1 leaves, and -2 is a static member leaving temporarily.
    /// </summary>
    public void Heartbeat(
        StreamsGroupHeartbeatRequest request, in RequestContext context, PendingReply reply, Instant now,
        Effects effects)
    {
        var before = effects.RecordCount;
        var bytesBefore = effects.RecordBytes;
        var response = new StreamsGroupHeartbeatResponse();
        var refusal = HeartbeatRules.Refusal(request)
            ?? (request.MemberEpoch == JoinEpoch
                ? table.RefusalOfMember(request.GroupId, request.MemberId, request.InstanceId)
                : null)
            ?? (request.MemberEpoch < 0
                ? Leave(request, response, effects)
                : Beat(request, context, response, now, effects));
        if (refusal is null && effects.RecordBytes - bytesBefore > settings.MaxBatchBytes)
            refusal = new ApiError(ErrorCode.UnknownServerError, "The group's assignment is too large to be stored.");
        if (refusal is { } verdict)
        {
            effects.DropRecords(before);
            table.DropDraft(request.GroupId);
            response = new() { ErrorCode = verdict.ErrorCode, ErrorMessage = verdict.Message };
        }

        effects.Reply(reply, response, afterCommit: refusal is null);
    }

    private ApiError? Beat(
        StreamsGroupHeartbeatRequest request, in RequestContext context, StreamsGroupHeartbeatResponse response,
        Instant now, Effects effects)
    {
        var isJoining = request.MemberEpoch == JoinEpoch;
        if (FindOrBegin(request.GroupId, isJoining, effects) is not { } change)
            return NoGroup(request.GroupId);
        var group = change.Group;
        var owned = HeartbeatRules.OwnedBy(request);
        if (Admit(change, request, owned, out var former, out var replacedId) is var error and not ErrorCode.None)
            return new ApiError(error, Explain(error));

        var member = Described(former, request, context);
        var isKnown = change.Find(member.MemberId) is not null;
        var hasChanged = !isKnown || !member.IsDescribedAs(former);
        if (hasChanged)
            change.PutMetadata(member);
        hasChanged &= request.InstanceId is null || !member.IsAssignableAs(former);
        if (UpdateTopology(change, request.Topology) is { } conflict)
            return conflict;
        var topology = change.Topology!;
        var configured = Configure(change, topology, out var hash);
        if (configured.Refusal != ErrorCode.None)
            return new ApiError(configured.Refusal, configured.Detail.Length > 0 ? configured.Detail : null);
        if (configured.IsReady && owned is not null && HeartbeatRules.WhatIsWrong(owned, configured) is { } problem)
            return new ApiError(ErrorCode.InvalidRequest, problem);
        if (HeartbeatRules.TryRead(request, group.OffsetsOf(member.MemberId)) is not { } offsets)
            return new ApiError(ErrorCode.InvalidRequest, "The task offsets list a task twice.");

        // The request cannot be rejected after this point, so in-memory state may now change.
        (group.Configured, group.SeenTopics) = (configured, Topics);
        group.SetOffsets(member.MemberId, offsets);
        var configs = AssignmentConfigs(group.GroupId);
        var validated = configured.IsReady ? topology.Epoch : -1;
        if (hasChanged || hash != group.MetadataHash || validated != group.ValidatedTopologyEpoch
            || !configs.SequenceEqual(group.AssignmentConfigs))
            change.NextEpoch(hash, validated, configs);
        if (group.IsEmpty)
            BeginInitialDelay(group, now);
        var isDelayed = group.InitialDelayEnd != Instant.Never;
        var isLate = !isDelayed && !UpdateTarget(change, configured, configs, now);
        var target = isDelayed ? null : change.FindTarget(member.MemberId);
        var next = Reconcile(change, member, target ?? StreamsTasks.None, owned, replacedId, now);
        RenewSession(group, next, now);
        if (request.ShutdownApplication)
            group.ShutdownRequestedBy ??= member.MemberId;
        if (table.Find(group.GroupId) != group)
            table.Draft(group);
        var denied = CreateMissing(group.GroupId, configured, context.Rights, effects);
        if (isDelayed || isLate)
            AddStatus(response, StreamsStatus.AssignmentDelayed, isDelayed
                ? "The assignment is delayed until the initial rebalance delay ends."
                : "The assignment is delayed until the assignment interval ends.");
        FillResponse(change, request, response, former, next, replacedId);
        AddStatuses(change, configured, configs, next, context.ApiVersion, response);
        if (denied.Count > 0
            && response.Status?.Find(it => it.StatusCode == (sbyte)StreamsStatus.MissingInternalTopics) is { } missing)
            missing.StatusDetail += $" The client is not authorized to create {string.Join(", ", denied.Take(3))}.";
        return null;
    }

    /// <summary>Requests the missing internal topics that the client may create, and returns the others.</summary>
    private static List<string> CreateMissing(
        string groupId, ConfiguredTopology configured, ITopicRights? rights, Effects effects)
    {
        var isAllowed = configured.MissingTopics.ToLookup(topic => rights?.MayCreate(topic.Name) != false);
        if (isAllowed.Contains(true))
            effects.Send(new CreateInternalTopics(groupId, [.. isAllowed[true]]));
        return [.. isAllowed[false].Select(topic => topic.Name)];
    }

    /// <summary>Starts the initial rebalance delay when the first member joins.</summary>
    private void BeginInitialDelay(StreamsGroup group, Instant now)
    {
        var delay = Setting(GroupConfigs.StreamsInitialRebalanceDelayMs, group.GroupId);
        if (delay == 0 || group.InitialDelayEnd != Instant.Never)
            return;
        group.InitialDelayEnd = now + delay;
        table.Arm(group, group.InitialDelayEnd);
    }

    /// <summary>Finds the group, or creates it for a joining member, replacing an empty classic group.</summary>
    private StreamsGroupChange? FindOrBegin(string groupId, bool mayBegin, Effects effects)
    {
        switch (table.Find(groupId))
        {
            case StreamsGroup group:
                return new StreamsGroupChange(group, effects);
            case null when mayBegin:
                return new StreamsGroupChange(new StreamsGroup(groupId), effects);
            case ClassicGroup { IsEmpty: true } classic when mayBegin:
                classic.Delete(effects);
                return new StreamsGroupChange(new StreamsGroup(groupId), effects);
            default:
                return null;
        }
    }

    /// <summary>
    /// Finds the member, or creates a joining one; <paramref name="member"/> is its state before this request.
    /// </summary>
    private ErrorCode Admit(
        StreamsGroupChange change, StreamsGroupHeartbeatRequest request, StreamsTasks? owned,
        out StreamsMember member, out string? replacedId)
    {
        var isJoining = request.MemberEpoch == JoinEpoch;
        var present = change.Group.Find(request.MemberId);
        var holder = request.InstanceId is { } instanceId ? change.Group.FindStatic(instanceId) : null;
        replacedId = null;
        member = holder ?? present ?? new StreamsMember(request.MemberId);
        if (isJoining && holder is null && present is null
            && change.Group.Count >= settings.Broker[GroupConfigs.StreamsMaxSize])
            return ErrorCode.GroupMaxSizeReached;
        if (isJoining && holder is not null)
            return Replace(change, holder, request.MemberId, out member, out replacedId);
        if (!isJoining && request.InstanceId is not null)
        {
            if (holder is null)
                return ErrorCode.UnknownMemberId;
            if (holder.MemberId != request.MemberId)
                return ErrorCode.FencedInstanceId;
        }

        if (present is null)
            return isJoining ? ErrorCode.None : ErrorCode.UnknownMemberId;
        return StreamsGroup.ValidateEpoch(
            present, request.MemberEpoch, () => owned is not null && present.Assigned.Includes(owned));
    }

    /// <summary>Transfers the assignment of a static member that left temporarily to its next incarnation.</summary>
    private static ErrorCode Replace(
        StreamsGroupChange change, StreamsMember holder, string memberId, out StreamsMember member,
        out string? replacedId)
    {
        (member, replacedId) = (holder, holder.MemberId);
        if (holder.Epoch != AwayEpoch)
            return ErrorCode.UnreleasedInstanceId;
        var target = change.FindTarget(holder.MemberId) ?? StreamsTasks.None;
        member = holder with { MemberId = memberId, Epoch = 0, PreviousEpoch = 0 };
        change.RemoveMember(holder);
        change.PutMetadata(member);
        change.SetTarget(memberId, target);
        change.PutAssignment(member);
        return ErrorCode.None;
    }

    /// <summary>Applies the request's fields to the member; omitted fields keep their values.</summary>
    private static StreamsMember Described(
        StreamsMember member, StreamsGroupHeartbeatRequest request, in RequestContext context) => member with
        {
            InstanceId = request.InstanceId ?? member.InstanceId,
            RackId = request.RackId ?? member.RackId,
            RebalanceTimeoutMs = request.RebalanceTimeoutMs < 0
                ? member.RebalanceTimeoutMs
                : request.RebalanceTimeoutMs,
            TopologyEpoch = request.Topology?.Epoch ?? member.TopologyEpoch,
            ProcessId = request.ProcessId ?? member.ProcessId,
            UserEndpoint = request.UserEndpoint is { } endpoint ? new UserEndpoint(endpoint.Host, endpoint.Port)
            : request.MemberEpoch == JoinEpoch ? null
            : member.UserEndpoint,
            ClientTags = request.ClientTags is { } tags
            ? StreamsMember.NoTags.SetItems(tags.Select(tag => KeyValuePair.Create(tag.Key, tag.Value)))
            : member.ClientTags,
            ClientId = context.ClientId,
            ClientHost = context.ClientHost,
        };

    /// <summary>Stores the first member's topology; later members must send the same one or an older epoch.</summary>
    private static ApiError? UpdateTopology(
        StreamsGroupChange change, StreamsGroupHeartbeatRequest.TopologyData? requested)
    {
        if (requested is null)
            return change.Topology is null ? new ApiError(ErrorCode.UnknownServerError, null) : null;
        if (requested.Epoch < 0
            || requested.Subtopologies.DistinctBy(sub => sub.SubtopologyId).Count() < requested.Subtopologies.Count)
            return new ApiError(ErrorCode.UnknownServerError, null);
        var topology = new StreamsTopology(StreamsTopology.ValueOf(requested));
        if (change.Topology is null)
            change.SetTopology(topology);
        else if (topology.Epoch >= change.Topology.Epoch && !topology.IsSameAs(change.Topology))
            return new ApiError(ErrorCode.InvalidRequest, "The topology of a group can't be changed.");
        return null;
    }

    private ApiError? Leave(
        StreamsGroupHeartbeatRequest request, StreamsGroupHeartbeatResponse response, Effects effects)
    {
        if (table.Find<StreamsGroup>(request.GroupId) is not { } group)
            return NoGroup(request.GroupId);
        if (request.ShutdownApplication)
            group.ShutdownRequestedBy ??= request.MemberId;
        var error = request.InstanceId is { } instanceId ? group.ValidateInstance(instanceId, request.MemberId)
            : group.Find(request.MemberId) is null ? ErrorCode.UnknownMemberId
            : ErrorCode.None;
        if (error != ErrorCode.None)
            return new ApiError(error, Explain(error));
        var member = group.Find(request.MemberId)!;
        var change = new StreamsGroupChange(group, effects);
        if (request is { MemberEpoch: AwayEpoch, InstanceId: not null })
            GoAway(change, member);
        else
            Remove(change, [member]);
        response.MemberId = request.MemberId;
        response.MemberEpoch = request.MemberEpoch;
        return null;
    }

    /// <summary>
    /// Handles a static member's temporary leave. It keeps its assignment until its session expires; pending
    /// revocations count as done.
    /// </summary>
    private static void GoAway(StreamsGroupChange change, StreamsMember member)
    {
        var active = HeldTasks.None.Active.AddRange(
            member.Assigned.Active.Keys.Select(task => KeyValuePair.Create(task, 0)));
        change.PutAssignment(member with
        {
            Epoch = AwayEpoch,
            Assigned = member.Assigned with { Active = active },
            PendingRevocation = HeldTasks.None,
        });
        change.Group.EndRebalance(member.MemberId);
    }

    private static ApiError NoGroup(string groupId) =>
        new(ErrorCode.GroupIdNotFound, $"There is no streams group {groupId}.");

    private static string Explain(ErrorCode error) => error switch
    {
        ErrorCode.UnknownMemberId => "The group has no such member.",
        ErrorCode.FencedMemberEpoch => "The member epoch is fenced. The member must rejoin the group.",
        ErrorCode.FencedInstanceId => "The instance id belongs to another member.",
        ErrorCode.UnreleasedInstanceId => "The instance id is still in use by another member.",
        ErrorCode.GroupMaxSizeReached => "The group has reached group.streams.max.size.",
        _ => error.ToString(),
    };
}
