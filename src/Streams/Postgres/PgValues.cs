using System.Globalization;
using System.Numerics;
using Millrace.Streams.Values;

namespace Millrace.Streams.Postgres;

/// <summary>Converts values from and to PostgreSQL's text and binary formats.</summary>
internal static partial class PgValues
{
    /// <summary>PostgreSQL counts from 2000-01-01.</summary>
    private const long EpochDays = 10_957, EpochMicros = EpochDays * Times.Day;

    private const int Negative = 0x4000, DigitsPerGroup = 4, GroupBase = 10_000;

    /// <summary>Returns null for NULL.</summary>
    public static string? Format(Datum value, SqlType type) => !value.IsNull && IsJson(type)
        ? JsonValues.ToJson(value, type).Text : SqlText.Format(value, type);

    /// <summary>Writes a value after its length.</summary>
    /// <param name="wire">The type that the client was told; null if it follows from the kind.</param>
    public static void Write(PgStream to, Datum value, SqlType type, bool isBinary, PgType? wire = null)
    {
        if (value.IsNull)
        {
            to.Int(-1);
            return;
        }
        var at = to.BeginLength();
        if (isBinary && type.Name == SystemTypes.Char.Name)
            to.Byte(value.Bytes.IsEmpty ? 0 : value.Bytes[0]);
        else if (isBinary && wire is { IsHeldAsText: true })
            WriteHeldAsText(to, value, wire);
        else if (type.Kind == TypeKind.Text && (isBinary || type.Output is null))
            to.Bytes(value.Bytes);
        else if (isBinary && type.Kind == TypeKind.Array && !IsJson(type))
            WriteArray(to, value.Items, type.Element!, wire?.Element ?? PgType.Of(type.Element!));
        else if (isBinary)
            WriteBinary(to, value, type);
        else if (type is { IsInteger: true, Output: null })
            WriteDigits(to, value.Long);
        else
            to.Utf8(Format(value, type)!);
        to.EndLength(at);
    }

    /// <param name="wire">The type that the client declared, or was told.</param>
    /// <param name="zone">That of the bounds of a range in text; null for UTC.</param>
    /// <exception cref="SqlException">The bytes are no value of the type.</exception>
    public static Datum Read(
        ReadOnlyMemory<byte>? bytes, PgType wire, SqlType type, bool isBinary, SqlTimeZone? zone = null)
    {
        if (bytes is not { } given)
            return default;
        if (!isBinary)
            return Normalized(Parse(given.Span, type), wire, zone ?? SqlTimeZone.Utc);
        wire = wire.Underlying;
        var fields = new PgMessage('\0', given);
        var hasLength = wire.Length < 0 || wire.Length == given.Length || wire.Type == SystemTypes.Name
            || wire.Kind == 'e' || wire.IsHeldAsText;
        var value = hasLength ? ReadBinary(fields, wire, type) : default;
        return value.IsNull || fields.Remaining > 0 ? throw Invalid(wire) : value;
    }

    private static bool IsJson(SqlType type) =>
        type is { Kind: TypeKind.Map or TypeKind.Struct } or { Element.Kind: TypeKind.Array };

    private static SqlException Invalid(PgType wire) =>
        new(PgState.InvalidBinary, $"incorrect binary data format for type {wire.Name}");

    private static Datum Parse(ReadOnlySpan<byte> text, SqlType type)
    {
        // pgjdbc appends an offset to dates and times, which PostgreSQL ignores.
        var offset = type.Kind == TypeKind.Date ? Math.Max(text.IndexOf(" +"u8), text.IndexOf(" -"u8))
            : type.Kind == TypeKind.Time ? text.IndexOfAny("+-"u8) : -1;
        return SqlText.Parse(PgMessage.Checked(offset is >= 8 and <= 15 ? text[..offset] : text), type);
    }

    private static void WriteDigits(PgStream to, long value)
    {
        Span<byte> digits = stackalloc byte[20];
        value.TryFormat(digits, out var length, provider: CultureInfo.InvariantCulture);
        to.Bytes(digits[..length]);
    }

    private static PgStream WriteBinary(PgStream to, Datum value, SqlType type) => type.Kind switch
    {
        _ when IsJson(type) => to.Byte(1).Bytes(JsonValues.ToJson(value, type).Bytes),
        TypeKind.Boolean => to.Byte(value.IsTrue ? 1 : 0),
        TypeKind.SmallInt => to.Short((int)value.Long),
        TypeKind.Integer => to.Int((int)value.Long),
        TypeKind.BigInt when type.Name is not null =>
            to.Int(value.Long == (uint)value.Long ? (int)value.Long : throw Casts.OutOfRange(type)),
        TypeKind.BigInt or TypeKind.Time => to.Long(value.Long),
        TypeKind.Real => to.Int(BitConverter.SingleToInt32Bits((float)value.Double)),
        TypeKind.Double => to.Long(BitConverter.DoubleToInt64Bits(value.Double)),
        TypeKind.Numeric => WriteNumeric(to, value.Numeric),
        TypeKind.Uuid => to.Bytes(Guid.Parse(value.Text).ToByteArray(bigEndian: true)),
        TypeKind.Json => to.Byte(1).Bytes(value.Bytes),
        TypeKind.Date when !Times.IsFinite(value.Long) => to.Int(int.CreateSaturating(value.Long)),
        _ when type.IsTimestamp && !Times.IsFinite(value.Long) => to.Long(value.Long),
        TypeKind.Date => to.Int((int)(value.Long - EpochDays)),
        TypeKind.Timestamp or TypeKind.TimestampTz => to.Long(value.Long - EpochMicros),
        TypeKind.Interval => to.Long(value.Interval.Micros).Int(value.Interval.Days).Int(value.Interval.Months),
        _ => to.Bytes(value.Bytes),
    };

    private static void WriteArray(PgStream to, Datum[] items, SqlType element, PgType wire)
    {
        to.Int(items.Length > 0 ? 1 : 0).Int(items.Any(it => it.IsNull) ? 1 : 0).Int(wire.Oid);
        if (items.Length > 0)
            to.Int(items.Length).Int(1);
        foreach (var item in items)
            Write(to, item, element, isBinary: true, wire.Underlying);
    }

    /// <summary>Writes groups of four digits that are aligned at the point, without zero groups at either end.
    /// </summary>
    private static PgStream WriteNumeric(PgStream to, Numeric value)
    {
        var afterPoint = (value.Scale + DigitsPerGroup - 1) / DigitsPerGroup;
        var rest = BigInteger.Abs(value.Unscaled) * Numeric.Power((afterPoint * DigitsPerGroup) - value.Scale);
        var groups = new Stack<int>();
        var weight = rest.IsZero ? 0 : -afterPoint - 1;
        for (; !rest.IsZero; weight++)
        {
            (rest, var group) = BigInteger.DivRem(rest, GroupBase);
            if (groups.Count > 0 || !group.IsZero)
                groups.Push((int)group);
        }
        to.Short(groups.Count).Short(weight).Short(value.Unscaled.Sign < 0 ? Negative : 0).Short(value.Scale);
        foreach (var group in groups)
            to.Short(group);
        return to;
    }

    /// <summary>Returns NULL for an invalid value.</summary>
    private static Datum ReadBinary(PgMessage from, PgType wire, SqlType type) => wire.Type.Kind switch
    {
        TypeKind.Boolean => Datum.Of(from.Byte() != 0),
        TypeKind.SmallInt => Datum.Of((short)from.Short()),
        TypeKind.Integer => Datum.Of(from.Int()),
        TypeKind.BigInt => Datum.Of(wire.Length == 4 ? (uint)from.Int() : from.Long()),
        TypeKind.Real => Datum.Of(BitConverter.Int32BitsToSingle(from.Int())),
        TypeKind.Double => Datum.Of(BitConverter.Int64BitsToDouble(from.Long())),
        TypeKind.Numeric => ReadNumeric(from),
        TypeKind.Bytea => Datum.Of(from.Bytes(from.Remaining).Span),
        TypeKind.Uuid => Datum.Of(new Guid(from.Bytes(16).Span, bigEndian: true).ToString()),
        TypeKind.Date => Datum.Of(from.Int() is var days && days is int.MinValue or int.MaxValue
            ? Times.InfinityOf(days) : Times.Checked(((Int128)days + EpochDays) * Times.Day) / Times.Day),
        TypeKind.Time => from.Long() is >= 0 and <= Times.Day and var time ? Datum.Of(time) : default,
        TypeKind.Timestamp or TypeKind.TimestampTz => Datum.Of(Times.Add(from.Long(), EpochMicros)),
        TypeKind.Interval => Datum.Of(new SqlInterval(Micros: from.Long(), Days: from.Int(), Months: from.Int())),
        TypeKind.Array => ReadArray(from, wire.Element!, type.Element!),
        _ when wire.IsHeldAsText => ReadHeldAsText(from, wire),
        _ when wire.Oid == PgType.Jsonb && from.Byte() != 1 => default,
        _ => Parse(from.Bytes(from.Remaining).Span, type),
    };

    private static Datum ReadArray(PgMessage from, PgType wire, SqlType element)
    {
        var dimensions = from.Int();
        _ = from.Int();
        var oid = from.Int();
        if (dimensions > 1)
            throw SqlException.Unsupported("a parameter that is an array of several dimensions");
        var (count, lowerBound) = dimensions == 1 ? (from.Int(), from.Int()) : (dimensions, 1);
        if (count < 0 || count > from.Remaining / 4 || lowerBound is not (0 or 1) || oid != wire.Oid)
            return default;
        var items = new Datum[count];
        for (var i = 0; i < count; i++)
            items[i] = Read(from.Value(), wire, element, isBinary: true);
        return Datum.Of(items);
    }

    private static Datum ReadNumeric(PgMessage from)
    {
        var count = from.Short();
        var weight = (short)from.Short();
        var sign = from.Short();
        var scale = from.Short();
        const int MaxGroups = Numeric.MaxDigits / DigitsPerGroup;
        if (sign is not (0 or Negative) || count > 2 * MaxGroups || Math.Abs((int)weight) >= MaxGroups
            || scale > Numeric.MaxDigits)
            throw new SqlException(SqlState.OutOfRange, "the value is out of range for type numeric");
        var digits = BigInteger.Zero;
        for (var i = 0; i < count; i++)
        {
            if (from.Short() is not (< GroupBase and var group))
                return default;
            digits = (digits * GroupBase) + (sign == Negative ? -group : group);
        }
        var exponent = (weight + 1 - count) * DigitsPerGroup;
        return Datum.Of(
            new Numeric(digits * Numeric.Power(Math.Max(exponent, 0)), Math.Max(-exponent, 0)).Truncate(scale));
    }
}
