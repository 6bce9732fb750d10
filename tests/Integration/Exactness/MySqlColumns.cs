using static Millrace.Integration.Exactness.Family;

namespace Millrace.Integration.Exactness;

/// <summary>MySQL's column types. Its binlog has whole rows, so no value is ever left out as unchanged.</summary>
internal static class MySqlColumns
{
    public static IReadOnlyList<ColumnCase> All { get; } =
    [
        .. Integers("tinyint", 8), .. Integers("smallint", 16), .. Integers("mediumint", 24), .. Integers("int", 32),
        .. Integers("bigint", 64),
        new("tinyint(1)", Integer, "0", "1", "7"),
        new("decimal(65,30)", Family.Decimal, $"-{new string('9', 35)}.{new string('9', 30)}", "1e-30", "1200"),
        new("decimal(6,2)", Family.Decimal, "9999.99", "1200"),
        new("float", Family.Single, "3.40282e38", "1.1", "16777215"),
        new("double", Family.Double, "1.7976931348623157e308", "5e-324", "0.30000000000000004"),
        new("bit(1)", Bits, "1", "0"),
        new("bit(64)", Bits, "18446744073709551615", "258"),
        new("char(3)", Text, "'😀é'", "''"),
        new("varchar(20)", Text, "'a '", "'NULL'", "'1200'"),
        new("varchar(5) charset latin1", Text, "'é€'"),
        .. ((string[])["tiny", "", "medium", "long"]).SelectMany(size => (ColumnCase[])
            [new($"{size}text", Text, @"'a\t\\\'😀'"), new($"{size}blob", Bytes, "x'00ff5c'", "''")]),
        new("binary(4)", Bytes, "x'00ff'"),
        new("varbinary(4)", Bytes, "x'00ff00'"),
        new("enum('a','b,c')", Text, "'b,c'"),
        new("set('a','b')", Text, "'a,b'", "''"),
        new("json", Json, """'{"n": 9007199254740993, "a": [0.1, null, "é"]}'""", "'null'"),
        new("year", Integer, "1901", "2155", "0"),
        new("date", Time, "'0001-01-01'", "'9999-12-31'", "'0000-00-00'", "'2020-00-00'"),
        new("time(6)", Time, "'-838:59:59'", "'838:59:59'", "'23:59:59.999999'"),
        new("datetime(6)", Time, "'0001-01-01 00:00:00'", "'9999-12-31 23:59:59.999999'", "'2020-01-00 10:00:00'",
            "'2024-02-29 12:00:00.123456'"),
        new("datetime", Time, "'1969-12-31 23:59:59'", "'0000-00-00 00:00:00'"),
        new("timestamp(6)", Time, "'1970-01-01 00:00:01'", "'2038-01-19 03:14:07.999999'", "'0000-00-00 00:00:00'"),
        new("point", Numbers, "ST_GeomFromText('POINT(1.5 -2)')"),
        new("geometry", Numbers, "ST_GeomFromText('LINESTRING(0 0, 1 1)')"),
    ];

    private static ColumnCase[] Integers(string type, int bits) =>
    [
        new(type, Integer, $"{-(Int128.One << (bits - 1))}", $"{(Int128.One << (bits - 1)) - 1}"),
        new($"{type} unsigned", Integer, "0", $"{(Int128.One << bits) - 1}"),
    ];
}
