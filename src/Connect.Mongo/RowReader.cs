using System.Globalization;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;
using MongoDB.Bson;

namespace Millrace.Connect.Mongo;

/// <summary>
/// Verifies the documents of rows. A field and what the driver returns for it are each printed by their own type, so
/// <see cref="BsonValues"/> has no part in the comparison.
/// </summary>
internal sealed class RowReader(MongoConnection mongo) : ISinkReader
{
    private readonly MongoSettings _settings = mongo.Settings;

    public Value KeyOf(SinkRecord record) =>
        _settings.Skips(record) ? default : Value.Of(_settings.IdOf(record).ToJson());

    public IReadOnlyDictionary<string, string?> Expected(SinkRecord record)
    {
        var fields = record.Row is { } row
            ? row.Schema.Fields!.Zip(row.Values).Where(it => !record.IsUnavailable(it.Second))
                .ToDictionary(it => it.First.Name, string? (it) => Text(it.First.Schema, it.Second))
            : Texts(BsonDocument.Parse(Value.OfUtf8(BsonValues.JsonOf(record.Value)).Text));
        fields.Remove("_id"); // The document is found by it.
        return fields;
    }

    public async Task<IReadOnlyList<IReadOnlyDictionary<string, string?>?>> ReadAsync(
        IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        using var session = await mongo.Client.StartSessionAsync(null, cancellation);
        var ids = records.Select(_settings.IdOf).ToList();
        var found = await MongoConnection.FindAsync(
            mongo.Collection(_settings.CollectionOf(records[0].Topic)), session, ids, onlyIds: false, cancellation);
        return ids.ConvertAll(id => found.TryGetValue(id, out var document) ? Texts(document) : null);
    }

    public Task<long?> CountAsync(string topic, CancellationToken cancellation) =>
        mongo.CountAsync(topic, cancellation);

    public ValueTask DisposeAsync() => new(Task.Run(mongo.Dispose));

    private static Dictionary<string, string?> Texts(BsonDocument document) =>
        document.ToDictionary(member => member.Name, string? (member) => Text(member.Value));

    private static string Text(Schema? schema, Value value)
    {
        var type = DataType.Of(schema);
        return value.Kind switch
        {
            DataKind.Null or DataKind.Boolean => value.ToString(),
            _ when type is { Kind: LogicalKind.Float, IsInferred: false } => Number(value.AsDouble),
            _ when type.Kind == LogicalKind.Decimal && type.IsEncoded(value) => Number(type.ReadNumber(value)),
            DataKind.Integer when BsonValues.IsDate(schema) => Date(type.ReadTemporal(value).Micros / 1000),
            DataKind.Integer or DataKind.Number => Number(ExactNumber.Parse(value.Text!)),
            DataKind.String => Quoted(value.Text!),
            DataKind.Bytes => $"bytes {value.Text}",
            DataKind.Array => $"[{string.Join(',', value.Items.Select(item => Text(schema?.Items, item)))}]",
            DataKind.Map => Members(value.Entries.Select(entry => ($"{entry.Key}", Text(schema?.Values, entry.Value)))),
            _ => Members(value.Struct!.Schema.Fields!.Zip(
                value.Struct.Values, (field, member) => (field.Name, Text(field.Schema, member)))),
        };
    }

    private static string Text(BsonValue value) => value switch
    {
        BsonDouble number => Number(number.Value),
        BsonInt32 or BsonInt64 or BsonDecimal128 => Number(ExactNumber.Parse(value.ToString()!)),
        BsonDateTime date => Date(date.MillisecondsSinceEpoch),
        BsonString text => Quoted(text.Value),
        BsonBinaryData { SubType: BsonBinarySubType.Binary } data => $"bytes {Convert.ToBase64String(data.Bytes)}",
        BsonArray items => $"[{string.Join(',', items.Select(Text))}]",
        BsonDocument document => Members(document.Select(member => (member.Name, Text(member.Value)))),
        _ => value.ToJson(),
    };

    private static string Number(double number) =>
        Number(ExactNumber.Parse(number.ToString(CultureInfo.InvariantCulture)));

    private static string Number(ExactNumber number) =>
        number.Scale > 0 ? $"{number}".TrimEnd('0').TrimEnd('.') : $"{number}";

    private static string Date(long millis) => $"date {millis}";

    private static string Quoted(string text) => $"{text.Length}\"{text}";

    private static string Members(IEnumerable<(string Name, string Text)> members) =>
        $"{{{string.Join(',', members.Select(member => $"{Quoted(member.Name)}:{member.Text}"))}}}";
}
