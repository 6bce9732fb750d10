using System.Globalization;
using System.Text;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Rules.Filters.Syntax;

/// <summary>A constant of a filter, as each type that it can have. Immutable.</summary>
/// <param name="Place">Where the filter's text has it.</param>
/// <param name="Text">Without quotation marks.</param>
internal sealed record FilterConstant(Range Place, string Text)
{
    public const string TimeFormat = "yyyy-MM-dd HH:mm:ss.FFFFFF";

    private static readonly string[] LocalFormats = ["yyyy-MM-dd", "yyyy-MM-dd HH:mm", TimeFormat];

    private static readonly string[] ZonedFormats =
        [.. from local in LocalFormats[1..] from zone in (string[])["'Z'", "zz", "zzz"] select local + zone];

    /// <summary>TRUE is 1, and FALSE is 0.</summary>
    public ExactNumber? Number { get; init; }

    public bool IsBoolean { get; init; }

    /// <summary>In UTC, if the text has an offset.</summary>
    public DateTime? Time { get; private init; }

    private bool HasOffset { get; init; }

    private Guid? Uuid { get; init; }

    private byte[]? Utf8 { get; init; }

    public static FilterConstant Of(Range place, bool value) =>
        new(place, value ? "TRUE" : "FALSE") { Number = new ExactNumber(value ? 1 : 0, 0), IsBoolean = true };

    public static FilterConstant OfText(Range place, string text) => new(place, text)
    {
        Utf8 = Encoding.UTF8.GetBytes(text),
        Uuid = Guid.TryParseExact(text, "D", out var uuid)
            && text.Equals($"{uuid}", StringComparison.OrdinalIgnoreCase) ? uuid : null,
        Time = TimeOf(text, LocalFormats) ?? TimeOf(text, ZonedFormats),
        HasOffset = TimeOf(text, ZonedFormats) is not null,
    };

    /// <summary>Says what a column of this kind needs in its place; null if it fits.</summary>
    public string? MisfitFor(LogicalKind kind) => kind switch
    {
        LogicalKind.Boolean when !IsBoolean => "TRUE or FALSE",
        LogicalKind.Integer or LogicalKind.Decimal when Number is null => "a number",
        LogicalKind.String when Utf8 is null => "a text in single quotes",
        LogicalKind.Uuid when Uuid is null => "a uuid with hyphens, in single quotes",
        LogicalKind.Date when HasOffset || Time?.TimeOfDay != TimeSpan.Zero => "a date such as '2024-01-31'",
        LogicalKind.Timestamp when HasOffset || Time is null => "a time such as '2024-01-31 12:00:00'",
        LogicalKind.ZonedTimestamp when !HasOffset => "a time with its offset, such as '2024-01-31 12:00:00+00:00'",
        _ => null,
    };

    /// <summary>The sign of a value minus this constant; null if only the database can tell.</summary>
    public int? OrderOf(Value value, DataType type) => type.Kind switch
    {
        _ when value.IsUnchanged => null,
        LogicalKind.Integer or LogicalKind.Decimal when Number is { } number =>
            Compare(value.Verbatim is { } text ? ExactNumber.Parse(text) : type.ReadNumber(value), number),
        _ when type.IsTemporal && Time is { } time => value.Verbatim switch
        {
            null => type.ReadTemporal(value).ToUtc().TotalNanos
                .CompareTo((Int128)(time - DateTime.UnixEpoch).Ticks * TimeSpan.NanosecondsPerTick),
            ['0', '0', '0', '0', '-', ..] => -1,
            _ => null,
        },
        _ when value.Kind == DataKind.Verbatim => null,
        LogicalKind.Boolean when Number is { } number => value.AsBoolean.CompareTo(number.Unscaled.IsOne),
        LogicalKind.Uuid when Uuid is { } uuid => Guid.Parse(value.Utf8.Span).CompareTo(uuid),
        LogicalKind.String when Utf8 is { } bytes => value.Utf8.Span.SequenceCompareTo(bytes),
        _ => null,
    };

    /// <summary>The same for a value that may be a text, a uuid or a time. Only times have an order.</summary>
    public int? OrderOfText(string text, Relation relation)
    {
        if (text == Text)
            return 0;
        var value = OfText(Place, text);
        if (Time is not { } time)
            return Uuid is not null && value.Uuid == Uuid ? null : string.CompareOrdinal(text, Text);
        if (value.Time is not { } other || value.HasOffset != HasOffset)
            return null;
        return relation == Relation.Equal && other == time ? null : other.CompareTo(time);
    }

    /// <summary>NaN is greater than all numbers.</summary>
    public static int Compare(ExactNumber value, ExactNumber constant)
    {
        if (value.Special is { } special)
            return special < 0 ? -1 : 1;
        var scale = Math.Max(value.Scale, constant.Scale);
        return value.At(scale).CompareTo(constant.At(scale));
    }

    private static DateTime? TimeOf(string text, string[] formats) => DateTimeOffset.TryParseExact(
        text.Replace('T', ' '), formats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
        ? time.UtcDateTime
        : null;
}
