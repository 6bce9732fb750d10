using System.Collections.Immutable;
using Millrace.Broker.Cluster.Lifecycle;
using Millrace.Core.Controller;
using Millrace.Core.Model;
using Millrace.Protocol.Wire;

namespace Millrace.Unit.Broker.Cluster;

public sealed class IsrRejoinTests
{
    private static readonly PartitionImage Behind = new(1, new LeaderEpoch(0), [1, 2, 3], [1, 2]);
    private static readonly PartitionImage InSync = Behind with { Isr = [1, 2, 3] };

    [Fact]
    public void ABrokerMustBeInAllItsIsrsOnce()
    {
        var rejoin = new IsrRejoin(3);
        Assert.Contains("ISR of 2 of", rejoin.WhyPending(Topics(Behind, Behind)), StringComparison.Ordinal);
        Assert.Contains("ISR of 1 of", rejoin.WhyPending(Topics(InSync, Behind)), StringComparison.Ordinal);
        Assert.Null(rejoin.WhyPending(Topics(InSync, InSync)));
        Assert.Null(rejoin.WhyPending(Topics(InSync, Behind)));
    }

    [Fact]
    public void OfflinePartitionsNewReplicasAndOtherBrokersPartitionsDoNotCount() =>
        Assert.Null(new IsrRejoin(3).WhyPending(Topics(
            Behind with { Leader = PartitionImage.NoLeader },
            Behind with { AddingReplicas = [3] },
            Behind with { Replicas = [1, 2, 4] })));

    private static TopicsImage Topics(params PartitionImage[] partitions) => TopicsImage.Empty.With(
        new TopicImage("t", new Uuid(7, 7), [.. partitions], ImmutableSortedDictionary<string, string>.Empty));
}
