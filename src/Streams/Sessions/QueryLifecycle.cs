using Millrace.Client.Consuming;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>Waits for continuous queries, fences them, and deletes their topics.</summary>
internal sealed class QueryLifecycle(SessionContext session)
{
    private static readonly TimeSpan MaxHeartbeatAge = TimeSpan.FromSeconds(3), MaxRetries = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Waits until a new query has caught up, as PostgreSQL does. A view that fails meanwhile is removed, and a
    /// replacement is taken back. A continuous INSERT stays, because its rows so far would be written again.
    /// </summary>
    public async Task AwaitCreatedAsync(CatalogEntry entry, CancellationToken cancellation)
    {
        var catalog = session.Engine.Catalog.Current;
        try
        {
            if (catalog.Entries.GetValueOrDefault(entry.Name) is { } now
                && (now.Id == entry.Id || now.Failure?.Id == entry.Id))
                await AwaitViewAsync(entry, catalog, cancellation);
        }
        catch (OperationCanceledException)
        {
            session.Notice($"\"{entry.Name}\" exists and is still being built; SHOW QUERIES has its progress");
            throw;
        }
        catch (SqlException) when (entry is { Kind: ObjectKind.MaterializedView, Previous: null })
        {
            var after = await session.Engine.ChangeAsync(latest => Task.FromResult(
                latest.Entries.GetValueOrDefault(entry.Name)?.Id == entry.Id && !latest.DependentsOf(entry.Name).Any()
                    ? latest.With(entry.Name, null) : latest), CancellationToken.None);
            if (!after.Entries.ContainsKey(entry.Name))
                await DeleteTopicsAsync(entry, catalog);
            throw;
        }
        catch (SqlException)
        {
            await session.Engine.Supervisor.SettleAsync(
                session.Engine.Supervisor.StatusOf(entry), CancellationToken.None);
            throw;
        }
        var status = session.Engine.Supervisor.StatusOf(entry);
        if (status.Dropped > 0)
            session.Notice($"\"{entry.Name}\" has dropped {status.Dropped} record(s); topic "
                + $"{catalog.RelationOf(entry).OutputTopic}{ViewWriter.DroppedSuffix} has them with their reasons");
        await session.Engine.Supervisor.SettleAsync(status, cancellation);
    }

    /// <summary>Waits until a source's views serve with a new definition, unless they cannot run.</summary>
    /// <exception cref="SqlException">One has failed, and the old definition continues.</exception>
    public async Task AwaitReplacedAsync(CatalogEntry entry, CancellationToken cancellation)
    {
        var catalog = session.Engine.Catalog.Current;
        var views = catalog.Entries.Values.Where(it => it.IsContinuous && entry.Awaited!.Contains(it.StoreId)).ToList();
        foreach (var view in views)
            await CatchUpAsync(view, catalog, reportsWaits: false, cancellation);
        await session.Engine.Supervisor.SettleSourcesAsync(cancellation);
        var now = (await session.Engine.CatalogAsync(cancellation)).Entries.GetValueOrDefault(entry.Name);
        if (now?.Failure is { } failure && failure.Id == entry.Id)
            throw new SqlException(failure.State, $"cannot replace \"{entry.Name}\": {failure.Message}");
        if (now?.Previous is not null)
            session.Notice($"\"{entry.Name}\" is still being replaced; SHOW QUERIES has the progress");
        await AwaitMarkersAsync(views, catalog, cancellation);
    }

    /// <summary>Waits until a view's topic reflects what its inputs hold now, unless it is not meant to run.</summary>
    /// <exception cref="SqlException">The view has failed.</exception>
    public async Task AwaitViewAsync(CatalogEntry view, Catalog catalog, CancellationToken cancellation)
    {
        if (await CatchUpAsync(view, catalog, reportsWaits: true, cancellation) is { } error)
            throw error;
        await AwaitMarkersAsync([view], catalog, cancellation);
    }

    /// <summary>Returns the view's error if it cannot catch up without a user's help.</summary>
    public async Task<SqlException?> CatchUpAsync(
        CatalogEntry view, Catalog catalog, bool reportsWaits, CancellationToken cancellation)
    {
        var relation = catalog.RelationOf(view);
        var ends = new List<(string Input, int Partition, long End)>();

        // A source's view that runs is always at its source's last commit.
        var inputs = view.Source is null ? relation.Plan!.Inputs : [];
        await AwaitMarkersAsync(inputs.Select(input => catalog.Entries[input.Name]), catalog, cancellation);
        foreach (var input in inputs)
        {
            var offsets = await session.Engine.Server.OffsetsAsync(input.Topic!, OffsetSpec.LastStable, cancellation);
            ends.AddRange(offsets.Select(end => (catalog.FirstNameOf(input.Name), end.Key, end.Value)));
        }
        var began = session.Engine.Host.Time.GetTimestamp();
        for (string? reported = null; ;)
        {
            var changed = session.Engine.Supervisor.Changed;
            var now = session.Engine.Catalog.Current.Entries.GetValueOrDefault(view.Name);
            if (now?.Failure is { } failure && failure.Id == view.Id)
                return Failed(failure.State, failure.Message);
            if (now is not { IsPaused: false, Engine: null } || now.Id != view.Id)
                return null;
            var status = await session.Health.StatusOfAsync(now, relation, cancellation);
            if (status is { State: QueryState.Failed } or { ErrorState: SqlState.InsufficientPrivilege })
                return Failed(status.ErrorState!, status.Message!);
            var isDone = status.State == QueryState.Running && ends.TrueForAll(
                it => status.Offsets.GetValueOrDefault(it.Input)?.GetValueOrDefault(it.Partition) >= it.End);
            isDone |= view.Source is not null && IsStuck(status, session.Engine.Host.Time.GetElapsedTime(began));

            // The first status may be older than the records that the caller has just written.
            if (reportsWaits && status.Message is { } message && message != reported
                && (isDone || session.Engine.Host.Time.GetElapsedTime(began) > TimeSpan.FromSeconds(2)))
                session.Notice($"view \"{view.Name}\": {reported = message}");
            if (isDone)
                break;
            await changed.WaitAsync(cancellation);
        }
        if (view.Source is not null)
            return null;
        await session.Engine.Server.AwaitMarkersAsync(relation.OutputTopic!, cancellation);
        await session.Engine.Server.AwaitMarkersAsync(relation.OutputTopic + ViewWriter.DroppedSuffix, cancellation);
        return null;

        SqlException Failed(string state, string message) => new(state, $"view \"{view.Name}\" has failed: {message}");
    }

    /// <summary>Ends what a view's writer on another node, or on one that crashed, has left open.</summary>
    public async Task FenceAsync(CatalogEntry view)
    {
        foreach (var each in view.Definitions)
            await (each.Source is not null ? session.Engine.Sources.ReleaseAsync(each) : Topics.Blocking(
                () => ViewWriter.Fence(session.Engine.Server, each, session.Engine.Host.Log, CancellationToken.None)));
    }

    /// <summary>Waits until consumers can read what the sources' views among some objects have committed.</summary>
    public Task AwaitMarkersAsync(IEnumerable<CatalogEntry> objects, Catalog catalog, CancellationToken cancellation)
    {
        var views = objects.Where(it => it is { IsContinuous: true, Source: not null, Engine: null });
        return session.Engine.Server.AwaitAllMarkersAsync(views.SelectMany(TopicsOf), cancellation);

        string[] TopicsOf(CatalogEntry view) => catalog.RelationOf(view).Topic is not { } topic ? []
            : session.Engine.Supervisor.StatusOf(view).Dropped > 0 ? [topic, topic + ViewWriter.DroppedSuffix]
            : [topic];
    }

    /// <summary>Deletes the topics of a query that has left the catalog. The target of an INSERT stays.</summary>
    public async Task DeleteTopicsAsync(CatalogEntry query, Catalog before)
    {
        await FenceAsync(query);
        string[] own = before.RelationOf(query).Topic is { } topic ? [topic, topic + ViewWriter.DroppedSuffix] : [];
        foreach (var each in own.Append(query.Changelog).Append(query.Previous?.Changelog).OfType<string>())
            await session.Engine.Server.DeleteTopicAsync(each, CancellationToken.None);
    }

    /// <summary>Whether a source's view waits for something that may need a user.</summary>
    private bool IsStuck(QueryStatus status, TimeSpan waited) => status.IsWaiting
        ? status.Node == session.Engine.Host.NodeId || waited > MaxHeartbeatAge
        : status.State == QueryState.Retrying && waited > MaxRetries;
}
