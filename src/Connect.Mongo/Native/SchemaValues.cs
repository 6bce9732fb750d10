using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using System.Text.Unicode;
using Millrace.Connect.Mongo.Events;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;
using MongoDB.Bson;

namespace Millrace.Connect.Mongo.Native;

/// <summary>Converts BSON to values of a schema. A value is exact or refused. Immutable.</summary>
/// <param name="form">The JSON of a value that is not a string and whose field is one.</param>
/// <param name="allowed">Whether numbers may be rounded.</param>
internal sealed class SchemaValues(JsonForm form, Loss allowed)
{
    private static readonly DataType Whole = new(LogicalKind.Integer) { Bits = 64 };
    private static readonly DataType Fraction = new(LogicalKind.Decimal);

    /// <exception cref="FormatException">The value does not fit. The message names the field and omits the value.
    /// </exception>
    public Value Of(Schema schema, BsonType type, ReadOnlySpan<byte> value) => (schema.Type, type) switch
    {
        (_, BsonType.Null) => schema.Optional ? default : throw new FormatException("it is null and not optional"),
        ("string", BsonType.String) => Utf8Of(RawFields.TextOf(value)),
        ("string", _) => Json(ExtendedJson.Of(type, value, form)),
        ("boolean", BsonType.Boolean) => Value.Of(value[0] != 0),
        ("bytes", BsonType.Decimal128) when schema.Logical.Scale is { } scale =>
            Value.OfBytes(ExactNumber.Parse(ExtendedJson.DecimalText(value)).At(scale).ToByteArray(isBigEndian: true)),
        ("bytes", BsonType.String) => Value.OfBytes(RawFields.TextOf(value).ToArray()),
        ("bytes", BsonType.Binary) => Value.OfBytes(ExtendedJson.BytesOf(value).ToArray()),
        ("bytes", BsonType.Document) => Value.OfBytes(value.ToArray()),
        ("array", BsonType.Array) => Items(schema.Items!, value),
        ("map", BsonType.Document) => Entries(schema.Values!, value),
        ("struct", BsonType.Document) => Fields(schema, value),
        ("int32" or "int64" or "float" or "double", _) => Number(schema, type, value),
        _ => throw Mismatch(schema, type),
    };

    private static FormatException Mismatch(Schema schema, BsonType type) =>
        new($"it has the type {type}, and its schema {schema.Type}");

    private static Value Utf8Of(ReadOnlySpan<byte> text) =>
        Utf8.IsValid(text) ? Value.OfUtf8(text.ToArray()) : throw new FormatException("it has text that is not UTF-8");

    /// <summary>A value whose JSON is a string, as an ObjectId's is in the simplified form, loses its quotes.</summary>
    private static Value Json(ReadOnlySpan<byte> text) =>
        text is [(byte)'"', ..] ? Value.OfJson(Utf8Of(text).Utf8) : Utf8Of(text);

    /// <summary>Finds a field by its name, or else by its name as a path.</summary>
    private static RawFields Find(ReadOnlySpan<byte> document, scoped ReadOnlySpan<byte> name)
    {
        var field = RawFields.Find(document, name);
        var dot = name.IndexOf((byte)'.');
        return !field.Field.IsEmpty || dot < 0 ? field
            : Find(RawFields.Find(document, name[..dot]).Document, name[(dot + 1)..]);
    }

    private Value Fields(Schema schema, ReadOnlySpan<byte> document)
    {
        var values = new Value[schema.Fields!.Count];
        for (var i = 0; i < values.Length; i++)
        {
            var (name, own) = schema.Fields[i];
            var field = Find(document, Encoding.UTF8.GetBytes(name));
            try
            {
                // Every event has a clusterTime, of which a number can only mean the second.
                var isClusterTime = name == "clusterTime" && field.Type == BsonType.Timestamp && own.Type == "int64";
                values[i] = isClusterTime ? Value.Of(MillisOf(field.Value))
                    : !field.Field.IsEmpty ? Of(own, field.Type, field.Value)
                    : own.Default is { } json ? Value.OfJson(json)
                    : own.Optional ? default : throw new FormatException("it is missing and not optional");
            }
            catch (FormatException e)
            {
                throw new FormatException($"field {name}: {e.Message}", e);
            }
        }
        return Value.Of(new Struct(schema, values));
    }

    private Value Items(Schema schema, ReadOnlySpan<byte> array)
    {
        var items = new List<Value>();
        for (var reader = new RawFields(array); reader.Next();)
            items.Add(Of(schema, reader.Type, reader.Value));
        return Value.OfItems([.. items]);
    }

    private Value Entries(Schema schema, ReadOnlySpan<byte> document)
    {
        var entries = new List<KeyValuePair<Value, Value>>();
        for (var reader = new RawFields(document); reader.Next();)
            entries.Add(new(Utf8Of(reader.Name), Of(schema, reader.Type, reader.Value)));
        return Value.OfEntries([.. entries]);
    }

    private static long MillisOf(ReadOnlySpan<byte> timestamp) => 1000L * (uint)RawFields.Int32(timestamp[4..]);

    private Value Number(Schema schema, BsonType type, ReadOnlySpan<byte> bytes)
    {
        var number = type switch
        {
            BsonType.Int32 => Value.Of(RawFields.Int32(bytes)),
            BsonType.Int64 or BsonType.DateTime => Value.Of(BinaryPrimitives.ReadInt64LittleEndian(bytes)),
            BsonType.Timestamp when RawFields.Int32(bytes) == 0 || allowed.HasFlag(Loss.Rounding) =>
                Value.Of(MillisOf(bytes)),
            BsonType.Timestamp => throw new FormatException("the BSON timestamp would lose its increment"),
            BsonType.Double => Value.OfDouble(BinaryPrimitives.ReadDoubleLittleEndian(bytes)),
            BsonType.Decimal128 => Value.Of(ExtendedJson.DecimalText(bytes)),
            _ => throw Mismatch(schema, type),
        };
        var isInteger = number.Kind == DataKind.Integer;
        if (schema.Type == "int64" ? isInteger : schema.Type == "double" && type == BsonType.Double)
            return number;
        var (from, to) = (isInteger ? Whole : Fraction, schema.Logical.IsTemporal ? Whole : schema.Logical);
        Fit.Require(from, number, to, allowed);
        if (to.Kind == LogicalKind.Integer)
            return Value.Of((long)from.ReadNumber(number).At(0));
        var nearest = double.Parse(number.Text!, CultureInfo.InvariantCulture);
        return to.Bits == 32 ? Value.OfFloat((float)nearest) : Value.OfDouble(nearest);
    }
}
