using System.Text;
using Millrace.Admin;
using Millrace.Admin.Groups;
using Millrace.Admin.Records;
using Millrace.Admin.Settings;
using Millrace.Admin.Topics;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Protocol;
using Millrace.Shared;

namespace Millrace.Integration.Admin;

/// <summary>What operators do to a cluster, done to Millrace and to Apache Kafka alike.</summary>
[Collection(nameof(Clusters))]
public sealed class KafkaClusterTests(Clusters clusters)
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(Clusters.Millrace)]
    [InlineData(Clusters.Kafka)]
    public async Task TopicsAreMadeChangedAndDeleted(string kind)
    {
        using var cluster = new KafkaCluster(await clusters.Bootstrap(kind));
        var configs = new Dictionary<string, string> { ["retention.ms"] = "60000" };
        await cluster.Topics.CreateAsync(new NewTopic("orders", 2) { Configs = configs }, cancellation: Cancellation);
        await cluster.Topics.AddPartitionsAsync("orders", 3, Cancellation);
        var resource = new ConfigResource(ConfigResourceType.Topic, "orders");
        await cluster.Configs.AlterAsync(
            resource, new Dictionary<string, string?> { ["retention.ms"] = null, ["segment.bytes"] = "2000000" },
            Cancellation);

        var topic = await cluster.Topics.DescribeAsync("orders", Cancellation);
        Assert.Equal([0, 1, 2], topic.Partitions.Select(partition => partition.Id));
        Assert.Equivalent(topic, (await cluster.Topics.ListAsync(Cancellation)).Single(it => it.Name == "orders"));
        IEnumerable<ConfigValue> own = [];
        await Poll.Until(async () =>
        {
            own = (await cluster.Configs.DescribeAsync(resource, Cancellation)).Where(config => config.IsOwn);
            return own.Select(config => (config.Name, config.Value)).SequenceEqual([("segment.bytes", "2000000")]);
        }, () => string.Join(", ", own)); // Kafka's brokers hear of it a little later
        var again = await Assert.ThrowsAsync<ClusterException>(
            () => cluster.Topics.CreateAsync(new NewTopic("orders"), cancellation: Cancellation));
        Assert.Equal(ErrorCode.TopicAlreadyExists, again.Code);

        await cluster.Topics.DeleteAsync(["orders"], Cancellation);
        Assert.DoesNotContain("orders", (await cluster.Topics.ListAsync(Cancellation)).Select(left => left.Name));
    }

    [Fact]
    public async Task TheListOfTopicsIsWholeAcrossPages()
    {
        await using var server = await MillraceServer.Start("--set", "max.request.partition.size.limit=2");
        using var cluster = new KafkaCluster(server.Bootstrap);
        NewTopic[] topics = [new("a", 1), new("b", 5), new("c", 2), new("d", 3)];
        foreach (var topic in topics)
            await cluster.Topics.CreateAsync(topic, cancellation: Cancellation);

        var listed = await cluster.Topics.ListAsync(Cancellation);

        Assert.Equal(
            topics.SelectMany(it => Enumerable.Range(0, it.Partitions).Select(at => new TopicPartition(it.Name, at))),
            listed.Where(it => it.Name.Length == 1).SelectMany(it => it.TopicPartitions));
    }

    [Theory]
    [InlineData(Clusters.Millrace)]
    [InlineData(Clusters.Kafka)]
    public async Task RecordsAreProducedReadAndDeleted(string kind)
    {
        using var cluster = new KafkaCluster(await clusters.Bootstrap(kind));
        await cluster.Topics.CreateAsync(new NewTopic("records", 2), cancellation: Cancellation);
        foreach (var value in new[] { """{"total":5}""", """{"total":50}""", """{"total":500}""" })
        {
            await cluster.Records.ProduceAsync(
                "records", 1, Utf8("k"), Utf8(value), [new("h", Utf8("x"))], Cancellation);
        }

        var all = await cluster.Records.ReadAsync(new RecordQuery("records"), Cancellation).ToListAsync(Cancellation);
        Assert.Equal([(1, 0L), (1, 1L), (1, 2L)], all.Select(record => (record.Partition, record.Offset)));
        Assert.Equal("h", all[0].Headers.Single().Key);
        var filter = RecordFilter.Parse("value.total > 40 && header.h.value == 'x'");
        Assert.Equal([1L, 2L], all.Where(record => filter.Matches(record, "records")).Select(record => record.Offset));
        var last = new RecordQuery("records") { From = Position.Last(1), Partitions = [1] };
        Assert.Equal(2, (await cluster.Records.ReadAsync(last, Cancellation).SingleAsync(Cancellation)).Offset);

        // Who goes back step by step counts from where the end was.
        var partition = new TopicPartition("records", 1);
        var ends = await cluster.Topics.OffsetsAsync([partition], OffsetSpec.LastStable, Cancellation);
        await cluster.Records.ProduceAsync("records", 1, null, Utf8("new"), [], Cancellation);
        var again = await cluster.Records.ReadAsync(last with { Ends = ends }, Cancellation).SingleAsync(Cancellation);
        Assert.Equal(2, again.Offset);

        await cluster.Topics.DeleteRecordsAsync(new Dictionary<TopicPartition, long> { [partition] = 2 }, Cancellation);
        Assert.Equal(2, (await cluster.Topics.OffsetsAsync([partition], OffsetSpec.Earliest, Cancellation))[partition]);
    }

    [Theory]
    [InlineData(Clusters.Millrace)]
    [InlineData(Clusters.Kafka)]
    public async Task AGroupIsResetAndDeleted(string kind)
    {
        using var cluster = new KafkaCluster(await clusters.Bootstrap(kind));
        await cluster.Topics.CreateAsync(new NewTopic("read", 1), cancellation: Cancellation);
        foreach (var _ in Enumerable.Range(0, 3))
            await cluster.Records.ProduceAsync("read", null, null, Utf8("v"), [], Cancellation);

        var plan = await cluster.Groups.PlanResetAsync(
            "readers", OffsetReset.ToOffset(1) with { Topics = ["read"] }, Cancellation);
        Assert.Equal([new OffsetChange(new TopicPartition("read", 0), null, 1)], plan);
        await cluster.Groups.ResetAsync("readers", plan, Cancellation);
        Assert.Equal(2, (await cluster.Groups.OffsetsAsync("readers", Cancellation)).Single().Lag);
        Assert.Contains("readers", (await cluster.Groups.ListAsync(Cancellation)).Select(group => group.Id));

        await cluster.Groups.DeleteAsync("readers", Cancellation);
        var gone = await Assert.ThrowsAsync<ClusterException>(
            () => cluster.Groups.DescribeAsync("readers", Cancellation));
        Assert.Equal(ErrorCode.GroupIdNotFound, gone.Code);
    }

    [Fact]
    public async Task AClusterThatIsNotThereIsNamed()
    {
        using var cluster = new KafkaCluster("127.0.0.1:1");
        var away = await Assert.ThrowsAsync<ClusterUnreachableException>(() => cluster.DescribeAsync(Cancellation));
        Assert.Contains("127.0.0.1:1", away.Message, StringComparison.Ordinal);
    }

    private static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(text);
}
