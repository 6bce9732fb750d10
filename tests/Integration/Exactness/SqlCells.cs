using System.Collections.Concurrent;
using System.Globalization;
using Npgsql;

namespace Millrace.Integration.Exactness;

/// <summary>Reads the cases' topics as tables of streaming SQL, through PostgreSQL's driver.</summary>
internal sealed class SqlCells(int port) : IAsyncDisposable
{
    private readonly ConcurrentQueue<string> _notices = [];
    private readonly NpgsqlConnection _connection = new(
        $"Host=127.0.0.1;Port={port};Database=millrace;Username=ann;Timeout=120;Command Timeout=120;"
        + "GSS Encryption Mode=Disable;Pooling=false");

    public async Task OpenAsync()
    {
        _connection.Notice += (_, notice) => _notices.Enqueue(notice.Notice.MessageText);
        await _connection.OpenAsync();
    }

    /// <summary>
    /// Returns a topic's rows, and whether a notice has named the value's column. The columns come from the records'
    /// schema, unless the case declares one.
    /// </summary>
    public async Task<(List<Cell> Cells, bool HasRefusal)> ReadAsync(ColumnCase column, string topic, string format)
    {
        var table = topic.Replace('.', '_');
        await QueryAsync($"CREATE TABLE {table} "
            + (column.SqlType is null ? "" : $"(_id int PRIMARY KEY, n int, v {column.SqlType}) ")
            + $"WITH (topic = '{topic}', format = 'debezium-{format}')");
        _notices.Clear();
        var value = !column.IsArray ? "v" : column.Family == Family.Json ? "to_jsonb(v::text[])" : "to_jsonb(v)";
        var cells = await QueryAsync($"SELECT {(column.SqlType is null ? "id" : "_id")}, n, {value} FROM {table}");
        var hasRefusal = _notices.Any(notice => notice.Contains("column \"v\"", StringComparison.Ordinal));
        await QueryAsync($"DROP TABLE {table}"); // the whole table has more cases than a server takes objects
        return (cells, hasRefusal);
    }

    public ValueTask DisposeAsync() => _connection.DisposeAsync();

    private async Task<List<Cell>> QueryAsync(string sql)
    {
        await using var command = new NpgsqlCommand(sql, _connection) { AllResultTypesAreUnknown = true };
        await using var reader = await command.ExecuteReaderAsync();
        var cells = new List<Cell>();
        while (await reader.ReadAsync())
            cells.Add(new Cell(Number(0), Number(1), reader.IsDBNull(2) ? null : reader.GetString(2)));
        return cells;

        long Number(int index) => long.Parse(reader.GetString(index), CultureInfo.InvariantCulture);
    }
}
