using System.Globalization;
using Millrace.Connect.MySql.Binlog;
using Millrace.Connect.MySql.Sessions;
using Millrace.Schemas.Json;

namespace Millrace.Connect.MySql.Types;

/// <summary>
/// Reads a column of a user's query, whose result may have another type, scale, character set or time zone than the
/// table's column. A value gets the text of <see cref="ColumnReader"/> exactly, or is refused. Immutable.
/// </summary>
internal sealed class ResultReader
{
    private const int BinaryCollation = 63;
    private const int MicroDigits = 6;

    private readonly ColumnReader _table;
    private readonly TextDecoder _text;

    private ResultReader(ColumnReader table, TextDecoder text) => (_table, _text) = (table, text);

    /// <summary>The expression whose result <see cref="Read"/> reads.</summary>
    public string Selected => _table.Family switch
    {
        // UNIX_TIMESTAMP gives 0 or NULL both for the zero date and for a time outside its range, which becomes -1.
        TypeFamily.Timestamp => $"COALESCE(NULLIF(UNIX_TIMESTAMP({_table.Selected}), 0), "
            + $"IF({_table.Selected} LIKE '0000-00-00%', 0, IF({_table.Selected} IS NULL, NULL, -1)))",
        TypeFamily.Json => $"CAST({_table.Selected} AS JSON)",
        TypeFamily.Bit => $"{_table.Selected} + 0",
        _ => _table.Selected,
    };

    private DeclaredColumn Column => _table.Column;

    private static ReadOnlySpan<byte> Midnight => " 00:00:00"u8;

    /// <summary>A reader of the table's own TIMESTAMP column in a session of any time zone.</summary>
    public static ResultReader OfTimestamp(ColumnReader table) => new(table, TextDecoder.Utf8);

    /// <exception cref="FormatException">The result's type does not convert to the column's.</exception>
    public static async ValueTask<ResultReader> OfAsync(
        ColumnReader table, ResultColumn result, Charsets charsets, CancellationToken cancellation) =>
        Converts(result, table)
            ? new(table, await charsets.DecoderAsync(charsets.NameOf(result.Collation), cancellation))
            : throw new FormatException($"the query's column {table.Column.Name} has a type that does not convert to "
                + $"the table's {table.Column.Type}; CAST it in the query");

    /// <exception cref="FormatException">The table's column cannot hold the value.</exception>
    public void Read(ReadOnlySpan<byte> value, JsonOutput output)
    {
        switch (_table.Family)
        {
            case TypeFamily.Integer or TypeFamily.Year: WriteInteger(value, output); break;
            case TypeFamily.Decimal: WriteDecimal(value, output); break;
            case TypeFamily.Bit: WriteBits(value, output); break;
            case TypeFamily.Timestamp: WriteTimestamp(value, output); break;
            case TypeFamily.Date or TypeFamily.DateTime: WriteDate(value, output); break;
            case TypeFamily.Time: WriteTime(value, output); break;
            case var family when IsText(family): _text.Write(value, output); break;
            default: _table.ReadSelected(value, output); break;
        }
    }

    private static bool IsText(TypeFamily family) => family is TypeFamily.Text or TypeFamily.Enum or TypeFamily.Set
        or TypeFamily.Uuid or TypeFamily.Inet4 or TypeFamily.Inet6;

    /// <summary>Values that are printed as text are checked one by one, so only the binary types are refused.</summary>
    private static bool Converts(ResultColumn result, ColumnReader table)
    {
        const FieldType TinyBlob = (FieldType)249;
        var type = (FieldType)result.Type;
        var isString = type is FieldType.VarChar or (>= TinyBlob and <= FieldType.String);
        if (type == FieldType.Null || (isString && result is { Length: 0, Collation: BinaryCollation }))
            return true; // the literal NULL
        var isBytes = type is FieldType.Bit or FieldType.Geometry or FieldType.Vector
            || (isString && result.Collation == BinaryCollation);
        return table.Family switch
        {
            TypeFamily.Binary => true,
            TypeFamily.Bit => type == FieldType.Bit || !(isString || isBytes),
            TypeFamily.Geometry => type == FieldType.Geometry,
            TypeFamily.Vector => isBytes,
            _ => !isBytes || (isString && table.Column.Charset == "binary"),
        };
    }

    /// <summary>Whether the text equals the pattern, in which a zero stands for any digit.</summary>
    private static bool HasForm(ReadOnlySpan<byte> text, ReadOnlySpan<byte> pattern)
    {
        if (text.Length != pattern.Length)
            return false;
        for (var i = 0; i < text.Length; i++)
        {
            if (pattern[i] == '0' ? !char.IsAsciiDigit((char)text[i]) : text[i] != pattern[i])
                return false;
        }
        return true;
    }

    private static void WriteFraction(ReadOnlySpan<byte> fraction, int digits, JsonOutput output)
    {
        output.Raw(digits > 0 ? "."u8 : []);
        output.Raw(fraction);
        for (var i = fraction.Length; i < digits; i++)
            output.Raw((byte)'0');
    }

    /// <summary>The range is that of the event's type, which is wider than some columns.</summary>
    private void WriteInteger(ReadOnlySpan<byte> value, JsonOutput output)
    {
        var number = Parse(Whole(value, 0, out _));
        var isUnsigned = Column.Unsigned || Column.Zerofill;
        var fits = (Column.Type, isUnsigned) switch
        {
            ("tinyint", _) or ("smallint", false) => number >= short.MinValue && number <= short.MaxValue,
            ("bigint", true) => number >= 0 && number <= ulong.MaxValue,
            ("bigint", _) or ("int", true) => number >= long.MinValue && number <= long.MaxValue,
            _ => number >= int.MinValue && number <= int.MaxValue,
        };
        Span<byte> digits = stackalloc byte[20];
        if (!fits || !number.TryFormat(digits, out var length, default, CultureInfo.InvariantCulture))
            throw Misfit();
        output.Raw(digits[..length]);
    }

    private void WriteDecimal(ReadOnlySpan<byte> value, JsonOutput output)
    {
        var scale = Column.Scale ?? 0;
        var whole = Whole(value, scale, out var fraction);
        var isNegative = whole is [(byte)'-', ..];
        var digits = whole[(isNegative ? 1 : 0)..].TrimStart((byte)'0');
        var precision = Column.Length is > 0 and { } given ? given : 10;
        if (whole.IsEmpty || digits.ContainsAnyExceptInRange((byte)'0', (byte)'9') || digits.Length > precision - scale)
            throw Misfit();
        output.Raw(isNegative ? "-"u8 : []);
        output.Raw(digits.IsEmpty ? "0"u8 : digits);
        WriteFraction(fraction, scale, output);
    }

    private void WriteBits(ReadOnlySpan<byte> value, JsonOutput output)
    {
        var (number, bits) = (Parse(Whole(value, 0, out _)), Column.Length ?? 1);
        if (number >> bits != 0)
            throw Misfit();
        for (var shift = (bits - 1) / 8 * 8; shift >= 0; shift -= 8)
            output.Raw((byte)((number >> shift) & 0xFF));
    }

    private void WriteTimestamp(ReadOnlySpan<byte> value, JsonOutput output)
    {
        var digits = Column.Length ?? 0;
        var seconds = Parse(Whole(value, digits, out var fraction));
        if (seconds < 0)
            throw Misfit();
        var micros = 0L;
        for (var i = 0; i < MicroDigits; i++)
            micros = (micros * 10) + (i < fraction.Length ? fraction[i] - '0' : 0);
        StoredValues.Timestamp((long)seconds, micros, digits, output);
    }

    private void WriteDate(ReadOnlySpan<byte> value, JsonOutput output)
    {
        const int DateLength = 10;
        var (digits, hasTime) = (Column.Length ?? 0, _table.Family == TypeFamily.DateTime);
        var whole = Whole(value, digits, out var fraction);
        if (!HasForm(whole, "0000-00-00"u8) && !HasForm(whole, "0000-00-00 00:00:00"u8))
            throw Misfit();
        var time = whole.Length == DateLength ? Midnight : whole[DateLength..];
        if (!hasTime && !time.SequenceEqual(Midnight))
            throw Misfit();
        output.Raw(whole[..DateLength]);
        output.Raw(hasTime ? time : []);
        WriteFraction(fraction, digits, output);
    }

    private void WriteTime(ReadOnlySpan<byte> value, JsonOutput output)
    {
        var digits = Column.Length ?? 0;
        var whole = Whole(value, digits, out var fraction);
        var clock = whole is [(byte)'-', .. var positive] ? positive : whole;
        if (!HasForm(clock, "00:00:00"u8) && !HasForm(clock, "000:00:00"u8))
            throw Misfit();
        output.Raw(whole);
        WriteFraction(fraction, digits, output);
    }

    /// <summary>Splits a value at its point. Only zeros may follow the column's fraction digits.</summary>
    private ReadOnlySpan<byte> Whole(ReadOnlySpan<byte> value, int digits, out ReadOnlySpan<byte> fraction)
    {
        var point = value.IndexOf((byte)'.');
        fraction = point < 0 ? [] : value[(point + 1)..].TrimEnd((byte)'0');
        if (fraction.Length > digits || fraction.ContainsAnyExceptInRange((byte)'0', (byte)'9'))
            throw Misfit();
        return point < 0 ? value : value[..point];
    }

    private Int128 Parse(ReadOnlySpan<byte> whole) =>
        Int128.TryParse(whole, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            ? number : throw Misfit();

    private FormatException Misfit() => new($"the query's column {Column.Name} has a value that the table's "
        + $"{Column.Type} column cannot hold exactly; ROUND or CAST it in the query");
}
