using System.Globalization;
using System.Text.Json.Nodes;
using Millrace.Integration.Sinks.Stores;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Integration.Exactness;

/// <summary>A collection of documents (id, n, v) for each case. Every sink but a copy flattens their events.</summary>
internal sealed class MongoSource(MongoTarget server, string database) : ValueSource
{
    public override Dictionary<string, string> Properties => new()
    {
        ["connector.class"] = "io.debezium.connector.mongodb.MongoDbConnector",
        ["topic.prefix"] = database,
        ["mongodb.connection.string"] = $"mongodb://127.0.0.1:{server.Port}",
        ["database.include.list"] = database,
        ["cursor.max.await.time.ms"] = "100",
    };

    public override string Schema => database;

    public override string[] Flattening =>
    [
        "transforms=flat", "transforms.flat.type=io.debezium.connector.mongodb.transforms.ExtractNewDocumentState",
    ];

    /// <summary>Reads a collection of documents (id, n, v) of any database.</summary>
    /// <param name="collection">The collection.</param>
    /// <param name="countsTimes">Whether a date is its milliseconds, rather than ISO 8601.</param>
    public static async Task<List<Cell>> ReadAsync(IMongoCollection<BsonDocument> collection, bool countsTimes) =>
        (await collection.Find(new BsonDocument()).ToListAsync()).ConvertAll(document => new Cell(
            document["id"].ToInt64(), document["n"].ToInt64(),
            JsonOf(document.GetValue("v", BsonNull.Value), countsTimes)?.ToString())
        {
            OwnForm = Forms.Hex(document.ToBson()),
        });

    public override async Task CreateAsync(IReadOnlyList<ColumnCase> cases)
    {
        foreach (var column in cases)
            await In(column).InsertManyAsync(Documents(column, 0));
    }

    public override async Task ChangeAsync(IReadOnlyList<ColumnCase> cases)
    {
        foreach (var column in cases)
        {
            await In(column).InsertManyAsync(Documents(column, Streamed));
            await In(column).UpdateOneAsync("{_id: 0}", "{$set: {n: 1}}");
        }
    }

    public override Task<List<Cell>> ReadAsync(ColumnCase column) => ReadAsync(In(column), countsTimes: false);

    /// <summary>A value comes first, because a null does not tell a sink which column to create.</summary>
    private static IEnumerable<BsonDocument> Documents(ColumnCase column, int firstId) => column.Values.Append("null")
        .Select((value, i) => BsonDocument.Parse($"{{_id: {firstId + i}, id: {firstId + i}, n: 0, v: {value}}}"));

    public static JsonNode? JsonOf(BsonValue value, bool countsTimes) => value switch
    {
        BsonNull => null,
        BsonArray items => new JsonArray([.. items.Select(item => JsonOf(item, countsTimes))]),
        BsonDocument members =>
            new JsonObject(members.Select(it => KeyValuePair.Create(it.Name, JsonOf(it.Value, countsTimes)))),
        BsonBinaryData binary => Forms.Hex(binary.Bytes),
        BsonDateTime time => countsTimes ? time.MillisecondsSinceEpoch : Iso(time.MillisecondsSinceEpoch),
        BsonTimestamp time => Iso((uint)time.Timestamp * 1000L) + (time.Increment == 0 ? "" : $"#{time.Increment}"),
        BsonRegularExpression regex => new JsonObject { ["regex"] = regex.Pattern, ["options"] = regex.Options },
        BsonJavaScript script => script.Code,
        BsonInt32 or BsonInt64 => value.ToInt64(),
        BsonDouble number when double.IsFinite(number.Value) => number.Value,
        _ => value.ToString(),
    };

    /// <summary>.NET's dates end at the year 9999, and the calendar repeats after 400 years.</summary>
    private static string Iso(long millis)
    {
        const long Cycle = 146_097 * 86_400_000L;
        var cycles = Math.Max(0, millis / Cycle);
        var time = DateTimeOffset.FromUnixTimeMilliseconds(millis - cycles * Cycle);
        return $"{time.Year + 400 * cycles:D4}{time.ToString("O", CultureInfo.InvariantCulture)[4..]}";
    }

    private IMongoCollection<BsonDocument> In(ColumnCase column) =>
        server.Database.Client.GetDatabase(database).GetCollection<BsonDocument>(column.Table);
}
