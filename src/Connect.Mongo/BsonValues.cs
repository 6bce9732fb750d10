using Millrace.Connect.Sinks;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;
using MongoDB.Bson;

namespace Millrace.Connect.Mongo;

/// <summary>Converts values to BSON without rounding: what does not fit is refused.</summary>
internal static class BsonValues
{
    private static readonly DataType Double = new(LogicalKind.Float) { Bits = 64 };

    /// <summary>A record's document. An unavailable field has its stored value, or is left out.</summary>
    /// <param name="isWhole">Whether the document is the whole value, and not only an envelope's row.</param>
    public static BsonDocument Document(SinkRecord record, BsonValue id, bool isWhole, BsonDocument? stored = null)
    {
        const string Reserved = "a field's name must not begin with $";
        if ((isWhole ? record.Value.Struct : record.Row) is not { } row)
        {
            var parsed = RawDocuments.WithId(BsonText.Parse(JsonOf(record.Value)), id);
            return RawDocuments.HasReservedName(parsed) ? throw new SinkRecordException(Reserved, null, record)
                : RawDocuments.Storable(parsed);
        }
        var document = new BsonDocument("_id", id);
        AddFields(document, record, row, stored);
        return document.Names.FirstOrDefault(name => name.StartsWith('$')) is { } reserved
            ? throw new SinkRecordException(Reserved, reserved, record) : document;
    }

    /// <summary>Returns the extended JSON that a string or bytes hold, or that a struct is.</summary>
    public static ReadOnlyMemory<byte> JsonOf(Value value) => value.Kind switch
    {
        DataKind.Bytes => value.AsBytes,
        DataKind.String => value.Utf8,
        _ => value.ToJson(),
    };

    /// <summary>Kafka Connect's own times become dates. Debezium's stay numbers, as in MongoDB's connector.</summary>
    public static bool IsDate(Schema? schema) => schema?.Name is LogicalTypes.Date or LogicalTypes.Time
        or LogicalTypes.Timestamp;

    public static BsonValue Of(Schema? schema, Value value) => value.Kind switch
    {
        DataKind.Null => BsonNull.Value,
        _ when schema?.Logical is { Kind: LogicalKind.Decimal } type && type.IsEncoded(value) =>
            Exact(type.Text(value)!),
        DataKind.Boolean => (BsonBoolean)value.AsBoolean,
        _ when schema is { Type: "float" or "double", IsInferred: false } => new BsonDouble(value.AsDouble),
        DataKind.Integer => schema switch
        {
            _ when IsDate(schema) =>
                new BsonDateTime(checked(value.AsInt64 * (schema!.Logical.NanosPerUnit / 1_000_000))),
            { Type: "int8" or "int16" or "int32" } => new BsonInt32(checked((int)value.AsInt64)),
            _ => new BsonInt64(value.AsInt64),
        },
        DataKind.Number => Number(value),
        DataKind.String => new BsonString(value.Text),
        DataKind.Bytes => new BsonBinaryData(value.AsBytes.ToArray()),
        DataKind.Array => new BsonArray(value.Items.Select(item => Of(schema?.Items, item))),
        DataKind.Map => Nested(value.Entries.Select(entry => (entry.Key.ToString(), Of(schema?.Values, entry.Value)))),
        _ => Nested(value.Struct!.Schema.Fields!.Zip(
            value.Struct.Values, (field, member) => (field.Name, Of(field.Schema, member)))),
    };

    private static void AddFields(BsonDocument document, SinkRecord record, Struct row, BsonDocument? stored)
    {
        for (var i = 0; i < row.Values.Count; i++)
        {
            var field = row.Schema.Fields![i];
            try
            {
                if (field.Name == "_id")
                    continue;
                if (!record.IsUnavailable(row.Values[i]))
                    document[Name(field.Name)] = Of(field.Schema, row.Values[i]);
                else if (stored is not null && stored.TryGetValue(field.Name, out var kept))
                    document[field.Name] = kept;
            }
            catch (Exception e) when (e is FormatException or OverflowException)
            {
                throw new SinkRecordException(e.Message, field.Name, record, e);
            }
        }
    }

    private static BsonDocument Nested(IEnumerable<(string Name, BsonValue Value)> members)
    {
        var document = new BsonDocument();
        foreach (var (name, value) in members)
        {
            if (document.Contains(name))
                throw new FormatException("two keys of the map have the same text");
            document.Add(Name(name), value);
        }
        return document;
    }

    private static string Name(string name) => name.Contains('\0', StringComparison.Ordinal)
        ? throw new FormatException("a field's name has a NUL character") : name;

    /// <summary>A number without a schema is a double if that keeps its digits, and otherwise a decimal.</summary>
    private static BsonValue Number(Value value) => Fit.Check(DataType.Of(null), value, Double) == Loss.None
        ? new BsonDouble(value.AsDouble) : Exact(value.Text!);

    private static BsonDecimal128 Exact(string digits) => Decimal128.TryParse(digits, out var number) ? new(number)
        : throw new FormatException("the number does not fit the 34 digits of MongoDB's decimal");
}
