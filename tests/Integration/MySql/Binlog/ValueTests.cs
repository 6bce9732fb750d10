using System.Text;
using System.Text.Json;
using Millrace.Connect.Cdc;
using Millrace.Connect.MySql.Binlog;
using Millrace.Connect.MySql.Types;

namespace Millrace.Integration.MySql.Binlog;

/// <summary>Every type gives the same value from the binlog as from a query, in which the server itself prints it.
/// </summary>
[Collection(nameof(BinlogServers))]
public sealed class ValueTests(BinlogServers servers)
{
    private const string Point = "ST_GeomFromText('POINT(1.5 -2)')";

    /// <summary>A type, a value, its JSON, and more values that are only compared.</summary>
    private static readonly string[][] Common =
    [
        ["tinyint", "-128", "-128", "127"], ["tinyint unsigned", "255", "255"], ["smallint", "-32768", "-32768"],
        ["mediumint", "-8388608", "-8388608", "8388607"], ["mediumint unsigned", "16777215", "16777215"],
        ["year", "2155", "2155", "0", "1901"], ["int(7) zerofill", "42", "42", "0", "4294967295"],
        ["bigint", "-9223372036854775808", "-9223372036854775808"], ["bigint unsigned", "~0", "-1", "1 << 63"],
        ["decimal(10,2)", "-12345678.9", "\"-12345678.90\"", "0", "-0.01", "0.1"],
        ["decimal(65,30)", "-1e-30", "\"-0.000000000000000000000000000001\"",
            $"{new string('9', 35)}.{new string('9', 30)}"],
        ["decimal(18,9) zerofill", "1.5", "\"1.500000000\"", "0"], ["decimal(9,9)", "0.5", "\"0.500000000\""],
        ["float", "1.2345678", "1.2345678", "-3.4e38", "1e-45", "16777217"],
        ["float(7,3)", "0.1", "0.10000000149011612"],
        ["double", "0.1e0 + 0.2e0", "0.30000000000000004", "-1.7e308", "5e-324"], ["double(9,2)", "1e6", "1000000.0"],
        ["bit", "1", "true", "0"], ["bit(10)", "513", "\"AQI=\""], ["bit(64)", "~0", "\"//////////8=\"", "1"],
        ["date", "'1969-12-31'", "-1", "'0000-00-00'", "'2024-00-10'", "'9999-12-31'", "'0001-01-01'"],
        ["time", "'-838:59:59'", "-3020399000000", "'100:00:00'"], ["time(1)", "'-00:00:00.1'", "-100000", "'1:2:3.9'"],
        ["time(4)", "'-00:00:01.0001'", "-1000100", "'-1:00:00'"], ["time(6)", "'-0:0:0.000001'", "-1", "'9:9:9.9'"],
        ["datetime", "'1970-01-01 00:00:01'", "1000", "0", "'9999-12-31 23:59:59'"],
        ["datetime(2)", "'1969-12-31 23:59:59.99'", "-10"], ["datetime(5)", "'1970-01-01 0:0:0.00001'", "10"],
        ["timestamp NULL", "'2038-01-19 03:14:07'", "\"2038-01-19T03:14:07Z\"", "0"],
        ["timestamp(3) NULL", "'2001-02-03 04:05:06.5'", "\"2001-02-03T04:05:06.500Z\""],
        ["char(255)", "'é😀 '", "\"é\\uD83D\\uDE00\"", "''", "REPEAT('😀', 255)"], ["varchar(64)", "'a '", "\"a \""],
        ["char(3) CHARSET ucs2", "'é '", "\"é\"", "'Ġ'"], ["varchar(3) CHARSET utf16", "'ア'", "\"ア\"", "'😀'"],
        ["text CHARSET utf16le", "'ア'", "\"ア\"", "'😀'"], ["char(3) CHARSET utf32", "'ア'", "\"ア\"", "'😀'"],
        ["tinytext CHARSET latin1", "'€é'", "\"€é\"", "x'81'"], ["varchar(9) CHARSET swe7", "'aÄ'", "\"aÄ\""],
        ["mediumtext CHARSET sjis", "'表ｱa'", "\"表ｱa\""], ["enum('a','é') CHARSET latin1", "'é'", "\"é\"", "'none'"],
        [$"enum({Labels(300)})", "300", "\"v299\""], [$"set({Labels(64)})", "'v0,v63'", "\"v0,v63\"", "''"],
        ["binary(4)", "x'0100'", "\"AQAAAA==\"", "''"], ["varbinary(300)", "x'FF00'", "\"/wA=\""],
        ["longblob", "''", "\"\""],
        ["point", Point, """{"x":1.5,"y":-2.0,"wkb":"AQEAAAAAAAAAAAD4PwAAAAAAAADA","srid":null}"""],
        ["varchar(5) CHARSET koi8r", "'я'", "\"я\""], ["int unsigned", "1", "1"],
    ];

    private static readonly string[][] OfMariaDb =
    [
        ["uuid", "'123e4567-e89b-12d3-a456-426655440000'", "\"123e4567-e89b-12d3-a456-426655440000\"", "UUID()"],
        ["inet4", "'10.0.0.0'", "\"10.0.0.0\"", "'0.0.0.0'"],
        ["inet6", "'1:0:0:2:0:0:0:3'", "\"1:0:0:2::3\"", "'::'", "'::1'", "'::ffff:1.2.3.4'", "'::1.2.3.4'", "'1::'",
            "'1:0:2:3:4:5:6:7'", "'1:2:3:4:5:6:7:8'"],
        ["text COMPRESSED", "'a'", "\"a\"", "REPEAT('é', 500)", "''"],
        ["varbinary(255) COMPRESSED", "'a'", "\"YQ==\"", "REPEAT('b', 255)"],
        ["json", "'{\"a\":  1}'", "\"{\\\"a\\\":  1}\""],
    ];

    private static readonly string[][] OfMySql =
    [
        [
            "json", """'{"bb": [1, -70000, 1e100, 2.50], "a": null}'""", """
            "{\"a\":null,\"bb\":[1,-70000,1e100,2.5]}"
            """,
            """'[true, false, 65535, 4294967295, 18446744073709551615, -0.0, 1e15, 0.000012, 0.1234567890123456789]'""",
            "JSON_ARRAY(1.50, 12345678.9, -0.001, 100.0, 5., DATE '2020-01-02', TIME '-1:2:3.4', NOW(3))",
            "JSON_ARRAY(x'CAFE', CAST(REPEAT('b', 100) AS BINARY), b'1', CAST(2020 AS YEAR), '\\n\\Z\"\\\\/ é😀')",
            "JSON_OBJECT(REPEAT('k', 300), REPEAT('v', 70000), 'n', 100000, '', JSON_ARRAY(), 'o', JSON_OBJECT())",
            "'\"text\"'", "'7'", "'null'", $"JSON_ARRAY({Doubles()})",
        ],
    ];

    private static CancellationToken Token => BinlogProbe.Token;

    [Theory]
    [InlineData("mysql", "MINIMAL")]
    [InlineData("mysql", "FULL")]
    [InlineData("mariadb", "FULL")]
    [InlineData("mariadb", "NO_LOG")]
    public async Task TheBinlogAndAQueryAgree(string product, string metadata)
    {
        await using var probe = await BinlogProbe.OpenAsync(servers, product);
        string[][] cases = [.. product == "mysql" ? OfMySql : OfMariaDb, .. Common];
        if (probe.Session.Version.StartsWith('9'))
            cases = [["vector(2)", "STRING_TO_VECTOR('[1.1, -2e20]')", "[1.1,-2.0E20]"], .. cases];
        await probe.RunAsync($"SET GLOBAL binlog_row_metadata = {metadata}",
            $"CREATE TABLE t ({string.Join(',', cases.Select((c, i) => $"c{i} {c[0]}"))}) CHARSET utf8mb4");
        await probe.MarkAsync();
        foreach (var row in (int[])[1, .. Enumerable.Range(3, cases.Max(c => c.Length) - 2)])
            await probe.RunAsync(
                $"INSERT INTO t VALUES ({string.Join(',', cases.Select(c => c.ElementAtOrDefault(row) ?? "NULL"))})");
        var columns = await probe.ColumnsAsync("t");
        var streamed = await probe.StreamedAsync(columns);
        Assert.Equal(string.Join(',', cases.Select(c => c[2])), streamed[0]);
        Assert.Equal(string.Join('\n', await probe.SelectedAsync(columns, "t")), string.Join('\n', streamed));

        var map = TableMap.None;
        await probe.ReadAsync(e => (map = e.Kind == EventKind.TableMap ? e.Table : map).Name);
        var logged = await probe.Types.ColumnsOfAsync(map, Token);
        Assert.Equal(metadata == "FULL", logged is not null);
        foreach (var (own, other) in columns.Zip(logged ?? []).Where(pair => pair.First.Type is not
            ("uuid" or "inet4" or "inet6" or "float" or "double" or "decimal")))
            Assert.Equal(Brief(own), Brief(other));

        static string Brief(DeclaredColumn c) =>
            $"{c.Name} {c.Type} {c.Unsigned} {c.Charset} {string.Join(',', c.Labels)}";
    }

    [Theory]
    [InlineData("mysql")]
    [InlineData("mariadb")]
    public async Task ALiteralFindsItsRow(string product)
    {
        await using var probe = await BinlogProbe.OpenAsync(servers, product);
        string[][] cases = [.. Common, .. product == "mysql" ? [] : OfMariaDb];
        await probe.RunAsync($"CREATE TABLE t ({string.Join(',', cases.Select((c, i) => $"c{i} {c[0]}"))})",
            $"INSERT INTO t VALUES ({string.Join(',', cases.Select(c => c[1]))})");
        var (layout, row) = (await probe.Types.LayoutAsync(await probe.ColumnsAsync("t"), Token), new Row());
        await probe.Session.StartQueryAsync($"SELECT {layout.SelectList} FROM t", Token);
        do
        {
            while (probe.Session.TryReadRow(out var bytes))
                layout.ReadQueryRow(bytes.Span, row);
        }
        while (await probe.Session.WaitForRowsAsync(Token));
        var tests = cases.Select((c, i) => $"IF(c{i} = {layout.Literal(i, row.Text(i))}, '', ' {c[0].Split('(')[0]}')");
        Assert.Equal("", await probe.ScalarAsync($"SELECT CONCAT({string.Join(',', tests)}) FROM t"));
    }

    /// <summary>The short form has one character set of each structure.</summary>
    [Theory]
    [InlineData("mysql")]
    [InlineData("mariadb")]
    public async Task TextIsWhatTheServerConvertsItTo(string product)
    {
        await using var probe = await BinlogProbe.OpenAsync(servers, product);
        var all = (await probe.Session.QueryAsync("SHOW CHARACTER SET", Token)).Select(row => row[0]!);
        var isFull = Environment.GetEnvironmentVariable("MILLRACE_FAULTS") == "full";
        var text = string.Concat(Enumerable.Range(0x20, 0xFFE0).Where(c => c is < 0xD800 or > 0xDFFF)
            .Select(c => (char)c)) + "😀";
        await probe.RunAsync($"SET @text = _utf8mb4 X'{Convert.ToHexString(Encoding.UTF8.GetBytes(text))}'");
        foreach (var charset in all.Where(name => isFull ? name != "binary" : name is "hp8" or "ujis" or "gb18030"))
        {
            await probe.RunAsync($"CREATE TABLE t_{charset} (v mediumtext CHARSET {charset})");
            await probe.MarkAsync();
            await probe.RunAsync($"INSERT INTO t_{charset} VALUES (CONVERT(@text USING {charset}))");
            var streamed = Assert.Single(await probe.StreamedAsync(await probe.ColumnsAsync($"t_{charset}")));
            Assert.Equal(charset + await probe.ScalarAsync($"SELECT CONVERT(v USING utf8mb4) FROM t_{charset}"),
                charset + JsonSerializer.Deserialize<string>(streamed));
        }
    }

    [Fact]
    public async Task PartialJsonUpdatesGiveTheWholeDocument()
    {
        await using var probe = await BinlogProbe.OpenAsync(servers, "mysql");
        await probe.RunAsync("CREATE TABLE t (id int PRIMARY KEY, a json, j json, "
            + "KEY ((CAST(a->'$' AS UNSIGNED ARRAY))), KEY ((id + 1)))", "SET binlog_row_value_options = PARTIAL_JSON",
            """INSERT INTO t VALUES (1, '[1]', JSON_SET('{"b": [1, 2, [3]], "o": {}}', '$.pad', REPEAT('p', 500)))""");
        var columns = await probe.ColumnsAsync("t");
        string[] changes =
        [
            "JSON_SET(j, '$.b[1]', 'x,]\"')", "JSON_SET(j, '$.a', 1.50, '$.zzzz', JSON_ARRAY(), '$.c', NULL)",
            "JSON_SET(j, '$.o.k', 1, '$.zzzz[5]', 2, '$.zzzz[5]', 3)", "JSON_REPLACE(j, '$.b[last][last]', 4)",
            """JSON_SET(j, '$."a\\"b"', 1, '$."\\n"', 2, '$.é', 3, '$."x y"', 4)""", "JSON_SET(j, '$.b[last - 1]', 0)",
            """JSON_REMOVE(j, '$."a\\"b"', '$.b[0]', '$.b[last]', '$.o.k')""", "JSON_REMOVE(j, '$.zzzz', '$.b[0]')",
            "JSON_SET(j, '$.a[0]', 9)", "JSON_SET(j, '$.c[1]', 9)", "JSON_SET(j, '$.a', 9)",
        ];
        foreach (var change in changes)
        {
            await probe.MarkAsync();
            await probe.RunAsync($"UPDATE t SET j = {change}, id = id + 1");
            Assert.Equal(await probe.SelectedAsync(columns, "t"), await probe.StreamedAsync(columns));
            Assert.Equal(["True"], await probe.ReadAsync(e => e.Kind == EventKind.Rows ? $"{e.HasPartialJson}" : null));
        }
    }

    [Fact]
    public async Task ReadsOldTemporalFormatsAndMinimalImages()
    {
        await using var probe = await BinlogProbe.OpenAsync(servers, "mariadb");
        await probe.RunAsync("SET GLOBAL mysql56_temporal_format = OFF",
            "CREATE TABLE t (id int PRIMARY KEY, t time, d datetime, s timestamp NULL)",
            "SET GLOBAL mysql56_temporal_format = ON");
        await probe.MarkAsync();
        await probe.RunAsync("INSERT INTO t VALUES (1, '-100:00:01', '1970-01-02 0:0:1', '2001-02-03 04:05:06')",
            "SET binlog_row_image = MINIMAL", "UPDATE t SET t = NULL, d = '1970-01-01'");
        Assert.Equal(["1,-360001000000,86401000,\"2001-02-03T04:05:06Z\"", "absent,null,0,absent"],
            await probe.StreamedAsync(await probe.ColumnsAsync("t")));
    }

    [Theory]
    [InlineData("a int unsigned", "is unsigned in the binlog")]
    [InlineData("a bigint", "is a int, but a bigint")]
    [InlineData("b varchar(5) CHARSET latin1", "has the character set utf8mb4, but latin1")]
    [InlineData("c decimal(5,1)", "is a decimal")]
    public async Task AnOutdatedDefinitionIsNoticed(string changed, string problem)
    {
        await using var probe = await BinlogProbe.OpenAsync(servers, "mysql");
        await probe.RunAsync("CREATE TABLE t (a int, b varchar(5), c decimal(5,2)) CHARSET utf8mb4");
        var layout = await probe.Types.LayoutAsync(await probe.ColumnsAsync("t"), Token);
        await probe.MarkAsync();
        await probe.RunAsync($"ALTER TABLE t MODIFY {changed}", "INSERT INTO t VALUES ()");
        Assert.Contains(problem,
            Assert.Single(await probe.ReadAsync(e => e.Kind == EventKind.TableMap ? layout.Mismatch(e.Table) : null)));
    }

    /// <summary>Every number of digits at every exponent near the limits of the server's plain notation.</summary>
    private static string Doubles() => string.Join(',', Enumerable.Range(-25, 50).SelectMany(
        exponent => Enumerable.Range(0, 17).Select(digits => $"1.{"2345678901234567"[..digits]}e{exponent}")));

    private static string Labels(int count) => string.Join(',', Enumerable.Range(0, count).Select(i => $"'v{i}'"));
}
