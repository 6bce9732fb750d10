using System.Globalization;
using Millrace.Connect.Jdbc.Copies;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Checking;

/// <summary>One kind of value that a target's column refuses.</summary>
/// <param name="Values">Names the kind.</param>
/// <param name="Condition">Finds such a value, in the source's SQL.</param>
/// <param name="Option">The --cast with which the column takes it; null if there is none.</param>
internal sealed record ValueProbe(string Values, string Condition, CommandOption? Option);

/// <summary>Has a source look for the values beyond the limits by which Fit judges a target's column. Pure.</summary>
/// <param name="from">The source's dialect.</param>
/// <param name="into">The target's.</param>
internal sealed class ValueProbes(
    SqlDialect from, SqlDialect into, Column target, ColumnOrigin origin, CastAdvice advice)
{
    private const string Uuid = "'^([0-9a-fA-F]{32}|[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12})$'";

    /// <summary>UTF-8 in hexadecimal. PostgreSQL has no function that tests bytes without an error.</summary>
    private const string Utf8 = "'^([0-7].|(c[2-9a-f]|d.|e0[ab].|ed[89].|(e[1-9a-cef]|f0[9ab].|f[1-3][89ab].|f48.)"
        + "[89ab].)[89ab].)*$'";

    private readonly DataType _source = from.Parse(origin.Source.BaseType ?? origin.Source.Type), _to = target.Logical;

    private string Value =>
        field ??= new ConvertedSql(from, into).ValueOf(new Column(target.Name, "", _source), origin.Function);

    private bool MayBeInfinite => from is PostgresDialect && _to.Kind != LogicalKind.String
        && (_source.Kind is LogicalKind.Float or LogicalKind.Decimal || Conversions.HasDate(_source));

    /// <param name="refusesNull">Whether only the target's column is NOT NULL.</param>
    public IEnumerable<ValueProbe> All(bool refusesNull)
    {
        // MySQL also calls the zero date of a NOT NULL column null.
        if (refusesNull)
            yield return new("NULL", $"COALESCE({Value}) IS NULL", advice.AllowingNull);
        if (Special() is var (values, condition, function) && function != origin.Function)
            yield return new(values, condition, advice.Using(function));
        if (string.Join(" OR ", Limits()) is { Length: > 0 } beyond)
            yield return new($"values that do not fit {target.Declared}",
                MayBeInfinite ? $"CASE WHEN NOT {ConvertedSql.IsNotFinite(Value)} THEN {beyond} END" : beyond,
                advice.Widening);
    }

    private static (long Min, long Max) RangeOf(DataType type) =>
        type.Range ?? (-1L << ((type.Bits ?? 64) - 1), ~(-1L << ((type.Bits ?? 64) - 1)));

    private static string Moment(long seconds) =>
        DateTime.UnixEpoch.AddSeconds(seconds).ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);

    private (string Values, string Condition, CastFunction Function)? Special() => _source.Kind switch
    {
        _ when MayBeInfinite => ("NaN and infinity", ConvertedSql.IsNotFinite(Value), CastFunction.InfinityToNull),
        _ when Conversions.HasDate(_to) && into is PostgresDialect =>
            ("zero dates and invalid dates", ConvertedSql.IsZeroDate(Value), CastFunction.ZeroDatesToNull),
        _ when Conversions.HasDate(_to) =>
            ("invalid dates", $"DAY({Value}) > DAY(LAST_DAY({Value}))", CastFunction.ZeroDatesToNull),
        LogicalKind.Integer when _to.Kind == LogicalKind.Boolean =>
            ("other numbers than 0 and 1 as booleans", $"{Value} NOT IN (0, 1)", CastFunction.TinyintToBoolean),
        LogicalKind.String or LogicalKind.Json when into is PostgresDialect && _to.Kind != LogicalKind.Bytes =>
            ("the character NUL", $"CHAR_LENGTH({ConvertedSql.WithoutNul(Value, _source)}) < CHAR_LENGTH({Value})",
                CastFunction.RemoveNullCharacters),
        _ => null,
    };

    private IEnumerable<string> Limits() => origin.Conversion switch
    {
        Conversion.Uuid when _source.Kind == LogicalKind.Bytes => [$"OCTET_LENGTH({Value}) <> 16"],
        Conversion.Uuid when _source.Kind == LogicalKind.String =>
            [$"{Value} {(from is PostgresDialect ? "!~" : "NOT REGEXP")} {Uuid}"],
        Conversion.Utf8 when _source.Kind == LogicalKind.Bytes => OfBytesAsText(),
        Conversion.Utf8 when _to.Length is { } bytes => [$"OCTET_LENGTH({Value}) > {bytes}"],
        Conversion.Json when _to.Kind == LogicalKind.Json && from is not PostgresDialect =>
            [$"NOT JSON_VALID({Value})"],
        _ when _source.IsNumeric && _to.Kind is LogicalKind.Integer or LogicalKind.Decimal => OfNumber(),
        _ when Conversions.HasDate(_source) && Conversions.HasDate(_to) => OfTime(),
        _ when _to.Length is not { } length || _source.Length <= length || _source.Kind != _to.Kind => [],
        _ => [$"{(_to.Kind == LogicalKind.Bytes ? "OCTET" : "CHAR")}_LENGTH({Value}) > {_to.Length}"],
    };

    private IEnumerable<string> OfBytesAsText()
    {
        var (hex, text) = ($"encode({Value}, 'hex')", $"CONVERT({Value} USING utf8mb4)");
        yield return from is PostgresDialect ? $"{hex} !~ {Utf8}" : $"NOT (CAST({text} AS BINARY) <=> {Value})";
        if (into is PostgresDialect)
            yield return $"LOCATE(X'00', {Value}) > 0";

        // Each character has one byte that continues no other.
        var characters = from is PostgresDialect ? $@"regexp_replace({hex}, '[89ab].|(.).', E'\\1', 'g')" : text;
        if (_to.Length is { } length)
            yield return $"CHAR_LENGTH({characters}) > {length}";
    }

    private IEnumerable<string> OfNumber()
    {
        var isWhole = _source.Kind == LogicalKind.Integer;
        var number = from is PostgresDialect ? $"{Value}::numeric" : Value;
        var (min, max) = RangeOf(_to);
        if (_to.Kind == LogicalKind.Integer && !(isWhole && RangeOf(_source).Min >= min && RangeOf(_source).Max <= max))
            yield return string.Create(CultureInfo.InvariantCulture, $"{Value} NOT BETWEEN {min} AND {max}");
        if (_to.Precision - _to.Scale is >= 0 and var digits && !_to.Covers(_source))
            yield return $"ABS({number}) >= 1{new string('0', digits)}";
        if ((_to.Kind == LogicalKind.Integer ? 0 : _to.Scale) is { } scale && !isWhole && !(_source.Scale <= scale)
            && _source.Kind != LogicalKind.Float)
            yield return $"{number} <> ROUND({number}, {scale})";
    }

    private IEnumerable<string> OfTime()
    {
        if (_to.Range is var (min, max) && _to.Range != _source.Range)
            yield return $"({Value} NOT BETWEEN '{Moment(min)}' AND '{Moment(max)}.999999' "
                + $"AND EXTRACT(MONTH FROM {Value}) > 0)";
        if (_source.Kind == LogicalKind.Date)
            yield break;
        if (_to.Kind == LogicalKind.Date)
            yield return $"{Value} <> CAST({Value} AS DATE)";
        else if (_to.Scale < _source.Scale)
            yield return $"{Value} <> CAST({Value} AS {ConvertedSql.TimestampOf(from)}({_to.Scale}))";
    }
}
