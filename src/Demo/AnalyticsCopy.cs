using System.Text.Json.Nodes;
using Millrace.Demo.Services;
using Npgsql;

namespace Millrace.Demo;

/// <summary>
/// All tables, in a second database of the demo's PostgreSQL server. A pipeline creates them there, with their keys and
/// foreign keys, as <c>millrace replicate</c> does.
/// </summary>
internal sealed class AnalyticsCopy(PrivatePostgres postgres) : SinkCopy
{
    public override string Name => "analytics";

    public override string Target => "PostgreSQL";

    public override string Description => $"the PostgreSQL database {Name}";

    public override string[] Tables => Shop.Tables;

    /// <summary>The body of the request that creates the pipeline.</summary>
    public JsonObject Pipeline => new()
    {
        ["name"] = Name,
        ["source"] = UrlOf("postgres"),
        ["target"] = UrlOf(Name),
        ["on_gap"] = "resync",
        ["tables"] = new JsonArray([.. Tables.Select(table => JsonValue.Create(table))]),
    };

    /// <summary>When the pipeline last ended a copy, if it has been following since; otherwise null.</summary>
    public DateTimeOffset? CopiedAt { get; private set; }

    /// <summary>Takes the pipeline's status, if there is one.</summary>
    public void Show(JsonNode? status)
    {
        if (status is null)
            return;
        Position = status["tables"]!.AsArray().Sum(table => (long)table!["written_rows"]!);
        CopiedAt = $"{status["state"]}" != "following" ? null
            : (DateTimeOffset?)status["history"]!.AsArray().LastOrDefault(it => $"{it!["kind"]}" == "copied")?["time"];
    }

    /// <summary>The pipeline reconnects at once, so it can take several attempts.</summary>
    public Task DropSlotAsync(CancellationToken cancelled) => RunAsync("postgres", """
        DO $$ BEGIN LOOP BEGIN
            PERFORM pg_terminate_backend(active_pid) FROM pg_replication_slots WHERE slot_name = 'millrace_analytics';
            PERFORM pg_drop_replication_slot('millrace_analytics');
            RETURN;
        EXCEPTION WHEN object_in_use THEN PERFORM pg_sleep(0.01);
        END; END LOOP; END $$
        """, cancelled);

    /// <summary>The drop also locks the table's parents, which can deadlock with the pipeline's writes.</summary>
    public Task DropTableAsync(CancellationToken cancelled) => RunAsync(Name, """
        DO $$ BEGIN LOOP BEGIN
            DROP TABLE order_lines;
            RETURN;
        EXCEPTION WHEN deadlock_detected THEN NULL;
        END; END LOOP; END $$
        """, cancelled);

    /// <summary>Creates the database, which is empty.</summary>
    public Task CreateAsync(CancellationToken cancelled) =>
        RunAsync("postgres", "CREATE DATABASE analytics", cancelled);

    public override Task<Dictionary<string, string>> ReadAsync(string table, CancellationToken cancelled) =>
        postgres.ReadAsync(ServiceNames.ViewOf(table).RowsQuery(table), Name, cancelled);

    private async Task RunAsync(string database, string sql, CancellationToken cancelled)
    {
        await using var connection = await postgres.ConnectAsync(cancelled, database);
        await using var batch = new NpgsqlBatch(connection) { BatchCommands = { new NpgsqlBatchCommand(sql) } };
        await batch.ExecuteNonQueryAsync(cancelled);
    }

    private string UrlOf(string database) => $"{postgres.UrlOf(database)}?sslmode=disable";
}
