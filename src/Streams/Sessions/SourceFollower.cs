using Millrace.Base;
using Millrace.Client.Consuming;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Sources;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>
/// Keeps the tables of sources equal to those of their databases. Statements call it when they need that. Between
/// them it watches the topics, and asks a database only when an event has a new table or other columns. Thread-safe.
/// </summary>
internal sealed class SourceFollower(SqlEngine engine) : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _stop = new();
    private readonly SemaphoreSlim _turn = new(1);

    /// <summary>For each topic, its end and its newest event's columns at the last look.</summary>
    private readonly Dictionary<string, Sight> _seen = [];
    private Task _watching = Task.CompletedTask;

    public void Start()
    {
        if (engine.Host.Captures is not null)
            _watching = Task.Run(WatchAsync);
    }

    /// <summary>Reads a source's tables from its database, and changes the catalog. Returns what it could not follow.
    /// </summary>
    /// <exception cref="SqlException">The database cannot be reached.</exception>
    public async Task<IReadOnlyList<SqlException>> FollowAsync(
        CatalogEntry source, bool declaresDropped, CancellationToken cancellation)
    {
        await _turn.WaitAsync(cancellation);
        try
        {
            var tables = await engine.Host.Captures!.TablesAsync(source.Connector, cancellation);
            var before = await engine.CatalogAsync(cancellation);
            if (Follow(before) is not { } planned)
                return [];

            if (planned.Catalog != before)
                await engine.ChangeAsync(latest => Task.FromResult(Follow(latest)?.Catalog ?? latest), cancellation);
            return planned.Problems;

            SourceTables? Follow(Catalog catalog) => catalog.Entries.GetValueOrDefault(source.Name)?.Id == source.Id
                ? new SourceTables(catalog, source.Name, tables).Follow(declaresDropped) : null;
        }
        finally
        {
            _turn.Release();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
        _turn.Dispose();
    }

    private async Task WatchAsync()
    {
        using var timer = new PeriodicTimer(Interval, engine.Host.Time);
        var failing = new HashSet<string>();
        while (await timer.WaitForNextTickAsync(_stop.Token))
        {
            foreach (var source in engine.Catalog.Current.Entries.Values.Where(entry => entry.Capture is not null))
            {
                try
                {
                    await LookAtAsync(source, _stop.Token);
                    failing.Remove(source.Id);
                }
                catch (Exception e) when (!_stop.IsCancellationRequested) // The next look follows in a few seconds.
                {
                    if (failing.Add(source.Id))
                        engine.Host.Log($"source {source.Name.As("source")} cannot follow the columns of its tables: "
                            + $"{e.Message.As("reason")}. Retrying.");
                }
            }
        }
    }

    /// <summary>In a cluster, the node that runs the connector watches.</summary>
    private async Task LookAtAsync(CatalogEntry source, CancellationToken cancellation)
    {
        if (engine.Host.ConnectorOf(source.Connector) is not { IsRunning: true, IsRemote: false } connector)
            return;
        var sights = new Dictionary<string, Sight>();
        var hasNews = false;
        foreach (var topic in connector.TableTopics)
        {
            var before = _seen.GetValueOrDefault($"{source.Id} {topic}");
            var end = (await engine.Server.OffsetsAsync(topic, OffsetSpec.LastStable, cancellation)).Values.Sum();
            if (end == before?.End)
                continue;
            var row = await InferredColumns.RowOfEventAsync(topic, isNewest: true, engine.Server, cancellation);
            var columns = row is null ? before?.Columns : string.Join(", ", InferredColumns.Of(row, []));
            sights[$"{source.Id} {topic}"] = new Sight(end, columns);
            hasNews |= before is null || columns != before.Columns;
        }
        foreach (var problem in hasNews ? await FollowAsync(source, declaresDropped: false, cancellation) : [])
            engine.Host.Log($"source {source.Name.As("source")}: {problem.Message.As("reason")}");
        foreach (var (key, sight) in sights)
            _seen[key] = sight;
    }

    private sealed record Sight(long End, string? Columns);
}
