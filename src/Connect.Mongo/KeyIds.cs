using Millrace.Connect.Sinks;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo;

/// <summary>
/// Release 0.3.0 preferred a key's _id to the value's, and a sink that it has run continues so. It stored no version,
/// so the documents must show that: those of the last written records, or else those of the next ones. The result is
/// noted beside the offsets. Owned by one task.
/// </summary>
internal sealed class KeyIds(MongoSettings settings, IMongoCollection<BsonDocument> offsets)
{
    private const string Field = "ids_from_keys";

    private bool? _areUsed;

    private bool IsUndecided => settings is { IsKeyed: true, HandlesRows: false, Events: MongoEvents.None }
        && !settings.Config.Given.ContainsKey(MongoProperties.OverwritesId.Name);

    private BsonDocument Id => new("_id", new BsonDocument("connector", settings.Config.Name));

    /// <summary>Notes that a sink is new. Call it before its first offset is stored.</summary>
    public async Task BeginAsync(CancellationToken cancellation)
    {
        var earlier = new BsonDocument("_id.connector", settings.Config.Name);
        if (IsUndecided && !await offsets.Find(earlier).AnyAsync(cancellation))
            await NoteAsync(areUsed: false, cancellation);
    }

    /// <summary>Notes that the keys' ids apply if the last record that can show it is stored under its key's.</summary>
    public async Task RecallAsync(IAsyncEnumerable<SinkRecord> written,
        Func<string, IMongoCollection<BsonDocument>> collectionOf, CancellationToken cancellation)
    {
        if (!IsUndecided || _areUsed is not null || await offsets.Find(Id).AnyAsync(cancellation))
            return;
        foreach (var record in await written.Reverse().DistinctBy(it => (it.Topic, it.Key)).ToListAsync(cancellation))
        {
            if (await IsUnderKeyAsync(collectionOf(record.Topic), record, cancellation) is not { } isUnderKey)
                continue;
            if (isUnderKey)
                await NoteAsync(areUsed: true, cancellation);
            return;
        }
    }

    /// <summary>Whether the keys' ids apply to the records whose values have others. It writes nothing.</summary>
    public async Task<bool> ApplyToAsync(
        IMongoCollection<BsonDocument> collection, IEnumerable<SinkRecord> records, CancellationToken cancellation)
    {
        if (!IsUndecided || _areUsed is not null)
            return _areUsed == true;
        if (records.Where(record => settings.OverriddenIdOf(record) is not null).ToList() is not [_, ..] differing)
            return false;
        _areUsed = (await offsets.Find(Id).FirstOrDefaultAsync(cancellation))?[Field].AsBoolean;
        if (_areUsed is { } noted)
            return noted;
        var ofKeys = differing.Select(settings.OverriddenIdOf).OfType<BsonValue>().ToList();
        var ofValues = differing.ConvertAll(settings.IdOf);
        return await HasOnlyAsync(MongoConnection.Among) || await HasOnlyAsync(OfSameTypes);

        async Task<bool> HasOnlyAsync(Func<List<BsonValue>, BsonDocument> filterOf) =>
            await collection.Find(filterOf(ofKeys)).AnyAsync(cancellation)
            && !await collection.Find(filterOf(ofValues)).AnyAsync(cancellation);
    }

    public async Task NoteAsync(bool areUsed, CancellationToken cancellation)
    {
        if (_areUsed is not null)
            return;
        var note = new BsonDocument("$setOnInsert", new BsonDocument(Field, areUsed));
        await offsets.UpdateOneAsync(Id, note, new UpdateOptions { IsUpsert = true }, cancellation);
        _areUsed = areUsed;
    }

    private static BsonDocument OfSameTypes(List<BsonValue> ids)
    {
        var types = ids.Select(id => id.IsNumeric ? (BsonValue)"number" : (int)id.BsonType).Distinct();
        return new("_id", new BsonDocument("$type", new BsonArray(types)));
    }

    /// <summary>Null if the collection does not show which id the record has got. Another record can have the other.
    /// </summary>
    private async Task<bool?> IsUnderKeyAsync(
        IMongoCollection<BsonDocument> collection, SinkRecord record, CancellationToken cancellation)
    {
        try
        {
            if (settings.OverriddenIdOf(record) is not { } ofKey)
                return null;
            var ids = MongoConnection.Among([MongoSettings.Valid(ofKey, record), settings.IdOf(record)]);
            var stored = await collection.Find(ids).ToListAsync(cancellation);
            if (stored.Count > 1)
                stored.RemoveAll(document => document != DocumentOf(document["_id"]));
            return stored is [var only] ? only["_id"].CompareTo(ofKey) == 0 : null;
        }
        catch (Exception e) when (SinkRecordException.IsLike(e))
        {
            return null;
        }

        BsonDocument DocumentOf(BsonValue id) =>
            BsonValues.Document(record, id, isWhole: false, null, settings.Config.AllowedLosses);
    }
}
