using System.Data;
using System.Globalization;
using System.Text.RegularExpressions;
using Millrace.Integration.Connect;
using Millrace.Shared;
using Npgsql;
using NpgsqlTypes;

namespace Millrace.Integration.Sql;

/// <summary>Unmodified clients of PostgreSQL on the SQL port.</summary>
public sealed partial class SqlPortTests(SqlPortServer server, Servers servers) : IClassFixture<SqlPortServer>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task BinaryValuesEqualTheirText()
    {
        (object Value, string Text)[] cases =
        [
            (true, "true"), ((short)-2, "-2"), (int.MinValue, "-2147483648"), (1L << 60, "1152921504606846976"),
            (1.5f, "1.5"), (-0.1, "-0.1"), (0m, "0"), (-12345.678m, "-12345.678"), (0.00001m, "0.00001"),
            (100000000m, "100000000"), ("é😀", "é😀"), (new byte[] { 0, 255 }, @"\x00ff"),
            (new Guid("00112233-4455-6677-8899-aabbccddeeff"), "00112233-4455-6677-8899-aabbccddeeff"),
            (new DateOnly(1999, 12, 31), "1999-12-31"), (new TimeOnly(1, 2, 3), "01:02:03"),
            (new DateTime(2024, 1, 31, 10, 0, 0, 500), "2024-01-31 10:00:00.5"),
            (new DateTime(1960, 1, 1, 0, 0, 0, DateTimeKind.Utc), "1960-01-01 00:00:00+00"),
            (DateOnly.MaxValue, "infinity"), (DateTime.MinValue, "-infinity"),
            (TimeSpan.FromMinutes(-90), "-01:30:00"), (new[] { 1, 2 }, "{1,2}"), (Array.Empty<long>(), "{}"),
            (new[] { "a b", null }, "{\"a b\",NULL}"),
        ];
        await using var connection = await server.Source.OpenConnectionAsync(Token);
        foreach (var (value, text) in cases)
        {
            await using var command = new NpgsqlCommand("SELECT $1, $1::text", connection);
            command.Parameters.Add(new NpgsqlParameter { Value = value });
            await command.PrepareAsync(Token);
            await using var reader = await command.ExecuteReaderAsync(Token);
            Assert.True(await reader.ReadAsync(Token));
            Assert.Equal([value, text], new[] { reader[0], reader[1] });
        }

        await using var json = new NpgsqlCommand("SELECT $1->'a', ARRAY[ARRAY[1], ARRAY[2, 3]]", connection);
        json.Parameters.AddWithValue(NpgsqlDbType.Jsonb, """{"a": true}""");
        await using var documents = await json.ExecuteReaderAsync(Token);
        Assert.True(await documents.ReadAsync(Token));
        Assert.Equal(("true", "[[1],[2,3]]"), (documents.GetString(0), documents.GetString(1).Replace(" ", "")));
    }

    [Theory]
    [InlineData("Timezone=Asia/Tokyo")]
    [InlineData("Options=-c timezone=<+09>-9")]
    public async Task ASessionStartsInItsClientsZone(string setting)
    {
        await using var source = NpgsqlDataSource.Create($"{server.Source.ConnectionString};{setting}");
        await using var command = source.CreateCommand("SELECT $1::timestamptz::text");
        command.Parameters.AddWithValue(NpgsqlDbType.Text, "2024-01-31 10:00");
        Assert.Equal("2024-01-31 10:00:00+09", await command.ExecuteScalarAsync(Token));
    }

    [Fact]
    public async Task NpgsqlGetsErrorsTransactionsAndTheSchema()
    {
        var error = await Assert.ThrowsAsync<PostgresException>(() => server.RunAsync("SELECT '😀', totl FROM spent"));
        Assert.Equal(("42703", 13, "Did you mean \"total\"?"), (error.SqlState, error.Position, error.Hint));
        Assert.Equal(12.5m, await server.RunAsync("SELECT total FROM spent WHERE customer = 'ann'"));

        await server.RunAsync("CREATE STREAM notes (body text) WITH (topic = 'notes', format = 'json')");
        await using var connection = await server.Source.OpenConnectionAsync(Token);
        await using var insert = new NpgsqlCommand("INSERT INTO notes VALUES ('a'), ('b')", connection);
        await using var transaction = await connection.BeginTransactionAsync(Token);
        Assert.Equal(2, await insert.ExecuteNonQueryAsync(Token));
        error = await Assert.ThrowsAsync<PostgresException>(() => transaction.RollbackAsync(Token));
        Assert.Equal(("0A000", 2L), (error.SqlState, await server.RunAsync("SELECT count(*) FROM notes")));

        var columns = await connection.GetSchemaAsync("Columns", [null, null, "orders"], Token);
        Assert.Equal(["customer character varying", "id integer", "price numeric"],
            columns.Rows.Cast<DataRow>().Select(row => $"{row["column_name"]} {row["data_type"]}").Order());
        Assert.Contains("orders",
            (await connection.GetSchemaAsync("Tables", Token)).Rows.Cast<DataRow>().Select(row => row["table_name"]));
    }

    [Fact]
    public async Task ASubscriptionFollowsItsTableUntilItIsCancelled()
    {
        await server.RunAsync("CREATE TABLE live (id int PRIMARY KEY, n int) WITH (topic = 'live', format = 'json');"
            + "INSERT INTO live VALUES (1, 1)");
        await using var connection = await server.Source.OpenConnectionAsync(Token);
        await using var command = new NpgsqlCommand("SUBSCRIBE live", connection);
        await using (var reader = await command.ExecuteReaderAsync(Token))
        {
            Assert.Equal("1 1", await NextAsync());
            await server.RunAsync("INSERT INTO live VALUES (1, 2)");
            Assert.Equal(("-1 1", "1 2"), (await NextAsync(), await NextAsync()));
            command.Cancel();
            var cancelled = await Assert.ThrowsAnyAsync<OperationCanceledException>(NextAsync);
            Assert.Equal("57014", Assert.IsType<PostgresException>(cancelled.InnerException).SqlState);

            async Task<string> NextAsync() => await reader.ReadAsync(Token) ? $"{reader["_diff"]} {reader["n"]}" : "";
        }

        command.CommandText = "SELECT n FROM live";
        Assert.Equal(2, await command.ExecuteScalarAsync(Token));
    }

    [Fact]
    public async Task PsqlDescribesAndCopies()
    {
        var output = await ChildProcess.Run("""
            \d
            \d ord*
            \d+ spent
            \dt+ ord*
            \l
            \dn+
            \du
            \dp
            \di
            \df
            COPY (SELECT id, customer || ',"' AS c, NULL AS n FROM orders WHERE id = 1) TO STDOUT WITH CSV HEADER;
            SHOW server_version;
            """, "psql", "-X", "-v", "ON_ERROR_STOP=1", server.Url);
        output = Regex.Replace(output, " +", " ");
        Assert.All(
        [
            "public | orders | table | millrace", "public | spent | materialized view | millrace",
            "customer | character varying(20) | | not null |", "price | numeric(10,2) |",
            "\"orders_pkey\" PRIMARY KEY, record key (id)", "GROUP BY customer", "| topic orders", "millrace | UTF8",
            "id,c,n\n1,\"ann,\"\"\",\n", "15.0",
        ], (string part) => Assert.True(output.Contains(part, StringComparison.Ordinal), $"{part}\n{output}"));

        // psql writes a pipe only when its buffer is full, so the rows are longer than that.
        await using var psql = ChildProcess.Start("psql", "-X", server.Url, "-c",
            "COPY (SUBSCRIBE (SELECT repeat(customer, 5000) FROM orders WHERE id < 3)) TO STDOUT");
        Assert.Matches(@"^\d+\t1\t(annann|bobbob)", await psql.Output.ReadLineAsync(Token));
    }

    [Theory]
    [InlineData("""
        SELECT data_type FROM information_schema.columns WHERE table_name = (parse_ident('public."spent"'))[2]
        AND column_name = 'total' AND table_schema IN (
          SELECT CASE WHEN s[i] = '"$user"' THEN user ELSE s[i] END
          FROM generate_series(1, 2) AS i, string_to_array(current_setting('search_path'), ',') s)
        """, "numeric")]
    [InlineData("SELECT extversion FROM pg_extension", null)]
    [InlineData("""
        SELECT c.relname, pg_get_partkeydef(c.oid), c.relpartbound FROM pg_class c
        LEFT JOIN pg_description d ON d.classoid = 'pg_namespace'::regclass WHERE c.relname = 'spent'
        """, "spent")]
    [InlineData("SELECT typcategory::text FROM pg_type WHERE typname = 'int8'", "N")]
    public async Task TheCatalogHasWhatGrafanaAndDBeaverUse(string query, string? expected) =>
        Assert.Equal(expected, await server.RunAsync(query));

    [Fact]
    public async Task Psycopg2QueriesAndFollows() => Assert.Equal("""
        [(1, 'ann', Decimal('2.50'))]
        ('2024-01-31T10:00:00', '2024-01-31', 90.0, [1, 2], b'\x00', {'a': 1}, None)
        [('ann', Decimal('12.50')), ('bob', Decimal('4.00'))]
        42P01 15
        57014
        25006

        """, await ChildProcess.Run(
            "", "/usr/bin/python3", Checkout.File("tests", "Clients", "py", "sql.py"), server.Url));

    [Fact]
    public async Task PgjdbcQueriesFollowsAndReadsMetadata()
    {
        var jar = Directory.GetFiles(Peers.Require("jars", "debezium-postgres"), "postgresql-*.jar").Single();
        var command = Java.Command("Jdbc", $"jdbc:postgresql://127.0.0.1:{server.Port}/millrace")
            .Select(it => it.StartsWith("EXTRA_CP=", StringComparison.Ordinal) ? $"{it}:{jar}" : it);
        var output = await ChildProcess.Run("", "env", command);
        Assert.True(output == """
            1 ann 2.50; 1 ann 2.50; 1 ann 2.50;
            2024-01-31 10:00:00 2024-01-31 10:00:00.5 {"a": 1} jsonb uuid [1, 2]
            orders TABLE; spent MATERIALIZED VIEW;
            id int4 10 NO; customer varchar 20 NO; price numeric 10 YES;
            id 1;
            public;
            orders_pkey id;
            no foreign keys or functions; 42 types
            ann bob 57014

            """, output);
    }

    [Fact]
    public async Task TheCommandRunsStatementsAndNamesThePlaceOfAnError()
    {
        string[] sql = ["sql", "--sql", $"127.0.0.1:{server.Port}"];
        Assert.Equal("CUSTOMER  TOTAL\nann       12.50\nbob        4.00\n",
            await ChildProcess.Run("", MillraceServer.Program, [.. sql, "-- All\nTABLE spent ORDER BY 1"]));

        var file = Path.Combine(Path.GetDirectoryName(server.Server.Data)!, "script.sql");
        await File.WriteAllTextAsync(file, "\uFEFFCREATE VIEW cheap AS SELECT * FROM orders WHERE id = 1;\r\n"
            + "SELECT id, price, ARRAY['@a;'] AS a, NULL AS id FROM cheap;\r\nSELECT *\r\n  FROM cheep;", Token);
        await using var script = MillraceServer.Run([.. sql, "-o", "json", "-f", file]);
        Assert.EndsWith("""[{"name":"cheap","result":"created"}][{"id":1,"price":2.50,"a":["@a;"],"id_4":null}]""",
            Regex.Replace(await script.Output.ReadToEndAsync(Token), @"\s", ""), StringComparison.Ordinal);
        Assert.Equal(5, await script.Exit(Token));
        Assert.Equal($"{file}: line 4, column 8: relation \"cheep\" does not exist (SQLSTATE 42P01). "
            + "Did you mean \"cheap\"?\n", script.Errors);

        await using var follower = MillraceServer.Run([.. sql, "-o", "json", "SUBSCRIBE cheap"]);
        Assert.Contains("\"_diff\":1,\"id\":1", await follower.Output.ReadLineAsync(Token), StringComparison.Ordinal);
        Assert.Equal(0, await follower.Terminate());
    }

    [Fact]
    public async Task ThePromptContinuesAfterAnError()
    {
        var output = await ChildProcess.Run(
            "SELECT nothing;\nSELECT ';'\n|| (6 * 7)::text AS answer;\n\\d orders\n\\q\n", "env",
            "TERM=dumb", "/usr/bin/python3", "-c", "import pty, sys; sys.exit(pty.spawn(sys.argv[1:]))",
            MillraceServer.Program, "sql", "--sql", $"127.0.0.1:{server.Port}");
        Assert.Matches(@"(?s)SQLSTATE 42703.*millrace-> .*ANSWER\s+;42.*character varying\(20\)", output);
    }

    [Fact]
    public async Task ViewsHaveMetrics()
    {
        using var http = SecuredHttp.Client($"http://{server.Server.Http}");
        var body = "";
        await Poll.Until(async () => Regex.Match(body = (await http.Send("GET /metrics")).Body,
            """millrace_sql_view_records_in_total{view="spent",topic="spent"} (\d+)""") is { Success: true } found
            && int.Parse(found.Groups[1].Value, CultureInfo.InvariantCulture) == 3, () => body);
        Assert.Contains("""millrace_sql_view_running{view="spent",topic="spent"} 1""", body, StringComparison.Ordinal);
    }
}
