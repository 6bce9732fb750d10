using System.Globalization;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Postgres.Tables;

/// <summary>
/// The schema parameters that describe a column's database type: name, length and scale, as PostgreSQL's JDBC driver
/// reports them.
/// </summary>
internal static class SourceType
{
    private const int TypModHeader = 4;
    private const int Unlimited = int.MaxValue;

    public static IReadOnlyList<(string Key, string Value)> Parameters(ColumnDefinition column, string typeName)
    {
        var element = typeName.TrimStart('_');
        var length = Length(element, column.Catalog.TypMod).ToString(CultureInfo.InvariantCulture);
        var scale = Scale(element, column.Catalog.TypMod).ToString(CultureInfo.InvariantCulture);
        return
        [
            ("__debezium.source.column.type", Name(column, typeName).ToUpperInvariant()),
            ("__debezium.source.column.length", length),
            ("__debezium.source.column.scale", scale),
            ("__debezium.source.column.name", column.Name),
        ];
    }

    /// <summary>The longest text that a column can hold.</summary>
    public static int Length(string type, int typMod) => type switch
    {
        "int2" => 5,
        "int4" or "oid" => 10,
        "int8" => 19,
        "float4" => 8,
        "float8" => 17,
        "bool" or "char" => 1,
        "numeric" => typMod < TypModHeader ? 0 : ((typMod - TypModHeader) >> 16) & 0xFFFF,
        "varchar" or "bpchar" => typMod < TypModHeader ? Unlimited : typMod - TypModHeader,
        "bit" => Math.Max(typMod, 1),
        "varbit" => typMod < 0 ? Unlimited : typMod,
        "date" => 13,
        "time" => 8 + Fraction(typMod),
        "timetz" => 14 + Fraction(typMod),
        "timestamp" => 22 + Fraction(typMod),
        "timestamptz" => 28 + Fraction(typMod),
        "interval" => 49,
        _ => Unlimited,
    };

    private static int Scale(string type, int typMod) => type switch
    {
        "numeric" => typMod < TypModHeader ? 0 : (typMod - TypModHeader) & 0xFFFF,
        "float4" => 8,
        "float8" => 17,
        "time" or "timetz" or "timestamp" or "timestamptz" => typMod < 0 ? 6 : typMod,
        "interval" => typMod < 0 ? 6 : typMod & 0xFFFF,
        _ => 0,
    };

    private static int Fraction(int typMod) => typMod switch { < 0 => 7, 0 => 0, 1 => 3, _ => typMod + 1 };

    private static string Name(ColumnDefinition column, string type) =>
        column.Default?.StartsWith("nextval(", StringComparison.Ordinal) != true ? type : type switch
        {
            "int2" => "smallserial",
            "int4" => "serial",
            "int8" => "bigserial",
            _ => type,
        };
}
