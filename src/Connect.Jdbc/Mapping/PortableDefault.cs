using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Mapping;

internal enum DefaultForm
{
    /// <summary>Text or a number, with 0 and 1 for booleans.</summary>
    Constant,

    Hexadecimal,
    Now,
    Today,
    NewUuid,
}

/// <summary>A column's default that PostgreSQL, MySQL and MariaDB all understand.</summary>
internal sealed partial record PortableDefault(DefaultForm Form, string Text = "")
{
    /// <summary>What is read in the place of a byte that MariaDB prints although it is no UTF-8.</summary>
    public const char Unreadable = '\uFFFD';

    /// <summary>Reads a default as a product's catalog prints it. Returns null for any other expression.</summary>
    public static PortableDefault? Of(string product, string? sql)
    {
        var bare = sql is ['(', .. var inner, ')'] ? inner : sql ?? "";
        var isPostgres = product == TypeMapping.Postgres;
        var literal = (isPostgres ? PostgresLiteral() : MySqlLiteral()).Match(bare).Groups;
        return bare.ToLowerInvariant() switch
        {
            "true" => new(DefaultForm.Constant, "1"),
            "false" => new(DefaultForm.Constant, "0"),
            "current_date" or "curdate()" => new(DefaultForm.Today),
            "uuid()" or "gen_random_uuid()" => new(DefaultForm.NewUuid),
            _ when Now().IsMatch(bare) => new(DefaultForm.Now),
            _ when literal["hex"].Success => new(DefaultForm.Hexadecimal, literal["hex"].Value.ToUpperInvariant()),
            _ when literal["text"] is { Success: true, Value: var text } => new(DefaultForm.Constant,
                isPostgres ? text.Replace("''", "'", StringComparison.Ordinal) : Escape().Replace(text, Unescaped)),
            _ => null,
        };

        static string Unescaped(Match escape) =>
            escape.Value[1] switch { 'n' => "\n", 'r' => "\r", '0' => "\0", 'Z' => "\u001A", var other => $"{other}" };
    }

    /// <summary>The first label of MySQL's enum; null for any other type.</summary>
    public static PortableDefault? OfEnum(string product, string type) => Of(product, FirstLabel().Match(type).Value);

    /// <summary>MySQL prints a text in hexadecimal if it has a character of four bytes, such as an emoji.</summary>
    public PortableDefault AsBytes() => new(DefaultForm.Hexadecimal,
        Form == DefaultForm.Hexadecimal ? Text : Convert.ToHexString(Encoding.UTF8.GetBytes(Text)));

    /// <summary>Returns null if a column of this type cannot have it. Equal values get equal text.</summary>
    public string? SqlFor(DataType type, SqlDialect dialect)
    {
        var isPostgres = dialect.Product == TypeMapping.Postgres;
        var sql = Form switch
        {
            DefaultForm.Now when type.Kind is LogicalKind.Timestamp or LogicalKind.ZonedTimestamp =>
                $"CURRENT_TIMESTAMP({type.Scale})",
            DefaultForm.Now or DefaultForm.Today when Conversions.HasDate(type) => "(CURRENT_DATE)",

            // MySQL's uuid() is not random, so it cannot replace PostgreSQL's.
            DefaultForm.NewUuid when isPostgres && (type.Kind == LogicalKind.String || type.Label == "uuid") =>
                "gen_random_uuid()",
            DefaultForm.Hexadecimal when type.Kind == LogicalKind.Bytes => BytesSql(Text, isPostgres),
            DefaultForm.Constant when !Text.Contains(Unreadable, StringComparison.Ordinal) =>
                ConstantSql(type, dialect, isPostgres),
            _ => null,
        };

        // MySQL takes the default of a long value only as an expression.
        var isLong = type is { Kind: LogicalKind.String or LogicalKind.Bytes or LogicalKind.Json, Length: null };
        return sql is not null && isLong && !isPostgres ? $"({sql})" : sql;
    }

    private static string BytesSql(string hex, bool isPostgres) =>
        hex.Length == 0 ? "''" : isPostgres ? $@"E'\\x{hex}'" : $"0x{hex}";

    private static string Shortest(string digits) => EndingZeros().Replace(digits, "");

    private string? ConstantSql(DataType type, SqlDialect dialect, bool isPostgres) => type.Kind switch
    {
        LogicalKind.Boolean => NumberOf() is { } number ? number == 0 ? "'0'" : "'1'" : null,
        LogicalKind.Float => NumberOf() is { } number ? $"'{number.ToString(CultureInfo.InvariantCulture)}'" : null,
        _ when type.IsNumeric => NumberOf() is null ? null : $"'{Shortest(LeadingZeros().Replace(Text, ""))}'",
        LogicalKind.Bytes => BytesSql(Convert.ToHexString(Encoding.UTF8.GetBytes(Text)), isPostgres),
        LogicalKind.Bits when type.Label?.Split('(', ')') is [_, var size, _] && Text.All(bit => bit is '0' or '1') =>
            $"b'{Text.PadLeft(int.Parse(size, CultureInfo.InvariantCulture), '0')}'",
        _ when type.IsTemporal => TimeSql(type, isPostgres),
        LogicalKind.Array when PlainMembers().IsMatch(Text) => $"'{{{Text.Trim('{', '}')}}}'",

        // PostgreSQL would print any other document in its own way.
        LogicalKind.Json when !isPostgres || Text is "{}" or "[]" or "null" => dialect.Literal(Text),
        _ when isPostgres && Text.Contains('\0', StringComparison.Ordinal) => null,
        _ when type.Label == "uuid" => Guid.TryParse(Text, out var id) ? $"'{id}'" : null,
        LogicalKind.String => dialect.Literal(Text),
        LogicalKind.Other when Text.Length > 0 || !isPostgres => dialect.Literal(Text),
        _ => null,
    };

    private double? NumberOf() =>
        double.TryParse(Text, CultureInfo.InvariantCulture, out var number) && double.IsFinite(number) ? number : null;

    /// <summary>Catalogs are read and definitions are written in UTC. Only MySQL has zero dates.</summary>
    private string? TimeSql(DataType type, bool isPostgres)
    {
        var parts = Time().Match(Text).Groups;
        var (date, clock) = (parts["date"].Value, parts["clock"].Success ? Shortest(parts["clock"].Value) : "00:00:00");
        if (!Conversions.HasDate(type))
            return parts["clock"].Success && date.Length == 0 ? $"'{clock}'" : null;
        var isPossible = isPostgres ? DateOnly.TryParse(date, CultureInfo.InvariantCulture, out _) : date.Length > 0;
        return !isPossible ? null : type.Kind == LogicalKind.Date ? $"'{date}'" : $"'{date} {clock}'";
    }

    [GeneratedRegex("""
        \A((?<text>-?[0-9.]+)|'\\x(?<hex>\w*)'::bytea|'(?<text>([^']|'')*)'(::[\w ."]+(\([0-9,]+\)[\w ]*)?(\[\])?)?)\z
        """)]
    private static partial Regex PostgresLiteral();

    [GeneratedRegex(@"\A((?<text>-?[0-9.]+)|0x(?<hex>\w+)|[xX]'(?<hex>\w*)'|(b|_\w+)?'(?<text>([^'\\]|\\.|'')*)')\z")]
    private static partial Regex MySqlLiteral();

    [GeneratedRegex(@"\A(now|(CURRENT_|LOCAL)TIMESTAMP)(\([0-6]?\))?\z", RegexOptions.IgnoreCase)]
    private static partial Regex Now();

    [GeneratedRegex(@"\A(?<date>\d{4}-\d\d-\d\d)? ?(?<clock>-?\d+:\d\d:\d\d(\.\d+)?)?(\+00)?\z")]
    private static partial Regex Time();

    [GeneratedRegex(@"\.0*\z|(?<=\.\d*[1-9])0+\z")]
    private static partial Regex EndingZeros();

    [GeneratedRegex(@"\A0+(?=\d)")]
    private static partial Regex LeadingZeros();

    [GeneratedRegex(@"(?<=\Aenum\()'([^'\\]|\\.|'')*'")]
    private static partial Regex FirstLabel();

    [GeneratedRegex(@"\A\{?[\w,-]*\}?\z")]
    private static partial Regex PlainMembers();

    [GeneratedRegex(@"\\.|''")]
    private static partial Regex Escape();
}
