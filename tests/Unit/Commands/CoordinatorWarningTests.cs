using Millrace.Admin.Topics;
using Millrace.Commands;
using Millrace.Protocol.Wire;

namespace Millrace.Unit.Commands;

/// <summary>A list of groups or transactions says when a coordinator is missing from it.</summary>
public sealed class CoordinatorWarningTests
{
    [Fact]
    public void OnlyALeaderlessPartitionOfTheCoordinatorsTopicMakesAListIncomplete()
    {
        Topic[] topics = [Of("orders", -1), Of("__consumer_offsets", 1, -1, -1), Of("__transaction_state", 1)];

        Assert.StartsWith("warning: the list may be incomplete: 2 of 3 partitions of __consumer_offsets",
            CoordinatorWarning.Of(topics, CoordinatorWarning.Groups), StringComparison.Ordinal);
        Assert.Null(CoordinatorWarning.Of(topics, CoordinatorWarning.Transactions));
        Assert.Null(CoordinatorWarning.Of([], CoordinatorWarning.Groups));
    }

    private static Topic Of(string name, params int[] leaders) =>
        new(name, default(Uuid), false, [.. leaders.Select((leader, i) => new Partition(i, leader, 0, [1], [1], []))]);
}
