using Millrace.Streams.Catalogs;
using Millrace.Streams.Importing;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>IMPORT VIEW. It runs ordinary statements, and takes them back if one of them fails. Single use.</summary>
internal sealed class ImportStatements(SessionContext session, ImportViews import)
{
    private readonly Stack<Func<Task>> _undo = [];

    private Catalog Catalog => session.Engine.Catalog.Current;

    private CreateStatements Creations => new(session) { ReplacesModel = true, ImportedFrom = import.Source.Text };

    public async Task<SqlResult> ImportAsync(CancellationToken cancellation)
    {
        var plan = await PlanAsync(cancellation);
        try
        {
            foreach (var statement in plan.Statements)
                await CreateAsync(statement, cancellation);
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
        return new SqlResult("IMPORT VIEW");
    }

    private async Task<ImportPlan> PlanAsync(CancellationToken cancellation)
    {
        var source = Catalog.Require(import.Source);
        await using var database = await session.Sources.OpenDatabaseAsync(source, import, cancellation);
        var objects = new DatabaseObjects(database, source.Capture?.Facts?.SearchPath ?? [], cancellation);
        await objects.ListAsync();
        var plan = new ImportPlan(objects, Catalog, source, [.. import.Views.Select(objects.RequireView)])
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

    private async Task CreateAsync(CreateStatement statement, CancellationToken cancellation)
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
            await Creations.CreateAsync(statement, cancellation);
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
            await Creations.CreateAsync(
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
