using System.Numerics;
using System.Text.Json;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Sinks.Stored;

/// <summary>
/// Decides whether a target has a field's value. It reads the stored form as the field's type, and never converts the
/// field to the target's type, so whatever a writer or a database has rounded or cut is a difference.
/// </summary>
internal static class StoredEquality
{
    public static bool AreEqual(Schema? schema, Value value, StoredValue stored)
    {
        if (stored.Value.IsUnchanged)
            return true;
        if (value.IsNull || stored.Value.IsNull)
            return value.IsNull && stored.Value.IsNull;
        try
        {
            if (stored.Former is { } former && value.Kind == DataKind.String
                && DataType.Of(schema) is { Kind: LogicalKind.String or LogicalKind.Json } column)
            {
                if (TranslatedText.IsLiteral(former, column))
                    return StoredShapes.AreEqualLiterals(value.Text!, stored.Text);
                (schema, value) = TranslatedText.Read(former, value);
            }
            if (value.Verbatim is not { } text)
                return AreEqualValues(schema, value, stored);

            // An array of single bits may be stored as one of booleans.
            return schema?.Items?.Type == "boolean" ? AsDigits(text) == AsDigits(stored.Text)
                : StoredTimes.AreEqualTexts(text, stored.Text);
        }
        catch (Exception e) when (e is FormatException or OverflowException or JsonException or ArgumentException)
        {
            return false; // What is stored is not of the field's type.
        }
    }

    /// <summary>Reads bytes, PostgreSQL's hexadecimal form, or the Base64 that JSON has for them.</summary>
    public static byte[] BytesOf(Value stored) => stored.Kind == DataKind.String && stored.Utf8.Span.StartsWith(@"\x"u8)
        ? Convert.FromHexString(stored.Text![2..]) : stored.AsBytes.ToArray();

    private static string AsDigits(string booleans) => booleans.Replace('t', '1').Replace('f', '0');

    private static bool AreEqualValues(Schema? schema, Value value, StoredValue stored)
    {
        var type = DataType.Of(schema);
        var isText = value.Kind == DataKind.String && !type.IsTemporal && !type.IsNumeric;
        if (stored is { Type.Kind: LogicalKind.Json, Value.Kind: DataKind.String } && !isText)
            return AreEqual(schema, value, StoredValue.Of(StoredContainers.JsonOrText(stored.Text)));
        return type.Kind switch
        {
            _ when type.IsTemporal && !(value.Kind == DataKind.Struct && StoredContainers.IsObject(stored)) =>
                StoredTimes.AreEqual(type, value, stored),
            LogicalKind.Geometry or LogicalKind.Shape when value.Struct is { } shape =>
                StoredShapes.AreEqual(shape, stored),
            LogicalKind.Vector when value.Struct is { } sparse && !StoredContainers.IsObject(stored) =>
                StoredShapes.AreEqualVectors(sparse, stored),
            LogicalKind.Bits when value.Kind != DataKind.Boolean => AreEqualBits(value.AsBytes.ToArray(), stored),
            LogicalKind.Bytes => value.AsBytes.Span.SequenceEqual(BytesOf(stored.Value)),
            LogicalKind.Decimal => StoredNumbers.AreEqual(type, value, stored),
            _ => value.Kind switch
            {
                DataKind.Boolean => IsTrue(stored) == value.AsBoolean,
                DataKind.Integer or DataKind.Number => StoredNumbers.AreEqual(type, value, stored),
                DataKind.String when type.IsNumeric => StoredNumbers.AreEqual(type, value, stored),
                DataKind.String => AreEqualTexts(type, value, stored),
                DataKind.Bytes => value.AsBytes.Span.SequenceEqual(BytesOf(stored.Value)),
                DataKind.Array => AreEqualItems(schema?.Items, value.Items, stored),
                DataKind.Map => AreEqualEntries(schema, value.Entries, StoredContainers.Members(stored)),
                _ => AreEqualFields(value.Struct!, stored),
            },
        };
    }

    /// <summary>Text in a column of another type is equal if it means what the column has. In a document, "01067" does
    /// not mean 1067.</summary>
    private static bool AreEqualTexts(DataType type, Value value, StoredValue stored)
    {
        var text = value.Text!;
        if (stored.Value.Is(value.Utf8.Span))
            return true;
        return stored.Type.Kind switch
        {
            _ when type.KeepsKind && (stored.Type.IsNumeric || stored.Type.Kind == LogicalKind.Boolean) =>
                text == stored.Text,
            _ when stored.Type.IsPadded => text.TrimEnd(' ') == stored.Text.TrimEnd(' '),
            _ when stored.Type.IsTemporal => StoredTimes.AreEqual(type, value, stored),
            _ when stored.Type.IsNumeric => StoredNumbers.AreEqual(type, value, stored),
            LogicalKind.Boolean => IsTrue(StoredValue.Of(value)) == IsTrue(stored),
            LogicalKind.Uuid => Guid.Parse(text) == Guid.Parse(stored.Text),
            LogicalKind.Bytes => value.AsBytes.Span.SequenceEqual(stored.Value.AsBytes.Span),
            LogicalKind.Json => StoredContainers.JsonOrText(stored.Text) is var json
                && (json == value || AreEqualJson(Value.OfJson(text), json)),
            _ when type.Kind == LogicalKind.Json => AreEqualJson(Value.OfJson(text), StoredContainers.Json(stored)),
            _ => stored.Value.Kind is not (DataKind.String or DataKind.Bytes)
                && AreEqualJson(Value.OfJson(text), stored.Value),
        };
    }

    /// <summary>The order of members does not count, and of two with one name the last does.</summary>
    private static bool AreEqualJson(Value json, Value stored) => (json.Kind, stored.Kind) switch
    {
        (DataKind.Array, DataKind.Array) => json.Items.Count == stored.Items.Count
            && json.Items.Zip(stored.Items).All(pair => AreEqualJson(pair.First, pair.Second)),
        (DataKind.Map, DataKind.Map) => (StoredContainers.ByName(json), StoredContainers.ByName(stored))
            is var (members, others) && members.Count == others.Count
            && members.All(it => others.TryGetValue(it.Key, out var other) && AreEqualJson(it.Value, other)),
        (DataKind.Integer or DataKind.Number, DataKind.Integer or DataKind.Number) =>
            StoredNumbers.AreEqual(DataType.Of(null), json, StoredValue.Of(stored)),
        _ => json == stored,
    };

    private static bool IsTrue(StoredValue stored) => stored.Text.ToLowerInvariant() switch
    {
        "true" or "t" or "1" => true,
        "false" or "f" or "0" => false,
        var number => ExactNumber.Parse(number) is var flag && flag.HasScale(0) && flag.At(0) is var whole
            && (whole.IsZero || whole.IsOne) ? whole.IsOne : throw new FormatException("the value is no boolean"),
    };

    /// <param name="bits">Little-endian, as events and documents have them. A binary column is big-endian.</param>
    private static bool AreEqualBits(byte[] bits, StoredValue stored)
    {
        var number = new BigInteger(bits, isUnsigned: true);
        if (stored.Type.Kind == LogicalKind.Bytes)
            return number == new BigInteger(BytesOf(stored.Value), isUnsigned: true, isBigEndian: true)
                || stored.Value.Is(bits);
        if (stored.Type.IsNumeric)
            return number == ExactNumber.Parse(stored.Text).At(0);
        return stored.Value.Is(bits) || stored.Text == Convert.ToBase64String(bits)
            || number == StoredNumbers.OfBits(stored.Text);
    }

    private static bool AreEqualItems(Schema? schema, IReadOnlyList<Value> items, StoredValue stored)
    {
        var found = StoredContainers.Items(stored);
        return items.Count == found.Count && items.Zip(found).All(pair => AreEqual(schema, pair.First,
            stored.Type.Element is { } element ? new StoredValue(element, pair.Second) : StoredValue.Of(pair.Second)));
    }

    private static bool AreEqualEntries(
        Schema? schema, IReadOnlyList<KeyValuePair<Value, Value>> entries, Dictionary<string, Value> stored) =>
        entries.Count == stored.Count && entries.All(entry =>
            (stored.TryGetValue(DataType.Of(schema?.Keys).Text(entry.Key) ?? "null", out var found)
                || stored.TryGetValue($"{entry.Key}", out found))
            && AreEqual(schema?.Values, entry.Value, StoredValue.Of(found)));

    /// <summary>A target may change the case of a nested name, and replace the characters that it does not allow.
    /// </summary>
    private static bool AreEqualFields(Struct value, StoredValue stored)
    {
        var fields = value.Schema.Fields!;
        if (StoredContainers.Composite(stored) is { } positions)
            return positions.Count == fields.Count && Enumerable.Range(0, fields.Count)
                .All(i => AreEqual(fields[i].Schema, value.Values[i], StoredValue.Of(positions[i])));
        var members = StoredContainers.Members(stored);
        return fields.Zip(value.Values).All(field => AreEqual(field.First.Schema, field.Second, StoredValue.Of(
            members.TryGetValue(field.First.Name, out var member) ? member
                : members.FirstOrDefault(other => Letters(other.Key) == Letters(field.First.Name)).Value)));

        static string Letters(string name) => string.Concat(name.Where(char.IsLetterOrDigit)).ToUpperInvariant();
    }
}
