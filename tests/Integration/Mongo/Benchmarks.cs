using System.Diagnostics;
using Confluent.Kafka;
using Millrace.Integration.Connect;
using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Integration.Mongo;

/// <summary>
/// One backlog of inserts through Millrace, and through Debezium with Kafka Connect and Kafka. CPU and memory include
/// the broker. The first third of the backlog does not count.
/// </summary>
public sealed class Benchmarks
{
    private const int Rows = 300_000;
    private const string Topic = "speed.shop.r";

    private static readonly string[] Tuned =
    [
        "poll.interval.ms=5", "max.batch.size=16384", "max.queue.size=65536", "producer.override.batch.size=262144",
        "producer.override.linger.ms=5",
    ];

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task OutrunsTunedDebezium()
    {
        await using var mongo = await StoreTarget.StartAsync(new MongoTarget());
        using var files = new TestCertificates();
        var properties = await PropertiesAsync(mongo);
        foreach (var ids in Enumerable.Range(0, Rows).Chunk(1000))
            await Collection(mongo).InsertManyAsync(ids.Select(Document), null, Cancellation);
        Figures ours;
        await using (var server = await MillraceServer.Start("--connector", files.Write("ours.properties", properties)))
        {
            ours = await MeasureAsync("Millrace", mongo, server.Bootstrap, server.Process.Id);
            await Poll.Often(() => TopicReader.Count(server.Bootstrap, Topic) == Rows, () => "the count is wrong");
        }

        await using var kafka = await PeerKafka.StartAsync();
        await using var connect = new PeerConnect(kafka.Bootstrap,
            files.Write("theirs.properties", properties + string.Join('\n', Tuned)), "debezium-mongodb");
        await connect.StartAsync();
        var theirs = await MeasureAsync("Debezium", mongo, kafka.Bootstrap, connect.Process.Id, kafka.ProcessId);

        var (rate, cpu) = (ours.RowsPerSecond / theirs.RowsPerSecond, ours.CpuPerMillion / theirs.CpuPerMillion);
        Report($"Millrace / Debezium: {rate:F1} of its rows per second, {cpu:F3} of its CPU");
    }

    /// <summary>MongoDB keeps an open transaction in its cache, which needs several GB here.</summary>
    [Fact(Explicit = true)]
    public async Task ATransactionOfTwoMillionDocumentsTakesLittleMemory()
    {
        const int Large = 2_000_000;
        await using var mongo = await StoreTarget.StartAsync(new MongoTarget());
        await mongo.Database.Client.GetDatabase("admin").RunCommandAsync<BsonDocument>("{setParameter: 1, "
            + "transactionLifetimeLimitSeconds: 900, wiredTigerEngineRuntimeConfig: "
            + "'cache_size=8G,eviction_dirty_trigger=80,eviction_updates_trigger=70'}",
                null, Cancellation);
        using var files = new TestCertificates();
        var properties = await PropertiesAsync(mongo);
        using var session = await mongo.Database.Client.StartSessionAsync(null, Cancellation);
        session.StartTransaction();
        foreach (var ids in Enumerable.Range(0, Large).Chunk(20_000))
            await Collection(mongo).InsertManyAsync(
                session, ids.Select(id => new BsonDocument("_id", id)), null, Cancellation);
        await session.CommitTransactionAsync(Cancellation);
        await using var server = await MillraceServer.Start("--connector", files.Write("ours.properties", properties));
        await UntilAsync(server.Bootstrap, Large + 1); // with its commit marker

        using var process = Process.GetProcessById(server.Process.Id);
        Report($"one transaction of {Large:N0} documents: {process.PeakWorkingSet64 / 1e6:F0} MB");
        Assert.Equal(Large, TopicReader.Count(server.Bootstrap, Topic));
    }

    private static void Report(string line) => TestContext.Current.TestOutputHelper!.WriteLine(line);

    private static IMongoCollection<BsonDocument> Collection(MongoTarget mongo) =>
        mongo.Database.Client.GetDatabase("shop").GetCollection<BsonDocument>("r");

    /// <summary>About 250 bytes.</summary>
    private static BsonDocument Document(int id) => new()
    {
        ["_id"] = ObjectId.GenerateNewId(),
        ["a"] = id,
        ["b"] = DateTime.UtcNow,
        ["p"] = new Decimal128(id / 4m),
        ["c"] = string.Concat(Enumerable.Repeat($"{Guid.NewGuid():N}", 5)),
    };

    /// <summary>A connector that streams from now on, whenever it starts.</summary>
    private static async Task<string> PropertiesAsync(MongoTarget mongo) => $"""
        name=speed
        connector.class=io.debezium.connector.mongodb.MongoDbConnector
        topic.prefix=speed
        mongodb.connection.string=mongodb://127.0.0.1:{mongo.Port}/?replicaSet=rs0
        snapshot.mode=no_data
        capture.start.op.time={(await Collection(mongo).Database.RunCommandAsync<BsonDocument>("{create: 'r'}"))
            ["operationTime"].AsBsonTimestamp.Value}
        key.converter.schemas.enable=false
        value.converter.schemas.enable=false
        key.converter=org.apache.kafka.connect.json.JsonConverter
        value.converter=org.apache.kafka.connect.json.JsonConverter

        """;

    private static async Task<Figures> MeasureAsync(string title, MongoTarget mongo, string bootstrap, params int[] ids)
    {
        var begin = await UntilAsync(bootstrap, Rows / 3);
        var (clock, cpu, serverCpu) = (Stopwatch.StartNew(), Cpu(ids), Cpu([mongo.ProcessId]));
        var millions = (await UntilAsync(bootstrap, Rows) - begin) / 1e6;
        var figures = new Figures(1e6 * millions / clock.Elapsed.TotalSeconds, (Cpu(ids) - cpu) / millions,
            ids.Select(Process.GetProcessById).Sum(process => process.PeakWorkingSet64 / 1e6));
        Report($"{title}: {figures.RowsPerSecond:N0} rows/s, {figures.CpuPerMillion:F1} CPU-s per million, "
            + $"{figures.Megabytes:F0} MB; "
            + $"mongod {(Cpu([mongo.ProcessId]) - serverCpu) / millions:F1} CPU-s per million");
        return figures;

        static double Cpu(int[] processes) =>
            processes.Select(Process.GetProcessById).Sum(process => process.TotalProcessorTime.TotalSeconds);
    }

    /// <summary>Waits until the topic's committed end is at an offset or beyond; returns that end.</summary>
    private static async Task<long> UntilAsync(string bootstrap, long offset)
    {
        using var consumer = new ConsumerBuilder<Ignore, Ignore>(new ConsumerConfig
        {
            BootstrapServers = bootstrap,
            GroupId = "speed",
            TopicMetadataRefreshIntervalMs = 100,
        }).Build();
        var end = 0L;
        await Poll.Often(() =>
        {
            try
            {
                end = consumer.QueryWatermarkOffsets(new TopicPartition(Topic, 0), TimeSpan.FromSeconds(5)).High;
            }
            catch (KafkaException)
            {
                // The topic does not exist yet.
            }
            return Task.FromResult(end >= offset);
        }, () => $"{Topic} ends at {end}, not {offset}", TimeSpan.FromMinutes(5));
        return end;
    }

    private sealed record Figures(double RowsPerSecond, double CpuPerMillion, double Megabytes);
}
