using Millrace.Client.Consuming;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Serving;

namespace Millrace.Streams.Sessions;

/// <summary>Plans a statement again with a <see cref="BindContext.ComputesView"/>.</summary>
internal delegate Task<QueryPlan> InlineViews(Func<Relation, bool> views);

/// <param name="Open">Reads each topic to a fixed end.</param>
/// <param name="Offsets">The sum of those ends.</param>
internal sealed record ComputedPlan(QueryPlan Plan, OpenReader Open, long Offsets);

/// <summary>
/// Gives a statement one moment although its views are behind, by a plan that computes them from their inputs. Those
/// must give the rows that the views will have, and the user must be allowed to read them.
/// </summary>
internal sealed class ComputedViews(SessionContext session, Catalog catalog, Snapshot snapshot, InlineViews inline)
{
    private const int MaxViews = 10;

    /// <summary>Whether paused and failed views are computed too.</summary>
    public required bool ComputesStopped { get; init; }

    /// <summary>Computes the views that are behind their source. Returns null if one cannot be computed.</summary>
    public Task<QueryPlan?> TryPlanOfSourcesAsync(QueryPlan plan, CancellationToken cancellation) =>
        TryInlineAsync(plan, IsComputedFromStore, cancellation);

    /// <summary>Also computes the views over topics. Returns null if one cannot be computed.</summary>
    public async Task<ComputedPlan?> TryPlanAsync(QueryPlan plan, CancellationToken cancellation)
    {
        var views = ViewPositions.ViewsBelow(plan.Inputs);
        var callsModel = plan.Root.Nodes.Any(node => node is ModelNode);
        if (callsModel || views.Count > MaxViews || !views.TrueForAll(it => DependsOnlyOnRows(it) && MayOvertake(it)))
            return null;
        var inlined = await TryInlineAsync(plan, it => it.IsViewOverTopics || IsComputedFromStore(it), cancellation);
        return inlined is null ? null : await TryOpenAsync(inlined, cancellation);
    }

    private async Task<QueryPlan?> TryInlineAsync(
        QueryPlan plan, Func<Relation, bool> views, CancellationToken cancellation)
    {
        var inlined = await inline(views);
        session.Permissions.RequireModels(inlined);
        await session.Permissions.RequireReadAsync(inlined.Inputs, cancellation);
        var hasSameColumns = inlined.Columns.Select(it => (it.Name, it.Type))
            .SequenceEqual(plan.Columns.Select(it => (it.Name, it.Type)));
        return hasSameColumns && snapshot.ViewBehindOthers(inlined.Inputs) is null ? inlined : null;
    }

    /// <summary>A replacement can still be taken back, so its query does not count yet.</summary>
    private bool IsComputedFromStore(Relation view) => snapshot.IsBehind(view) && view.Problem is null
        && catalog.Entries[view.Name] is { Rules: >= CatalogEntry.JoinOrderRules } entry
        && (entry.Previous ?? entry).Sql == entry.Sql && (ComputesStopped || !IsStopped(entry));

    /// <summary>A user may have paused a view to keep its rows, and the query of a failed one can fail again.</summary>
    private bool IsStopped(CatalogEntry view) =>
        session.Engine.Supervisor.StatusOf(view).State is QueryState.Paused or QueryState.Failed;

    /// <summary>An append-only view keeps the rows of its earlier definitions, and late rows depend on timing.
    /// </summary>
    private bool DependsOnlyOnRows(Relation view) =>
        view is { Key: not null, Layout: null, Problem: null, Plan: { FollowsClock: false } plan }
        && catalog.Entries[view.Name] is { Previous: null, Rules: >= CatalogEntry.JoinOrderRules }
        && plan.Inputs.All(input => input.Watermark is null && !catalog.HasRowFilter(catalog.Entries[input.Name]))
        && !plan.Root.Nodes.Any(node => node is MatchNode or ModelNode or JoinNode { AsOf: not null });

    /// <summary>A user who accepts different moments may have paused a view to keep its rows as they are.</summary>
    private bool MayOvertake(Relation view) => ComputesStopped
        || session.Engine.Supervisor.StatusOf(catalog.Entries[view.Name]).State == QueryState.Running;

    /// <summary>Fixes the ends of the inputs that are not stored, since several can have one topic.</summary>
    private async Task<ComputedPlan?> TryOpenAsync(QueryPlan plan, CancellationToken cancellation)
    {
        var storedOrigins = plan.Inputs.Where(snapshot.Has).SelectMany(it => it.Origins).ToHashSet();
        if (storedOrigins.Count > 0 && StoredQuery.NeedsRecords(plan, session.Engine.Host))
            return null;
        var ends = new Dictionary<string, Dictionary<int, long>>();
        foreach (var input in plan.Inputs.Where(it => !snapshot.Has(it)))
        {
            if (input is not { Source: null, IsViewOverTopics: false, Topic: { } topic }
                || storedOrigins.Overlaps(input.Origins))
                return null;
            ends[topic] = await session.Engine.Server.OffsetsAsync(topic, OffsetSpec.LastStable, cancellation);
            if (ends[topic].Count == 0 || !await HasAllRowsAsync(input, cancellation))
                return null;
        }
        var reads = new RepeatableReads();
        var offsets = ends.Values.Sum(it => it.Values.Sum());
        return reads.TryFix([], ends)
            ? new ComputedPlan(plan, reads.Around(TopicReader.On(session.Router)), offsets) : null;
    }

    private async Task<bool> HasAllRowsAsync(Relation input, CancellationToken cancellation) =>
        !await session.Health.HasLostRecordsAsync(input, cancellation)
        && (input.Key is not null || !await session.Engine.Server.IsCompactedAsync(input.Topic!, cancellation));
}
