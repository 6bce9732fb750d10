using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;

namespace Millrace.Unit.Connect.Sinks;

public sealed class VerificationRulesTests
{
    [Fact]
    public void TheLatestRecordOfAKeyCountsInWhicheverOrderThePartitionsAreRead()
    {
        var topic = new ComparedTopic("t");

        topic.Apply(Record(partition: 1, time: 30), "moved", leavesRow: true);
        topic.Apply(Record(partition: 1, time: 30), "tied", leavesRow: true);
        topic.Apply(Record(partition: 2, time: 20), key: null, leavesRow: false);
        topic.Apply(Record(partition: 0, time: 10), "moved", leavesRow: false);
        topic.Apply(Record(partition: 0, time: 10), "truncated", leavesRow: true);
        topic.Apply(Record(partition: 0, time: 30), "tied", leavesRow: true);

        Assert.True(topic.Keys["moved"] is { HasRow: true, Partition.Partition: 1, IsTied: false });
        Assert.False(topic.Keys["truncated"].HasRow);
        Assert.True(topic.Keys["tied"].IsTied);
    }

    [Theory]
    [InlineData("text", false, true)]
    [InlineData(ChangeReader.DefaultPlaceholder, false, false)]
    [InlineData(null, false, false)]
    [InlineData(null, true, true)]
    public void AnUnchangedToastValueIsNeverNull(string? stored, bool isOfDocument, bool passes) =>
        Assert.Equal(passes, new ExpectedField("v", null, Value.Unchanged).IsIn(
            new Dictionary<string, StoredValue> { ["v"] = StoredValue.Of(Value.Of(stored)) }, ChangeReader.Default,
            isOfDocument));

    [Theory]
    [InlineData("value.converter.schemas.enable", "false")]
    [InlineData("binary.handling.mode", "hex")]
    public void ASinkNeedsTheTypesInTheRecords(string property, string value) => Assert.Equal(property, Assert.Single(
        new NearbySource("shop", new Dictionary<string, string> { ["event.profile"] = "exact", [property] = value })
            .Differences).Property);

    private static SinkRecord Record(int partition, long time) => new(new TopicPartition("t", partition),
        new ReadRecord(partition, 0, DateTimeOffset.FromUnixTimeMilliseconds(time), null, null, []), default, default);
}
