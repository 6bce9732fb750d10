using Millrace.Integration.Sql;
using Millrace.Shared;
using static System.StringComparison;

namespace Millrace.Integration.Views;

// The wrong results that only a view's records and values show.
public sealed partial class WrongResultTests
{
    private const string OnTopic = "WITH (topic = 'shop.public.t', format = 'debezium-json')";

    private const string Visits = """
        CREATE TABLE t (id int PRIMARY KEY, seen timestamp(3));
        INSERT INTO t VALUES (1, '2024-01-01 10:00:00'), (2, '2024-01-02 10:00:00');
        CREATE PUBLICATION changes FOR TABLE t
        """;

    [Fact]
    public async Task AViewOfAStreamIsUnhealthyOnceItsTableIsReadAgain()
    {
        const string Database = "wrong_repeats";
        await using var postgres = await CreateAsync(Database, Visits);
        var port = FreePort.Next();
        await using var server = _server = await MillraceServer.Start("--sql", $"127.0.0.1:{port}");
        await using var sql = _sql = await SqlOverPort.OpenAsync(port);
        await sql.RunAsync($"""
            {ConnectorWithoutSchemas(Database)}; CREATE STREAM e (id int) {OnTopic};
            CREATE MATERIALIZED VIEW n AS SELECT count(*) FROM e
            """);
        await AwaitRowsAsync("n", "2");
        await postgres.RunAsync("INSERT INTO t VALUES (3, NULL)");
        await AwaitRowsAsync("n", "3");
        await sql.RunAsync("PAUSE n; RESUME n; FLUSH");
        await AwaitUnhealthyAsync();

        Assert.Equal(0, (await RunAsync("cdc", "snapshot", "shop", "public.t")).Code);
        await AwaitRowsAsync("n", "6");
        await AwaitUnhealthyAsync("topic n rows_repeated", "view n rows_repeated");
        await sql.RunAsync("PAUSE n; RESUME n; FLUSH");
        await AwaitNoticeAsync("TABLE n", "rows_repeated");
        await AwaitNoticeAsync("SELECT count(*) FROM e", "can count twice");

        await sql.RunAsync($"""
            CREATE TABLE t (id int PRIMARY KEY) {OnTopic};
            CREATE OR REPLACE MATERIALIZED VIEW n AS SELECT count(*) FROM t
            """);
        await AwaitRowsAsync("n", "3");
        await AwaitUnhealthyAsync();
        await RunAsync("connector", "delete", "shop", "--purge");
    }

    [Fact]
    public async Task AViewIsUnhealthyWhileItReadsTimesInTheWrongUnit()
    {
        const string Database = "wrong_units";
        const string Latest = "CREATE MATERIALIZED VIEW latest AS SELECT max(seen) FROM t";
        await using var postgres = await CreateAsync(Database, Visits);
        var port = FreePort.Next();
        await using var server = _server = await MillraceServer.Start("--sql", $"127.0.0.1:{port}");
        await using var sql = _sql = await SqlOverPort.OpenAsync(port);
        await sql.RunAsync($"""
            {ConnectorWithoutSchemas(Database)}; CREATE TABLE t (id int PRIMARY KEY, seen timestamp) {OnTopic};
            {Latest}
            """);
        await AwaitRowsAsync("latest", "1970-01-20 17:23:09.6");
        await AwaitUnhealthyAsync("topic latest time_unit_suspect", "view latest time_unit_suspect");
        await sql.RunAsync("PAUSE latest; RESUME latest; FLUSH");
        await AwaitNoticeAsync("TABLE latest", "time_unit_suspect");
        await AwaitNoticeAsync("TABLE t", "wrong unit");

        await sql.RunAsync("DROP MATERIALIZED VIEW latest; ALTER TABLE t ALTER COLUMN seen TYPE timestamp(3)");
        await sql.RunAsync(Latest);
        await AwaitRowsAsync("latest", "2024-01-02 10:00:00");
        await AwaitUnhealthyAsync();
        await RunAsync("connector", "delete", "shop", "--purge");
    }

    [Fact]
    public async Task AViewIsUnhealthyWhileItTakesAnObjectOrArrayFromJsonAsText()
    {
        const string Database = "wrong_json";
        const string Scalars = """UPDATE d SET j = '{"a":"[x]","b":1,"c":[{"y":1}]}'""";
        const string Objects = """UPDATE d SET j = '{"a":"[x]","b":{"y":1,"x":2},"c":[{"y":[1,2]}]}'""";
        const string Member = "SELECT id, j->>'b' AS b FROM d", Cast = "SELECT id, j::jsonb->>'b' AS b FROM d";
        const string Exact = "SELECT id, j->>'a' AS a, (j->>'b')::jsonb AS b, (j->>'c') IS NULL AS lacks FROM d";
        await using var postgres = await CreateAsync(
            Database, $"CREATE TABLE d (id int PRIMARY KEY, j json); INSERT INTO d VALUES (1, NULL); {Scalars}");
        var port = FreePort.Next();
        await using var server = _server = await MillraceServer.Start("--sql", $"127.0.0.1:{port}");
        await using var sql = _sql = await SqlOverPort.OpenAsync(port);
        var url = $"postgresql://{Database}@127.0.0.1:{servers.Postgres.Port}/{Database}";
        await sql.RunAsync($"CREATE SOURCE shop FROM '{url}' FOR ALL TABLES");
        await sql.RunAsync($"""
            CREATE MATERIALIZED VIEW member AS {Member}; CREATE MATERIALIZED VIEW exact AS {Exact};
            CREATE MATERIALIZED VIEW items AS SELECT id, e->>'y' AS y FROM d, json_array_elements(j->'c') e
            """);
        Assert.Equal(await postgres.RunAsync(Member), await sql.RunAsync("FLUSH; TABLE member"));
        await AwaitUnhealthyAsync();

        await postgres.RunAsync(Objects);
        await AwaitUnhealthyAsync("topic items type_differs", "topic member type_differs", "view items type_differs",
            "view member type_differs");
        Assert.NotEqual(await postgres.RunAsync(Member), await sql.RunAsync("FLUSH; TABLE member"));
        Assert.Equal(await postgres.RunAsync(Exact), await sql.RunAsync("TABLE exact"));
        await AwaitNoticeAsync("TABLE member", "type_differs");
        await postgres.RunAsync(Scalars);
        await AwaitUnhealthyAsync();

        await sql.RunAsync("DROP MATERIALIZED VIEW items");
        await postgres.RunAsync(Objects);
        await AwaitUnhealthyAsync("topic member type_differs", "view member type_differs");
        await sql.RunAsync($"CREATE OR REPLACE MATERIALIZED VIEW member AS {Cast}");
        await AwaitUnhealthyAsync();
        Assert.Equal(await postgres.RunAsync(Cast), await sql.RunAsync("FLUSH; TABLE member"));
        await sql.RunAsync("DROP SOURCE shop CASCADE");
    }

    private string ConnectorWithoutSchemas(string database) => $"""
        CREATE SOURCE shop WITH (connector.class = 'PostgresConnector', database.hostname = '127.0.0.1',
            database.port = {servers.Postgres.Port}, database.user = '{database}', database.dbname = '{database}',
            topic.prefix = 'shop', slot.name = '{database}', publication.name = 'changes',
            'publication.autocreate.mode' = 'disabled', 'value.converter.schemas.enable' = false)
        """;

    private async Task AwaitRowsAsync(string view, params string[] expected)
    {
        List<string> rows = [];
        await Poll.Until(async () => (rows = await _sql.RunAsync($"TABLE {view}")).SequenceEqual(expected),
            () => $"rows: {string.Join(", ", rows)}\n{_server.Errors}");
    }

    /// <summary>A warning of a connector that is behind takes the place of a finding's for a while.</summary>
    private Task AwaitNoticeAsync(string statement, string text) => Poll.Until(async () =>
    {
        await _sql.RunAsync(statement);
        return _sql.Notices.Contains(text, Ordinal);
    }, () => _sql.Notices);
}
