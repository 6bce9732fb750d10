using System.Runtime.CompilerServices;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Operators;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Serving;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>Runs a planned SELECT. It reads what the snapshot has from there, and the rest from topics.</summary>
internal sealed class SelectStatements(SessionContext session, Catalog catalog, Snapshot snapshot)
{
    /// <summary>Up to this size of inputs and result, computing views is preferred to a longer wait.</summary>
    private const int SmallOffsets = 10_000, SmallBatches = 10;

    /// <summary>How long a statement waits for views that are behind, before it tries to compute them.</summary>
    private static readonly TimeSpan CatchUpWait = TimeSpan.FromMilliseconds(100), LongWait = TimeSpan.FromSeconds(1);

    /// <summary>Follows from the views that the statement names, even if it then computes them.</summary>
    private bool _requiresOneMoment;

    /// <summary>Limits each attempt at one moment, with all its requests.</summary>
    private TimeSpan AttemptTimeout => TimeSpan.FromSeconds(_requiresOneMoment ? 10 : 2);

    /// <summary>Null if the statement cannot compute views that are behind.</summary>
    public InlineViews? Inline { get; init; }

    private ComputedViews? Computed => Inline is null ? null
        : new ComputedViews(session, catalog, snapshot, Inline) { ComputesStopped = _requiresOneMoment };

    /// <summary>Returns null if the plan reads a topic, or no relation.</summary>
    public StoredQuery? AsStored(QueryPlan plan) =>
        plan.Inputs.All(snapshot.Has) && PlannerOf(plan) is { } planner ? new StoredQuery(plan, planner) : null;

    /// <param name="stored">The result of <see cref="AsStored"/>.</param>
    public async Task<SqlResult> SelectAsync(QueryPlan plan, StoredQuery? stored, CancellationToken cancellation)
    {
        _requiresOneMoment = session.RequiresOneMoment ?? plan.Inputs.Any(
            input => input.Plan is not null && catalog.Entries[input.Name].OwnDefaults().RequiresOneMoment);
        if (snapshot.ViewBehindOthers(plan.Inputs) is not { } behind)
            return await ReadAsync(plan, stored, cancellation);
        await session.Permissions.RequireReadAsync(plan.Inputs, cancellation);
        if (Computed is { } views
            && await AttemptAsync(token => views.TryPlanOfSourcesAsync(plan, token), cancellation) is { } computed)
        {
            session.Notice($"view \"{behind.Name}\" is not running with its source, so the statement computes the "
                + "views that are behind from their inputs; see SHOW QUERIES");
            return await ReadAsync(computed, AsStored(computed), cancellation);
        }
        if (!_requiresOneMoment)
            return await ReadAsync(plan, stored, cancellation);
        await WarnAsync(plan, snapshot.Has, cancellation);
        throw new SqlException(SqlState.SerializationFailure,
            $"cannot read \"{behind.Name}\" and the rest of source \"{behind.Source}\" at one moment")
        {
            Hint = "SHOW QUERIES says why the view does not run with its source. RESUME it if it is paused, and "
                + $"repeat the statement or its transaction after FLUSH. {ViewPositions.OptOut}",
        };
    }

    public async Task<SqlResult> RepeatAsync(CachedPlan cached, CancellationToken cancellation)
    {
        await session.Permissions.RequireReadAsync(cached.Inputs, cancellation);
        if (!cached.IsQuiet(session, catalog))
            await WarnAsync(cached.Query.Plan, snapshot.Has, cancellation);
        cached.LastRun = snapshot;
        return Result(cached.Query.Plan, token => cached.Query.RunAsync(snapshot, token), cancellation);
    }

    /// <summary>Runs a query, and returns its steps and how many rows it has read.</summary>
    public async Task<List<string>> AnalyzeAsync(StoredQuery query, CancellationToken cancellation)
    {
        var returned = 0L;
        await foreach (var batch in (await ReadAsync(query.Plan, query, cancellation)).Batches)
            returned += batch.Rows.Count;
        return [.. query.Explain(), $"Rows read: {query.RowsRead}", $"Rows returned: {returned}"];
    }

    private async Task<SqlResult> ReadAsync(QueryPlan plan, StoredQuery? stored, CancellationToken cancellation)
    {
        session.Permissions.RequireModels(plan);
        await session.Permissions.RequireReadAsync(plan.Inputs, cancellation);
        var checkInputs = stored is null ? session.Health.WatchInputs(plan, catalog, TimeSpan.Zero) : null;
        var planner = stored is null ? PlannerOf(plan) : null;
        Func<Relation, bool> isStored = stored is null && planner is null ? _ => false : snapshot.Has;
        foreach (var input in plan.Inputs.Where(it => !isStored(it)))
            RequireTopic(input);
        await WarnAsync(plan, isStored, cancellation);
        if (stored is not null)
            return Result(plan, token => stored.RunAsync(snapshot, token), cancellation);

        // A topic can be behind the stored table that the session has already read.
        var ofTopics = plan.Inputs.Where(
            it => it.Plan is null && snapshot.Has(it) && !isStored(it) && !session.Health.IsInDoubt(it, catalog));
        await session.Sources.AwaitTopicsAsync(ofTopics, cancellation);
        var log = new StatementLog(session.Notice);
        var isRepeatable = session.Reads is not null;
        var reads = session.Reads ?? new RepeatableReads();
        reads.RequireRepeatable(plan.Inputs.Where(it => !isStored(it)).Select(it => it.Topic!));
        var positions = new ViewPositions(session, catalog, snapshot, plan.Inputs) { IsStored = isStored };
        if (positions.IsNeeded && !await TryFixAsync(CatchUpWait))
        {
            // A later read of a view's topic would not repeat the computed rows.
            var computed = !isRepeatable && Computed is { } views
                ? await AttemptAsync(token => views.TryPlanAsync(plan, token), cancellation) : null;
            if (computed is not null && await TryComputeSmallAsync(computed, positions, cancellation) is { } batches)
                return Result(plan, _ => batches.ToAsyncEnumerable().Select(Checked), cancellation);
            if (!_requiresOneMoment)
            {
                session.Notice("the result can mix different moments, because a view that it reads was behind its "
                    + "inputs. A materialized view of this query has one moment");
            }
            else if (!await TryFixAsync(computed is { Offsets: > SmallOffsets } ? LongWait : AttemptTimeout))
            {
                var large = computed ?? throw positions.Refusal();
                return Result(plan, token => ComputeAsync(large, positions, token).Select(Checked), cancellation);
            }
        }
        var open = reads.Around(TopicReader.On(session.Router));
        return Result(plan, Rows, cancellation);

        Task<bool> TryFixAsync(TimeSpan wait) =>
            AttemptAsync(token => positions.TryFixAsync(reads, wait, token), cancellation);

        IAsyncEnumerable<SqlBatch> Rows(CancellationToken token) =>
            new BatchQuery(plan, session.Engine.Host, open, Copy(token), log) { Stored = planner }
                .RunAsync(token).Select(Checked);

        // The rows can be of a later epoch than the status that was checked before them.
        SqlBatch Checked(SqlBatch batch)
        {
            checkInputs?.Invoke();
            return batch;
        }

        // A node's copy of a view has only the latest rows, so it cannot repeat a read.
        CopyView? Copy(CancellationToken token) => isRepeatable ? null : (view, conditions, into) =>
            session.Engine.Replicas.CopyAsync(catalog, view, reads.EndsOf(view.Topic!), conditions, into, log, token);
    }

    /// <summary>A source's table is read from its topic until its first copy is stored.</summary>
    private void RequireTopic(Relation input)
    {
        if (input.Source is { } source && !snapshot.Has(input)
            && input.Connector() is { OmitsTopics: true } or { HasOnlyRowEvents: true })
            throw new SqlException(
                SqlState.NotInPrerequisiteState, $"source \"{source}\" has not copied \"{input.Name}\" yet")
            {
                Hint = "Run FLUSH, which waits for the copy.",
            };
        input.RequireWrittenTopic();
    }

    /// <summary>Keeps the whole result, so that the statement can still read the views if this returns null.</summary>
    private async Task<List<SqlBatch>?> TryComputeSmallAsync(
        ComputedPlan computed, ViewPositions positions, CancellationToken cancellation)
    {
        var batches = computed.Offsets > SmallOffsets ? null : await AttemptAsync(CollectAsync, cancellation);
        return batches is { Count: <= SmallBatches } ? batches : null;

        async Task<List<SqlBatch>> CollectAsync(CancellationToken token) => await session
            .Run(it => ComputeAsync(computed, positions, it), token).Take(SmallBatches + 1).ToListAsync(token);
    }

    /// <summary>Fails at a warning, since a view can hold values that compaction has removed from its inputs.</summary>
    private async IAsyncEnumerable<SqlBatch> ComputeAsync(
        ComputedPlan computed, ViewPositions positions, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var doubts = new List<string>();
        var log = new StatementLog(doubts.Add);
        var query = new BatchQuery(computed.Plan, session.Engine.Host, computed.Open, copy: null, log)
        {
            Stored = PlannerOf(computed.Plan),
        };
        await foreach (var batch in query.RunAsync(cancellation))
        {
            if (doubts.Count > 0)
                break;
            yield return batch;
        }
        if (doubts.Count > 0)
            throw positions.Refusal();
    }

    /// <summary>Returns the default after a timeout or an error, since another way may still succeed.</summary>
    private async Task<T?> AttemptAsync<T>(Func<CancellationToken, Task<T>> attempt, CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(AttemptTimeout);
        var token = timeout.Token;
        try
        {
            return await session.Guard(() => attempt(token), token);
        }
        catch (SqlException) when (!cancellation.IsCancellationRequested)
        {
            return default;
        }
    }

    private StepPlanner? PlannerOf(QueryPlan plan)
    {
        var host = session.Engine.Host;
        if (!plan.Inputs.Any(snapshot.Has) || StoredQuery.NeedsRecords(plan, host))
            return null;
        session.Engine.Indexes.Follow(session.Engine.Catalog.Current);
        var run = new StatementRun(snapshot, session.Engine.Indexes, host.TemporaryStore)
        {
            NewContext = (store, token) => new OperatorContext(store, new StatementLog(session.Notice).Drop, token)
            {
                BatchTime = Times.Of(host.Time.GetUtcNow().UtcDateTime),
                Model = host.Model,
            },
        };
        return new StepPlanner(run, catalog);
    }

    /// <summary>A view's status is that of now, and the snapshot may be older.</summary>
    private async Task WarnAsync(QueryPlan plan, Func<Relation, bool> isStored, CancellationToken cancellation)
    {
        await session.Health.WarnOfInputsAsync(plan, catalog, cancellation, isStored: isStored);
        if (ViewPositions.MixesSources(plan.Inputs))
            session.Notice("the result can mix different moments, because it reads several sources. The tables of one "
                + "source have one moment");
        foreach (var input in plan.Inputs.Where(it => snapshot.IsInDoubt(it) && !session.Health.IsInDoubt(it, catalog)))
            session.Notice($"the rows of \"{input.Name}\" were out of date or wrong at the moment that is read");
    }

    private SqlResult Result(
        QueryPlan plan, Func<CancellationToken, IAsyncEnumerable<SqlBatch>> run, CancellationToken cancellation)
    {
        var release = () => session.Moments.Release(snapshot);
        return new SqlResult("SELECT", plan.Columns)
        {
            Batches = session.Run(run, cancellation, release),
            Release = release,
        };
    }
}
