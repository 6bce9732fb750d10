using Millrace.Base;
using Millrace.Base.Config;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>CREATE, of any kind of object.</summary>
internal sealed class CreateStatements(SessionContext session)
{
    /// <summary>Whether the statement stands for dbt's renaming; see <see cref="ModelSwaps"/>.</summary>
    public bool ReplacesModel { get; init; }

    /// <inheritdoc cref="CatalogEntry.ImportedFrom"/>
    public string? ImportedFrom { get; init; }

    /// <summary>
    /// For a statement that no user has given, the catalog from which it was derived. Such a statement undoes no
    /// user's change since then, and pauses no sink.
    /// </summary>
    public Catalog? DerivedFrom { get; init; }

    /// <summary>The defaults of the new views whose statements name none; null for the server's.</summary>
    public Compatibility? Defaults { get; init; }

    /// <summary>The imported views that follow their definitions if they are new and their defaults say so.</summary>
    public IReadOnlyCollection<string> FollowsByDefault { get; init; } = [];

    public async Task<SqlResult> CreateAsync(CreateStatement statement, CancellationToken cancellation)
    {
        var name = statement.Name;
        var result = new SqlResult($"CREATE {statement.Kind.Keywords()}");
        var draft = DraftOf(statement);
        if (statement.IfNotExists && (await session.Engine.CatalogAsync(cancellation)).Entries.ContainsKey($"{name}"))
        {
            session.Notice($"relation \"{name}\" already exists, skipping");
            return result;
        }
        if (statement is CreateSource source)
        {
            await new SourceStatements(session).CreateAsync(source, draft, cancellation);
            return result;
        }
        if (statement is CreateView { Kind: ObjectKind.MaterializedView } view && ImportedFrom is null)
            await session.Sources.AwaitInputsAsync(DefaultsOption.RemovedFrom(view), cancellation);
        var entry = await session.Changes.StoreAsync(
            (catalog, id, undo) => DefineAsync(
                statement, draft with { Id = id, Generation = catalog.Generation }, catalog, undo, cancellation),
            cancellation);
        if (entry.Awaited is not null)
            await session.Lifecycle.AwaitReplacedAsync(entry, cancellation);
        if (entry.IsContinuous)
            await session.Lifecycle.AwaitCreatedAsync(entry, cancellation);
        return result;
    }

    /// <summary>Returns the catalog that the statement would leave.</summary>
    public async Task<Catalog> RehearseAsync(CreateStatement statement, Catalog catalog, CancellationToken cancellation)
    {
        Invariant.That(session.IsRehearsal);
        var draft = DraftOf(statement);
        if (statement is CreateSource source)
            return await new SourceStatements(session).RehearseAsync(source, draft, catalog, cancellation);
        draft = draft with { Id = CatalogEntry.NewId(), Generation = catalog.Generation };
        return catalog.With(draft.Name, await DefineAsync(statement, draft, catalog, undo: [], cancellation));
    }

    private CatalogEntry DraftOf(CreateStatement statement)
    {
        var name = statement.Name;
        if (name.Schema is not null && statement is CreateSource or CreateType or CreateModel)
            throw SqlException.Unsupported($"CREATE {statement.Kind.Keywords()} outside the schema public", name.At,
                $"Call it public.{name.Text}.");
        if (statement is { OrReplace: true } and not (CreateView or CreateFunction or CreateModel))
            throw SqlException.Unsupported($"CREATE OR REPLACE {statement.Kind.Keywords()}", statement.At);
        return new CatalogEntry($"{name}", statement.Kind, statement.Text, "")
        {
            Schema = name.Schema,
            Bindings = statement.Bindings,
            Owner = session.Caller.User,
            Rules = CatalogEntry.SourceRules,
            ImportedFrom = ImportedFrom,
        };
    }

    /// <summary>Checks a definition, and creates what it needs unless an earlier call has.</summary>
    private async Task<CatalogEntry> DefineAsync(CreateStatement statement, CatalogEntry entry, Catalog catalog,
        List<Func<Task>> undo, CancellationToken cancellation)
    {
        var old = await ReplacedAsync(entry, catalog, cancellation);
        if (old is not null && !(statement.OrReplace && old.Kind == entry.Kind))
            throw statement is CreateFunction
                ? new SqlException(SqlState.DuplicateFunction, $"function {entry.Name} already exists", statement.At)
                : new SqlException(
                    SqlState.DuplicateTable, $"relation \"{entry.Name}\" already exists", statement.Name.At);
        if (old is null)
            CatalogChanges.RequireFreePlace(catalog, statement.At);
        SchemaStatements.RequireSchema(catalog, entry.Schema, statement.Name.At);
        var namesake = catalog.Entries.GetValueOrDefault(entry.Name);
        if (DerivedFrom is { } derived && derived.Entries.GetValueOrDefault(entry.Name)?.Id != namesake?.Id)
            throw new SqlException(SqlState.NotInPrerequisiteState, $"another statement has changed \"{entry.Name}\"");
        if (statement is CreateView view)
        {
            statement = DefaultsOption.RemovedFrom(view);
            entry = WithDefaults(entry with { Sql = statement.Text }, view, namesake);
        }
        var startsFollowing =
            old is null && FollowsByDefault.Contains(entry.Name) && entry.OwnDefaults().FollowsImportedDefinitions;
        var keepsFollowing = ImportedFrom is not null && namesake is { FollowsDefinition: true };
        entry = entry with { FollowsDefinition = startsFollowing || keepsFollowing };
        entry = entry with { FirstName = namesake is null ? catalog.FreeFirstName(entry.Name) : namesake.FirstName };
        statement = entry.Named(statement);
        if (statement is CreateModel model)
            return await new ModelDefinitions(session).DefineAsync(model, entry, old, catalog, cancellation);

        // The topic stays, so its records keep the form and the meaning that its consumers know.
        entry = entry with { Rules = (old ?? entry).Rules };
        entry = entry with { Source = catalog.SourceFor(statement, entry) };
        if (statement is CreateView && session.Caller.User is not null)
            await session.Hidden.BindAsync(
                catalog, catalog.Context, it => Definitions.Of(statement, entry, it), cancellation);
        var hasDefaultTopic = entry.Kind is ObjectKind.Stream or ObjectKind.Table or ObjectKind.MaterializedView
            && statement.Options.All(option => option.Name.Text is not ("topic" or "kafka_topic"));
        if (old is null && hasDefaultTopic && entry.FirstName is { } topic)
            session.Notice($"\"{entry.Name}\" gets topic {topic}, because a renamed object had its name before");
        var replacement = old is null ? null : new Replacement(catalog, old, statement.Name.At, ReplacesModel);
        entry = statement switch
        {
            CreateType => entry,
            CreateFunction it =>
                await new FunctionDefinitions(session).DefineAsync(it, entry, replacement, catalog, cancellation),
            CreateConnector it =>
                await new ConnectorDefinitions(session).DefineConnectorAsync(it, entry, catalog, undo, cancellation),
            CreateRelation it => await new RelationDefinitions(session).DeclareAsync(it, entry, catalog, cancellation),
            _ => await new ViewDefinitions(session)
                .DefineViewAsync(statement, entry, replacement, catalog, undo, cancellation),
        };
        if (replacement is null)
            return entry;
        entry = WithAwaitedViews(entry, replacement, catalog);
        foreach (var sink in ReplacesModel ? replacement.UnfitSinks(catalog.Define(statement, entry)) : [])
        {
            if (DerivedFrom is not null)
                throw replacement.InUse($"sink {sink.Name} would lose its key or a column", sink.Name);
            await session.Permissions.Connectors(statement).PauseAsync(sink.Name);
            session.Notice($"sink {sink.Name} is paused, because \"{entry.Name}\" loses its key or a column; adapt "
                + "the target, and create the sink again. If this statement fails, resume its connector instead");
        }
        return entry;
    }

    /// <summary>A replaced view keeps its defaults, unless the statement names others.</summary>
    private CatalogEntry WithDefaults(CatalogEntry entry, CreateView statement, CatalogEntry? replaced)
    {
        var server = session.Engine.Host.Compatibility;
        var named = DefaultsOption.In(statement.Options);
        return named is null && replaced is not null ? entry with { Compatibility = replaced.Compatibility }
            : entry.WithDefaults(named ?? Defaults ?? session.FileDefaults ?? server, server);
    }

    /// <summary>An import can materialize a view that it has created before, which then counts as a new one.</summary>
    private async Task<CatalogEntry?> ReplacedAsync(CatalogEntry entry, Catalog catalog, CancellationToken cancellation)
    {
        var old = catalog.Entries.GetValueOrDefault(entry.Name);
        if (old?.Kind != ObjectKind.View || entry is not { Kind: ObjectKind.MaterializedView, ImportedFrom: not null })
            return old;
        await session.Permissions.RequireOwnerAsync(old, catalog, TopicOperation.Write, cancellation);
        new Replacement(catalog, old, default, ReplacesModel)
            .Affected(catalog.With(entry.Name, entry with { Source = ImportedFrom }));
        return null;
    }

    /// <summary>A view that has failed before cannot make a replacement fail.</summary>
    private CatalogEntry WithAwaitedViews(CatalogEntry entry, Replacement replacement, Catalog catalog)
    {
        var awaited = replacement.Affected(catalog.With(entry.Name, entry))
            .Where(view => session.Engine.Supervisor.StatusOf(view).State != QueryState.Failed)
            .Concat(entry.Source is null ? [] : [entry]).Select(view => view.StoreId).ToList();
        if (replacement.Broken.Count > 0)
            session.Notice($"{replacement.Broken.Count} view(s) no longer fit \"{entry.Name}\", and fail until they "
                + "are replaced too");
        return awaited.Count == 0 ? entry : entry with { Previous = replacement.Old, Awaited = awaited };
    }
}
