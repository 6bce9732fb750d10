using System.Text.Json.Nodes;
using Confluent.Kafka;
using Millrace.Integration.Connect;
using Millrace.Integration.Pipelines;
using Millrace.Shared;

namespace Millrace.Integration.Faults;

/// <summary>
/// The power fails right after a consumer has read a stream's lone transaction, whose logs share their flushes. The
/// stream could publish a lost event again, so the test also compares each event's offset and timestamp.
/// </summary>
public sealed class StreamPowerCutTests
{
    private const string Topic = "shop.public.orders";

    [Fact]
    public async Task EventsThatWereReadStayAsTheyWere()
    {
        PrivatePostgres.Require();
        await using var postgres = await PrivatePostgres.LeaseAsync();
        await postgres.CreateDatabaseAsync("shop");
        await postgres.SqlAsync("shop", "CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (1)");
        await using var volume = await Volume.Create(megabytes: 1024);
        await using var server = await MillraceServer.StartIn(volume.Data, "--compatibility", "0.7");
        await server.RunAsync(0, "stream", $"postgresql://postgres@127.0.0.1:{postgres.Port}/shop", "--name", "shop");
        var seen = Read(server, count: 1);

        await FaultRun.Each(FaultRun.Rounds(shortForm: 3, fullForm: 30), async random =>
        {
            await ChildProcess.Run("", "sync", []); // The broker shares no flush beside much unwritten data.
            using (var consumer = ConsumerOf(server, seen[^1].Offset + 1))
            {
                for (var left = random.Next(2, 20); left > 0; left--)
                {
                    await postgres.SqlAsync("shop", $"INSERT INTO orders VALUES ({seen.Count + 1})");
                    seen.Add(Next(consumer));
                }
                await PowerCutTests.CutPower(volume, server);
            }
            await server.StartAgain();
            Assert.Equal(seen, Read(server, seen.Count));
        });

        await postgres.SqlAsync("shop", $"INSERT INTO orders VALUES ({seen.Count + 1})");
        Assert.Equal(Enumerable.Range(1, seen.Count + 1), Read(server, seen.Count + 1).Select(it => it.Id));
    }

    private static List<Event> Read(MillraceServer server, int count)
    {
        using var consumer = ConsumerOf(server, offset: 0);
        return [.. Enumerable.Range(0, count).Select(_ => Next(consumer))];
    }

    private static IConsumer<string, Ignore> ConsumerOf(MillraceServer server, long offset)
    {
        var consumer = new ConsumerBuilder<string, Ignore>(new ConsumerConfig
        {
            BootstrapServers = server.Bootstrap,
            GroupId = "reader",
            EnableAutoCommit = false,
            IsolationLevel = IsolationLevel.ReadCommitted,
        }).SetLogHandler((_, _) => { }).SetErrorHandler((_, _) => { }).Build();
        consumer.Assign(new TopicPartitionOffset(Topic, 0, offset));
        return consumer;
    }

    private static Event Next(IConsumer<string, Ignore> consumer)
    {
        using var deadline = ChildProcess.Deadline();
        var record = consumer.Consume(deadline.Token);
        var id = JsonNode.Parse(record.Message.Key)!["id"]!.GetValue<int>();
        return new Event(id, record.Offset.Value, record.Message.Timestamp.UnixTimestampMs);
    }

    private sealed record Event(int Id, long Offset, long TimestampMs);
}
