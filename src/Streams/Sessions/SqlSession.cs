using Millrace.Base.Config;
using Millrace.Streams.Binding;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Expressions;
using Millrace.Streams.Inputs;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Serving;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>
/// Runs one user's statements. Each statement takes effect by itself; there are no transactions. Its calls throw only
/// <see cref="SqlException"/>, with SQLSTATE 57014 when they are cancelled. Results may be open at the same time.
/// </summary>
public sealed partial class SqlSession(SqlEngine engine, SqlCaller caller) : IDisposable
{
    private readonly SessionContext _session = new(engine, caller);

    /// <summary>Receives warnings, such as for a record that a query skips, during the call that causes them.</summary>
    public Action<string> Notice
    {
        get => _session.Notice;
        set => _session.Notice = value;
    }

    /// <summary>Receives the messages that need no action. By default they go to <see cref="Notice"/>.</summary>
    internal Action<string> Inform
    {
        get => _session.Inform;
        set => _session.Inform = value;
    }

    /// <summary>Null in a session without pg_catalog.</summary>
    internal ISystemCatalog? SystemCatalog { get; set; }

    /// <summary>The schemas in which names without one are looked up. New objects go to the first that exists.
    /// </summary>
    internal IReadOnlyList<string> SearchPath { get; set; } = [SchemaNames.Public];

    internal SqlTimeZone? TimeZone { get => _session.TimeZone; set => _session.TimeZone = value; }

    internal bool? RequiresOneMoment { get => _session.RequiresOneMoment; set => _session.RequiresOneMoment = value; }

    /// <inheritdoc cref="SessionContext.FileDefaults"/>
    internal Compatibility? FileDefaults { get => _session.FileDefaults; set => _session.FileDefaults = value; }

    internal Compatibility ServerDefaults => _session.Engine.Host.Compatibility;

    /// <summary>The catalog as this node last read it.</summary>
    internal Catalog Catalog => _session.Engine.Catalog.Current;

    /// <summary>Set while a transaction's queries must repeat their results.</summary>
    internal RepeatableReads? Reads
    {
        get => _session.Reads;
        set
        {
            if (value != _session.Reads)
                _session.Moments.EndTransaction();
            _session.Reads = value;
        }
    }

    /// <summary>Whether a statement changes the catalog or writes to a topic.</summary>
    public static bool IsChange(Statement statement) =>
        statement is InsertStatement || AuditedStatement.Of(statement).ChangesCatalog;

    /// <inheritdoc cref="ShowStatements.IsListing"/>
    public static bool IsListing(string words) => ShowStatements.IsListing(words);

    /// <summary>Checks a statement without running it.</summary>
    /// <param name="given">The types of the first parameters. Missing and unknown ones are inferred, or are text.
    /// </param>
    public Task<SqlDescription> DescribeAsync(
        Statement statement, IReadOnlyList<SqlType> given, CancellationToken cancellation) =>
        Guarded(statement, async () =>
        {
            using var snapshot = new Snapshot();
            var cached = CachedPlanOf(statement, [], _session.Engine.Catalog.Current, out _);
            if (cached?.Described is var (known, description) && known.SequenceEqual(given, SqlType.WithDeclared)
                && cached.TryTake(snapshot, _session.Moments))
                return description;
            var types = Enumerable.Range(0, Math.Max(given.Count, statement.ParameterCount))
                .Select(i => given.ElementAtOrDefault(i) ?? SqlType.Unknown).ToArray();
            var catalog = await _session.Engine.CatalogAsync(cancellation);
            statement = SearchPaths.Resolve(statement, PathIn(catalog), catalog, SystemCatalog);
            if (await new KsqlStatements(_session).CheckAsync(statement, catalog, cancellation) is not null)
                statement = KsqlStatements.Translate(statement, catalog);
            var context = ContextOf(catalog, [.. types.Select(it => new SqlParameter(it, null))], SystemCatalog) with
            {
                Inferred = (index, type) => types[index] = types[index].Kind == TypeKind.Unknown ? type : types[index],
            };
            var described = await _session.Moments.BindAsync(snapshot, catalog, context, it =>
            {
                var columns = ColumnsOf(statement, it);
                return new SqlDescription(
                    [.. types.Select(type => type.Kind == TypeKind.Unknown ? SqlType.Text : type)], columns);
            }, cancellation);
            cached?.Described = cached.TryTake(snapshot, _session.Moments) ? (given, described) : null;
            return described;
        }, cancellation);

    /// <param name="cancellation">Also cancels the enumeration of the result.</param>
    public Task<SqlResult> ExecuteAsync(
        Statement statement, IReadOnlyList<SqlParameter> parameters, CancellationToken cancellation) =>
        Audited(() => statement, async snapshot =>
        {
            if (TryRepeat(statement, parameters, snapshot, cancellation) is { } repeated)
                return await repeated;
            var catalog = await _session.Engine.CatalogAsync(cancellation);
            statement = SearchPaths.Resolve(statement, PathIn(catalog), catalog, SystemCatalog);
            statement = await new KsqlStatements(_session).PrepareAsync(statement, catalog, cancellation);
            await _session.Hidden.RequireSubjectAsync(statement, catalog, cancellation);
            var context = ContextOf(catalog, parameters, SystemCatalog);
            var continuous = Continuous(context);
            return statement switch
            {
                SelectStatement it => await SelectAsync(it, catalog, context, snapshot, cancellation),
                SubscribeStatement it =>
                    await new QueryStatements(_session).SubscribeAsync(it, catalog, continuous, cancellation),
                InsertStatement { IsContinuous: true } it =>
                    await new InsertStatements(_session).StartInsertAsync(it, cancellation),
                InsertStatement it =>
                    await new InsertStatements(_session).InsertAsync(it, catalog, context, cancellation),
                TestStatement it => await new TestStatements(_session).TestAsync(it, catalog, context, cancellation),
                ImportViews it => await new ImportStatements(_session, it).ImportAsync(cancellation),
                VerifyView it => await new VerifyStatements(_session, it).VerifyAsync(catalog, cancellation),
                VerifySource it => await new VerifySourceStatements(_session, it).VerifyAsync(catalog, cancellation),
                CreateStatement it => await new CreateStatements(_session).CreateAsync(it, cancellation),
                DropStatement it => await new DropStatements(_session).DropAsync(it, cancellation),
                CreateSchema it => await new SchemaStatements(_session).CreateAsync(it, cancellation),
                DropSchema it => await new SchemaStatements(_session).DropAsync(it, catalog, cancellation),
                RenameStatement it => await new RenameStatements(_session).RenameAsync(it, catalog, cancellation),
                RefreshStatement it => await new ControlStatements(_session).RefreshAsync(it, catalog, cancellation),
                PauseStatement it => await new ControlStatements(_session).PauseAsync(it, cancellation),
                FlushStatement => await new ControlStatements(_session).FlushAsync(catalog, cancellation),
                ExportView { IsCSharp: true } it =>
                    await new ClassExports(_session).ExportAsync(it, catalog, cancellation),
                ExportView it => await new FlinkStatements(_session).ExportAsync(it, catalog, cancellation),
                AlterView it when AcceptStatements.IsOne(it) =>
                    await new AcceptStatements(_session).AlterAsync(it, cancellation),
                AlterView it => await new FlinkStatements(_session).AlterAsync(it, catalog, cancellation),
                AlterTable it => await new AlterStatements(_session).AlterAsync(it, cancellation),
                AlterSource it => await new SourceAlterations(_session).AlterAsync(it, catalog, cancellation),
                CreateIndex it => await new IndexStatements(_session).CreateAsync(it, cancellation),
                DropIndex it => await new IndexStatements(_session).DropAsync(it, cancellation),
                ExplainStatement it => await ExplainAsync(it, catalog, context, snapshot, cancellation),
                ShowStatement it => await new ShowStatements(_session).ShowAsync(it, cancellation),
                DescribeStatement it => await new ShowStatements(_session).DescribeAsync(it, catalog, cancellation),
                _ => throw SqlException.Unsupported(
                    statement.Text.Split(' ', '\n')[0].ToUpperInvariant(), statement.At),
            };
        }, cancellation);

    /// <inheritdoc cref="Permissions.ObjectsAsync"/>
    public Task<IReadOnlyList<(CatalogEntry Entry, Relation Relation)>> ObjectsAsync(CancellationToken cancellation) =>
        _session.Permissions.ObjectsAsync(cancellation);

    /// <inheritdoc cref="QueryHealth.QueriesAsync"/>
    public Task<IReadOnlyList<QueryStatus>> QueriesAsync(CancellationToken cancellation) =>
        _session.Health.QueriesAsync(cancellation);

    public void Dispose() => _session.Dispose();

    /// <inheritdoc cref="SqlEngine.CatalogAsync"/>
    internal Task<Catalog> CatalogAsync(CancellationToken cancellation) =>
        _session.Guard(() => _session.Engine.CatalogAsync(cancellation), cancellation);

    /// <inheritdoc cref="Permissions.VisibleAsync"/>
    internal Task<VisibleObjects> VisibleAsync(bool hasPrivileges, CancellationToken cancellation) =>
        _session.Guard(() => _session.Permissions.VisibleAsync(SearchPath, hasPrivileges, cancellation), cancellation);

    internal async Task<Rehearsal> RehearseAsync(CancellationToken cancellation)
    {
        var catalog = await _session.Engine.CatalogAsync(cancellation);
        var context = new SessionContext(_session.Engine, _session.Caller)
        {
            IsRehearsal = true,
            Notice = text => Notice(text),
        };
        return new Rehearsal(context, catalog, cancellation);
    }

    /// <summary>Waits until a source has declared its database's tables and columns.</summary>
    internal Task AwaitDefinitionsAsync(CatalogEntry source, CancellationToken cancellation) =>
        _session.Sources.AwaitTablesAsync(source, SourceGoal.Definitions, cancellation);

    private static BindContext Continuous(BindContext context) =>
        context with { IsBatch = false, Function = null };

    private static IReadOnlyList<Column>? ColumnsOf(Statement statement, BindContext context)
    {
        if (statement is InsertStatement insert)
            InsertBinder.Bind(insert, insert.IsContinuous ? Continuous(context) : context);
        return statement switch
        {
            SelectStatement select => Binder.Plan(select.Query, new Emit(), context).Columns,
            SubscribeStatement it => Subscription.ColumnsOf(it, Binder.Plan(it.Query, it.Emit, Continuous(context))),
            _ => ShowStatements.ColumnsOf(statement),
        };
    }

    private static Expr Names(IEnumerable<string> names) =>
        Expr.Literal(Datum.Of([.. names.Select(Datum.Of)]), SqlType.ArrayOf(SqlType.Text));

    private List<string> PathIn(Catalog catalog) => [.. SearchPath.Where(catalog.HasSchema).Distinct()];

    private Task<T> Guarded<T>(Statement statement, Func<Task<T>> run, CancellationToken cancellation) =>
        _session.Guard(() => _session.Hidden.GuardAsync(
            statement, () => _session.Sources.RetryAsync(run, cancellation), cancellation), cancellation);

    /// <param name="statement">Returns the statement, whose names the run may have resolved.</param>
    private async Task<SqlResult> Audited(
        Func<Statement> statement, Func<Snapshot, Task<SqlResult>> run, CancellationToken cancellation)
    {
        try
        {
            var result = await Guarded(statement(), () => WithSnapshotAsync(run), cancellation);
            await _session.Caller.Audit(AuditedStatement.Of(statement()));
            return result;
        }
        catch (SqlException denied) when (denied.State == SqlState.InsufficientPrivilege)
        {
            await _session.Caller.Audit(AuditedStatement.Of(statement()) with { Denial = denied.Message });
            throw;
        }
        catch (SqlException e) when (statement().Origin is { } origin)
        {
            throw KsqlStatements.Relocated(e, origin);
        }
    }

    private BindContext ContextOf(Catalog catalog, IReadOnlyList<SqlParameter> parameters, ISystemCatalog? system)
    {
        var stored = catalog.Context;
        var path = PathIn(catalog);
        var now = Now;
        return stored with
        {
            Find = name => stored.Find(name) ?? system?.Find($"{name}"),
            FindType = name => stored.FindType(name) ?? system?.FindType(name),
            Cast = (value, type) => system?.Cast(value, type),
            IsBatch = true,
            TimeZone = TimeZone,
            ShowsTypes = ServerDefaults.ShowsSourceTypes,
            Parameters = parameters,
            Function = (name, args) => system?.Bind(name, args) ?? name switch
            {
                "current_schemas" when args is [var hasImplicit] => Functions.Call(
                    "case", hasImplicit, Names(path.Prepend(SchemaNames.Catalog).Distinct()), Names(path)),
                _ when args.Length > 0 => null,
                "now" => Expr.Literal(now, SqlType.TimestampTz),
                "current_user" or "session_user" => Expr.Literal(Datum.Of(_session.UserName), SqlType.Text),
                "current_database" or "current_catalog" => Expr.Literal(Datum.Of("millrace"), SqlType.Text),
                "current_schema" => Expr.Literal(Datum.Of(path.FirstOrDefault()), SqlType.Text),
                _ => null,
            },
        };
    }
}
