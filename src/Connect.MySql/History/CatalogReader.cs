using System.Runtime.CompilerServices;
using Millrace.Connect.Config;
using Millrace.Connect.MySql.Binlog;
using Millrace.Connect.MySql.Config;
using Millrace.Connect.MySql.Ddl;
using Millrace.Connect.MySql.Servers;
using Millrace.Connect.MySql.Sessions.Io;

namespace Millrace.Connect.MySql.History;

/// <summary>
/// Reads definitions from the server. The server knows only the present, so a definition counts for an earlier
/// position only if the binlog since then has no DDL for that table.
/// </summary>
internal sealed class CatalogReader(Server server)
{
    /// <summary>The condition for the tables with rows in information_schema.TABLES.</summary>
    public const string HasRows = "TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED')";

    private const string ChangedByDdl = "later DDL changes it at ";

    private static readonly string[] SystemDatabases = ["mysql", "sys", "information_schema", "performance_schema"];

    private static readonly string[] ScopeProperties =
        ["database.include.list", "database.exclude.list", "signal.data.collection"];

    private readonly ConnectorConfig _config = server.Context.Config;
    private readonly UserPattern[] _included =
        [.. server.Context.Config.Regexes(MySqlProperties.DatabaseIncludeList)];
    private readonly UserPattern[] _excluded =
        [.. server.Context.Config.Regexes(MySqlProperties.DatabaseExcludeList)];

    /// <inheritdoc cref="SchemaHistory.Scope"/>
    public string Scope => string.Join('\n', ScopeProperties
        .Concat(_config[MySqlProperties.OnlyCapturedTables] ? ["table.include.list", "table.exclude.list"] : [])
        .Select(name => _config.All[name]).Concat(server.Context.Tables.Added.Order(StringComparer.Ordinal)));

    /// <summary>The statements that the last <see cref="CompleteAsync"/> read, by table.</summary>
    public Dictionary<TableName, string> Statements { get; } = [];

    /// <summary>The default collation of each database that the last <see cref="CompleteAsync"/> read.</summary>
    public SortedDictionary<string, string> Collations { get; } = new(StringComparer.Ordinal);

    public static bool IsSystem(string database) =>
        SystemDatabases.Contains(database, StringComparer.OrdinalIgnoreCase);

    /// <summary>Whether an error means that a table is gone or that the user may not read it.</summary>
    public static bool IsAboutTable(MySqlServerException error) => error.Code is 1044 or 1049 or 1142 or 1143 or 1146;

    /// <summary>Parses the result of SHOW CREATE TABLE.</summary>
    public static DeclaredTable Parse(Server server, TableName name, string sql)
    {
        var catalog = new Catalog(_ => true, ignoresCase: true);
        catalog.Apply(sql.StartsWith("CREATE TABLE", StringComparison.Ordinal)
            ? StatementParser.Parse(sql, server.Session(name.Database)) : new OtherStatement());
        return (catalog.Find(name) ?? new DeclaredTable(name) { Unknown = "it is not a table" }) with { Name = name };
    }

    /// <summary>Whether a definition is unknown because DDL follows the catalog's position.</summary>
    public static bool IsChangedLater(DeclaredTable table) =>
        table.Unknown?.StartsWith(ChangedByDdl, StringComparison.Ordinal) == true;

    /// <summary>Whether a statement may change the definitions of the tables that it names.</summary>
    public static bool Redefines(Statement statement) => statement
        is not (TruncateTable or RowStatement { Creates: false } or AlterTable { Edit.KeepsDefinition: true });

    /// <summary>Whether the server lists a table with rows of this name, as opposed to a view or nothing.</summary>
    public async Task<bool> ExistsAsync(TableName name, CancellationToken cancellation) =>
        await server.QueryAsync($"SELECT 1 FROM information_schema.TABLES WHERE {HasRows} "
            + $"AND TABLE_SCHEMA = {Literal(name.Database)} AND TABLE_NAME = {Literal(name.Table)}",
            cancellation) is not [];

    /// <summary>A table's present definition; null if it does not exist or the user may not read it.</summary>
    public async Task<DeclaredTable?> ReadAsync(TableName name, CancellationToken cancellation)
    {
        try
        {
            var create = await server.QueryAsync($"SHOW CREATE TABLE {name.Quoted()}", cancellation);
            return Parse(server, name, create[0][1]!);
        }
        catch (MySqlServerException e) when (IsAboutTable(e))
        {
            return null;
        }
    }

    public bool IsCaptured(TableName name) =>
        !IsSystem(name.Database) && server.Context.Tables.Includes(name.Database, name.Table);

    public Catalog NewCatalog() => new(IsTracked, server.Setting("lower_case_table_names") != "0");

    /// <summary>Adds the definitions that the catalog lacks, as far as they can be known for its position.</summary>
    /// <param name="catalog">The catalog to complete.</param>
    /// <param name="position">The catalog's position.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    public async Task CompleteAsync(Catalog catalog, BinlogPosition position, CancellationToken cancellation)
    {
        var present = await ReadMissingAsync(catalog, cancellation);
        var changedDatabases = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        await foreach (var (statement, place) in StatementsAfterAsync(position, cancellation))
        {
            var changed = statement switch
            {
                _ when !Redefines(statement) => [],
                DropDatabase or CreateDatabase { Replaces: true } =>
                    [.. present.Tables.Select(table => table.Name).Where(name =>
                        name.Database.Equals(DatabaseOf(statement), StringComparison.OrdinalIgnoreCase))],
                _ => statement.Tables,
            };
            foreach (var name in changed.Where(name => present.Find(name) is not { Unknown: not null }))
                present.Put(new DeclaredTable(name) { Unknown = ChangedByDdl + place });
            if (DatabaseOf(statement) is { } database && IsTracked(new TableName(database, "")))
                changedDatabases.Add(database);
        }
        foreach (var table in present.Tables.Where(it => catalog.Find(it.Name) is null or { Unknown: not null }))
            catalog.Put(table);
        foreach (var (name, charset) in present.Databases)
        {
            if (!changedDatabases.Contains(name) && catalog.CharsetOf(name) is null)
                catalog.PutDatabase(name, charset);
        }
        catalog.IsComplete = changedDatabases.Count == 0;
    }

    /// <summary>
    /// Finds the captured tables that existed at the catalog's position although it lacks them, as after a GRANT.
    /// </summary>
    public async Task<List<TableName>> RevealedAsync(
        Catalog catalog, BinlogPosition position, CancellationToken cancellation)
    {
        var found = new List<TableName>();
        foreach (var row in await server.QueryAsync("SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES "
            + $"WHERE {HasRows}", cancellation))
        {
            var name = new TableName(row[0]!, row[1]!);
            if (IsCaptured(name) && catalog.Find(name) is null or { Unknown: DeclaredTable.NotListed }
                && await IsReadableAsync(name, cancellation))
                found.Add(name);
        }
        if (found.Count == 0)
            return found;
        await foreach (var (statement, _) in StatementsAfterAsync(position, cancellation))
        {
            IReadOnlyList<TableName> created = statement switch
            {
                CreateTable or RowStatement { Creates: true } => statement.Tables,
                RenameTables rename => [.. rename.Pairs.Select(pair => pair.To)],
                AlterTable { Edit.NewName: { } name } => [name],
                _ => [],
            };
            found.RemoveAll(table => created.Select(catalog.KeyOf).Contains(catalog.KeyOf(table)));
            if (found.Count == 0)
                break;
        }
        return found;
    }

    /// <summary>The statements from a position to the binlog's end, each with its file and offset.</summary>
    public async IAsyncEnumerable<(Statement, BinlogPosition Place)> StatementsAfterAsync(
        BinlogPosition position, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var isHere = position.Server == server.Identity;
        if (isHere && position.Covers(await server.EndAsync(cancellation)))
            yield break;
        await foreach (var next in server.ScanAsync(isHere ? position with { Gtids = null } : position, cancellation))
        {
            if (next.Kind == EventKind.Query && !next.Sql.Span.SequenceEqual("BEGIN"u8))
                yield return ((await server.ParseAsync(next, cancellation)).Statement,
                    new BinlogPosition(next.File, next.Start) { Server = server.Identity });
        }
    }

    public static string? DatabaseOf(Statement statement) => statement switch
    {
        CreateDatabase create => create.Name,
        AlterDatabase alter => alter.Name,
        DropDatabase drop => drop.Name,
        _ => null,
    };

    private static string Literal(string text) =>
        $"'{text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("'", "''", StringComparison.Ordinal)}'";

    private bool IsTracked(TableName name)
    {
        if (name.Table.Length > 0 && IsCaptured(name))
            return true;
        return !IsSystem(name.Database) && (name.Table.Length == 0 || !_config[MySqlProperties.OnlyCapturedTables])
            && (_included.Length > 0 ? _included.Any(it => it.IsMatch(name.Database))
                : !_excluded.Any(it => it.IsMatch(name.Database)));
    }

    /// <summary>The query also waits for a running CREATE TABLE, which is in the binlog afterwards.</summary>
    private async Task<bool> IsReadableAsync(TableName name, CancellationToken cancellation)
    {
        try
        {
            await server.QueryAsync($"SELECT 1 FROM {name.Quoted()} LIMIT 0", cancellation);
            return true;
        }
        catch (MySqlServerException e) when (IsAboutTable(e))
        {
            return false;
        }
    }

    private async Task<Catalog> ReadMissingAsync(Catalog known, CancellationToken cancellation)
    {
        var present = NewCatalog();
        foreach (var row in await server.QueryAsync("SELECT SCHEMA_NAME, DEFAULT_CHARACTER_SET_NAME, "
            + "DEFAULT_COLLATION_NAME FROM information_schema.SCHEMATA", cancellation))
        {
            present.PutDatabase(row[0]!, DataTypes.Charset(row[1]!));
            if (present.CharsetOf(row[0]!) is not null)
                Collations[row[0]!] = row[2]!;
        }
        foreach (var row in await server.QueryAsync("SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES "
            + "WHERE TABLE_TYPE NOT IN ('VIEW', 'SYSTEM VIEW', 'TEMPORARY')", cancellation))
        {
            var name = new TableName(row[0]!, row[1]!);
            if (!IsTracked(name) || known.Find(name) is { Unknown: null })
                continue;
            try
            {
                var sql = (await server.QueryAsync($"SHOW CREATE TABLE {name.Quoted()}", cancellation))[0][1]!;
                present.Put(Parse(server, name, Statements[name] = sql));
            }
            catch (MySqlServerException e) when (IsAboutTable(e))
            {
                present.Put(new DeclaredTable(name) { Unknown = e.Message });
            }
        }
        return present;
    }
}
