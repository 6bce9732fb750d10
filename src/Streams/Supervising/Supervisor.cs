using System.Collections.Concurrent;
using Millrace.Base;
using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Moments;
using Millrace.Streams.Queries;
using Millrace.Streams.Sources;
using Millrace.Streams.State;

namespace Millrace.Streams.Supervising;

/// <summary>
/// Keeps the views and sources that the catalog and the placement give to this node running. Thread-safe.
/// </summary>
/// <param name="awaitDatabase">See <see cref="SourceServices.AwaitDatabase"/>.</param>
internal sealed class Supervisor(SqlHost host, RequestRouter server, CatalogTopic catalog,
    Func<CatalogEntry, CancellationToken, Task<string?>> awaitDatabase) : IAsyncDisposable
{
    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<string, ViewRunner> _runners = [];
    private readonly Nodes? _nodes = host.NodeId is null ? null : new Nodes(host, server);
    private readonly CancellationTokenSource _stop = new();
    private readonly SemaphoreSlim _reconciling = new(1);
    private readonly ChangeSignal _changes = new();
    private readonly ExternalJobs _jobs = new(server, host.Time);
    private Task _loop = Task.CompletedTask, _watching = Task.CompletedTask;
    private Task? _covering;
    private Catalog? _cleanedFor;

    /// <summary>Completes when a status may have changed.</summary>
    public Task Changed => _changes.Next;

    /// <summary>Exists from the start on.</summary>
    public SourceRuns Sources { get; private set; } = null!;

    public ViewLags Lags { get; } = new(host.Time);

    public void Start()
    {
        foreach (var file in Files(32, ".tmp"))
            File.Delete(file);
        Sources = new SourceRuns(
            new SourceServices(host, server, catalog) { AwaitDatabase = awaitDatabase, Reconcile = ReconcileAsync },
            _nodes, _changes);
        _loop = Task.Run(RunAsync);
        _watching = _jobs.WatchAsync(catalog, _stop.Token);
    }

    public QueryStatus StatusOf(CatalogEntry view) => view switch
    {
        { Engine: not null } =>
            new QueryStatus(view.Name, view.Id, QueryState.External) { Findings = _jobs.FindingsOf(view) },
        { IsPaused: true } => new QueryStatus(view.Name, view.Id, QueryState.Paused) { Findings = view.Findings },
        { Source: not null, Previous: { Source: null } previous } => TakingOver(Sources.StatusOf(view), previous),
        { Source: not null } => Sources.StatusOf(view),
        _ when _runners.TryGetValue(view.Id, out var runner) => runner.Status with { Node = host.NodeId },
        _ when _nodes?.StatusOf(view.Id) is { } reported => reported with { Name = view.Name },
        _ => new QueryStatus(view.Name, view.Id, QueryState.Starting),
    };

    /// <summary>Stops and starts views to match the catalog as it was last read.</summary>
    public async Task ReconcileAsync()
    {
        await _reconciling.WaitAsync();
        try
        {
            var current = catalog.Current;
            var wanted = current.Entries.Values.Where(entry => !_stop.IsCancellationRequested
                && entry is { IsContinuous: true, IsPaused: false, Engine: null }
                && _nodes?.Owns(entry.Name) != false).Select(OverTopics).OfType<CatalogEntry>()
                .ToDictionary(entry => entry.Id);

            // A view that was renamed starts again under its new name, as does one whose source has changed its plan.
            var stopping = _runners.Where(it => !wanted.TryGetValue(it.Key, out var now)
                || now.Name != it.Value.Status.Name || current.RevisionOf(now) != it.Value.Revision).ToList();
            stopping.ForEach(runner => runner.Value.Stop());
            foreach (var (id, runner) in stopping)
            {
                await runner.Stopped;
                _runners.TryRemove(id, out _);
                runner.Dispose();
            }
            foreach (var (id, entry) in wanted.Where(entry => !_runners.ContainsKey(entry.Key)))
                _runners[id] = new ViewRunner(new ViewServices(host, server, catalog), current, entry, Notify);
            await Sources.ReconcileAsync(
                current.Entries.Values.Where(entry => entry.Capture is not null && !_stop.IsCancellationRequested));
            RemoveSnapshots(current);
        }
        finally
        {
            _reconciling.Release();
            Notify();
        }
    }

    /// <summary>
    /// Ends a replacement: after its swap the old definition is removed, and after its failure the new one. It does
    /// nothing while the replacement is in progress.
    /// </summary>
    public async Task SettleAsync(QueryStatus status, CancellationToken cancellation)
    {
        if (!(status.IsLive || status.IsAbandoned) || Replacement(catalog.Current) is not { } view)
            return;
        var (kept, removed) = status.IsLive ? (view, view.Previous!) : (view.Previous!, view);
        var after = await catalog.ChangeAsync(latest => Task.FromResult(Replacement(latest) is not { } now ? latest
            : latest.With(now.Name, status.IsLive ? now with { Previous = null, IsSwapping = false }
                : kept with { Failure = new(now.Id, status.ErrorState!, status.Message!) })), cancellation);
        await ReconcileAsync();
        if (after.Entries.GetValueOrDefault(kept.Name)?.Id == kept.Id)
            await server.DeleteTopicAsync(removed.Changelog, cancellation);

        CatalogEntry? Replacement(Catalog all) =>
            all.Entries.GetValueOrDefault(status.Name) is { Previous: not null, Source: null } it && it.Id == status.Id
                ? it : null;
    }

    /// <summary>Ends the replacements whose views in a source have been swapped or have failed.</summary>
    public async Task SettleSourcesAsync(CancellationToken cancellation)
    {
        var current = catalog.Current;
        var ended = current.Entries.Values.Where(
            entry => entry.Awaited is not null && OutcomeIn(current, entry.Name) is not null).ToList();
        if (ended.Count == 0)
            return;
        var after = await catalog.ChangeAsync(latest => Task.FromResult(ended.Aggregate(latest,
            (all, it) => OutcomeIn(latest, it.Name) is { } outcome ? all.With(it.Name, outcome) : all)), cancellation);
        await ReconcileAsync();
        foreach (var entry in ended)
        {
            var isKept = after.Entries.GetValueOrDefault(entry.Name) is { Previous: null } now && now.Id == entry.Id;
            if (isKept && entry.Previous is { IsContinuous: true, Source: null } overTopics)
                await server.DeleteTopicAsync(overTopics.Changelog, cancellation);
        }

        CatalogEntry? OutcomeIn(Catalog all, string name) => all.Entries.GetValueOrDefault(name) is { } entry
            ? SourceReplacements.OutcomeOf(entry, all, StatusOf) : null;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _loop;
        await _watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await (_covering ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await ReconcileAsync();
        if (_nodes is not null && HasViews)
        {
            using var timeout = new CancellationTokenSource(Tick);
            await _nodes.BeatAsync(null, timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        _nodes?.Dispose();
        _stop.Dispose();
        _reconciling.Dispose();
    }

    private bool HasViews => catalog.Current.Entries.Values.Any(it => it.IsContinuous || it.Capture is not null);

    private IEnumerable<QueryStatus> Statuses =>
        _runners.Values.Select(it => it.Status).Concat(Sources.Statuses).Select(it => it with { Node = host.NodeId });

    /// <summary>A view over topics runs until the source's view that replaces it is ready. Null if none runs.</summary>
    private static CatalogEntry? OverTopics(CatalogEntry entry) => entry switch
    {
        { Source: null } => entry,
        { IsSwapping: false, Previous: { Source: null } previous } => previous,
        _ => null,
    };

    /// <summary>Until the swap, readers get the rows of the view over topics, and so need its warning.</summary>
    private QueryStatus TakingOver(QueryStatus status, CatalogEntry previous)
    {
        var old = StatusOf(previous);
        return status.IsLive ? status : status with
        {
            Findings = old.Findings,
            Warning = old.State == QueryState.Running ? old.Warning
                : "its rows may be out of date while its source takes it over",
        };
    }

    private void Notify() => _changes.Notify();

    private async Task RunAsync()
    {
        for (var failures = 0; !_stop.IsCancellationRequested;
            await SharedTicks.NextAsync(Tick, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing))
        {
            try
            {
                if (_nodes is not null || !catalog.IsLoaded || failures > 0)
                    await catalog.RefreshAsync(_stop.Token);
                _covering ??= DroppedTopics.CoverExistingAsync(server, catalog.Current, _stop.Token);
                if (_nodes is not null && HasViews)
                    await _nodes.BeatAsync([.. Statuses, .. Sources.Rebuilt], _stop.Token);
                await ReconcileAsync();
                foreach (var runner in _runners.Values)
                    await SettleAsync(runner.Status, _stop.Token);
                await SettleSourcesAsync(_stop.Token);
                Lags.Sample(catalog.Current.Entries.Values.Where(entry => entry.IsContinuous).Select(StatusOf));
                failures = 0;
            }
            catch (Exception e)
            {
                // Without this loop no view would start or move, so no error ends it.
                if (++failures == 5)
                    host.Log($"Cannot read the SQL catalog or place its views: {e.Message.As("reason")}. Retrying.");
            }
        }
    }

    private static string IdOf(string file) => Path.GetFileName(file).Split('.')[0];

    /// <summary>Lists files whose names are hexadecimal ids, because the directory may have a user's files.</summary>
    private IEnumerable<string> Files(int idLength, string extension) =>
        (Directory.Exists(host.Directory) ? Directory.GetFiles(host.Directory, "*" + extension) : []).Where(file =>
            IdOf(file) is var id && id.Length == idLength && id.All(char.IsAsciiHexDigit));

    private void RemoveSnapshots(Catalog current)
    {
        if (!catalog.IsLoaded || current == _cleanedFor)
            return;
        var ids = current.Entries.Values.SelectMany(entry => new[] { entry.Id, entry.Previous?.Id }).ToHashSet();
        foreach (var file in Files(16, ViewState.Extension).Concat(Files(16, ShardedStore.Extension)))
        {
            if (!ids.Contains(IdOf(file)))
                PageFile.Delete(file);
        }
        _cleanedFor = current;
    }
}
