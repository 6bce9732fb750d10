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
        var name = statement.Name.Text;
        var entry = EntryOf(statement);
        var after = await session.Engine.ChangeAsync(it => Task.FromResult(With(it, statement, entry)), cancellation);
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
            session.Inform($"drop cascades to \"{member.Name}\"");
        }
        await session.Engine.ChangeAsync(latest => Task.FromResult(Without(latest, name, at)), cancellation);
        return result;
    }

    public CatalogEntry EntryOf(CreateSchema statement) =>
        new(Catalog.KeyOfSchema(statement.Name.Text), ObjectKind.Schema, statement.Text, CatalogEntry.NewId())
        {
            Schema = statement.Name.Text,
            Owner = session.Caller.User,
        };

    public static Catalog With(Catalog catalog, CreateSchema statement, CatalogEntry entry)
    {
        var (name, at) = statement.Name;
        if (catalog.Entries.GetValueOrDefault(entry.Name) is { IsImplicit: true } made)
            return catalog.With(made.Name, made with { IsImplicit = false });
        if (catalog.HasSchema(name) || catalog.Entries.ContainsKey(entry.Name))
            return statement.IfNotExists ? catalog
                : throw new SqlException(SqlState.DuplicateSchema, $"schema \"{name}\" already exists", at);
        if (name.Contains('.') || name.StartsWith("pg_", StringComparison.Ordinal))
            throw new SqlException(
                SqlState.InvalidName, "a schema's name must have no dot, and must not begin with pg_", at);
        CatalogChanges.RequireFreePlace(catalog, at);
        return catalog.With(entry.Name, entry);
    }

    public static Catalog Without(Catalog catalog, string name, Position at) => !MembersOf(catalog, name).Any()
        ? catalog.With(Catalog.KeyOfSchema(name), null)
        : throw new SqlException(SqlState.DependentObjects, $"cannot drop schema \"{name}\": it is not empty", at)
        {
            Hint = "Add CASCADE to drop its objects too.",
        };

    private static IEnumerable<CatalogEntry> MembersOf(Catalog catalog, string schema) =>
        catalog.Entries.Values.Where(it => it.Schema == schema && it.Kind != ObjectKind.Schema);
}
