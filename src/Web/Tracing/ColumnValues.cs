using System.Globalization;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Web.Tracing;

/// <summary>The <see cref="KeyValues"/> of columns, whose type is known. Pure.</summary>
internal static class ColumnValues
{
    /// <summary>Bounds the digits that an exponent can ask for.</summary>
    private const int MaxScale = 400;

    public static string Of(DataType type, string text)
    {
        try
        {
            return type.Kind switch
            {
                LogicalKind.Uuid => $"{Guid.Parse(text)}",
                LogicalKind.Boolean => OfBoolean(text),
                LogicalKind.Bytes => OfBytes(text),
                LogicalKind.Interval => type.ReadInterval(Value.Of(text)).ToString(),
                _ when type.IsNumeric => OfNumber(ExactNumber.Parse(text), type.Scale) ?? text,
                _ when type.IsTemporal => OfTime(type, text),
                _ when type is { SourceType: "BPCHAR", Length: { } length } => Padded(text.TrimEnd(' '), length),
                _ => text,
            };
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            return text;
        }
    }

    /// <summary>The type that a string may have had, if its JSON has no schema.</summary>
    public static DataType GuessOf(string text) => new(
        Guid.TryParseExact(text, "D", out _) ? LogicalKind.Uuid
        : Temporal.TryParse(Value.Of(text).Utf8.Span, out var time) ? time.Kind
        : text.Contains('.', StringComparison.Ordinal) ? LogicalKind.Decimal : LogicalKind.String);

    private static string Padded(string text, int length) =>
        text + new string(' ', Math.Max(0, length - text.EnumerateRunes().Count()));

    private static string OfBoolean(string text) => text.ToLowerInvariant() switch
    {
        "true" or "t" or "1" => "true",
        "false" or "f" or "0" => "false",
        _ => text,
    };

    /// <summary>Events have Base64, which has neither a backslash nor a hyphen.</summary>
    private static string OfBytes(string text) =>
        text is ['\\', 'x', .. var digits] ? Convert.ToBase64String(Convert.FromHexString(digits))
        : Guid.TryParseExact(text, "D", out var id) ? Convert.ToBase64String(id.ToByteArray(bigEndian: true)) : text;

    private static string? OfNumber(ExactNumber number, int? scale)
    {
        if (number.Special is not null || Math.Abs(number.Scale) > MaxScale)
            return null;
        if (scale is { } digits && number.HasScale(digits))
            return new ExactNumber(number.At(digits), digits).ToString();
        return number.Scale > 0 ? number.ToString().TrimEnd('0').TrimEnd('.') : number.ToString();
    }

    /// <summary>Debezium's events have a number. An instant without an offset counts as UTC.</summary>
    private static string OfTime(DataType type, string text)
    {
        var time = type.ReadTemporal(
            long.TryParse(text, CultureInfo.InvariantCulture, out var units) ? Value.Of(units) : Value.Of(text));
        if (Fit.Check(time, type) != Loss.None)
            return text;
        var isZoned = type.Kind is LogicalKind.ZonedTime or LogicalKind.ZonedTimestamp;
        time = time with { Kind = type.Kind, OffsetSeconds = isZoned ? time.OffsetSeconds ?? 0 : null };
        return (time.HasDate ? time.ToUtc() : time).ToString();
    }
}
