using System.Text;
using System.Text.Json;
using Millrace.Connect.Mongo.Events;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo;

/// <summary>
/// Verifies a copy of a collection. It prints the stored bytes as the source prints a document, and compares that with
/// the event's text, so the writer's parser has no part in it. Of a partial update it compares the paths that are set.
/// </summary>
internal sealed class CopyReader(MongoConnection mongo) : ISinkReader
{
    private const string Layout = "the names, order or types of its fields";

    public Value KeyOf(SinkRecord record) => record.Key;

    public IEnumerable<ExpectedField> FieldsOf(SinkRecord record) =>
        (ChangeReader.Read(record.Value).Document is { IsNull: false } document
            ? Members(document.Text!, DocumentChange.HintsOf(record))
            : Updated(record).ToDictionary(path => path.Name, string? (path) => Compact(path.Value)))
        .Select(member => new ExpectedField(member.Key, Schema.String, Value.Of(member.Value)));

    public async Task<IReadOnlyList<IReadOnlyDictionary<string, StoredValue>?>> ReadAsync(
        IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        var ids = records.Select(DocumentChange.KeyOf).ToList();
        var collection = mongo.Database.GetCollection<RawBsonDocument>(mongo.Settings.CollectionOf(records[0].Topic));
        var found = new SortedDictionary<BsonValue, byte[]>();
        foreach (var document in await collection.Find(MongoConnection.Among(ids)).ToListAsync(cancellation))
        {
            var bytes = document.ToBson();
            found[RawDocuments.IdOf(bytes)] = bytes;
            document.Dispose();
        }
        return [.. ids.Zip(records, (id, record) => !found.TryGetValue(id, out var bytes) ? null
            : Texts(bytes, record).ToDictionary(member => member.Key, it => StoredValue.Of(Value.Of(it.Value))))];
    }

    public Task<long?> CountAsync(string topic, CancellationToken cancellation) =>
        mongo.CountAsync(topic, cancellation);

    public ValueTask DisposeAsync() => new(Task.Run(mongo.Dispose));

    private static Dictionary<string, string?> Texts(byte[] document, SinkRecord record)
    {
        if (record.Kind == ChangeKind.Upsert && ChangeReader.Read(record.Value).Document.IsNull)
            return Updated(record).ToDictionary(path => path.Name, path => At(document, path.Name));
        var text = Encoding.UTF8.GetString(ExtendedJson.Of(BsonType.Document, document, JsonForm.Document));
        return Members(text, TypeHints.Read(Encoding.UTF8.GetBytes(ExtendedJson.TakeHints() ?? "")));
    }

    private static JsonElement.ObjectEnumerator Updated(SinkRecord record) => DocumentText
        .Parse(record.Value.Struct?.Child("updateDescription")?["updatedFields"].Text ?? "{}").EnumerateObject();

    private static string? At(byte[] document, string path)
    {
        var field = default(RawFields);
        ReadOnlySpan<byte> holder = document;
        foreach (var name in path.Split('.'))
        {
            field = RawFields.Find(holder, Encoding.UTF8.GetBytes(name));
            holder = field.Type is BsonType.Document or BsonType.Array ? field.Value : default;
        }
        return field.Field.IsEmpty ? null : Compact(
            DocumentText.Parse(Encoding.UTF8.GetString(ExtendedJson.Of(field.Type, field.Value, JsonForm.Update))));
    }

    private static Dictionary<string, string?> Members(string text, Dictionary<int, string> hints)
    {
        var fields = DocumentText.Parse(text).EnumerateObject().ToList();
        var members = fields.GroupBy(field => field.Name, field => field.Value)
            .ToDictionary(same => same.Key, string? (same) => string.Join(',', same.Select(Compact)));

        // An event without the header cannot say that an object is a document, so that hint is not compared.
        members[Layout] = string.Join('\0', fields.Select(field => field.Name)
            .Concat(hints.OrderBy(hint => hint.Key).Select(hint => hint.Value).Where(it => it != TypeHints.Document)));
        return members;
    }

    private static string Compact(JsonElement json) => JsonSerializer.Serialize(json, Deep);

    private static JsonSerializerOptions Deep { get; } = new() { MaxDepth = 256 };
}
