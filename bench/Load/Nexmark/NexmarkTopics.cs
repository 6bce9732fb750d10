using System.Globalization;
using System.Text;
using System.Text.Json;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Producing;
using Millrace.Client.Routing;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Shared;

namespace Millrace.Load.Nexmark;

/// <summary>Writes Nexmark's inputs to a broker, and reads the results.</summary>
internal sealed class NexmarkTopics(string bootstrap) : IDisposable
{
    private readonly RequestRouter _router = new(new ClientSettings(bootstrap));

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    /// <summary>A value in one spelling, whichever engine wrote it. Numbers keep twelve digits.</summary>
    public static string Normalize(string value) =>
        double.TryParse(value, CultureInfo.InvariantCulture, out var number)
            ? number.ToString("G12", CultureInfo.InvariantCulture)
            : value is [>= '0' and <= '9', .., 'Z'] ? value[..^1] : value;

    /// <summary>Creates and fills a topic PREFIX.RELATION of one partition for each relation.</summary>
    public async Task FillAsync(string prefix, IEnumerable<NexmarkEvent> events)
    {
        var topics = NexmarkEvents.Relations.ToDictionary(name => name, name => $"{prefix}.{name}");
        foreach (var topic in topics.Values)
            await CreateAsync(topic);
        using var producer = new TransactionalProducer(_router, new(prefix, TimeSpan.FromMinutes(15)), _ => { });
        producer.Open(Cancellation);
        foreach (var (relation, time, json, key) in events)
        {
            producer.Produce(topics[relation], new Protocol.Records.Record
            {
                Timestamp = new DateTimeOffset(time).ToUnixTimeMilliseconds(),
                HasKey = key is not null,
                Key = Encoding.UTF8.GetBytes(key ?? ""),
                HasValue = true,
                Value = Encoding.UTF8.GetBytes(json),
            }, 0, Cancellation);
        }
        producer.Commit(Cancellation);
        foreach (var topic in topics.Values)
            await StableEndAsync(topic);
    }

    /// <summary>Creates a topic without retention, since the events are years old.</summary>
    public async Task CreateAsync(string topic)
    {
        var request = new CreateTopicsRequest
        {
            TimeoutMs = RequestRouter.ControllerTimeoutMs,
            Topics =
            [
                new()
                {
                    Name = topic,
                    NumPartitions = 1,
                    ReplicationFactor = -1,
                    Configs = [new() { Name = "retention.ms", Value = "-1" }],
                },
            ],
        };
        var response = await _router.ControllerAsync(
            new Request<CreateTopicsResponse>(ApiKey.CreateTopics, request, 7, _ => ErrorCode.None), Cancellation);
        Assert.Equal(ErrorCode.None, response.Topics[0].ErrorCode);
    }

    /// <summary>The rows in which a result's topic ends, sorted, with their values separated by bars.</summary>
    public async Task<List<string>> RowsAsync(string topic)
    {
        using var fetches = new PartitionFetches(_router, IsolationLevel.ReadCommitted);
        fetches.Add(topic, new() { [0] = new OffsetRange(0, await StableEndAsync(topic)) });
        var (appended, keyed) = (new List<byte[]?>(), new Dictionary<string, byte[]?>());
        while (await fetches.NextAsync(Cancellation) is { } fetched)
        {
            foreach (var record in fetched.SelectMany(data => data.Records))
            {
                if (record.Key is null)
                    appended.Add(record.Value);
                else
                    keyed[Encoding.UTF8.GetString(record.Key)] = record.Value;
            }
        }
        return [.. appended.Concat(keyed.Values).OfType<byte[]>().Select(Row)
            .Where(row => !NexmarkEvents.IsClosing(row)).Order(StringComparer.Ordinal)];
    }

    public void Dispose() => _router.Dispose();

    private static string Row(byte[] json)
    {
        using var document = JsonDocument.Parse(json);
        return string.Join('|', document.RootElement.EnumerateObject().Select(field => Normalize($"{field.Value}")));
    }

    /// <summary>Waits for the markers of the last transaction, which are written after its commit returns.</summary>
    private async Task<long> StableEndAsync(string topic)
    {
        TopicPartition[] partitions = [new(topic, 0)];
        var (end, stable) = (await OffsetAsync(OffsetSpec.Latest), 0L);
        await Poll.Often(async () => (stable = await OffsetAsync(OffsetSpec.LastStable)) >= end,
            () => $"topic {topic} has an open transaction");
        return stable;

        async Task<long> OffsetAsync(OffsetSpec spec) =>
            (await _router.OffsetsAsync(partitions, spec, Cancellation))[partitions[0]];
    }
}
