using Millrace.Integration.Faults;
using Millrace.Integration.Registry;
using Millrace.Shared;

namespace Millrace.Integration.Cluster;

public sealed class RegistryFailoverTests
{
    /// <summary>Three rounds kill each node once, and so the topic's leader and the transaction coordinator.</summary>
    [Fact]
    public async Task NoIdIsLostOrGivenTwiceWhileEveryNodeRegistersAndNodesAreKilled()
    {
        await using var cluster = await MillraceCluster.Start("transaction.state.log.num.partitions=1");
        var addresses = cluster.Nodes.ConvertAll(node => node.Http);
        await using var registrars = new Registrars([.. addresses, .. addresses]);
        for (var round = 0; round < FaultRun.Rounds(3, 15); round++)
        {
            await registrars.UntilMoreAsync(20);
            await cluster.Nodes[round % 3].Kill();
            await registrars.UntilMoreAsync(10);
            await cluster.StartAll();
        }

        await registrars.VerifyAsync(cluster.Bootstrap, addresses);
        FaultRun.Report($"{registrars.Count} registrations were acknowledged.");
    }
}
