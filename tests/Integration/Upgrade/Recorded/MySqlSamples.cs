using System.Data.Common;
using Millrace.Integration.Migrations;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>The samples of MySQL and MariaDB.</summary>
internal sealed class MySqlSamples(TestDatabase source) : RelationalSamples(source)
{
    private const string OfTables = "WHERE table_schema = DATABASE() AND table_name NOT LIKE 'millrace%'";

    private static readonly Column[] OfMariaDb =
    [
        new("uuid", "'0e984725-c51c-4bf4-9960-e1c80e27aba0'", "'00000000-0000-0000-0000-000000000000'"),
        new("inet6", "'2001:db8::1'", "'::'"),
    ];

    protected override Column[] Columns =>
    [
        new("tinyint(1)", "1", "-128"),
        new("smallint unsigned", "1", "65535"),
        new("mediumint", "1", "-8388608"),
        new("int unsigned", "1", "4294967295"),
        new("bigint", "9223372036854775807", "-9223372036854775808"),
        new("bigint unsigned", "0", "18446744073709551615"),
        new("float", "0.1", "-3.4e38"),
        new("double", "1.2345678901234567e300", "-2.5e-300"),
        new("decimal(65, 30)", "2.50", "-12345678901234567890123456789012345.123456789012345678901234567891"),
        new("bit(1)", "b'1'", "b'0'"),
        new("bit(64)", "b'101'", "x'ffffffffffffffff'"),
        new("varchar(40) CHARACTER SET utf8mb4 DEFAULT 'default'", @"'Zoë 🌊 ""quoted"" \\ \t \n \0 end'", "''"),
        new("char(5) CHARACTER SET latin1", "'é€'", "''"),
        new("text", "'null'", "'__debezium_unavailable_value'"),
        new("binary(4)", "x'00ff'", "''"),
        new("varbinary(8)", "x'ff00'", "''"),
        new("blob", "x'00ff10'", "''"),
        new("date", "'2024-02-29'", "'2020-00-00'"),
        new("date", "'0044-03-15'", "'0000-00-00'"),
        new("time(6)", "'12:34:56.789012'", "'-838:59:59'"),
        new("datetime", "'2024-02-29 01:02:03'", "'0000-00-00 00:00:00'"),
        new("datetime(6)", "'1969-12-31 23:59:59.999999'", "'9999-12-31 23:59:59.999999'"),
        new("timestamp(3) NULL", "'2024-02-29 01:02:03.456'", "'1970-01-01 00:00:01'"),
        new("year", "2024", "0"),
        new("enum('calm', 'so, so')", "'calm'", "'so, so'"),
        new("set('a', 'b', 'c')", "'a,c'", "''"),
        new("json", """'{"a": {"b": [1.5, null, "é"]}}'""", "'null'"),
        new("point", "point(1.5, -2)", "point(0, 0)"),
        new("geometry", "ST_GeomFromText('LINESTRING(0 0, 1 2)')", "ST_GeomFromText('POINT(1 2)', 3857)"),
        .. Source.Product == "mariadb" ? OfMariaDb : [],
    ];

    protected override string LargeText => "longtext";

    /// <summary>Allows dates with zeros.</summary>
    protected override string SessionSettings => "SET sql_mode = 'STRICT_ALL_TABLES';";

    protected override string[] OwnChanges =>
    [
        "ALTER TABLE parts MODIFY title varchar(30)",
        "CREATE TABLE gifts (id int PRIMARY KEY)",
        "INSERT INTO gifts VALUES (1), (2)",
    ];

    /// <summary>Reads each value's bytes, because the driver's text lacks binary values and parts of seconds.</summary>
    public override async Task<string> ReadAsync(TestDatabase copy)
    {
        try
        {
            var columns = await copy.LinesAsync($"""
                SELECT table_name, column_name, ordinal_position, column_type, is_nullable, column_key, collation_name,
                  hex(column_default)
                FROM information_schema.columns {OfTables}
                """);
            var queries = columns.Select(column => column.Split('|'))
                .GroupBy(names => names[0], names => $"hex(cast(`{names[1]}` AS binary))")
                .Select(table => $"SELECT '{table.Key}', {string.Join(", ", table)} FROM {table.Key}");
            return string.Join('\n', columns.Concat(await copy.LinesAsync(string.Join(';', queries))));
        }
        catch (DbException e)
        {
            return e.Message; // A migration has come between the two queries.
        }
    }
}
