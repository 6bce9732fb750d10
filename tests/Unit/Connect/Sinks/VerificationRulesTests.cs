using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Connect.Config;
using Millrace.Connect.Io;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Connect.Verifying;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;

namespace Millrace.Unit.Connect.Sinks;

public sealed class VerificationRulesTests
{
    [Fact]
    public void TheLatestRecordOfAKeyCountsInWhicheverOrderThePartitionsAreRead()
    {
        using var store = new DigestStore();
        var topic = new ComparedTopic("t", store);

        topic.Apply(Record(partition: 1, time: 30), "moved", leavesRow: true);
        topic.Apply(Record(partition: 1, time: 30), "tied", leavesRow: true);
        topic.Apply(Record(partition: 2, time: 20), key: null, leavesRow: false);
        topic.Apply(Record(partition: 0, time: 10), "moved", leavesRow: false);
        topic.Apply(Record(partition: 0, time: 10), "truncated", leavesRow: true);
        topic.Apply(Record(partition: 0, time: 30), "tied", leavesRow: true);

        Assert.True(Last("moved") is { HasRow: true, Timestamp: 30, IsTied: false });
        Assert.True(Last("truncated") is { HasRow: false });
        Assert.True(Last("tied") is { IsTied: true });

        LastChange? Last(string key) => topic.Keys.Find(DigestStore.DigestOf(key));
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
