using System.Text.Json.Nodes;
using Confluent.Kafka;
using Millrace.Integration.Broker;
using Millrace.Integration.Commands;
using Millrace.Shared;

namespace Millrace.Integration.Tiering;

/// <summary>A tiered topic of one partition, and what librdkafka has had acknowledged in it.</summary>
internal sealed class TieredTopic(string name, string bootstrap, Func<string> serverLog)
{
    /// <summary>The timestamp of the first record. Each later one is a millisecond newer.</summary>
    public static readonly long FirstTimeMs = DateTimeOffset.UtcNow.AddHours(-1).ToUnixTimeMilliseconds();

    /// <summary>About 100 records fill a segment.</summary>
    private static readonly string Padding = new('x', 10_000);

    private int _written;

    public CommandLine Commands { get; } = new(bootstrap);

    /// <summary>The records that a read_committed consumer must get.</summary>
    public List<Row> Committed { get; } = [];

    /// <summary>A server's settings, with intervals that are short enough for a test.</summary>
    public static string[] Settings(string url) =>
    [
        "remote.log.storage.system.enable=true", $"remote.log.storage.url={url}",
        "remote.log.manager.task.interval.ms=200", "remote.log.upload.interval.ms=200",
    ];

    public static Task<MillraceServer> StartServer(string url, params string[] settings) =>
        MillraceServer.Start([.. Settings(url).Concat(settings).SelectMany(setting => new[] { "--set", setting })]);

    public Task Create(string options = "-c retention.ms=-1") => Commands.Run(
        $"topic create {name} -p 1 -c remote.storage.enable=true -c segment.bytes=1048576 -c local.retention.bytes=1 "
        + options);

    public async Task Write(int count, int keys = int.MaxValue)
    {
        using var producer = Producer(transactionalId: null);
        Committed.AddRange(await Send(producer, count, keys));
    }

    /// <summary>Writes transactions that span segments, and aborts every second one.</summary>
    public async Task WriteTransactions(int transactions)
    {
        using var producer = Producer(name);
        producer.InitTransactions(TimeSpan.FromMinutes(1));
        for (var i = 0; i < transactions; i++)
        {
            producer.BeginTransaction();
            var rows = await Send(producer, 130, int.MaxValue);
            if (i % 2 == 1)
            {
                producer.AbortTransaction();
                continue;
            }
            producer.CommitTransaction();
            Committed.AddRange(rows);
        }
    }

    public List<Row> Read() => Logs.Read(bootstrap, name, 1)[0].ConvertAll(it => RowOf(it.Offset, it.Message));

    /// <summary>Reads the records up to the first error, and returns their offsets with it.</summary>
    public (List<long> Offsets, ErrorCode Error) ReadFrom(long offset)
    {
        using var consumer = Consumer();
        consumer.Assign(new TopicPartitionOffset(name, 0, offset));
        using var deadline = ChildProcess.Deadline();
        List<long> offsets = [];
        try
        {
            while (consumer.Consume(deadline.Token) is { IsPartitionEOF: false } record)
                offsets.Add(record.Offset);
            return (offsets, ErrorCode.NoError);
        }
        catch (ConsumeException failed)
        {
            return (offsets, failed.Error.Code);
        }
    }

    public long OffsetAt(long timeMs)
    {
        using var consumer = Consumer();
        var time = new TopicPartitionTimestamp(name, 0, new Timestamp(timeMs, TimestampType.CreateTime));
        return consumer.OffsetsForTimes([time], TimeSpan.FromMinutes(1))[0].Offset;
    }

    /// <summary>Waits until all is uploaded and only the last segment is local, and returns the tiers.</summary>
    public Task<JsonNode> Offloaded() => Tiers(tiers => (long?)tiers["remote_end"] > Committed[^1].Offset
        && (long?)tiers["lag_bytes"] == 0 && (long?)tiers["local_bytes"] <= 1 << 20);

    /// <summary>Waits until the partition's row of <c>topic describe</c> meets a condition.</summary>
    public async Task<JsonNode> Tiers(Func<JsonNode, bool> condition)
    {
        JsonNode? tiers = null;
        await Poll.Until(
            async () =>
            {
                var described = JsonNode.Parse(await Commands.Run($"topic describe {name} -o json"))!;
                return (tiers = described["tiers"]?.AsArray().FirstOrDefault()) is not null && condition(tiers);
            },
            () => $"{tiers}\n{serverLog()}");
        return tiers!;
    }

    private static Row RowOf(long offset, Message<string, string> message) =>
        new(offset, message.Key, message.Value.Replace(Padding, ""), message.Timestamp.UnixTimestampMs);

    private Task<Row[]> Send(IProducer<string, string> producer, int count, int keys) =>
        Task.WhenAll(Enumerable.Range(0, count).Select(async _ =>
        {
            var number = _written++;
            var message = new Message<string, string>
            {
                Key = $"{number % keys}",
                Value = $"{number}{Padding}",
                Timestamp = new Timestamp(FirstTimeMs + number, TimestampType.CreateTime),
            };
            return RowOf((await producer.ProduceAsync(name, message)).Offset, message);
        }));

    private IProducer<string, string> Producer(string? transactionalId) => new ProducerBuilder<string, string>(
        new ProducerConfig
        {
            BootstrapServers = bootstrap,
            EnableIdempotence = true,
            TransactionalId = transactionalId,
            BatchSize = 50_000,
        }).SetLogHandler((_, _) => { }).Build();

    private IConsumer<string, string> Consumer() => new ConsumerBuilder<string, string>(new ConsumerConfig
    {
        BootstrapServers = bootstrap,
        GroupId = "reader",
        EnableAutoCommit = false,
        EnablePartitionEof = true,
        FetchWaitMaxMs = 10,
        AutoOffsetReset = AutoOffsetReset.Error,
    }).SetLogHandler((_, _) => { }).Build();

    internal sealed record Row(long Offset, string Key, string Value, long TimeMs);
}
