using Millrace.Broker.Network;
using Millrace.Broker.Partitions;
using Millrace.Core.Authorization;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Broker.Requests.Topics;

/// <summary>
/// DescribeTopicPartitions (key 75), version 0 (KIP-966). Returns topics sorted by name, up to a partition limit, with
/// a cursor for the next page. An empty topic list means all topics.
/// </summary>
internal sealed class DescribeTopicPartitionsHandler(
    LocalReplicas topics, NodeIdentity node, BrokerSettings settings) : RequestHandler<DescribeTopicPartitionsRequest>
{
    private readonly int _maxPartitions = settings[BrokerConfigs.MaxRequestPartitionSizeLimit];

    protected override void Handle(PendingRequest pending, DescribeTopicPartitionsRequest request)
    {
        if (request.Cursor is { PartitionIndex: < 0 })
        {
            pending.Reply(Refusal(request));
            return;
        }

        var response = new DescribeTopicPartitionsResponse { NextCursor = null };
        var brokers = new BrokerAddresses(topics.Image.Brokers, node, pending.Connection);
        var denied = request.Topics.Select(topic => topic.Name).Distinct()
            .Where(name => !pending.Access.Allows(AclOperation.Describe, ResourceType.Topic, name)).ToHashSet();
        var left = Math.Max(Math.Min(request.ResponsePartitionLimit, _maxPartitions), 1);
        foreach (var name in Names(request, pending.Access, denied))
        {
            if (left == 0)
            {
                response.NextCursor = new() { TopicName = name, PartitionIndex = 0 };
                break;
            }

            if (topics.Find(name) is not { } topic)
            {
                response.Topics.Add(Unknown(name));
                continue;
            }

            var from = request.Cursor is { } cursor && cursor.TopicName == name ? cursor.PartitionIndex : 0;
            var to = (int)Math.Min(topic.PartitionCount, (long)from + left);
            response.Topics.Add(Describe(topic, from, to, brokers));
            response.Topics[^1].TopicAuthorizedOperations = pending.Access.OperationsOn(ResourceType.Topic, name);
            if (to < topic.PartitionCount)
            {
                response.NextCursor = new() { TopicName = name, PartitionIndex = to };
                break;
            }

            left -= Math.Max(to - from, 0);
        }

        foreach (var name in denied)
            response.Topics.Add(new() { Name = name, ErrorCode = ErrorCode.TopicAuthorizationFailed });
        pending.Reply(response);
    }

    private IEnumerable<string> Names(DescribeTopicPartitionsRequest request, Access access, HashSet<string> denied)
    {
        var names = request.Topics.Count == 0
            ? topics.Topics.Select(topic => topic.Name)
                .Where(name => access.Permits(AclOperation.Describe, ResourceType.Topic, name))
            : request.Topics.Select(topic => topic.Name).Except(denied).Order(StringComparer.Ordinal);
        return request.Cursor is { } cursor
            ? names.SkipWhile(name => string.CompareOrdinal(name, cursor.TopicName) < 0)
            : names;
    }

    private static DescribeTopicPartitionsResponse Refusal(DescribeTopicPartitionsRequest request) => new()
    {
        NextCursor = null,
        Topics = request.Topics.ConvertAll(topic => new DescribeTopicPartitionsResponse.Topic
        {
            Name = topic.Name,
            ErrorCode = ErrorCode.InvalidRequest,
        }),
    };

    private static DescribeTopicPartitionsResponse.Topic Unknown(string name) => new()
    {
        Name = name,
        IsInternal = TopicName.IsInternal(name),
        ErrorCode = TopicName.WhatIsWrong(name) is null
            ? ErrorCode.UnknownTopicOrPartition
            : ErrorCode.InvalidTopic,
    };

    private static DescribeTopicPartitionsResponse.Topic Describe(
        HostedTopic topic, int from, int to, in BrokerAddresses brokers)
    {
        var answer = new DescribeTopicPartitionsResponse.Topic
        {
            Name = topic.Name,
            TopicId = topic.Id,
            IsInternal = topic.IsInternal,
        };
        for (var i = from; i < to; i++)
        {
            var partition = topic.Image.Partitions[i];
            answer.Partitions.Add(new()
            {
                PartitionIndex = i,
                LeaderId = brokers.Find(partition.Leader)?.NodeId ?? PartitionImage.NoLeader,
                LeaderEpoch = partition.LeaderEpoch.Value,
                ReplicaNodes = [.. partition.Replicas],
                IsrNodes = [.. partition.Isr],
                EligibleLeaderReplicas = [.. partition.EligibleLeaderReplicas],
                LastKnownElr = [.. partition.LastKnownElr],
                OfflineReplicas = brokers.Offline(partition),
            });
        }

        return answer;
    }
}
