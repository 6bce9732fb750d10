using System.Text;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Jdbc;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Writing;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Schemas.Changes;

namespace Millrace.Integration.Sinks.Jdbc;

/// <summary>
/// A task of the relational sink in this process, without a broker. Its topic and table have a new name.
/// </summary>
internal sealed class JdbcRig : IAsyncDisposable
{
    private readonly JdbcSink _sink;
    private readonly SinkPipeline _pipeline;
    private JdbcTask? _task;
    private long _next;
    private long _written;

    /// <param name="more">Properties as key=value, over those of an upserting sink for JSON without schemas.</param>
    public JdbcRig(string url, string user, params string[] more)
    {
        var properties = new Dictionary<string, string>
        {
            ["name"] = Table,
            ["connector.class"] = SqlTarget.Debezium,
            ["topics"] = Table,
            ["connection.url"] = url,
            ["connection.username"] = user,
            ["insert.mode"] = "upsert",
            ["primary.key.mode"] = "record_key",
            ["delete.enabled"] = "true",
            ["schema.evolution"] = "basic",
            ["key.converter.schemas.enable"] = "false",
            ["value.converter.schemas.enable"] = "false",
        };
        foreach (var pair in more.Select(property => property.Split('=', 2)))
            properties[pair[0]] = pair[1];
        _sink = new JdbcSink(JdbcFlavor.Debezium);
        Config = new SinkPlugin(_sink).Validate(properties);
        _pipeline = new SinkPipeline(Config, _ => { }, _sink) { Sources = SharedSources.For(_sink, Config) };
        Connect = () => _sink.ConnectAsync(Config, Cancellation);
    }

    public JdbcRig(SqlTarget target, params string[] more) : this(target.Url, target.User, more)
    {
    }

    public string Table { get; } = "t" + Guid.NewGuid().ToString("N")[..8];

    public ConnectorConfig Config { get; }

    public List<string> Log { get; } = [];

    public List<Finding> Found { get; } = [];

    /// <summary>Opens a session.</summary>
    public Func<Task<Database>> Connect { get; set; }

    public TopicPartition Partition => new(Table, 0);

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    /// <summary>The next record of the topic, with the key {"id":ID}.</summary>
    public SinkRecord Record(object? id, string? value, params (string Name, string Value)[] headers)
    {
        var item = _pipeline.Convert(Partition, new ReadRecord(0, _next++, DateTimeOffset.UnixEpoch,
            id is null ? null
                : Encoding.UTF8.GetBytes($$"""{"id":{{System.Text.Json.JsonSerializer.Serialize(id)}}}"""),
            value is null ? null : Encoding.UTF8.GetBytes(value),
            [.. headers.Select(h => new KeyValuePair<string, byte[]?>(h.Name, Encoding.UTF8.GetBytes(h.Value)))]));
        return item.Record ?? throw new InvalidOperationException($"{item.Failure}");
    }

    /// <summary>Opens a task and claims the partition. The caller owns the task.</summary>
    public async Task<(JdbcTask Task, long? Stored)> OpenAsync()
    {
        var task = new JdbcTask(await Connect(), [Partition], notice => Log.Add(notice.Text), Found.Add);
        var stored = await task.StoredOffsetsAsync(Cancellation);
        return (task, stored.TryGetValue(Partition, out var offset) ? offset : null);
    }

    /// <summary>Writes the records from reused buffers, and releases those afterwards, as the runtime does.</summary>
    public async Task WriteAsync(params SinkRecord[] records)
    {
        _task ??= (await OpenAsync()).Task;
        var items = Array.ConvertAll(records, record => _pipeline.Convert(Partition, InBuffer(record.Raw)));
        _pipeline.Buffers?.EndBuffer();
        var batch = new SinkBatch([.. items.Select(item => item.Record!)], [new SinkRange(Partition, _written, _next)]);
        await _task.WriteAsync(batch, Cancellation);
        _written = _next;
        foreach (var item in items)
            item.Buffer?.Release();
    }

    public Task<SinkRecordException> RefusedAsync(params SinkRecord[] records) =>
        Assert.ThrowsAsync<SinkRecordException>(() => WriteAsync(records));

    /// <summary>The fields in which verify finds the record's row different; "(missing)" if it has none.</summary>
    public async Task<string[]> DifferencesAsync(SinkRecord record)
    {
        await using ISinkReader reader = new JdbcReader(await Connect());
        return await reader.ReadAsync([record], Cancellation) is not [{ } row] ? ["(missing)"]
            : [.. reader.FieldsOf(record).Where(field => !field.IsIn(row, ChangeReader.Default, false))
                .Select(it => it.Name)];
    }

    public async Task<IReadOnlyList<Finding>> PreflightAsync()
    {
        await using var database = await Connect();
        return await JdbcPreflight.RunAsync(database, Cancellation);
    }

    public ValueTask DisposeAsync() => _task?.DisposeAsync() ?? default;

    private ReadRecord InBuffer(ReadRecord raw)
    {
        if (_pipeline.Buffers?.Allocate(raw.Length) is not { IsEmpty: false } memory)
            return raw;
        return raw with { KeyBytes = Moved(raw.KeyBytes, 0), ValueBytes = Moved(raw.ValueBytes, raw.KeyBytes.Length) };

        RecordBytes Moved(RecordBytes bytes, int start)
        {
            bytes.Own.CopyTo(memory[start..]);
            return bytes.IsNull ? bytes : new RecordBytes(memory.Slice(start, bytes.Length));
        }
    }
}
