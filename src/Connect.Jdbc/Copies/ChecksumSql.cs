using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Copies;

/// <summary>
/// The expressions with which a product prints values, so that equal ones mostly have equal text in all products, and
/// different ones never. None of them comes from the sink's writer.
/// </summary>
internal abstract class ChecksumSql(SqlDialect dialect)
{
    /// <summary>Precedes the queries of a comparison. In PostgreSQL it lasts only for the request.</summary>
    public abstract string Settings { get; }

    protected SqlDialect Dialect => dialect;

    public static ChecksumSql Of(Database database) => Of(database.Dialect);

    public static ChecksumSql Of(SqlDialect dialect) =>
        dialect is PostgresDialect ? new PostgresChecksums(dialect) : new MySqlChecksums(dialect);

    /// <summary>A column's text. Bytes are in hexadecimal, and an instant is in UTC.</summary>
    /// <param name="asJson">Whether an array is wanted as JSON.</param>
    public abstract string Text(Column column, bool asJson);

    /// <summary>The SHA-256 of a column's bytes or text.</summary>
    public abstract string Digest(Column column);

    /// <summary>A number of 60 bits for a row's texts.</summary>
    public abstract string Checksum(IEnumerable<string> texts);

    /// <summary>The value of a key column that has this <see cref="Text"/>.</summary>
    public abstract string Constant(Column column, string text);

    /// <summary>The condition that a key is after another, in a form for which the server uses the index.</summary>
    public abstract string Compare(IReadOnlyList<string> columns, IReadOnlyList<string> values, bool isAfter);

    protected string ValueOf(Column column) => column.Expression ?? dialect.Quote(column.Name);

    protected static string Joined(IEnumerable<string> texts) =>
        $"CONCAT_WS(',', {string.Join(", ", texts.Select(text => $"COALESCE({text}, '-')"))})";
}

internal sealed class PostgresChecksums(SqlDialect dialect) : ChecksumSql(dialect)
{
    /// <summary>A function takes at most 100 arguments.</summary>
    private const int MaxArguments = 90;

    /// <summary>Without row security, a policy is an error instead of hiding rows.</summary>
    public override string Settings =>
        $"{TextSettings.ForReading}; {TextSettings.Local(("jit", "off"), ("row_security", "off"))}";

    public override string Text(Column column, bool asJson)
    {
        var name = ValueOf(column);
        return column.Kind switch
        {
            LogicalKind.Boolean => $"{name}::boolean::int::text",
            LogicalKind.Integer => $"{name}::text",
            LogicalKind.Float => $"{name}::float8::text",
            LogicalKind.Decimal => $"{name}::numeric::text",
            LogicalKind.Bytes => $"encode({name}, 'hex')",
            LogicalKind.ZonedTimestamp => $"({name} AT TIME ZONE 'UTC')::text",
            LogicalKind.Array when asJson => $"to_jsonb({name})::text",

            // A cast would drop the padding of char(n), and IS NULL is also true of a row of nulls.
            _ => $"CASE num_nonnulls({name}) WHEN 1 THEN concat({name}) END",
        };
    }

    public override string Digest(Column column) =>
        Sha(column.Kind == LogicalKind.Bytes ? ValueOf(column) : Utf8(Text(column, asJson: false)));

    public override string Checksum(IEnumerable<string> texts) =>
        $"('x' || left({Sha(Utf8(Joined(texts.Chunk(MaxArguments).Select(Joined))))}, 15))::bit(60)::bigint";

    public override string Constant(Column column, string text) => column.Kind switch
    {
        LogicalKind.Bytes => $"decode({Dialect.Literal(text)}, 'hex')",
        LogicalKind.ZonedTimestamp => $"({Dialect.Literal(text)}::timestamp AT TIME ZONE 'UTC')",
        LogicalKind.Decimal => $"{Dialect.Literal(text)}::{column.Type}",
        _ => Dialect.Literal(text),
    };

    public override string Compare(IReadOnlyList<string> columns, IReadOnlyList<string> values, bool isAfter) =>
        $"({string.Join(", ", columns)}) {(isAfter ? ">" : "<=")} ({string.Join(", ", values)})";

    private static string Utf8(string text) => $"convert_to({text}, 'UTF8')";

    private static string Sha(string bytes) => $"encode(sha256({bytes}), 'hex')";
}

internal sealed class MySqlChecksums(SqlDialect dialect) : ChecksumSql(dialect)
{
    /// <summary>Without strict mode, invalid dates can name their rows.</summary>
    public override string Settings => "SET SESSION sql_mode = 'ALLOW_INVALID_DATES', time_zone = '+00:00'";

    public override string Text(Column column, bool asJson)
    {
        var name = ValueOf(column);
        var text = column.Kind switch
        {
            LogicalKind.Integer or LogicalKind.Decimal => $"{name} + 0", // without ZEROFILL
            LogicalKind.Float => WithAllDigits($"{name} + 0e0"),
            LogicalKind.Bits => $"LPAD(BIN({name}), {column.Declared.Split('(', ')')[1]}, '0')",
            LogicalKind.Bytes or LogicalKind.Vector => $"LOWER(HEX({name}))",
            LogicalKind.Geometry => $"CONCAT('SRID=', ST_SRID({name}), ';', SUBSTRING(HEX({name}), 9))",
            _ when column.Logical is { IsTemporal: true, Scale: > 0 } =>
                $"TRIM(TRAILING '.' FROM TRIM(TRAILING '0' FROM CAST({name} AS CHAR)))",
            _ => name,
        };
        return $"CONVERT({text} USING utf8mb4)";
    }

    public override string Digest(Column column) =>
        $"SHA2({(column.Kind == LogicalKind.Bytes ? ValueOf(column) : Text(column, asJson: false))}, 256)";

    public override string Checksum(IEnumerable<string> texts) =>
        $"CAST(CONV(LEFT(SHA2({Joined(texts)}, 256), 15), 16, 10) AS UNSIGNED)";

    public override string Constant(Column column, string text) => Dialect.Constant(column, text);

    /// <summary>MySQL scans the table for a comparison of rows.</summary>
    public override string Compare(IReadOnlyList<string> columns, IReadOnlyList<string> values, bool isAfter)
    {
        var condition = $"{columns[^1]} {(isAfter ? ">" : "<=")} {values[^1]}";
        for (var i = columns.Count - 2; i >= 0; i--)
            condition = $"({columns[i]} {(isAfter ? '>' : '<')} {values[i]} "
                + $"OR {columns[i]} = {values[i]} AND {condition})";
        return condition;
    }

    /// <summary>MySQL rounds a double's text to 22 characters, which a long exponent exceeds, except in JSON.</summary>
    private static string WithAllDigits(string number) =>
        $"IF({number} <> 0 AND ABS({number}) NOT BETWEEN 1e-9 AND 1e15, "
        + $"REPLACE(REPLACE(CONVERT(JSON_ARRAY({number}) USING utf8mb4), '[', ''), ']', ''), "
        + $"CONVERT({number} USING utf8mb4))";
}
