using System.Data.Common;
using System.Globalization;
using Millrace.Integration.Connect;
using Millrace.Integration.Sinks.Jdbc;

namespace Millrace.Integration.Exactness;

/// <summary>A row of a case's table, as a driver reads it.</summary>
/// <param name="Updates">The column n, which an update changes without touching the value.</param>
/// <param name="Value">The value in one of the <see cref="Forms"/>.</param>
internal sealed record Cell(long Id, long Updates, string? Value)
{
    /// <summary>PostgreSQL's own text of the value, MySQL's bytes of it, or MongoDB's bytes of the document.</summary>
    public string? OwnForm { get; init; }
}

/// <summary>A database with a table for each case, of which the connector's snapshot and stream each get all values.
/// </summary>
internal abstract class ValueSource
{
    /// <summary>The first id of the rows that are written while the connector streams.</summary>
    public const int Streamed = 100;

    public abstract Dictionary<string, string> Properties { get; }

    /// <summary>The part of a topic's name between the prefix and the table.</summary>
    public abstract string Schema { get; }

    /// <summary>The properties with which a sink gets rows from the source's events.</summary>
    public virtual string[] Flattening => [];

    public abstract Task CreateAsync(IReadOnlyList<ColumnCase> cases);

    /// <summary>Inserts all values again, and updates the column n of one row.</summary>
    public abstract Task ChangeAsync(IReadOnlyList<ColumnCase> cases);

    public abstract Task<List<Cell>> ReadAsync(ColumnCase column);
}

internal abstract class RelationalSource : ValueSource
{
    public override Task ChangeAsync(IReadOnlyList<ColumnCase> cases) => RunAsync(string.Concat(cases.Select(column =>
        Insert(column, Streamed) + $"UPDATE {column.Table} SET n = 1 WHERE id = {column.Rows.Count() - 1};")));

    protected string Insert(ColumnCase column, int firstId) => $"INSERT INTO {column.Table} VALUES "
        + string.Join(',', column.Rows.Select((value, i) => $"({firstId + i}, 0, {Cast(value, column)})")) + ";";

    protected abstract string Cast(string value, ColumnCase column);

    protected abstract Task RunAsync(string statements);
}

internal sealed class PostgresSource(PrivatePostgres server, string database) : RelationalSource
{
    public override Dictionary<string, string> Properties => ConnectorUnderTest.Properties(server, database, database);

    public override string Schema => "public";

    public static string Tables(IEnumerable<ColumnCase> cases, string prefix = "") => string.Concat(cases.Select(
        column => $"CREATE TABLE {prefix}{column.Table} (id int PRIMARY KEY, n int, v {column.Type});"));

    /// <summary>Reads a table (id, n, v) of any database of PostgreSQL.</summary>
    public static async Task<List<Cell>> ReadAsync(DbConnection connection, string table)
    {
        await using var _ = connection;
        await connection.OpenAsync();
        await using var command = connection.CreateCommand();
        command.CommandText = $"""
            SET intervalstyle = iso_8601; SET timezone = 'UTC';
            SELECT id::int8, n::int8, CASE WHEN v::text IS NOT NULL THEN format('%s', v) END, pg_typeof(v)::text,
              CASE WHEN pg_typeof(v)::text ~ '^jsonb?\[' THEN to_json(v::text::text[]) ELSE to_json(v) END::text
            FROM {table}
            """;
        await using var reader = await command.ExecuteReaderAsync();
        var cells = new List<Cell>();
        while (await reader.ReadAsync())
        {
            var text = reader.IsDBNull(2) ? null : reader.GetString(2);
            var isContainer = reader.GetString(3) is "hstore" or "pair" or [.., '[', ']'];
            var value = text is not null && isContainer ? reader.GetString(4) : text;
            if (text is ['[', '0', ':', ..] && isContainer)
                value = $"[\"from 0\", {value}]"; // JSON alone would hide the bounds
            cells.Add(new Cell(reader.GetInt64(0), reader.GetInt64(1), value)
            {
                OwnForm = text,
            });
        }
        return cells;
    }

    public override async Task CreateAsync(IReadOnlyList<ColumnCase> cases)
    {
        await server.CreateDatabaseAsync(database);
        await RunAsync(PostgresColumns.Definitions + Tables(cases) + string.Concat(cases.Select(column =>
            (column.Large is null ? "" : $"ALTER TABLE {column.Table} ALTER v SET STORAGE EXTERNAL;")
            + Insert(column, 0))));
    }

    public override Task<List<Cell>> ReadAsync(ColumnCase column) =>
        ReadAsync(new Npgsql.NpgsqlConnection(server.ConnectionString(database)), column.Table);

    protected override string Cast(string value, ColumnCase column) => $"({value})::{column.Type}";

    protected override Task RunAsync(string statements) => server.SqlAsync(database, statements);
}

internal sealed class MySqlSource(PrivateMySql server, string database) : RelationalSource
{
    public override Dictionary<string, string> Properties => new()
    {
        ["connector.class"] = "io.debezium.connector.mysql.MySqlConnector",
        ["topic.prefix"] = database,
        ["database.hostname"] = "127.0.0.1",
        ["database.port"] = $"{server.Port}",
        ["database.user"] = "root",
        ["database.include.list"] = database,
    };

    public override string Schema => database;

    public static string Tables(IEnumerable<ColumnCase> cases, string prefix = "") => string.Concat(cases.Select(
        column => $"CREATE TABLE {prefix}{column.Table} (id int PRIMARY KEY, n int, v {column.Type} NULL);"));

    /// <summary>Reads a table (id, n, v) of any database of MySQL.</summary>
    public static async Task<List<Cell>> ReadAsync(DbConnection connection, string table)
    {
        await using var _ = connection;
        await connection.OpenAsync();
        await using var command = connection.CreateCommand();

        // As text the server gives six digits of a FLOAT, and all of them only to a prepared statement.
        command.CommandText = $"SELECT id, n, v, CAST(v AS CHAR), HEX(CAST(v AS BINARY)) FROM {table}";
        await command.PrepareAsync();
        await using var reader = await command.ExecuteReaderAsync();
        var cells = new List<Cell>();
        while (await reader.ReadAsync())
        {
            cells.Add(new Cell(reader.GetInt64(0), reader.GetInt64(1), reader.IsDBNull(2) ? null
                : reader.GetDataTypeName(2) switch
                {
                    "FLOAT" => reader.GetFloat(2).ToString(CultureInfo.InvariantCulture),
                    "BIT" => reader.GetFieldValue<ulong>(2).ToString("b", CultureInfo.InvariantCulture),
                    "GEOMETRY" => Forms.Hex(reader.GetFieldValue<byte[]>(2)[4..]), // after the reference system
                    _ when reader.GetFieldType(2) == typeof(byte[]) => Forms.Hex(reader.GetFieldValue<byte[]>(2)),
                    _ => reader.GetString(3),
                })
            {
                OwnForm = reader.IsDBNull(4) ? null : reader.GetString(4),
            });
        }
        return cells;
    }

    public override async Task CreateAsync(IReadOnlyList<ColumnCase> cases)
    {
        await server.ScriptAsync($"CREATE DATABASE {database} CHARACTER SET utf8mb4");
        await RunAsync(Tables(cases) + string.Concat(cases.Select(column => Insert(column, 0))));
    }

    public override Task<List<Cell>> ReadAsync(ColumnCase column) =>
        ReadAsync(server.Connection(database), column.Table);

    protected override string Cast(string value, ColumnCase column) => value;

    protected override Task RunAsync(string statements) =>
        server.ScriptAsync("SET sql_mode = 'STRICT_ALL_TABLES';" + statements, database);
}
