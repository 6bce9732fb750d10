using System.Globalization;
using System.Text;

namespace Millrace.Streams.Values;

/// <summary>Converts values from and to PostgreSQL's text format. Maps and structs are shown as JSON.</summary>
public static class SqlText
{
    private const int MaxShown = 100;

    /// <summary>Returns null for NULL.</summary>
    public static string? Format(Datum value, SqlType type) => value.IsNull ? null : type.Kind switch
    {
        _ when type.Output is { } output => output(value),
        TypeKind.Boolean => value.IsTrue ? "t" : "f",
        TypeKind.SmallInt or TypeKind.Integer or TypeKind.BigInt => value.Long.ToString(CultureInfo.InvariantCulture),
        TypeKind.Numeric => value.Numeric.ToString(),
        TypeKind.Real => Float(((float)value.Double).ToString(CultureInfo.InvariantCulture), 6),
        TypeKind.Double => Float(value.Double.ToString(CultureInfo.InvariantCulture), 15),
        TypeKind.Bytea => @"\x" + Convert.ToHexStringLower(value.Bytes),
        TypeKind.Date => Times.IsFinite(value.Long)
            ? Times.FormatTimestamp(value.Long * Times.Day)[..10] : Times.FormatTimestamp(value.Long),
        TypeKind.Time => Times.FormatTime(value.Long),
        TypeKind.Timestamp => Times.FormatTimestamp(value.Long),
        TypeKind.TimestampTz => (type.Zone ?? SqlTimeZone.Utc).Format(value.Long),
        TypeKind.Interval => value.Interval.ToString(),
        TypeKind.Array => $"{{{string.Join(',', value.Items.Select(item => Element(item, type.Element!)))}}}",
        TypeKind.Map or TypeKind.Struct => JsonValues.ToJson(value, type).Text,
        _ => value.Text,
    };

    /// <exception cref="SqlException">The text is no value of the type.</exception>
    public static Datum Parse(ReadOnlySpan<byte> utf8, SqlType type) => Casts.Fit(type.Kind switch
    {
        TypeKind.Text when type.Labels is not null => Enums.Checked(Datum.Of(utf8), type),
        TypeKind.Text or TypeKind.Unknown => Datum.Of(utf8),
        TypeKind.Json => JsonValues.Normalize(utf8),
        TypeKind.Map or TypeKind.Struct => JsonValues.Read(utf8, type),
        TypeKind.Bytea => ByteaText.Parse(utf8),
        _ => ParseTrimmed(utf8.Trim(" \t\r\n"u8), type),
    } is { IsNull: false } value ? value : throw Invalid(utf8, type), type);

    public static Datum Parse(string text, SqlType type) => Parse(Encoding.UTF8.GetBytes(text), type);

    /// <summary>Writes text as a string constant.</summary>
    public static string Quote(string text) => $"'{text.Replace("'", "''", StringComparison.Ordinal)}'";

    internal static SqlException Invalid(ReadOnlySpan<byte> utf8, SqlType type) => new(
        type.Kind is >= TypeKind.Time and <= TypeKind.TimestampTz ? SqlState.InvalidDateTime : SqlState.InvalidText,
        $"invalid input syntax for type {type}: \"{Encoding.UTF8.GetString(utf8[..Math.Min(utf8.Length, MaxShown)])}"
        + (utf8.Length > MaxShown ? "...\"" : "\""));

    /// <summary>PostgreSQL uses an exponent as soon as there are more digits before the point than the type has.
    /// </summary>
    private static string Float(string text, int precision)
    {
        var (sign, digits) = text[0] == '-' ? ("-", text[1..]) : ("", text);
        var whole = digits.AsSpan().IndexOfAnyExceptInRange('0', '9') is >= 0 and var end ? end : digits.Length;
        return whole <= precision ? text.Replace('E', 'e')
            : $"{sign}{digits.Replace(".", "").Insert(1, ".").TrimEnd('0').TrimEnd('.')}e+{whole - 1:00}";
    }

    /// <summary>Returns NULL for invalid text.</summary>
    private static Datum ParseTrimmed(ReadOnlySpan<byte> utf8, SqlType type)
    {
        if (type.Kind is TypeKind.Date or TypeKind.Timestamp or TypeKind.TimestampTz)
        {
            if (type.Zone is not null || !Times.TryParseTimestamp(utf8, out var micros, out var offset))
                return DateTimeText.Parse(Encoding.UTF8.GetString(utf8), type);
            return Datum.Of(type.Kind switch
            {
                TypeKind.Date => Times.Floor(micros, Times.Day) / Times.Day,
                TypeKind.Timestamp => Times.Checked(micros),
                _ => Times.Checked(micros - offset),
            });
        }
        if (type.IsInteger && long.TryParse(utf8, NumberStyles.AllowLeadingSign, null, out var integer))
            return Datum.Of(integer);
        var text = Encoding.UTF8.GetString(utf8);
        return type.Kind switch
        {
            TypeKind.Boolean => text.ToLowerInvariant() switch
            {
                "t" or "tr" or "tru" or "true" or "y" or "ye" or "yes" or "on" or "1" => Datum.Of(true),
                "f" or "fa" or "fal" or "fals" or "false" or "n" or "no" or "of" or "off" or "0" => Datum.Of(false),
                _ => default,
            },
            _ when type.IsInteger && text.TrimStart('-') is [_, ..] digits && digits.All(char.IsAsciiDigit) =>
                throw Casts.OutOfRange(type),
            TypeKind.Numeric when Numeric.TryParse(text, out var number) => Datum.Of(number),
            _ when type.IsFloat => ParseFloat(text, type),
            TypeKind.Uuid when Guid.TryParse(text, out var id) => Datum.Of(id.ToString()),
            TypeKind.Time => Times.TryParseTime(utf8, out var time) ? Datum.Of(time) : DateTimeText.Parse(text, type),
            TypeKind.Interval when IntervalText.Parse(text) is { } span => Datum.Of(span),
            TypeKind.Array when text is ['{', ..] => ArrayText.Parse(text, type.Element!),
            TypeKind.Array when text is ['[', ..] => JsonValues.Read(utf8, type),
            _ => default,
        };
    }

    private static Datum ParseFloat(string text, SqlType type)
    {
        if (text.EndsWith("inf", StringComparison.OrdinalIgnoreCase))
            text += "inity";
        if (!double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var value))
            return default;

        // Rounding to a double first can change a real's last bit.
        if (type.Kind == TypeKind.Real)
            value = float.Parse(text, NumberStyles.Float, CultureInfo.InvariantCulture);
        return double.IsInfinity(value) && text.Any(char.IsAsciiDigit) ? throw Casts.OutOfRange(type) : Datum.Of(value);
    }

    private static string Element(Datum item, SqlType type) => Format(item, type) switch
    {
        null => "NULL",
        var text when type.Kind == TypeKind.Array || (text.Length > 0 && text.ToUpperInvariant() != "NULL"
            && !text.AsSpan().ContainsAny("{},\"\\ \t\r\n")) => text,
        var text => $"\"{text.Replace(@"\", @"\\").Replace("\"", "\\\"")}\"",
    };
}
