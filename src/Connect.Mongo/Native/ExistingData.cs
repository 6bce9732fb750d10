using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Mongo.Events;
using Millrace.Connect.Mongo.Source;
using MongoDB.Bson;
using MongoDB.Bson.Serialization;

namespace Millrace.Connect.Mongo.Native;

/// <summary>
/// Copies the collections as insert events, for startup.mode=copy_existing. A collection is read in the order of its
/// _id, so that the copy continues after a restart. Where the user's stages or a view hide that order, the whole
/// collection is one Kafka transaction. Owned by one task.
/// </summary>
/// <param name="server">The connection.</param>
/// <param name="settings">The connector's properties.</param>
/// <param name="records">Writes the events.</param>
/// <param name="stream">Where the stream starts afterwards. The copy sees at least the changes before it.</param>
internal sealed class ExistingData(
    MongoServer server, NativeSettings settings, EventRecords records, MongoPosition stream)
{
    /// <param name="progress">What has been copied already.</param>
    /// <param name="complete">Ends the Kafka transaction with a new progress.</param>
    /// <param name="cancellation">Stops the copy.</param>
    public async Task CopyAsync(
        CopyProgress progress, Func<CopyProgress, ValueTask> complete, CancellationToken cancellation)
    {
        foreach (var (table, type, _) in await Catalog.ReadAsync(server, settings.Scope, cancellation))
        {
            var order = string.CompareOrdinal(table.FullName, progress.Namespace);
            var isCopied = order < 0 || (order == 0 && progress.After is null);
            if (isCopied || !settings.CopiedNamespaces.IsMatch(table.FullName))
                continue;
            var isOrdered = type == "collection" && settings.CopyPipeline.TrueForAll(stage => stage.Contains("$match"));
            var command = Command(table, isOrdered, order == 0 ? progress.After : null);
            await using var cursor = new RawCursor(server, table.Schema, command);
            while (await cursor.FetchAsync(cancellation))
            {
                ReadOnlyMemory<byte> last = default;
                while (cursor.Next(out var change))
                {
                    await records.WriteAsync(change.Span, cancellation);
                    last = change;
                }
                if (isOrdered && !last.IsEmpty)
                    await complete(new CopyProgress(table.FullName, KeyOf(last.Span)));
            }
            await complete(new CopyProgress(table.FullName, null));
        }
    }

    private static byte[] KeyOf(ReadOnlySpan<byte> change) =>
        RawFields.Find(change, "_id"u8).Document is var id && RawFields.Find(id, "copyingData"u8).Value is [1]
            ? id.ToArray() : throw new ConnectorException("pipeline changes the events' _id", "let it keep _id");

    private static BsonDocument Literal(BsonValue value) => new("$literal", value);

    private BsonDocument Command(SourceTable table, bool isOrdered, byte[]? after)
    {
        var stages = new BsonArray();
        if (after is not null)
        {
            // Unlike a plain $gt, an expression also finds the values of the types that sort later.
            var last = Literal(BsonSerializer.Deserialize<BsonDocument>(after)["_id"]);
            var isLater = new BsonDocument("$gt", new BsonArray { "$_id", last });
            stages.Add(new BsonDocument("$match", new BsonDocument("$expr", isLater)));
        }
        if (isOrdered)
            stages.Add(new BsonDocument("$sort", new BsonDocument("_id", 1)));
        stages.AddRange(settings.CopyPipeline);
        stages.Add(new BsonDocument("$replaceWith", new BsonDocument
        {
            ["_id"] = new BsonDocument { ["_id"] = "$_id", ["copyingData"] = true },
            ["operationType"] = "insert",
            ["documentKey"] = new BsonDocument("_id", "$_id"),
            ["fullDocument"] = "$$ROOT",
            ["ns"] = Literal(new BsonDocument { ["db"] = table.Schema, ["coll"] = table.Name }),
        }));
        stages.AddRange(settings.Pipeline);
        return new BsonDocument
        {
            ["aggregate"] = table.Name,
            ["pipeline"] = stages,
            ["cursor"] = new BsonDocument(),
            ["allowDiskUse"] = settings.CopyMayUseDisk,
            ["readConcern"] = MongoServer.After(stream.Next - 1),
        };
    }
}
