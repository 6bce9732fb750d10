using System.Globalization;
using System.Numerics;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Schemas.Converters;

/// <summary>Kafka Connect's Decimal, Date, Time and Timestamp: reads them from their JSON, prints them as Java does.
/// </summary>
internal static class LogicalTypes
{
    public const string Date = Package + "Date";
    public const string Time = Package + "Time";
    public const string Timestamp = Package + "Timestamp";
    public const long DayMs = 86_400_000;
    private const string Package = "org.apache.kafka.connect.data.";
    private static readonly JavaDateFormat IsoDate = new("yyyy-MM-dd");
    private static readonly JavaDateFormat IsoTime = new("HH:mm:ss.SSS'Z'");
    private static readonly JavaDateFormat IsoTimestamp = new("yyyy-MM-dd'T'HH:mm:ss.SSS'Z'");

    public static bool IsKafkas(Schema schema) => schema.Logical.IsConnectTime || IsDecimal(schema);

    public static bool IsDecimal(Schema? schema) => schema is { Type: "bytes", Logical.IsUnscaledBytes: true };

    public static Schema Decimal(int scale, int? precision) => Schema.Bytes.Named(Package + "Decimal", 1,
    [
        ("scale", scale.ToString(CultureInfo.InvariantCulture)),
        .. precision is { } digits ? [("connect.decimal.precision", digits.ToString(CultureInfo.InvariantCulture))]
            : Array.Empty<(string, string)>(),
    ]);

    /// <summary>Returns a schema that another program has described, after checking its parameters.</summary>
    /// <exception cref="FormatException">It is a decimal without a scale.</exception>
    public static Schema Check(Schema schema) => !IsDecimal(schema) || schema.Logical.Scale is not null ? schema
        : throw new FormatException("its schema has a decimal without a scale");

    public static int ScaleOf(Schema schema) => Check(schema).Logical.Scale.GetValueOrDefault();

    /// <summary>Milliseconds since 1970 of a Date, Time or Timestamp; null for other types.</summary>
    public static long? Milliseconds(Schema schema, Value value) =>
        schema.Logical.IsConnectTime && value.Kind == DataKind.Integer
            ? value.AsInt64 * (schema.Logical.NanosPerUnit / 1_000_000) : null;

    /// <summary>The text that Connect makes of a value for headers and casts. As in Kafka, the value and not its type
    /// chooses between date, time and timestamp; unlike there, a day before 1970 keeps its date.</summary>
    public static string? Text(Schema schema, Value value) => value.IsNull ? null
        : IsDecimal(schema) ? DecimalText(schema, value)
        : Milliseconds(schema, value) is not { } ms ? value.Text
        : (ms is >= 0 and < DayMs ? IsoTime : ms % DayMs == 0 ? IsoDate : IsoTimestamp).Format(ms);

    /// <summary>BigDecimal.toString(): plain, unless the scale is negative or the number is below 10^-6.</summary>
    public static string DecimalText(Schema schema, Value value)
    {
        var number = schema.Logical.ReadNumber(value);
        var digits = BigInteger.Abs(number.Unscaled).ToString(CultureInfo.InvariantCulture);
        var exponent = digits.Length - 1 - number.Scale;
        return number.Scale >= 0 && exponent >= -6 ? number.ToString()
            : (number.Unscaled.Sign < 0 ? "-" : "") + (digits.Length > 1 ? digits.Insert(1, ".") : digits)
                + exponent.ToString("'E+'0;'E-'0", CultureInfo.InvariantCulture);
    }
}
