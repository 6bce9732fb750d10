using System.Buffers.Binary;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Millrace.Connect.Mongo.Events;
using Millrace.Schemas.Data;
using Millrace.Schemas.Serdes;
using Millrace.Schemas.Types;
using MongoDB.Bson;

namespace Millrace.Connect.Mongo;

/// <summary>
/// Turns extended JSON, strict, canonical or relaxed, into the bytes of BSON. The driver's parser and object model
/// change -0.0, NaN and binary subtype 2, and have no DBPointer.
/// </summary>
internal sealed class BsonText
{
    /// <summary>Above the 200 levels that MongoDB can store.</summary>
    private const int MaxDepth = 256;

    private const byte OldBinary = 2;
    private static readonly DataType Double = new(LogicalKind.Float) { Bits = 64 };
    private readonly ReadOnlyMemory<byte> _text;
    private readonly ReadOnlyMemory<byte> _json;
    private readonly IReadOnlyDictionary<int, string>? _hints;
    private readonly WireOutput _output = new();

    private BsonText(ReadOnlyMemory<byte> text, IReadOnlyDictionary<int, string>? hints)
    {
        _text = text;
        _json = WithQuotedWords(text);
        _hints = hints;
    }

    /// <param name="text">A document.</param>
    /// <param name="hints">Its <see cref="TypeHints"/>.</param>
    /// <exception cref="FormatException">The text is not a document, or a value does not fit its type.</exception>
    public static byte[] Parse(ReadOnlyMemory<byte> text, IReadOnlyDictionary<int, string>? hints = null)
    {
        var parser = new BsonText(text, hints);
        try
        {
            using var json = JsonDocument.Parse(parser._json, new JsonDocumentOptions { MaxDepth = MaxDepth });
            parser.WriteDocument(json.RootElement);
            return [.. parser._output.Written];
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or KeyNotFoundException
            or FormatException and not ConversionException)
        {
            // The causes' messages quote the value.
            throw new FormatException("the value is not a struct or a document in MongoDB's extended JSON", e);
        }
    }

    /// <summary>Makes the bare NaN and infinities of the strict form strings, without moving any other value.</summary>
    private static ReadOnlyMemory<byte> WithQuotedWords(ReadOnlyMemory<byte> text)
    {
        if (text.Span.IndexOf("NaN"u8) < 0 && text.Span.IndexOf("Infinity"u8) < 0)
            return text;
        var (json, isInString) = (text.ToArray(), false);
        for (var i = 0; i < json.Length; i++)
        {
            var length = isInString ? 0 : WordAt(json.AsSpan(i));
            if (length > 0)
            {
                json[i] = (byte)'"';
                i += length - 1;
                json[i] = (byte)'"';
            }
            else if (json[i] == '"')
            {
                isInString = !isInString;
            }
            else if (json[i] == '\\')
            {
                i++;
            }
        }
        return json;

        static int WordAt(ReadOnlySpan<byte> rest) =>
            rest.StartsWith("NaN"u8) ? 3 : rest.StartsWith("Infinity"u8) ? 8 : rest.StartsWith("-Infinity"u8) ? 9 : 0;
    }

    private static long Whole(JsonElement digits) => long.Parse(digits.GetString()!, CultureInfo.InvariantCulture);

    private static long MillisOf(JsonElement date)
    {
        if (date.ValueKind != JsonValueKind.String)
            return date.ValueKind == JsonValueKind.Number ? date.GetInt64() : Whole(date.GetProperty("$numberLong"));
        var (text, type) = (Value.Of(date.GetString()), DataType.Of(null));
        Fit.Require(type, text, new DataType(LogicalKind.ZonedTimestamp) { Scale = 3, Label = "date" });
        return type.ReadTemporal(text).ToUtc().Micros / 1000;
    }

    private int PositionOf(JsonElement json) =>
        _json.Span.Overlaps(JsonMarshal.GetRawUtf8Value(json), out var position) ? position : -1;

    private string? HintOf(JsonElement json) =>
        _hints is { Count: > 0 } ? _hints.GetValueOrDefault(PositionOf(json)) : null;

    private BsonType WriteDocument(JsonElement json, bool isArray = false)
    {
        var start = BeginLength();
        if (isArray)
        {
            foreach (var (i, item) in json.EnumerateArray().Index())
                WriteField($"{i}", item);
        }
        else
        {
            foreach (var member in json.EnumerateObject())
                WriteField(member.Name, member.Value);
        }
        _output.Byte(0);
        EndLength(start);
        return isArray ? BsonType.Array : BsonType.Document;
    }

    private void WriteField(string name, JsonElement json)
    {
        var start = _output.Length;
        _output.Byte(0);
        WriteName(name);
        var type = WriteValue(json);
        _output.Written.AsSpan()[start] = (byte)type;
    }

    private BsonType WriteValue(JsonElement json)
    {
        switch (json.ValueKind)
        {
            case JsonValueKind.Null: return BsonType.Null;
            case JsonValueKind.True or JsonValueKind.False:
                _output.Byte(json.GetBoolean() ? (byte)1 : (byte)0);
                return BsonType.Boolean;
            case JsonValueKind.Number: return WriteNumber(json);
            case JsonValueKind.String when _text.Span[PositionOf(json)] != '"':
                return WriteDouble(double.Parse(_text.Span.Slice(
                    PositionOf(json), JsonMarshal.GetRawUtf8Value(json).Length), CultureInfo.InvariantCulture), json);
            case JsonValueKind.String: return WriteString(json, BsonType.String);
            case JsonValueKind.Array: return WriteDocument(json, isArray: true);
        }
        var mayBeType = json.GetPropertyCount() is 1 or 2 && HintOf(json) != TypeHints.Document;
        return (mayBeType ? WriteTyped(json, json.EnumerateObject().First()) : null) ?? WriteDocument(json);
    }

    private BsonType WriteNumber(JsonElement json)
    {
        var digits = JsonMarshal.GetRawUtf8Value(json);
        if (json.TryGetInt64(out var whole))
            return WriteWhole(whole, whole == (int)whole && HintOf(json) != TypeHints.Long ? BsonType.Int32
                : BsonType.Int64);
        Fit.Require(DataType.Of(null), Value.OfJson(digits.ToArray()), Double);
        return WriteDouble(double.Parse(digits, CultureInfo.InvariantCulture), json);
    }

    /// <summary>Writes an object that stands for a BSON type; null for an ordinary document.</summary>
    private BsonType? WriteTyped(JsonElement json, JsonProperty first)
    {
        var inner = first.Value;
        return (first.Name, inner.ValueKind, json.GetPropertyCount()) switch
        {
            ("$oid", JsonValueKind.String, 1) => WriteObjectId(json),
            ("$numberInt", JsonValueKind.String, 1) => WriteWhole(checked((int)Whole(inner)), BsonType.Int32),
            ("$numberLong", JsonValueKind.String, 1) => WriteWhole(Whole(inner), BsonType.Int64),
            ("$numberDouble", JsonValueKind.String, 1) =>
                WriteDouble(double.Parse(inner.GetString()!, CultureInfo.InvariantCulture), json),
            ("$numberDecimal", JsonValueKind.String, 1) => WriteDecimal(inner.GetString()!, json),
            ("$date", _, 1) => WriteWhole(MillisOf(inner), BsonType.DateTime),
            ("$timestamp", JsonValueKind.Object, 1) => WriteWhole(
                ((long)inner.GetProperty("t").GetUInt32() << 32) | inner.GetProperty("i").GetUInt32(),
                    BsonType.Timestamp),
            ("$binary", JsonValueKind.String, 2) => WriteBinary(inner, json.GetProperty("$type")),
            ("$binary", JsonValueKind.Object, 1) =>
                WriteBinary(inner.GetProperty("base64"), inner.GetProperty("subType")),
            ("$uuid", JsonValueKind.String, 1) => WriteBinary(inner.GetGuid().ToByteArray(bigEndian: true), subtype: 4),
            ("$regex", JsonValueKind.String, 2) => WritePattern(inner, json.GetProperty("$options")),
            ("$regularExpression", JsonValueKind.Object, 1) =>
                WritePattern(inner.GetProperty("pattern"), inner.GetProperty("options")),
            ("$symbol", JsonValueKind.String, 1) => WriteString(inner, BsonType.Symbol),
            ("$code", JsonValueKind.String, 1) => WriteString(inner, BsonType.JavaScript),
            ("$code", JsonValueKind.String, 2) => WriteCode(inner, json.GetProperty("$scope")),
            ("$dbPointer", JsonValueKind.Object, 1) => WritePointer(inner),
            ("$ref", JsonValueKind.String, 2) when HintOf(json) == TypeHints.Pointer => WritePointer(json),
            ("$minKey", JsonValueKind.Number, 1) => BsonType.MinKey,
            ("$maxKey", JsonValueKind.Number, 1) => BsonType.MaxKey,
            ("$undefined", JsonValueKind.True, 1) => BsonType.Undefined,
            _ => null,
        };
    }

    private BsonType WriteWhole(long number, BsonType type)
    {
        if (type == BsonType.Int32)
            _output.Fixed32((uint)number);
        else
            _output.Fixed64((ulong)number);
        return type;
    }

    private BsonType WriteDouble(double number, JsonElement json)
    {
        if (double.IsNaN(number) && HintOf(json) is { Length: 2 * sizeof(double) } bits)
            _output.Raw(Convert.FromHexString(bits));
        else
            _output.Fixed64(double.IsNaN(number) ? ExtendedJson.PlainNaN : BitConverter.DoubleToUInt64Bits(number));
        return BsonType.Double;
    }

    private BsonType WriteDecimal(string digits, JsonElement json)
    {
        // The hint counts only for its own text, which a transform may have changed.
        if (HintOf(json) is { Length: 32 } hint && Convert.FromHexString(hint) is var bits
            && ExtendedJson.DecimalText(bits) == digits)
        {
            _output.Raw(bits);
            return BsonType.Decimal128;
        }
        var number = Decimal128.Parse(digits);
        _output.Fixed64(number.GetIEEELowBits());
        _output.Fixed64(number.GetIEEEHighBits());
        return BsonType.Decimal128;
    }

    private BsonType WriteString(JsonElement json, BsonType type)
    {
        var text = Encoding.UTF8.GetBytes(json.GetString() ?? throw new FormatException());
        _output.Fixed32((uint)text.Length + 1);
        _output.Raw(text);
        _output.Byte(0);
        return type;
    }

    private void WriteName(string? name)
    {
        _output.Raw(Encoding.UTF8.GetBytes(
            name is null || name.Contains('\0', StringComparison.Ordinal) ? throw new FormatException() : name));
        _output.Byte(0);
    }

    private BsonType WriteObjectId(JsonElement json)
    {
        _output.Raw(ObjectId.Parse(json.GetProperty("$oid").GetString() ?? "").ToByteArray());
        return BsonType.ObjectId;
    }

    private BsonType WriteBinary(JsonElement base64, JsonElement subtype) => WriteBinary(base64.GetBytesFromBase64(),
        byte.Parse(subtype.GetString() ?? "", NumberStyles.HexNumber, CultureInfo.InvariantCulture));

    private BsonType WriteBinary(byte[] bytes, byte subtype)
    {
        _output.Fixed32((uint)(bytes.Length + (subtype == OldBinary ? sizeof(int) : 0)));
        _output.Byte(subtype);
        if (subtype == OldBinary)
            _output.Fixed32((uint)bytes.Length);
        _output.Raw(bytes);
        return BsonType.Binary;
    }

    private BsonType WritePattern(JsonElement pattern, JsonElement options)
    {
        WriteName(pattern.GetString());
        WriteName(options.GetString());
        return BsonType.RegularExpression;
    }

    private BsonType WriteCode(JsonElement code, JsonElement scope)
    {
        var start = BeginLength();
        WriteString(code, BsonType.String);
        WriteDocument(scope);
        EndLength(start);
        return BsonType.JavaScriptWithScope;
    }

    private BsonType WritePointer(JsonElement json)
    {
        WriteString(json.GetProperty("$ref"), BsonType.String);
        WriteObjectId(json.GetProperty("$id"));
        return ExtendedJson.DbPointer;
    }

    private int BeginLength()
    {
        _output.Fixed32(0);
        return _output.Length - sizeof(int);
    }

    private void EndLength(int start) =>
        BinaryPrimitives.WriteInt32LittleEndian(_output.Written.AsSpan(start), _output.Length - start);
}
