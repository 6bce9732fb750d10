using System.Text.RegularExpressions;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Rules.Casts.Syntax;

/// <summary>What each cast function does to a value that is neither null nor unchanged. Pure.</summary>
internal static partial class CastFunctions
{
    private const long StartOfYearOne = -62_135_596_800;

    public static Value Apply(CastFunction function, DataType type, Value value) => (function, value.Kind) switch
    {
        (CastFunction.ZeroDatesToNull, _) when HasDate(type) && IsZeroDate(type, value) => default,
        (CastFunction.InfinityToNull, _) when IsNotFinite(type, value) => default,
        (CastFunction.TinyintToBoolean, DataKind.Integer) => Value.Of(value.AsInt64 == 0 ? 0 : 1),
        (CastFunction.EmptyStringToNull, DataKind.String) when value.Utf8.IsEmpty => default,
        (CastFunction.RightTrim, DataKind.String) => Value.OfUtf8(value.Utf8.TrimEnd((byte)' ')),
        (CastFunction.RemoveNullCharacters, DataKind.String) => WithoutNul(type, value),
        _ => value,
    };

    private static bool HasDate(DataType type) =>
        type.Kind is LogicalKind.Date or LogicalKind.Timestamp or LogicalKind.ZonedTimestamp;

    private static bool IsZeroDate(DataType type, Value value) => value.Kind == DataKind.Verbatim
        || type.ReadTemporal(value) is { Infinity: 0, Seconds: < StartOfYearOne };

    private static bool IsNotFinite(DataType type, Value value) => HasDate(type) && value.Kind != DataKind.Verbatim
        ? type.ReadTemporal(value).Infinity != 0
        : (type.IsNumeric || HasDate(type)) && value.Kind is DataKind.String or DataKind.Verbatim
            && $"{value}".TrimStart('-') is "NaN" or "Infinity" or "infinity";

    private static Value WithoutNul(DataType type, Value text)
    {
        if (type.Kind == LogicalKind.Json && text.Utf8.Span.IndexOf(@"\u0000"u8) >= 0)
            return Value.Of(EscapedNul().Replace($"{text}", "$1"));
        return text.Utf8.Span.Contains((byte)0)
            ? Value.Of($"{text}".Replace("\0", "", StringComparison.Ordinal)) : text;
    }

    /// <summary>An escaped backslash is matched too, so that it does not begin another escape.</summary>
    [GeneratedRegex(@"(\\\\)|\\u0000")]
    private static partial Regex EscapedNul();
}
