using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Millrace.Connect.Cdc.Plugins;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Copying;
using Millrace.Connect.Runtime;
using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Integration.Capture;

/// <summary>
/// A connector of any source in this process, which can be stopped and started again, and its topics.
/// </summary>
internal sealed class SourceRig : IAsyncDisposable
{
    private readonly TestSource _source;
    private readonly string _bootstrap;
    private readonly ManualResetEventSlim _mayRetry = new(initialState: true);
    private IConnector? _connector;
    private CancellationTokenSource _stop = new();

    /// <param name="source">The database, which the rig does not dispose of.</param>
    /// <param name="bootstrap">The broker.</param>
    /// <param name="properties">Further properties, each as name=value.</param>
    public SourceRig(TestSource source, string bootstrap, params string[] properties)
    {
        (_source, _bootstrap) = (source, bootstrap);
        Properties = source.Properties(Name);
        Set($"name={Name}", $"topic.prefix={Name}", $"offset.storage.topic=offsets-{Name}",
            "key.converter.schemas.enable=false", "value.converter.schemas.enable=false",
            "errors.retry.delay.initial.ms=100", "errors.retry.delay.max.ms=500");
        Set(properties);
    }

    public string Name { get; } = $"c{Guid.NewGuid():N}"[..13];

    public Dictionary<string, string> Properties { get; }

    public ConcurrentQueue<string> Log { get; } = new();

    public Task Run { get; private set; } = Task.CompletedTask;

    public ConnectorStatus Status => _connector!.Status;

    public ICopySource CopySource =>
        ((ICapturePlugin)_source.Plugin).CopySourceOf(_source.Plugin.Validate(Properties), _ => { });

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public void Set(params string[] properties)
    {
        foreach (var pair in properties.Select(property => property.Split('=', 2)))
            Properties[pair[0]] = pair[1];
    }

    /// <summary>Compares the stored position with the database's history.</summary>
    public async Task<string?> FindRewindAsync()
    {
        var stored = await _source.Plugin.OffsetsAsync(_source.Plugin.Validate(Properties), _bootstrap, Cancellation);
        return await CopySource.FindRewindAsync(CopySource.Parse($"{stored[0].Offset}"), Cancellation);
    }

    public string TopicOf(string table) => $"{Name}.{_source.FullName(table)}";

    public void Start()
    {
        _stop.Dispose();
        _stop = new CancellationTokenSource();
        _connector = _source.Plugin.Create(_source.Plugin.Validate(Properties), _bootstrap, null, notice =>
        {
            Log.Enqueue(notice.Text);
            if (notice.Text.Contains("; trying again in", StringComparison.Ordinal))
                _mayRetry.Wait(CancellationToken.None);
        });
        Run = _connector.RunAsync(_stop.Token);
    }

    /// <summary>Starts the connector, and waits until it streams.</summary>
    public Task StartAsync()
    {
        Start();
        return UntilAsync(() => Status.State == ConnectorState.Streaming);
    }

    /// <summary>Keeps the connector from reconnecting, by blocking the log line that announces it.</summary>
    public void HoldRetries() => _mayRetry.Reset();

    public void ReleaseRetries() => _mayRetry.Set();

    public async Task StopAsync()
    {
        ReleaseRetries();
        await _stop.CancelAsync();
        if (_connector is not null)
            await _connector.DisposeAsync();
        _connector = null;
    }

    public Task<SignalRefusal?> AskAsync(string type, string table) => AskAsync(
        new Signal(type, type, new JsonObject { ["data-collections"] = new JsonArray(_source.FullName(table)) }));

    public Task<SignalRefusal?> AskAsync(Signal signal) => _connector!.AskAsync(signal);

    public Task<IReadOnlyList<Millrace.Connect.Finding>> PreflightAsync() =>
        _source.Plugin.PreflightAsync(_source.Plugin.Validate(Properties), _bootstrap, Cancellation);

    /// <summary>Returns the lines of cdc verify, and whether it found nothing wrong.</summary>
    public async Task<(bool IsEqual, List<string> Lines)> VerifyAsync()
    {
        var (config, lines) = (_source.Plugin.Validate(Properties), new List<string>());
        return (await _source.Plugin.VerifyAsync(config, _bootstrap, lines.Add, Cancellation) == 0, lines);
    }

    /// <summary>Waits until no snapshot is running and cdc verify finds nothing wrong.</summary>
    public async Task VerifiedAsync()
    {
        List<string> lines = [];
        await Poll.Until(async () =>
        {
            if (_connector is not null)
                await UntilAsync(() => Status is { State: ConnectorState.Streaming, SnapshotTables: 0 });
            (var isEqual, lines) = await VerifyAsync();
            return isEqual;
        }, () => $"{string.Join('\n', lines.Take(20))}\n{State()}");
    }

    /// <summary>Waits until a topic has at least so many records, and returns all of them.</summary>
    public async Task<List<TopicRecord>> RecordsAsync(string topic, int count)
    {
        // The status is cheaper to ask than the broker, but it counts only the records of the current attempt.
        var polls = 0;
        await UntilAsync(() => Status.Topics.Any(t => t.Topic == topic && t.Committed > 0 && t.Waiting == 0)
            || (++polls % 100 == 0 && TopicReader.Topics(_bootstrap, name => name == topic).Count > 0));
        List<TopicRecord> records = [];
        await UntilAsync(() => (records = TopicReader.Read(_bootstrap, [topic])).Count >= count);
        return records;
    }

    /// <summary>Asserts, without the product's own verification, that a table's topic folds to its rows.</summary>
    public async Task<List<TopicRecord>> AssertFoldsToTableAsync(string table)
    {
        var records = TopicReader.Read(_bootstrap, [TopicOf(table)]);
        var folded = new SortedDictionary<long, string>();
        foreach (var record in records)
        {
            var id = _source.IdOf(JsonNode.Parse(record.Key!)!);
            if (record.Value is not null && JsonNode.Parse(record.Value)!["after"] is { } after)
                folded[id] = _source.ValueOf(after);
            else
                folded.Remove(id);
        }

        Assert.Equal((await _source.RowsAsync(table)).OrderBy(row => row.Key), folded);
        return records;
    }

    /// <summary>Waits until the condition holds. A connector that fails meanwhile fails the test.</summary>
    public Task UntilAsync(Func<bool> condition) => Poll.Until(async () =>
    {
        if (condition())
            return true;
        if (Run.IsFaulted)
            await Run;
        return false;
    }, State);

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _stop.Dispose();
        _mayRetry.Dispose();
    }

    private string State() => $"{_connector?.Status}\n{string.Join('\n', Log.TakeLast(40))}";
}
