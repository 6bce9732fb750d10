using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>PAUSE, RESUME, FLUSH and REFRESH.</summary>
internal sealed class ControlStatements(SessionContext session)
{
    public async Task<SqlResult> PauseAsync(PauseStatement statement, CancellationToken cancellation)
    {
        var changed = await session.Engine.ChangeAsync(async catalog =>
        {
            var entry = catalog.Require(statement.Name);
            if (!entry.IsContinuous)
                throw new SqlException(SqlState.WrongObjectType,
                    $"\"{entry.Name}\" is not a materialized view or a continuous INSERT", statement.Name.At);
            await session.Permissions.RequireOwnerAsync(entry, catalog, TopicOperation.Write, cancellation);
            var findings = statement.Pauses ? session.Engine.Supervisor.StatusOf(entry).Findings : null;
            return catalog.With(entry.Name, entry with { IsPaused = statement.Pauses, Findings = findings });
        }, cancellation);
        if (statement.Pauses)
            await session.Lifecycle.FenceAsync(changed.Require(statement.Name));
        return new SqlResult(statement.Pauses ? "PAUSE" : "RESUME");
    }

    /// <summary>A view is always being refreshed, so this only waits for it.</summary>
    public async Task<SqlResult> RefreshAsync(
        RefreshStatement statement, Catalog catalog, CancellationToken cancellation)
    {
        var view = await session.Permissions.DescribableAsync(statement.Name, catalog, cancellation);
        if (view.Kind != ObjectKind.MaterializedView)
            throw new SqlException(
                SqlState.WrongObjectType, $"\"{view.Name}\" is not a materialized view", statement.Name.At);
        await FlushAsync(catalog, cancellation, view.Name);
        return new SqlResult("REFRESH MATERIALIZED VIEW");
    }

    /// <summary>A view that cannot run gets a warning, so that it does not stop the scripts of other users.</summary>
    /// <param name="only">The view to wait for; null for all.</param>
    public async Task<SqlResult> FlushAsync(Catalog catalog, CancellationToken cancellation, string? only = null)
    {
        var done = new HashSet<string>();
        await session.Sources.AwaitAsync(await ObjectsAsync(), catalog, cancellation);

        // A source that has just got its tables has replaced the views over their topics.
        catalog = await session.Engine.CatalogAsync(cancellation);
        var objects = await ObjectsAsync();

        // A view that has met a renamed column before the catalog had it must start again first.
        if (catalog.SourceNames.Count > 0 && objects.Exists(it => it is { IsContinuous: true, Source: null }))
            await session.Engine.Supervisor.ReconcileAsync();
        var visible = objects.Select(it => it.Name).ToHashSet();
        foreach (var entry in catalog.Entries.Values.Where(it => it.IsContinuous && visible.Contains(it.Name)))
            await AfterInputsAsync(entry);
        await session.Lifecycle.AwaitMarkersAsync(objects, catalog, cancellation);
        return new SqlResult("FLUSH");

        async Task<List<CatalogEntry>> ObjectsAsync()
        {
            var names = (await session.Permissions.ObjectsAsync(cancellation)).Select(it => it.Entry.Name).ToHashSet();
            return [.. catalog.Entries.Values.Where(it => names.Contains(it.Name) && (only ?? it.Name) == it.Name)];
        }

        async Task AfterInputsAsync(CatalogEntry query)
        {
            if (!done.Add(query.Name))
                return;
            foreach (var writer in query.Source is null ? catalog.WritersFor(query) : [])
                await AfterInputsAsync(writer);
            if (await session.Lifecycle.CatchUpAsync(
                query, catalog, visible.Contains(query.Name), cancellation) is { } error
                && visible.Contains(query.Name))
                session.Notice(error.Message);
        }
    }
}
