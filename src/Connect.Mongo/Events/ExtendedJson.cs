using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Json;
using Millrace.Schemas.Types;
using MongoDB.Bson;

namespace Millrace.Connect.Mongo.Events;

/// <summary>Debezium writes each part of an event in another form of extended JSON.</summary>
internal enum JsonForm
{
    /// <summary>The strict mode of version 1, for before and after.</summary>
    Document,

    /// <summary>The relaxed mode of version 2.</summary>
    Key,

    /// <summary>The relaxed mode with a space after each comma, for updatedFields.</summary>
    Update,

    /// <summary>The strict mode with a space after each comma: DefaultJson of MongoDB's connector.</summary>
    Strict,

    /// <summary>The canonical mode of version 2: ExtendedJson of MongoDB's connector.</summary>
    Canonical,

    /// <summary>The relaxed mode with plain strings for dates, ids, decimals and bytes: its SimplifiedJson.</summary>
    Simplified,
}

/// <summary>
/// Writes BSON as the text that Debezium gets from MongoDB's Java driver, byte for byte, and notes in
/// <see cref="TypeHints"/> what that text loses.
/// </summary>
internal readonly struct ExtendedJson(JsonForm form, JsonOutput output)
{
    /// <summary>The NaN that the text stands for without a hint.</summary>
    public const ulong PlainNaN = 0x7FF8_0000_0000_0000;

    /// <summary>A deprecated type that the driver has no name for.</summary>
    public const BsonType DbPointer = (BsonType)0x0C;

    /// <summary>Above the 200 levels that MongoDB can store.</summary>
    private const int MaxDepth = 250;

    private const long MaxIsoMillis = 253_402_300_799_999;

    private static readonly SearchValues<byte> Plain = SearchValues.Create(
        [.. Enumerable.Range(' ', '~' - ' ' + 1).Where(c => c is not ('"' or '\\')).Select(c => (byte)c)]);

    [ThreadStatic]
    private static JsonOutput? _scratch;

    [ThreadStatic]
    private static StringBuilder? _hints;

    private bool IsStrict => form is JsonForm.Document or JsonForm.Strict;

    private ReadOnlySpan<byte> Comma => form is JsonForm.Document or JsonForm.Key ? ","u8 : ", "u8;

    /// <summary>Returns the text of a value, which is valid until the thread's next call.</summary>
    /// <exception cref="FormatException">The value is malformed or too deep.</exception>
    public static ReadOnlySpan<byte> Of(
        BsonType type, ReadOnlySpan<byte> value, JsonForm form, FieldRules? rules = null)
    {
        var text = _scratch is { Length: < 1 << 20 } reused ? reused : _scratch = new JsonOutput();
        text.Clear();
        _hints = null;
        new ExtendedJson(form, text).Write(type, value, rules, 0);
        return text.Written;
    }

    /// <summary>Returns the hints for the thread's last text, once; null if it needs none.</summary>
    public static string? TakeHints() => Interlocked.Exchange(ref _hints, null)?.ToString();

    public static string DecimalText(ReadOnlySpan<byte> value) =>
        Decimal128.FromIEEEBits((ulong)Int64(value[8..]), (ulong)Int64(value)).ToString();

    /// <summary>The content of a binary value. The old subtype 2 repeats its length.</summary>
    public static ReadOnlySpan<byte> BytesOf(ReadOnlySpan<byte> value) =>
        value[4] == 2 && value.Length >= 9 ? value[9..] : value[5..];

    private void Write(BsonType type, ReadOnlySpan<byte> value, FieldRules? rules, int depth)
    {
        if (depth > MaxDepth)
            throw new FormatException($"the document has more than {MaxDepth} levels");
        if ((form == JsonForm.Canonical && Canonical(type, value))
            || (form == JsonForm.Simplified && Plainly(type, value)))
            return;
        var start = output.Length;
        switch (type)
        {
            case BsonType.String: String(RawFields.TextOf(value)); break;
            case BsonType.Int32: output.Long(RawFields.Int32(value)); break;
            case BsonType.Int64 when IsStrict: NumberLong(Int64(value)); break;
            case BsonType.Int64: output.Long(Int64(value)); break;
            case BsonType.Double: Double(BinaryPrimitives.ReadDoubleLittleEndian(value)); break;
            case BsonType.Boolean: output.Bool(value[0] != 0); break;
            case BsonType.Null: output.Null(); break;
            case BsonType.ObjectId: ObjectId(value); break;
            case BsonType.DateTime: Date(Int64(value)); break;
            case BsonType.Document when rules is { Children.Count: > 0 }: Ruled(value, rules, depth); break;
            case BsonType.Document or BsonType.Array: Members(type == BsonType.Array, value, rules, depth); break;
            case BsonType.Binary: Binary(value[4], BytesOf(value)); break;
            default: Rare(type, value, depth); break;
        }
        if (HintOf(type, value, start) is { } hint && depth > 0)
            TypeHints.Add(_hints ??= new StringBuilder(), start, hint);
    }

    /// <summary>Writes a value that the canonical mode wraps and the relaxed one does not; false for others.</summary>
    private bool Canonical(BsonType type, ReadOnlySpan<byte> value)
    {
        switch (type)
        {
            case BsonType.Int32:
                output.Raw("{\"$numberInt\": \""u8);
                output.Long(RawFields.Int32(value));
                output.Raw("\"}"u8);
                return true;
            case BsonType.Int64:
                NumberLong(Int64(value));
                return true;
            case BsonType.Double when BinaryPrimitives.ReadDoubleLittleEndian(value) is var number
                && double.IsFinite(number):
                output.Raw("{\"$numberDouble\": \""u8);
                Double(number);
                output.Raw("\"}"u8);
                return true;
            case BsonType.DateTime:
                output.Raw("{\"$date\": "u8);
                NumberLong(Int64(value));
                output.Raw((byte)'}');
                return true;
            case DbPointer:
                output.Raw("{\"$dbPointer\": "u8);
                Rare(type, value, 0);
                output.Raw((byte)'}');
                return true;
            default:
                return false;
        }
    }

    /// <summary>Writes a value that the simplified form makes a string; false for others.</summary>
    private bool Plainly(BsonType type, ReadOnlySpan<byte> value)
    {
        switch (type)
        {
            case BsonType.ObjectId: output.String(Convert.ToHexStringLower(value)); break;
            case BsonType.Decimal128: output.String(DecimalText(value)); break;
            case BsonType.Symbol: String(RawFields.TextOf(value)); break;
            case BsonType.Binary: output.Base64(BytesOf(value)); break;
            case BsonType.DateTime:
                var seconds = Gregorian.Floor(Int64(value), 1000);
                var nanos = (int)(Int64(value) - seconds * 1000) * 1_000_000;
                output.String(new Temporal(LogicalKind.ZonedTimestamp, seconds, nanos, 0).ToString());
                break;
            default: return false;
        }
        return true;
    }

    private string? HintOf(BsonType type, ReadOnlySpan<byte> value, int start) => type switch
    {
        BsonType.Document when output.Written[start..] is [_, _, (byte)'$', ..] text
            && !text.StartsWith("{\"$ref\""u8) => TypeHints.Document,
        BsonType.Int64 when !IsStrict && Int64(value) == (int)Int64(value) => TypeHints.Long,
        BsonType.Double when double.IsNaN(BinaryPrimitives.ReadDoubleLittleEndian(value))
            && (ulong)Int64(value) != PlainNaN => Convert.ToHexStringLower(value),
        BsonType.Decimal128 when !IsCanonical(value) => Convert.ToHexStringLower(value),
        DbPointer => TypeHints.Pointer,
        _ => null,
    };

    /// <summary>A NaN's sign and payload are not printed, and a coefficient of over 34 digits counts as zero.</summary>
    private static bool IsCanonical(ReadOnlySpan<byte> number)
    {
        const ulong Infinity = 0x7800_0000_0000_0000, NaN = 0x7C00_0000_0000_0000, Sign = 1UL << 63;
        var (low, high) = ((ulong)Int64(number), (ulong)Int64(number[8..]));
        var isSpecial = ((high >> 61) & 3) == 3;
        return isSpecial ? low == 0 && high is NaN or Infinity or (Infinity | Sign)
            : new UInt128(high & ((1UL << 49) - 1), low) < (UInt128)100_000_000_000_000_000 * 100_000_000_000_000_000;
    }

    private void Members(bool isArray, ReadOnlySpan<byte> value, FieldRules? rules, int depth)
    {
        output.Raw(isArray ? (byte)'[' : (byte)'{');
        var start = output.Length;
        for (var fields = new RawFields(value); fields.Next();)
        {
            if (output.Length > start)
                output.Raw(Comma);
            if (!isArray)
                Name(fields.Name);
            Write(fields.Type, fields.Value, rules, depth + 1);
        }
        output.Raw(isArray ? (byte)']' : (byte)'}');
    }

    /// <summary>Writes the fields that keep their names, and then those of each rename in a pass of its own.</summary>
    private void Ruled(ReadOnlySpan<byte> value, FieldRules rules, int depth)
    {
        output.Raw((byte)'{');
        var start = output.Length;
        for (int pass = 0, next; pass < int.MaxValue; pass = next)
        {
            next = int.MaxValue;
            for (var fields = new RawFields(value); fields.Next();)
            {
                var (name, order, below) = form == JsonForm.Update && depth == 0 ? rules.Follow(fields.Name)
                    : rules.Child(fields.Name) is not { } child ? ([], 0, null)
                    : (child.IsExcluded ? null : child.NewName ?? [], child.Order, child);
                next = order > pass ? Math.Min(next, order) : next;
                if (name is null || order != pass)
                    continue;
                if (order > 0 && IsTaken(value, name, rules))
                    throw new ConnectorException($"field.renames gives a field the name {Encoding.UTF8.GetString(name)}"
                        + ", which another field of its document has", "choose another name, or exclude that field");
                if (output.Length > start)
                    output.Raw(Comma);
                Name(order > 0 ? name : fields.Name);
                Write(fields.Type, fields.Value, below, depth + 1);
            }
        }
        output.Raw((byte)'}');
    }

    private static bool IsTaken(ReadOnlySpan<byte> document, byte[] name, FieldRules rules) =>
        !RawFields.Find(document, name).Field.IsEmpty && rules.Follow(name) is { Path: not null, Order: 0 };

    private void Rare(BsonType type, ReadOnlySpan<byte> value, int depth)
    {
        switch (type)
        {
            case BsonType.Decimal128:
                output.Raw("{\"$numberDecimal\": "u8);
                output.String(DecimalText(value));
                break;
            case BsonType.Timestamp:
                output.Raw("{\"$timestamp\": {\"t\": "u8);
                output.Long((uint)RawFields.Int32(value[4..]));
                Next("i"u8);
                output.Long((uint)RawFields.Int32(value));
                output.Raw((byte)'}');
                break;
            case BsonType.RegularExpression:
                output.Raw(IsStrict ? "{\"$regex\": "u8 : "{\"$regularExpression\": {\"pattern\": "u8);
                String(value[..value.IndexOf((byte)0)]);
                Next(IsStrict ? "$options"u8 : "options"u8);
                String(value[(value.IndexOf((byte)0) + 1)..^1]);
                output.Raw(IsStrict ? ""u8 : "}"u8);
                break;
            case BsonType.JavaScript or BsonType.Symbol:
                output.Raw(type == BsonType.Symbol ? "{\"$symbol\": "u8 : "{\"$code\": "u8);
                String(RawFields.TextOf(value));
                break;
            case BsonType.JavaScriptWithScope:
                var code = RawFields.TextOf(value[4..]);
                output.Raw("{\"$code\": "u8);
                String(code);
                Next("$scope"u8);
                Write(BsonType.Document, value[(9 + code.Length)..], null, depth + 1);
                break;
            case DbPointer:
                output.Raw("{\"$ref\": "u8);
                String(RawFields.TextOf(value));
                Next("$id"u8);
                Write(BsonType.ObjectId, value[^12..], null, 0);
                break;
            case BsonType.MinKey: output.Raw("{\"$minKey\": 1"u8); break;
            case BsonType.MaxKey: output.Raw("{\"$maxKey\": 1"u8); break;
            case BsonType.Undefined: output.Raw("{\"$undefined\": true"u8); break;
            default: throw RawFields.Malformed();
        }
        output.Raw((byte)'}');
    }

    private void Double(double value)
    {
        if (Math.Abs(value) == double.Epsilon)
            output.Raw(value < 0 ? "-4.9E-324"u8 : "4.9E-324"u8); // Java prints at least two digits
        else if (double.IsFinite(value))
            JavaNumber.Write(value, output);
        else
            output.Raw(IsStrict ? Word() : $"{{\"$numberDouble\": \"{Word()}\"}}");

        string Word() => value.ToString(CultureInfo.InvariantCulture);
    }

    private void NumberLong(long value)
    {
        output.Raw("{\"$numberLong\": \""u8);
        output.Long(value);
        output.Raw("\"}"u8);
    }

    private void ObjectId(ReadOnlySpan<byte> value)
    {
        Span<byte> digits = stackalloc byte[24];
        Convert.TryToHexStringLower(value, digits, out _);
        output.Raw("{\"$oid\": \""u8);
        output.Raw(digits);
        output.Raw("\"}"u8);
    }

    private void Date(long millis)
    {
        Span<byte> text = stackalloc byte[32];
        output.Raw("{\"$date\": "u8);
        if (IsStrict)
            output.Long(millis);
        else if (millis is >= 0 and <= MaxIsoMillis && DateTime.UnixEpoch.AddTicks(millis * 10_000)
            .TryFormat(text, out var length, "yyyy-MM-dd'T'HH:mm:ss.FFF'Z'", CultureInfo.InvariantCulture))
            output.String(text[..length]);
        else
            NumberLong(millis);
        output.Raw((byte)'}');
    }

    private void Binary(byte subtype, ReadOnlySpan<byte> bytes)
    {
        output.Raw(IsStrict ? "{\"$binary\": "u8 : "{\"$binary\": {\"base64\": "u8);
        output.Base64(bytes);
        Next(IsStrict ? "$type"u8 : "subType"u8);
        output.String(["0123456789ABCDEF"u8[subtype >> 4], "0123456789ABCDEF"u8[subtype & 15]]);
        output.Raw(IsStrict ? "}"u8 : "}}"u8);
    }

    private void Next(ReadOnlySpan<byte> name)
    {
        output.Raw(Comma);
        Name(name);
    }

    private void Name(ReadOnlySpan<byte> name)
    {
        String(name);
        output.Raw(": "u8);
    }

    /// <summary>Bytes that are not UTF-8 stay, so that the event's writer notices them.</summary>
    private void String(ReadOnlySpan<byte> text)
    {
        output.Raw((byte)'"');
        for (int special; (special = text.IndexOfAnyExcept(Plain)) >= 0;)
        {
            output.Raw(text[..special]);
            var isValid = Rune.DecodeFromUtf8(text[special..], out var rune, out var length) == OperationStatus.Done;
            if (!isValid || IsPrintable(rune))
                output.Raw(text.Slice(special, length));
            else
                Escape(rune);
            text = text[(special + length)..];
        }
        output.Raw(text);
        output.Raw((byte)'"');
    }

    private void Escape(Rune rune)
    {
        if (rune.IsAscii && "\"\\\b\f\n\r\t"u8.IndexOf((byte)rune.Value) is var known and >= 0)
        {
            output.Raw([(byte)'\\', "\"\\bfnrt"u8[known]]);
            return;
        }
        Span<char> units = stackalloc char[2];
        Span<byte> digits = stackalloc byte[4];
        foreach (var unit in units[..rune.EncodeToUtf16(units)])
        {
            ((int)unit).TryFormat(digits, out _, "x4", CultureInfo.InvariantCulture);
            output.Raw("\\u"u8);
            output.Raw(digits);
        }
    }

    private static bool IsPrintable(Rune rune) => !rune.IsAscii && rune.IsBmp && Rune.GetUnicodeCategory(rune) is not
        (UnicodeCategory.ModifierLetter or UnicodeCategory.NonSpacingMark or UnicodeCategory.SpacingCombiningMark
            or UnicodeCategory.EnclosingMark or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator
            or UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.PrivateUse
            or UnicodeCategory.OtherNotAssigned);

    private static long Int64(ReadOnlySpan<byte> value) => BinaryPrimitives.ReadInt64LittleEndian(value);
}
