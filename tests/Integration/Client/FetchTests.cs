using System.Runtime.InteropServices;
using Confluent.Kafka;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Testing;

namespace Millrace.Integration.Client;

/// <summary>Fetches that reuse their memory, of records that librdkafka has written.</summary>
public sealed class FetchTests
{
    private const string Topic = "large";

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task AFetchStaysValidWhileTheNextOneArrives()
    {
        await using var broker = await MillraceBroker.StartAsync(new() { Log = _ => { } });
        List<string> sent = [.. Enumerable.Range(0, 40).Select(number => $"{number}".PadRight(200_000, 'x'))];
        var config = new ProducerConfig { BootstrapServers = broker.BootstrapServers };
        using var producer = new ProducerBuilder<Null, string>(config).Build();
        foreach (var value in sent)
            await producer.ProduceAsync(Topic, new() { Value = value }, Cancellation);
        using var router = new RequestRouter(new ClientSettings(broker.BootstrapServers));
        using var fetches = new PartitionFetches(router, Millrace.Client.Consuming.IsolationLevel.ReadCommitted)
        {
            MaxPartitionBytes = 900_000,
            ReusesMemory = true,
        };
        fetches.Add(Topic, new() { [0] = new OffsetRange(0, sent.Count) });

        var received = new List<string>();
        var arrays = new HashSet<byte[]>();
        for (var fetched = await fetches.NextAsync(Cancellation); fetched is not null;)
        {
            var next = await fetches.NextAsync(Cancellation);
            foreach (var data in fetched)
            {
                received.AddRange(data.Records.Select(record => System.Text.Encoding.UTF8.GetString(record.Value!)));
                Assert.True(MemoryMarshal.TryGetArray(data.Batches, out var segment));
                arrays.Add(segment.Array!);
            }
            fetched = next;
        }

        Assert.Equal(sent, received);
        Assert.Equal(2, arrays.Count);
    }
}
