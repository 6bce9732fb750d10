using System.Data.Common;
using System.Globalization;
using System.Text;
using System.Text.Unicode;
using Millrace.Integration.Connect;
using Millrace.Integration.Sinks;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Integration.Sinks.Stores;
using MongoDB.Bson;

namespace Millrace.Integration.Exactness;

/// <summary>A sink, and the way to read what it wrote with the target's own driver.</summary>
/// <param name="Read">Reads the rows of a topic; none if the target does not have it yet.</param>
internal sealed record ValueTarget(
    string Name, Dictionary<string, string> Properties, Func<string, Task<List<Cell>>> Read)
{
    /// <summary>Whether the target has the source's own column types, so that the driver reads the same.</summary>
    public bool HasSourceTypes { get; init; }

    /// <summary>Whether a value may become a dead letter that names its field.</summary>
    public bool MayRefuse { get; init; } = true;

    /// <summary>The properties with which the sink gets rows from the events of a relational source.</summary>
    public string[] Flattening { get; init; } = [];

    /// <summary>Whether connector verify can read the target.</summary>
    public bool IsVerifiable { get; init; } = true;
}

internal static class ValueTargets
{
    /// <summary>PostgreSQL, in which the sink creates the tables.</summary>
    public static async Task<ValueTarget> PostgresAsync(PrivatePostgres server, string database)
    {
        await server.CreateDatabaseAsync(database);
        var target = new PostgresTarget(server, Delivery.Keyed, database, owns: false);
        var properties = SqlTarget.Upserting(target.Url, target.User);
        return new("postgres", properties,
            topic => IfExistsAsync(PostgresSource.ReadAsync(target.Connection(), TableOf(topic))));
    }

    /// <summary>PostgreSQL with the tables of a source of PostgreSQL, named as the sink names them.</summary>
    public static async Task<ValueTarget> PostgresCopyAsync(
        PrivatePostgres server, string database, IEnumerable<ColumnCase> cases, string run)
    {
        var target = await PostgresAsync(server, database);
        await server.SqlAsync(database, PostgresColumns.Definitions + PostgresSource.Tables(cases, $"{run}_public_"));
        return target with { Name = "copy", HasSourceTypes = true, MayRefuse = false };
    }

    public static async Task<ValueTarget> MySqlAsync(PrivateMySql server, string database)
    {
        await server.ScriptAsync($"CREATE DATABASE {database} CHARACTER SET utf8mb4");
        var properties = SqlTarget.Upserting($"jdbc:mysql://127.0.0.1:{server.Port}/{database}", "root");
        return new("mysql", properties,
            topic => IfExistsAsync(MySqlSource.ReadAsync(server.Connection(database), TableOf(topic))));
    }

    public static async Task<ValueTarget> MySqlCopyAsync(
        PrivateMySql server, string database, IEnumerable<ColumnCase> cases, string run)
    {
        var target = await MySqlAsync(server, database);
        await server.ScriptAsync(MySqlSource.Tables(cases, $"{run}_{run}_"), database);
        return target with { Name = "copy", HasSourceTypes = true };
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

    /// <summary>The indices of earlier runs are deleted, because a node takes only 1,000 shards.</summary>
    public static async Task<ValueTarget> SearchAsync(SearchTarget server)
    {
        await server.SendAsync(HttpMethod.Delete, "v*");
        return new("search", server.Properties, async topic =>
        {
            var indexes = await server.SendAsync(HttpMethod.Get, $"{topic}?ignore_unavailable=true");
            return indexes.AsObject().Count == 0 ? [] : [.. (await server.ReadAsync(topic)).Select(CellOf)];
        });
    }

    public static ValueTarget Mongo(MongoTarget server) =>
        new("mongodb", server.Properties, topic => MongoSource.ReadAsync(server.Collection(topic), countsTimes: true));

    /// <summary>MongoDB, in which the sink applies the events of a source of MongoDB.</summary>
    public static ValueTarget MongoCopy(MongoTarget server) => new("copy", new(server.Properties)
    {
        ["database"] = "same",
        ["change.data.capture.handler"] = "com.mongodb.kafka.connect.sink.cdc.debezium.mongodb.ChangeStreamHandler",
    }, topic => MongoSource.ReadAsync(
        server.Database.Client.GetDatabase("same").GetCollection<BsonDocument>(topic), countsTimes: false))
    {
        HasSourceTypes = true,
        MayRefuse = false,
    };

    /// <summary>Redis does not tell text from bytes.</summary>
    private static string? TextOrHex(byte[]? value) => value is null ? null
        : Utf8.IsValid(value) && value.All(b => b >= '\t') ? Encoding.UTF8.GetString(value) : Forms.Hex(value);

    private static string TableOf(string topic) => topic.Replace('.', '_');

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
}
