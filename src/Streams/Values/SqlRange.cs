namespace Millrace.Streams.Values;

/// <summary>A place right before or after a value. Without a value, it is before or after all of them.</summary>
internal readonly record struct RangeBound(Datum Value, bool IsAfter)
{
    /// <summary>-1 before all values, 1 after all, and otherwise 0.</summary>
    public int Infinity => !Value.IsNull ? 0 : IsAfter ? 1 : -1;

    public bool IsBelow(RangeBound other)
    {
        var order = Infinity == other.Infinity ? Datum.Compare(Value, other.Value) : Infinity - other.Infinity;
        return order < 0 || (order == 0 && !IsAfter && other.IsAfter);
    }
}

/// <summary>A value of one of PostgreSQL's range types, which are held as text. The default is empty.</summary>
internal readonly record struct SqlRange(RangeBound Low, RangeBound High)
{
    /// <summary>The type of the bounds, by the name of the range type.</summary>
    public static IReadOnlyDictionary<string, SqlType> Subtypes { get; } = new Dictionary<string, SqlType>
    {
        ["int4range"] = SqlType.Integer,
        ["int8range"] = SqlType.BigInt,
        ["numrange"] = SqlType.Numeric,
        ["daterange"] = SqlType.Date,
        ["tsrange"] = SqlType.Timestamp,
        ["tstzrange"] = SqlType.TimestampTz,
    };

    public bool IsEmpty => !Low.IsBelow(High);

    /// <summary>Integers and dates get the brackets [), so that equal ranges have equal texts.</summary>
    /// <exception cref="SqlException">The brackets or the order of the bounds are wrong.</exception>
    public static SqlRange Of(Datum low, Datum high, ReadOnlySpan<byte> brackets, SqlType subtype)
    {
        if (brackets is not [(byte)'[' or (byte)'(', (byte)']' or (byte)')'])
            throw new SqlException(SqlState.InvalidText, "the brackets of a range must be [], [), (] or ()");
        if (!low.IsNull && Datum.Compare(low, high) > 0)
            throw new SqlException(SqlState.DataException, "the lower bound of a range is above its upper bound");
        var range = new SqlRange(
            Bound(low, !low.IsNull && brackets[0] == '('), Bound(high, high.IsNull || brackets[1] == ']'));
        return range.IsEmpty ? default : range;

        RangeBound Bound(Datum value, bool isAfter)
        {
            var hasNext = subtype.IsInteger || (subtype.Kind == TypeKind.Date && Times.IsFinite(value.Long));
            if (!isAfter || value.IsNull || !hasNext)
                return new(value, isAfter);
            return value.Long < long.MaxValue ? new(Casts.Fit(Datum.Of(value.Long + 1), subtype), IsAfter: false)
                : throw Casts.OutOfRange(subtype);
        }
    }

    /// <exception cref="SqlException">The text is no such range.</exception>
    public static SqlRange Parse(Datum value, SqlType subtype)
    {
        var text = value.Bytes.Trim(" \t\r\n"u8);
        if (System.Text.Ascii.EqualsIgnoreCase(text, "empty"u8))
            return default;
        if (text is not [var open, .. var bounds, var close] || bounds.IndexOf((byte)',') is not (>= 0 and var comma))
            throw new SqlException(SqlState.InvalidText, "a range must be empty, or two bounds in brackets");
        return Of(Bound(bounds[..comma]), Bound(bounds[(comma + 1)..]), [open, close], subtype);

        Datum Bound(ReadOnlySpan<byte> bound) => bound.IsEmpty ? default : SqlText.Parse(bound.Trim("\" "u8), subtype);
    }

    public Datum Format(SqlType subtype)
    {
        var open = Low is { IsAfter: false, Infinity: 0 } ? '[' : '(';
        var close = High is { IsAfter: true, Infinity: 0 } ? ']' : ')';
        return Datum.Of(IsEmpty ? "empty" : $"{open}{Text(Low)},{Text(High)}{close}");

        string Text(RangeBound bound)
        {
            var text = SqlText.Format(bound.Value, subtype) ?? "";
            return text.Contains(' ') ? $"\"{text}\"" : text;
        }
    }

    public bool Contains(SqlRange other) => other.IsEmpty || !(other.Low.IsBelow(Low) || High.IsBelow(other.High));

    public bool Precedes(SqlRange other) => !IsEmpty && !other.IsEmpty && !other.Low.IsBelow(High);

    /// <summary>Whether it ends where another begins.</summary>
    public bool Meets(SqlRange other) => Precedes(other) && !High.IsBelow(other.Low);

    public SqlRange Intersect(SqlRange other) =>
        new(Low.IsBelow(other.Low) ? other.Low : Low, other.High.IsBelow(High) ? other.High : High);

    /// <summary>The smallest range that contains both.</summary>
    public SqlRange Merge(SqlRange other) => IsEmpty ? other : other.IsEmpty ? this
        : new(Low.IsBelow(other.Low) ? Low : other.Low, other.High.IsBelow(High) ? High : other.High);
}
