using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>ALTER ... RENAME TO and SET SCHEMA. The object keeps its topic, and what uses it keeps running.</summary>
internal sealed class RenameStatements(SessionContext session)
{
    public async Task<SqlResult> RenameAsync(RenameStatement statement, Catalog before, CancellationToken cancellation)
    {
        var name = statement.Name;
        var result = new SqlResult($"ALTER {statement.Kind.Keywords()}");
        if ((statement.IfExists || ModelSwaps.BacksUp(statement)) && !before.Entries.ContainsKey($"{name}"))
        {
            session.Notice($"relation \"{name}\" does not exist, skipping");
            return result;
        }
        CatalogEntry? backup = null;
        var after = await session.Engine.ChangeAsync(async catalog =>
        {
            var entry = catalog.Require(name);
            RequireRenamable(entry, statement);
            await session.Permissions.RequireOwnerAsync(entry, catalog, TopicOperation.Delete, cancellation);
            var schema = statement.NewSchema?.Text ?? entry.Schema;
            var local = statement.NewName?.Text ?? entry.LocalName;
            var at = (statement.NewName ?? statement.NewSchema)!.At;
            SchemaStatements.RequireSchema(catalog, schema, at);
            if (SchemaNames.Key(schema, local) is var key && catalog.Entries.ContainsKey(key))
                throw new SqlException(SqlState.DuplicateTable, $"relation \"{key}\" already exists", at);
            if ((backup = ModelSwaps.BackupFor(entry, local, catalog)) is not null)
                await session.Permissions.RequireOwnerAsync(backup, catalog, TopicOperation.Delete, cancellation);
            var renamed = catalog.Renamed(backup ?? entry, schema, local);
            return ModelSwaps.IsBackup(entry, local, catalog)
                ? renamed.With(key, renamed.Entries[key] with { OtherNames = [entry.Name] }) : renamed;
        }, cancellation);
        if (backup is not null && statement.NewName is { } model)
            await new ModelSwaps(session).SwapAsync(
                after.Require(model with { Schema = backup.Schema }), after.Require(name), model, cancellation);
        return result;
    }

    /// <summary>As in PostgreSQL, ALTER TABLE renames any relation.</summary>
    private static void RequireRenamable(CatalogEntry entry, RenameStatement statement)
    {
        var at = statement.Name.At;
        if (entry.Kind is not (ObjectKind.Stream or ObjectKind.Table or ObjectKind.View or ObjectKind.MaterializedView))
            throw SqlException.Unsupported($"renaming a {entry.Kind.Keywords().ToLowerInvariant()}", at);
        var fits = statement.Kind == entry.Kind || statement.Kind == ObjectKind.Table
            || (entry.Kind == ObjectKind.MaterializedView && statement.Kind < entry.Kind);
        if (!fits)
            throw new SqlException(SqlState.WrongObjectType,
                $"\"{entry.Name}\" is not a {statement.Kind.Keywords().ToLowerInvariant()}", at)
            {
                Hint = $"Use ALTER {entry.Kind.Keywords()}.",
            };
        if (entry.Previous is not null)
            throw new SqlException(
                SqlState.NotInPrerequisiteState, $"cannot rename \"{entry.Name}\" while it is being replaced", at);
    }
}
