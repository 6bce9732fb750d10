using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>CREATE SCHEMA and DROP SCHEMA. A schema only groups names: permissions are those of the topics.</summary>
internal sealed class SchemaStatements(SessionContext session)
{
    /// <summary>Checks that objects can be put in a schema.</summary>
    public static void RequireSchema(Catalog catalog, string? schema, Position at)
    {
        if (schema is SchemaNames.Catalog or SchemaNames.InformationSchema)
            throw new SqlException(SqlState.InsufficientPrivilege, $"schema \"{schema}\" cannot be changed", at);
        if (schema is not null && !catalog.HasSchema(schema))
            throw new SqlException(SqlState.UndefinedSchema, $"schema \"{schema}\" does not exist", at)
            {
                Hint = "Use CREATE SCHEMA, or put a name that has dots in quotes.",
            };
    }

    public async Task<SqlResult> CreateAsync(CreateSchema statement, CancellationToken cancellation)
    {
        var (name, at) = statement.Name;
        var entry = new CatalogEntry(Catalog.KeyOfSchema(name), ObjectKind.Schema, statement.Text, CatalogEntry.NewId())
        {
            Schema = name,
            Owner = session.Caller.User,
        };
        var after = await session.Engine.ChangeAsync(catalog =>
        {
            if (catalog.Entries.GetValueOrDefault(entry.Name) is { IsImplicit: true } made)
                return Task.FromResult(catalog.With(made.Name, made with { IsImplicit = false }));
            if (catalog.HasSchema(name) || catalog.Entries.ContainsKey(entry.Name))
                return statement.IfNotExists ? Task.FromResult(catalog)
                    : throw new SqlException(SqlState.DuplicateSchema, $"schema \"{name}\" already exists", at);
            if (name.Contains('.') || name.StartsWith("pg_", StringComparison.Ordinal))
                throw new SqlException(
                    SqlState.InvalidName, "a schema's name must have no dot, and must not begin with pg_", at);
            CatalogChanges.RequireFreePlace(catalog, at);
            return Task.FromResult(catalog.With(entry.Name, entry));
        }, cancellation);
        if (after.Entries.GetValueOrDefault(entry.Name)?.Id != entry.Id)
            session.Notice($"schema \"{name}\" already exists, skipping");
        return new SqlResult("CREATE SCHEMA");
    }

    /// <summary>The objects are dropped one by one, so those before an error are gone.</summary>
    public async Task<SqlResult> DropAsync(DropSchema statement, Catalog catalog, CancellationToken cancellation)
    {
        var (name, at) = statement.Name;
        var result = new SqlResult("DROP SCHEMA");
        if (statement.IfExists && !catalog.HasSchema(name))
        {
            session.Notice($"schema \"{name}\" does not exist, skipping");
            return result;
        }
        if (SchemaNames.IsBuiltIn(name))
            throw new SqlException(SqlState.InsufficientPrivilege, $"schema \"{name}\" cannot be dropped", at);
        RequireSchema(catalog, name, at);
        var key = Catalog.KeyOfSchema(name);
        await session.Permissions.RequireOwnerAsync(catalog.Entries[key], catalog, TopicOperation.Delete, cancellation);
        foreach (var member in statement.Cascades ? MembersOf(catalog, name) : [])
        {
            if (!session.Engine.Catalog.Current.Entries.ContainsKey(member.Name))
                continue;
            var drop = new DropStatement(member.Kind, new Name(member.Name, at), IfExists: true, Cascades: true);
            await new DropStatements(session).DropAsync(drop, cancellation);
            session.Notice($"drop cascades to \"{member.Name}\"");
        }
        await session.Engine.ChangeAsync(latest => !MembersOf(latest, name).Any()
            ? Task.FromResult(latest.With(key, null))
            : throw new SqlException(SqlState.DependentObjects, $"cannot drop schema \"{name}\": it is not empty", at)
            {
                Hint = "Add CASCADE to drop its objects too.",
            }, cancellation);
        return result;
    }

    private static IEnumerable<CatalogEntry> MembersOf(Catalog catalog, string schema) =>
        catalog.Entries.Values.Where(it => it.Schema == schema && it.Kind != ObjectKind.Schema);
}
