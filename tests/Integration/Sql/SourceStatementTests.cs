using System.Net;
using System.Text.Json;
using Millrace.Integration.Connect;
using Millrace.Integration.Mongo;
using Millrace.Integration.MySql.Connector;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;

namespace Millrace.Integration.Sql;

/// <summary>
/// CREATE SOURCE on real databases. Each has the tables a and b with the rows 1 and 2 of 100 cents. A transfer moves a
/// cent from a to b, and a view over both tables must never show it in only one.
/// </summary>
public sealed class SourceStatementTests(Servers servers)
{
    private const int Transfers = 10;

    private const string Transfer =
        "UPDATE a SET cents = cents - 1 WHERE id = 1; UPDATE b SET cents = cents + 1 WHERE id = 1";

    private const string Move = "DELETE FROM a WHERE id = 2; INSERT INTO b VALUES (3, 100)";

    [Fact(Explicit = true)]
    public async Task PostgresInAvroWithColumnsFromTheRegistry()
    {
        const string Database = "sql_source";
        servers.Require();
        await servers.Postgres.CreateDatabaseAsync(Database);
        await servers.Postgres.SqlAsync(Database, """
            CREATE TABLE a (id int PRIMARY KEY, cents numeric(8, 2), free numeric DEFAULT 1.5, at timestamp, day date,
                zoned timestamptz, doc jsonb, tags text[], u uuid, bytes bytea);
            CREATE TABLE b (id int PRIMARY KEY, cents numeric(8, 2));
            INSERT INTO b VALUES (1, 100), (2, 100); INSERT INTO a TABLE b;
            UPDATE a SET at = '2024-01-31 10:00:00.000005', day = '2024-01-31', zoned = '2024-01-31 10:00+01',
                doc = '{"a": 1}', tags = '{x,y}', u = '00112233-4455-6677-8899-aabbccddeeff', bytes = '\x00ff'
            """);
        var properties = ConnectorUnderTest.Properties(servers.Postgres, Database, Database);
        (properties["key.converter"], properties["value.converter"]) = ("avro", "avro");
        await using var server = await MillraceServer.Start();
        await FollowAsync(server, properties, "bank.public", "WITH (format = 'debezium-avro'",
            isLast => servers.Postgres.SqlAsync(Database, isLast ? Move : Transfer));
        Assert.Equal("""
            {"id":1,"cents":90.00,"free":1.5,"at":"2024-01-31 10:00:00.000005","day":"2024-01-31",
            "zoned":"2024-01-31 09:00:00Z","doc":{"a": 1},"tags":["x","y"],
            "u":"00112233-4455-6677-8899-aabbccddeeff","bytes":"AP8="}
            """.ReplaceLineEndings(""), await RunAsync(server, "TABLE a"));

        using var http = SecuredHttp.Client($"http://{server.Http}");
        var (status, refusal) = await http.Send("POST /sql", "CREATE SOURCE typo WITH (connector.class = 'Postgers')");
        Assert.True(status == HttpStatusCode.BadRequest && refusal.Contains("Postgers"), refusal);
        Assert.Equal(
            """{"name":"bank","kind":"source","topic":null,"owner":null}""", await RunAsync(server, "SHOW SOURCES"));
        Assert.DoesNotContain(Database, await RunAsync(server, "SHOW CREATE bank"));
        await RunAsync(server, "DROP SOURCE bank");
        Assert.Equal("[]", (await http.Send("GET /connectors")).Body);
    }

    [Theory(Explicit = true)]
    [InlineData("mysql")]
    [InlineData("mysql", "--gtid-mode=OFF", "--enforce-gtid-consistency=OFF")]
    [InlineData("mariadb")]
    public async Task MySql(string product, params string[] settings)
    {
        await using var database = await PrivateMySql.StartWithBinlogAsync(product, settings);
        await using var source = await MySqlTestSource.CreateAsync(database);
        await source.SqlAsync("CREATE TABLE a (id int PRIMARY KEY, cents decimal(8, 2))", "CREATE TABLE b LIKE a",
            "INSERT INTO a VALUES (1, 100), (2, 100)", "INSERT INTO b SELECT * FROM a");
        await using var server = await MillraceServer.Start();
        await FollowAsync(server, source.Properties("bank"), $"bank.{source.Database}",
            "(id int PRIMARY KEY, cents numeric) WITH (format = 'debezium-json'",
            isLast => source.SqlAsync(["BEGIN", .. (isLast ? Move : Transfer).Split(';'), "COMMIT"]));
    }

    [Fact(Explicit = true)]
    public async Task MongoDb()
    {
        await using var database = await StoreTarget.StartAsync(new MongoTarget());
        var url = $"mongodb://127.0.0.1:{database.Port}/?replicaSet=rs0";
        await using var source = new MongoCapture(database.Database, url, "");
        await source.RunAsync([.. "ab".Select(
            name => $"{{insert: '{name}', documents: [{{_id: 1, cents: NumberLong(100)}}, {{_id: 2, cents: 100}}]}}")]);
        source.Properties["connector.class"] = "io.debezium.connector.mongodb.MongoDbConnector";
        await using var server = await MillraceServer.Start();
        await FollowAsync(server, source.Properties, $"bank.{source.Name}",
            "(_id int PRIMARY KEY, cents numeric) WITH (format = 'debezium-json'",
            isLast => source.RunAsync(isLast ? """
                [{delete: 'a', deletes: [{q: {_id: 2}, limit: 1}]}, {insert: 'b', documents: [{_id: 3, cents: 100}]}]
                """ : """
                [{update: 'a', updates: [{q: {_id: 1}, u: {$inc: {cents: -1}}}]},
                 {update: 'b', updates: [{q: {_id: 1}, u: {$inc: {cents: 1}}}]}]
                """));
    }

    private static async Task<string> RunAsync(MillraceServer server, string sql)
    {
        using var http = SecuredHttp.Client($"http://{server.Http}");
        var (status, body) = await http.Send("POST /sql", sql);
        Assert.True(status == HttpStatusCode.OK, $"{body}\n{server.Errors}");
        return body.TrimEnd();
    }

    /// <param name="definition">A table's columns and options, up to where the topic follows.</param>
    /// <param name="commit">Commits a transfer, or with true the move of row 2 from a to b.</param>
    private static async Task FollowAsync(MillraceServer server, Dictionary<string, string> properties, string prefix,
        string definition, Func<bool, Task> commit)
    {
        (properties["topic.prefix"], properties["provide.transaction.metadata"]) = ("bank", "true");
        properties.Remove("name");
        var options = string.Join(", ", properties.Select(it => $"'{it.Key}' = '{it.Value}'"));
        await RunAsync(server, $"CREATE SOURCE bank WITH ({options})");
        foreach (var table in "ab")
        {
            await Poll.Until(async () => (await SqlClient.ReadAsync(server.Bootstrap, $"{prefix}.{table}")).Count >= 2,
                () => server.Errors);
            await RunAsync(server, $"CREATE TABLE {table} {definition}, topic = '{prefix}.{table}')");
        }
        await RunAsync(server, """
            CREATE MATERIALIZED VIEW total AS SELECT (ina + inb)::int AS cents, ina::int
            FROM (SELECT sum(cents) AS ina FROM a) a, (SELECT sum(cents) AS inb FROM b) b
            """);

        // Each transaction gets an epoch of its own, in which its two events could be seen apart.
        var answers = new List<JsonElement>();
        for (var i = 1; i <= Transfers + 1; i++)
        {
            await commit(i > Transfers);
            var expected = i > Transfers ? 100 - Transfers : 200 - i;
            await Poll.Until(async () =>
            {
                var records = await SqlClient.ReadAsync(server.Bootstrap, "total");
                answers = records.ConvertAll(record => JsonElement.Parse(record.Value));
                return answers[^1].GetProperty("ina").GetInt32() == expected;
            }, () => $"{answers[^1]}\n{server.Errors}");
        }
        Assert.All(answers, answer => Assert.Equal(400, answer.GetProperty("cents").GetInt32()));
        Assert.DoesNotMatch("is applied with|records are dropped", server.Errors);
    }
}
