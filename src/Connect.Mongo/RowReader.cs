using System.Text;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo;

/// <summary>Reads the documents of rows back, for verify.</summary>
internal sealed class RowReader(MongoConnection mongo) : IRowRemover
{
    private const int IdsAtOnce = 10_000;

    private static readonly DataType Date = new(LogicalKind.Timestamp) { NanosPerUnit = 1_000_000 };
    private readonly MongoSettings _settings = mongo.Settings;

    public Value KeyOf(SinkRecord record) =>
        _settings.Skips(record) ? default : Value.Of(_settings.IdOf(record).ToJson());

    /// <summary>A value that is no struct is extended JSON. The document is found by its _id.</summary>
    public IEnumerable<ExpectedField> FieldsOf(SinkRecord record) => (record.Row is not null
        ? ExpectedField.AllOf(record)
        : BsonDocument.Parse(Value.OfUtf8(BsonValues.JsonOf(record.Value)).Text)
            .Select(member => new ExpectedField(member.Name, null, ValueOf(member.Value))))
        .Where(field => field.Name != "_id");

    public async Task<IReadOnlyList<IReadOnlyDictionary<string, StoredValue>?>> ReadAsync(
        IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        using var session = await mongo.Client.StartSessionAsync(null, cancellation);
        var collection = mongo.Collection(_settings.CollectionOf(records[0].Topic));
        var ids = await mongo.IdsOfAsync(collection, session, records, cancellation);
        var found = await MongoConnection.FindAsync(collection, session, ids, onlyIds: false, cancellation);
        return ids.ConvertAll(id => !found.TryGetValue(id, out var document) ? null
            : document.Select(member => (member.Name, member.Value))
                .Append((Name: ISinkReader.RowKey, Value: document["_id"].ToJson()))
                .ToDictionary(member => member.Name, member => StoredValue.Of(ValueOf(member.Value))));
    }

    public Task<long?> CountAsync(string topic, CancellationToken cancellation) =>
        mongo.CountAsync(topic, cancellation);

    public IAsyncEnumerable<string>? KeysAsync(string topic, CancellationToken cancellation) =>
        !_settings.OwnsCollection(topic) ? null : mongo.Collection(_settings.CollectionOf(topic))
            .Find(new BsonDocument(), new FindOptions { BatchSize = IdsAtOnce }).Project(new BsonDocument("_id", 1))
            .ToAsyncEnumerable().Select(document => document["_id"].ToJson());

    public Task RemoveAsync(string topic, IReadOnlyList<string> keys, CancellationToken cancellation) =>
        mongo.Collection(_settings.CollectionOf(topic)).DeleteManyAsync(WithIds(keys), cancellation);

    public async Task<List<byte[]>> ReadWholeAsync(
        string topic, IReadOnlyList<string> keys, CancellationToken cancellation) =>
        (await mongo.Collection(_settings.CollectionOf(topic)).Find(WithIds(keys)).ToListAsync(cancellation))
            .ConvertAll(document => Encoding.UTF8.GetBytes(document.ToJson()));

    public ValueTask DisposeAsync() => new(Task.Run(mongo.Dispose));

    private static BsonDocument WithIds(IReadOnlyList<string> keys) =>
        BsonDocument.Parse("{_id: {$in: [" + string.Join(", ", keys) + "]}}");

    private static Value ValueOf(BsonValue value) => value switch
    {
        BsonNull => default,
        BsonBoolean flag => Value.Of(flag.Value),
        BsonInt32 or BsonInt64 => Value.Of(value.ToInt64()),
        BsonDouble number => Value.OfDouble(number.Value),
        BsonDecimal128 number => Decimal128.IsNaN(number.Value) || Decimal128.IsInfinity(number.Value)
            ? Value.Of($"{number}") : Value.OfJson($"{number}"),
        BsonDateTime date => Value.Of(Date.Text(Value.Of(date.MillisecondsSinceEpoch)) + "Z"),
        BsonString text => Value.Of(text.Value),
        BsonBinaryData { SubType: BsonBinarySubType.Binary } data => Value.OfBytes(data.Bytes),
        BsonArray items => Value.OfItems([.. items.Select(ValueOf)]),
        BsonDocument document => Value.OfEntries(
            [.. document.Select(member => KeyValuePair.Create(Value.Of(member.Name), ValueOf(member.Value)))]),
        _ => Value.Of(value.ToJson()),
    };
}
