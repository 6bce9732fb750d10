using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Migrations;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>Reads facts about all tables of a target, each with one query.</summary>
internal sealed class TargetCatalog(Database database)
{
    private Product Product => database.Settings.Url.Product;

    /// <summary>The key of a table in the results of this class.</summary>
    public string KeyOf(TableName name) =>
        database.IgnoresCaseOfTables || Product == Product.SqlServer ? $"{name}".ToLowerInvariant() : $"{name}";

    /// <summary>
    /// Lists the tables, and those that need no schema also without it. A table that is created again has another id,
    /// except in MySQL, which shows none without the privilege PROCESS.
    /// </summary>
    /// <param name="schemas">The other databases to look at, in MySQL.</param>
    public async Task<Dictionary<string, string>> IdsAsync(IEnumerable<string?> schemas, CancellationToken cancellation)
    {
        var databases = schemas.OfType<string>().Distinct().Select(database.Dialect.Literal).Append("DATABASE()");
        var query = Product switch
        {
            Product.MySql => "SELECT table_schema, table_name, '', table_schema = DATABASE() "
                + $"FROM information_schema.tables WHERE table_schema IN ({string.Join(", ", databases)})",
            Product.SqlServer => "SELECT SCHEMA_NAME(schema_id), name, object_id, "
                + "CASE WHEN OBJECT_ID(QUOTENAME(name)) = object_id THEN 1 ELSE 0 END FROM sys.tables",
            _ => "SELECT nspname, relname, c.oid, pg_table_is_visible(c.oid) FROM pg_class c "
                + "JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind IN ('r', 'p', 'v', 'f') "
                + "AND nspname NOT IN ('pg_catalog', 'information_schema')",
        };
        var ids = new Dictionary<string, string>();
        foreach (var row in await database.QueryAsync(query, cancellation))
        {
            var (name, id, isVisible) = (new TableName(row[0], row[1]!), row[2]!, row[3] is "t" or "1");
            ids[KeyOf(name)] = id;
            if (isVisible)
                ids[KeyOf(name with { Schema = null })] = id;
        }
        return ids;
    }

    /// <summary>Each table of PostgreSQL that inherits, with its ancestors, whose DDL changes it.</summary>
    public async Task<IEnumerable<HashSet<string>>> LineagesAsync(CancellationToken cancellation) =>
        (await database.QueryAsync("""
            WITH RECURSIVE up (child, member) AS (
              SELECT oid, oid FROM pg_inherits JOIN pg_class ON oid = inhrelid AND NOT relispartition
              UNION SELECT child, inhparent FROM up JOIN pg_inherits ON inhrelid = member)
            SELECT child, relname FROM up JOIN pg_class ON oid = member
            """, cancellation)).GroupBy(row => row[0], row => row[1]!).Select(names => names.ToHashSet());

    /// <summary>The groups of tables that foreign keys with an action connect, without their schemas.</summary>
    public async Task<IEnumerable<HashSet<string>>> CascadingGroupsAsync(CancellationToken cancellation)
    {
        var query = Product == Product.Postgres
            ? $"SELECT child.relname, parent.relname FROM {PostgresPlaceholders.Constraints} "
                + "JOIN pg_class child ON child.oid = conrelid JOIN pg_class parent ON parent.oid = confrelid "
                + "WHERE confdeltype IN ('c', 'n') OR confupdtype IN ('c', 'n')"
            : "SELECT table_name, referenced_table_name FROM information_schema.referential_constraints "
                + "WHERE constraint_schema = DATABASE() "
                + "AND (delete_rule IN ('CASCADE', 'SET NULL') OR update_rule IN ('CASCADE', 'SET NULL'))";
        var groups = new Dictionary<string, HashSet<string>>();
        foreach (var pair in await database.QueryAsync(query, cancellation))
        {
            var joined = pair.Select(name => KeyOf(new TableName(null, name!)))
                .SelectMany(key => groups.GetValueOrDefault(key) ?? [key]).ToHashSet();
            foreach (var key in joined)
                groups[key] = joined;
        }
        return groups.Values.Distinct();
    }
}
