using System.Collections.Immutable;
using System.Text.Json;
using Millrace.Admin;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Snapshots;
using Millrace.Protocol;
using Millrace.Web;
using ConnectorState = Millrace.Connect.Runtime.ConnectorState;

namespace Millrace;

/// <summary>
/// A server's connectors: those from files, and those created at run time and stored by <see cref="ConnectorConfigs"/>.
/// A connector that fails reports the cause and stays failed; the broker and the others keep running.
/// Changes are applied one at a time.
/// </summary>
internal sealed class Connectors : IConnectors, IAsyncDisposable
{
    private const int MaxNameLength = 255;
    private static readonly TimeSpan DropTimeout = TimeSpan.FromSeconds(20);
    private readonly string _bootstrap;
    private readonly ConfigProviders _providers;
    private readonly Lazy<KafkaCluster> _cluster;
    private readonly SemaphoreSlim _changeLock = new(1);
    private readonly CancellationTokenSource _stop = new();
    private ImmutableSortedDictionary<string, HostedConnector> _all;
    private Task _reading = Task.CompletedTask;

    /// <param name="configs">The connectors defined in files.</param>
    /// <param name="bootstrap">The broker of this server.</param>
    /// <param name="providers">Resolves references for the connectors that come over HTTP.</param>
    public Connectors(IEnumerable<ConnectorConfig> configs, string bootstrap, ConfigProviders providers)
    {
        (_bootstrap, _providers) = (bootstrap, providers);
        _cluster = new Lazy<KafkaCluster>(() => new KafkaCluster(bootstrap));
        _all = configs.ToImmutableSortedDictionary(config => config.Name,
            config => new HostedConnector(config.Name, config.Given, bootstrap), StringComparer.Ordinal);
    }

    public IReadOnlyList<Web.ConnectorState> States => [.. _all.Values.Select(State)];

    private ConnectorConfigs Stored => new(_cluster.Value);

    public IReadOnlyDictionary<string, string>? Properties(string connector) =>
        _all.GetValueOrDefault(connector) is { } found ? Secrets.Hide(found.Properties) : null;

    public async Task<(int Code, string Message)?> SendAsync(string connector, string signal)
    {
        if (_all.GetValueOrDefault(connector) is not { } found)
            return NotFound(connector);
        if (found.Status.State is ConnectorState.Failed or ConnectorState.Stopped)
            return (409, $"Connector {connector} is not running");
        if (Signal.Parse(signal) is not { } parsed)
            return (400, "A signal looks like {\"type\":\"execute-snapshot\","
                + "\"data\":{\"data-collections\":[\"public.orders\"]}}");
        return await found.AskAsync(parsed) is not { } refusal ? null
            : (refusal.IsUnknownTable ? 404 : 409, refusal.Reason);
    }

    /// <param name="hasStored">Whether the topic of stored connectors exists.</param>
    public void Start(bool hasStored)
    {
        foreach (var connector in _all.Values)
            connector.Start();
        if (hasStored)
            _reading = Task.Run(StartStoredAsync);
    }

    public Task<(int Code, string Message)?> PutAsync(string connector, IReadOnlyDictionary<string, string> properties,
        TargetState? target, IReadOnlyList<string>? warnings = null) => ChangeAsync(() => StoreAsync(connector,
        Secrets.Restore(_all.GetValueOrDefault(connector)?.Properties, properties), target, warnings ?? []));

    public Task<(int Code, string Message)?> PatchAsync(string connector, IReadOnlyDictionary<string, string?> changes,
        IReadOnlyList<string> warnings) => ChangeAsync(async () =>
    {
        if (_all.GetValueOrDefault(connector)?.Properties is not { } before)
            return NotFound(connector);
        var removed = changes.Where(change => change.Value is null).Select(change => change.Key).ToHashSet();
        var given = before.Where(p => !removed.Contains(p.Key) && !removed.Contains(Secrets.ShownKey(p.Key)))
            .ToDictionary();
        var changed = changes.Where(change => change.Value is not null).ToDictionary(c => c.Key, c => c.Value!);
        foreach (var (key, value) in Secrets.Restore(before, changed))
            given[key] = value;
        return await StoreAsync(connector, given, null, warnings);
    });

    public ResolvedConfig Resolve(IReadOnlyDictionary<string, string> properties) => _providers.Resolve(properties);

    private async Task<(int Code, string Message)?> StoreAsync(
        string connector, Dictionary<string, string> given, TargetState? target, IReadOnlyList<string> warnings)
    {
        var before = _all.GetValueOrDefault(connector);
        if (before is null && (connector.Length > MaxNameLength || connector.Any(char.IsControl)))
            return (400, $"name: the limit is {MaxNameLength} characters, and none may be a control character");
        if (before is { IsStored: false })
            return IsInFile(connector);
        if (given.TryGetValue("name", out var name) && name != connector)
            return (400, $"name: is {name}, but the connector is called {connector}; leave it out or make it the same");
        given["name"] = connector;
        if (ConnectorConfigs.Serialize(given).Length > ConnectorConfigs.MaxBytes)
            return (413, $"The configuration as stored is larger than the limit of {ConnectorConfigs.MaxBytes} bytes");
        _ = Resolve(given);
        var after = new HostedConnector(connector, given, _bootstrap)
        {
            Providers = _providers,
            Target = target ?? before?.Target ?? TargetState.Started,
        };
        await Stored.WriteAsync(connector, new StoredConnector(given, after.Target));
        if (before is not null)
            await before.StopAsync();
        _all = _all.SetItem(connector, after);
        after.Start();
        Log.Line(Notice.Audit($"connector {connector.As("connector")} was {(before is null ? "created" : "changed")}"));
        foreach (var warning in warnings)
            Log.Line($"connector {connector.As("connector")}, request body, {warning.As("warning")}");
        return null;
    }

    public Task<(int Code, string Message)?> DeleteAsync(string connector, bool dropSlot) => ChangeAsync(async () =>
    {
        if (_all.GetValueOrDefault(connector) is not { } found)
            return NotFound(connector);
        if (!found.IsStored)
            return IsInFile(connector);
        await found.StopAsync();
        if (dropSlot)
        {
            using var timeout = new CancellationTokenSource(DropTimeout);
            try
            {
                await found.ForgetAsync(timeout.Token);
            }
            catch (Exception e)
            {
                found.Start();
                var why = timeout.IsCancellationRequested ? "the operation timed out" : e.Message;
                return (500,
                    $"Cannot drop the replication slot: {why}. Try again, or delete the connector and keep the slot");
            }
        }

        await Stored.DeleteAsync(connector);
        _all = _all.Remove(connector);
        Log.Line(Notice.Audit($"connector {connector.As("connector")} was deleted"));
        return null;
    });

    public Task<(int Code, string Message)?> TargetAsync(
        string connector, TargetState target) => ChangeAsync(async () =>
    {
        if (_all.GetValueOrDefault(connector) is not { } found)
            return NotFound(connector);
        if (found.IsStored)
            await Stored.WriteAsync(connector, target);
        var isChange = target != found.Target;
        found.Target = target;
        if (isChange)
        {
            await found.StopAsync();
            found.Start();
        }

        var done = target switch { TargetState.Started => "resumed", TargetState.Stopped => "stopped", _ => "paused" };
        Log.Line(Notice.Audit($"connector {connector.As("connector")} was {done.As("done")}"));
        return null;
    });

    public Task<(int Code, string Message)?> RestartAsync(string connector) => ChangeAsync(async () =>
    {
        if (_all.GetValueOrDefault(connector) is not { } found)
            return NotFound(connector);
        await found.StopAsync();
        found.Start();
        return null;
    });

    public async Task<long> VerifyAsync(string connector, Action<string> report, CancellationToken cancellation)
    {
        var config = _all[connector].Config();
        var wrong = 0L;
        var verification = new PostgresVerification(config, config.BootstrapServers ?? _bootstrap) { Differs = report };
        await foreach (var table in verification.RunAsync([], PostgresVerification.DefaultChunkSize, cancellation))
        {
            report($"{table}");
            wrong += table.Wrong;
        }
        return wrong;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _reading;
        await _changeLock.WaitAsync();
        await Task.WhenAll(_all.Values.Select(connector => connector.StopAsync()));
        if (_cluster.IsValueCreated)
            _cluster.Value.Dispose();
        _changeLock.Dispose();
        _stop.Dispose();
    }

    private static (int, string) NotFound(string connector) => (404, $"Connector {connector} not found");

    private static (int, string) IsInFile(string connector) => (409, $"Connector {connector} is defined in a file on "
        + "the server's command line; change the file and restart the server");

    /// <summary>Runs a change under the lock, and converts its failure into an HTTP status and message.</summary>
    private async Task<(int Code, string Message)?> ChangeAsync(Func<Task<(int Code, string Message)?>> change)
    {
        await _changeLock.WaitAsync(_stop.Token);
        try
        {
            return await change();
        }
        catch (ConfigException wrong)
        {
            return (400, wrong.Message);
        }
        catch (ClusterException refused)
        {
            return (500, refused.Message);
        }
        finally
        {
            _changeLock.Release();
        }
    }

    private async Task StartStoredAsync()
    {
        try
        {
            if (await ChangeAsync(StartStoredLockedAsync) is { } problem)
                Log.Line($"Cannot read the stored connectors from {IConnectors.Topic.As("i_connectors_topic")}: "
                    + $"{problem.Message.As("problem_message")}");
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The server was stopped during startup.
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            Log.Line($"Cannot start stored connectors: topic {IConnectors.Topic.As("i_connectors_topic")} has a "
                + $"record that is not in Kafka Connect's format: {e.Message.As("e_message")}");
        }
    }

    private async Task<(int Code, string Message)?> StartStoredLockedAsync()
    {
        foreach (var (name, stored) in await Stored.ReadAsync(_stop.Token))
        {
            if (_all.ContainsKey(name))
            {
                Log.Line($"connector {name.As("name")} is defined both in a file and in "
                    + $"{IConnectors.Topic.As("i_connectors_topic")}: the file takes precedence");
                continue;
            }

            var connector = new HostedConnector(name, stored.Properties, _bootstrap)
            {
                Providers = _providers,
                IsFromOlderVersion = stored.IsFromOlderVersion,
                Target = stored.Target,
            };
            _all = _all.Add(name, connector);
            connector.Start();
        }

        return null;
    }

    private static Web.ConnectorState State(HostedConnector connector)
    {
        var state = ConnectorStates.Of(connector.Name, connector.Status, connector.Target);
        return state with
        {
            IsStored = connector.IsStored,
            Trace = state.Trace is null ? null : connector.Redact(state.Trace),
            Findings = [.. state.Findings.Select(f =>
                f with { Problem = connector.Redact(f.Problem), Cure = connector.Redact(f.Cure) })],
        };
    }
}
