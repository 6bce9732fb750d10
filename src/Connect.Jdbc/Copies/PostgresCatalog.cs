using System.Globalization;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Migrations;
using Npgsql;

namespace Millrace.Connect.Jdbc.Copies;

/// <summary>PostgreSQL's tables, with a partitioned table as one, and all that their definitions name.</summary>
internal sealed class PostgresCatalog(Database database) : Catalog(database)
{
    /// <summary>The OID of each relation that an extension creates, and the extension's name.</summary>
    private const string ExtensionMembers = "SELECT objid, extname FROM pg_depend JOIN pg_extension e "
        + "ON e.oid = refobjid WHERE classid = 'pg_class'::regclass AND deptype = 'e'";

    /// <summary>The keys of each table and its partitions in <see cref="PostgresQueries.Needs"/>.</summary>
    private readonly Dictionary<TableName, List<string>> _members = [];

    public override async Task<List<CatalogTable>> TablesAsync(CancellationToken cancellation)
    {
        var keys = (await ReadAsync(PostgresQueries.Keys, cancellation)).ToLookup(row => row[0], row => row[1]!);
        var parts = (await ReadAsync(PostgresQueries.Parts, cancellation)).ToLookup(row => row[0]);
        var extensions = (await ReadAsync(ExtensionMembers, cancellation)).ToDictionary(row => row[0]!, row => row[1]);
        var tables = new List<CatalogTable>();
        foreach (var tree in (await ReadAsync(PostgresQueries.Tables, cancellation)).GroupBy(row => row[1]))
        {
            var root = tree.First();
            var table = new CatalogTable(new TableName(root[2], root[3]!), $"{root[2]}.{root[3]}")
            {
                EstimatedRows = tree.Sum(row => long.Parse(row[4]!, CultureInfo.InvariantCulture)),
                Key = [.. keys[root[0]]],
                Extension = extensions.GetValueOrDefault(root[0]!),
                Obstacle = tree.Select(row => row[5]).FirstOrDefault(obstacle => obstacle is not null),
            };
            table.Create.AddRange(tree.Select(row => row[6]!));
            foreach (var part in tree.SelectMany(row => parts[row[0]]))
            {
                if (part[1] == "first")
                    table.Create.Add(part[3]!);
                else
                    table.Parts.Add(new TablePart(part[3]!, part[1] == "refuses", part[2]));
            }
            _members[table.Name] = [.. tree.Select(row => $"pg_class:{row[0]}")];
            tables.Add(table);
        }
        return tables;
    }

    public override Task<Dictionary<string, TableOutline>> OutlinesAsync(
        IReadOnlyList<CatalogTable> tables, CancellationToken cancellation) =>
        PostgresOutlines.ReadAsync(Database, cancellation);

    public override async Task<string?> DefaultSchemaAsync(CancellationToken cancellation) =>
        (await Database.QueryAsync("SELECT current_schema()", cancellation))[0][0];

    public override async Task<List<string>> PrerequisitesAsync(
        IReadOnlyList<CatalogTable> tables, Catalog target, CancellationToken cancellation)
    {
        var present = (await ((PostgresCatalog)target).ReadAsync(PostgresQueries.Objects, cancellation))
            .Select(row => row[1]).ToHashSet();
        return [.. (await NeededAsync(tables, cancellation)).Where(needed => !present.Contains(needed.Identity))
            .Select(needed => needed.Sql)];
    }

    /// <summary>Names the enums and composite types that a copy defines otherwise.</summary>
    public async Task<List<string>> ChangedTypesAsync(
        IEnumerable<CatalogTable> tables, PostgresCatalog copy, CancellationToken cancellation)
    {
        var theirs = await copy.ReadAsync(PostgresQueries.Objects, cancellation);
        return
        [
            .. from own in await NeededAsync(tables, cancellation)
               join other in theirs on own.Identity equals other[1]
               where own.Sql.StartsWith("CREATE TYPE", StringComparison.Ordinal) && own.Sql != other[2]
               select $"{own.Identity} differs. The source has {own.Sql}, and the target {other[2]}",
        ];
    }

    /// <summary>A restored backup has the same system identifier, but not the same start.</summary>
    public override async Task<bool> IsSameDatabaseAsync(Catalog other, CancellationToken cancellation)
    {
        const string Identity = "SELECT extract(epoch FROM pg_postmaster_start_time()) || ' ' || current_database()";
        return (await Database.QueryAsync(Identity, cancellation))[0][0]
            == (await other.Database.QueryAsync(Identity, cancellation))[0][0];
    }

    /// <summary>
    /// A sequence of the source is found by the column that owns it, or else by its name. None moves backwards, and
    /// those of tables that are not copied stay as they are.
    /// </summary>
    public override async Task<int> AdvanceAsync(
        Catalog source, IReadOnlyList<CatalogTable> tables, CancellationToken cancellation)
    {
        var theirs = await ((PostgresCatalog)source).ReadAsync(PostgresQueries.Sequences, cancellation);
        var copied = tables.Select(table => table.FullName).ToHashSet();
        var count = 0;

        // Applications also call sequences that no table names.
        foreach (var free in theirs.Where(it => it[1] is null && tables.Any(table => table.Name.Schema == it[5])))
            await Database.QueryAsync($"CREATE SEQUENCE IF NOT EXISTS {free[0]} {free[4]}", cancellation);
        foreach (var own in await ReadAsync(PostgresQueries.Sequences, cancellation))
        {
            var (name, table, column, direction) = (own[0]!, own[1], own[2], own[3]);
            var original = theirs.Find(it => table is not null && it[1] == table && it[2] == column)
                ?? theirs.Find(it => it[0] == name);
            if (original is null || (table is not null && !copied.Contains(table)))
                continue;
            if (own[4] != original[4])
                await Database.QueryAsync($"ALTER SEQUENCE {name} {original[4]}", cancellation);
            var state =
                (await source.Database.QueryAsync($"SELECT last_value, is_called FROM {original[0]}", cancellation))[0];
            await Database.QueryAsync($"SELECT setval({Database.Dialect.Literal(name)}, '{state[0]}', '{state[1]}') "
                + $"FROM {name} WHERE (('{state[0]}'::numeric - last_value) * {direction}, '{state[1]}'::boolean) "
                + "> (0, is_called)", cancellation);
            count++;
        }
        return count;
    }

    public override async Task<decimal?> NextValueAsync(TableName table, string column, CancellationToken cancellation)
    {
        if (await SequenceOfAsync(table, column, cancellation) is not { } sequence)
            return null;
        var next =
            await Database.QueryAsync($"SELECT last_value::numeric + is_called::int FROM {sequence}", cancellation);
        return decimal.Parse(next[0][0]!, CultureInfo.InvariantCulture);
    }

    public override async Task SetNextValueAsync(
        TableName table, string column, decimal next, CancellationToken cancellation)
    {
        var sequence = Database.Dialect.Literal((await SequenceOfAsync(table, column, cancellation))!);
        await Database.QueryAsync($"SELECT setval({sequence}, {next}, false)", cancellation);
    }

    /// <summary>The session of a killed process may finish an index while the next one waits with the same name.
    /// </summary>
    public override bool IsDuplicate(Exception? cause) => cause is PostgresException error
        && (error.SqlState is PostgresErrorCodes.DuplicateTable or PostgresErrorCodes.DuplicateObject
            || error is { SqlState: PostgresErrorCodes.UniqueViolation, SchemaName: "pg_catalog" });

    private async Task<List<NeededObject>> NeededAsync(
        IEnumerable<CatalogTable> tables, CancellationToken cancellation)
    {
        var objects = new PostgresObjects(await ReadAsync(PostgresQueries.Objects, cancellation),
            await ReadAsync(PostgresQueries.Needs, cancellation));
        return objects.NeededBy(tables.SelectMany(table => _members[table.Name]));
    }

    /// <summary>The sequence that the column's default calls, or else the one that the column owns.</summary>
    private async Task<string?> SequenceOfAsync(TableName table, string column, CancellationToken cancellation)
    {
        var (owner, name) = (Database.Dialect.Literal(Database.Dialect.Quote(table)), Database.Dialect.Literal(column));
        return (await Database.QueryAsync($"""
            SELECT coalesce((SELECT min(seqrelid::regclass::text) FROM pg_attribute
                JOIN pg_attrdef a ON adrelid = attrelid AND adnum = attnum
                JOIN pg_depend ON classid = 'pg_attrdef'::regclass AND objid = a.oid
                JOIN pg_sequence ON refclassid = 'pg_class'::regclass AND seqrelid = refobjid
              WHERE attrelid = {owner}::regclass AND attname = {name}), pg_get_serial_sequence({owner}, {name}))
            """, cancellation))[0][0];
    }

    private Task<List<string?[]>> ReadAsync(string query, CancellationToken cancellation) => Database.QueryAsync(
        "BEGIN READ ONLY; SET LOCAL search_path = pg_catalog; SET LOCAL jit = off; "
        + $"{TextSettings.ForReading}; {query}; COMMIT", cancellation);
}
