using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Integration.Capture;

/// <summary>A connector without change events in this process, which can be stopped and started again.</summary>
internal sealed class RecordRig : IAsyncDisposable
{
    private readonly IConnectorPlugin _plugin;
    private readonly string _bootstrap;
    private readonly ConcurrentQueue<string> _log = new();
    private IConnector? _connector;
    private Task _run = Task.CompletedTask;

    /// <param name="plugin">The kind of connector.</param>
    /// <param name="bootstrap">The broker.</param>
    /// <param name="properties">Further properties, each as name=value.</param>
    public RecordRig(IConnectorPlugin plugin, string bootstrap, params string[] properties)
    {
        (_plugin, _bootstrap) = (plugin, bootstrap);
        Set($"name={Name}", $"topic.prefix={Name}", $"offset.storage.topic=offsets-{Name}",
            "errors.retry.delay.initial.ms=100", "errors.retry.delay.max.ms=500");
        Set(properties);
    }

    public string Name { get; } = $"r{Guid.NewGuid():N}"[..13];

    public Dictionary<string, string> Properties { get; } = [];

    public ConnectorStatus Status => _connector!.Status;

    private ConnectorConfig Config => _plugin.Validate(Properties);

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public void Set(params string[] properties)
    {
        foreach (var pair in properties.Select(property => property.Split('=', 2)))
            Properties[pair[0]] = pair[1];
    }

    /// <summary>Starts the connector with changed properties, after stopping it if it runs.</summary>
    public async Task StartAsync(params string[] properties)
    {
        await DisposeAsync();
        Set(properties);
        _connector = _plugin.Create(Config, _bootstrap, null, notice => _log.Enqueue(notice.Text));
        _run = _connector.RunAsync(Cancellation);
    }

    /// <summary>Starts the connector, and returns the message with which it fails.</summary>
    public async Task<string> FailureAsync(params string[] properties)
    {
        await StartAsync(properties);
        await Poll.Until(() => _run.IsCompleted, State);
        return (await Assert.ThrowsAsync<ConnectorException>(() => _run)).Message;
    }

    /// <summary>Waits until a topic has at least so many records, and returns all of them.</summary>
    public async Task<List<TopicRecord>> RecordsAsync(string topic, int count)
    {
        await UntilAsync(() => Status.Topics.Any(it => it.Topic == topic && it is { Committed: > 0, Waiting: 0 }));
        List<TopicRecord> records = [];
        await UntilAsync(() => (records = TopicReader.Read(_bootstrap, [topic])).Count >= count);
        return records;
    }

    public async Task<Finding> FindingAsync(string name)
    {
        Finding? found = null;
        await UntilAsync(() => (found = Status.Findings.FirstOrDefault(finding => finding.Name == name)) is not null);
        return found!;
    }

    /// <summary>Waits until an offset is stored, and returns all.</summary>
    public async Task<IReadOnlyList<ConnectorOffset>> OffsetsAsync()
    {
        IReadOnlyList<ConnectorOffset> offsets = [];
        await Poll.Until(
            async () => (offsets = await _plugin.OffsetsAsync(Config, _bootstrap, Cancellation)).Count > 0, State);
        return offsets;
    }

    /// <summary>Stops the connector, and sets an offset; without a partition, it resets all.</summary>
    public async Task StoreAsync(string? partition = null, string offset = "{}")
    {
        await DisposeAsync();
        await _plugin.AlterOffsetsAsync(Config, _bootstrap, partition is null ? null
            : [new(JsonNode.Parse(partition)!.AsObject(), JsonNode.Parse(offset)!.AsObject())], Cancellation);
    }

    public Task<IReadOnlyList<Finding>> PreflightAsync() => _plugin.PreflightAsync(Config, _bootstrap, Cancellation);

    /// <summary>Waits until the condition holds. A connector that fails meanwhile fails the test.</summary>
    public Task UntilAsync(Func<bool> condition) => Poll.Until(async () =>
    {
        if (_run.IsFaulted)
            await _run;
        return condition();
    }, State);

    public async ValueTask DisposeAsync()
    {
        if (_connector is not null)
            await _connector.DisposeAsync();
        _connector = null;
    }

    private string State() => $"{_connector?.Status}\n{string.Join('\n', _log.Distinct().TakeLast(20))}";
}
