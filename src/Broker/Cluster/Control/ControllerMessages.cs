using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster.Control;

/// <summary>The APIs that the active controller decides, with their message types.</summary>
internal static class ControllerMessages
{
    /// <summary>Returns an empty request and response; null if the controller does not decide the API.</summary>
    public static (IMessage Request, IMessage Response)? New(ApiKey key) => key switch
    {
        ApiKey.CreateTopics => (new CreateTopicsRequest(), new CreateTopicsResponse()),
        ApiKey.DeleteTopics => (new DeleteTopicsRequest(), new DeleteTopicsResponse()),
        ApiKey.CreatePartitions => (new CreatePartitionsRequest(), new CreatePartitionsResponse()),
        ApiKey.AlterConfigs => (new AlterConfigsRequest(), new AlterConfigsResponse()),
        ApiKey.IncrementalAlterConfigs => (new IncrementalAlterConfigsRequest(), new IncrementalAlterConfigsResponse()),
        ApiKey.AlterClientQuotas => (new AlterClientQuotasRequest(), new AlterClientQuotasResponse()),
        ApiKey.AlterUserScramCredentials =>
            (new AlterUserScramCredentialsRequest(), new AlterUserScramCredentialsResponse()),
        ApiKey.CreateAcls => (new CreateAclsRequest(), new CreateAclsResponse()),
        ApiKey.DeleteAcls => (new DeleteAclsRequest(), new DeleteAclsResponse()),
        ApiKey.CreateDelegationToken => (new CreateDelegationTokenRequest(), new CreateDelegationTokenResponse()),
        ApiKey.RenewDelegationToken => (new RenewDelegationTokenRequest(), new RenewDelegationTokenResponse()),
        ApiKey.ExpireDelegationToken => (new ExpireDelegationTokenRequest(), new ExpireDelegationTokenResponse()),
        ApiKey.UpdateFeatures => (new UpdateFeaturesRequest(), new UpdateFeaturesResponse()),
        ApiKey.ElectLeaders => (new ElectLeadersRequest(), new ElectLeadersResponse()),
        ApiKey.AlterPartitionReassignments =>
            (new AlterPartitionReassignmentsRequest(), new AlterPartitionReassignmentsResponse()),
        ApiKey.ListPartitionReassignments =>
            (new ListPartitionReassignmentsRequest(), new ListPartitionReassignmentsResponse()),
        ApiKey.UnregisterBroker => (new UnregisterBrokerRequest(), new UnregisterBrokerResponse()),
        ApiKey.UnregisterController => (new UnregisterControllerRequest(), new UnregisterControllerResponse()),
        ApiKey.AddRaftVoter => (new AddRaftVoterRequest(), new AddRaftVoterResponse()),
        ApiKey.RemoveRaftVoter => (new RemoveRaftVoterRequest(), new RemoveRaftVoterResponse()),
        ApiKey.DescribeQuorum => (new DescribeQuorumRequest(), new DescribeQuorumResponse()),
        ApiKey.BrokerRegistration => (new BrokerRegistrationRequest(), new BrokerRegistrationResponse()),
        ApiKey.BrokerHeartbeat => (new BrokerHeartbeatRequest(), new BrokerHeartbeatResponse()),
        ApiKey.AlterPartition => (new AlterPartitionRequest(), new AlterPartitionResponse()),
        ApiKey.AllocateProducerIds => (new AllocateProducerIdsRequest(), new AllocateProducerIdsResponse()),
        ApiKey.AssignReplicasToDirs => (new AssignReplicasToDirsRequest(), new AssignReplicasToDirsResponse()),
        _ => null,
    };

    /// <summary>Whether the response to a broker's request says that the node is not the active controller.</summary>
    public static bool IsNotController(IMessage response) => response
        is BrokerRegistrationResponse { ErrorCode: ErrorCode.NotController }
        or BrokerHeartbeatResponse { ErrorCode: ErrorCode.NotController }
        or AlterPartitionResponse { ErrorCode: ErrorCode.NotController }
        or AllocateProducerIdsResponse { ErrorCode: ErrorCode.NotController }
        or AssignReplicasToDirsResponse { ErrorCode: ErrorCode.NotController };

    /// <summary>Copies the request's bytes out of the receive buffer, which the connection reuses.</summary>
    public static void Detach(IMessage request)
    {
        foreach (var it in (request as AlterUserScramCredentialsRequest)?.Upsertions ?? [])
            (it.Salt, it.SaltedPassword) = (it.Salt.ToArray(), it.SaltedPassword.ToArray());
        if (request is RenewDelegationTokenRequest renewal)
            renewal.Hmac = renewal.Hmac.ToArray();
        if (request is ExpireDelegationTokenRequest expiry)
            expiry.Hmac = expiry.Hmac.ToArray();
    }
}
