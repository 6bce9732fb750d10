namespace Millrace.Connect.MySql.Types;

/// <summary>The SQL types that are read and written in the same way.</summary>
internal enum TypeFamily
{
    Integer,
    Year,
    Decimal,
    Float,

    /// <summary>DOUBLE, and FLOAT(M,D), which Debezium widens to one.</summary>
    Double,
    Bit,
    Date,
    Time,
    DateTime,
    Timestamp,
    Text,
    Enum,
    Set,
    Binary,
    Json,
    Geometry,
    Vector,
    Uuid,
    Inet4,
    Inet6,
}

internal static class TypeFamilies
{
    /// <exception cref="ConnectorException">The type is unknown.</exception>
    public static TypeFamily Family(this DeclaredColumn column) => column.Type switch
    {
        "tinyint" or "smallint" or "mediumint" or "int" or "bigint" => TypeFamily.Integer,
        "year" => TypeFamily.Year,
        "decimal" => TypeFamily.Decimal,
        "float" when column.Scale is null && column.Length is null or <= 24 => TypeFamily.Float,
        "float" or "double" => TypeFamily.Double,
        "bit" => TypeFamily.Bit,
        "date" => TypeFamily.Date,
        "time" => TypeFamily.Time,
        "datetime" => TypeFamily.DateTime,
        "timestamp" => TypeFamily.Timestamp,
        "char" or "varchar" or "tinytext" or "text" or "mediumtext" or "longtext" =>
            column.Charset == "binary" ? TypeFamily.Binary : TypeFamily.Text,
        "enum" => TypeFamily.Enum,
        "set" => TypeFamily.Set,
        "binary" or "varbinary" or "tinyblob" or "blob" or "mediumblob" or "longblob" => TypeFamily.Binary,
        "json" => TypeFamily.Json,
        "geometry" or "point" or "linestring" or "polygon" or "multipoint" or "multilinestring" or "multipolygon"
            or "geometrycollection" or "geomcollection" => TypeFamily.Geometry,
        "vector" => TypeFamily.Vector,
        "uuid" => TypeFamily.Uuid,
        "inet4" => TypeFamily.Inet4,
        "inet6" => TypeFamily.Inet6,
        _ => throw new ConnectorException($"column {column.Name} has the type {column.Type}, which is not supported",
            "leave its table out with table.exclude.list"),
    };
}
