using MongoDB.Bson;
using MongoDB.Driver;
using Npgsql;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>
/// Shops in MongoDB. A copy in PostgreSQL has a column for each field. In format 3 its key is id; later copies have
/// the key _id as text, and the column _document, which <see cref="DocumentSamples"/> compares. New tables have id too.
/// </summary>
internal sealed class MongoShops(RecordedMongo mongo, RecordedPostgres postgres, int format) : Shops(mongo, postgres)
{
    private static readonly string[] Collections = ["customers", "orders", "gifts"];

    private readonly RecordedMongo _mongo = mongo;

    public override async Task CreateAsync(string shop, string note)
    {
        await InsertAsync(shop, "customers", "{_id: 1, name: 'Zoë'}");
        await InsertAsync(shop, "customers", $$"""{_id: 2, name: '{{Unchanged}}'}""");
        foreach (var id in Enumerable.Range(1, 9))
        {
            // The checks before a pipeline must not meet the note, which may stall their connection.
            var text = id == 4 ? note : "";
            await InsertAsync(shop, "orders",
                $$"""{_id: {{id}}, total: {{id}}.25, address: {city: 'Ulm'}, isPaid: true, note: '{{text}}'}""");
        }
    }

    public override async Task ChangeAsync(string shop, int order)
    {
        var orders = _mongo.Collection(shop, "orders");
        await orders.DeleteOneAsync(new BsonDocument("_id", order));
        await orders.UpdateOneAsync(new BsonDocument("_id", order + 1), "{$inc: {total: 100}}");
        await InsertAsync(shop, "orders", $$"""{_id: {{100 + order}}, total: 1000.5}""");
    }

    public override async Task MigrateAsync(string shop)
    {
        await _mongo.Collection(shop, "orders").UpdateOneAsync("{_id: 9}", "{$set: {pieces: 3}}");
        await InsertAsync(shop, "gifts", "{_id: 1, name: 'bow'}");
    }

    public override async Task<string> ExpectedAsync(string shop)
    {
        var key = format == 3 ? "'id', value -> '_id'" : "'_id', value ->> '_id'";
        List<string> rows = [];
        foreach (var name in Collections)
        {
            var documents = await _mongo.Collection(shop, name).Find(new BsonDocument()).ToListAsync();
            var nulls = new BsonDocument(documents.SelectMany(document => document.Names).Distinct()
                .Select(field => new BsonElement(field, BsonNull.Value)));
            rows.AddRange(await CopyOf(shop).LinesAsync($"""
                SELECT '{nulls}'::jsonb || value || jsonb_build_object({key})
                FROM jsonb_array_elements('{documents.ToJson()}')
                """));
        }
        return string.Join('\n', rows);
    }

    public override async Task<string> CopiedAsync(string shop)
    {
        var withoutDocument = format == 3 ? "" : "- '_document' - 'id'";
        List<string> rows = [];
        foreach (var name in Collections)
        {
            try
            {
                rows.AddRange(await CopyOf(shop).LinesAsync($"SELECT to_jsonb({name}) {withoutDocument} FROM {name}"));
            }
            catch (PostgresException e) when (e.SqlState == PostgresErrorCodes.UndefinedTable)
            {
                // A table is created with its first row.
            }
        }
        return string.Join('\n', rows);
    }

    private Task InsertAsync(string shop, string collection, string document) =>
        _mongo.Collection(shop, collection).InsertOneAsync(BsonDocument.Parse(document));
}
