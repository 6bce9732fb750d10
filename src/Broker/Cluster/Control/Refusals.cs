using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster.Control;

/// <summary>Builds the error responses for controller requests whose change is not applied.</summary>
internal static class Refusals
{
    /// <summary>Fails the response because the disk is too full to store the change.</summary>
    public static void RefuseForDisk(IMessage response) =>
        Refuse(response, ErrorCode.KafkaStorageError, "The disk is full: free some space, or delete topics.");

    /// <summary>The response to a request that no controller has decided: every entry has the error.</summary>
    public static IMessage Undecided(ControllerCall call, ErrorCode error, string message)
    {
        var response = ControllerMessages.New(call.Key)!.Value.Response;
        ListEntries(call.Request, response);
        Refuse(response, error, message);
        return response;
    }

    /// <summary>Sets the error on all successful entries. Entries that already failed keep their error.</summary>
    public static void Refuse(IMessage response, ErrorCode error, string message)
    {
        switch (response)
        {
            case CreateTopicsResponse created:
                foreach (var topic in created.Topics.Where(topic => topic.ErrorCode == ErrorCode.None))
                {
                    (topic.ErrorCode, topic.ErrorMessage) = (error, message);
                    (topic.TopicId, topic.NumPartitions, topic.ReplicationFactor) = (Uuid.Zero, -1, -1);
                    topic.Configs = [];
                }

                break;
            case DeleteTopicsResponse deleted:
                foreach (var topic in deleted.Responses.Where(topic => topic.ErrorCode == ErrorCode.None))
                    (topic.ErrorCode, topic.ErrorMessage) = (error, message);
                break;
            case CreatePartitionsResponse grown:
                foreach (var topic in grown.Results.Where(topic => topic.ErrorCode == ErrorCode.None))
                    (topic.ErrorCode, topic.ErrorMessage) = (error, message);
                break;
            case IncrementalAlterConfigsResponse altered:
                foreach (var resource in altered.Responses.Where(resource => resource.ErrorCode == ErrorCode.None))
                    (resource.ErrorCode, resource.ErrorMessage) = (error, message);
                break;
            case AlterConfigsResponse replaced:
                foreach (var resource in replaced.Responses.Where(resource => resource.ErrorCode == ErrorCode.None))
                    (resource.ErrorCode, resource.ErrorMessage) = (error, message);
                break;
            case AlterClientQuotasResponse quotas:
                foreach (var entry in quotas.Entries.Where(entry => entry.ErrorCode == ErrorCode.None))
                    (entry.ErrorCode, entry.ErrorMessage) = (error, message);
                break;
            case AlterUserScramCredentialsResponse credentials:
                foreach (var user in credentials.Results.Where(user => user.ErrorCode == ErrorCode.None))
                    (user.ErrorCode, user.ErrorMessage) = (error, message);
                break;
            case CreateAclsResponse acls:
                foreach (var acl in acls.Results.Where(acl => acl.ErrorCode == ErrorCode.None))
                    (acl.ErrorCode, acl.ErrorMessage) = (error, message);
                break;
            case DeleteAclsResponse acls:
                foreach (var filter in acls.FilterResults.Where(filter => filter.ErrorCode == ErrorCode.None))
                    (filter.ErrorCode, filter.ErrorMessage, filter.MatchingAcls) = (error, message, []);
                break;
            case ElectLeadersResponse elected:
                elected.ErrorCode = error;
                foreach (var partition in elected.ReplicaElectionResults.SelectMany(topic => topic.PartitionResult)
                    .Where(partition => partition.ErrorCode == ErrorCode.None))
                    (partition.ErrorCode, partition.ErrorMessage) = (error, message);
                break;
            default:
                RefuseWhole(response, error, message);
                break;
        }
    }

    private static void RefuseWhole(IMessage response, ErrorCode error, string message) => _ = response switch
    {
        UpdateFeaturesResponse it => (it.ErrorCode, it.ErrorMessage) = (error, message),
        UnregisterBrokerResponse it => (it.ErrorCode, it.ErrorMessage) = (error, message),
        UnregisterControllerResponse it => (it.ErrorCode, it.ErrorMessage) = (error, message),
        AlterPartitionReassignmentsResponse it => (it.ErrorCode, it.ErrorMessage, it.Responses) = (error, message, []),
        ListPartitionReassignmentsResponse it => (it.ErrorCode, it.ErrorMessage) = (error, message),
        AddRaftVoterResponse it => (it.ErrorCode, it.ErrorMessage) = (error, message),
        RemoveRaftVoterResponse it => (it.ErrorCode, it.ErrorMessage) = (error, message),
        DescribeQuorumResponse it => (it.ErrorCode, it.ErrorMessage) = (error, message),
        CreateDelegationTokenResponse it => (it.ErrorCode, it.TokenId, it.Hmac) = (error, "", default),
        RenewDelegationTokenResponse it => (it.ErrorCode, it.ExpiryTimestampMs) = (error, -1),
        ExpireDelegationTokenResponse it => (it.ErrorCode, it.ExpiryTimestampMs) = (error, -1),
        AlterPartitionResponse it => (it.ErrorCode, it.Topics) = (error, []),
        AllocateProducerIdsResponse it => (it.ErrorCode, it.ProducerIdStart, it.ProducerIdLen) = (error, 0, 0),
        AssignReplicasToDirsResponse it => (it.ErrorCode, it.Directories) = (error, []),
        BrokerRegistrationResponse it => (it.ErrorCode, it.BrokerEpoch) = (error, -1),
        BrokerHeartbeatResponse it => (object)(it.ErrorCode = error),
        _ => throw new ArgumentException($"{response.GetType().Name} can't be refused."),
    };

    private static void ListEntries(IMessage request, IMessage response)
    {
        switch (request, response)
        {
            case (CreateTopicsRequest from, CreateTopicsResponse to):
                to.Topics = [.. from.Topics.DistinctBy(it => it.Name).Select(
                    it => new CreateTopicsResponse.CreatableTopicResult { Name = it.Name })];
                break;
            case (DeleteTopicsRequest from, DeleteTopicsResponse to):
                from.TopicNames.ForEach(name => to.Responses.Add(new() { Name = name }));
                from.Topics.ForEach(it => to.Responses.Add(new() { Name = it.Name, TopicId = it.TopicId }));
                break;
            case (CreatePartitionsRequest from, CreatePartitionsResponse to):
                from.Topics.ForEach(it => to.Results.Add(new() { Name = it.Name }));
                break;
            case (IncrementalAlterConfigsRequest from, IncrementalAlterConfigsResponse to):
                from.Resources.ForEach(
                    it => to.Responses.Add(new() { ResourceType = it.ResourceType, ResourceName = it.ResourceName }));
                break;
            case (AlterConfigsRequest from, AlterConfigsResponse to):
                from.Resources.ForEach(
                    it => to.Responses.Add(new() { ResourceType = it.ResourceType, ResourceName = it.ResourceName }));
                break;
            case (AlterClientQuotasRequest from, AlterClientQuotasResponse to):
                from.Entries.ForEach(entry => to.Entries.Add(new()
                {
                    Entity = entry.Entity.ConvertAll(it => new AlterClientQuotasResponse.EntityData
                    {
                        EntityType = it.EntityType,
                        EntityName = it.EntityName,
                    }),
                }));
                break;
            case (AlterUserScramCredentialsRequest from, AlterUserScramCredentialsResponse to):
                foreach (var user in from.Deletions.Select(it => it.Name).Union(from.Upsertions.Select(it => it.Name)))
                    to.Results.Add(new() { User = user });
                break;
            case (CreateAclsRequest from, CreateAclsResponse to):
                from.Creations.ForEach(_ => to.Results.Add(new()));
                break;
            case (DeleteAclsRequest from, DeleteAclsResponse to):
                from.Filters.ForEach(_ => to.FilterResults.Add(new()));
                break;
            case (ElectLeadersRequest from, ElectLeadersResponse to):
                from.TopicPartitions?.ForEach(topic => to.ReplicaElectionResults.Add(new()
                {
                    Topic = topic.Topic,
                    PartitionResult = topic.Partitions.ConvertAll(
                        number => new ElectLeadersResponse.PartitionResultData { PartitionId = number }),
                }));
                break;
        }
    }
}
