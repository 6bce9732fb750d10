using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>
/// dbt deploys a model M by creating M__dbt_tmp, renaming M to M__dbt_backup and M__dbt_tmp to M, and dropping the
/// backup with all that depends on it. For a view of a source, the second renaming instead gives the backup its name
/// again and replaces its query. So its topic, sinks and dependents stay wherever they can.
/// </summary>
internal sealed class ModelSwaps(SessionContext session)
{
    private const string StagedSuffix = "__dbt_tmp", BackupSuffix = "__dbt_backup";

    /// <summary>PostgreSQL's limit, to which dbt shortens a name before its suffix.</summary>
    private const int MaxNameLength = 63;

    /// <summary>Whether a renaming is dbt's first. Readers then still find the view by the model's name.</summary>
    public static bool IsBackup(CatalogEntry entry, string newName, Catalog catalog) =>
        newName == WithSuffix(entry.LocalName, BackupSuffix) && catalog.RelationOf(entry).IsViewOfSource;

    /// <summary>Whether dbt backs up a model. It may not know that the drop of another has cascaded to it.</summary>
    public static bool BacksUp(RenameStatement statement) =>
        statement.NewName?.Text == WithSuffix(statement.Name.Text, BackupSuffix);

    /// <summary>Returns the backup if a renaming is dbt's second; otherwise null.</summary>
    public static CatalogEntry? BackupFor(CatalogEntry staged, string newName, Catalog catalog) =>
        staged.Kind is ObjectKind.View or ObjectKind.MaterializedView
        && staged.LocalName == WithSuffix(newName, StagedSuffix)
        && catalog.Find(SchemaNames.Key(staged.Schema, newName)) is { } backup
        && backup.LocalName == WithSuffix(newName, BackupSuffix) ? backup : null;

    /// <param name="model">The backup, which has its name again.</param>
    public async Task SwapAsync(CatalogEntry model, CatalogEntry staged, Name name, CancellationToken cancellation)
    {
        try
        {
            await ReplaceAsync(model, staged, name, cancellation);
        }
        catch (SqlException e) when (e.State is SqlState.DependentObjects or SqlState.InvalidDefinition
            && session.Engine.Catalog.Current.WithDependents(model).All(it => it.Kind != ObjectKind.Sink))
        {
            var backup = WithSuffix(model.LocalName, BackupSuffix);
            await session.Engine.ChangeAsync(catalog =>
            {
                if (catalog.Entries.GetValueOrDefault(model.Name) is not { Previous: null } old || old.Id != model.Id
                    || catalog.Entries.ContainsKey(SchemaNames.Key(model.Schema, backup)))
                    throw e;
                catalog = catalog.Renamed(old, model.Schema, backup);
                return Task.FromResult(
                    catalog.Renamed(catalog.Require(new Name(staged.Name, name.At)), model.Schema, model.LocalName));
            }, cancellation);
            session.Notice($"{e.Message}. So its topic and dependents stay with \"{backup}\"");
        }
    }

    private async Task ReplaceAsync(CatalogEntry model, CatalogEntry staged, Name name, CancellationToken cancellation)
    {
        if (model.Kind != staged.Kind)
        {
            await ChangeKindAsync(model.Name, staged.Name, name, cancellation);
            return;
        }
        if (!IsUnchanged(model, staged, session.Engine.Catalog.Current))
        {
            var statement = (CreateStatement)staged.Parse() with
            {
                Name = name with { Schema = model.Schema },
                OrReplace = true,
                IfNotExists = false,
            };
            await new CreateStatements(session) { ReplacesModel = true }.CreateAsync(statement, cancellation);
        }
        await DropAsync(staged.Kind, staged.Name, name, cancellation);
        await session.Engine.ChangeAsync(
            catalog => Task.FromResult(WithIndexesOf(staged, model.Name, catalog)), cancellation);
    }

    private static string WithSuffix(string name, string suffix) =>
        name[..Math.Min(name.Length, MaxNameLength - suffix.Length)] + suffix;

    /// <summary>dbt creates a model's indexes at each run, and names each by a new hash.</summary>
    private static Catalog WithIndexesOf(CatalogEntry staged, string name, Catalog catalog)
    {
        if (catalog.Entries.GetValueOrDefault(name) is not { } model || (model.Indexes ?? staged.Indexes) is null)
            return catalog;
        var kept = (model.Indexes ?? []).Where(it => it.Name.Length != 32 || !it.Name.All(char.IsAsciiHexDigitLower));
        return catalog.With(name, model with { Indexes = [.. kept, .. staged.Indexes ?? []] });
    }

    private bool IsUnchanged(CatalogEntry model, CatalogEntry staged, Catalog catalog)
    {
        var view = catalog.RelationOf(model);
        var other = catalog.RelationOf(staged);
        var isSound = view.Problem is null
            && (!model.IsContinuous || session.Engine.Supervisor.StatusOf(model).State == QueryState.Running);
        return isSound && model.QueryText() == staged.QueryText()
            && view.Columns.SequenceEqual(other.Columns) && other.View!.Options.Count == 0
            && view.Uses.All(it => catalog.RelationOf(catalog.Entries[it]).ColumnsIn?.Invoke(model.Generation) is null);
    }

    /// <summary>A view becomes materialized or ceases to be. Only its dependents can stay.</summary>
    private async Task ChangeKindAsync(string model, string staged, Name name, CancellationToken cancellation)
    {
        List<CatalogEntry> affected = [];
        var after = await session.Engine.ChangeAsync(async catalog =>
        {
            var old = catalog.Require(new Name(model, name.At));
            var entry = catalog.Require(new Name(staged, name.At));
            await session.Permissions.RequireOwnerAsync(old, catalog, TopicOperation.Write, cancellation);
            var replacement = new Replacement(catalog, old, name.At, isModel: true);
            replacement.CheckOrder(catalog.RelationOf(entry));
            if (replacement.Consumers.FirstOrDefault() is { } consumer)
                throw replacement.InUse($"\"{consumer.Name}\" reads its topic", consumer.Name);
            entry = replacement.WithHistory(entry, catalog.RelationOf(entry));
            var exchanged = catalog
                .With(model, entry with { Name = model, FirstName = entry.FirstName ?? staged })
                .With(staged, old with { Name = staged, FirstName = old.FirstName ?? model });
            affected = replacement.Affected(exchanged);
            return exchanged;
        }, cancellation);
        foreach (var view in affected)
        {
            if (await session.Lifecycle.CatchUpAsync(view, after, reportsWaits: false, cancellation) is not null)
                session.Notice($"a view that uses \"{model}\" has failed; see SHOW QUERIES");
        }
        await DropAsync(after.Entries[staged].Kind, staged, name, cancellation);
    }

    private Task<SqlResult> DropAsync(ObjectKind kind, string view, Name written, CancellationToken cancellation) =>
        new DropStatements(session).DropAsync(
            new DropStatement(kind, new Name(view, written.At), IfExists: true, Cascades: false), cancellation);
}
