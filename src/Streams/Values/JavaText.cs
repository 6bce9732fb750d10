using System.Globalization;

namespace Millrace.Streams.Values;

/// <summary>Values as Java shows them, and with it ksqlDB.</summary>
internal static class JavaText
{
    /// <summary>At least one digit follows the point, and an exponent is used outside 0.001 to 10,000,000.</summary>
    public static string Of(double number)
    {
        var text = number.ToString("R", CultureInfo.InvariantCulture);
        if (!double.IsFinite(number))
            return text;
        if (number == 0 || Math.Abs(number) is >= 1e-3 and < 1e7)
            return text.Contains('.') ? text : text + ".0";
        var digits = text.Split('E')[0].Replace(".", "", StringComparison.Ordinal).Trim('-', '0').PadRight(2, '0');
        var exponent = int.Parse(
            number.ToString($"E{digits.Length - 1}", CultureInfo.InvariantCulture).Split('E')[1], null);
        return $"{(number < 0 ? "-" : "")}{digits[0]}.{digits[1..]}E{exponent}";
    }
}
