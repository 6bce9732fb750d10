using System.Globalization;

namespace Millrace.Integration.Pipelines;

/// <summary>A column with values in its database's SQL. The first two differ.</summary>
/// <param name="Values">Separated by " | ".</param>
/// <param name="Seeded">Makes further values.</param>
internal sealed record SampleColumn(string Type, string Values, Func<Random, string>? Seeded = null)
{
    /// <summary>How the scheme and version of the servers with this type begin.</summary>
    public string Server { get; init; } = "";

    public string ValueOf(int row, Random random) =>
        Values.Split(" | ").ElementAtOrDefault(row) ?? Seeded?.Invoke(random) ?? "DEFAULT";
}

/// <summary>Columns for each row of the two tables of types in docs/start/pairs.md, by that row's first cell.</summary>
internal static class PairTypes
{
    public const string PostgresObjects = """
        CREATE EXTENSION hstore; CREATE EXTENSION citext; CREATE EXTENSION ltree;
        CREATE TYPE mood AS ENUM ('sad', 'it''s ok'); CREATE DOMAIN span AS interval; CREATE DOMAIN tags AS text[];
        CREATE TYPE parcel AS (name text, weight numeric, photo bytea, sent date, sizes int[], at point)
        """;

    private const string Texts = "'a' | 'é😀 ''\"' | '' | 'NULL'";
    private const string Timestamps = "'0001-01-01 00:00:00' | '9999-12-31 23:59:59.999999' | '1969-12-31 23:59:59.5'";
    private const string Uuids = "'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11' | '00000000-0000-0000-0000-000000000000'";
    private const string Json = """
        '{"a": [1, 2.5, null, true], "é": {"b c": "x"}}' | '[1e20, -1.5e300, 5e-324, 1.7976931348623157e308]'
        """;

    public static Dictionary<string, SampleColumn[]> OfPostgres { get; } = new()
    {
        ["`boolean`; `smallint`, `integer`, `bigint`"] =
        [
            new("boolean", "true | false"), new("smallint", "-32768 | 32767"), new("integer", "-2147483648 | 0"),
            new("bigint", "-9223372036854775808 | 9223372036854775807", it => $"{it.NextInt64()}"),
        ],
        ["`real`, `double precision`"] =
        [
            new("real", "0.1 | 3.4e38 | 1e-37", Single),
            new("float8", "0.1 | 1.7976931348623157e308 | 5e-324", Double),
        ],
        ["`numeric(p,s)`; `money`"] =
        [
            new("numeric(30,10)", "1.5 | -99999999999999999999.9999999999", Decimal), new("numeric(3,-2)", "100 | 0"),
            new("money", "1.5 | '-92233720368547758.08' | '92233720368547758.07'"),
        ],
        ["`numeric` without limits, or with larger ones"] =
            [new("numeric", "1.5 | 100 | 0 | -1e-30 | 1e34", Decimal), new("numeric(80,40)", "1.5 | -100")],
        ["`varchar(n)`, `char(n)` up to 255 characters"] =
            [new("varchar(9)", $"{Texts} | 'a '"), new("char(9)", Texts)],
        ["longer text, `json`, `xml`, `tsvector`, and types not named here"] =
        [
            new("text", $@"{Texts} | E'\\ \t\n' | repeat('long', 20000)"), new("varchar(300)", Texts),
            new("json", """'{"b" : 1.50, "a": 1e2}' | '"text"' | 'null'"""), new("xml", "'<a b=\"é\"/>' | 'text'"),
            new("tsvector", "'fat:1A cat' | ''"), new("tsquery", "'a & !b' | 'c'"), new("citext", Texts),
            new("ltree", "'a.b' | ''"), new("hstore", "'a=>1, \"b c\"=>NULL' | ''"), new("oid", "4294967295 | 0"),
            new("name", Texts), new("\"char\"", "'a' | 'b'"), new("pg_lsn", "'16/B374D848' | '0/0'"),
            new("varbit", "'0010' | '' | '1'"), new("bit(70)", "1::bit(70) | (-1)::bit(70)"),
            new("int4range", "'[1,5)' | 'empty' | '(,)'"), new("tstzrange", "'[2024-01-01 10:00+02,)' | 'empty'"),
            new("point", "'(1,2.5)' | '(-1e300,0)'", it => $"point({Double(it)}, {Double(it)})"),
            new("line", "'{1,-1,0}' | '{0,1,2.5}'"), new("lseg", "'[(0,0),(1,1)]' | '[(1,2),(3,4)]'"),
            new("box", "'(1,1),(0,0)' | '(3,4),(1,2)'"), new("path", "'[(0,0),(1,1)]' | '((0,0),(1,1))'"),
            new("polygon", "'((0,0),(1,1),(1,0))' | '((0,0))'"), new("circle", "'<(1,2),3>' | '<(0,0),0>'"),
            new("parcel",
                @"ROW('a ""b"", c', 1.5, '\x00ff', '2024-02-29', '{1,2}', '(1,2)') | '(,,,,,)' | '("""",,,,,)'"),
        ],
        ["enums; network addresses; `uuid`"] =
        [
            new("mood", "'sad' | 'it''s ok'"), new("inet", "'10.0.0.1' | '::1/64'"), new("cidr", "'10/8' | '::/0'"),
            new("macaddr", "'08:00:2b:01:02:03' | '000000000000'"), new("uuid", Uuids),
        ],
        ["`bytea`; `bit(n)` up to 64"] =
        [
            new("bytea", @"'\x00ff5c' | ''"), new("bit(1)", "'1' | '0'"), new("bit(3)", "'011' | '000'"),
            new("bit(64)", "(-1)::bit(64) | 1::bit(64)"),
        ],
        ["`date`; `timestamp(p)`; `timestamptz(p)`"] =
        [
            new("date", "'0001-01-01' | '9999-12-31' | '1582-10-10'"), new("timestamp", Timestamps, Timestamp),
            new("timestamptz(3)", "'2024-03-31 02:30:00.5+02' | '0001-01-01 00:00Z'", Timestamp),
        ],
        ["`time(p)`; `timetz`, `interval`"] =
        [
            new("time", "'24:00' | '00:00:00.000001'"), new("timetz", "'10:00:00.5+05:30' | '00:00Z' | '24:00-15:59'"),
            new("interval", "'1 year 2 mons -3 days 04:05:06.7' | '-00:00:00.000001' | '0' | '100000 hours'",
                it => $"'{it.Next(-99, 99)} mons {it.Next(-99, 99)} days {it.NextInt64(-1L << 40, 1L << 40)} us'"),
            new("interval day to minute", "'1 day 02:03' | '0'"),
        ],
        ["`jsonb`, arrays"] =
        [
            new("jsonb", $"{Json} | 'null' | '\"text\"'",
                it => $"to_jsonb(ARRAY[{Double(it)}, {it.NextDouble()}]::float8[])"),
            new("integer[]", "'{1,NULL,-3}' | '{}'"), new("bigint[][]", "'{{1,2},{3,9223372036854775807}}' | '{}'"),
            new("text[]", """ARRAY['a', 'b "c", \', 'NULL', NULL, '', '{}'] | '{é😀}'"""),
            new("boolean[]", "'{t,f,NULL}' | '{}'"), new("uuid[]", "ARRAY[gen_random_uuid()] | '{}'"),
            new("mood[]", "'{sad}' | '{}'"), new("numeric(6,2)[]", "'{1.50,-100}' | '{}'"),
            new("float8[]", "'{0.1,1e300,NaN,-Infinity}' | '{}'", it => $"'{{{Double(it)}}}'"),
            new("real[]", "'{0.1}' | '{}'", it => $"'{{{Single(it)}}}'"),
            new("bytea[]", @"ARRAY['\x00ff'::bytea] | '{}'"),
            new("date[][]", "'{{2024-02-29},{infinity},{0044-03-15 BC}}' | '{}'"),
            new("timestamptz[]", "'{2024-01-01 10:00:00.5+02}' | '{}'"), new("time[]", "'{10:00:00.5}' | '{}'"),
            new("interval[]", "'{1 mon -2 days}' | '{}'"),
            new("jsonb[]", """ARRAY['{"a": [1]}', '"x"']::jsonb[] | '{}'"""),
            new("bit(3)[]", "'{011}' | '{}'"), new("point[]", "ARRAY[point(1, 2)] | '{}'"),
            new("box[]", "'{(1,1),(0,0);(2,2),(1,1)}' | '{}'"), new("inet[]", "'{::1}' | '{}'"),
            new("parcel[]", @"ARRAY[ROW('a', 2, '\x01', '2024-01-01', '{}', NULL)::parcel, NULL] | '{}'"),
        ],
        ["a domain"] = [new("span", "'1 day' | '24 hours'"), new("tags", "'{a,b}' | '{}'")],
        ["a generated column"] = [new("int GENERATED ALWAYS AS (id % 1000) STORED", "DEFAULT | DEFAULT")],
    };

    public static Dictionary<string, SampleColumn[]> OfMySql { get; } = new()
    {
        ["integers, `year`"] =
        [
            new("tinyint", "-128 | 127"), new("tinyint(1)", "2 | 0"), new("tinyint unsigned", "255 | 0"),
            new("smallint unsigned", "65535 | 0"), new("mediumint", "-8388608 | 0"), new("int", "-2147483648 | 0"),
            new("int unsigned zerofill", "4294967295 | 7"), new("year", "1901 | 2155 | 0"),
            new("bigint", "-9223372036854775808 | 0", it => $"{it.NextInt64()}"),
            new("bigint unsigned", "18446744073709551615 | 0"),
        ],
        ["`decimal(p,s)`; `float`; `double`, `float(m,d)`"] =
        [
            new("decimal(65,30)", "1.5 | -1e-30", Decimal), new("decimal(5,0) unsigned", "99999 | 0"),
            new("float", "0.1 | 3.4e38 | 1e-37", Single), new("float unsigned", "0.1 | 16777216"),
            new("double", "0.1 | 1.7976931348623157e308 | 5e-324", Double),
            new("float(10,2)", "1.1 | -1234567.89 | 0", Decimal), new("double(16,2)", "1.14 | -0.07 | 0", Decimal),
        ],
        ["`bit(1)`; `bit(n)`"] = [new("bit(1)", "1 | 0"), new("bit(3)", "3 | 0"), new("bit(64)", "~0 | 1")],
        ["`char(n)`, `varchar(n)`; `text` types; `json`"] =
        [
            new("char(9)", Texts), new("varchar(9)", $"{Texts} | 'a '"), new("tinytext CHARSET latin1", "'é€' | ''"),
            new("text", $@"{Texts} | '\\ \t\n'"), new("longtext", Texts),
            new("mediumtext", "REPEAT('long', 20000) | ''"),
            new("json", $$"""{{Json}} | 'null' | '1e20' | '{"\\"a.b": [18446744073709551615, 1.0]}'""",
                it => $"JSON_ARRAY({Double(it)}, JSON_OBJECT('é😀', {it.NextDouble():E16}))"),
            new("json", "JSON_ARRAY(12345678901234567890.123456789) | JSON_ARRAY(1)") { Server = "mysql" },
        ],
        ["`enum`, `set`, `inet4`, `inet6`; `uuid`"] =
        [
            new("enum('b','it''s','1')", "'b' | 'it''s' | 3 | 'no label'"), new("set('b','a','c')", "'a,b' | '' | 'c'"),
            new("inet4", "'10.0.0.1' | '0.0.0.0'") { Server = "mariadb" },
            new("inet6", "'::1' | '::ffff:10.0.0.1'") { Server = "mariadb" }, new("uuid", Uuids) { Server = "mariadb" },
        ],
        ["`binary`, `varbinary`, `blob` types"] =
        [
            .. "binary(4) varbinary(4) tinyblob blob mediumblob longblob".Split(' ')
                .Select(type => new SampleColumn(type, "X'00FF5C' | ''")),
        ],
        ["`date`; `datetime(p)`; `timestamp(p)`"] =
        [
            new("date", "'0001-01-01' | '9999-12-31' | '1582-10-10'"), new("datetime(6)", Timestamps, Timestamp),
            new("datetime", "'2024-02-29 10:00:00' | '1000-01-01'"),
            new("timestamp(3) NULL", "'1970-01-01 00:00:01' | '2038-01-19 03:14:07.5'", Timestamp),
        ],
        ["`time`"] =
        [
            new("time", "'09:00:00' | '838:59:59' | '-838:59:59' | '0' | '24:00:00'"),
            new("time(6)", "'-00:00:00.000001' | '100:00:00.5'", it => $"SEC_TO_TIME({Decimal(it)})"),
        ],
        ["`point`, `vector`; other spatial types"] =
        [
            new("point", "POINT(1, 2.5) | ST_GeomFromText('POINT(10 20)', 4326)",
                it => $"POINT({Double(it)}, {Double(it)})"),
            new("vector(2)", "STRING_TO_VECTOR('[0.1,-2]') | STRING_TO_VECTOR('[1e30]')") { Server = "mysql 9" },
            new("geometry", "POINT(1, 2) | ST_GeomFromText('LINESTRING(10 20,1 1)', 4326)"),
            Shape("linestring", "(0 0,1 1)"), Shape("polygon", "((0 0,1 1,1 0,0 0))"), Shape("multipoint", "(0 0,1 1)"),
            Shape("multilinestring", "((0 0,1 1))"), Shape("multipolygon", "(((0 0,1 1,1 0,0 0)))"),
            Shape("geometrycollection", "(POINT(1 1))"),
        ],
        ["a generated column"] = [new("int AS (id % 1000) STORED", "DEFAULT | DEFAULT")],
    };

    private static SampleColumn Shape(string type, string points) =>
        new(type, $"ST_GeomFromText('{type}{points}') | ST_GeomFromText('{type}{points.Replace('1', '2')}')");

    private static string Single(Random random) =>
        FormattableString.Invariant($"{(random.NextSingle() - 0.5f) * MathF.Pow(10, random.Next(-30, 30)):E8}");

    private static string Double(Random random) =>
        FormattableString.Invariant($"{(random.NextDouble() - 0.5) * Math.Pow(10, random.Next(-99, 99)):E16}");

    private static string Decimal(Random random) => $"{random.Next(-99_999, 99_999)}.{random.Next(10_000)}1";

    private static string Timestamp(Random random) => DateTime.UnixEpoch
        .AddMilliseconds(random.NextInt64(1000, 1L << 40))
        .ToString(@"\'yyyy-MM-dd HH:mm:ss.fff\'", CultureInfo.InvariantCulture);
}
