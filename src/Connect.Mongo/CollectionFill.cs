using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo;

/// <summary>
/// Gives all documents of a collection some constant fields. A transaction has limits of size and time, so it takes
/// several, before the one that commits the migration. Each is fenced, and can be repeated after a crash.
/// </summary>
internal sealed class CollectionFill(MongoConnection mongo, PipelineStore store, IClientSessionHandle session)
{
    private const int DocumentsPerTransaction = 2000;

    private bool _hasAdvanced;

    /// <summary>Returns whether documents were filled since the last call. Thread-safe.</summary>
    public bool TakeProgress() => Interlocked.Exchange(ref _hasAdvanced, false);

    /// <summary>Returns false if only a copy can do it. Call it outside a transaction.</summary>
    public async Task<bool> TryRunAsync(string name, BsonDocument fields, CancellationToken cancellation)
    {
        var collection = mongo.Collection(name);
        var withOwnValues = new BsonDocument("$or", new BsonArray(fields.Select(HasOtherValue)));
        if (await collection.Find(withOwnValues).AnyAsync(cancellation))
            return false;
        using var ids = await collection.Find(new BsonDocument(), new() { BatchSize = DocumentsPerTransaction })
            .Project(new BsonDocument("_id", 1)).ToCursorAsync(cancellation);
        while (await ids.MoveNextAsync(cancellation))
        {
            mongo.Begin(session);
            await store.FenceAsync(session, null, cancellation);
            await collection.UpdateManyAsync(session, MongoConnection.Among(ids.Current.Select(it => it["_id"])),
                new BsonDocument("$set", fields), null, cancellation);
            await MongoConnection.CommitAsync(session, cancellation);
            Volatile.Write(ref _hasAdvanced, true);
        }
        return true;
    }

    private static BsonDocument HasOtherValue(BsonElement filled) =>
        new(filled.Name, new BsonDocument { ["$exists"] = true, ["$ne"] = filled.Value });
}
