using System.Data.Common;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using Millrace.Integration.Connect;
using Millrace.Integration.Sinks;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Integration.Sinks.Stores;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Integration.Exactness;

/// <summary>A sink, and the way to read what it wrote with the target's own driver.</summary>
/// <param name="Read">Reads the rows of a topic; none if the target does not have it yet.</param>
internal sealed record ValueTarget(
    string Name, Dictionary<string, string> Properties, Func<string, Task<List<Cell>>> Read)
{
    /// <summary>Whether the target has the source's own column types, so that it must take every value.</summary>
    public bool HasSourceTypes { get; init; }
}

internal static class ValueTargets
{
    /// <summary>PostgreSQL, in which the sink creates the tables.</summary>
    public static async Task<ValueTarget> PostgresAsync(PrivatePostgres server, string database)
    {
        await server.CreateDatabaseAsync(database);
        var target = new PostgresTarget(server, Delivery.Keyed, database, owns: false);
        var properties = SqlTarget.Upserting(target.Url, target.User);
        return new("postgres", WithTableNames(properties),
            topic => IfExistsAsync(PostgresSource.ReadAsync(target.Connection(), TableOf(topic))));
    }

    /// <summary>PostgreSQL with the tables of a source of PostgreSQL.</summary>
    public static async Task<ValueTarget> PostgresCopyAsync(
        PrivatePostgres server, string database, IEnumerable<ColumnCase> cases)
    {
        var target = await PostgresAsync(server, database);
        await server.SqlAsync(database, PostgresColumns.Definitions + PostgresSource.Tables(cases));
        return target with { Name = "copy", HasSourceTypes = true };
    }

    public static async Task<ValueTarget> MySqlAsync(PrivateMySql server, string database)
    {
        await server.ScriptAsync($"CREATE DATABASE {database} CHARACTER SET utf8mb4");
        var properties = SqlTarget.Upserting($"jdbc:mysql://127.0.0.1:{server.Port}/{database}", "root");
        return new("mysql", WithTableNames(properties),
            topic => IfExistsAsync(MySqlSource.ReadAsync(server.Connection(database), TableOf(topic))));
    }

    public static ValueTarget Redis(RedisTarget server) => new("redis", server.Properties, async topic =>
    {
        var cells = new List<Cell>();
        await foreach (var key in server.Server.KeysAsync(pattern: topic + ":*", pageSize: 1000).Distinct())
        {
            var fields = await server.Database.HashGetAsync(key, ["id", "n", "v"]);
            cells.Add(new Cell((long)fields[0], (long)fields[1], TextOrHex((byte[]?)fields[2])));
        }
        return cells;
    });

    public static ValueTarget Search(SearchTarget server) => new("search", server.Properties, async topic =>
    {
        var indexes = await server.SendAsync(HttpMethod.Get, $"{topic}?ignore_unavailable=true");
        return indexes.AsObject().Count == 0 ? [] : [.. (await server.ReadAsync(topic)).Select(CellOf)];
    });

    public static ValueTarget Mongo(MongoTarget server) => new("mongodb", server.Properties, async topic =>
        (await server.Collection(topic).Find(new BsonDocument()).ToListAsync()).ConvertAll(document => new Cell(
            document["id"].ToInt64(), document["n"].ToInt64(),
            JsonOf(document.GetValue("v", BsonNull.Value))?.ToString())));

    private static Dictionary<string, string> WithTableNames(Dictionary<string, string> properties) =>
        new(properties) { ["collection.name.format"] = "${source.table}" };

    /// <summary>Redis does not tell text from bytes.</summary>
    private static string? TextOrHex(byte[]? value) => value is null ? null
        : Utf8.IsValid(value) && value.All(b => b >= '\t') ? Encoding.UTF8.GetString(value) : Forms.Hex(value);

    private static string TableOf(string topic) => topic.Split('.')[^1];

    private static async Task<List<Cell>> IfExistsAsync(Task<List<Cell>> read)
    {
        try
        {
            return await read;
        }
        catch (DbException missing) when (missing.SqlState is "42P01" or "42S02")
        {
            return [];
        }
    }

    private static Cell CellOf(TargetRow row) => new(long.Parse(row.Fields["id"]!, CultureInfo.InvariantCulture),
        long.Parse(row.Fields["n"]!, CultureInfo.InvariantCulture), row.Fields.GetValueOrDefault("v"));

    private static JsonNode? JsonOf(BsonValue value) => value switch
    {
        BsonNull => null,
        BsonArray items => new JsonArray([.. items.Select(JsonOf)]),
        BsonDocument members => new JsonObject(members.Select(it => KeyValuePair.Create(it.Name, JsonOf(it.Value)))),
        BsonBinaryData binary => Forms.Hex(binary.Bytes),
        BsonDateTime time => time.MillisecondsSinceEpoch,
        _ => value.ToString(),
    };
}
