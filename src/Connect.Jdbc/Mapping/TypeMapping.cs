using System.Globalization;
using System.Text.RegularExpressions;
using Millrace.Connect.Jdbc.MySql;
using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Jdbc.Sql;

namespace Millrace.Connect.Jdbc.Mapping;

/// <summary>The type that a column gets in a database of another product.</summary>
/// <param name="Type">The type in a statement.</param>
/// <param name="Caveat">The source's values that it cannot hold, and that the sink refuses; null for none.</param>
internal sealed record MappedType(string Type, string? Caveat = null)
{
    /// <summary>Whether both databases can print the same text for a value, which checksums need.</summary>
    public bool IsComparable { get; init; } = true;
}

/// <summary>Maps column types between PostgreSQL, MySQL and MariaDB. docs/start/pairs.md has the table.</summary>
internal static partial class TypeMapping
{
    public const string Postgres = "PostgreSQL";
    public const string MariaDb = "MariaDB";

    /// <summary>The characters of utf8mb4 that one of InnoDB's indexes holds.</summary>
    public const int MaxKeyLength = 768;

    /// <summary>The most digits after the point that a decimal of MySQL has.</summary>
    public const int MaxScale = 30;

    /// <summary>Longer ones would soon exceed the 65,535 bytes of a row in MySQL.</summary>
    private const int MaxVarchar = 255;

    private const string NotFinite = "NaN and infinite numbers";
    private const string FarDates = "infinite dates, and years before 1 or after 9999";
    private const string ZeroDates = "zero dates and invalid dates, such as 0000-00-00";
    private const string Nul = "the character NUL in text";

    /// <summary>Returns null within one product, where a column keeps its type.</summary>
    /// <param name="sourceProduct">The <see cref="SqlDialect.Product"/> of the source.</param>
    /// <param name="declared">As the source's catalog prints it. For PostgreSQL, a domain is given as its base type,
    /// and an enum as "enum".</param>
    /// <param name="target">The target's dialect.</param>
    /// <param name="keyLength">For a column of a key: the characters that it may have in MySQL's index.</param>
    public static MappedType? Of(string sourceProduct, string declared, SqlDialect target, int? keyLength = null)
    {
        if (sourceProduct == target.Product)
            return null;
        var type = SourceType.Parse(declared);
        return sourceProduct == Postgres ? OfPostgres(type, target.Product == MariaDb, keyLength)
            : target.Product == Postgres ? InPostgres(type) : WithinMySql(type, target.Product == MariaDb);
    }

    /// <summary>A source's dialect, for the names of its types and for queries.</summary>
    public static SqlDialect DialectOf(string product) => product == Postgres
        ? new PostgresDialect(new Dictionary<string, string>()) : new MySqlDialect(product == MariaDb);

    /// <summary>What follows the columns of CREATE TABLE. Texts that differ in the source must not collide in a key.
    /// </summary>
    public static string TableOptions(SqlDialect target) => target.Product == Postgres ? ""
        : " ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE="
            + (target.Product == MariaDb ? "utf8mb4_nopad_bin" : "utf8mb4_0900_bin");

    private static MappedType OfPostgres(SourceType type, bool isMariaDb, int? keyLength)
    {
        var json = isMariaDb ? new MappedType("longtext") : new("json", "JSON numbers that a double cannot hold");
        if (type.Declared.EndsWith("[]", StringComparison.Ordinal))
            return OfArray(type, json);
        return type.Name switch
        {
            "boolean" or "bool" => new("tinyint(1)"),
            "smallint" or "int2" => new("smallint"),
            "integer" or "int4" => new("int"),
            "bigint" or "int8" or "oid" => new("bigint"),
            "real" or "float4" => new("float", NotFinite),
            "double" or "float8" => new("double", NotFinite),
            "money" or "numeric::money" => new("decimal(23,4)"),
            "numeric" => Decimal(type),
            "bytea" => keyLength is { } bytes ? new($"varbinary({bytes})", $"more than {bytes} bytes in a key")
                : new("longblob"),
            "bit" when type is { Size: <= 64, IsVarying: false } => new($"bit({type.Size})"),
            "date" => new("date", FarDates),
            "timestamp" or "timestamptz" => new($"datetime({type.Size ?? 6})", FarDates),
            "time" when !type.IsZoned => new($"time({type.Size ?? 6})"),
            "time" or "timetz" or "interval" => new("varchar(100)") { IsComparable = false },
            "uuid" => new("char(36)"),
            "jsonb" when keyLength is null => json,
            "enum" or "name" => Text(63, keyLength),
            "inet" or "cidr" or "macaddr" or "macaddr8" => Text(49, keyLength),
            "character" or "varchar" or "bpchar" or "bit" or "varbit" => Text(type.Size, keyLength),
            "text" or "citext" or "json" or "jsonb" or "xml" or "tsvector" or "ltree" => Text(null, keyLength),
            _ => Text(null, keyLength) with { IsComparable = false },
        };
    }

    /// <summary>The elements of other types are written otherwise than PostgreSQL writes them in JSON.</summary>
    private static MappedType OfArray(SourceType type, MappedType json) => json with
    {
        Caveat = "arrays with other bounds or dimensions than their column declares",
        IsComparable = type.Name is "boolean" or "smallint" or "integer" or "bigint" or "text" or "character" or "uuid"
            or "enum",
    };

    private static MappedType Decimal(SourceType type)
    {
        var scale = Math.Max(type.Scale ?? 0, 0);
        var digits = Math.Max(type.Size - Math.Min(type.Scale ?? 0, 0) ?? int.MaxValue, scale);
        return digits <= 65 && scale <= MaxScale ? new($"decimal({digits},{scale})", NotFinite)
            : new("decimal(65,30)", "NaN, infinite numbers, and more than 35 digits before or 30 after the point");
    }

    private static MappedType Text(int? length, int? keyLength) =>
        length <= (keyLength ?? MaxVarchar) ? new($"varchar({length})")
        : keyLength is null ? new("longtext")
        : new($"varchar({keyLength})", $"more than {keyLength} characters in a key or unique column");

    private static MappedType InPostgres(SourceType type) => type.Name switch
    {
        "tinyint" or "year" => new("smallint"),
        "smallint" => new(type.IsUnsigned ? "integer" : "smallint"),
        "mediumint" => new("integer"),
        "int" => new(type.IsUnsigned ? "bigint" : "integer"),
        "bigint" => new(type.IsUnsigned ? "numeric(20,0)" : "bigint"),
        "decimal" => new($"numeric({type.Size ?? 10},{type.Scale ?? 0})"),
        "float" when type.Scale is null => new("real"),
        "float" or "double" => new("double precision"),
        "bit" => new(type.Size > 1 ? $"bit({type.Size})" : "boolean"),
        "char" or "varchar" when type.Size > 0 => new($"character varying({type.Size})", Nul),
        "char" or "varchar" or "tinytext" or "text" or "mediumtext" or "longtext" => new("text", Nul),
        "enum" or "set" or "inet4" or "inet6" => new("text"),
        "binary" or "varbinary" or "tinyblob" or "blob" or "mediumblob" or "longblob" => new("bytea"),
        "date" => new("date", ZeroDates),
        "datetime" => new($"timestamp({type.Size ?? 0}) without time zone", ZeroDates),
        "timestamp" => new($"timestamp({type.Size ?? 0}) with time zone", ZeroDates),
        "time" => new("interval"), // It may be negative, or longer than a day.
        "json" => new("jsonb", Nul),
        "uuid" => new("uuid"),
        "point" or "vector" => new("jsonb") { IsComparable = false },
        _ => new("text"),
    };

    private static MappedType WithinMySql(SourceType type, bool isMariaDb) => type.Name switch
    {
        "json" when isMariaDb => new("longtext"),
        "uuid" => new("char(36)"),
        "inet4" or "inet6" => new("varchar(45)"),
        "vector" => new("longtext") { IsComparable = false },
        "timestamp" when !isMariaDb => new(type.Declared, "timestamps after January 2038"),
        _ => new(type.Declared),
    };

    [GeneratedRegex(@"\A[^(]*\(([0-9]+)(?:,(-?[0-9]+))?\)")]
    private static partial Regex Sizes();

    /// <param name="Name">The first word, without a schema.</param>
    private sealed record SourceType(string Declared, string Name, int? Size, int? Scale)
    {
        public bool IsUnsigned => Has(" unsigned");

        public bool IsVarying => Has(" varying");

        public bool IsZoned => Has(" with time zone");

        public static SourceType Parse(string declared)
        {
            var sizes = Sizes().Match(declared).Groups;
            var name = declared.Split('(', ' ', '[')[0].Split('.')[^1].ToLowerInvariant();
            return new(declared, name, Number(sizes[1]), Number(sizes[2]));

            static int? Number(Group digits) =>
                digits.Success ? int.Parse(digits.ValueSpan, CultureInfo.InvariantCulture) : null;
        }

        private bool Has(string words) => Declared.Contains(words, StringComparison.OrdinalIgnoreCase);
    }
}
