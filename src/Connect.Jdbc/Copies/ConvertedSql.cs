using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Copies;

/// <summary>
/// Gives a source's column and its copy of another type the expressions under which equal values have equal text. The
/// source's database applies the cast function, so nothing comes from the sink's writer. Pure.
/// </summary>
internal sealed class ConvertedSql(SqlDialect from, SqlDialect to)
{
    private static readonly DataType Text = new(LogicalKind.String), Bytes = new(LogicalKind.Bytes);

    /// <summary>MySQL's condition for a date that PostgreSQL lacks.</summary>
    public static string IsZeroDate(string value) =>
        $"(YEAR({value}) = 0 OR MONTH({value}) = 0 OR DAY({value}) = 0 OR DAY({value}) > DAY(LAST_DAY({value})))";

    /// <summary>PostgreSQL's condition for a date or number that MySQL lacks.</summary>
    public static string IsNotFinite(string value) => $"lower({value}::text) IN ('nan', 'infinity', '-infinity')";

    /// <summary>JSON has no raw control character, so one can stand for an escaped backslash meanwhile.</summary>
    public static string WithoutNul(string value, DataType type) => type.Kind == LogicalKind.Json
        ? $@"REPLACE(REPLACE(REPLACE(CONVERT({value} USING utf8mb4), '\\\\', '\Z'), '\\u0000', ''), '\Z', '\\\\')"
        : $@"REPLACE(CONVERT({value} USING utf8mb4), '\0', '')";

    public static string TimestampOf(SqlDialect dialect) => dialect is PostgresDialect ? "timestamp" : "DATETIME";

    /// <summary>The value of a source's column after a function.</summary>
    public string ValueOf(Column source, CastFunction function)
    {
        var name = from.Quote(source.Name);
        return function switch
        {
            CastFunction.ZeroDatesToNull => NullIf(IsZeroDate(name)),
            CastFunction.InfinityToNull => NullIf(IsNotFinite(name)),
            CastFunction.EmptyStringToNull => NullIf($"OCTET_LENGTH({name}) = 0"),
            CastFunction.TinyintToBoolean => $"({name} <> 0)",
            CastFunction.RemoveNullCharacters => WithoutNul(name, source.Logical),
            CastFunction.RightTrim => $"RTRIM({name})",
            _ => name,
        };

        string NullIf(string condition) => $"(CASE WHEN {condition} THEN NULL ELSE {name} END)";
    }

    public (Column Source, Column Target) Of(Column source, Column target, ColumnOrigin origin, bool isKey)
    {
        var (value, stored) = (ValueOf(source, origin.Function), to.Quote(target.Name));
        source = source with { Expression = value };
        return origin.Conversion switch
        {
            Conversion.Plain when target.Logical.IsPadded && source.Kind == LogicalKind.String =>
                (As(source, $"RTRIM({value})", Text), As(target, $"RTRIM({stored})", Text)),
            Conversion.Number => Numbers(source, target, stored),
            Conversion.Time => (WithClock(from, source, value), WithClock(to, target, stored)),
            Conversion.Json => (source with { Logical = new(LogicalKind.Json) }, target),
            Conversion.Uuid when isKey && source.Kind == LogicalKind.String
                && !(source.Logical.Length < Conversions.UuidChars) => (As(source, $"LOWER({value})", Text), target),
            Conversion.Uuid => (Digits(source, value), Digits(target, stored)),
            Conversion.Utf8 when source.Kind == LogicalKind.Bytes => (source,
                BytesOf(to, target.Logical.IsPadded ? target with { Expression = $"RTRIM({stored})" } : target)),
            Conversion.Utf8 when isKey => (BytesOf(from, source), target),
            Conversion.SetToArray => (source, As(target, $"array_to_string({stored}, ',', '?')", Text)),
            Conversion.Coordinates => Coordinates(source, target, value, stored),
            _ => (source, target),
        };
    }

    private static Column As(Column column, string expression, DataType type) =>
        column with { Expression = expression, Logical = type };

    private static Column BytesOf(SqlDialect dialect, Column column)
    {
        var text = ChecksumSql.Of(dialect).Text(column, asJson: false);
        var bytes = dialect is PostgresDialect ? $"convert_to({text}, 'UTF8')" : text;
        return As(column, bytes, Bytes with { Subtype = column.Logical.Subtype }) with { Encoded = column };
    }

    /// <summary>Bytes count as their hexadecimal digits, which a key's text has anyway.</summary>
    private static Column Digits(Column column, string value) => column.Kind == LogicalKind.Bytes
        ? column with { IsShort = true }
        : As(column, $"LOWER(REPLACE(CAST({value} AS CHAR(99)), '-', ''))", Text) with { IsShort = true };

    private static Column WithClock(SqlDialect dialect, Column column, string value) =>
        column.Kind != LogicalKind.Date ? column
        : column with { Expression = $"CAST({value} AS {TimestampOf(dialect)})" };

    /// <summary>Both sides have the big-endian doubles after their headers, the last one first.</summary>
    private static (Column, Column) Coordinates(Column source, Column target, string value, string stored)
    {
        var (inMySql, inPostgres, sent) =
            target.Type == "path" ? (14, 6, $"path_send({stored})") : (10, 1, $"point_send({stored})");
        return (As(source, $"REVERSE(SUBSTRING({value}, {inMySql}))", Bytes), As(target,
            $"(SELECT string_agg(substr({sent}, millrace_at, 8), '' ORDER BY millrace_at DESC) "
            + $"FROM generate_series({inPostgres}, length({sent}), 8) millrace_at)", Bytes));
    }

    /// <summary>
    /// What MySQL's float(m,d) or double(m,d) stores for a double of PostgreSQL with at most d digits after its point.
    /// Any other double stays, so it is equal only if the column has exactly that.
    /// </summary>
    private static string AsRounded(string value, DataType column)
    {
        var (unit, digits) = ($"1e{column.Scale}::float8", $"{value}::text::numeric");
        var stored = $"(floor({value}) + round(({value} - floor({value})) * {unit}) / {unit})";
        return $"(CASE WHEN abs({value}) < 1e38 AND {digits} = round({digits}, {column.Scale}) "
            + $"THEN {stored}{(column.Bits == 32 ? "::real" : "")}::float8 ELSE {value} END)";
    }

    /// <summary>A float is written with its shortest digits, which another width reads as another number.</summary>
    private (Column, Column) Numbers(Column source, Column target, string stored)
    {
        var (single, text) = to is PostgresDialect ? ("real", "text") : ("FLOAT", "CHAR");
        var number = new DataType(LogicalKind.Float);
        return (source.Logical, target.Logical) switch
        {
            ({ Kind: LogicalKind.Float, Bits: 32, Scale: null }, _) =>
                (source, As(target, $"CAST({stored} AS {single})", number)),
            ({ Kind: LogicalKind.Float }, { Kind: LogicalKind.Float, Scale: not null }) when from is PostgresDialect =>
                (As(source, AsRounded($"{source.Expression}", target.Logical), number), target),
            (_, { Kind: LogicalKind.Float }) =>
                (source with { Logical = number }, As(target, $"CAST({stored} AS {text})", number)),
            ({ Kind: LogicalKind.Integer }, { Kind: LogicalKind.Decimal }) =>
                (source with { Logical = new(LogicalKind.Decimal) }, target),
            _ => (source, target),
        };
    }
}
