using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.RegularExpressions;
using Millrace.Connect.Config;
using Millrace.Schemas.Json;

namespace Millrace.Connect.MySql.Types;

/// <summary>Converts the literal of a column's default to the text that a row would have. A literal in a form that is
/// not known here gives no default rather than a wrong one.</summary>
internal static partial class DefaultValues
{
    public static byte[]? Text(DeclaredColumn column)
    {
        if (column.DefaultKind is DefaultKind.None or DefaultKind.Now || column.Default is not { } literal)
            return null;
        var isBinary = column.DefaultKind is DefaultKind.Bits or DefaultKind.Hex;
        var bytes = isBinary ? Bytes(literal, column.DefaultKind) : Encoding.UTF8.GetBytes(literal);
        var text = isBinary ? Encoding.UTF8.GetString(bytes) : literal;
        var number = isBinary ? new BigInteger(bytes, isUnsigned: true, isBigEndian: true).ToString()
            : literal.Trim().ToUpperInvariant() switch { "TRUE" => "1", "FALSE" => "0", var other => other };
        return column.Family() switch
        {
            TypeFamily.Integer => Utf8(Rounded(number, 0)),
            TypeFamily.Decimal => Utf8(Rounded(number, column.Scale ?? 0)),
            TypeFamily.Year => Utf8(Year(number, column.DefaultKind == DefaultKind.Text)),
            TypeFamily.Float or TypeFamily.Double => Real(number, column),
            TypeFamily.Bit => Bits(column.DefaultKind != DefaultKind.Number ? bytes
                : BigInteger.TryParse(number, out var value) ? value.ToByteArray(isBigEndian: true) : [], column),
            TypeFamily.Time => Utf8(Time(text, column.Length ?? 0)),
            TypeFamily.Date or TypeFamily.DateTime or TypeFamily.Timestamp => Utf8(Moment(text, column)),
            TypeFamily.Enum or TypeFamily.Set => Utf8(Labels(text, column)),
            TypeFamily.Binary when column.Type == "binary" =>
                [.. bytes, .. new byte[Math.Max(0, (column.Length ?? 1) - bytes.Length)]],
            TypeFamily.Binary => bytes,
            _ => Utf8(column.Type == "char" ? text.TrimEnd(' ') : text),
        };
    }

    private static byte[]? Utf8(string? text) => text is null ? null : Encoding.UTF8.GetBytes(text);

    private static int Int(Group group) => group.Length > 0 ? int.Parse(group.Value, CultureInfo.InvariantCulture) : 0;

    private static byte[] Bytes(string digits, DefaultKind kind)
    {
        var (width, radix) = kind == DefaultKind.Bits ? (8, 2) : (2, 16);
        var padded = digits.PadLeft((digits.Length + width - 1) / width * width, '0');
        return [.. padded.Chunk(width).Select(chunk => Convert.ToByte(new string(chunk), radix))];
    }

    private static byte[] Bits(byte[] bytes, DeclaredColumn column) =>
        [.. new byte[8].Concat(bytes).TakeLast((Math.Max(column.Length ?? 1, 1) + 7) / 8)];

    private static string? Rounded(string number, int scale)
    {
        if (Number().Match(number) is not { Success: true, Groups: var parts })
            return null;
        var value = BigInteger.Parse($"0{parts[2]}{parts[3]}", CultureInfo.InvariantCulture);
        var shift = scale + 1 + Int(parts[4]) - parts[3].Length;
        value = ((shift < 0 ? value / BigInteger.Pow(10, -shift) : value * BigInteger.Pow(10, shift)) + 5) / 10;
        var digits = value.ToString(CultureInfo.InvariantCulture).PadLeft(scale + 1, '0');
        var sign = parts[1].Value == "-" && !value.IsZero ? "-" : "";
        return sign + (scale == 0 ? digits : digits.Insert(digits.Length - scale, "."));
    }

    /// <summary>The number 0 is the year 0000, and the string '0' is 2000.</summary>
    private static string? Year(string number, bool isText) => !int.TryParse(number, out var year) ? null
        : (year + (year >= 100 || (year == 0 && (!isText || number.Length == 4)) ? 0 : year < 70 ? 2000 : 1900))
            .ToString(CultureInfo.InvariantCulture);

    private static byte[]? Real(string number, DeclaredColumn column)
    {
        if (!double.TryParse(number, NumberStyles.Float, CultureInfo.InvariantCulture, out var value))
            return null;
        var output = new JsonOutput();
        StoredValues.Real(value, column.Family() == TypeFamily.Float, output);
        return output.ToArray();
    }

    private static string? Labels(string text, DeclaredColumn column)
    {
        var isSet = column.Type == "set";
        if (column.DefaultKind == DefaultKind.Number && ulong.TryParse(text, out var number))
            return string.Join(',',
                column.Labels.Where((_, i) => isSet ? (number >> i & 1) != 0 : number - 1 == (ulong)i));
        var given = (isSet ? text.Split(',', StringSplitOptions.RemoveEmptyEntries) : [text]).Select(label =>
            column.Labels.Contains(label) ? label : column.Labels.FirstOrDefault(
                known => known.Equals(label.TrimEnd(' '), StringComparison.OrdinalIgnoreCase))).ToList();
        return given.Contains(null) ? null : string.Join(',', column.Labels.Where(given.Contains));
    }

    private static string Fraction(Group digits, int length) =>
        length == 0 ? "" : "." + digits.Value.PadRight(length, '0')[..length];

    private static string? Time(string text, int digits) => Clock().Match(text) is { Success: true, Groups: var parts }
        ? $"{parts["sign"]}{Int(parts["h"]):00}:{Int(parts["m"]):00}:{Int(parts["s"]):00}{Fraction(parts["f"], digits)}"
        : null;

    private static string? Moment(string text, DeclaredColumn column)
    {
        if (Calendar().Match(text == "0" ? "00000000" : text) is not { Success: true, Groups: var parts })
            return null;
        var date = $"{Int(parts["y"]):0000}-{Int(parts["o"]):00}-{Int(parts["d"]):00}";
        var moment = $"{date} {Int(parts["h"]):00}:{Int(parts["m"]):00}:{Int(parts["s"]):00}";
        if (column is { Type: "timestamp", DefaultTimeZone: { } zone }
            && DateTime.TryParse(moment, CultureInfo.InvariantCulture, out var local))
        {
            if (!TimeSpan.TryParse(zone.TrimStart('+'), CultureInfo.InvariantCulture, out var offset))
            {
                if (RegionZones.Find(zone) is not { } named)
                    return null;
                offset = named.GetUtcOffset(local);
            }
            moment = (local - offset).ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);
        }
        return column.Type == "date" ? date : moment + Fraction(parts["f"], column.Length ?? 0);
    }

    [GeneratedRegex(@"^([+-]?)(?=\.?[0-9])([0-9]*)\.?([0-9]*)(?:E([+-]?[0-9]{1,2}))?$")]
    private static partial Regex Number();

    [GeneratedRegex(@"^(?<sign>-?)((?<h>[0-9]{1,3}):(?<m>[0-9]{1,2})(:(?<s>[0-9]{1,2}))?"
        + @"|((?<h>[0-9]{0,3})(?<m>[0-9]{2}))?(?<s>[0-9]{2})|(?<s>[0-9]))(\.(?<f>[0-9]*))?$")]
    private static partial Regex Clock();

    [GeneratedRegex(@"^((?<y>[0-9]{4})(?<o>[0-9]{2})(?<d>[0-9]{2})((?<h>[0-9]{2})(?<m>[0-9]{2})(?<s>[0-9]{2}))?"
        + @"|(?<y>[0-9]{4})[-/.](?<o>[0-9]{1,2})[-/.](?<d>[0-9]{1,2})"
        + @"([ T]+(?<h>[0-9]{1,2})(:(?<m>[0-9]{1,2})(:(?<s>[0-9]{1,2}))?)?)?)(\.(?<f>[0-9]*))?$")]
    private static partial Regex Calendar();
}
