using Millrace.Base;
using Millrace.Connect.Sinks;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo;

/// <summary>Applies records to one collection, within the session's transaction if it has one.</summary>
internal sealed class CollectionWriter(
    MongoConnection mongo, string name, IClientSessionHandle session, SinkContext context, WriteFindings findings)
{
    private const int DeletesPerCommand = 5000;
    private readonly MongoSettings _settings = mongo.Settings;
    private readonly IMongoCollection<BsonDocument> _collection = mongo.Collection(name);

    public async Task WriteAsync(IEnumerable<SinkRecord> records, CancellationToken cancellation)
    {
        if (_settings.Events != MongoEvents.None)
        {
            await CopyAsync(records, cancellation);
            return;
        }

        // Without a transaction, a record that is sent again would be refused because of its own document.
        var inserts = _settings.OnlyInserts && session.IsInTransaction;
        var keyless = new KeylessRows(_collection, session, context.Config.AllowedLosses, findings);
        foreach (var same in records.GroupBy(_settings.IsKeyless))
            await (same.Key ? keyless.WriteAsync(same, cancellation)
                : inserts ? InsertAsync(same, cancellation) : ReplaceAsync([.. same], cancellation));
    }

    /// <summary>MongoDB's own handler applies such a value as a change event, so it must not become a row.</summary>
    private static void RefuseEnvelope(BsonDocument document, SinkRecord record)
    {
        if (document.GetValue("op", BsonNull.Value) is BsonString { Value: "c" or "r" or "u" or "d" }
            && document.Any(field => field is { Name: "before" or "after", Value: BsonDocument }))
            throw new SinkRecordException("the change event is text, or lacks its source", "op", record)
            {
                Remedy = "read it with JsonConverter as value.converter, and keep its field source,",
            };
    }

    private Task InsertAsync(IEnumerable<SinkRecord> records, CancellationToken cancellation)
    {
        var allowed = context.Config.AllowedLosses;
        var documents = records.Select(
            record => BsonValues.Document(record, _settings.IdOf(record), isWhole: true, null, allowed)).ToList();
        return _collection.InsertManyAsync(session, documents, null, cancellation);
    }

    /// <summary>0.3.0 preferred the key's _id to the value's, so a stored document may be about to get a second one.
    /// </summary>
    private async Task CheckOverriddenIdsAsync(List<SinkRecord> records, CancellationToken cancellation)
    {
        if (records.Select(_settings.OverriddenIdOf).OfType<BsonValue>().ToList() is not [_, ..] ids)
            return;
        if (await mongo.KeyIds.ApplyToAsync(_collection, records, cancellation))
        {
            await mongo.KeyIds.NoteAsync(areUsed: true, cancellation);
            findings.IdsFromKeys(name);
            return;
        }
        if ((await MongoConnection.FindAsync(_collection, session, ids, onlyIds: true, cancellation)).Count > 0)
            throw new ConnectorException(
                $"collection {name} has a document under the key of a record whose value has another _id",
                $"set {MongoProperties.OverwritesId} to true to replace it. To keep each value's _id, delete that "
                + "document, or use ProvidedInValueStrategy");
        findings.IdDiffersFromKey(name);
    }

    private async Task ReplaceAsync(List<SinkRecord> records, CancellationToken cancellation)
    {
        await CheckOverriddenIdsAsync(records, cancellation);
        var rows = new BatchRows<BsonValue>();
        foreach (var (record, id) in records.Zip(await mongo.IdsOfAsync(_collection, session, records, cancellation)))
            rows.Add(id, record);
        var upserts = rows.Latest.Where(it => !_settings.IsKeyed || it.Value.Kind == ChangeKind.Upsert).ToList();
        var deletes = rows.Latest.Where(it => _settings.IsKeyed && it.Value.Kind == ChangeKind.Delete);
        var stored = await ReadUnchangedAsync(rows, cancellation);
        await DeleteAsync(deletes.Select(change => change.Key), cancellation);

        // An insert is several times faster than an upsert, and the transaction keeps what was read true.
        var existing = await MongoConnection.FindAsync(_collection, session,
            session.IsInTransaction ? upserts.Select(it => it.Key) : [], onlyIds: true, cancellation);
        var allowed = context.Config.AllowedLosses;
        var writes = upserts.ConvertAll<WriteModel<BsonDocument>>(change =>
        {
            var (id, record) = change;
            if (_settings.IsKeyed && stored.GetValueOrDefault(id) is null)
                Documents.RefuseIfPartial(record);
            var document = BsonValues.Document(record, id, !_settings.IsKeyed, stored.GetValueOrDefault(id), allowed);
            if (_settings.HandlesRows && record.Operation is null)
                RefuseEnvelope(document, record);
            return session.IsInTransaction && !existing.ContainsKey(id) ? new InsertOneModel<BsonDocument>(document)
                : new ReplaceOneModel<BsonDocument>(new BsonDocument("_id", id), document) { IsUpsert = true };
        });
        await BulkWriteAsync(writes, cancellation);
    }

    /// <summary>Returns the document that has the unchanged values of each partial row, or null.</summary>
    private async Task<Dictionary<BsonValue, BsonDocument?>> ReadUnchangedAsync(
        BatchRows<BsonValue> rows, CancellationToken cancellation)
    {
        var ids = rows.Latest.Where(row => Documents.IsPartial(row.Value)).Select(row => row.Key).ToList();
        var found = await MongoConnection.FindAsync(
            _collection, session, ids.Concat(rows.Origins), onlyIds: false, cancellation);
        return ids.ToDictionary(id => id, id => rows.MoveOf(id) switch
        {
            // Without a transaction records are sent again, when a former key may have a later row.
            { Origin.Id: var former } when session.IsInTransaction && found.TryGetValue(former, out var moved) => moved,
            { ReplacesRow: true } => null,
            _ => found.GetValueOrDefault(id),
        });
    }

    private async Task CopyAsync(IEnumerable<SinkRecord> records, CancellationToken cancellation)
    {
        var writes = new DocumentWrites(records.Select(ChangeOf).OfType<DocumentChange>());
        await DeleteAsync(writes.Deleted, cancellation);
        var existing = await MongoConnection.FindAsync(
            _collection, session, session.IsInTransaction ? writes.Replaced : [], onlyIds: true, cancellation);
        await BulkWriteAsync(
            [.. writes.Whole(id => !session.IsInTransaction || existing.ContainsKey(id))], cancellation);
        var updates = writes.Partial();
        if (await BulkWriteAsync(updates, cancellation) is { } result
            && result.MatchedCount < updates.Count)
            context.Log($"{_collection.CollectionNamespace.FullName.As("collection")} lacks documents whose partial "
                + $"updates were skipped. Take a snapshot of the source collection to copy them");
    }

    private DocumentChange? ChangeOf(SinkRecord record)
    {
        if (_settings.Events == MongoEvents.Debezium)
        {
            // A later event deletes the document, which may already be in a state that this update does not fit.
            return record.Raw.Headers.Any(header => header.Key == Transforms.DocumentEvents.DeletedHeader) ? null
                : DocumentChange.OfDebezium(record);
        }
        var change = DocumentChange.OfChangeStream(record);
        if (change is null)
            context.Log($"skipped {record.Id.As("record")}: its operationType changes no single document");
        return change;
    }

    private async Task DeleteAsync(IEnumerable<BsonValue> ids, CancellationToken cancellation)
    {
        foreach (var some in ids.Chunk(DeletesPerCommand))
        {
            // Under a collection's collation, a text also finds the document of another key, which must stay.
            var texts = new SortedSet<BsonValue>(some.Where(HasText));
            var found = await MongoConnection.FindAsync(_collection, session, texts, onlyIds: true, cancellation);
            var filter = MongoConnection.Among(some);
            if (found.Keys.Where(id => !texts.Contains(id)).ToList() is [_, ..] others)
                filter["_id"]["$nin"] = new BsonArray(others);
            await _collection.DeleteManyAsync(session, filter, null, cancellation);
        }

        static bool HasText(BsonValue id) => id is BsonString || (id as BsonDocument)?.Values.Any(HasText) == true;
    }

    /// <summary>An unordered write would continue in the transaction that a refusal has aborted, and hide it.</summary>
    private async Task<BulkWriteResult?> BulkWriteAsync(
        List<WriteModel<BsonDocument>> writes, CancellationToken cancellation) =>
        writes.Count == 0 ? null : await _collection.BulkWriteAsync(session,
            writes.OrderBy(write => write is InsertOneModel<BsonDocument>), new() { IsOrdered = true }, cancellation);
}
