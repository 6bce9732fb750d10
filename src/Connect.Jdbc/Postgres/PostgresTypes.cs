using System.Text;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Postgres;

/// <summary>The values that PostgreSQL's types hold. Redshift has the same names.</summary>
internal static class PostgresTypes
{
    /// <param name="name">As format_type prints it, or as it is declared, without sizes.</param>
    /// <param name="size">The first number in its parentheses.</param>
    /// <param name="scale">The second.</param>
    public static DataType Named(string name, int? size, int? scale)
    {
        if (name.EndsWith("[]", StringComparison.Ordinal))
            return new(LogicalKind.Array) { Element = Named(name[..^2], size, scale) with { Label = name[..^2] } };
        var words = name.Split('(')[0].Split('.')[^1].Trim('"').Split(' ');
        var isZoned = words.Contains("with") || words[0].EndsWith("tz", StringComparison.Ordinal);
        var time = new DataType(LogicalKind.Date) { Scale = size ?? 6, HasInfinity = true };
        return words[0] switch
        {
            "boolean" => new(LogicalKind.Boolean),
            "smallint" => new(LogicalKind.Integer) { Bits = 16 },
            "integer" => new(LogicalKind.Integer) { Bits = 32 },
            "bigint" => new(LogicalKind.Integer) { Bits = 64 },
            "real" => new(LogicalKind.Float) { Bits = 32 },
            "double" => new(LogicalKind.Float) { Bits = 64 },
            "numeric" or "decimal" => new(LogicalKind.Decimal) { Precision = size, Scale = scale, HasInfinity = true },
            "bytea" => new(LogicalKind.Bytes),
            "bit" or "varbit" => new(LogicalKind.Bits),
            "character" or "varchar" or "bpchar" or "text" or "citext" =>
                new(LogicalKind.String) { Length = size, IsPadded = name is "character" or "bpchar" },
            "name" => new(LogicalKind.String) { Subtype = "name" },
            "char" when name.StartsWith('"') => new(LogicalKind.String) { Subtype = "char" },
            "date" => time,
            "time" or "timetz" => time with { Kind = isZoned ? LogicalKind.ZonedTime : LogicalKind.Time },
            "timestamp" or "timestamptz" =>
                time with { Kind = isZoned ? LogicalKind.ZonedTimestamp : LogicalKind.Timestamp },
            "interval" => time with { Kind = LogicalKind.Interval, Subtype = words.Length > 1 ? words[^1] : null },
            "json" or "jsonb" => new(LogicalKind.Json),
            "geometry" or "geography" => new(LogicalKind.Geometry),
            "point" or "line" or "lseg" or "box" or "path" or "polygon" or "circle" => new(LogicalKind.Shape),
            "hstore" => new(LogicalKind.Map),
            "vector" => new(LogicalKind.Other) { Element = new(LogicalKind.Float) { Bits = 32 } },
            "halfvec" => new(LogicalKind.Other) { Element = new(LogicalKind.Float) { Bits = 16 } },
            _ => new(LogicalKind.Other),
        };
    }

    /// <summary>The types name and "char" cut text at a number of bytes. The latter has octal for other bytes.
    /// </summary>
    public static Loss LossOf(string text, string type) => (type == "char" && text is ['\\', _, _, _])
        || Encoding.UTF8.GetByteCount(text) <= (type == "name" ? 63 : 1) ? Loss.None : Loss.Overflow;

    /// <summary>A type such as "interval day" drops what is below its last field.</summary>
    public static Loss LossOf(Interval interval, string? lastField) => interval.Infinity != 0 || lastField switch
    {
        "year" => interval is { Days: 0 } && interval.Nanos == 0 && interval.Months % 12 == 0,
        "month" => interval is { Days: 0 } && interval.Nanos == 0,
        "day" => interval.Nanos == 0,
        "hour" => interval.Nanos % (3600 * Temporal.NanosPerSecond) == 0,
        "minute" => interval.Nanos % (60 * Temporal.NanosPerSecond) == 0,
        _ => true,
    } ? Loss.None : Loss.Truncation;
}
