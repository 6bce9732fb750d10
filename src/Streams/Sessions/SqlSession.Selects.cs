using Millrace.Streams.Binding;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Serving;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

// A SELECT over sources that comes a second time is planned with variables, and from then on only run. It then uses the
// catalog as this node last read it, so that it needs no request to a broker.
public sealed partial class SqlSession
{
    private readonly PlanCache _plans = new();

    private Datum Now => Datum.Of(Times.Of(_session.Engine.Host.Time.GetUtcNow().UtcDateTime));

    /// <summary>Releases a statement's snapshot at its end, unless its result has yet to read that.</summary>
    private async Task<SqlResult> WithSnapshotAsync(Func<Snapshot, Task<SqlResult>> run)
    {
        var snapshot = _session.Moments.Open();
        SqlResult? result = null;
        try
        {
            return result = await run(snapshot);
        }
        finally
        {
            if (result?.Release is null)
                _session.Moments.Release(snapshot);
        }
    }

    private PlanCache.Slot? SlotOf(StatementShape shape, Catalog catalog) =>
        _plans.Find(shape.Text, catalog, SearchPath, _session.TimeZone?.Name ?? "");

    private CachedPlan? CachedPlanOf(
        Statement statement, IReadOnlyList<SqlParameter> parameters, Catalog catalog, out StatementShape shape)
    {
        var mayBeCached = catalog.SourceNames.Count > 0 && PlanCache.Accepts(statement);
        shape = mayBeCached ? StatementShape.Of(statement, parameters) : default;
        return mayBeCached ? SlotOf(shape, catalog)?.Plan : null;
    }

    /// <summary>Returns null if the statement must be planned.</summary>
    private Task<SqlResult>? TryRepeat(
        Statement statement, IReadOnlyList<SqlParameter> parameters, Snapshot snapshot, CancellationToken cancellation)
    {
        var catalog = _session.Engine.Catalog.Current;
        if (CachedPlanOf(statement, parameters, catalog, out var shape) is not { } cached)
            return null;
        var isRunning = cached.LastRun is { } last && _session.Moments.IsOpen(last);
        return !isRunning && cached.TrySet(shape.Parameters, Now) && cached.TryTake(snapshot, _session.Moments)
            ? new SelectStatements(_session, catalog, snapshot).RepeatAsync(cached, cancellation) : null;
    }

    private async Task<SqlResult> SelectAsync(SelectStatement statement, Catalog catalog, BindContext context,
        Snapshot snapshot, CancellationToken cancellation)
    {
        var selects = new SelectStatements(_session, catalog, snapshot)
        {
            Inline = views =>
                PlanAsync(statement.Query, catalog, context with { ComputesView = views }, snapshot, cancellation),
        };
        var plan = await PlanAsync(statement.Query, catalog, context, snapshot, cancellation);
        var stored = selects.AsStored(plan);

        // A cached plan runs only while the same views are behind, so it needs no such check of its own.
        var isReusable = stored is not null && snapshot.ViewBehindOthers(plan.Inputs) is null
            && plan.Meaning.Secrets.Count == 0;
        if (isReusable && PlanCache.Accepts(statement) && !plan.Root.Nodes.Any(node => node is ModelNode))
        {
            var shape = StatementShape.Of(statement, context.Parameters);
            var slot = SlotOf(shape, catalog);
            if (slot is null)
            {
                _plans.Add(shape.Text);
            }
            else if (!slot.IsRefused)
            {
                slot.Plan = await PlanShapeAsync(shape, plan, catalog, snapshot, cancellation);
                slot.IsRefused = slot.Plan is null;
            }
        }
        return await selects.SelectAsync(plan, stored, cancellation);
    }

    private Task<QueryPlan> PlanAsync(
        Query query, Catalog catalog, BindContext context, Snapshot snapshot, CancellationToken cancellation) =>
        _session.Moments.BindAsync(snapshot, catalog, context, it => Binder.Plan(query, new Emit(), it), cancellation);

    /// <summary>Returns null if the statement needs its values, or anything of the connection, to be planned.</summary>
    /// <param name="literal">The plan with the values.</param>
    private async Task<CachedPlan?> PlanShapeAsync(
        StatementShape shape, QueryPlan literal, Catalog catalog, Snapshot snapshot, CancellationToken cancellation)
    {
        var variables = new Variables([.. shape.Parameters.Select(it => it.Value.GetValueOrDefault()), Now]);
        var parameters = shape.Parameters
            .Select((it, i) => it with { Variable = variables.Read(i, it.Type, $"${i + 1}") }).ToList();
        var now = variables.Read(parameters.Count, SqlType.TimestampTz, "now()");
        var plain = ContextOf(catalog, parameters, null);
        var context = plain with
        {
            Function = (name, args) => (name, args) is ("now", []) ? now
                : SystemCatalog?.Bind(name, args) is null ? plain.Function?.Invoke(name, args)
                : throw SqlException.Unsupported($"{name} in a cached plan"),
        };
        try
        {
            var statement = SearchPaths.Resolve(Parser.Parse(shape.Text)[0], PathIn(catalog), catalog, SystemCatalog);
            var plan = await PlanAsync(((SelectStatement)statement).Query, catalog, context, snapshot, cancellation);
            return plan.Columns.SequenceEqual(literal.Columns)
                && new SelectStatements(_session, catalog, snapshot).AsStored(plan) is { } query
                ? new CachedPlan(query, variables, parameters, snapshot) : null;
        }
        catch (SqlException)
        {
            return null;
        }
    }

    /// <summary>A query over sources is explained as a SELECT, and any other as a continuous query.</summary>
    private async Task<SqlResult> ExplainAsync(ExplainStatement statement, Catalog catalog, BindContext context,
        Snapshot snapshot, CancellationToken cancellation)
    {
        var selects = new SelectStatements(_session, catalog, snapshot);
        if (statement is { Analyzes: true, Emit: { OnClose: null, Grace: null } }
            && await PlanAsync(statement.Query, catalog, context, snapshot, cancellation) is var plan
            && selects.AsStored(plan) is { } query)
        {
            var lines = await selects.AnalyzeAsync(query, cancellation);
            return ShowStatements.TextRows("EXPLAIN", statement, lines.Select(line => new[] { line }));
        }
        return statement.Analyzes
            ? throw SqlException.Unsupported("EXPLAIN ANALYZE of anything but a SELECT over sources", statement.At)
            : await new ShowStatements(_session).ExplainAsync(statement, catalog, Continuous(context), cancellation);
    }
}
