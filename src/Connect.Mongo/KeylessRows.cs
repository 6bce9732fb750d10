using Millrace.Connect.Sinks;
using Millrace.Schemas.Types;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo;

/// <summary>
/// Applies the events of a table without a key, as MongoDB's own handler does: a new row gets an ObjectId, and an
/// update or a delete changes one document that has the values of its old row.
/// </summary>
internal sealed class KeylessRows(
    IMongoCollection<BsonDocument> collection, IClientSessionHandle session, Loss allowed, WriteFindings findings)
{
    public async Task WriteAsync(IEnumerable<SinkRecord> records, CancellationToken cancellation)
    {
        var added = new List<BsonDocument>();
        foreach (var record in records)
        {
            if (record.Operation is "c" or "r")
            {
                added.Add(NewDocument(record));
                continue;
            }
            await InsertAsync(added, cancellation);
            added = [];
            await ChangeAsync(record, cancellation);
        }
        await InsertAsync(added, cancellation);
    }

    private BsonDocument NewDocument(SinkRecord record)
    {
        Documents.RefuseIfPartial(record);
        return BsonValues.Document(record, ObjectId.GenerateNewId(), isWhole: false, null, allowed);
    }

    private Task InsertAsync(List<BsonDocument> documents, CancellationToken cancellation) =>
        documents.Count == 0 ? Task.CompletedTask : collection.InsertManyAsync(session, documents, null, cancellation);

    private async Task ChangeAsync(SinkRecord record, CancellationToken cancellation)
    {
        if (!session.IsInTransaction)
            throw new SinkRecordException("an update or a delete without a key needs a transaction, or a retry would "
                + "change a second document", null, record)
            {
                Remedy = "write to an ordinary collection of a replica set,",
            };
        if (await FindAsync(OldRowOf(record), cancellation) is not { } stored)
        {
            findings.RowNotFound(collection.CollectionNamespace.CollectionName);
            if (record.Kind == ChangeKind.Upsert)
                await InsertAsync([NewDocument(record)], cancellation);
            return;
        }
        var filter = new BsonDocument("_id", stored["_id"]);
        WriteModel<BsonDocument> write = record.Kind == ChangeKind.Delete ? new DeleteOneModel<BsonDocument>(filter)
            : new ReplaceOneModel<BsonDocument>(
                filter, BsonValues.Document(record, stored["_id"], isWhole: false, stored, allowed));
        await collection.BulkWriteAsync(session, [write], null, cancellation);
    }

    private BsonDocument OldRowOf(SinkRecord record) =>
        record.Before is { Values.Count: > 0 } before && !before.Values.Any(value => value.IsUnchanged)
            ? BsonValues.FieldsOf(record, before, allowed)
            : throw new SinkRecordException("the event has neither a key nor its whole old row", "before", record)
            {
                Remedy = "give the source table a primary key or REPLICA IDENTITY FULL,",
            };

    /// <summary>
    /// The query only narrows the search: it follows the collation, matches an array by one item, and cannot name a
    /// field with a dot.
    /// </summary>
    private async Task<BsonDocument?> FindAsync(BsonDocument row, CancellationToken cancellation)
    {
        var query = new BsonDocument(row.Where(field => !field.Name.AsSpan().ContainsAny('.', '$'))
            .Select(field => new BsonElement(field.Name, new BsonDocument("$eq", field.Value))));
        using var cursor = await collection.Find(session, query).ToCursorAsync(cancellation);
        while (await cursor.MoveNextAsync(cancellation))
        {
            if (cursor.Current.FirstOrDefault(HasRow) is { } found)
                return found;
        }
        return null;

        bool HasRow(BsonDocument stored) =>
            row.All(field => stored.GetValue(field.Name, BsonNull.Value).CompareTo(field.Value) == 0);
    }
}
