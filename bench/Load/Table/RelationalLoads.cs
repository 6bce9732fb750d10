using System.Diagnostics;
using System.Text;
using Millrace.Integration.Connect;
using Millrace.Integration.Sinks;
using Millrace.Integration.Sinks.Jdbc;
using MySqlConnector;
using Npgsql;

namespace Millrace.Load.Table;

/// <summary>Upserts against one COPY of prepared text into a table with the same primary key.</summary>
internal sealed class PostgresLoad : SinkLoad
{
    public override string Title => "PostgreSQL beside COPY";

    internal static byte[] TabSeparated(IEnumerable<ContractRow> rows) => Encoding.UTF8.GetBytes(
        string.Concat(rows.Select(row => $"{row.Id}\t{row.Seq}\t{row.Name}\t{row.Body}\t{row.Odd}\n")));

    public override async Task<SinkTarget> StartTargetAsync() =>
        new PostgresTarget(await PrivatePostgres.StartAsync(), Delivery.Keyed);

    public override async Task<TimeSpan> BulkLoadAsync(
        SinkTarget target, string topic, IReadOnlyList<ContractRow> rows)
    {
        var (postgres, text) = ((SqlTarget)target, TabSeparated(rows));
        await postgres.QueryAsync($"CREATE TABLE IF NOT EXISTS bulk (LIKE {SqlTarget.TableOf(topic)} INCLUDING ALL)");
        await using var connection = (NpgsqlConnection)postgres.Connection();
        await connection.OpenAsync();
        var start = Stopwatch.GetTimestamp();
        await using (var copy = await connection.BeginTextImportAsync("COPY bulk FROM STDIN"))
        {
            for (var at = 0; at < text.Length; at += 1 << 16)
                await copy.BaseStream.WriteAsync(text.AsMemory(at, Math.Min(1 << 16, text.Length - at)));
        }
        return Stopwatch.GetElapsedTime(start);
    }
}

/// <summary>Upserts against one LOAD DATA LOCAL of prepared text into a table with the same primary key.</summary>
internal class MySqlLoad(string product) : SinkLoad
{
    public override string Title => $"{(product == "mysql" ? "MySQL" : "MariaDB")} beside LOAD DATA";

    public override int Rows => Plan.Rows / 4;

    public override async Task<SinkTarget> StartTargetAsync() =>
        new MySqlTarget(await PrivateMySql.StartAsync(product), Delivery.Keyed);

    public override async Task<TimeSpan> BulkLoadAsync(
        SinkTarget target, string topic, IReadOnlyList<ContractRow> rows)
    {
        var mysql = (SqlTarget)target;
        using var text = new MemoryStream(PostgresLoad.TabSeparated(rows));
        await mysql.QueryAsync($"CREATE TABLE IF NOT EXISTS bulk_load LIKE {SqlTarget.TableOf(topic)}");
        await using var connection = (MySqlConnection)mysql.Connection();
        await connection.OpenAsync();
        var start = Stopwatch.GetTimestamp();
        var loader = new MySqlBulkLoader(connection) { TableName = "bulk_load", SourceStream = text, Local = true };
        Assert.Equal(rows.Count, await loader.LoadAsync());
        return Stopwatch.GetElapsedTime(start);
    }
}

/// <summary>Upserts against INSERTs of prepared text, with a thousand rows each, in one transaction.</summary>
internal sealed class MySqlInserts() : MySqlLoad("mysql")
{
    public override string Title => "MySQL beside bare INSERTs";

    public override async Task<TimeSpan> BulkLoadAsync(
        SinkTarget target, string topic, IReadOnlyList<ContractRow> rows)
    {
        var mysql = (SqlTarget)target;
        var statements = rows.Select(row => $"('{row.Id}', {row.Seq}, '{row.Name}', '{row.Body}', '{row.Odd}')")
            .Chunk(1000).Select(values => $"INSERT INTO bulk_load VALUES {string.Join(',', values)}").ToList();
        await mysql.QueryAsync($"CREATE TABLE IF NOT EXISTS bulk_load LIKE {SqlTarget.TableOf(topic)}");
        await using var connection = (MySqlConnection)mysql.Connection();
        await connection.OpenAsync();
        var start = Stopwatch.GetTimestamp();
        foreach (var statement in statements.Prepend("BEGIN").Append("COMMIT"))
        {
            await using var command = new MySqlCommand(statement, connection);
            await command.ExecuteNonQueryAsync();
        }
        return Stopwatch.GetElapsedTime(start);
    }
}
