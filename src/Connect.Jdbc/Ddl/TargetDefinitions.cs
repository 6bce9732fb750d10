using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Migrations;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Ddl;

/// <summary>Reads definitions from a target in PostgreSQL, MySQL or MariaDB, as they are read from a source.</summary>
internal sealed class TargetDefinitions(Database database)
{
    private bool IsPostgres => database.Settings.Url.Product == Product.Postgres;

    /// <summary>The schema of the tables whose names have none; null outside PostgreSQL.</summary>
    public async Task<string?> DefaultSchemaAsync(CancellationToken cancellation) =>
        IsPostgres ? (await database.QueryAsync("SELECT current_schema()", cancellation))[0][0] : null;

    /// <summary>Returns the tables that exist. In PostgreSQL each name must have its schema.</summary>
    public async Task<Dictionary<TableName, TableDefinition>> ReadAsync(
        IEnumerable<TableName> names, CancellationToken cancellation)
    {
        if (IsPostgres)
        {
            var oids = names.Select(name => $"to_regclass({database.Dialect.Literal(database.Dialect.Quote(name))})");
            var query = $"{PostgresDefinitions.ByIndexes}; {PostgresDefinitions.Query(oids)}";
            return (await QueryAsync(query, cancellation)).Select(PostgresDefinitions.Parse)
                .ToDictionary(table => new TableName(table.Schema, table.Name));
        }
        var tables = new Dictionary<TableName, TableDefinition>();
        foreach (var name in names)
        {
            if ((await database.VersionAsync(name, cancellation)).Length == 0)
                continue;
            var created = await MySqlDefaults.ExactAsync(name.Schema, name.Name, await ShowAsync(name, cancellation),
                sql => database.QueryAsync(sql, cancellation));
            var table = MySqlDefinitions.Parse("", name.Name, created);

            // MySQL finds a column or an index under any case of its name.
            tables[name] = database.Settings.LowersNames ? LowerCase.Of(table) : table;
        }
        return tables;
    }

    public async Task<TableDefinition?> FindAsync(TableName name, CancellationToken cancellation) =>
        (await ReadAsync([name], cancellation)).Values.FirstOrDefault();

    /// <summary>
    /// The step that creates a schema, unless it exists or is null. CREATE SCHEMA IF NOT EXISTS would need its
    /// privilege even where the schema exists.
    /// </summary>
    public async Task<List<MigrationStep>> SchemaCreationAsync(string? schema, CancellationToken cancellation)
    {
        var schemas = IsPostgres ? "pg_namespace WHERE nspname" : "information_schema.schemata WHERE schema_name";
        return schema is not null && await database.QueryAsync(
            $"SELECT 1 FROM {schemas} = {database.Dialect.Literal(schema)}", cancellation) is []
            ? [new($"CREATE SCHEMA {database.Dialect.Quote(schema)}")] : [];
    }

    /// <summary>The steps after which no change of another table reaches a table's rows, or fails at them.</summary>
    public async Task<List<MigrationStep>> UnlinkingAsync(TableName name, CancellationToken cancellation)
    {
        if (database.Settings.Url.Product is not (Product.Postgres or Product.MySql)
            || await FindAsync(name, cancellation) is not { } table)
            return [];
        var dropKey = IsPostgres ? "DROP CONSTRAINT IF EXISTS" : "DROP FOREIGN KEY";
        return
        [
            .. from part in table.AllParts
               where part.Role == PartRole.ForeignKey || part.Kind == PartDefinition.Inherit
               let owner = part.Partition ?? database.Dialect.Quote(name)
               let action = part.Role == PartRole.ForeignKey ? dropKey : "NO INHERIT"
               select new MigrationStep($"ALTER TABLE {owner} {action} {part.Name}"),
        ];
    }

    public async Task<string> ShowAsync(TableName name, CancellationToken cancellation) => (await database.QueryAsync(
        $"SET sql_quote_show_create = 1; SHOW CREATE TABLE {database.Dialect.Quote(name)}", cancellation))[0][1]!;

    /// <summary>The names that a new index or constraint should avoid.</summary>
    public async Task<List<string>> TakenNamesAsync(CancellationToken cancellation)
    {
        var query = IsPostgres ? "SELECT relname FROM pg_class WHERE pg_table_is_visible(oid)"
            : "SELECT constraint_name FROM information_schema.table_constraints WHERE constraint_schema = DATABASE()";
        return (await database.QueryAsync(query, cancellation)).ConvertAll(row => row[0]!);
    }

    /// <summary>The statements that would create PostgreSQL's schemas, types, sequences and functions as they are.
    /// </summary>
    public async Task<HashSet<string>> ObjectsAsync(CancellationToken cancellation) =>
        [.. (await QueryAsync(PostgresObjects.Objects, cancellation)).Select(row => row[2]?.TrimEnd() ?? "")];

    /// <summary>Runs a query of PostgreSQL's catalog, and leaves an open transaction's settings as they are.</summary>
    public Task<List<string?[]>> QueryAsync(string query, CancellationToken cancellation) => database.QueryAsync(
        database.IsInTransaction ? $"SAVEPOINT reading; {PostgresDefinitions.Session}; {query}; ROLLBACK TO reading"
            : $"{PostgresDefinitions.Session}; {query}", cancellation);
}
