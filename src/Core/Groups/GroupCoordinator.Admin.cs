using Millrace.Core.Coordinators;
using Millrace.Core.Groups.Classic;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Core.Groups;

// Admin APIs: describe, list and delete groups.
internal sealed partial class GroupCoordinator
{
    private const short FirstDescribeWithErrors = 6;

    /// <summary>
    /// Describes a classic group. The protocol and subscriptions are reported only while it is Stable; assignments are
    /// reported until they are replaced.
    /// </summary>
    public DescribeGroupsResponse.DescribedGroup Describe(string groupId, short version)
    {
        if (_table.Find<ClassicGroup>(groupId) is not { } group)
            return new DescribeGroupsResponse.DescribedGroup
            {
                GroupId = groupId,
                GroupState = "Dead",
                ErrorCode = version >= FirstDescribeWithErrors ? ErrorCode.GroupIdNotFound : ErrorCode.None,
                ErrorMessage = version < FirstDescribeWithErrors ? null
                    : _table.Find(groupId) is not null ? $"Group {groupId} is not a classic group."
                    : $"Group {groupId} not found.",
            };
        var protocol = group.State == GroupState.Stable ? group.Protocol : null;
        return new DescribeGroupsResponse.DescribedGroup
        {
            GroupId = groupId,
            GroupState = group.State.ToString(),
            ProtocolType = group.ProtocolType,
            ProtocolData = protocol ?? "",
            Members = [.. group.Members.Select(member => new DescribeGroupsResponse.DescribedGroupMember
            {
                MemberId = member.MemberId,
                GroupInstanceId = member.InstanceId,
                ClientId = member.ClientId,
                ClientHost = member.ClientHost,
                MemberMetadata = member.MetadataOf(protocol),
                MemberAssignment = member.Assignment,
            })],
        };
    }

    /// <summary>KIP-848</summary>
    public ConsumerGroupDescribeResponse.DescribedGroup DescribeConsumerGroup(string groupId) =>
        _consumers.Describe(groupId);

    /// <summary>KIP-1071</summary>
    public StreamsGroupDescribeResponse.DescribedGroup DescribeStreamsGroup(string groupId) =>
        _streams.Describe(groupId);

    /// <summary>Adds the groups that pass the filters; an empty filter lets all pass, case does not matter.</summary>
    public void List(ListGroupsRequest request, List<ListGroupsResponse.ListedGroup> groups)
    {
        foreach (var group in _table.Groups)
            if (Passes(request.StatesFilter, group.StateName) && Passes(request.TypesFilter, group.TypeName))
                groups.Add(new ListGroupsResponse.ListedGroup
                {
                    GroupId = group.GroupId,
                    ProtocolType = group.ProtocolType,
                    GroupState = group.StateName,
                    GroupType = group.TypeName,
                });
    }

    /// <summary>Summarises each group for the metrics.</summary>
    public List<GroupOverview> Overviews() => [.. _table.Groups.Select(
        group => new GroupOverview(group.GroupId, group.StateName, group.MemberCount))];

    /// <summary>The group's committed offsets, excluding those of open transactions.</summary>
    public List<(TopicPartition Partition, Offset Offset)> Committed(string groupId) =>
        [.. from topic in _offsets.Of(groupId)
            from partition in topic.Partitions
            select (new TopicPartition(topic.Topic, partition.Key), new Offset(partition.Value.Offset))];

    /// <summary>
    /// Deletes an empty group and its offsets. The caller must respond only after the commit. Share groups are deleted
    /// through <see cref="ShareGroups"/>, because the share coordinator must delete their state first.
    /// </summary>
    public ErrorCode Delete(string groupId, Effects effects)
    {
        if (_table.Find(groupId) is not { } group)
            return ErrorCode.GroupIdNotFound;
        if (group.Type == GroupType.Share)
            return ErrorCode.CoordinatorNotAvailable;
        if (!group.IsEmpty)
            return ErrorCode.NonEmptyGroup;
        foreach (var (topic, partitions) in _offsets.Of(groupId))
            foreach (var (partition, _) in partitions)
                GroupRecords.DeleteOffset(effects, new OffsetKey(groupId, topic, partition));
        foreach (var key in _pending.Of(groupId).Where(key => !_offsets.TryGet(key, out _)))
            GroupRecords.DeleteOffset(effects, key);
        group.Delete(effects);
        return ErrorCode.None;
    }

    private static bool Passes(List<string> filter, string value) =>
        filter.Count == 0 || filter.Contains(value, StringComparer.OrdinalIgnoreCase);
}

/// <param name="GroupId">The group's id.</param>
/// <param name="State">The state as ListGroups reports it.</param>
/// <param name="Members">The number of members.</param>
internal sealed record GroupOverview(string GroupId, string State, int Members);
