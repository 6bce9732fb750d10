using Millrace.Base.Config;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Importing;
using Millrace.Streams.Inputs;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>IMPORT VIEW. It runs ordinary statements, and takes them back if one of them fails. Single use.</summary>
internal sealed class ImportStatements(SessionContext session, ImportViews import)
{
    private const string FollowOption = "follow";

    private readonly Stack<Func<Task>> _undo = [];

    private Catalog Catalog => session.Engine.Catalog.Current;

    private Compatibility ServerDefaults => session.Engine.Host.Compatibility;

    public async Task<SqlResult> ImportAsync(CancellationToken cancellation)
    {
        var follows = new Options(import.Options, FollowOption, DefaultsOption.Name).Flag(FollowOption);
        var defaults = DefaultsOption.In(import.Options);
        var plan = await PlanAsync(cancellation);
        var creations = new CreateStatements(session)
        {
            ReplacesModel = true,
            ImportedFrom = import.Source.Text,
            Defaults = defaults,
            FollowsByDefault = follows is null ? [.. plan.Views] : [],
        };
        try
        {
            foreach (var statement in plan.Statements)
                await CreateAsync(statement, creations, cancellation);
        }
        catch (SqlException)
        {
            while (_undo.TryPop(out var step))
                await ReportingAsync("a part of the import stays", step);
            throw;
        }
        foreach (var statement in plan.Statements)
            session.Notice($"imported {statement.Kind.Keywords().ToLowerInvariant()} {statement.Name}");
        foreach (var index in plan.Indexes)
            await ReportingAsync($"{index} is left out", () => CreateIndexAsync(index, cancellation));
        if (defaults is not null)
            WarnOfOtherDefaults(plan, defaults);
        if (follows is { } isWanted)
            await session.Engine.ChangeAsync(it => WithFollowingAsync(it, plan, isWanted, cancellation), cancellation);
        return new SqlResult("IMPORT VIEW");
    }

    /// <summary>
    /// Imports again for <see cref="ImportFollower"/>. A failure takes nothing back: each replaced object equals the
    /// database's, and the others stay outdated.
    /// </summary>
    /// <param name="before">The catalog in which the views are outdated.</param>
    public async Task FollowAsync(Catalog before, ICaptures captures, CancellationToken cancellation)
    {
        var source = before.Require(import.Source);
        ImportPlan plan;
        await using (var database = await captures.OpenDatabaseAsync(source, cancellation))
        {
            var objects = new DatabaseObjects(database, source.Capture?.Facts?.SearchPath ?? [], cancellation);
            await objects.LimitLockWaitsAsync();
            plan = await PlanAsync(objects, before, source);
        }
        var creations = new CreateStatements(session)
        {
            ReplacesModel = true,
            ImportedFrom = source.Name,
            DerivedFrom = before,
            Defaults = DefaultsOf(plan, before),
        };
        foreach (var statement in plan.Statements)
        {
            await CreateAsync(statement, creations, cancellation);
            session.Notice($"imported {statement.Kind.Keywords().ToLowerInvariant()} {statement.Name}");
        }
    }

    private void WarnOfOtherDefaults(ImportPlan plan, Compatibility wanted)
    {
        var views = plan.Views.Select(Catalog.Find).OfType<CatalogEntry>();
        foreach (var view in views.Where(it => it.DefaultsOn(ServerDefaults).Column != wanted))
            session.Notice($"option {DefaultsOption.Name} has no effect on \"{view.Name}\", which keeps the defaults "
                + "of its first import; to change them, drop it first");
    }

    /// <summary>An inner view that a followed definition adds gets the defaults of the view that needs it.</summary>
    private Compatibility? DefaultsOf(ImportPlan plan, Catalog before) =>
        before.Find(plan.Views.First())?.DefaultsOn(ServerDefaults);

    private async Task<Catalog> WithFollowingAsync(
        Catalog catalog, ImportPlan plan, bool follows, CancellationToken cancellation)
    {
        var views = plan.Views.Select(catalog.Find).OfType<CatalogEntry>().ToList();
        foreach (var view in views.Where(it => it.ImportedFrom is not null && it.FollowsDefinition != follows))
        {
            await session.Permissions.RequireOwnerAsync(view, catalog, TopicOperation.Write, cancellation);
            catalog = catalog.With(view.Name, view with { FollowsDefinition = follows });
        }
        return catalog;
    }

    private async Task<ImportPlan> PlanAsync(CancellationToken cancellation)
    {
        var source = Catalog.Require(import.Source);
        await using var database = await session.Sources.OpenDatabaseAsync(source, import, cancellation);
        var objects = new DatabaseObjects(database, source.Capture?.Facts?.SearchPath ?? [], cancellation);
        return await PlanAsync(objects, Catalog, source);
    }

    private async Task<ImportPlan> PlanAsync(DatabaseObjects objects, Catalog before, CatalogEntry source)
    {
        await objects.ListAsync();
        var plan = new ImportPlan(objects, before, source, [.. import.Views.Select(objects.RequireView)])
        {
            User = session.Caller.User,
        };
        try
        {
            await plan.FindAsync(import.At);
            return plan;
        }
        finally
        {
            plan.Notices.ForEach(session.Notice);
        }
    }

    private async Task CreateAsync(
        CreateStatement statement, CreateStatements creations, CancellationToken cancellation)
    {
        if (statement.Name.Schema is { } schema && !Catalog.HasSchema(schema))
        {
            var creation = (CreateSchema)Parser.Parse($"CREATE SCHEMA {SqlType.Quote(schema)}")[0];
            await new SchemaStatements(session).CreateAsync(creation, cancellation);
            _undo.Push(() => new SchemaStatements(session).DropAsync(
                new DropSchema(creation.Name, IfExists: true, Cascades: false), Catalog, CancellationToken.None));
        }
        var old = Catalog.Entries.GetValueOrDefault($"{statement.Name}");
        _undo.Push(() => RestoreAsync(statement, old));
        try
        {
            await creations.CreateAsync(statement, cancellation);
        }
        catch (SqlException e)
        {
            throw new SqlException(e.State, $"cannot import \"{statement.Name}\": {e.Message}", cause: e)
            {
                Hint = e.Hint,
            };
        }
    }

    /// <param name="old">What had the statement's name before it ran, or failed.</param>
    private async Task RestoreAsync(CreateStatement statement, CatalogEntry? old)
    {
        var catalog = Catalog;
        var now = catalog.Entries.GetValueOrDefault($"{statement.Name}");
        if (now?.Id == old?.Id || (now is not null && now.Sql != statement.Text))
            return;
        if (old is null)
        {
            var drop = new DropStatement(statement.Kind, statement.Name, IfExists: true, Cascades: false);
            await new DropStatements(session).DropAsync(drop, CancellationToken.None);
        }
        else if (now is null || now.Kind == old.Kind)
        {
            var creations = new CreateStatements(session)
            {
                ReplacesModel = true,
                ImportedFrom = import.Source.Text,
                Defaults = old.DefaultsOn(ServerDefaults),
            };
            await creations.CreateAsync(
                (CreateStatement)old.Parse() with { Name = statement.Name }, CancellationToken.None);
        }
        else
        {
            await session.Engine.ChangeAsync(it => Task.FromResult(it.With(old.Name, old)), CancellationToken.None);
            await session.Lifecycle.DeleteTopicsAsync(now, catalog);
        }
    }

    /// <summary>An index stays as it is once the view has one of its name.</summary>
    private async Task CreateIndexAsync(string sql, CancellationToken cancellation)
    {
        var index = (CreateIndex)Parser.Parse(sql)[0];
        if (Catalog.Require(index.View).Indexes?.Any(it => it.Name == index.Name?.Text) != true)
            await new IndexStatements(session).CreateAsync(index, cancellation);
    }

    private async Task ReportingAsync(string effect, Func<Task> run)
    {
        try
        {
            await run();
        }
        catch (SqlException e)
        {
            session.Notice($"{effect}: {e.Message}");
        }
    }
}
