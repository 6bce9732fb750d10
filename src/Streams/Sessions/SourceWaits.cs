using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>Brings what a statement sees up to date with the databases that the server's connectors capture.</summary>
internal sealed class SourceWaits(SessionContext session)
{
    /// <summary>
    /// Waits until the topics of some objects have what their databases have committed so far, and until the sources'
    /// tables have the databases' columns. What prevents that is a warning.
    /// </summary>
    public async Task AwaitAsync(IEnumerable<CatalogEntry> objects, Catalog catalog, CancellationToken cancellation)
    {
        if (session.Engine.Host.Captures is not { } captures)
            return;
        var read = WithAllInputs(objects, catalog);
        var sources = read.Select(it => catalog.Entries[it.Name]).Where(it => it.CapturedTable is not null)
            .Select(table => catalog.Entries[table.Input!]).Distinct();
        foreach (var source in sources)
            await FollowAsync(source, session.Notice, cancellation);
        foreach (var tables in read.GroupBy(it => it.Connector()?.Name).Where(group => group.Key is not null))
        {
            if (await AwaitAsync(captures, tables.Key!, cancellation) is { } obstacle)
            {
                session.Notice($"{obstacle}, so the rows of \"{tables.First().Name}\" may be out of date");
                continue;
            }

            // A connector's commit is acknowledged before its markers are written, also in a table that is new here.
            var captured = session.Engine.Host.ConnectorOf(tables.Key!)?.TableTopics ?? [];
            foreach (var topic in tables.Select(table => table.Topic!).Union(captured))
                await session.Engine.Server.AwaitMarkersAsync(topic, cancellation);
        }
    }

    /// <summary>A snapshot is no transaction, so a view over a source's tables waits for it before it is built.
    /// </summary>
    public async Task AwaitInputsAsync(CreateView view, CancellationToken cancellation)
    {
        var catalog = await session.Engine.CatalogAsync(cancellation);
        if (catalog.Entries.Values.All(entry => entry.Capture is null))
            return;
        var inputs =
            (await session.Hidden.PlanAsync(view.Query, view.Emit, catalog, catalog.Context, cancellation)).Inputs;
        await session.Permissions.RequireAsync(TopicOperation.Read, inputs, cancellation);
        var tables = inputs.Select(it => catalog.Entries[it.Name]).Where(it => it.CapturedTable is not null);
        await AwaitAsync(tables, catalog, cancellation);
    }

    /// <summary>Runs a statement again if it names a table or a column that a source has just gained.</summary>
    public async Task<T> RetryAsync<T>(Func<Task<T>> run, CancellationToken cancellation)
    {
        var before = session.Engine.Catalog.Current;
        try
        {
            return await run();
        }
        catch (SqlException e) when (e is { State: SqlState.UndefinedColumn or SqlState.UndefinedTable, At.Line: > 0 }
            && session.Engine.Host.Captures is not null && before.Entries.Values.Any(it => it.Capture is not null))
        {
            var visible = (await session.Permissions.ObjectsAsync(cancellation)).Select(it => it.Entry);
            foreach (var name in visible.Where(it => it.CapturedTable is not null).Select(it => it.Input!).Distinct())
            {
                if (before.Entries.GetValueOrDefault(name) is { Capture: not null } source)
                    await FollowAsync(source, _ => { }, cancellation);
            }
            if (session.Engine.Catalog.Current == before)
                throw;
        }
        return await run();
    }

    /// <summary>Some objects and what they read, also through other views and continuous INSERTs.</summary>
    private static List<Relation> WithAllInputs(IEnumerable<CatalogEntry> objects, Catalog catalog)
    {
        var found = new Dictionary<string, Relation>();
        var open = new Queue<CatalogEntry>(objects);
        while (open.TryDequeue(out var entry))
        {
            if (!found.TryAdd(entry.Name, catalog.RelationOf(entry)) || found[entry.Name].Plan is not { } plan)
                continue;
            foreach (var input in plan.Inputs.Select(it => catalog.Entries[it.Name]).Concat(catalog.WritersFor(entry)))
                open.Enqueue(input);
        }
        return [.. found.Values];
    }

    private async Task<string?> AwaitAsync(ICaptures captures, string connector, CancellationToken cancellation)
    {
        try
        {
            return await captures.AwaitAsync(connector, session.Notice, cancellation);
        }
        catch (SqlException e)
        {
            return $"the position of connector {connector} cannot be compared with its database ({Reason(e)})";
        }
    }

    /// <summary>A connector that does not run has a warning of its own, and its database may not respond.</summary>
    private async Task FollowAsync(CatalogEntry source, Action<string> warn, CancellationToken cancellation)
    {
        if (session.Engine.Host.ConnectorOf(source.Connector) is not { IsRunning: true })
            return;
        try
        {
            var problems = await session.Engine.Follower.FollowAsync(source, declaresDropped: false, cancellation);
            var isOwner = session.Caller.User is null || session.Caller.User == source.Owner;
            foreach (var problem in isOwner ? problems : [])
                warn($"source \"{source.Name}\": {problem.Message}. {problem.Hint}".TrimEnd());
        }
        catch (SqlException e)
        {
            warn($"source \"{source.Name}\" cannot read the columns of its tables ({Reason(e)})");
        }
    }

    /// <summary>A driver's error can name the database's host and user, which not every reader may see.</summary>
    private string Reason(SqlException error) =>
        session.Caller.User is null ? error.Message : "see the connector's status";
}
