using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Shared;

namespace Millrace.Integration.Chaos;

/// <summary>A topic of one partition that a fault creates, checks by itself and deletes. The ledger ignores it.
/// </summary>
internal sealed class ScratchTopic(ChaosCluster cluster)
{
    public const string Prefix = "scratch";

    private const int TimeoutMs = 30_000;

    public string Name { get; } = $"{Prefix}{Guid.NewGuid():N}";

    public async Task Create(Machine leader, params (string Name, string Value)[] configs)
    {
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = Name,
            NumPartitions = -1,
            ReplicationFactor = -1,
            Assignments = [new() { BrokerIds = [.. Network.Nodes.OrderBy(node => node != leader.Id)] }],
        };
        foreach (var (name, value) in configs)
            topic.Configs.Add(new() { Name = name, Value = value });
        var response = await cluster.Call<CreateTopicsResponse>(
            leader.Id, ApiKey.CreateTopics, 4, new CreateTopicsRequest { Topics = [topic], TimeoutMs = TimeoutMs });
        Assert.Equal(ErrorCode.None, response.Topics[0].ErrorCode);
        foreach (var node in Network.Nodes)
        {
            await Poll.Until(
                async () => (await cluster.Metadata(node)).Topics.Exists(it => it.Name == Name),
                () => $"Node {node} does not report {Name}.");
        }
    }

    /// <summary>A request that times out during a controller's failover may still take effect.</summary>
    public Task Delete()
    {
        var request = new DeleteTopicsRequest { TopicNames = [Name], TimeoutMs = TimeoutMs };
        var error = ErrorCode.None;
        return Poll.Until(
            async () =>
            {
                var response = await cluster.Call<DeleteTopicsResponse>(1, ApiKey.DeleteTopics, 3, request);
                return (error = response.Responses[0].ErrorCode) is ErrorCode.None or ErrorCode.UnknownTopicOrPartition;
            },
            () => $"{Name} cannot be deleted: {error}");
    }
}
