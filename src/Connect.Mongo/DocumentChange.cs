using System.Text;
using Millrace.Connect.Mongo.Events;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using MongoDB.Bson;

namespace Millrace.Connect.Mongo;

/// <summary>What an event of a MongoDB source does to one document: it replaces, updates or deletes it.</summary>
internal sealed record DocumentChange(BsonValue Id)
{
    /// <summary>The whole document; null for a delete or a partial update.</summary>
    public byte[]? Document { get; private init; }

    /// <summary>The update operators of a partial update, which leave all other fields as they are.</summary>
    public IReadOnlyList<BsonDocument> Updates { get; private init; } = [];

    public bool IsDelete => Document is null && Updates.Count == 0;

    /// <summary>Reads an event or a tombstone of Debezium's source.</summary>
    public static DocumentChange OfDebezium(SinkRecord record)
    {
        var id = KeyOf(record);
        if (record.Kind == ChangeKind.Delete)
            return new(id);
        if (ChangeReader.Read(record.Value) is not { IsEnvelope: true, Row: null } change)
            throw new SinkRecordException("the handler needs the events of Debezium's MongoDB source, without "
                + "ExtractNewDocumentState", null, record);
        if (!change.Document.IsNull)
            return Whole(id, BsonText.Parse(change.Document.Utf8, HintsOf(record)));
        var update = record.Value.Struct!.Child("updateDescription") ?? throw new SinkRecordException(
            "the event has neither a document nor an updateDescription", "after", record);
        var (set, removed, truncated) = (update["updatedFields"], update["removedFields"], update["truncatedArrays"]);
        return Partial(id, set.IsNull ? [] : BsonText.Parse(set.Utf8, HintsOf(record)),
            removed.IsNull ? [] : removed.Items.Select(path => path.ToString()),
            truncated.IsNull ? [] : truncated.Items.Select(item => item.Struct is { } array
                ? ($"{array["field"]}", array["size"].AsInt64) : throw new FormatException("an array has no size")));
    }

    /// <summary>Reads a change stream event, as MongoDB's own source writes it; null if it changes no document.
    /// </summary>
    public static DocumentChange? OfChangeStream(SinkRecord record)
    {
        var bson = BsonText.Parse(BsonValues.JsonOf(record.Value));
        var operation = Encoding.UTF8.GetString(RawFields.Find(bson, "operationType"u8).Text);
        if (operation is not ("insert" or "replace" or "update" or "delete"))
            return operation.Length > 0 ? null
                : throw new SinkRecordException("it is missing", "operationType", record);
        var id = MongoSettings.Valid(RawDocuments.IdOf(Part(bson, "documentKey"u8)), record);
        if (operation == "delete")
            return new(id);
        if (Part(bson, "fullDocument"u8) is [_, ..] document)
            return Whole(id, document);
        var update = Part(bson, "updateDescription"u8);
        if (update.Length == 0 || Part(update, "disambiguatedPaths"u8).Length > 5)
            throw new SinkRecordException("the event has no document, and no update with clear paths", "fullDocument",
                record);
        var (removed, truncated) = (new List<string>(), new List<(string, long)>());
        for (var paths = Items(update, "removedFields"u8); paths.Next();)
            removed.Add(Encoding.UTF8.GetString(paths.Text));
        for (var arrays = Items(update, "truncatedArrays"u8); arrays.Next();)
        {
            truncated.Add((Encoding.UTF8.GetString(RawFields.Find(arrays.Document, "field"u8).Text),
                RawFields.Find(arrays.Document, "newSize"u8).Integer));
        }
        return Partial(id, Part(update, "updatedFields"u8), removed, truncated);
    }

    /// <summary>Returns the _id that Debezium's key has as text.</summary>
    public static BsonValue KeyOf(SinkRecord record) => IdTextOf(record.Key) is { } id
        ? MongoSettings.Valid(RawDocuments.IdOf(BsonText.Parse(Encoding.UTF8.GetBytes($$"""{"_id":{{id}}}"""))), record)
        : throw new SinkRecordException("the key is not one of Debezium's MongoDB source, or key.converter does not "
            + "read it as a struct", "id", record);

    public static Dictionary<int, string> HintsOf(SinkRecord record) =>
        TypeHints.Read(record.Raw.Headers.LastOrDefault(header => header.Key == TypeHints.Header).Value);

    private static string? IdTextOf(Value key) => key.Struct?["id"] is { Kind: DataKind.String } id ? id.Text
        : (MongoSettings.DocumentInText(key)?.GetValue("id", BsonNull.Value) as BsonString)?.Value;

    private static byte[] Part(byte[] document, ReadOnlySpan<byte> name) =>
        RawFields.Find(document, name).Document.ToArray();

    private static RawFields Items(byte[] document, scoped ReadOnlySpan<byte> name) =>
        RawFields.Find(document, name) is { Type: BsonType.Array } array ? new RawFields(array.Value) : default;

    private static DocumentChange Whole(BsonValue id, byte[] document) => new(id)
    {
        Document = RawFields.Find(document, "_id"u8).Field.IsEmpty ? RawDocuments.WithId(document, id) : document,
    };

    /// <summary>Arrays are shortened first and by themselves, because an update may also set one of their items.
    /// </summary>
    private static DocumentChange Partial(
        BsonValue id, byte[] set, IEnumerable<string> removed, IEnumerable<(string Path, long Size)> truncated)
    {
        List<BsonDocument> updates = [.. truncated.Select(array => new BsonDocument("$push",
            new BsonDocument(array.Path, new BsonDocument { ["$each"] = new BsonArray(), ["$slice"] = array.Size })))];
        updates.Add(new BsonDocument
        {
            ["$unset"] = new BsonDocument(removed.Distinct().Select(path => new BsonElement(path, ""))),
            ["$set"] = set.Length == 0 ? new BsonDocument() : new RawBsonDocument(set),
        });
        return new(id) { Updates = updates };
    }
}
