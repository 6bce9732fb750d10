using System.Globalization;
using System.Text.Json;

namespace Millrace.Schemas.Display;

/// <summary>Formats values that JSON has no type for, as Protobuf's JSON mapping does.</summary>
internal static class JsonForms
{
    public const string Moment = "yyyy-MM-ddTHH:mm:ss";
    private static readonly long First = DateTimeOffset.MinValue.ToUnixTimeSeconds();
    private static readonly long Last = DateTimeOffset.MaxValue.ToUnixTimeSeconds();

    public static void WriteNumber(this Utf8JsonWriter json, double value)
    {
        if (double.IsFinite(value))
            json.WriteNumberValue(value);
        else
            json.WriteStringValue(value.ToString(CultureInfo.InvariantCulture));
    }

    /// <summary>Writes a float with single-precision digits.</summary>
    public static void WriteNumber(this Utf8JsonWriter json, float value)
    {
        if (float.IsFinite(value))
            json.WriteNumberValue(value);
        else
            WriteNumber(json, (double)value);
    }

    /// <summary>
    /// Formats a time with its fractional seconds. A time outside DateTimeOffset's range is written as plain seconds.
    /// </summary>
    /// <param name="format">The format of the whole seconds.</param>
    /// <param name="seconds">Seconds since the Unix epoch.</param>
    /// <param name="nanos">Nanoseconds within the second.</param>
    /// <param name="zone">The time zone suffix.</param>
    public static string Time(string format, long seconds, long nanos, string zone = "") =>
        (seconds < First || seconds > Last ? seconds.ToString(CultureInfo.InvariantCulture)
            : DateTimeOffset.FromUnixTimeSeconds(seconds).ToString(format, CultureInfo.InvariantCulture))
        + Fraction(nanos) + zone;

    /// <summary>Formats nanoseconds as a fraction of 0, 3, 6 or 9 digits.</summary>
    public static string Fraction(long nanos) => nanos == 0 ? ""
        : nanos % 1_000_000 == 0 ? $".{nanos / 1_000_000:000}"
        : nanos % 1_000 == 0 ? $".{nanos / 1_000:000000}" : $".{nanos:000000000}";
}
