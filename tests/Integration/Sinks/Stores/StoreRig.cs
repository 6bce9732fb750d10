using System.Collections.Concurrent;
using System.Text;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;

namespace Millrace.Integration.Sinks.Stores;

/// <summary>A sink's tasks in this process, without a broker, for one partition of JSON without schemas.</summary>
internal sealed class StoreRig : IAsyncDisposable
{
    private readonly ISink _sink;
    private readonly SinkPipeline _pipeline;
    private readonly List<IAsyncDisposable> _opened = [];
    private long _next;

    /// <param name="more">Properties as key=value.</param>
    public StoreRig(ISink sink, Dictionary<string, string> properties, params string[] more)
    {
        string[] all =
        [
            $"name={Topic}", $"topics={Topic}", "connector.class=any", "key.converter.schemas.enable=false",
            "value.converter.schemas.enable=false", .. more,
        ];
        foreach (var pair in all.Select(property => property.Split('=', 2)))
            properties[pair[0]] = pair[1];
        (_sink, Config) = (sink, new SinkPlugin(sink).Validate(properties));
        _pipeline = new SinkPipeline(Config, _ => { }, sink);
    }

    public string Topic { get; } = "t" + Guid.NewGuid().ToString("N")[..8];

    public ConnectorConfig Config { get; }

    public TopicPartition Partition => new(Topic, 0);

    /// <summary>The names of the tasks' findings.</summary>
    public List<string> Found { get; } = [];

    /// <summary>What the tasks have logged.</summary>
    public ConcurrentQueue<string> Logged { get; } = [];

    public static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public static Task WriteAsync(ISinkTask task, params SinkRecord[] records) => task.WriteAsync(
        new SinkBatch(records, [new(records[0].Partition, records[0].Offset, records[^1].Offset + 1)]), Cancellation);

    /// <summary>The next record of the topic.</summary>
    public SinkRecord Record(string? key, string? value)
    {
        var item = _pipeline.Convert(Partition, new ReadRecord(0, _next++, DateTimeOffset.UnixEpoch,
            key is null ? null : Encoding.UTF8.GetBytes(key),
            value is null ? null : Encoding.UTF8.GetBytes(value), []));
        return item.Record ?? throw new InvalidOperationException($"{item.Failure}");
    }

    public SinkRecord Truncate() => Record(null, """{"before":null,"after":null,"source":{"table":"t"},"op":"t"}""");

    public async Task<ISinkTask> OpenAsync()
    {
        var task = await _sink.OpenAsync(
            new SinkContext(Config, 0, [Partition], notice => Logged.Enqueue(notice.Text))
            {
                Cluster = null!,
                WorkerBootstrapServers = "",
                Found = finding => Found.Add(finding.Name),
            },
            Cancellation);
        _opened.Add(task);
        await task.StoredOffsetsAsync(Cancellation);
        return task;
    }

    public async Task<string[]> FindingsAsync() =>
        [.. (await _sink.PreflightAsync(Config, Cancellation)).Select(finding => finding.Name)];

    public async ValueTask DisposeAsync()
    {
        foreach (var opened in _opened)
            await opened.DisposeAsync();
    }
}
