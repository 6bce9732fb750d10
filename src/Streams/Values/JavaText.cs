using System.Globalization;

namespace Millrace.Streams.Values;

/// <summary>Values as Java shows them, and with it ksqlDB.</summary>
internal static class JavaText
{
    /// <summary>Any value, as a cast to STRING shows it.</summary>
    public static string Of(Datum value, SqlType type) => value.IsNull ? "null" : type.Kind switch
    {
        TypeKind.Boolean => value.IsTrue ? "true" : "false",
        TypeKind.Double => Of(value.Double),
        TypeKind.Timestamp => Shown(value, "yyyy-MM-dd'T'HH:mm:ss.fff"),
        TypeKind.Time => Shown(value, value.Long % Times.Minute < Times.Second ? "HH:mm" : "HH:mm:ss"),
        TypeKind.Array => $"[{string.Join(", ", value.Items.Select(item => Of(item, type.Element!)))}]",
        TypeKind.Map => "{" + string.Join(", ",
            value.Items.Chunk(2).Select(entry => $"{entry[0].Text}={Of(entry[1], type.Element!)}")) + "}",
        TypeKind.Struct => "Struct{" + string.Join(',', type.Fields.Zip(value.Items).Where(it => !it.Second.IsNull)
            .Select(it => $"{it.First.Name}={Of(it.Second, it.First.Type)}")) + "}",
        _ => SqlText.Format(value, type)!,
    };

    /// <summary>Valid JSON without the spaces between its tokens.</summary>
    public static Datum OfJson(ReadOnlySpan<byte> json)
    {
        var compact = new byte[json.Length];
        var length = 0;
        var isInString = false;
        for (var at = 0; at < json.Length; at++)
        {
            isInString ^= json[at] == '"';
            if (json[at] == '\\')
                compact[length++] = json[at++];
            if (isInString || json[at] > ' ')
                compact[length++] = json[at];
        }
        return Datum.Of(compact.AsSpan(0, length));
    }

    /// <summary>At least one digit follows the point, and an exponent is used outside 0.001 to 10,000,000.</summary>
    public static string Of(double number)
    {
        // Java takes the nearest two digits where one would do, which differs only for the smallest numbers.
        var text = number.ToString(number != 0 && Math.Abs(number) < 1e-322 ? "E1" : "R", CultureInfo.InvariantCulture);
        if (!double.IsFinite(number))
            return text;
        if (number == 0 || Math.Abs(number) is >= 1e-3 and < 1e7)
            return text.Contains('.') ? text : text + ".0";
        var digits = text.Split('E')[0].Replace(".", "", StringComparison.Ordinal).Trim('-', '0').PadRight(2, '0');
        var exponent = int.Parse(
            number.ToString($"E{digits.Length - 1}", CultureInfo.InvariantCulture).Split('E')[1], null);
        return $"{(number < 0 ? "-" : "")}{digits[0]}.{digits[1..]}E{exponent}";
    }

    private static string Shown(Datum time, string format) =>
        Times.ToDateTime(time.Long).ToString(format, CultureInfo.InvariantCulture);
}
