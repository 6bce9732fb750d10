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
        ["tables"] = new JsonArray([.. Tables.Select(table => JsonValue.Create(table))]),
    };

    /// <summary>Creates the database, which is empty.</summary>
    public async Task CreateAsync(CancellationToken cancelled)
    {
        await using var connection = await postgres.ConnectAsync(cancelled);
        await using var command = new NpgsqlCommand("CREATE DATABASE analytics", connection);
        await command.ExecuteNonQueryAsync(cancelled);
    }

    public override Task<Dictionary<string, string>> ReadAsync(string table, CancellationToken cancelled) =>
        postgres.ReadAsync(ServiceNames.ViewOf(table).RowsQuery(table), Name, cancelled);

    private string UrlOf(string database) =>
        $"postgresql://shop:{PrivatePostgres.Password}@127.0.0.1:{postgres.Port}/{database}?sslmode=disable";
}
