using Millrace.Integration.Migrations;

namespace Millrace.Integration.Upgrade.Recorded;

internal sealed class PostgresSamples(TestDatabase source) : RelationalSamples(source)
{
    protected override Column[] Columns =>
    [
        new("boolean", "true", "false"),
        new("smallint", "1", "-32768"),
        new("bigint", "9223372036854775807", "-9223372036854775808"),
        new("real", "0.1", "'NaN'"),
        new("double precision", "1.2345678901234567e300", "'-Infinity'"),
        new("double precision", "5e-324", "'-0'"),
        new("numeric(30, 10)", "-12345678901234567890.0123456789", "'NaN'"),
        new("numeric", "2.50", "'Infinity'"),
        new("money", "12.34", "-0.01"),
        new("text DEFAULT 'default'", @"E'Zoë 🌊 ""quoted"" \\ \t \n end'", "''"),
        new("varchar(40)", "'null'", "'__debezium_unavailable_value'"),
        new("char(5)", "'ab'", "''"),
        new("bytea", @"'\x00ff10'", "''"),
        new("bit(10)", "B'0000000101'", "B'1111111111'"),
        new("varbit", "B'0010'", "B''"),
        new("date", "'2024-02-29'", "'0044-03-15 BC'"),
        new("time", "'12:34:56.789012'", "'24:00'"),
        new("timetz", "'12:34:56.5+05:30'", "'00:00-12'"),
        new("timestamp", "'1969-12-31 23:59:59.999999'", "'294276-01-01'"),
        new("timestamp(3)", "'2024-02-29 01:02:03.456'", "'infinity'"),
        new("timestamptz", "'2024-02-29 01:02:03.456789+02'", "'-infinity'"),
        new("interval", "'1 year 2 months 3 days 04:05:06.7'", "'-1 month 1 second'"),
        new("uuid", "'0e984725-c51c-4bf4-9960-e1c80e27aba0'", "'00000000-0000-0000-0000-000000000000'"),
        new("json", """'{"b": 1,  "a": [1.50], "b": 2}'""", "'null'"),
        new("jsonb", """'{"a": {"b": [1e30, null]}}'""", "'\"\"'"),
        new("xml", "'<a b=\"é\"/>'", "'text'"),
        new("inet", "'192.0.2.1/24'", "'2001:db8::1'"),
        new("macaddr", "'08:00:2b:01:02:03'", "'ff:ff:ff:ff:ff:ff'"),
        new("point", "'(1.5,-2)'", "'(0,0)'"),
        new("tsvector", "'fat:2 rat:3A'", "''"),
        new("int4range", "'[1,5)'", "'empty'"),
        new("int[]", "'{1,NULL,3}'", "'[0:1][1:2]={{1,2},{3,4}}'"),
        new("text[]", """'{"a,b","NULL",NULL}'""", "'{}'"),
        new("numeric[]", "'{1.50,-2}'", "'{NaN}'"),
        new("mood", "'calm'", "'so, so'"),
        new("positive", "1", "2147483647"),
        new("pair", "ROW(1, 'a b')", "ROW(NULL, '')"),
    ];

    protected override string LargeText => "text";

    protected override string[] OwnChanges =>
    [
        "ALTER TABLE parts ALTER title TYPE varchar(30)",
        "ALTER TYPE mood ADD VALUE 'glad'",
        $"UPDATE samples SET c{Array.FindIndex(Columns, column => column.Type == "mood")} = 'glad' WHERE id = 3",
    ];

    public override async Task CreateAsync()
    {
        await Source.RunAsync("""
            CREATE TYPE mood AS ENUM ('calm', 'so, so');
            CREATE DOMAIN positive AS int CHECK (VALUE > 0);
            CREATE TYPE pair AS (number int, label text)
            """);
        await base.CreateAsync();

        // The log omits an unchanged value only if it is stored outside its row, and compression would prevent that.
        await Source.RunAsync("""
            ALTER TABLE visits REPLICA IDENTITY FULL;
            ALTER TABLE articles ALTER body SET STORAGE EXTERNAL;
            UPDATE articles SET body = body || '.'
            """);
    }

    public override Task<string> ReadAsync(TestDatabase copy) => copy.TryContentsAsync(withDdl: true);
}
