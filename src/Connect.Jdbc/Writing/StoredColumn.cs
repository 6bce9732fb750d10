using System.Buffers.Binary;
using System.Globalization;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Sinks.Stored;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Writing;

/// <summary>How verify reads a column: an expression that prints all of its value, and what that text means.</summary>
/// <param name="product">The database.</param>
/// <param name="declared">The column's type as the catalog prints it.</param>
internal sealed class StoredColumn(Product product, string declared)
{
    private readonly string _type = NameOf(declared);

    private LogicalKind Kind => _type switch
    {
        "boolean" => LogicalKind.Boolean,
        "bit" => product == Product.SqlServer ? LogicalKind.Boolean : LogicalKind.Bits,
        "tinyint" or "smallint" or "mediumint" or "int" or "integer" or "bigint" or "year" => LogicalKind.Integer,
        "real" or "float" or "double" => LogicalKind.Float,
        "decimal" or "numeric" or "money" or "smallmoney" => LogicalKind.Decimal,
        "bytea" or "binary" or "varbinary" or "varbyte" or "image" or [.., 'b', 'l', 'o', 'b'] => LogicalKind.Bytes,
        "date" or "time" or "timestamp" or "datetime" or "datetime2" or "smalldatetime" or "datetimeoffset" =>
            LogicalKind.Timestamp,
        "interval" => LogicalKind.Interval,
        "uuid" or "uniqueidentifier" => LogicalKind.Uuid,
        "json" or "jsonb" or "super" => LogicalKind.Json,
        "geometry" or "geography" => LogicalKind.Geometry,
        "point" or "linestring" or "polygon" or "multipoint" or "multilinestring" or "multipolygon"
            or "geometrycollection" or "geomcollection" when product == Product.MySql => LogicalKind.Geometry,
        "vector" when product == Product.MySql => LogicalKind.Vector,
        _ => LogicalKind.Other,
    };

    /// <summary>What precedes a query, so that intervals are printed in the form that verify parses.</summary>
    public static string SettingsOf(Product product) =>
        product == Product.Postgres ? $"{TextSettings.Local(("IntervalStyle", "iso_8601"))}; " : "";

    /// <param name="column">The column's quoted name.</param>
    public string Expression(string column) => (product, Kind) switch
    {
        (Product.Postgres, LogicalKind.Decimal) => $"{column}::numeric",
        (Product.Redshift, LogicalKind.Bytes) => $"TO_HEX({column})",
        (Product.Redshift, LogicalKind.Json) => $"JSON_SERIALIZE({column})",
        (Product.MySql, LogicalKind.Float) => $"{column} + 0e0", // A FLOAT is printed with six digits.
        (Product.MySql, LogicalKind.Bits) => $"BIN({column})",
        (Product.MySql, LogicalKind.Bytes or LogicalKind.Geometry or LogicalKind.Vector) => $"HEX({column})",
        (Product.MySql, _) => $"CONVERT({column} USING utf8mb4)",
        (Product.SqlServer, LogicalKind.Float) => $"CONVERT(varchar(30), CONVERT(float, {column}), 3)",
        (Product.SqlServer, LogicalKind.Bytes) => $"CONVERT(varchar(max), CONVERT(varbinary(max), {column}), 2)",
        (Product.SqlServer, LogicalKind.Timestamp) => $"CONVERT(varchar(40), {column}, 121)",
        (Product.SqlServer, LogicalKind.Geometry) => $"'SRID=' + CONVERT(varchar(12), {column}.STSrid) + ';' "
            + $"+ CONVERT(varchar(max), {column}.STAsBinary(), 2)",
        (Product.SqlServer, _) when _type is "money" or "smallmoney" => $"CONVERT(varchar(30), {column}, 2)",
        (Product.SqlServer, _) => $"CONVERT(nvarchar(max), {column})",
        _ => column,
    };

    /// <param name="text">The result of <see cref="Expression"/>.</param>
    public StoredValue Read(string text)
    {
        var isSingle = _type == "real" || (_type == "float" && product == Product.MySql);
        var value = (product, Kind) switch
        {
            (_, LogicalKind.Bytes) => Value.OfBytes(Convert.FromHexString(text.AsSpan(_type == "bytea" ? 2 : 0))),
            (_, LogicalKind.Float) when isSingle =>
                Value.OfFloat((float)double.Parse(text, CultureInfo.InvariantCulture)),
            (Product.MySql, LogicalKind.Geometry) => Value.Of(
                $"SRID={BinaryPrimitives.ReadInt32LittleEndian(Convert.FromHexString(text[..8]))};{text[8..]}"),
            (Product.MySql, LogicalKind.Vector) => Value.OfItems([.. Convert.FromHexString(text).Chunk(sizeof(float))
                .Select(bytes => Value.OfFloat(BinaryPrimitives.ReadSingleLittleEndian(bytes)))]),
            _ => Value.Of(text),
        };
        var isPadded = _type is "char" or "nchar" or "bpchar" or "character"
            && !declared.Contains("varying", StringComparison.Ordinal);
        var element = (declared is [.. var name, '[', ']'] ? NameOf(name) : null) switch
        {
            "numeric" or "money" => new DataType(LogicalKind.Decimal),
            "geometry" or "geography" => new DataType(LogicalKind.Geometry),
            _ => null,
        };
        return new StoredValue(new DataType(Kind)
        {
            Bits = isSingle ? 32 : null,
            IsPadded = isPadded,
            Element = element,
        }, value);
    }

    /// <summary>The type's first word without its schema; empty for an array.</summary>
    private static string NameOf(string declared) =>
        declared.EndsWith("[]", StringComparison.Ordinal) ? "" : declared.Split('(', ' ', ':')[0].Split('.')[^1];
}
