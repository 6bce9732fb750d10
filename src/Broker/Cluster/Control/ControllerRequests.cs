using System.Text.Json;
using Millrace.Base;
using Millrace.Core.Audit;
using Millrace.Core.Authorization;
using Millrace.Core.Controller;
using Millrace.Core.Controller.Admin;
using Millrace.Core.Model;
using Millrace.Core.Quotas;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster.Control;

/// <summary>
/// Has the controller decide a request from any node, applies the client's quota, and audits what was stored. It runs
/// on the controller's loop.
/// </summary>
internal sealed class ControllerRequests(
    IClock clock, ActiveController controller, IMetadataLog metadataLog, QuorumProgress quorum, ClientQuotas quotas,
    Action<Notice> log)
{
    private readonly ReportedProblems _problems = new();

    public IAuditLog AuditLog { get; init; } = IAuditLog.None;

    /// <summary>Null on a single node.</summary>
    public VoterChanges? Voters { get; init; }

    public bool IsDiskFull => controller.IsDiskFull;

    /// <summary>The response is null if this node is not, or is no longer, the active controller.</summary>
    public void Handle(ControllerCall call, Action<IMessage?> done)
    {
        var showsDirectories = call is { Version: >= 2, Request: DescribeQuorumRequest { Topics.Count: > 0 } };
        if (Voters is not null && call.Key is ApiKey.AddRaftVoter or ApiKey.RemoveRaftVoter)
            Voters.Begin(call, change => Audit(call, [AdministrativeChange.OfCluster(change)]), done);
        else if (Voters is not null && showsDirectories && metadataLog.Leader is { IsSelf: true })
            Voters.ReadNodes(_ => Run(call, done));
        else
            Run(call, done);
    }

    private void Run(ControllerCall call, Action<IMessage?> done)
    {
        IMessage? response = null;
        List<AdministrativeChange> changes = [];
        controller.Run(
            (core, records) =>
            {
                try
                {
                    response = Decide(call, core, records);
                    EnforceQuota(call, response, records, core.Image);
                    if (!call.IsOfBroker && (call.Client?.Host is not null || AuditLog.IsEnabled))
                        changes = AdministrativeChange.Of(records, core.Image);
                }
                catch (Exception failure) when (failure is not InvariantBrokenException)
                {
                    log.Error($"API {((short)call.Key).As("pending_header_api_key")} version "
                        + $"{call.Version.As("pending_version")} failed: {failure.As("failure")}");
                    records.Clear();
                    response = Refusals.Undecided(
                        call, ErrorCode.UnknownServerError, "The controller failed; its log has the cause.");
                }
            },
            outcome =>
            {
                if (outcome == AppendOutcome.DiskFull)
                    Refusals.RefuseForDisk(response!);
                else if (outcome == AppendOutcome.Stored && changes.Count > 0)
                    Audit(call, changes);
                done(outcome is AppendOutcome.Stored or AppendOutcome.DiskFull ? response : null);
            });
    }

    private IMessage Decide(ControllerCall call, Controller core, List<IMessage> records) => call.Request switch
    {
        CreateTopicsRequest it => core.CreateTopics(it, records),
        DeleteTopicsRequest it => core.DeleteTopics(it, call.Version, records),
        CreatePartitionsRequest it => core.CreatePartitions(it, records),
        AlterConfigsRequest it => core.AlterConfigs(it, records),
        IncrementalAlterConfigsRequest it => core.AlterConfigs(it, records),
        AlterClientQuotasRequest it => QuotaChanges.Alter(it, core.Image.ClientQuotas, records),
        AlterUserScramCredentialsRequest it => ScramChanges.Alter(it, core.Image.Scram, records),
        CreateAclsRequest it => core.CreateAcls(it, records),
        DeleteAclsRequest it => AclChanges.Delete(it, core.Image.Acls, records),
        CreateDelegationTokenRequest or RenewDelegationTokenRequest or ExpireDelegationTokenRequest =>
            core.ChangeToken(call.Request, call.Client?.Principal ?? KafkaPrincipal.Anonymous, clock.Now, records),
        UpdateFeaturesRequest it => FeatureUpdates.Update(it, core.Image.Features, records),
        ElectLeadersRequest it => core.ElectLeaders(it, records),
        AlterPartitionReassignmentsRequest it => core.Reassign(it, records),
        ListPartitionReassignmentsRequest it => core.ListReassignments(it),
        UnregisterBrokerRequest it => core.UnregisterBroker(it, records),
        UnregisterControllerRequest it =>
            Registrations.Unregister(it, core.Image.Brokers, metadataLog.Leader!.NodeId, records),
        AddRaftVoterRequest or RemoveRaftVoterRequest => Refusals.Undecided(call, ErrorCode.UnsupportedVersion,
            "A single node has no quorum. To make it a cluster, restart it with controller.quorum.voters."),
        DescribeQuorumRequest it => DescribeQuorum(it, core),
        BrokerRegistrationRequest it => core.RegisterBroker(it, clock.Steady, metadataLog.EndOffset.Value, records),
        BrokerHeartbeatRequest it => Heartbeat(it, core, records),
        AlterPartitionRequest it => core.AlterPartition(it, call.Version, records),
        AssignReplicasToDirsRequest it => core.AssignReplicasToDirs(it, records),
        AllocateProducerIdsRequest it => core.AllocateProducerIds(it, records),
        _ => throw new ArgumentException($"The controller does not decide {call.Key}."),
    };

    private DescribeQuorumResponse DescribeQuorum(DescribeQuorumRequest request, Controller core)
    {
        var response = quorum.Describe(request, metadataLog, core.Image.Brokers, clock.Now);
        if (request.IncludeProblems)
            response.Problems = _problems.At(clock.Steady);
        if (request.IncludeSettings)
            response.Settings = core.DecisiveSettings;
        return response;
    }

    /// <summary>A node that is no broker sends heartbeats too, without an epoch, only to report its offset.</summary>
    private BrokerHeartbeatResponse Heartbeat(BrokerHeartbeatRequest request, Controller core, List<IMessage> records)
    {
        var response = core.Heartbeat(request, clock.Steady, metadataLog.EndOffset.Value, records);
        var isOfController = response.ErrorCode == ErrorCode.BrokerIdNotRegistered && request.BrokerEpoch == -1;
        if (response.ErrorCode == ErrorCode.None || isOfController)
        {
            quorum.Note(request.BrokerId, request.CurrentMetadataOffset + 1, metadataLog.EndOffset, clock.Now);
            _problems.Note(request.BrokerId, request.Problems, clock.Steady);
        }
        else if (response.ErrorCode == ErrorCode.BrokerIdNotRegistered)
        {
            response.ErrorCode = ErrorCode.StaleBrokerEpoch; // as in Kafka
        }

        return response;
    }

    /// <summary>
    /// Enforces controller_mutation_rate: rejects partition creations and deletions over the quota, or only throttles
    /// the client if its request version has no such error.
    /// </summary>
    private void EnforceQuota(ControllerCall call, IMessage response, List<IMessage> records, ClusterImage image)
    {
        if (call.Client is not { } client || response is not IThrottled throttled
            || quotas.Of(client.ClientId, client.Principal.Name)?.Changed is not { } credit)
            return;
        var partitions = records.Sum(record => record switch
        {
            PartitionRecord => 1,
            RemoveTopicRecord removed => image.Find(removed.TopicId)?.Partitions.Length ?? 0,
            _ => 0,
        });
        if (partitions == 0)
            return;
        var isStrict = call.Version >= call.Key switch
        {
            ApiKey.CreateTopics => 6,
            ApiKey.DeleteTopics => 5,
            _ => 3,
        };
        if (!credit.TryTake(partitions, clock.Steady, isStrict, out var waitMs))
        {
            records.Clear();
            Refusals.Refuse(response, ErrorCode.ThrottlingQuotaExceeded,
                "The client's partition creations and deletions exceed its controller_mutation_rate quota.");
        }

        throttled.ThrottleTimeMs = waitMs;
    }

    private void Audit(ControllerCall call, List<AdministrativeChange> changes)
    {
        var client = call.Client;
        var request = new AuditEvent(
            AuditKind.Change, client?.Principal.ToString() ?? Authorizer.ServerPrincipal,
            client?.Host?.TrimStart('/') ?? "", call.Key.ToString(), IsAllowed: true)
        {
            Listener = client?.Listener ?? "",
            ClientId = client?.ClientId ?? "",
        };
        foreach (var (type, name, text) in AuditLog.IsEnabled ? changes : [])
            AuditLog.Record(request with { ResourceType = type.ToString(), Resource = name, Detail = text });
        if (client?.Host is null)
            return;
        log(Notice.Audit(
            $"{client.Host.As("client_host")} \"{JsonEncodedText.Encode(client.ClientId).As("client")}\" "
            + $"{string.Join(", ", changes.Select(change => change.Text)).As("change")}"));
    }
}
