using Millrace.Core.Configs;
using Millrace.Core.Controller;

namespace Millrace.Unit.Core.Controller;

public sealed class SettingsInForceTests
{
    private static readonly ClusterImage Image = ClusterImage.Empty.Replay(
        ConfigsImage.Record(ConfigResource.Broker, ConfigsImage.AllBrokers, "min.insync.replicas", "2"));

    [Theory]
    [InlineData("min.insync.replicas=3", "min.insync.replicas=3", "the dynamic config 2 overrides it")]
    [InlineData("min.insync.replicas=2", "", null)]
    [InlineData("num.partitions=4", "", "the active controller decides it, and uses 1")]
    [InlineData("num.partitions=4", "num.partitions=4", null)]
    [InlineData("num.partitions=4", null, null)]
    [InlineData("delete.topic.enable=false", "future.setting=1", "the active controller decides it, and uses true")]
    [InlineData("log.retention.hours=1", "", null)]
    public void ASettingIsReportedIfAnotherValueCounts(string own, string? ofController, string? cause)
    {
        var settings = new BrokerSettings([new(own.Split('=')[0], own.Split('=')[1])]);

        var problems = SettingsInForce.Overridden(settings, Image, ofController is null ? null : [ofController]);

        Assert.Equal(cause is null ? null : $"{own} is not in force: {cause}.", problems.SingleOrDefault()?.Text);
    }
}
