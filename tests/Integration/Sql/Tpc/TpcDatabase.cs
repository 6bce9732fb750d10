using System.Diagnostics.CodeAnalysis;
using Millrace.Integration.Connect;
using Npgsql;

namespace Millrace.Integration.Sql.Tpc;

/// <summary>A query of a benchmark, named q01, q02 and so on.</summary>
internal sealed record TpcQuery(string Name, string Sql);

/// <summary>A table, with lists of its columns.</summary>
/// <param name="Values">The columns outside the key.</param>
internal sealed record TpcTable(string Name, string Key, string Values);

/// <summary>
/// TPC-H or TPC-DS in PostgreSQL, from the folder that MILLRACE_TPC names; see docs/internals/contributing.md.
/// </summary>
[SuppressMessage("Security", "CA2100", Justification = "The test writes the statements.")]
internal sealed class TpcDatabase : IAsyncDisposable
{
    private TpcDatabase(string name, NpgsqlConnection connection, IReadOnlyList<TpcQuery> queries)
    {
        Name = name;
        Connection = connection;
        Queries = queries;
    }

    /// <summary>The database's name in PostgreSQL.</summary>
    public string Name { get; }

    public NpgsqlConnection Connection { get; }

    /// <summary>All queries, or those whose numbers MILLRACE_QUERIES lists.</summary>
    public IReadOnlyList<TpcQuery> Queries { get; }

    public List<TpcTable> Tables { get; } = [];

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    /// <param name="benchmark">h or ds.</param>
    public static async Task<TpcDatabase> LoadAsync(PrivatePostgres postgres, string benchmark)
    {
        var root = Environment.GetEnvironmentVariable("MILLRACE_TPC");
        Assert.SkipWhen(string.IsNullOrEmpty(root), "MILLRACE_TPC is not set");
        var folder = Path.Combine(root, benchmark);
        var name = $"tpc{benchmark}";
        await postgres.CreateDatabaseAsync(name);
        var schema = await File.ReadAllTextAsync(Path.Combine(folder, "schema.sql"), Cancellation);
        var database = new TpcDatabase(name, await postgres.HoldAsync(name, schema), QueriesIn(folder));
        var tables = await QueryRows.ReadAsync(database.Connection, """
            SELECT conrelid::regclass,
                string_agg(attname, ', ' ORDER BY attnum) FILTER (WHERE attnum = ANY (conkey)),
                string_agg(attname, ', ' ORDER BY attnum) FILTER (WHERE attnum <> ALL (conkey))
            FROM pg_constraint JOIN pg_attribute ON attrelid = conrelid AND attnum > 0
            WHERE contype = 'p' AND connamespace = 'public'::regnamespace GROUP BY 1
            """);
        database.Tables.AddRange(
            tables.Select(row => row.Split('|')).Select(it => new TpcTable(it[0], it[1], it[2])));
        foreach (var table in database.Tables)
            await database.CopyAsync(table.Name, Path.Combine(folder, "data", $"{table.Name}.tbl"));
        await database.RunAsync(benchmark == "h" ? "CREATE INDEX ON lineitem (l_partkey); ANALYZE" : "ANALYZE");
        return database;
    }

    public async Task RunAsync(string sql)
    {
        await using var command = new NpgsqlCommand(sql, Connection) { CommandTimeout = 0 };
        await command.ExecuteNonQueryAsync(Cancellation);
    }

    /// <summary>Deletes about one row in twenty from each table, in one transaction.</summary>
    public Task DeleteSomeAsync() => RunAsync(string.Concat(Tables.Select(table => $"""
        CREATE TEMPORARY TABLE gone_{table.Name} AS SELECT * FROM {table.Name} t WHERE hashtext(t::text) % 20 = 0;
        DELETE FROM {table.Name} WHERE ({table.Key}) IN (SELECT {table.Key} FROM gone_{table.Name});
        """)));

    /// <summary>
    /// Gives as many rows the values of a deleted one, and then inserts the deleted rows again. Dates are not updated,
    /// since a query relies on their being unique.
    /// </summary>
    public Task UpdateAndInsertAsync() => RunAsync(string.Concat(Tables.Select(table => $"""
        UPDATE {table.Name} t SET ({table.Values}) = (SELECT {table.Values} FROM (SELECT (pair.gone).*) g)
        FROM (SELECT place, gone
            FROM (SELECT ctid AS place, row_number() OVER (ORDER BY hashtext(t::text)) AS n FROM {table.Name} t) kept
            JOIN (SELECT gone, row_number() OVER (ORDER BY {table.Key}) AS n FROM gone_{table.Name} gone) g USING (n)
        ) pair WHERE t.ctid = pair.place AND '{table.Name}' <> 'date_dim';
        INSERT INTO {table.Name} TABLE gone_{table.Name};
        """)));

    public ValueTask DisposeAsync() => Connection.DisposeAsync();

    private static List<TpcQuery> QueriesIn(string folder)
    {
        var chosen = Environment.GetEnvironmentVariable("MILLRACE_QUERIES")?.Split(',')
            .Select(it => it.PadLeft(2, '0'));
        return
        [
            .. Directory.GetFiles(Path.Combine(folder, "queries")).Order(StringComparer.Ordinal)
                .Select(path => (Number: Path.GetFileNameWithoutExtension(path).TrimStart('q'), Path: path))
                .Where(file => chosen?.Contains(file.Number) ?? true)
                .Select(file => new TpcQuery($"q{file.Number}", File.ReadAllText(file.Path).TrimEnd().TrimEnd(';'))),
        ];
    }

    /// <summary>The generators end each line with the delimiter, and write ISO 8859-1.</summary>
    private async Task CopyAsync(string table, string path)
    {
        await using var writer = await Connection.BeginTextImportAsync(
            $"COPY {table} FROM STDIN (DELIMITER '|', NULL '')", Cancellation);
        foreach (var line in File.ReadLines(path, System.Text.Encoding.Latin1))
            await writer.WriteLineAsync(line[..^1]);
    }
}
