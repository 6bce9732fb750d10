using System.Diagnostics;
using System.Text.Json;
using Confluent.Kafka;
using Google.Cloud.PubSub.V1;
using Google.Protobuf;
using Millrace.Integration.Sinks;
using Millrace.Integration.Sinks.Relays;

namespace Millrace.Load.Table;

/// <summary>Against librdkafka's producer with transactions of 10,000 events that are already in memory.</summary>
internal sealed class MirrorLoad : SinkLoad
{
    public override string Title => "Kafka (mirror) beside a producer";

    public override async Task<SinkTarget> StartTargetAsync() => await MirrorTarget.StartAsync(1 << 20);

    public override Task<TimeSpan> BulkLoadAsync(SinkTarget target, string topic, IReadOnlyList<ContractRow> rows)
    {
        var bootstrap = ((MirrorTarget)target).Bootstrap;
        var config = new ProducerConfig { BootstrapServers = bootstrap, TransactionalId = "bulk" };
        using var producer = new ProducerBuilder<byte[], byte[]>(config).Build();
        var messages = rows.Select(row => new Message<byte[], byte[]>
        {
            Key = JsonSerializer.SerializeToUtf8Bytes(new { id = row.Id }),
            Value = EventOf(row),
        }).Chunk(10_000).ToList();
        producer.InitTransactions(TimeSpan.FromMinutes(1));
        var start = Stopwatch.GetTimestamp();
        foreach (var some in messages)
        {
            producer.BeginTransaction();
            foreach (var message in some)
                producer.Produce("bulk", message);
            producer.CommitTransaction();
        }
        return Task.FromResult(Stopwatch.GetElapsedTime(start));
    }

    internal static byte[] EventOf(ContractRow row) => JsonSerializer.SerializeToUtf8Bytes(new
    {
        before = (object?)null,
        after = row,
        source = new { connector = "postgresql", db = "shop", schema = "public", table = "orders", lsn = row.Seq },
        op = "c",
        ts_ms = 1700000000000,
    });
}

/// <summary>Against requests of 1,000 messages that are already in memory, sent to Google's fake.</summary>
internal sealed class PubSubLoad : SinkLoad
{
    public override string Title => "Pub/Sub (Google's fake) beside a publisher";

    /// <summary>The fake scans all its messages a hundred times a second.</summary>
    public override int Rows => Plan.Rows / 20;

    public override async Task<SinkTarget> StartTargetAsync() => await PubSubTarget.StartAsync();

    public override async Task<TimeSpan> BulkLoadAsync(
        SinkTarget target, string topic, IReadOnlyList<ContractRow> rows)
    {
        var requests = rows.Select(row => new PubsubMessage
        {
            Data = ByteString.CopyFrom(MirrorLoad.EventOf(row)),
            Attributes = { ["key"] = row.Id, ["bulk.id"] = $"{topic}-{row.Seq}" },
        }).Chunk(1000).Select(some => new PublishRequest { Topic = PubSubTarget.Topic, Messages = { some } }).ToList();
        var start = Stopwatch.GetTimestamp();
        await Parallel.ForEachAsync(requests, TestContext.Current.CancellationToken, async (request, cancellation) =>
            await ((PubSubTarget)target).Publisher.PublishAsync(request, cancellationToken: cancellation));
        return Stopwatch.GetElapsedTime(start);
    }
}
