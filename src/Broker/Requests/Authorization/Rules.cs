using Millrace.Broker.Network;
using Millrace.Core.Authorization;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;
using static Millrace.Core.Authorization.AclOperation;

namespace Millrace.Broker.Requests.Authorization;

/// <summary>The rules that the rows of the API tables declare. They are those of Apache Kafka.</summary>
internal static class Rules
{
    /// <summary>The request is refused unless the operation is allowed on the cluster.</summary>
    public static AccessRule OnCluster(AclOperation operation) =>
        Whole(operation, ResourceType.Cluster, _ => Access.Cluster);

    /// <summary>The request is refused unless the operation is allowed on the group that it names.</summary>
    public static AccessRule OnGroup(AclOperation operation) => Whole(operation, ResourceType.Group, GroupOf);

    /// <summary>The request is refused unless the client may write with the transactional id that it names.</summary>
    public static AccessRule OnTransaction() => Whole(Write, ResourceType.TransactionalId, TransactionalIdOf);

    public static AccessRule EachTopic(AclOperation operation) => ByHandler($"{operation} on each topic");

    public static AccessRule EachGroup(AclOperation operation) => ByHandler($"{operation} on each group");

    /// <summary>The handler checks, because the permissions depend on what the request lists.</summary>
    public static AccessRule ByHandler(string needs) => new(needs);

    /// <summary>The rule of an API that the controller decides, on a broker's listener and on the controller's. Null if
    /// there is none. <see cref="ControllerAccess"/> checks the listed resources.</summary>
    public static AccessRule? OfController(ApiKey key) => key switch
    {
        ApiKey.CreateTopics => ByHandler("Create on the cluster or on each topic"),
        ApiKey.DeleteTopics => ByHandler("Delete on the cluster or on each topic"),
        ApiKey.CreatePartitions => EachTopic(Alter),
        ApiKey.AlterConfigs or ApiKey.IncrementalAlterConfigs =>
            ByHandler("AlterConfigs on each topic or group, otherwise on the cluster"),
        ApiKey.AlterClientQuotas => OnCluster(AlterConfigs),
        ApiKey.ListPartitionReassignments or ApiKey.DescribeQuorum => OnCluster(Describe),
        ApiKey.CreateAcls or ApiKey.DeleteAcls or ApiKey.AlterUserScramCredentials or ApiKey.UpdateFeatures
            or ApiKey.ElectLeaders or ApiKey.AlterPartitionReassignments or ApiKey.UnregisterBroker
            or ApiKey.UnregisterController or ApiKey.AddRaftVoter or ApiKey.RemoveRaftVoter => OnCluster(Alter),
        ApiKey.CreateDelegationToken => ByHandler("for another owner, CreateTokens on that user"),
        ApiKey.RenewDelegationToken or ApiKey.ExpireDelegationToken => ByHandler("to be the token's owner or renewer"),
        ApiKey.BrokerRegistration or ApiKey.BrokerHeartbeat or ApiKey.AlterPartition or ApiKey.AllocateProducerIds
            or ApiKey.AssignReplicasToDirs => OnCluster(ClusterAction),
        _ => null,
    };

    private static AccessRule Whole(AclOperation operation, ResourceType type, Func<IMessage, string> nameOf) => new(
        $"{operation} on the {$"{type}".Replace("Id", " id", StringComparison.Ordinal).ToLowerInvariant()}",
        (access, request) => access.Allows(operation, type, nameOf(request))
            ? null
            : Denials.Of(access.Request, request, Access.ErrorOf(type)));

    private static string GroupOf(IMessage request) => request switch
    {
        JoinGroupRequest it => it.GroupId,
        SyncGroupRequest it => it.GroupId,
        HeartbeatRequest it => it.GroupId,
        LeaveGroupRequest it => it.GroupId,
        OffsetCommitRequest it => it.GroupId,
        OffsetDeleteRequest it => it.GroupId,
        AddOffsetsToTxnRequest it => it.GroupId,
        TxnOffsetCommitRequest it => it.GroupId,
        ConsumerGroupHeartbeatRequest it => it.GroupId,
        StreamsGroupHeartbeatRequest it => it.GroupId,
        StreamsGroupTopologyDescriptionUpdateRequest it => it.GroupId,
        ShareGroupHeartbeatRequest it => it.GroupId,
        ShareFetchRequest it => it.GroupId ?? "",
        ShareAcknowledgeRequest it => it.GroupId ?? "",
        AlterShareGroupOffsetsRequest it => it.GroupId,
        DeleteShareGroupOffsetsRequest it => it.GroupId,
        _ => throw new ArgumentException($"{request.GetType().Name} names no single group."),
    };

    private static string TransactionalIdOf(IMessage request) => request switch
    {
        AddOffsetsToTxnRequest it => it.TransactionalId,
        TxnOffsetCommitRequest it => it.TransactionalId,
        EndTxnRequest it => it.TransactionalId,
        _ => throw new ArgumentException($"{request.GetType().Name} names no single transactional id."),
    };
}
