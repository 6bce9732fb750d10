using Millrace.Admin.Replication;
using Millrace.Connect;

namespace Millrace.Admin.Checks;

/// <summary>Finds nodes that are down, a quorum at risk, and partitions that refuse acks=all or might.</summary>
internal static class ReplicationChecks
{
    public static IEnumerable<Finding> Run(ClusterFacts facts) =>
        facts.Status is not { } status
            ? []
            : [.. Quorum(status.Quorum), .. Brokers(status), .. Partitions(status), .. Racks(status)];

    private static IEnumerable<Finding> Racks(ClusterStatus status) => RackRisk.In(status).Select(
        risk => new Finding("rack_loss_stops_partitions", risk.Text, RackRisk.Remedy) { Severity = Severity.Hint });

    private static IEnumerable<Finding> Quorum(QuorumStatus? quorum)
    {
        if (quorum is null)
            yield break;
        if (quorum.Leader < 0)
        {
            yield return new Finding("quorum_unavailable",
                "The metadata quorum has no leader: failed leaders are not replaced, and topics can't be changed.",
                "Start a majority of the voters, and check that they reach each other. "
                    + "If their disks are lost, run 'millrace cluster recover'.");
            yield break;
        }

        foreach (var voter in quorum.Voters.Where(voter => !voter.IsUp))
        {
            yield return new Finding("quorum_voter_down",
                $"Voter {voter.Id} is missing from the metadata quorum, which needs {(quorum.Voters.Count / 2) + 1} "
                    + $"of its {quorum.Voters.Count} voters.",
                $"Start node {voter.Id}. If its disk is lost, start it with the same settings on an empty one. "
                    + $"If it is gone for good, run 'millrace cluster voter remove {voter.Id}'.");
        }

        if (quorum.Voters.Count == 2)
        {
            yield return new Finding("quorum_without_slack",
                "The metadata quorum has two voters, and stops when either does.", "Use three or five voters.")
            {
                Severity = Severity.Hint,
            };
        }
    }

    private static IEnumerable<Finding> Brokers(ClusterStatus status) =>
        status.Brokers.Where(broker => !broker.IsUp).Select(broker => new Finding("broker_down",
            $"Broker {broker.Id} ({broker.Host}:{broker.Port}) is stopped, still starting, or cut off.",
            $"Start it, or move its replicas with 'millrace cluster drain {broker.Id}'."));

    private static IEnumerable<Finding> Partitions(ClusterStatus status) =>
        status.UnderMinIsr.GroupBy(partition => partition.Id.Topic).Select(topic => new Finding(
            "partition_under_min_isr",
            $"{topic.Key} refuses acks=all writes for partition {string.Join(", ", topic.Select(p => p.Id.Partition))}"
                + $": fewer than {topic.First().MinInSync} replicas are in sync.",
            "Start the missing brokers; 'millrace cluster status' lists them."));
}
