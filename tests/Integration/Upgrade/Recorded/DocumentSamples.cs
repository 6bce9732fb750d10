using Millrace.Integration.Migrations;
using MongoDB.Bson;
using MongoDB.Bson.IO;
using MongoDB.Driver;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>MongoDB's samples. The archive has their last state in a file, so only a recording needs MongoDB.</summary>
internal sealed class DocumentSamples(RecordedMongo mongo, string shop, Recording recording) : ISamples
{
    private const string DocumentsFile = "documents.json";

    private const string Usual = """
        {_id: 1, flag: true, small: 1, large: NumberLong(2), fraction: 0.1, exact: NumberDecimal('2.50'),
         words: 'Zoë 🌊 "quoted" \\ \t \n end', moment: ISODate('2024-02-29T01:02:03.456Z'), bytes: BinData(0, 'AP8Q'),
         link: ObjectId('65e0a1b2c3d4e5f601234567'), token: UUID('0e984725-c51c-4bf4-9960-e1c80e27aba0'),
         nested: {b: [1, null, {c: 2.0}], a: {}}, list: [1, 'a'], pattern: /^a.*/i, stamp: Timestamp(1709168523, 7),
         script: {$code: 'f()'}, bound: MinKey, nothing: null}
        """;

    private const string Extreme = """
        {_id: '1', flag: false, small: -2147483648, large: NumberLong('9223372036854775807'), fraction: -Infinity,
         exact: NumberDecimal('NaN'), words: '', moment: ISODate('1969-12-31T23:59:59.999Z'), bytes: BinData(0, ''),
         nested: {}, list: [], bound: MaxKey}
        """;

    private static readonly string[] Collections = ["samples", "articles", "drafts", "imports"];

    public async Task CreateAsync()
    {
        await InsertAsync("articles", $"{{_id: 1, likes: 0, tag: 'old', body: '{new string('a', 12_000)}'}}");
        await InsertAsync("drafts", "{_id: 1}", "{_id: 2}");
    }

    public async Task ChangeAsync()
    {
        await InsertAsync("samples", Usual, Extreme,
            "{_id: ObjectId('65e0a1b2c3d4e5f601234568')}", "{_id: {maker: 'a', id: 1}}", "{_id: 4}", "{_id: 5}");

        // The fraction widens its column, which is all the migration that a document has.
        await Collection("samples").ReplaceOneAsync("{_id: 4}", BsonDocument.Parse("{small: 10.5}"));
        await Collection("articles").UpdateOneAsync("{_id: 1}", "{$inc: {likes: 1}, $unset: {tag: 1}}");
        await InsertAsync("articles", $"{{_id: 2, body: '{new string('b', 120_000)}'}}");

        // MongoDB has no truncate, and a key changes only by a delete and an insert.
        await Collection("drafts").Database.DropCollectionAsync("drafts");
        await InsertAsync("drafts", "{_id: 2}", "{_id: 4}");
        using var session = await Collection("samples").Database.Client.StartSessionAsync();
        session.StartTransaction();
        await Collection("samples").DeleteOneAsync(session, "{_id: 5}");
        await Collection("samples").InsertOneAsync(session, new BsonDocument("_id", 50));
        await Collection("imports").InsertManyAsync(
            session, ISamples.LongTransaction.Select((line, id) => new BsonDocument { ["_id"] = id, ["line"] = line }));
        await session.CommitTransactionAsync();

        var documents = await TextOfAsync(name => Collection(name).Find("{}").ToListAsync());
        await File.WriteAllTextAsync(recording.PathOf(DocumentsFile), documents);
    }

    public Task<string> ExpectedAsync() => File.ReadAllTextAsync(recording.PathOf(DocumentsFile));

    public async Task<string> ReadAsync(TestDatabase copy)
    {
        var tables = await copy.LinesAsync("SELECT tablename FROM pg_tables");
        return await TextOfAsync(async name => tables.Contains(name)
            ? (await copy.LinesAsync($"SELECT _document FROM {name}")).ConvertAll(BsonDocument.Parse)
            : []);
    }

    private static async Task<string> TextOfAsync(Func<string, Task<List<BsonDocument>>> read)
    {
        var exact = new JsonWriterSettings { OutputMode = JsonOutputMode.CanonicalExtendedJson };
        List<string> lines = [];
        foreach (var name in Collections)
            lines.AddRange((await read(name)).Select(document => new BsonDocument(name, document).ToJson(exact)));
        return string.Join('\n', lines.Order(StringComparer.Ordinal));
    }

    private IMongoCollection<BsonDocument> Collection(string name) => mongo.Collection(shop, name);

    private Task InsertAsync(string collection, params string[] documents) =>
        Collection(collection).InsertManyAsync(documents.Select(BsonDocument.Parse));
}
