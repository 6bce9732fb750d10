using Millrace.Base.Config;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>ALTER TABLE and ALTER STREAM. Running queries keep the columns of their generation, and do not stop.
/// </summary>
internal sealed class AlterStatements(SessionContext session)
{
    public async Task<SqlResult> AlterAsync(AlterTable statement, CancellationToken cancellation)
    {
        var changed = await session.Engine.ChangeAsync(async catalog =>
        {
            var entry = catalog.Require(statement.Name);
            if (entry.Kind is not (ObjectKind.Table or ObjectKind.Stream))
                throw new SqlException(
                    SqlState.WrongObjectType, $"\"{entry.Name}\" is not a table or a stream", statement.Name.At)
                {
                    Hint = "CREATE OR REPLACE changes the columns of a view.",
                };
            await session.Permissions.RequireOwnerAsync(entry, catalog, TopicOperation.Alter, cancellation);
            return statement.Actions.Aggregate(catalog, (before, action) => Apply(before, entry.Name, action));
        }, cancellation);
        if (changed.Require(statement.Name).Source is { } source)
            await session.Sources.AwaitTablesAsync(changed.Entries[source], SourceGoal.Rows, cancellation);
        return new SqlResult($"ALTER {changed.Require(statement.Name).Kind.Keywords()}");
    }

    /// <summary>Returns the catalog in which a column is added, dropped or of another type.</summary>
    /// <param name="type">Null drops the column.</param>
    /// <exception cref="SqlException">A view uses the column, or the table would be invalid.</exception>
    private static Catalog Alter(Catalog catalog, string table, Name column, string? type)
    {
        var entry = catalog.Entries[table];
        var exists = catalog.RelationOf(entry).Columns.Any(it => it.Name == column.Text);
        var altered = With(entry, new Alteration(catalog.Generation + 1, column.Text, type));
        var after = catalog.With(table, altered);
        // A new column can break a function, whose * grows.
        var user = exists ? UserOf(column.Text, entry, catalog) : catalog.DependentsOf(table)
            .FirstOrDefault(it => ColumnsOf(it, after) is null && ColumnsOf(it, catalog) is not null);
        var verb = type is null ? "drop" : exists ? "change the type of" : "add";
        if (user is not null)
            throw new SqlException(SqlState.DependentObjects,
                $"cannot {verb} column \"{column}\" of \"{table}\" because \"{user.Name}\" depends on it", column.At)
            {
                Hint = $"Drop \"{user.Name}\" first, or replace it with a query that does not use the column.",
            };
        try
        {
            after.RelationOf(altered);
            return after;
        }
        catch (SqlException e)
        {
            throw new SqlException(
                e.State, $"cannot alter column \"{column}\" of \"{table}\": its declaration would fail: {e.Message}",
                column.At);
        }
    }

    /// <summary>The statements that create an object as it is now.</summary>
    public static string DefinitionOf(CatalogEntry entry, Catalog catalog, Compatibility server)
    {
        if (entry.ShownDefaults(server) is { } defaults)
            entry = entry with { Sql = DefaultsOption.AddedTo(entry.Sql, defaults) };
        if (entry.Alterations is null)
            return string.Join(";\n", [entry.Describe(), .. entry.Capture?.Statements ?? []]);
        var declared = catalog.RelationOf(entry with { Alterations = null, Identities = null })
            .Columns.Select(it => it.Name).ToHashSet();
        var statements = new List<string> { entry.Describe() };
        foreach (var alteration in entry.Alterations)
        {
            var (_, name, type, _) = alteration;
            var column = SqlType.Quote(name);
            var clause = alteration.NewName switch
            {
                { } newName when declared.Add(newName) => $"RENAME COLUMN {column} TO {SqlType.Quote(newName)}",
                _ when type is null => $"DROP COLUMN {column}",
                _ => declared.Add(name) ? $"ADD COLUMN {column} {type}" : $"ALTER COLUMN {column} TYPE {type}",
            };
            if (type is null)
                declared.Remove(name);
            statements.Add($"ALTER {entry.Kind.Keywords()} {SqlType.Quote(entry.Name)} {clause}");
        }
        return string.Join(";\n", statements);
    }

    private static CatalogEntry With(CatalogEntry entry, Alteration alteration) =>
        entry with { Alterations = [.. entry.Alterations ?? [], alteration] };

    /// <summary>Finds a query that would fail or have other columns if a table had never had a column.</summary>
    private static CatalogEntry? UserOf(string column, CatalogEntry table, Catalog catalog)
    {
        var without = catalog.With(table.Name, With(table, new Alteration(0, column, null)));
        return catalog.DependentsOf(table.Name).FirstOrDefault(user => Differs(user) || Differs(user.Previous));

        bool Differs(CatalogEntry? query) =>
            query is not null && ColumnsOf(query, without)?.SequenceEqual(catalog.RelationOf(query).Columns) != true;
    }

    /// <summary>Returns null if a query cannot be planned.</summary>
    private static IReadOnlyList<Column>? ColumnsOf(CatalogEntry query, Catalog catalog)
    {
        try
        {
            return catalog.RelationOf(query) is { Problem: null } relation ? relation.Columns : null;
        }
        catch (SqlException)
        {
            return null;
        }
    }

    public Catalog Apply(Catalog catalog, string table, ColumnAction action)
    {
        var (name, at) = action.Column;
        var columns = catalog.RelationOf(catalog.Entries[table]).Columns;
        var column = columns.FirstOrDefault(it => it.Name == name);
        var isAdded = action.Verb == ColumnVerb.Add;
        if (isAdded == column is not null)
        {
            var problem = $"column \"{name}\" of relation \"{table}\" "
                + (isAdded ? "already exists" : "does not exist");
            if (!action.IsOptional)
                throw new SqlException(isAdded ? SqlState.DuplicateColumn : SqlState.UndefinedColumn, problem, at)
                {
                    Hint = isAdded ? null : SqlException.Nearest(name, columns.Select(it => it.Name)),
                };
            session.Notice($"{problem}, skipping");
            return catalog;
        }
        if (action.Verb == ColumnVerb.ChangeType && column!.Computed is not null)
            throw SqlException.Unsupported("changing the type of a computed column", at);
        var type = action.Type is null ? null : catalog.Context.Resolve(action.Type);
        return Alter(catalog, table, action.Column, type?.ToString());
    }
}
