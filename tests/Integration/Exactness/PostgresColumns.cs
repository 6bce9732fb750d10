using static Millrace.Integration.Exactness.Family;

namespace Millrace.Integration.Exactness;

/// <summary>PostgreSQL's column types, and an array of each.</summary>
internal static class PostgresColumns
{
    public const string Definitions = """
        CREATE EXTENSION hstore; CREATE EXTENSION ltree; CREATE EXTENSION citext;
        CREATE TYPE mood AS ENUM ('sad', 'o,k'); CREATE TYPE pair AS (n int, s text); CREATE DOMAIN code AS varchar(4);
        """;

    /// <summary>The types that a user's table can have, apart from those that name objects of one database.</summary>
    public const string Catalog = """
        SELECT typname FROM pg_type WHERE typnamespace = 'pg_catalog'::regnamespace AND typtype IN ('b', 'r', 'm')
          AND typarray <> 0 AND typname !~ '^reg|vector$|^(aclitem|refcursor)$' OR typname = 'tsvector'
        """;

    private const string Long = "(SELECT string_agg(md5(g::text), '') FROM generate_series(1, 100) g)";

    private static readonly ColumnCase[] Scalars =
    [
        new("bool", Family.Boolean, "true", "false"),
        new("int2", Integer, "-32768", "32767"),
        new("int4", Integer, "-2147483648", "2147483647"),
        new("int8", Integer, "-9223372036854775808", "9223372036854775807", "9007199254740993"),
        new("oid", Integer, "4294967295"),
        new("float4", Family.Single, "3.4028235e38", "1e-45", "1.1", "'NaN'", "'-Infinity'"),
        new("float8", Family.Double, "1.7976931348623157e308", "5e-324", "0.30000000000000004", "'NaN'", "'Infinity'",
            "'-0'"),
        new("numeric", Family.Decimal, "1200", "-1e-40", "1e100", "'NaN'", "'-Infinity'")
        {
            Large = "repeat('7', 6000)",
        },
        new("numeric(30,4)", Family.Decimal, "-99999999999999999999999999.9999", "0.0001", "1200", "'NaN'"),
        new("money", Family.Decimal, "'-92233720368547758.08'", "'92233720368547758.07'", "0.01"),
        new("text", Text, "''", "'NULL'", @"E'a\t\\N''""😀 '", "'1200'") { Large = Long },
        new("varchar(5)", Text, "'😀😀😀😀😀'", "'a '"),
        new("bpchar(3)", Padded, "'DEU'", "'a'"),
        new("name", Text, "'a b'"),
        new("\"char\"", Text, "'x'"),
        new("citext", Text, "'MiXed'") { Large = Long },
        new("code", Text, "'abcd'"),
        new("mood", Text, "'o,k'"),
        new("bytea", Bytes, "''", @"'\x00ff5c'") { Large = $"decode({Long} || {Long}, 'hex')" },
        new("bit(1)", Bits, "B'1'", "B'0'"),
        new("bit(10)", Bits, "B'0100000001'", "B'0000000000'"),
        new("varbit", Text, "B'0010'", "B''") { Large = "repeat('10', 12000)" },
        new("date", Time, "'4713-01-01 BC'", "'5874897-12-31'", "'2024-02-29'", "'infinity'", "'-infinity'"),
        new("time", Time, "'00:00:00'", "'23:59:59.999999'", "'24:00:00'"),
        new("time(3)", Time, "'23:59:59.999'"),
        new("timetz", Time, "'10:00:00.5+00'", "'00:00:00+15:59'", "'23:59:59.999999-03'"),
        new("timestamp", Time, "'4713-01-01 00:00:00 BC'", "'294276-12-31 23:59:59.999999'",
            "'1969-12-31 23:59:59.999999'", "'9999-12-31 23:59:59.999999'", "'infinity'", "'-infinity'"),
        new("timestamp(3)", Time, "'2024-02-29 12:00:00.123'", "'infinity'"),
        new("timestamptz", Time, "'4713-01-01 00:00:00+00 BC'", "'294276-12-31 23:59:59.999999+00'",
            "'1999-12-31 23:00:00.000001-02'", "'-infinity'"),
        new("interval", Interval, "'1 month'", "'-178000000 years'", "'1 year -2 days 3:04:05.000006'", "'0'"),
        new("uuid", Text, "'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'"),
        new("json", Json, """'{"n": 9007199254740993}'""", "'null'", """'"a"'""") { Large = $"to_json({Long})" },
        new("jsonb", Json, """'{"a": [0.1, null, "é"]}'""", "'null'") { Large = $"to_jsonb({Long})" },
        new("jsonpath", Text, "'$.a[*] ? (@ > 2)'"),
        new("xml", Text, "'<a>b &amp; c</a>'") { Large = $"xmlelement(name a, {Long})" },
        new("inet", Text, "'10.0.0.1/8'", "'::1'"),
        new("cidr", Text, "'10.0.0.0/8'"),
        new("macaddr", Text, "'08:00:2b:01:02:03'"),
        new("macaddr8", Text, "'08:00:2b:01:02:03:04:05'"),
        new("tsvector", Text, "'a:1 fat:2B'")
        {
            Large = "(SELECT string_agg(md5(g::text), ' ') FROM generate_series(1, 100) g)",
        },
        new("tsquery", Text, "'fat & !rat'"),
        new("ltree", Text, "'a.b'"),
        new("pg_lsn", Text, "'FFFFFFFF/FFFFFFFF'"),
        new("pg_snapshot", Text, "'10:20:10,14'"),
        new("txid_snapshot", Text, "'10:20:10,14'"),
        new("tid", Text, "'(1,2)'"),
        new("xid", Text, "'7'"),
        new("xid8", Text, "'7'"),
        new("cid", Text, "'7'"),
        .. Ranges("int4", "[1,5)"), .. Ranges("int8", "[-9223372036854775808,0)"), .. Ranges("num", "(0.1,)"),
        .. Ranges("date", "[2024-01-01,infinity)"), .. Ranges("ts", "[2024-01-01 10:00:00.000001,)"),
        .. Ranges("tstz", "(,2024-01-01 10:00:00+02]"),
        new("point", Numbers, "'(1.5,-1e300)'"),
        new("line", Numbers, "'{1,2,3}'"),
        new("lseg", Numbers, "'[(1,2),(3,4)]'"),
        new("box", Numbers, "'(3,4),(1,2)'"),
        new("path", Numbers, "'((0,0),(1,1),(2,0))'", "'[(0,0),(1,1)]'"),
        new("polygon", Numbers, "'((0,0),(1,1),(2,0))'") { Large = "polygon(200, circle '<(0,0),1>')" },
        new("circle", Numbers, "'<(1,2),3>'"),
        new("hstore", Members, """'a=>1, "b c"=>NULL'""", "''") { Large = $"hstore('a', {Long})" },
        new("pair", Members, """'(1,"a ""b")'""", "'(,)'") { Large = $"ROW(1, {Long})" },
    ];

    public static IReadOnlyList<ColumnCase> All { get; } = [.. Scalars, .. Scalars.Select(ArrayOf)];

    private static ColumnCase[] Ranges(string element, string range) =>
    [
        new($"{element}range", Text, $"'{range}'", "'empty'"),
        new($"{element}multirange", Text, $"'{{{range}}}'"),
    ];

    /// <summary>Has each extreme in a row of its own, and shapes that the column's declaration does not have.</summary>
    private static ColumnCase ArrayOf(ColumnCase element)
    {
        var values = element.Values.Select(value => $"({value})::{element.Type}").ToList();
        return new($"{element.Type}[]", element.Family,
        [
            "'{}'", .. values.Select(value => $"ARRAY[{value}, NULL]"), $"ARRAY[[{values[0]}], [{values[0]}]]",
            $"array_fill({values[0]}, ARRAY[2], ARRAY[0])",
        ])
        {
            Large = $"array_fill({values[^1]}, ARRAY[2100])",
        };
    }
}
