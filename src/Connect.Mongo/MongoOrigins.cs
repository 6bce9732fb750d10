using Millrace.Connect.Sinks;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo;

/// <summary>Keeps each topic's origin in the collection of the offsets, in a document without a partition.</summary>
internal sealed class MongoOrigins(IMongoCollection<BsonDocument> offsets, string connector) : IOriginStore
{
    private const string Field = "origin";

    public async Task<Dictionary<string, string>> ReadOriginsAsync(
        IReadOnlyList<string> topics, CancellationToken cancellation)
    {
        var stored = await offsets.Find(MongoConnection.Among(topics.Select(IdOf))).ToListAsync(cancellation);
        return stored.ToDictionary(it => it["_id"]["topic"].AsString, it => $"{it.GetValue(Field, "")}");
    }

    public Task WriteOriginAsync(string topic, string origin, CancellationToken cancellation) =>
        offsets.UpdateOneAsync(
            new BsonDocument("_id", IdOf(topic)), new BsonDocument("$set", new BsonDocument(Field, origin)),
            new UpdateOptions { IsUpsert = true }, cancellation);

    private BsonValue IdOf(string topic) => new BsonDocument { ["connector"] = connector, ["topic"] = topic };
}
