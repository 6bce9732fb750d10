using Millrace.Base.Config;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Queries;
using Millrace.Streams.Sources;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>
/// Checks a user's statements one after another, each against the catalog that the earlier ones would leave. It stores
/// and creates nothing. A statement that would fail is a <see cref="SqlException"/>.
/// </summary>
internal sealed class Rehearsal(SessionContext session, Catalog stored, CancellationToken cancellation) : IDisposable
{
    public Catalog Stored { get; } = stored;

    public Catalog Catalog { get; private set; } = stored;

    /// <inheritdoc cref="SessionContext.FileDefaults"/>
    public Compatibility? FileDefaults { get => session.FileDefaults; set => session.FileDefaults = value; }

    /// <summary>Writes the statements of the stored objects.</summary>
    public CatalogScript Script => new(Stored, session.Engine.Host.Compatibility);

    /// <summary>Whether an object is already what a statement declares.</summary>
    public bool IsCurrent(ScriptObject present, string text) => present.IsWrittenAs(text) || Resolved(text) switch
    {
        CreateSchema => true,
        CreateIndex it => present.Text == CatalogScript.TextOf(Catalog.Require(it.View), IndexOf(it)),
        AlterTable { Actions: [{ Type: { } type } added] } it => Catalog.Require(it.Name).Alterations?
            .Last(change => change.Column == added.Column.Text).Type == $"{Catalog.Context.Resolve(type)}",
        _ => false,
    };

    /// <summary>Returns the materialized views that the statement computes again.</summary>
    /// <param name="replaces">Takes the place of the statement's own OR REPLACE.</param>
    public async Task<List<string>> RunAsync(string text, bool replaces = false)
    {
        var statement = Resolved(text);
        if (statement is CreateStatement create)
            statement = create with { OrReplace = replaces };
        try
        {
            Catalog = await session.Guard(
                () => session.Hidden.GuardAsync(statement, () => AfterAsync(statement), cancellation), cancellation);
        }
        catch (SqlException denied) when (denied.State == SqlState.InsufficientPrivilege)
        {
            await session.Caller.Audit(AuditedStatement.Of(statement) with { Denial = denied.Message });
            throw;
        }
        if (statement is not CreateStatement { OrReplace: true, Name: var name })
            return [];
        var entry = Catalog.Require(name);
        Catalog = Catalog.With(entry.Name, entry with { Previous = null, Awaited = null });
        var rebuilt = Catalog.Entries.Values.Where(it => entry.Awaited?.Contains(it.StoreId) == true
            || (it.Name == entry.Name && Catalog.RelationOf(it).Key is not null));
        return [.. rebuilt.Select(view => view.Name)];
    }

    /// <param name="tables">All that the source has after the statement.</param>
    public async Task AlterAsync(AlterSource statement, IReadOnlyList<CapturedTable> tables)
    {
        var source = Catalog.Require(statement.Name);
        await RequireOwnerAsync(source, TopicOperation.Alter);
        var capture = source.Capture!;
        var names = SourceStatements.NamesOf(SourceStatements.RenamesIn(statement.Options), capture.Declared);
        SourceAlterations.RequireFree(names, source, Catalog);
        source = source with { Capture = SourceAlterations.WithStatement(capture, statement, names) };
        Catalog = new SourceTables(Catalog.With(source.Name, source), source.Name, tables) { AreStored = true }
            .Follow().Catalog;
    }

    /// <summary>Why a stored view would no longer follow its tables; null if it would, or does not now.</summary>
    public string? HarmTo(string view) => ProblemOf(view, Stored) is null ? ProblemOf(view, Catalog) : null;

    public void Dispose() => session.Dispose();

    private static string? ProblemOf(string name, Catalog catalog)
    {
        if (catalog.Entries.GetValueOrDefault(name) is not { HasQuery: true } entry)
            return null;
        var view = catalog.RelationOf(entry);
        return view.Problem?.Message
            ?? view.Uses.Select(input => catalog.Entries[input].Divergence).OfType<string>().FirstOrDefault();
    }

    private Statement Resolved(string text) =>
        SearchPaths.Resolve(Parser.Parse(text)[0], [SchemaNames.Public], Catalog, system: null);

    private ViewIndex IndexOf(CreateIndex statement)
    {
        var view = Catalog.RelationOf(Catalog.Require(statement.View));
        return IndexStatements.IndexOf(statement, view, Catalog) with { Name = $"{statement.Name}" };
    }

    private Task RequireOwnerAsync(CatalogEntry entry, TopicOperation operation) =>
        session.Permissions.RequireOwnerAsync(entry, Catalog, operation, cancellation);

    private async Task<Catalog> AfterAsync(Statement statement)
    {
        if (await new KsqlStatements(session).CheckAsync(statement, Catalog, cancellation) is not null)
            throw ScriptObject.NotTranslated(statement);
        await session.Hidden.RequireSubjectAsync(statement, Catalog, cancellation);
        switch (statement)
        {
            case CreateStatement it:
                return await new CreateStatements(session).RehearseAsync(it, Catalog, cancellation);
            case CreateSchema it:
                return SchemaStatements.With(Catalog, it, new SchemaStatements(session).EntryOf(it));
            case AlterTable it:
                await RequireOwnerAsync(Catalog.Require(it.Name), TopicOperation.Alter);
                return new AlterStatements(session).Apply(Catalog, Catalog.Require(it.Name).Name, it.Actions[0]);
            case DropStatement it:
                var dropped = await new DropStatements(session).CheckAsync(it, Catalog, cancellation);
                return dropped.Aggregate(Catalog, (rest, each) => rest.With(each.Name, null));
            case DropSchema it:
                await RequireOwnerAsync(Catalog.Entries[Catalog.KeyOfSchema(it.Name.Text)], TopicOperation.Delete);
                return SchemaStatements.Without(Catalog, it.Name.Text, it.At);
            case CreateIndex it:
                await RequireOwnerAsync(Catalog.Require(it.View), TopicOperation.Write);
                _ = IndexOf(it);
                break;
            case DropIndex it when IndexStatements.ViewOf(it.Name.Text, Catalog) is { } view:
                await RequireOwnerAsync(view, TopicOperation.Write);
                break;
            case InsertStatement it:
                var query = await new InsertStatements(session)
                    .DefineAsync(it, Catalog, CatalogEntry.NewId(), undo: [], cancellation);
                return Catalog.With(query.Name, query);
        }
        return Catalog;
    }
}
