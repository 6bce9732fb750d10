using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Integration.Commands;
using Millrace.Integration.Connect;
using Millrace.Integration.Pipelines;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Shared;

namespace Millrace.Integration.Views;

/// <summary><c>status</c> and <c>verify</c> for each kind of object, on a server without a SQL port.</summary>
public sealed class StatusTests
{
    private MillraceServer _server = null!;

    [Fact]
    public async Task EachKindOfObjectIsListedAndVerified()
    {
        PrivatePostgres.Require();
        await using var postgres = await PrivatePostgres.StartAsync();
        await using var server = _server = await MillraceServer.Start();
        Assert.Contains("nothing to show", await RunAsync(0, "status"));
        await CreateObjectsAsync(postgres);
        await AwaitListAsync("pipeline shop", "stream events", "source shop", "view log", "connector loader");

        await NamesAreChosenAndSuggestedAsync();
        await AllAreVerifiedAsync();
        await AChangedTargetIsFoundAndRepairedAsync(postgres);
        await AFailedSinkFailsStatusAndDoctorAsync();
        await ACutoverIsShownAsync();
    }

    [Fact]
    public async Task ASourceOfMySqlIsComparedWithItsMasksAndFilters()
    {
        await using var database = await PrivateMySql.StartWithBinlogAsync("mysql");
        await database.ScriptAsync("""
            CREATE TABLE t (id int PRIMARY KEY, name varchar(9), secret text, price decimal(6, 2), made datetime(3));
            INSERT INTO t VALUES (1, 'tea', 'a', 1.50, now(3)), (2, 'milk', 'b', NULL, NULL), (30, 'jam', 'c', 2, NULL)
            """);
        await using var server = _server = await MillraceServer.Start();
        await SqlAsync($"CREATE SOURCE shop FROM 'mysql://root@127.0.0.1:{database.Port}/shop' FOR ALL TABLES "
            + "WITH (mask = 't.secret', \"where\" = 't:id < 10');"
            + "CREATE MATERIALIZED VIEW names AS SELECT name FROM t");
        await database.ScriptAsync("INSERT INTO t VALUES (3, 'salt', 'd', 0.10, now(3)), (40, 'oil', 'e', 9, NULL)");
        Assert.Contains("t: equal, with 3 row(s)", await RunAsync(0, "verify", "shop"));

        await database.ScriptAsync("SET sql_log_bin = 0; UPDATE t SET name = 'rum' WHERE id = 2");
        Assert.Contains("only in the database: (2, rum, ***, NULL, NULL)", await RunAsync(1, "verify", "shop"));
        Assert.Contains("ALTER SOURCE \"shop\" RESYNC", await RunAsync(1, "status", "names"));
        Assert.Contains("view names: not compared", await RunAsync(1, "verify", "names"));

        await SqlAsync("ALTER SOURCE shop RESYNC; FLUSH");
        await RunAsync(0, "verify", "shop");
        await RunAsync(0, "status");
    }

    [Fact]
    public async Task AWatchShowsANewObjectAndEndsAtASignal()
    {
        await using var server = _server = await MillraceServer.Start();
        await using var watch = MillraceServer.Run("status", "--watch", "--http", server.Http);
        await AwaitLineAsync("nothing to show");
        await SqlAsync("CREATE STREAM s (n int); CREATE MATERIALIZED VIEW total AS SELECT sum(n) FROM s");
        await AwaitLineAsync("total");
        Assert.Equal(0, await watch.Terminate());

        async Task AwaitLineAsync(string text)
        {
            using var deadline = ChildProcess.Deadline();
            while (await watch.Output.ReadLineAsync(deadline.Token) is var line && line?.Contains(text) != true)
                Assert.NotNull(line);
        }
    }

    private async Task CreateObjectsAsync(PrivatePostgres postgres)
    {
        foreach (var database in new[] { "shop", "copy", "events", "loaded" })
            await postgres.CreateDatabaseAsync(database);
        await postgres.SqlAsync("shop", "CREATE TABLE orders (id int PRIMARY KEY, total numeric(8, 2));"
            + "INSERT INTO orders VALUES (1, 1.50), (2, 2.25)");
        await postgres.SqlAsync("events", "CREATE TABLE clicks (id int PRIMARY KEY); INSERT INTO clicks VALUES (1)");
        var url = $"postgresql://postgres@127.0.0.1:{postgres.Port}";
        await RunAsync(0, "replicate", $"{url}/shop", $"{url}/copy");
        await RunAsync(0, "stream", $"{url}/events", "--events", "debezium");
        await SqlAsync($"CREATE SOURCE shop FROM '{url}/shop' FOR ALL TABLES;"
            + "CREATE MATERIALIZED VIEW log AS SELECT sum(total) FROM orders");
        await SendAsync("PUT /connectors/loader/config", JsonSerializer.Serialize(new Dictionary<string, string>
        {
            ["connector.class"] = "io.debezium.connector.jdbc.JdbcSinkConnector",
            ["topics"] = "events.public.clicks",
            ["connection.url"] = $"jdbc:postgresql://127.0.0.1:{postgres.Port}/loaded?user=postgres",
            ["insert.mode"] = "upsert",
            ["primary.key.mode"] = "record_key",
            ["schema.evolution"] = "basic",
        }));
    }

    private async Task NamesAreChosenAndSuggestedAsync()
    {
        Assert.Equal(["pipeline shop", "source shop"], await ListAsync("shop"));
        Assert.Equal(["source shop"], await ListAsync("source/shop"));
        Assert.Contains("\"orders\" ( \"id\" integer NOT NULL, \"total\"", await RunAsync(0, "status", "shop"));
        Assert.Contains("a part of pipeline shop and source shop", await RunAsync(5, "status", "shop-source"));
        string[][] misspelt = [["status", "shp"], ["verify", "shp"], ["pipeline", "status", "shp"]];
        foreach (var command in misspelt)
            Assert.Contains("Did you mean shop?", await RunAsync(5, command));
        Assert.Contains("Did you mean loader?", await RunAsync(5, "connector", "pause", "loder"));
        string[][] withoutPrefix = [["consume", "orders", "--exit"], ["topic", "trim", "orders", "--before", "1"]];
        foreach (var command in withoutPrefix)
        {
            var (code, _, errors) = await InProcess.Try("", [.. command, "-b", _server.Bootstrap]);
            Assert.True(code == 5 && errors.Contains("Did you mean shop.public.orders?"), $"{code}: {errors}");
        }
    }

    private async Task AllAreVerifiedAsync()
    {
        Assert.Contains("verify pipeline/log", (await InProcess.Try("", "verify", "log")).Errors);
        foreach (var name in new[] { "shop", "events", "view/log" })
            await RunAsync(0, "verify", name);
        await Poll.Until(async () => (await TryAsync("verify", "loader")).Code == 0, () => _server.Errors);

        // The times last across a restart. A connector keeps none.
        await _server.Terminate();
        await _server.StartAgain();
        await AwaitListAsync("pipeline shop equal", "stream events equal", "source shop equal", "view log equal",
            "connector loader");
    }

    private async Task AChangedTargetIsFoundAndRepairedAsync(PrivatePostgres postgres)
    {
        await postgres.SqlAsync("copy", "UPDATE orders SET total = 9 WHERE id = 2");
        var verdicts = JsonNode.Parse(await RunAsync(1, "verify", "shop", "-o", "json"))!.AsArray();
        Assert.Equal(["pipeline false", "source true"], verdicts.Select(it => $"{it!["kind"]} {it["is_equal"]}"));
        Assert.Contains("Wrong result in pipeline shop", await RunAsync(1, "status", "shop"));
        await RunAsync(0, "status", "source/shop");

        Assert.Contains("--repair has no effect on source shop", await RunAsync(0, "verify", "shop", "--repair"));
        await Poll.Until(async () => (await TryAsync("status")).Code == 0, () => _server.Errors);
    }

    private async Task AFailedSinkFailsStatusAndDoctorAsync()
    {
        await InProcess.Run("key:no row\n", "produce", "events.public.clicks", "-k", ":", "-b", _server.Bootstrap);
        await Poll.Until(async () => (await TryAsync("status", "loader")).Code == 1, () => _server.Errors);
        string[] doctor = ["doctor", "-b", _server.Bootstrap, "--http", _server.Http];
        string[] outputs =
        [
            await RunAsync(1, "status"), await PipelineCommands.RunAsync(0, doctor),
            await PipelineCommands.RunWithAsync("MILLRACE_COMPATIBILITY=0.7", 1, doctor),
        ];
        foreach (var output in outputs)
        {
            Assert.Contains("Connector loader has failed", output);
            Assert.Contains("millrace connector restart loader", output);
        }
    }

    private async Task ACutoverIsShownAsync()
    {
        Assert.DoesNotContain("cut over", await RunAsync(0, "pipeline", "status", "shop"));
        await RunAsync(0, "pipeline", "cutover", "shop");
        await Poll.Until(async () => (await TryAsync("status")).Text.Contains("following, cut over"), () => "");
        Assert.Contains("cut over", (await TryAsync("pipeline", "status", "shop")).Text);
        await RunAsync(0, "pipeline", "cutover", "shop", "--undo");
        await Poll.Until(async () => !(await TryAsync("status")).Text.Contains("cut over"), () => "");
    }

    /// <summary>Waits until exactly these objects exist, and all are healthy.</summary>
    /// <param name="expected">Each ends with "equal" if it was verified. A pipeline also compares by itself.</param>
    private async Task AwaitListAsync(params string[] expected)
    {
        var last = (Code: 0, Text: "");
        await Poll.Until(async () => (last = await TryAsync("status", "-o", "json")).Code == 0
            && JsonNode.Parse(last.Text)!.AsArray() is var objects && objects.Count == expected.Length
            && objects.Zip(expected).All(it => Describe(it.First!).StartsWith(it.Second, StringComparison.Ordinal)),
            () => last.Text);

        static string Describe(JsonNode found) =>
            $"{found["kind"]} {found["name"]}{(found["equal_at"] is null ? "" : " equal")}";
    }

    private async Task<IEnumerable<string>> ListAsync(string name) =>
        JsonNode.Parse(await RunAsync(0, "status", name, "-o", "json"))!.AsArray()
            .Select(it => $"{it!["kind"]} {it["name"]}");

    private Task SqlAsync(string statements) => SendAsync("POST /sql", statements);

    private async Task SendAsync(string route, string body)
    {
        using var http = SecuredHttp.Client($"http://{_server.Http}");
        var response = await http.Send(route, body);
        Assert.True(response.Status is HttpStatusCode.OK or HttpStatusCode.Created, response.Body);
    }

    private async Task<(int Code, string Text)> TryAsync(params string[] arguments)
    {
        var (code, output, errors) = await InProcess.Try("", [.. arguments, "--http", _server.Http]);
        return (code, output + errors);
    }

    private async Task<string> RunAsync(int expected, params string[] arguments)
    {
        var (code, text) = await TryAsync(arguments);
        Assert.True(code == expected, $"{string.Join(' ', arguments)} ended with {code}: {text}");
        return text;
    }
}
