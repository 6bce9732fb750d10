using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Coordinators;
using Millrace.Core.Groups.Classic;
using Millrace.Core.Groups.Modern;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Core.Groups.Consumer;

// ConsumerGroupHeartbeat: members of the consumer protocol join, reconcile and leave through heartbeats.
internal sealed partial class ConsumerGroups
{
    private const int JoinEpoch = 0;
    private const int AwayEpoch = ModernMember.AwayEpoch;

    /// <summary>
    /// Handles a heartbeat. Member epoch 0 joins, -1 leaves, and -2 is a static member leaving temporarily.
    /// </summary>
    public void Heartbeat(
        ConsumerGroupHeartbeatRequest request, in RequestContext context, PendingReply reply, Instant now,
        Effects effects)
    {
        var before = effects.RecordCount;
        var bytesBefore = effects.RecordBytes;
        var response = new ConsumerGroupHeartbeatResponse();
        var refusal = Refusal(request, context.ApiVersion)
            ?? (request.MemberEpoch == JoinEpoch
                ? table.RefusalOfMember(request.GroupId, request.MemberId, request.InstanceId)
                : null)
            ?? (request.MemberEpoch < 0
                ? Leave(request, response, now, effects)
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

    private ApiError? Refusal(ConsumerGroupHeartbeatRequest request, short version)
    {
        var problem = string.IsNullOrWhiteSpace(request.GroupId) ? "The group id is empty."
            : version > 0 && string.IsNullOrWhiteSpace(request.MemberId) ? "The member id is empty."
            : request.InstanceId is { } instance && string.IsNullOrWhiteSpace(instance) ? "The instance id is empty."
            : request.RackId is { } rack && string.IsNullOrWhiteSpace(rack) ? "The rack id is empty."
            : request.MemberEpoch < AwayEpoch ? $"Member epoch {request.MemberEpoch} is invalid."
            : request is { MemberEpoch: AwayEpoch, InstanceId: null } ? "Member epoch -2 requires an instance id."
            : request.MemberEpoch != JoinEpoch ? null
            : request.RebalanceTimeoutMs < 0 ? "A joining member must set its rebalance timeout."
            : request.TopicPartitions is not { Count: 0 } ? "A joining member must send an empty partition list."
            : request is { SubscribedTopicNames: null, SubscribedTopicRegex: null }
                ? "A joining member must subscribe to topics or to a regular expression."
            : null;
        if (problem is not null)
            return new ApiError(ErrorCode.InvalidRequest, problem);
        return request.ServerAssignor is { } assignor && settings.Assignor(assignor) is null
            ? new ApiError(ErrorCode.UnsupportedAssignor, $"There is no assignor '{assignor}'.")
            : null;
    }

    private ApiError? Beat(
        ConsumerGroupHeartbeatRequest request, in RequestContext context, ConsumerGroupHeartbeatResponse response,
        Instant now, Effects effects)
    {
        if (FindOrBegin(request.GroupId, request.MemberEpoch == JoinEpoch, now, effects) is not { } change)
            return NoGroup(request.GroupId);
        var memberId = request.MemberId.Length > 0 ? request.MemberId : ids.Next();
        if (change.Find(memberId) is null && change.Members.Count() >= settings.ConsumerMaxSize)
            return new ApiError(ErrorCode.GroupMaxSizeReached, "The group has reached group.consumer.max.size.");
        var owned = request.TopicPartitions?.SelectMany(topic => topic.Partitions.Select(
            partition => new TopicIdPartition(topic.TopicId, partition))).ToHashSet();
        var error = Admit(change, memberId, request, owned, out var former);
        if (error != ErrorCode.None)
            return new ApiError(error, Explain(error));

        var member = Described(former, request, context);
        if (UpdateRegex(change, former, member, now, out var isRegexKnown) is { } invalid)
            return invalid;
        if (change.Find(memberId) is null || !member.IsDescribedAs(former))
            change.PutMetadata(member);
        UpdateEpoch(change, isRegexKnown || member.ServerAssignor != former.ServerAssignor
            || !member.SubscribedTopicNames.SetEquals(former.SubscribedTopicNames));
        UpdateTarget(change, now);
        var next = Reconcile(change, member, owned, now);
        RenewSession(change.Group, next, now);
        if (context.Rights is { } rights && next.SubscribedTopicRegex.Length > 0)
            NoteRights(change.Group, memberId, rights, now);
        if (table.Find(request.GroupId) != change.Group)
            table.Draft(change.Group);

        response.MemberId = memberId;
        response.MemberEpoch = next.Epoch;
        response.HeartbeatIntervalMs = Setting(GroupConfigs.ConsumerHeartbeatIntervalMs, request.GroupId);
        if (request.MemberEpoch == JoinEpoch || IsFull(request)
            || !next.Assigned.Keys.SequenceEqual(former.Assigned.Keys))
            response.Assignment = new() { TopicPartitions = ByTopic(next.Assigned.Keys) };
        return null;
    }

    /// <summary>
    /// True if the request sets every field, as after a failure. Such a member may have missed its assignment.
    /// </summary>
    private static bool IsFull(ConsumerGroupHeartbeatRequest request) =>
        request.RebalanceTimeoutMs >= 0 && request.TopicPartitions is not null
        && (request.SubscribedTopicNames is not null || request.SubscribedTopicRegex is not null);

    /// <summary>
    /// Finds the group, or creates it for a joining member. A classic group is upgraded, if that is allowed.
    /// </summary>
    private ConsumerGroupChange? FindOrBegin(string groupId, bool mayBegin, Instant now, Effects effects)
    {
        switch (table.Find(groupId))
        {
            case ConsumerGroup group:
                return new ConsumerGroupChange(group, effects);
            case null when mayBegin:
                return new ConsumerGroupChange(new ConsumerGroup(groupId), effects);
            case ClassicGroup classic when mayBegin:
                return FromClassic(classic, now, effects);
            default:
                return null;
        }
    }

    /// <summary>
    /// Finds the member, or creates a joining one; <paramref name="member"/> is its state before this request.
    /// </summary>
    private static ErrorCode Admit(
        ConsumerGroupChange change, string memberId, ConsumerGroupHeartbeatRequest request,
        HashSet<TopicIdPartition>? owned, out ConsumerMember member)
    {
        var isJoining = request.MemberEpoch == JoinEpoch;
        var present = change.Find(memberId);
        member = present ?? new ConsumerMember(memberId) { InstanceId = request.InstanceId };
        if (request.InstanceId is { } instanceId)
        {
            var owner = change.Members.FirstOrDefault(other => other.InstanceId == instanceId);
            if (owner is not null && owner.MemberId != memberId)
                return Replace(change, owner, isJoining, memberId, out member);
            if (owner is null && !isJoining)
                return ErrorCode.UnknownMemberId;
        }

        if (present is null)
            return isJoining ? ErrorCode.None : ErrorCode.UnknownMemberId;
        if (present.Epoch == AwayEpoch && isJoining)
        {
            member = present with { Epoch = 0, PreviousEpoch = 0 };
            return ErrorCode.None;
        }

        return present.Classic is not null ? ErrorCode.None : ConsumerGroup.ValidateEpoch(
            present, request.MemberEpoch, () => owned?.All(present.Assigned.ContainsKey) == true);
    }

    /// <summary>Transfers the assignment of a static member that left temporarily to its next incarnation.</summary>
    private static ErrorCode Replace(
        ConsumerGroupChange change, ConsumerMember owner, bool isJoining, string memberId, out ConsumerMember member)
    {
        member = owner;
        if (!isJoining)
            return ErrorCode.FencedInstanceId;
        if (owner.Epoch != AwayEpoch)
            return ErrorCode.UnreleasedInstanceId;
        member = Inherit(change, owner, memberId, 0);
        return ErrorCode.None;
    }

    private static ConsumerMember Inherit(
        ConsumerGroupChange change, ConsumerMember owner, string memberId, int epoch)
    {
        var target = change.FindTarget(owner.MemberId) ?? NoPartitions;
        var heir = owner with { MemberId = memberId, Epoch = epoch, PreviousEpoch = epoch };
        change.RemoveMember(owner);
        change.PutMetadata(heir);
        change.SetTarget(memberId, target);
        change.PutAssignment(heir);
        return heir;
    }

    /// <summary>Applies the request's fields to the member; omitted fields keep their values.</summary>
    private static ConsumerMember Described(
        ConsumerMember member, ConsumerGroupHeartbeatRequest request, in RequestContext context) => member with
        {
            InstanceId = request.InstanceId ?? member.InstanceId,
            RackId = request.RackId ?? member.RackId,
            RebalanceTimeoutMs = request.RebalanceTimeoutMs < 0
                ? member.RebalanceTimeoutMs
                : request.RebalanceTimeoutMs,
            ServerAssignor = request.ServerAssignor ?? member.ServerAssignor,
            SubscribedTopicNames = request.SubscribedTopicNames is { } names
            ? ModernMember.NoNames.Union(names)
            : member.SubscribedTopicNames,
            SubscribedTopicRegex = request.SubscribedTopicRegex ?? member.SubscribedTopicRegex,
            ClientId = context.ClientId,
            ClientHost = context.ClientHost,
            Classic = null,
        };

    private ApiError? Leave(
        ConsumerGroupHeartbeatRequest request, ConsumerGroupHeartbeatResponse response, Instant now, Effects effects)
    {
        if (table.Find<ConsumerGroup>(request.GroupId) is not { } group)
            return NoGroup(request.GroupId);
        var error = request.InstanceId is { } instanceId ? group.ValidateInstance(instanceId, request.MemberId)
            : group.Find(request.MemberId) is null ? ErrorCode.UnknownMemberId
            : ErrorCode.None;
        if (error != ErrorCode.None)
            return new ApiError(error, Explain(error));
        var member = group.Find(request.MemberId)!;
        var change = new ConsumerGroupChange(group, effects);
        if (request.MemberEpoch == AwayEpoch)
            GoAway(change, member);
        else
            Remove(change, [member], now, effects);
        response.MemberId = request.MemberId;
        response.MemberEpoch = request.MemberEpoch;
        return null;
    }

    /// <summary>
    /// Handles a static member's temporary leave. It keeps its assignment until its session expires; pending
    /// revocations count as done.
    /// </summary>
    private static void GoAway(ConsumerGroupChange change, ConsumerMember member)
    {
        change.PutAssignment(member with
        {
            Epoch = AwayEpoch,
            Assigned = ConsumerMember.Nothing.AddRange(
                member.Assigned.Keys.Select(partition => KeyValuePair.Create(partition, 0))),
            PendingRevocation = ConsumerMember.Nothing,
        });
        change.Group.EndRebalance(member.MemberId);
    }

    private static ApiError NoGroup(string groupId) =>
        new(ErrorCode.GroupIdNotFound, $"There is no consumer group {groupId}.");

    private static string Explain(ErrorCode error) => error switch
    {
        ErrorCode.UnknownMemberId => "The group has no such member.",
        ErrorCode.FencedMemberEpoch => "The member epoch is fenced. The member must rejoin the group.",
        ErrorCode.FencedInstanceId => "The instance id belongs to another member.",
        ErrorCode.UnreleasedInstanceId => "The instance id is still in use by another member.",
        _ => error.ToString(),
    };

    private static List<ConsumerGroupHeartbeatResponse.TopicPartition> ByTopic(
        IEnumerable<TopicIdPartition> partitions) =>
        [.. partitions.GroupBy(partition => partition.TopicId).Select(
            topic => new ConsumerGroupHeartbeatResponse.TopicPartition
            {
                TopicId = topic.Key, Partitions = [.. topic.Select(partition => partition.Partition)],
            })];
}
