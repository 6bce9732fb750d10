using System.Data.Common;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Millrace.Integration.Connect;
using Millrace.Integration.Sinks.Jdbc;
using Npgsql;

namespace Millrace.Integration.Migrations;

/// <summary>A database in PostgreSQL, MySQL or MariaDB, read through its own driver.</summary>
internal sealed partial class TestDatabase(string product, int port, string name, Func<DbConnection> connect)
{
    private const string PostgresTables = "SELECT relname, oid::regclass::text FROM pg_class WHERE oid >= 16384 "
        + "AND relpersistence <> 't' "
        + "AND relkind IN ('r', 'p') AND NOT relispartition AND relname NOT LIKE 'millrace%'";

    private const string MySqlTables = "SELECT table_name, concat('`', table_name, '`') FROM information_schema.tables "
        + "WHERE table_schema = DATABASE() AND table_name NOT LIKE 'millrace%'";

    /// <summary>The columns, indexes, constraints, partitions and labels of table $1.</summary>
    private const string PostgresDefinition = """
        SELECT concat_ws(' ', attname, format_type(atttypid, atttypmod), attnotnull, attidentity, attgenerated,
            attcollation::regcollation, pg_get_expr(adbin, adrelid),
            ARRAY(SELECT enumlabel FROM pg_enum WHERE enumtypid = atttypid ORDER BY enumsortorder))
          FROM pg_attribute LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
          WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped
        UNION ALL SELECT pg_get_indexdef(indexrelid) FROM pg_index WHERE indrelid = $1 AND NOT indisprimary
        UNION ALL SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = $1
        UNION ALL SELECT relid::text FROM pg_partition_tree($1)
        """;

    public string Product => product;

    public bool IsPostgres => product == "postgresql";

    public string Url => $"{product}://{User}@127.0.0.1:{port}/{name}";

    private string User => IsPostgres ? "postgres" : "root";

    public static async Task<TestDatabase> CreateAsync(PrivatePostgres server, string name)
    {
        await server.CreateDatabaseAsync(name);
        return new("postgresql", server.Port, name, () => new NpgsqlConnection(server.ConnectionString(name)));
    }

    public static async Task<TestDatabase> CreateAsync(PrivateMySql server, string name)
    {
        await server.ScriptAsync($"CREATE DATABASE {name}");
        return new(server.Product, server.Port, name, () => server.Connection(name));
    }

    public Dictionary<string, string> CaptureProperties()
    {
        var properties = new Dictionary<string, string>
        {
            ["connector.class"] = "io.debezium.connector." + (IsPostgres ? "postgresql.PostgresConnector"
                : product == "mysql" ? "mysql.MySqlConnector" : "mariadb.MariaDbConnector"),
            ["database.hostname"] = "127.0.0.1",
            ["database.port"] = $"{port}",
            ["database.user"] = User,
        };
        return IsPostgres
            ? new(properties)
            {
                ["database.dbname"] = name,
                ["slot.name"] = name,
                ["publish.via.partition.root"] = "true",
                ["gap.check.interval.ms"] = "500",
            }
            : new(properties) { ["database.include.list"] = name, ["include.schema.changes"] = "false" };
    }

    public Dictionary<string, string> SinkProperties() => SqlTarget.Upserting(
        $"jdbc:{product}://127.0.0.1:{port}/{name}?" + (IsPostgres ? "options=-c%20session_replication_role=replica"
            : "sessionVariables=foreign_key_checks=0&allowPublicKeyRetrieval=true"), User);

    /// <summary>Runs each text by itself. In PostgreSQL the statements of one text are one transaction.</summary>
    public async Task RunAsync(params IEnumerable<string> statements)
    {
        foreach (var sql in statements)
            await LinesAsync(sql);
    }

    /// <summary>Returns the rows in order. With names, the columns' order does not matter.</summary>
    public async Task<List<string>> LinesAsync(string sql, bool withNames = false)
    {
        await using var connection = connect();
        await connection.OpenAsync();
        await using var command = connection.CreateCommand();
        command.CommandText = sql;
        if (command is NpgsqlCommand postgres)
            postgres.AllResultTypesAreUnknown = true;
        await using var reader = await command.ExecuteReaderAsync();
        var lines = new List<string>();
        do
        {
            while (await reader.ReadAsync())
            {
                var cells = Enumerable.Range(0, reader.FieldCount).Select(Cell);
                lines.Add(string.Join('|', withNames ? cells.Order(StringComparer.Ordinal) : cells));
            }
        }
        while (await reader.NextResultAsync());
        return [.. lines.Order(StringComparer.Ordinal)];

        string Cell(int i) => (withNames ? $"{reader.GetName(i)}=" : "")
            + (reader.IsDBNull(i) ? "NULL" : Convert.ToString(reader.GetValue(i), CultureInfo.InvariantCulture));
    }

    /// <summary>All tables with their rows, and with their definitions if asked.</summary>
    public async Task<string> ContentsAsync(bool withDdl)
    {
        var text = new StringBuilder();
        foreach (var names in (await LinesAsync(IsPostgres ? PostgresTables : MySqlTables)).Select(it => it.Split('|')))
        {
            text.AppendLine(names[0]);
            var definition = !IsPostgres ? $"SHOW CREATE TABLE {names[1]}"
                : PostgresDefinition.Replace("$1", $"'{names[1]}'::regclass", StringComparison.Ordinal);
            if (withDdl)
                text.AppendJoin('\n', await LinesAsync(definition)).AppendLine();
            text.AppendJoin('\n', await LinesAsync($"SELECT * FROM {names[1]}", withNames: true)).AppendLine();
        }
        return Counter().Replace(text.ToString(), "");
    }

    /// <summary>Returns the error if a migration takes a table away meanwhile.</summary>
    public async Task<string> TryContentsAsync(bool withDdl)
    {
        try
        {
            return await ContentsAsync(withDdl);
        }
        catch (DbException e)
        {
            return e.Message;
        }
    }

    [GeneratedRegex(@" AUTO_INCREMENT=\d+")]
    private static partial Regex Counter();
}
