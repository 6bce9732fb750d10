using System.Text;
using System.Text.Json;
using Millrace.Shared;

namespace Millrace.Integration.Connect;

/// <summary>Bodies, limits and references of the REST API. The connectors' database is not there.</summary>
public sealed class RestInputTests
{
    private const string Required = """
        "topic.prefix":"a","database.hostname":"127.0.0.1","database.port":1,"database.user":"u","database.dbname":"d"
        """;

    private const StringComparison Exact = StringComparison.Ordinal;

    [Fact]
    public async Task BodiesAreReadRightlyOrRefusedWithTheCause()
    {
        await using var server = await MillraceServer.Start();
        var many = string.Join(',', Enumerable.Range(0, 10_001).Select(i => $"\"driver.{i}\":1"));
        (int Code, string Text, byte[] Body)[] cases =
        [
            (201, "\"a.b.c,a.b.d\"", Body("array", """ "column.exclude.list":["a.b.c","a.b.d"] """)),
            (201, "no_data", Body("twice", """ "snapshot.mode":"initial","snapshot.mode":"no_data" """)),
            (201, "bom", [.. Encoding.UTF8.Preamble, .. Body("bom", "\"tasks.max\":1")]),
            (201, "utf16", [0xFF, 0xFE, .. Body("utf16", "\"tasks.max\":1", Encoding.Unicode)]),
            (201, "large", Body("large", $"\"driver.x\":\"{new string('x', 985_000)}\"")),
            (400, "not UTF-8", Body("latin1", "\"table.include.list\":\"é\"", Encoding.Latin1)),
            (400, "line 2, column", Body("escape", "\n\"table.include.list\":\"a\\.b\"")),
            (400, "nested more than 16", Body("deep", $"\"x\":{new string('[', 100)}")),
            (400, "limit is 255", Body(new string('n', 40_000), "\"tasks.max\":1")),
            (400, "limit is 10000", Body("many", many)),
            (413, "limit of 990000", Body("stored", $"\"driver.x\":\"{new string('é', 200_000)}\"")),
            (413, "limit of 1048576", Body("huge", $"\"driver.x\":\"{new string('x', 2_000_000)}\"")),
        ];
        foreach (var (code, text, body) in cases)
        {
            var response = await SendAsync(server, HttpMethod.Post, "connectors", body, isChunked: code == 413);
            Assert.Equal((code, text), (response.Code, response.Text.Contains(text, Exact) ? text : response.Text));
        }
        await Poll.Until(() => Task.FromResult(server.Errors.Contains("snapshot.mode is given twice", Exact)),
            () => server.Errors);

        var validated = await SendAsync(server, HttpMethod.Put, "connector-plugins/p/config/validate",
            Body("v", """ "slot.nme":"a","tasks.max":"x","database.password":"hunter2" """));
        Assert.Equal(2, JsonElement.Parse(validated.Text).GetProperty("error_count").GetInt32());
        Assert.Contains("Did you mean slot.name?", validated.Text, Exact);
        Assert.DoesNotContain("hunter2", validated.Text, Exact);
    }

    /// <summary>The tests' composite image loads Npgsql at once. The published program keeps that outside its image.
    /// </summary>
    [Fact]
    public async Task PluginIsLoadedOnFirstUseAndDescribesItsProperties()
    {
        await using var server = await MillraceServer.StartProgram(MillraceServer.Built);
        Assert.Contains("PostgresConnector", (await SendAsync(server, HttpMethod.Get, "connector-plugins", [])).Text);
        Assert.Equal("[]", (await SendAsync(server, HttpMethod.Get, "connectors", [])).Text);
        Assert.Empty(await OptionalAssembliesAsync());

        var validated = await SendAsync(server, HttpMethod.Put, "connector-plugins/PostgresConnector/config/validate",
            Body("v", """ "tasks.max":1 """));
        var definitions = JsonElement.Parse(validated.Text).GetProperty("configs").EnumerateArray()
            .Select(config => config.GetProperty("definition")).ToDictionary(
                definition => $"{definition.GetProperty("name")}",
                definition => ($"{definition.GetProperty("type")}", definition.GetProperty("required").GetBoolean()));
        Assert.Equal(("STRING", true), definitions["topic.prefix"]);
        Assert.Equal(("INT", false), definitions["database.port"]);
        Assert.Equal(("PASSWORD", false), definitions["database.password"]);
        Assert.Equal(("BOOLEAN", false), definitions["slot.failover"]);
        Assert.Equal(("LIST", false), definitions["table.include.list"]);
        Assert.Contains("Millrace.Connect.Postgres.dll", await OptionalAssembliesAsync());

        async Task<string[]> OptionalAssembliesAsync()
        {
            string[] optional =
            [
                "Millrace.Connect.Postgres.dll", "Npgsql.dll", "Millrace.Bench.dll", "Avro.dll",
                "Millrace.ObjectStores.dll", "AWSSDK.Core.dll",
            ];
            var maps = await File.ReadAllTextAsync(
                $"/proc/{server.Process.Id}/maps", TestContext.Current.CancellationToken);
            return [.. optional.Where(name => maps.Contains(name, Exact))];
        }
    }

    [Fact]
    public async Task OnlyAllowedReferencesAreResolvedAndTheyAreShownAsReferences()
    {
        await using var server = await MillraceServer.StartWithEnvironment("SHOP_BATCH=17", "OTHER=1",
            "KAFKA_CONFIG_PROVIDERS=env", "KAFKA_CONFIG_PROVIDERS_ENV_PARAM_ALLOWLIST_PATTERN=SHOP_.*");
        var refused = await SendAsync(
            server, HttpMethod.Post, "connectors", Body("a", """ "database.password":"${env:OTHER}" """));
        Assert.Equal(400, refused.Code);
        Assert.Contains("config.providers.env.param.allowlist.pattern", refused.Text, Exact);

        var created = await SendAsync(server, HttpMethod.Post, "connectors", Body("a", """
            "max.queue.size":"${env:SHOP_BATCH}","column.mask.hash.SHA-256.with.salt.hunter2":"a.b.c"
            """));
        Assert.Equal(201, created.Code);
        Assert.DoesNotContain("hunter2", created.Text, Exact);
        Assert.DoesNotContain("config.providers", server.Errors, Exact);
        await using (var preflight = MillraceServer.Run("cdc", "preflight", "a", "--bootstrap", server.Bootstrap))
        {
            Assert.Equal(2, await preflight.Exit(TestContext.Current.CancellationToken));
            Assert.Contains("--config FILE", preflight.Errors, Exact);
        }
        var settings = Path.GetTempFileName();
        await File.WriteAllTextAsync(settings, $"log.dirs={server.Data}\n", TestContext.Current.CancellationToken);
        await using (var preflight =
            MillraceServer.Run("cdc", "preflight", "a", "--bootstrap", server.Bootstrap, "--config", settings))
        {
            // With the server's key the command decrypts the connector, and reaches its reference.
            Assert.Equal(2, await preflight.Exit(TestContext.Current.CancellationToken));
            await Poll.Until(() => preflight.Errors.Contains("${env:SHOP_BATCH}", Exact), () => preflight.Errors);
        }
        File.Delete(settings);
        await server.Kill();
        await server.StartAgain();
        await Poll.Until(async () => (await SendAsync(server, HttpMethod.Get, "connectors/a/status", []))
            .Text.Contains("RESTARTING", Exact), () => server.Errors);
        var patched = await SendAsync(server, HttpMethod.Patch, "connectors/a/config",
            """{"column.mask.hash.SHA-256.with.salt.hunter2":null}"""u8.ToArray());
        Assert.Contains("${env:SHOP_BATCH}", patched.Text, Exact);
        Assert.DoesNotContain("column.mask", patched.Text, Exact);
    }

    private static byte[] Body(string name, string more, Encoding? encoding = null) =>
        (encoding ?? Encoding.UTF8).GetBytes($"{{\"name\":\"{name}\",\"config\":{{{Required},{more}}}}}");

    private static async Task<(int Code, string Text)> SendAsync(
        MillraceServer server, HttpMethod method, string path, byte[] body, bool isChunked = false)
    {
        using var client = new HttpClient();
        using var request = new HttpRequestMessage(method, $"http://{server.Http}/{path}");
        request.Content = new ByteArrayContent(body);
        request.Headers.TransferEncodingChunked = isChunked;
        using var response = await client.SendAsync(request, TestContext.Current.CancellationToken);
        return ((int)response.StatusCode,
            await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken));
    }
}
