using System.Text;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;

namespace Millrace.Integration.Sinks.Warehouses;

/// <summary>Drives a sink's tasks against a stand-in, without a broker.</summary>
internal sealed class TaskScene(ISink sink, FakeCloud fake) : IAsyncDisposable
{
    /// <summary>A row of Connect's and Debezium's types, with its schema.</summary>
    public const string Typed = """
        {"schema":{"type":"struct","fields":[
        {"field":"price","type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}},
        {"field":"day","type":"int32","name":"io.debezium.time.Date"},
        {"field":"at","type":"int64","name":"io.debezium.time.NanoTimestamp"},
        {"field":"tags","type":"array","items":{"type":"string"}},
        {"field":"sizes","type":"map","keys":{"type":"string"},"values":{"type":"int64"}},
        {"field":"note","type":"double","optional":true}]},
        "payload":{"price":"MDk=","day":1,"at":1123456789,"tags":["a"],"sizes":{"s":9007199254740993},"note":null}}
        """;

    private readonly List<ISinkTask> _tasks = [];

    public static TopicPartition Partition => new("t1", 0);

    public static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public Dictionary<string, string> Properties { get; } = new(fake.Properties)
    {
        ["name"] = "sink",
        ["topics"] = "t1",
        ["key.converter"] = "org.apache.kafka.connect.storage.StringConverter",
        ["value.converter.schemas.enable"] = "false",
    };

    public ConnectorConfig Config => new SinkPlugin(sink).Validate(Properties);

    /// <summary>The offset and field of each refused record.</summary>
    public List<string> Rejected { get; } = [];

    public List<string> Found { get; } = [];

    public async Task<IEnumerable<string>> PreflightAsync() =>
        (await sink.PreflightAsync(Config, Cancellation)).Select((Finding finding) => finding.Name);

    public async Task<ISinkTask> OpenAsync(bool isAssigned = true)
    {
        var context = new SinkContext(Config, 0, isAssigned ? [Partition] : [], _ => { })
        {
            Cluster = null!,
            WorkerBootstrapServers = "",
            Found = finding => Found.Add(finding.Name),
        };
        _tasks.Add(await sink.OpenAsync(context, Cancellation));
        if (isAssigned)
            await _tasks[^1].StoredOffsetsAsync(Cancellation);
        return _tasks[^1];
    }

    /// <summary>Writes values that all have one key, and returns the offset that is durable afterwards.</summary>
    /// <param name="from">The first offset; null for a replay of offsets from 0.</param>
    public async Task<long> WriteAsync(ISinkTask task, long? from, params string?[] values)
    {
        await AddAsync(task, from, values);
        return (await task.FlushAsync(isFinal: true, Cancellation))!.GetValueOrDefault(Partition);
    }

    /// <summary>The same without a flush.</summary>
    public async Task AddAsync(ISinkTask task, long? from, params string?[] values)
    {
        var pipeline = new SinkPipeline(Config, _ => { }, sink);
        var records = values.Select((value, i) => pipeline.Convert(Partition, new ReadRecord(0, (from ?? 0) + i,
            DateTimeOffset.UnixEpoch, "k"u8.ToArray(), value is null ? null : Encoding.UTF8.GetBytes(value), []))
                .Record!);
        SinkRange[] ranges = from is { } first ? [new SinkRange(Partition, first, first + values.Length)] : [];
        await task.WriteAsync(new SinkBatch([.. records], ranges, Reject) { IsReplay = from is null }, Cancellation);
    }

    public async Task ResetAsync() => await (await OpenAsync(isAssigned: false))
        .SetOffsetsAsync(new Dictionary<TopicPartition, long?> { [Partition] = null }, Cancellation);

    public async ValueTask DisposeAsync()
    {
        foreach (var task in _tasks)
            await task.DisposeAsync();
        await fake.DisposeAsync();
    }

    private Task Reject(SinkRecordException refusal)
    {
        Rejected.Add($"{refusal.Record!.Offset} {refusal.Field}".Trim());
        return Task.CompletedTask;
    }
}
