using System.Text.Json.Nodes;
using Confluent.Kafka;
using Millrace.Admin;
using Millrace.Admin.Topics;
using Millrace.Client;
using Millrace.Integration.Connect;
using Millrace.Shared;
using Npgsql;

namespace Millrace.Integration.Portable;

/// <summary>The Windows build under Wine, with PostgreSQL and the clients on Linux.</summary>
public sealed class WindowsTests(Wine wine) : IClassFixture<Wine>
{
    private const string Rows = "SELECT string_agg(concat_ws(' ', id, status, total), ',' ORDER BY id) FROM orders";

    private readonly string _data = wine.NewPath();
    private readonly string _kafka = $"127.0.0.1:{FreePort.Next()}";
    private readonly string _http = $"127.0.0.1:{FreePort.Next()}";
    private readonly string _sql = $"127.0.0.1:{FreePort.Next()}";

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    private string[] Variables =>
        [$"MILLRACE_BOOTSTRAP={_kafka}", $"MILLRACE_HTTP_URL=http://{_http}", $"MILLRACE_SQL_ADDRESS={_sql}"];

    [Fact]
    public async Task UpCopiesADatabaseAndServesAViewAcrossAKill()
    {
        await wine.ProgramAsync();
        await using var postgres = await PrivatePostgres.StartAsync();
        await postgres.CreateDatabaseAsync("shop");
        await postgres.CreateDatabaseAsync("copy");
        await postgres.SqlAsync("shop", """
            CREATE TABLE orders (id int PRIMARY KEY, status text, total int);
            INSERT INTO orders SELECT id, 'päid', 2 FROM generate_series(1, 100) id
            """);
        var url = $"postgresql://postgres@127.0.0.1:{postgres.Port}";
        string[] up = ["up", "--data", $"Z:{_data}", "--kafka", _kafka, "--http", _http, "--sql", _sql];

        Assert.Contains("The server is running.", await RunAsync(up));
        await RunAsync("replicate", $"{url}/shop", $"{url}/copy");
        await RunAsync("stream", $"{url}/shop");
        await RunAsync("sql", $"CREATE SOURCE live FROM '{url}/shop' FOR ALL TABLES");
        await RunAsync("sql", "CREATE MATERIALIZED VIEW sales AS SELECT status, sum(total) FROM orders GROUP BY 1");
        Assert.Matches(@"päid\W+200", await RunAsync("sql", "SELECT * FROM sales"));
        using var http = new HttpClient();
        Assert.Contains("<html", await http.GetStringAsync($"http://{_http}/ui", Cancellation));

        var state = JsonNode.Parse(await File.ReadAllTextAsync($"{_data}/up.json", Cancellation))!;
        const string InUse = "A process has the directory open";
        Assert.Contains(InUse, await RunAsync("log", "verify", $"Z:{_data}"));
        await wine.KillAsync((int)state["Process"]!["Id"]!);
        Assert.DoesNotContain(InUse, await RunAsync("log", "verify", $"Z:{_data}"));
        await postgres.SqlAsync("shop", "INSERT INTO orders VALUES (101, 'päid', 5); DELETE FROM orders WHERE id = 1");
        Assert.Contains("The server is running.", await RunAsync(up));

        await RunAsync("pipeline", "wait", "shop");
        Assert.Equal(
            await postgres.ScalarAsync<string>("shop", Rows), await postgres.ScalarAsync<string>("copy", Rows));
        await RunAsync("verify", "shop");
        await RunAsync("sql", "FLUSH");
        await using (var views = NpgsqlDataSource.Create($"Host={_sql};Username=millrace;Database=millrace"))
            Assert.Equal(203L, await views.CreateCommand("SELECT sum FROM sales").ExecuteScalarAsync(Cancellation));
        await RunAsync("pipeline", "wait", "shop_events");
        Assert.Equal(102, TopicReader.Read(_kafka, ["shop_events.public.orders"]).Count(it => it.Value is not null));
        var first = await RunAsync("consume", "shop_events.public.orders", "--from-beginning", "--max", "1");
        Assert.Contains("\"total\":2", first);

        await RunAsync("sql", "DROP SOURCE live CASCADE");
        await RunAsync("pipeline", "delete", "shop_events");
        await RunAsync("pipeline", "delete", "shop");
        Assert.Contains("The server is stopped.", await RunAsync("down", "--data", $"Z:{_data}"));
        Assert.Contains("No errors.", await RunAsync("log", "verify", $"Z:{_data}"));
        Assert.DoesNotContain(" ERROR ", await File.ReadAllTextAsync($"{_data}/up.log", Cancellation));
    }

    [Fact]
    public async Task KillsUnderLoadLoseNothing()
    {
        // The test reads the history of the group's commits, which the cleaner removes sooner than Wine serves it.
        await using var server = await StartAsync([.. Faults.Load.Settings, "--set", "log.cleaner.backoff.ms=3600000"]);

        await BackendTests.AssertThatKillsLoseNothing(server, kills: 3, async () =>
        {
            await server.Kill();
            await wine.RebootAsync();
        });
    }

    [Fact]
    public async Task TopicsAreCompactedAndDeleted()
    {
        await using var server = await StartAsync("--set", "log.cleaner.backoff.ms=100");
        using var admin = new KafkaCluster(server.Bootstrap);
        Dictionary<string, string> configs = new() { ["cleanup.policy"] = "compact", ["max.compaction.lag.ms"] = "9" };
        var topic = new NewTopic("prices") { Configs = configs };

        // Each round replaces the first segment again, while the one that it has replaced before is still open.
        await admin.Topics.CreateAsync(topic, cancellation: Cancellation);
        for (var round = 0; round < 3; round++)
            await ProduceUntilCompactedAsync(server, $"round {round}");
        await admin.Topics.DeleteAsync(["prices"], Cancellation);
        await Poll.Until(() => Directory.GetDirectories(_data, "prices*").Length == 0, () => server.Errors);
        await admin.Topics.CreateAsync(topic, cancellation: Cancellation);
        await ProduceUntilCompactedAsync(server, "in the new topic");

        var refusal = await Assert.ThrowsAsync<ClusterException>(
            () => admin.Topics.CreateAsync(new NewTopic("PRICES"), cancellation: Cancellation));
        Assert.Contains("differ only in case", refusal.Message);
        Assert.DoesNotMatch(" (WARN|ERROR) ", server.Errors);
    }

    [Fact]
    public async Task ANodeIsBackedUpToADriveAndRestored()
    {
        var store = Directory.CreateDirectory(wine.NewPath());
        var secret = wine.NewPath();
        await File.WriteAllTextAsync(secret, $"url=file:///Z:{store}", Cancellation);
        await using var server = await StartAsync(
            "--set", "remote.log.storage.system.enable=true",
            "--set", $"remote.log.storage.url=${{file:Z:{secret}:url}}");
        using var http = new HttpClient();

        using var response = await http.PostAsync($"http://{server.Http}/backup", null, Cancellation);

        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync(Cancellation));
        await server.Kill();
        var restored = wine.NewPath();
        var (code, output) = await wine.RunAsync([], "restore", $"file:///Z:{store}", "--data", $"Z:{restored}");
        Assert.True(code == 0, output);
        Assert.True(File.Exists($"{restored}/meta.properties"), output);
    }

    [Fact]
    public async Task WhatItCannotDoIsRefused()
    {
        await using var server = await StartAsync();
        string[] second = ["server", "--data", _data, "--kafka", _kafka, "--http", _http];

        await AssertRefusedAsync("is in use by another process", second);
        await AssertRefusedAsync("A cluster needs Linux",
            [.. second, "--set", "controller.quorum.voters=1@127.0.0.1:1,2@127.0.0.1:2,3@127.0.0.1:3"]);
        await AssertRefusedAsync("bench needs Linux", "bench", "limits");
    }

    private static async Task ProduceUntilCompactedAsync(MillraceServer server, string last)
    {
        using var producer = new ProducerBuilder<string, string>(
            new ProducerConfig { BootstrapServers = server.Bootstrap, CompressionType = CompressionType.Gzip }).Build();
        foreach (var value in new[] { new string('x', 1000), last })
            await producer.ProduceAsync("prices", new() { Key = "tea", Value = value }, Cancellation);
        await Poll.Until(
            () => TopicReader.Read(server.Bootstrap, ["prices"]) is [var only] && only.Value == last,
            () => server.Errors);
    }

    private async Task<MillraceServer> StartAsync(params string[] arguments)
    {
        var server = MillraceServer.In(_data, arguments);
        server.Executable = await wine.ProgramAsync();
        await server.StartAgain();
        return server;
    }

    private async Task<string> RunAsync(params string[] arguments)
    {
        var (code, output) = await wine.RunAsync(Variables, arguments);
        var log = await File.ReadAllTextAsync($"{_data}/up.log", Cancellation);
        Assert.True(code == 0, $"{string.Join(' ', arguments)} ended with {code}: {output}\n{log}");
        return output;
    }

    private async Task AssertRefusedAsync(string message, params string[] arguments)
    {
        var (code, output) = await wine.RunAsync([], arguments);
        Assert.Contains(message, output);
        Assert.Equal(2, code);
    }
}
