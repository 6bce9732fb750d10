using System.Text;
using Millrace.Base;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;

namespace Millrace.Integration.Sinks.Objects;

/// <summary>Calls a sink as the runtime does, without a broker, so that a test chooses every batch.</summary>
internal sealed class DirectSink
{
    public static readonly TopicPartition Partition = new("t", 0);
    private readonly ISink _sink;

    /// <param name="more">Properties as key=value, which override the others.</param>
    public DirectSink(ISink sink, Dictionary<string, string> properties, params string[] more)
    {
        var all = new Dictionary<string, string>(properties)
        {
            ["name"] = "lake",
            ["topics"] = "t",
            ["key.converter.schemas.enable"] = "false",
            ["value.converter.schemas.enable"] = "false",
        };
        foreach (var property in more.Select(text => text.Split('=', 2)))
            all[property[0]] = property[1];

        // A file sink may write to the directory of its server, whatever the further properties say.
        var directory = properties.GetValueOrDefault("store.url", "").Split("file://") is ["", var path] ? path : "";
        var context = new ConnectorContext { Directories = new(directory) };
        (_sink, Config) = (sink, new SinkPlugin(sink).Validate(all).In(context));
    }

    /// <summary>The partition that the records come from.</summary>
    public TopicPartition Source { get; init; } = Partition;

    public ConnectorConfig Config { get; }

    /// <summary>The offset and field of each record that the sink has rejected.</summary>
    public List<(long Offset, string? Field)> Rejected { get; } = [];

    public List<string> Reasons { get; } = [];

    public List<Notice> Notices { get; } = [];

    public List<Finding> Findings { get; } = [];

    /// <summary>The timestamp of the records.</summary>
    public DateTimeOffset Time { get; set; } = DateTimeOffset.FromUnixTimeSeconds(1_700_000_000);

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public Task<IReadOnlyList<Finding>> PreflightAsync() => _sink.PreflightAsync(Config, Cancellation);

    public async Task<(ISinkTask Task, long Offset)> OpenAsync()
    {
        var context = new SinkContext(Config, 0, [Source], Notices.Add)
        {
            Cluster = null!,
            WorkerBootstrapServers = "",
            Found = Findings.Add,
        };
        var task = await _sink.OpenAsync(context, Cancellation);
        return (task, (await task.StoredOffsetsAsync(Cancellation)).GetValueOrDefault(Source));
    }

    public async Task ResetAsync()
    {
        var context = new SinkContext(Config, 0, [], Notices.Add) { Cluster = null!, WorkerBootstrapServers = "" };
        await using var task = await _sink.OpenAsync(context, Cancellation);
        await task.SetOffsetsAsync(new Dictionary<TopicPartition, long?> { [Partition] = null }, Cancellation);
    }

    /// <param name="records">Each is a JSON value, or a key, a tab and a value, which is empty in a tombstone.
    /// Headers may follow after further tabs, as name=value.</param>
    public Task WriteAsync(ISinkTask task, long from, params string[] records)
    {
        var pipeline = new SinkPipeline(Config, _ => { }, _sink);
        var converted = records.Select((text, i) =>
        {
            var parts = text.Split('\t').Select(part => part == "" ? null : Encoding.UTF8.GetBytes(part)).ToArray();
            var headers = text.Split('\t').Skip(2).Select(header => header.Split('=', 2))
                .Select(pair => KeyValuePair.Create(pair[0], (byte[]?)Encoding.UTF8.GetBytes(pair[1]))).ToList();
            var item = pipeline.Convert(Source, parts.Length == 1
                ? new ReadRecord(0, from + i, Time, null, parts[0], [])
                : new ReadRecord(0, from + i, Time, parts[0], parts[1], headers));
            return item.Record ?? throw new InvalidOperationException($"{item.Failure}");
        });
        return task.WriteAsync(new SinkBatch([.. converted], [new(Source, from, from + records.Length)], refusal =>
        {
            Rejected.Add((refusal.Record!.Offset, refusal.Field));
            Reasons.Add(refusal.Message);
            return Task.CompletedTask;
        }), Cancellation);
    }

    /// <summary>Writes the records in a task of their own, to the end.</summary>
    public async Task RunAsync(long from, params string[] records)
    {
        await using var task = (await OpenAsync()).Task;
        await WriteAsync(task, from, records);
        Assert.Equal(from + records.Length, (await task.FlushAsync(isFinal: true, Cancellation))![Source]);
    }
}
