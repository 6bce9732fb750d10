using System.Net;
using System.Text.Json.Nodes;
using Millrace.Admin.Topics;
using Millrace.Client;
using Millrace.Integration.Http;
using Millrace.Shared;

namespace Millrace.Integration.Feeds;

public sealed partial class FeedTests(FeedServer server, SecuredServer secured) : IClassFixture<FeedServer>
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task RecordsArePostedAndReadByRange()
    {
        await CreateAsync("posted", partitions: 2);
        Assert.Equal(
            ["""{"offsets":[{"partition":1,"offset":0},{"partition":1,"offset":1},{"partition":1,"offset":2}]}"""],
            await server.OkAsync("POST /topics/posted/records", "\ufeff" + """
                {"key": "é\n", "value": {"n":
                    12345678901234567890}, "partition": 1, "timestamp": 1000, "headers": {"a": "b"}}
                [{"key": {"base64": "/w=="}, "value": null, "partition": 1, "timestamp": 2000},
                 {"value": "{broken", "partition": 1, "timestamp": 3000}]
                """.ReplaceLineEndings("\r\n")));
        var lines = await server.OkAsync("GET /topics/posted/records");
        Assert.Equal(
        [
            """{"partition":1,"offset":0,"timestamp":1000,"key":"é\n","value":{"n":    12345678901234567890},"""
                + """ "headers":[{"key":"a","value":"b"}]}""".TrimStart(),
            """{"partition":1,"offset":1,"timestamp":2000,"key":{"base64":"/w=="},"value":null,"headers":[]}""",
            """{"partition":1,"offset":2,"timestamp":3000,"key":null,"value":"{broken","headers":[]}""",
        ], lines);
        Assert.Equal(lines[1..2], await server.OkAsync("GET /topics/posted/records?partition=1&from=1&until=2"));
        Assert.Equal(lines[1..], await server.OkAsync("GET /topics/posted/records?from=1970-01-01T00:00:01.5Z"));
        Assert.Equal(lines[2..], await server.OkAsync("GET /topics/posted/records?from=-1"));
        Assert.Equal(lines[..2], await server.OkAsync("GET /topics/posted/records?limit=2"));

        // What is read without decoding can be posted again unchanged, and the next range starts after it.
        using var first = await server.Http.GetAsync(
            new Uri("/topics/posted/records?decode=false", UriKind.Relative), Cancellation);
        await server.OkAsync("POST /topics/posted/records", await first.Content.ReadAsStringAsync(Cancellation));
        var again = await server.OkAsync(
            $"GET /topics/posted/records?from={first.Headers.GetValues("Millrace-Next").Single()}");
        Assert.Equal(lines.Select(line => line[25..]), again.Select(line => line[25..]));

        // The hashes of these keys are in the tests of Kafka's partitioner.
        var keyed = await server.OkAsync(
            "POST /topics/posted/records?values&key=id", """{"id":"foobar"}{"id":"abc"}""");
        Assert.Equal("""{"offsets":[{"partition":0,"offset":0},{"partition":1,"offset":6}]}""", keyed[0]);
    }

    [Fact]
    public async Task ABadRequestIsRefusedAndWritesNothing()
    {
        const string Post = "POST /topics/strict/records", Good = """{"value":"a"}""";
        await CreateAsync("strict");
        await server.RefusesAsync(400, "Line 2, byte 10", Post, Good + "\n{\"value\":}");
        await server.RefusesAsync(400, "Record 2: field \\\"vaule\\\" is not known", Post, Good + """{"vaule":1}""");
        await server.RefusesAsync(400, "Record 2: the topic has 1 partitions", Post,
            Good + """{"value":1,"partition":1}""");
        await server.RefusesAsync(400, "Record 1", Post, """{"value":"\ud800"}""");
        await server.RefusesAsync(400, "nested more than 100", Post, $"{{\"value\":{new string('[', 200)}");
        await server.RefusesAsync(400, "no records", Post, "[]");
        await server.RefusesAsync(413, "10000 records", Post, string.Concat(Enumerable.Repeat(Good, 10_001)));
        await server.RefusesAsync(413, "4 MiB", Post, Good + new string(' ', 4 << 20));
        await server.RefusesAsync(413, "\"offsets\":[null,null]", Post,
            Good + $"{{\"value\":\"{new string('x', 2 << 20)}\"}}");
        await server.RefusesAsync(404, "no such topic", "POST /topics/missing/records", Good);
        await server.RefusesAsync(400, "form is not a parameter", "GET /topics/strict/records?form=1");
        await server.RefusesAsync(400, "from: must be", "GET /topics/strict/events?from=yesterday");
        await server.RefusesAsync(416, "ends at 0", "GET /topics/strict/records?from=1");
        await server.RefusesAsync(410, "not an id of this topic", "GET /topics/strict/events?last_event_id=x.0:0");
        await server.RefusesAsync(404, "42P01", "GET /views/x%22%20UNION%20SELECT%201/events");
        await server.RefusesAsync(400, "line 2, column 1", "POST /sql", "SELECT\nnothing");
        Assert.Empty(await server.OkAsync("GET /topics/strict/records"));
    }

    [Fact]
    public async Task ATopicResumesAfterTheLastEvent()
    {
        await CreateAsync("followed", partitions: 2);
        await PostAsync("old", 0);
        string id;
        using (var events = await server.FollowAsync("/topics/followed/events"))
        {
            await PostAsync("a", 1);
            await PostAsync("b", 1);
            Assert.Contains("\"value\":\"a\"", await events.NextAsync());
            id = events.LastId;
        }

        await PostAsync("c", 0);
        using (var resumed = await server.FollowAsync("/topics/followed/events?from=earliest", id))
        {
            string[] missed = [await resumed.NextAsync(), await resumed.NextAsync()];
            Assert.Equal(["b", "c"],
                missed.Select(it => $"{JsonNode.Parse(it["message ".Length..])!["value"]}").Order());
        }

        await server.Admin.Topics.DeleteRecordsAsync(new Dictionary<TopicPartition, long>
        {
            [new("followed", 1)] = 2,
        }, Cancellation);
        await PostAsync("d", 1);
        using var late = await server.FollowAsync("/topics/followed/events?partition=1", id);
        Assert.Equal(
            """notice {"message":"followed-1: offsets 1 to 1 were deleted before they were read"}""",
            await late.NextAsync());
        Assert.Contains("\"value\":\"d\"", await late.NextAsync());

        Task PostAsync(string value, int partition) =>
            server.OkAsync("POST /topics/followed/records", $$"""{"value":"{{value}}","partition":{{partition}}}""");
    }

    [Fact]
    public async Task AViewSendsWholeEpochsAndResumes()
    {
        await server.SqlAsync("""
            CREATE TABLE accounts (id int PRIMARY KEY, cents int);
            INSERT INTO accounts VALUES (1, 10), (2, 20);
            CREATE MATERIALIZED VIEW funded AS SELECT * FROM accounts WHERE cents > 0
            """);
        string id;
        using (var events = await server.FollowAsync("/views/funded/events"))
        {
            Assert.Equal($"snapshot {Rows(Upsert(1, 10), Upsert(2, 20))}", await events.NextAsync());
            await server.SqlAsync("INSERT INTO accounts VALUES (1, 30), (2, 0)");
            Assert.Equal($"changes {Rows(Delete(2), Upsert(1, 30))}", await events.NextAsync());
            id = events.LastId;
        }

        await server.SqlAsync("INSERT INTO accounts VALUES (1, 0); FLUSH; INSERT INTO accounts VALUES (3, 30); FLUSH");
        using var resumed = await server.FollowAsync("/views/funded/events", id);
        Assert.Equal($"changes {Rows(Delete(1), Upsert(3, 30))}", await resumed.NextAsync());
        await server.SqlAsync("INSERT INTO accounts VALUES (3, 31)");
        Assert.Equal($"changes {Rows(Upsert(3, 31))}", await resumed.NextAsync());
        using var stale = await server.FollowAsync("/views/funded/events?snapshot=false", id[..^1]);
        Assert.Equal($"snapshot {Rows(Upsert(3, 31))}", await stale.NextAsync());
        Assert.Equal(["""{"id":3,"cents":31}"""], await server.OkAsync("GET /views/funded/rows"));

        static string Rows(params string[] rows) => $$"""{"key":["id"],"rows":[{{string.Join(',', rows)}}]}""";
        static string Upsert(int id, int cents) => $$"""{"_op":"upsert","id":{{id}},"cents":{{cents}}}""";
        static string Delete(int id) => $$"""{"_op":"delete","id":{{id}}}""";
    }

    [Fact]
    public async Task AStreamResumesWithoutRepeats()
    {
        await CreateAsync("ticks");
        await server.SqlAsync("CREATE STREAM ticks (n int)");
        await server.OkAsync("POST /topics/ticks/records?values", """{"n":1}""");
        using var events = await server.FollowAsync("/views/ticks/events?snapshot=false");
        await server.OkAsync("POST /topics/ticks/records?values", """{"n":2}""");
        Assert.Equal("""changes {"key":null,"rows":[{"_diff":1,"n":2}]}""", await events.NextAsync());
        await server.OkAsync("POST /topics/ticks/records?values", """{"n":3}{"n":"x"}""");
        using var resumed = await server.FollowAsync("/views/ticks/events", events.LastId);
        Assert.Equal("""changes {"key":null,"rows":[{"_diff":1,"n":3}]}""", await resumed.NextAsync());
        Assert.StartsWith("""notice {"message":"skipped ticks-0, offset 3""", await resumed.NextAsync());
        Assert.Equal(["""{"n":2}"""], await server.OkAsync("GET /views/ticks/rows?from=1&until=2"));
        Assert.Empty(await server.OkAsync("GET /views/ticks/rows?until=2020-01-01"));
    }

    [Fact]
    public async Task OnlyAListedSiteMayUseOnlyTheFeeds()
    {
        await CreateAsync("shown");
        using var request = new HttpRequestMessage(HttpMethod.Options, "/topics/shown/records");
        request.Headers.Add("Origin", FeedServer.Origin);
        using var preflight = await server.Http.SendAsync(request, Cancellation);
        Assert.Equal([FeedServer.Origin], preflight.Headers.GetValues("Access-Control-Allow-Origin"));
        Assert.Equal(HttpStatusCode.OK, await StatusAsync("GET /topics/shown/records", FeedServer.Origin));
        Assert.Equal(HttpStatusCode.Forbidden,
            await StatusAsync("GET /topics/shown/records", "https://other.example.com"));
        Assert.Equal(HttpStatusCode.Forbidden, await StatusAsync("POST /sql", FeedServer.Origin));

        async Task<HttpStatusCode> StatusAsync(string route, string origin) =>
            (await server.Http.Send(route, null, ("Origin", origin))).Status;
    }

    [Fact]
    public async Task ViewsAndModelsNeedPermissions()
    {
        var running = await secured.StartedAsync();
        using var model = new FakeModel("127.0.0.1");
        using var admin = running.Client("admin");
        using var reader = running.Client("reader");
        await admin.Send("POST /sql",
            "CREATE STREAM payroll (cents int); CREATE STREAM sales (cents int) WITH (topic = 'shop')");
        Assert.Equal(HttpStatusCode.OK, (await reader.Send("GET /views/sales/rows")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await reader.Send("GET /views/payroll/rows")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await reader.Send("GET /views/payroll/events")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await reader.Send("POST /sql", "INSERT INTO sales VALUES (1)")).Status);
        var select = $"SELECT predict('{model.Url}', 2)";
        Assert.Contains("Read on Topic /models/127.0.0.1:", (await reader.Send("POST /sql", select)).Body);
        Assert.Empty(model.Batches);
        Assert.Equal("{\"predict\":20}\n", (await admin.Send("POST /sql", select)).Body);
    }

    private Task CreateAsync(string topic, int partitions = 1) =>
        server.Admin.Topics.CreateAsync(new NewTopic(topic, partitions), cancellation: Cancellation);
}
