using Millrace.Admin.Settings;
using Millrace.Base;
using Millrace.Base.Config;
using Millrace.Client;
using Millrace.Client.Connections;
using Millrace.Client.Routing;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Admin.Recovery;

/// <summary>
/// Inspects and repairs the metadata quorum through the voters' controller listeners, which respond without a quorum.
/// </summary>
/// <param name="cluster">Gives the client's settings, and the voters' addresses if a broker responds.</param>
public sealed class QuorumRecovery(KafkaCluster cluster)
{
    private const sbyte Controllers = 2;

    /// <summary>The voters that a broker knows; none for a single node.</summary>
    public async Task<IReadOnlyList<HostPort>> FindVotersAsync(CancellationToken cancellation = default)
    {
        const string Voters = "controller.quorum.voters";
        var description = await cluster.DescribeAsync(cancellation);
        foreach (var broker in description.Brokers)
        {
            try
            {
                var settings = await cluster.Configs.DescribeAsync(
                    new ConfigResource(ConfigResourceType.Broker, $"{broker.Id}"), cancellation);
                var entries = settings.Where(it => it.Name == Voters)
                    .SelectMany(it => ConfigText.Items(it.Value ?? "")).ToList();
                var isSingleNode = entries is [var only] && only.StartsWith($"{broker.Id}@", StringComparison.Ordinal);
                return isSingleNode ? []
                    : [.. entries.Select(entry => HostPort.Parse(entry.Split('@')[^1])).OfType<HostPort>()];
            }
            catch (ClusterUnreachableException) when (broker != description.Brokers[^1])
            {
                // Without a quorum the metadata still lists brokers that are gone.
            }
        }

        return [];
    }

    /// <summary>Asks the given voters, and those that they name.</summary>
    /// <exception cref="ClusterException">None reports, or one refuses this client.</exception>
    public async Task<QuorumSurvey> SurveyAsync(IReadOnlyList<HostPort> seeds, CancellationToken cancellation = default)
    {
        var replies = (await Task.WhenAll(seeds.Select(seed => AskAsync(seed, cancellation)))).ToList();

        // The voters may have been changed, and the node with the newest metadata knows them best.
        var first = replies.Where(reply => reply is { Report: not null, Response.Brokers.Count: > 0 })
            .MaxBy(reply => (reply.Report!.Phase, reply.Report.Own.Epoch, reply.Report.Own.EndOffset))
            ?? throw new ClusterUnreachableException(
                $"No voter reports its state: {replies[0].Failure ?? $"{replies[0].Address} has found no voters"}")
            {
                HasRemedy = true,
            };
        var voters = await Task.WhenAll(first.Response!.Brokers.OrderBy(it => it.BrokerId).Select(async voter =>
        {
            var address = new HostPort(voter.Host, voter.Port);
            var reply = replies.Find(it => it.Report?.Own.Node == voter.BrokerId || it.Address == address)
                ?? await AskAsync(address, cancellation);
            return new SurveyedVoter(voter.BrokerId, reply.Address, reply.Report, reply.Failure);
        }));
        return new QuorumSurvey(first.Response.ClusterId, voters);
    }

    /// <exception cref="ClusterException">No voter has accepted the step.</exception>
    public async Task ExecuteAsync(QuorumStep step, CancellationToken cancellation = default)
    {
        // The voters that are reset last may already have a quorum again, and then refuse.
        var refusals = await Task.WhenAll(step.Voters.Select(async voter =>
        {
            try
            {
                return (await CallAsync(voter.Address, step.Action, step.Source, cancellation)).ErrorMessage;
            }
            catch (ClusterUnreachableException restarting) when (restarting.WasSent)
            {
                return null;
            }
        }));
        if (refusals.All(refusal => refusal is not null))
            throw new ClusterException(ErrorCode.InvalidRequest, refusals[0]!);
    }

    private async Task<Reply> AskAsync(HostPort address, CancellationToken cancellation)
    {
        try
        {
            var response = await CallAsync(address, RecoveryAction.Inspect, source: 0, cancellation);
            var report = VoterReport.FromJson(response.Recovery.Span);
            var failure = report is not null ? null
                : $"{address} is not the controller listener of a voter with Millrace 0.3.0 or later";
            return new Reply(address, response, report, failure);
        }
        catch (ClusterUnreachableException away)
        {
            var reason = away.ConnectFailure is { } why ? $"Cannot reach a controller at {why}" : away.Message;
            return new Reply(address, null, null, !away.WasSent ? reason
                : $"{reason}. A voter that has not joined its cluster responds only to super.users");
        }
    }

    private async Task<DescribeClusterResponse> CallAsync(
        HostPort address, RecoveryAction action, int source, CancellationToken cancellation)
    {
        using var link = new BrokerLink(new BrokerEndpoint(address, cluster.Settings));
        var request = new DescribeClusterRequest
        {
            EndpointType = Controllers,
            RecoveryAction = (sbyte)action,
            RecoverySource = source,
        };
        var response = await link.CallAsync(
            new Request<DescribeClusterResponse>(ApiKey.DescribeCluster, request, 2, it => it.ErrorCode), cancellation);
        if (response.ErrorCode == ErrorCode.ClusterAuthorizationFailed)
            throw ClusterException.Of(response.ErrorCode, $"{address}", needs: NeededPermission.OnCluster("Alter"));
        return response;
    }

    private sealed record Reply(
        HostPort Address, DescribeClusterResponse? Response, VoterReport? Report, string? Failure);
}
