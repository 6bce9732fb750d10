using System.Text.Json.Nodes;
using Millrace.Connect;
using Millrace.Connect.Http.Search;
using Millrace.Connect.Sinks;
using Millrace.Integration.Commands;
using Millrace.Integration.Connect;
using Millrace.Integration.Pipelines;
using Millrace.Pipelines.Sinks;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;
using Millrace.Shared;
using static Millrace.Integration.Sinks.Stores.StoreRig;

namespace Millrace.Integration.Sinks.Stores;

/// <summary>A pipeline's indices in OpenSearch.</summary>
public sealed class SearchCopyTests(Servers servers, SearchReportTests.Server search)
    : IClassFixture<SearchReportTests.Server>
{
    [Fact(Explicit = true)]
    public async Task AnyJsonArrivesAndARebuildKeepsWhatTheUserHasDefined()
    {
        servers.Require();
        var (postgres, name) = (servers.Postgres, $"s{Guid.NewGuid():N}"[..9]);
        await postgres.CreateDatabaseAsync(name);
        await postgres.SqlAsync(name, """
            CREATE TABLE empty (id int PRIMARY KEY);
            CREATE TABLE docs (id serial PRIMARY KEY, n int DEFAULT 1, title text DEFAULT 'running', meta json);
            INSERT INTO docs (meta) VALUES (E'{"color":\n"red"}'), ('{"color":{"r":1}}'), ('["red"]'), ('"5"'),
              ('null'), (NULL), ('{"_json":1}'), ('{"a":1,"a":2}'), ('"\ud800"'),
              (json_build_object('a', repeat('€', 40000))), ((repeat('[', 99) || repeat(']', 99))::json),
              ((SELECT json_object_agg('k' || i, i) FROM generate_series(1, 2000) i))
            """);
        await SendAsync(HttpMethod.Put, "new_docs", """
            {"settings":{"analysis":{"analyzer":{"own":{"type":"english"}}}},"aliases":{"mine":{}},
            "mappings":{"properties":{"title":{"type":"text","analyzer":"own"}}}}
            """);
        await using var server = await MillraceServer.Start();
        var source = $"postgresql://postgres@127.0.0.1:{postgres.Port}/{name}";
        var target = $"opensearch://127.0.0.1:{(await search.StartAsync()).Port}";
        await server.RunAsync(0, "replicate", source, $"{target}/new?sslmode=disable");
        await server.RunAsync(0, "pipeline", "verify", name);
        Assert.Equal(2, await CountAsync("mine", "meta.color:red OR meta.k2000:2000"));
        Assert.Equal(0, await CountAsync("new_empty"));

        await SendAsync(HttpMethod.Put, "new_docs/_doc/stale", "{}");
        await postgres.SqlAsync(name, "ALTER TABLE docs ALTER n TYPE text USING 'n' || n");
        await Poll.Until(async () => await InProcess.Try("", "pipeline", "status", name, "--http", server.Http)
            is (not 0, var output, var errors) && (output + errors).Contains(
                "would delete 1 row that only the target has", StringComparison.Ordinal), () => server.Errors);
        await server.RunAsync(0, "pipeline", "resync", name, "--tables", "public.docs", "--wait");
        await server.RunAsync(0, "pipeline", "verify", name);
        Assert.Equal(1, await CountAsync("mine", "title:run AND n:n1 AND meta.color:red"));
        var rebuilt = await IndexAsync("new_docs");
        Assert.StartsWith("new_docs-millrace-", rebuilt, StringComparison.Ordinal);

        await postgres.SqlAsync(name, """ALTER TABLE docs ADD more jsonb; UPDATE docs SET more = '{"a":7}'""");
        await server.RunAsync(0, "pipeline", "verify", name);
        Assert.Equal((12, rebuilt), (await CountAsync("mine", "more.a:7"), await IndexAsync("new_docs")));

        // A cluster without the position is one from the past.
        await SendAsync(HttpMethod.Delete, "new_docs/_doc/1");
        await SendAsync(HttpMethod.Delete, "millrace-deleted");
        await Poll.Until(async () => !(await SendAsync(HttpMethod.Get, "new_docs")).AsObject().ContainsKey(rebuilt),
            () => server.Errors);
        await server.RunAsync(0, "pipeline", "verify", name);
        await server.RunAsync(0, "pipeline", "delete", name);
    }

    [Fact(Explicit = true)]
    public async Task NamedMembersOfJsonCompareAsNumbersAndOtherJsonColumnsGetAHint()
    {
        await using var scene = await StepScene.StartAsync(servers, """
            CREATE TABLE goods (id int PRIMARY KEY, typed jsonb, flat jsonb);
            INSERT INTO goods VALUES (1, '{"price":9,"color":"red"}', '{"price":9}'), (2, '[]', NULL)
            """);
        var url = $"opensearch://127.0.0.1:{(await search.StartAsync()).Port}/ranges?sslmode=disable"
            + "&json.numbers=typed.price&json.keywords=typed.color";

        var checks = await scene.Server.RunAsync(0, "replicate", scene.Source.Url, url, "--no-topics");
        await scene.ChangeAsync("""INSERT INTO goods VALUES (3, '{"price":100.5}', '{"price":100.5}')""");

        Assert.Matches(@"(?s)misses 100: \S*goods \(flat\).*json\.numbers=", checks);
        Assert.Equal(1, await CountAsync("ranges_goods", "typed.price:>50"));
        Assert.Equal(1, await CountAsync("ranges_goods", "typed.price:>50 AND id:3"));
        Assert.Equal(1, await CountAsync("ranges_goods", "typed.color:red"));
        await scene.CommandAsync(0, "delete");
    }

    [Theory(Explicit = true)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ACopyRemovesStaleDocumentsAndAFrozenTaskBringsNoneBack(bool isManaged)
    {
        await using var rig = new StoreRig(
            new SearchSink(), (await search.StartAsync()).Properties, $"index.managed={isManaged}");
        var (frozen, stale) = (await rig.OpenAsync(), rig.Record("1", "{}"));
        var table = new SinkTable(rig.Topic, rig.Partition);
        await WriteAsync(frozen, stale);
        await using var interrupted = await LoadAsync(rig, table, "2");
        await using var load = await LoadAsync(rig, table, "3");
        Assert.Equal(isManaged ? 1 : 3, await CountAsync(rig.Topic));

        await load.SwapAsync(Cancellation);
        await WriteAsync(frozen, stale);
        Assert.Equal(isManaged, await Record.ExceptionAsync(() => interrupted.SwapAsync(Cancellation)) is not null);

        Assert.Equal((1, 1), (await CountAsync(rig.Topic), await CountAsync(rig.Topic, "_id:3")));
        Assert.Equal(isManaged, await IndexAsync(rig.Topic) != rig.Topic);
    }

    [Fact(Explicit = true)]
    public async Task AHostedClusterGetsSignedRequestsAndItsOwnTypes()
    {
        await using var hosted = new HostedSearch((await search.StartAsync()).Port);
        await hosted.StartAsync();
        await using var rig = new StoreRig(new SearchSink(), hosted.Properties,
            "index.managed=true", "json.objects=true", "deleted.index=hosted");
        var table = new SinkTable(rig.Topic, rig.Partition)
        {
            Row = Schema.Struct("row", null, new Field("j", Schema.String.Named("io.debezium.data.Json")),
                new Field("v", Schema.ArrayOf(Schema.Double).Named("io.debezium.data.DoubleVector"))),
            Definition = new TableDefinition("public", "t", [new(1, "j", "jsonb"), new(2, "v", "vector(3)")], []),
        };
        var ids = new HashSet<string?>();
        foreach (var key in (string[])["1", "2"])
        {
            await using var load = await LoadAsync(rig, table, key);
            await load.SwapAsync(Cancellation);
            Assert.True(ids.Add(await (await rig.OpenAsync()).TableIdAsync(rig.Topic, Cancellation)));
        }
        await WriteAsync(await rig.OpenAsync(), rig.Truncate());

        Assert.Equal(0, await CountAsync(rig.Topic));
        Assert.Contains("\"dims\":3", hosted.Vector, StringComparison.Ordinal);
        Assert.DoesNotContain(rig.Found, name => name is "json_as_text" or "vector_as_numbers");
        await using var wrong = new StoreRig(new SearchSink(), hosted.Properties, "aws.secret_access_key=other");
        await Assert.ThrowsAsync<ConnectorException>(wrong.FindingsAsync);
    }

    [Fact]
    public async Task WithoutAKeyNothingIsSignedForAServerThatIsNotAmazons()
    {
        await using var rig = new StoreRig(new SearchSink(), [], "connection.url=https://127.0.0.1:1", "aws.region=r");
        Assert.Null(AmazonLogin.Of(new SearchSettings(rig.Config)));
    }

    /// <summary>The variables stay set: no test may use the machine's credentials or a metadata service.</summary>
    [Fact]
    public async Task WithoutCredentialsARequestStaysUnsignedWithAWarning()
    {
        foreach (var name in Environment.GetEnvironmentVariables().Keys.Cast<string>())
            Assert.SkipWhen(name.Split('_') is ["AWS", "ACCESS" or "CONTAINER" or "WEB", ..], $"{name} is set.");
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        Environment.SetEnvironmentVariable("AWS_PROFILE", "millrace-absent");
        await using var rig = new StoreRig(new SearchSink(), [], "connection.url=https://127.0.0.1:1", "aws.region=r");
        var login = new AmazonLogin(rig.Config, finding => rig.Found.Add(finding.Name));
        using var request = new HttpRequestMessage();

        await login.SignAsync(request, new Uri("https://127.0.0.1:1/a"), Cancellation);
        await login.SignAsync(request, new Uri("https://127.0.0.1:1/b"), Cancellation);

        Assert.Empty(request.Headers);
        Assert.Equal(["requests_unsigned"], rig.Found);
    }

    private static async Task<ITableLoad> LoadAsync(StoreRig rig, SinkTable table, string key)
    {
        var row = rig.Record(key, "{}");
        var tables = ((ITableSinkTask)await rig.OpenAsync()).Tables!;
        var load = await tables.BeginLoadAsync(table, new LoadOrder(row.Version), Cancellation);
        await load.WriteAsync(new SinkBatch([row], []), Cancellation);
        await load.CompleteAsync(Cancellation);
        return load;
    }

    private async Task<JsonNode> SendAsync(HttpMethod method, string path, string? body = null) =>
        await (await search.StartAsync()).SendAsync(method, path, body);

    private async Task<string> IndexAsync(string name) =>
        Assert.Single((await SendAsync(HttpMethod.Get, $"{name}*")).AsObject()).Key;

    private async Task<int> CountAsync(string index, string query = "*")
    {
        await SendAsync(HttpMethod.Post, $"{index}/_refresh");
        return (int)(await SendAsync(HttpMethod.Get, $"{index}/_count?q={Uri.EscapeDataString(query)}"))["count"]!;
    }
}
