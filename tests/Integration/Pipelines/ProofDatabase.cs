using System.Data.Common;
using System.Globalization;
using System.Text.Json;
using Millrace.Integration.Connect;
using Millrace.Integration.Sinks.Jdbc;
using Npgsql;

namespace Millrace.Integration.Pipelines;

/// <summary>The database shop in a PostgreSQL or MySQL server of its own, read through that product's driver.</summary>
internal sealed class ProofDatabase : IAsyncDisposable
{
    private readonly PrivatePostgres? _postgres;
    private readonly PrivateMySql? _mysql;

    private ProofDatabase(PrivatePostgres? postgres, PrivateMySql? mysql) => (_postgres, _mysql) = (postgres, mysql);

    public bool IsPostgres => _postgres is not null;

    public string Url => IsPostgres ? $"postgresql://postgres@127.0.0.1:{_postgres!.Port}/shop"
        : $"mysql://root@127.0.0.1:{_mysql!.Port}/shop";

    public static async Task<ProofDatabase> StartAsync(string product)
    {
        if (product == "mysql")
            return new ProofDatabase(null, await PrivateMySql.StartWithBinlogAsync(product));
        PrivatePostgres.Require();
        var postgres = await PrivatePostgres.StartAsync();
        await postgres.CreateDatabaseAsync("shop");
        return new ProofDatabase(postgres, null);
    }

    /// <summary>Runs a script in the product's own command-line client.</summary>
    public Task LoadAsync(string script) => _postgres?.PsqlAsync("shop", script) ?? _mysql!.ScriptAsync(script);

    public async Task KillAndBootAsync()
    {
        await (_postgres?.KillAsync() ?? _mysql!.KillAsync());
        await (_postgres?.BootAsync() ?? _mysql!.BootAsync());
    }

    public async Task<DbConnection> OpenAsync()
    {
        DbConnection connection = _postgres is null ? _mysql!.Connection()
            : new NpgsqlConnection(_postgres.ConnectionString("shop") + ";Pooling=false");
        try
        {
            await connection.OpenAsync();
            return connection;
        }
        catch
        {
            await connection.DisposeAsync();
            throw;
        }
    }

    /// <summary>Returns each row as a line in which equal values of both products have equal text.</summary>
    public static async Task<List<string>> QueryAsync(DbConnection connection, string sql)
    {
        await using var command = connection.CreateCommand();
        command.CommandText = sql;
        await using var reader = await command.ExecuteReaderAsync();
        var rows = new List<string>();
        while (await reader.ReadAsync())
            rows.Add(string.Join('|', Enumerable.Range(0, reader.FieldCount)
                .Select(i => TextOf(reader.GetValue(i), reader.GetDataTypeName(i)))));
        return rows;
    }

    public async Task<List<string>> QueryAsync(string sql)
    {
        await using var connection = await OpenAsync();
        return await QueryAsync(connection, sql);
    }

    /// <summary>The tables without partitions, and without the sink's own.</summary>
    public async Task<List<string>> TablesAsync() => [.. (await QueryAsync(IsPostgres
            ? "SELECT relname FROM pg_class WHERE relnamespace = 'public'::regnamespace AND relkind IN ('r', 'p') "
                + "AND NOT relispartition"
            : "SELECT table_name FROM information_schema.tables WHERE table_schema = 'shop' AND table_type <> 'VIEW'"))
        .Where(name => !name.StartsWith("millrace_", StringComparison.Ordinal)).Order(StringComparer.Ordinal)];

    /// <summary>The names of a table's columns, and then its rows in the order of their text.</summary>
    public async Task<List<string>> RowsAsync(string table)
    {
        var columns = (await QueryAsync("SELECT column_name, data_type FROM information_schema.columns WHERE "
                + $"table_schema IN ('public', 'shop') AND table_name = '{table}'"))
            .Select(line => line.Split('|')).OrderBy(column => column[0], StringComparer.Ordinal).ToList();
        var selected = columns.Select(it => Quote(it[0]) + (it[1] is "USER-DEFINED" or "tsvector" ? "::text" : ""));
        var rows = await QueryAsync($"SELECT {string.Join(", ", selected)} FROM {Quote(table)}");
        return [string.Join('|', columns.Select(column => column[0])), .. rows.Order(StringComparer.Ordinal)];
    }

    public string Quote(string name) => IsPostgres ? $"\"{name}\"" : $"`{name}`";

    public ValueTask DisposeAsync() => _postgres?.DisposeAsync() ?? _mysql!.DisposeAsync();

    private static string? TextOf(object value, string type) => value switch
    {
        DBNull => @"\N",
        bool flag => flag ? "1" : "0",
        DateOnly day => TextOf(day.ToDateTime(default), type),
        DateTime time => time.ToString("yyyy-MM-dd HH:mm:ss.ffffff", CultureInfo.InvariantCulture),
        decimal number => number.ToString("G29", CultureInfo.InvariantCulture),
        byte[] bytes when type == "GEOMETRY" => $"SRID={BitConverter.ToInt32(bytes)};{Convert.ToHexString(bytes[4..])}",
        byte[] bytes => Convert.ToHexString(bytes),
        string[] items => JsonSerializer.Serialize(items),
        string json when type == "JSON" => JsonSerializer.Serialize(JsonElement.Parse(json)),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture),
    };
}
