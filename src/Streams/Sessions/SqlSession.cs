using System.Runtime.CompilerServices;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Protocol;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Expressions;
using Millrace.Streams.Inputs;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>
/// Runs one user's statements. Each statement takes effect by itself; there are no transactions. Its calls throw only
/// <see cref="SqlException"/>, with SQLSTATE 57014 when they are cancelled. Results may be open at the same time.
/// </summary>
public sealed partial class SqlSession(SqlEngine engine, SqlCaller caller) : IDisposable
{
    private readonly RequestRouter _router = new(caller.Client ?? engine.Host.ClientOf(caller.User));

    /// <summary>Receives warnings, such as for a record that a query skips, during the call that causes them.</summary>
    public Action<string> Notice { get; set; } = _ => { };

    /// <summary>Returns relations with constant rows, such as those of pg_catalog; null for any other name.</summary>
    public Func<Name, Catalog, Relation?>? VirtualRelations { get; set; }

    /// <summary>Binds more functions for SELECT and INSERT; null for any other name.</summary>
    public Func<string, Expr[], Expr?>? Functions { get; set; }

    /// <summary>Checks a statement without running it.</summary>
    /// <param name="given">The types of the first parameters. Missing and unknown ones are inferred, or are text.
    /// </param>
    public Task<SqlDescription> DescribeAsync(
        Statement statement, IReadOnlyList<SqlType> given, CancellationToken cancellation) =>
        Guard(async () =>
        {
            var types = Enumerable.Range(0, Math.Max(given.Count, statement.ParameterCount))
                .Select(i => given.ElementAtOrDefault(i) ?? SqlType.Unknown).ToArray();
            var catalog = await engine.CatalogAsync(cancellation);
            var context = ContextOf(catalog, [.. types.Select(type => new SqlParameter(type, null))]) with
            {
                Inferred = (index, type) => types[index] = types[index].Kind == TypeKind.Unknown ? type : types[index],
            };
            if (statement is InsertStatement insert)
                Insertion.Of(insert, insert.IsContinuous ? Continuous(context) : context);
            var columns = statement switch
            {
                SelectStatement select => Binder.Plan(select.Query, new Emit(), context).Columns,
                SubscribeStatement it =>
                    Subscription.ColumnsOf(it, Binder.Plan(it.Query, it.Emit, Continuous(context))),
                _ => ColumnsOf(statement),
            };
            return new SqlDescription([.. types.Select(type => type.Kind == TypeKind.Unknown ? SqlType.Text : type)],
                columns);
        }, cancellation);

    /// <param name="cancellation">Also cancels the enumeration of the result.</param>
    public Task<SqlResult> ExecuteAsync(
        Statement statement, IReadOnlyList<SqlParameter> parameters, CancellationToken cancellation) =>
        Audited(statement, async () =>
        {
            var catalog = await engine.CatalogAsync(cancellation);
            var context = ContextOf(catalog, parameters);
            return statement switch
            {
                SelectStatement it =>
                    await SelectAsync(Binder.Plan(it.Query, new Emit(), context), catalog, cancellation),
                SubscribeStatement it => await SubscribeAsync(it, catalog, Continuous(context), cancellation),
                InsertStatement { IsContinuous: true } it => await StartInsertAsync(it, cancellation),
                InsertStatement it => await InsertAsync(Insertion.Of(it, context), catalog, cancellation),
                TestStatement it => await TestAsync(it, catalog, context, cancellation),
                CreateStatement it => await CreateAsync(it, cancellation),
                DropStatement it => await DropAsync(it, cancellation),
                PauseStatement it => await PauseAsync(it, cancellation),
                ExportView it => await ExportAsync(it, catalog, cancellation),
                AlterView it => await AlterAsync(it, catalog, cancellation),
                FlushStatement => await FlushAsync(catalog, cancellation),
                ExplainStatement it => await ExplainAsync(it, catalog, Continuous(context), cancellation),
                ShowStatement it => await ShowAsync(it, cancellation),
                DescribeStatement it => await DescribeAsync(it, catalog, cancellation),
                _ => throw SqlException.Unsupported(
                    statement.Text.Split(' ', '\n')[0].ToUpperInvariant(), statement.At),
            };
        }, cancellation);

    /// <summary>
    /// The objects whose topics the user may describe. A view without a topic needs that for its inputs.
    /// </summary>
    public Task<IReadOnlyList<(CatalogEntry Entry, Relation Relation)>> ObjectsAsync(CancellationToken cancellation) =>
        Guard<IReadOnlyList<(CatalogEntry, Relation)>>(async () =>
        {
            var (catalog, visible) = (await engine.CatalogAsync(cancellation), new List<(CatalogEntry, Relation)>());
            foreach (var entry in catalog.Entries.Values)
            {
                if (await MayAsync(TopicOperation.Describe, entry, catalog, cancellation))
                    visible.Add((entry, catalog.RelationOf(entry)));
            }
            return visible;
        }, cancellation);

    public void Dispose() => _router.Dispose();

    private static BindContext Continuous(BindContext context) => context with { IsBatch = false, Function = null };

    private async Task<T> Guard<T>(Func<Task<T>> run, CancellationToken cancellation)
    {
        try
        {
            return await run();
        }
        catch (Exception e) when (e is not SqlException)
        {
            throw Translate(e, cancellation);
        }
    }

    private SqlException Translate(Exception error, CancellationToken cancellation)
    {
        var state = error switch
        {
            OperationCanceledException when cancellation.IsCancellationRequested => SqlState.QueryCanceled,
            ClusterException { Code: ErrorCode.TopicAuthorizationFailed or ErrorCode.ClusterAuthorizationFailed } =>
                SqlState.InsufficientPrivilege,
            ClusterException or IOException or InvalidDataException or ObjectDisposedException => SqlState.IoError,
            OverflowException => SqlState.OutOfRange,
            _ => SqlState.InternalError,
        };
        if (state == SqlState.InternalError)
            engine.Host.Log.Error($"A SQL statement failed unexpectedly: {error.As("reason")}");
        var message = state == SqlState.QueryCanceled ? "canceling statement due to user request" : error.Message;
        return new SqlException(state, message, cause: error);
    }

    /// <summary>
    /// Counts a query among the running statements while it is enumerated, and translates its errors.
    /// </summary>
    private async IAsyncEnumerable<SqlBatch> Run(Func<CancellationToken, IAsyncEnumerable<SqlBatch>> query,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        engine.Statements.Acquire(caller.User);
        try
        {
            await using var batches = query(cancellation).GetAsyncEnumerator(cancellation);
            while (await Guard(() =>
            {
                cancellation.ThrowIfCancellationRequested();
                return batches.MoveNextAsync().AsTask();
            }, cancellation))
                yield return batches.Current;
        }
        finally
        {
            engine.Statements.Release(caller.User);
        }
    }

    private BindContext ContextOf(Catalog catalog, IReadOnlyList<SqlParameter> parameters)
    {
        var (stored, now) = (catalog.Context, Datum.Of(Times.Of(engine.Host.Time.GetUtcNow().UtcDateTime)));
        return stored with
        {
            Find = name => stored.Find(name) ?? VirtualRelations?.Invoke(name, catalog),
            IsBatch = true,
            Parameters = parameters,
            Function = (name, args) => Functions?.Invoke(name, args) ?? (args.Length > 0 ? null : name switch
            {
                "now" or "current_timestamp" => Expr.Literal(now, SqlType.TimestampTz),
                "localtimestamp" => Expr.Literal(now, SqlType.Timestamp),
                "current_date" => Expr.Literal(now, SqlType.Timestamp).Cast(SqlType.Date),
                "current_user" or "session_user" => Expr.Literal(Datum.Of(caller.User ?? "ANONYMOUS"), SqlType.Text),
                "current_database" or "current_catalog" => Expr.Literal(Datum.Of("millrace"), SqlType.Text),
                "current_schema" => Expr.Literal(Datum.Of("public"), SqlType.Text),
                _ => null,
            }),
        };
    }

    private async Task<bool> MayAsync(
        TopicOperation operation, CatalogEntry entry, Catalog catalog, CancellationToken cancellation)
    {
        if (caller.User is null)
            return true;
        var relation = catalog.RelationOf(entry);
        var topics = relation.Topic is { } own ? [own] : relation.Uses.Append(entry.Input).OfType<string>()
            .Select(name => catalog.RelationOf(catalog.Entries[name]).Topic).OfType<string>().ToList();
        foreach (var topic in topics)
        {
            if (!await _router.MayAsync(operation, topic, cancellation))
                return false;
        }
        return topics.Count > 0 || entry.Owner == caller.User;
    }

    private async Task RequireAsync(
        TopicOperation operation, IEnumerable<Relation> relations, CancellationToken cancellation)
    {
        foreach (var relation in relations.Where(_ => caller.User is not null))
            await _router.RequireAsync(operation, relation.Topic!, cancellation);
    }

    private void RequireModels(QueryPlan? plan)
    {
        foreach (var model in plan?.Root.Nodes.OfType<ModelNode>() ?? [])
            caller.CheckModel(model.Endpoint.Address);
    }

    private async Task<SqlResult> SelectAsync(QueryPlan plan, Catalog catalog, CancellationToken cancellation)
    {
        RequireModels(plan);
        await RequireAsync(TopicOperation.Read, plan.Inputs, cancellation);
        await WarnOfInputsAsync(plan, catalog, cancellation);
        var log = new StatementLog(Notice);
        return new SqlResult("SELECT", plan.Columns)
        {
            Batches = Run(token => new BatchQuery(plan, engine.Host, TopicReader.On(_router),
                (view, prefix, into) =>
                    engine.Replicas.CopyAsync(catalog.Entries[view.Name].Id, view, prefix, into, log, token),
                log).RunAsync(token), cancellation),
        };
    }

    private async Task<SqlResult> SubscribeAsync(
        SubscribeStatement statement, Catalog catalog, BindContext context, CancellationToken cancellation)
    {
        var plan = Binder.Plan(statement.Query, statement.Emit, context);
        RequireModels(plan);
        if (statement.Envelope == Envelope.Upsert && plan is { Key: null, Root.IsAppendOnly: false })
            throw new SqlException(SqlState.InvalidDefinition, "ENVELOPE UPSERT needs a result that has a key",
                statement.At);
        await RequireAsync(TopicOperation.Read, plan.Inputs, cancellation);
        await WarnOfInputsAsync(plan, catalog, cancellation);
        var start = new Positions();
        foreach (var input in plan.Inputs)
            start.Offsets[input.Name] = await _router.OffsetsAsync(input.Topic!, OffsetSpec.LastStable, cancellation);
        if (statement.AsOf is { } epoch)
        {
            if (start.Offsets.Values.ToList() is not [{ Count: 1 } only])
                throw SqlException.Unsupported("AS OF over anything but one view or one topic of one partition",
                    statement.At);
            only[0] = epoch <= only[0] ? epoch
                : throw new SqlException(SqlState.InvalidParameter, $"epoch {epoch} is after the latest, {only[0]}",
                    statement.At);
        }
        var subscription = new Subscription(
            statement, plan, engine.Host, TopicReader.On(_router), new StatementLog(Notice))
        {
            CheckInputs = WatchInputs(plan, catalog),
        };
        var columns = Subscription.ColumnsOf(statement, plan);
        return new SqlResult("SUBSCRIBE", columns)
        {
            Batches = Run(token => subscription.RunAsync(start, token), cancellation),
            IsEndless = true,
            Key = plan.Root.IsAppendOnly ? null : plan.Key?.Select(i => i + columns.Count - plan.Columns.Count)
                .ToList(),
        };
    }
}
