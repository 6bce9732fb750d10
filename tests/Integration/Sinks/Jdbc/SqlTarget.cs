using System.Data.Common;
using System.Globalization;
using Millrace.Integration.Connect;
using Npgsql;

namespace Millrace.Integration.Sinks.Jdbc;

/// <summary>
/// A database as the contract's target. A keyed one gets upserts under Debezium's properties, an append-only one plain
/// inserts without any key under Confluent's, so that only the stored offsets prevent duplicates.
/// </summary>
internal abstract class SqlTarget(Delivery delivery) : SinkTarget, IReleasedOffsets
{
    public const string Debezium = "io.debezium.connector.jdbc.JdbcSinkConnector";
    public const string Confluent = "io.confluent.connect.jdbc.JdbcSinkConnector";

    public override Delivery Delivery => delivery;

    public override bool KeepsDeletes => false;

    public abstract string Url { get; }

    public abstract string User { get; }

    /// <summary>The type that the sink gives to a key's text.</summary>
    protected abstract string KeyText { get; }

    public static string TableOf(string topic) => topic.Replace('.', '_');

    public static Dictionary<string, string> Upserting(string url, string user) => new()
    {
        ["connector.class"] = Debezium,
        ["connection.url"] = url,
        ["connection.username"] = user,
        ["insert.mode"] = "upsert",
        ["primary.key.mode"] = "record_key",
        ["delete.enabled"] = "true",
        ["truncate.enabled"] = "true",
        ["schema.evolution"] = "basic",
    };

    public override Task<Dictionary<string, string>> ConfigureAsync(IReadOnlyList<string> topics) =>
        Task.FromResult<Dictionary<string, string>>(delivery == Delivery.Keyed ? Upserting(Url, User)
            : new()
            {
                ["connector.class"] = Confluent,
                ["connection.url"] = Url,
                ["connection.user"] = User,
                ["auto.create"] = "true",
                ["auto.evolve"] = "true",
                ["transforms"] = "route",
                ["transforms.route.type"] = "org.apache.kafka.connect.transforms.RegexRouter",
                ["transforms.route.regex"] = @"(\w+)\.(\w+)\.(\w+)",
                ["transforms.route.replacement"] = "$1_$2_$3",
            });

    public override async Task<IReadOnlyList<TargetRow>> ReadAsync(string topic) =>
        [.. (await QueryAsync($"SELECT * FROM {Quoted(TableOf(topic))}")).Select(row => new TargetRow(row))];

    public Task StoreAsync(string connector, string topic, long offset) => QueryAsync($"""
        CREATE TABLE millrace_sink_offsets (connector {KeyText} NOT NULL, topic {KeyText} NOT NULL,
            topic_partition int NOT NULL, next_offset bigint, task_session text NOT NULL,
            PRIMARY KEY (connector, topic, topic_partition));
        INSERT INTO millrace_sink_offsets VALUES ('{connector}', '{topic}', 0, {offset}, 'a session that has ended')
        """);

    public override Task RemoveAsync(string topic, string id) =>
        QueryAsync($"DELETE FROM {TableOf(topic)} WHERE id = '{id}'");

    /// <summary>A connection that is not open yet.</summary>
    public abstract DbConnection Connection();

    public async Task<List<Dictionary<string, string?>>> QueryAsync(string sql)
    {
        await using var connection = Connection();
        await connection.OpenAsync();
        await using var command = connection.CreateCommand();
        command.CommandText = sql;
        await using var reader = await command.ExecuteReaderAsync();
        var rows = new List<Dictionary<string, string?>>();
        do
        {
            while (await reader.ReadAsync())
                rows.Add(Enumerable.Range(0, reader.FieldCount).ToDictionary(reader.GetName,
                    i => reader.IsDBNull(i) ? null
                        : Convert.ToString(reader.GetValue(i), CultureInfo.InvariantCulture)));
        }
        while (await reader.NextResultAsync());
        return rows;
    }

    /// <summary>The rows of a query, each as its values joined by bars.</summary>
    public async Task<string[]> LinesAsync(string sql) =>
        [.. (await QueryAsync(sql)).Select(row => string.Join('|', row.Values.Select(value => value ?? "NULL")))];

    protected virtual string Quoted(string table) => table;
}

/// <param name="owns">Whether the server ends with the target.</param>
internal class PostgresTarget(PrivatePostgres server, Delivery delivery, string database = "postgres", bool owns = true)
    : SqlTarget(delivery)
{
    public override string Url => $"jdbc:postgresql://127.0.0.1:{server.Port}/{database}";

    public override string User => "postgres";

    /// <summary>Debezium's class does not quote names.</summary>
    public override string? FoldedTwin => Delivery == Delivery.Keyed ? "Twin_a" : null;

    protected override string KeyText => "text";

    public override async Task<bool> CreateFoldingAsync(string topic)
    {
        await QueryAsync($"CREATE EXTENSION citext; CREATE TABLE {TableOf(topic)} (id citext PRIMARY KEY)");
        await using var connection = new NpgsqlConnection(server.ConnectionString(database));
        await connection.OpenAsync();
        await connection.ReloadTypesAsync();
        return true;
    }

    public override DbConnection Connection() => new NpgsqlConnection(server.ConnectionString(database));

    public override ContractRow Poisoned(ContractRow row) => row with { Name = "a\0b" };

    public override Task KillAsync() => server.KillAsync();

    public override Task RestartAsync() => server.BootAsync();

    public override ValueTask DisposeAsync() => owns ? server.DisposeAsync() : default;

    protected override string Quoted(string table) => $"\"{table}\"";
}

internal sealed class MySqlTarget(PrivateMySql server, Delivery delivery) : SqlTarget(delivery)
{
    public override string Url => server.Url;

    public override string User => "root";

    protected override string KeyText => "varchar(255) COLLATE utf8mb4_bin";

    public override async Task<bool> CreateFoldingAsync(string topic)
    {
        await QueryAsync($"CREATE TABLE {TableOf(topic)} (id varchar(20) COLLATE utf8mb4_general_ci PRIMARY KEY)");
        return true;
    }

    public override DbConnection Connection() => server.Connection();

    /// <summary>A key that only the server refuses, so that the runtime has to halve the batch.</summary>
    public override ContractRow? Poisoned(ContractRow row) =>
        Delivery == Delivery.Keyed ? row with { Id = new string('k', 300) } : null;

    public override Task KillAsync() => server.KillAsync();

    public override Task RestartAsync() => server.BootAsync();

    public override ValueTask DisposeAsync() => server.DisposeAsync();
}
