using Confluent.Kafka;
using Millrace.Admin;
using Millrace.Admin.Groups;
using Millrace.Shared;

namespace Millrace.Integration.Monitoring;

/// <summary><c>GET /metrics</c> tells what clients have done, and what is left for them to do.</summary>
public sealed class MetricsTests
{
    private const string Topic = "orders";
    private const int Records = 10;
    private const int Read = 4;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task TellsOfRequestsTopicsAndGroups()
    {
        await using var server = await MillraceServer.Start();
        var hourAgo = DateTime.UtcNow.AddHours(-1);
        await Produce(server, hourAgo);
        Consume(server);

        var scrape = await Scrape.Of(server);

        Assert.Equal(Records, scrape["""millrace_request_duration_seconds_count{api="Produce"}"""]);
        Assert.Equal(Records, scrape["""millrace_request_duration_seconds_bucket{api="Produce",le="+Inf"}"""]);
        Assert.InRange(scrape["""millrace_request_bytes_total{api="Produce"}"""], Records * 1000, Records * 2000);
        Assert.True(scrape["""millrace_response_bytes_total{api="Fetch"}"""] > Read * 1000);
        Assert.True(scrape["millrace_log_flush_duration_seconds_count"] >= Records);
        Assert.Equal(Records, scrape[$$"""kafka_topic_partition_current_offset{topic="{{Topic}}",partition="0"}"""]);
        Assert.Equal(Records, scrape[$$"""kafka_server_brokertopicmetrics_messagesin_total{topic="{{Topic}}"}"""]);
        Assert.True(scrape[$$"""kafka_server_brokertopicmetrics_bytesout_total{topic="{{Topic}}"}"""] > Read * 1000);
        Assert.Equal(Records - Read, scrape[$$"""kafka_consumergroup_lag_sum{consumergroup="g",topic="{{Topic}}"}"""]);
        Assert.InRange(
            scrape[$$"""kafka_consumergroup_lag_seconds{consumergroup="g",topic="{{Topic}}",partition="0"}"""],
            3600, 4200);
        Assert.Equal(0, scrape["""kafka_consumergroup_members{consumergroup="g"}"""]);
    }

    [Fact]
    public async Task BeyondTheLimitOnlyPartitionsThatNeedAttentionHaveTheirOwnMetrics()
    {
        const string Offsets = "kafka_topic_partition_current_offset{";
        await using var server = await MillraceServer.Start("--set", "metrics.max.partitions=1");
        await Produce(server, DateTime.UtcNow);
        var below = await Scrape.Of(server);
        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig
        {
            BootstrapServers = server.Bootstrap, TransactionalId = "t",
        }).Build();
        producer.InitTransactions(WaitTimeout);
        producer.BeginTransaction();
        await producer.ProduceAsync("open", new() { Value = "tea" }, TestContext.Current.CancellationToken);

        var beyond = await Scrape.Of(server);

        Assert.Equal(0, below["millrace_metrics_omitted_partitions"]);
        Assert.True(beyond["millrace_metrics_omitted_partitions"] > 0);
        Assert.Equal(
            [$$"""{{Offsets}}topic="open",partition="0"} 1"""],
            beyond.Text.Split('\n').Where(line => line.StartsWith(Offsets, StringComparison.Ordinal)));
        Assert.Equal(
            below[$$"""kafka_log_log_size{topic="{{Topic}}",partition="0"}"""],
            beyond[$$"""millrace_topic_size_bytes{topic="{{Topic}}"}"""]);
    }

    [Fact]
    public async Task TransactionMarkersAreLagButNotUnreadRecords()
    {
        var cancellation = TestContext.Current.CancellationToken;
        await using var server = await MillraceServer.Start();
        using var cluster = new KafkaCluster(server.Bootstrap);
        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig
        {
            BootstrapServers = server.Bootstrap, TransactionalId = "t",
        }).Build();
        producer.InitTransactions(WaitTimeout);
        foreach (var item in new[] { "tea", "milk" })
        {
            producer.BeginTransaction();
            await producer.ProduceAsync(Topic, new() { Value = item }, cancellation);
            producer.CommitTransaction(WaitTimeout);
        }

        const string Labels = $$"""{consumergroup="g",topic="{{Topic}}",partition="0"}""";
        foreach (var (committed, lag, unread) in new[] { (0, 4, 2), (1, 3, 1), (3, 1, 0), (4, 0, 0) })
        {
            await cluster.Groups.ResetAsync("g", [new OffsetChange(new(Topic, 0), null, committed)], cancellation);
            await Poll.Until(async () => (await Scrape.Of(server))["kafka_consumergroup_lag" + Labels] == lag,
                () => "the last marker is missing");
            Assert.Equal(unread, (await Scrape.Of(server))["millrace_group_unread_records" + Labels]);

            var offsets = await cluster.Groups.OffsetsAsync("g", cancellation);
            Assert.Equal(lag, (await cluster.WithoutMarkersAsync(offsets, _ => false, cancellation))[0].Lag);
            Assert.Equal(unread, (await cluster.WithoutMarkersAsync(offsets, _ => true, cancellation))[0].Lag);
        }
    }

    [Fact]
    public async Task TellsOfErrorsAndOpenTransactions()
    {
        await using var server = await MillraceServer.Start();
        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig
        {
            BootstrapServers = server.Bootstrap, TransactionalId = "t",
        }).Build();
        producer.InitTransactions(WaitTimeout);
        producer.BeginTransaction();
        await producer.ProduceAsync(Topic, new() { Value = "open" }, TestContext.Current.CancellationToken);
        using var asker = new ConsumerBuilder<Null, string>(new ConsumerConfig
        {
            BootstrapServers = server.Bootstrap, GroupId = "g", AllowAutoCreateTopics = false,
        }).Build();
        Assert.Throws<KafkaException>(() => asker.QueryWatermarkOffsets(new("absent", 0), WaitTimeout));

        var scrape = await Scrape.Of(server);

        Assert.True(scrape["""millrace_request_errors_total{api="Metadata",error="UnknownTopicOrPartition"}"""] >= 1);
        Assert.Equal(1, scrape["""millrace_transactions{state="Ongoing"}"""]);
        Assert.True(scrape["millrace_transaction_oldest_seconds"] > 0);
        Assert.Equal(1, scrape[$$"""kafka_cluster_partition_laststableoffsetlag{topic="{{Topic}}",partition="0"}"""]);

        producer.CommitTransaction(WaitTimeout);
        await Poll.Until(
            async () => (await Scrape.Of(server))["millrace_transaction_oldest_seconds"] == 0,
            () => "the transaction does not end");
    }

    private static async Task Produce(MillraceServer server, DateTime writtenAt)
    {
        using var producer = new ProducerBuilder<Null, byte[]>(
            new ProducerConfig { BootstrapServers = server.Bootstrap }).Build();
        for (var i = 0; i < Records; i++)
        {
            await producer.ProduceAsync(
                Topic, new() { Value = new byte[1000], Timestamp = new Timestamp(writtenAt) },
                TestContext.Current.CancellationToken);
        }
    }

    private static void Consume(MillraceServer server)
    {
        using var consumer = new ConsumerBuilder<Null, byte[]>(new ConsumerConfig
        {
            BootstrapServers = server.Bootstrap, GroupId = "g", AutoOffsetReset = AutoOffsetReset.Earliest,
            EnableAutoCommit = false,
        }).Build();
        consumer.Assign(new TopicPartitionOffset(Topic, 0, 0));
        ConsumeResult<Null, byte[]>? last = null;
        for (var i = 0; i < Read; i++)
            last = consumer.Consume(WaitTimeout);
        consumer.Commit(last);
    }
}
