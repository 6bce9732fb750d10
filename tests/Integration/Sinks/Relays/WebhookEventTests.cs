using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Millrace.Integration.Connect;
using Millrace.Integration.Migrations;
using Millrace.Integration.Pipelines;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Shared;

namespace Millrace.Integration.Sinks.Relays;

/// <summary>Which events a webhook or a stream gets. The receiver and a consumer are the judges.</summary>
public sealed partial class WebhookEventTests(PipelineServers servers) : IClassFixture<PipelineServers>, IAsyncLifetime
{
    private const string Table = "CREATE TABLE t (id int PRIMARY KEY, state varchar(20), note varchar(20))";

    private readonly string _name = "e" + Guid.NewGuid().ToString("N")[..8];
    private readonly HttpTarget _api = new();
    private MillraceServer _server = null!;

    public async ValueTask InitializeAsync()
    {
        _server = await servers.MillraceAsync();
        await _api.StartAsync();
    }

    public ValueTask DisposeAsync() => _api.DisposeAsync();

    [Theory]
    [InlineData("0.6", "c1 d1 r2")]
    [InlineData("0.7", "c1 d1")]
    public async Task ANewAddressGetsTheUndeliveredEvents(string defaults, string expected)
    {
        await using var pipeline = await PipelineAsync("INSERT INTO t VALUES (2)");
        await pipeline.ReplicateAsync("--compatibility", defaults);
        await _api.KillAsync();
        await RunAsync(pipeline, "INSERT INTO t VALUES (1)", "DELETE FROM t WHERE id = 1");
        await using var other = await new HttpTarget().StartAsync();

        await pipeline.CommandAsync(0, "alter", "--target", $"{other.Url}/hook");
        await pipeline.CommandAsync(0, "wait");

        Assert.Equal(expected, Summary(RowsAt(other)));
    }

    [Fact]
    public async Task ChangedColumnsHideNoMoveAcrossAFilter()
    {
        await using var pipeline = await PipelineAsync("ALTER TABLE t REPLICA IDENTITY FULL",
            "INSERT INTO t VALUES (1, 'new', 'out'), (2, 'new', 'in'), (3, 'new', 'out'), (4, 'new', 'in')");
        await pipeline.ReplicateAsync("--from-now", "--changed-columns", "t.state", "--where", "t:note = 'in'");

        await RunAsync(pipeline, "UPDATE t SET note = CASE id WHEN 1 THEN 'in' ELSE 'out' END WHERE id < 3",
            "UPDATE t SET state = 'paid' WHERE id = 3", "UPDATE t SET state = state WHERE id = 4");
        await pipeline.CommandAsync(0, "wait");

        Assert.Equal("u1 d2", Summary(RowsAt(_api).OrderBy(it => (int)it["key"]!["id"]!)));
    }

    [Theory]
    [InlineData("update", "u1 d2")]
    [InlineData("delete", "d4")]
    public async Task OperationsAreThoseOfTheSourceAlsoWithAFilter(string operation, string expected)
    {
        await using var pipeline = await PipelineAsync("ALTER TABLE t REPLICA IDENTITY FULL",
            "INSERT INTO t VALUES (1, 'new', 'out'), (2, 'new', 'in'), (3, 'new', 'out'), (4, 'new', 'in')");
        await pipeline.ReplicateAsync(
            "--compatibility", "0.7", "--from-now", "--operations", operation, "--where", "t:note = 'in'");

        await RunAsync(pipeline, "UPDATE t SET note = CASE id WHEN 1 THEN 'in' ELSE 'out' END WHERE id < 3",
            "DELETE FROM t WHERE id > 2");
        await pipeline.CommandAsync(0, "wait");

        Assert.Equal(expected, Summary(RowsAt(_api).OrderBy(it => (int)it["key"]!["id"]!)));
    }

    [Fact]
    public async Task AMovedRowNamesItsOldKeyAlsoWithoutDeletes()
    {
        await using var pipeline = await PipelineAsync("ALTER TABLE t ALTER note TYPE text",
            "ALTER TABLE t ALTER note SET STORAGE EXTERNAL", "INSERT INTO t VALUES (1, 'new', repeat('x', 5000))");
        await pipeline.ReplicateAsync("--from-now", "--operations", "insert");

        await RunAsync(pipeline, "UPDATE t SET id = 11");
        await pipeline.CommandAsync(0, "wait");

        Assert.Equal("""{"id":1}""", Assert.Single(RowsAt(_api))["old_key"]?.ToJsonString());
    }

    [Fact]
    public async Task ARenamedChangedColumnStopsThePipelineUntilItIsNamed()
    {
        await using var pipeline =
            await PipelineAsync("ALTER TABLE t REPLICA IDENTITY FULL", "INSERT INTO t VALUES (1), (2)");
        await pipeline.ReplicateAsync("--from-now", "--changed-columns", "t.state");
        await RunAsync(pipeline, "ALTER TABLE t RENAME state TO phase", "UPDATE t SET note = 'b' WHERE id = 1");
        await RunAsync(pipeline, "ALTER TABLE t ADD state text", "UPDATE t SET phase = 'paid' WHERE id = 2");

        await pipeline.CommandAsync(1, "wait");
        Assert.Contains("--changed-columns t.phase", await pipeline.CommandAsync(1, "status"));
        await pipeline.CommandAsync(0, "alter", "--changed-columns", "t.phase");
        await pipeline.CommandAsync(0, "wait");

        Assert.Equal("u2", Summary(RowsAt(_api)));
    }

    [Fact]
    public async Task FromNowHasBegunWhenAFileIsApplied()
    {
        await using var pipeline = await PipelineAsync("INSERT INTO t VALUES (1)");
        var file = $"{_server.Data}-{_name}.yaml";
        await File.WriteAllLinesAsync(file,
        [
            "pipelines:", $"  {_name}:", $"    source: {pipeline.SourceUrl}", $"    target: {_api.Url}/hook",
            "    from_now: true",
        ], TestContext.Current.CancellationToken);

        await _server.RunAsync(0, "apply", file);
        await RunAsync(pipeline, "INSERT INTO t VALUES (2)");
        await pipeline.CommandAsync(0, "wait");

        Assert.Equal("c2", Summary(RowsAt(_api)));
    }

    [Fact]
    public async Task FromNowHasBegunForATableWhenAlterReturns()
    {
        await using var pipeline = await PipelineAsync("CREATE TABLE u (id int PRIMARY KEY); INSERT INTO u VALUES (1)");
        await pipeline.ReplicateAsync("--from-now", "--tables", "t");

        await pipeline.CommandAsync(0, "alter", "--tables", "t,u");
        await RunAsync(pipeline, "INSERT INTO u VALUES (2)");
        await pipeline.CommandAsync(0, "wait");

        Assert.Equal("c2", Summary(RowsAt(_api)));
    }

    [Fact]
    public async Task AlterTurnsFromNowOnAndLosesNoWaitingEvent()
    {
        await using var pipeline = await PipelineAsync("CREATE TABLE u (id int PRIMARY KEY); INSERT INTO u VALUES (1)");
        await pipeline.ReplicateAsync("--tables", "t");
        await pipeline.CommandAsync(0, "pause");
        await RunAsync(pipeline, "INSERT INTO t VALUES (2)");

        await pipeline.CommandAsync(0, "alter", "--from-now");
        await pipeline.CommandAsync(0, "resume");
        await pipeline.CommandAsync(0, "alter", "--tables", "t,u");
        await RunAsync(pipeline, "INSERT INTO u VALUES (3)");
        await pipeline.CommandAsync(0, "wait");

        Assert.Equal("c2 c3", Summary(RowsAt(_api)));
    }

    [Fact]
    public async Task APartitionWithoutOldValuesIsNamedAndAffectsNoOther()
    {
        await using var pipeline = await PipelineAsync("""
            CREATE TABLE p (id int PRIMARY KEY, state text, note text) PARTITION BY LIST (id);
            CREATE TABLE middle PARTITION OF p FOR VALUES IN (1, 2) PARTITION BY LIST (id);
            CREATE TABLE whole PARTITION OF middle DEFAULT; CREATE TABLE keyed PARTITION OF p DEFAULT;
            ALTER TABLE p REPLICA IDENTITY FULL; ALTER TABLE whole REPLICA IDENTITY FULL;
            INSERT INTO p VALUES (1, NULL, 'a'), (2, NULL, 'a'), (3, 'new', 'a'), (4, 'new', 'a')
            """);
        var plan = await pipeline.ReplicateAsync("--from-now", "--changed-columns", "p.state");

        await RunAsync(pipeline, "UPDATE p SET note = 'b' WHERE id = 1", "UPDATE p SET state = 'paid' WHERE id = 2",
            "UPDATE p SET state = NULL WHERE id = 3");
        await pipeline.CommandAsync(0, "wait");

        Assert.Equal("u2 u3", Summary(RowsAt(_api).OrderBy(it => (int)it["key"]!["id"]!)));
        Assert.Contains("each of its partitions", await pipeline.UntilStatusAsync("old_values_missing"));
        var fix = OldValuesFix().Match(plan).Value;
        Assert.Equal("ALTER TABLE public.keyed REPLICA IDENTITY FULL;", fix);
        await RunAsync(pipeline, fix, "UPDATE p SET note = 'b' WHERE id = 4");
        await pipeline.CommandAsync(0, "wait");
        Assert.DoesNotContain("u4", Summary(RowsAt(_api)));
    }

    [Fact]
    public async Task AReplayDeliversTheEventOfARowThatIsGone()
    {
        var refused = new TaskCompletionSource<Received>();
        _api.Respond = (request, response) =>
        {
            if (request.Body.Contains("paid"))
            {
                refused.TrySetResult(request);
                response.StatusCode = 422;
            }
            return "";
        };
        await using var pipeline = await PipelineAsync();
        await pipeline.ReplicateAsync();
        await RunAsync(pipeline, "INSERT INTO t VALUES (1, 'paid')", "DELETE FROM t");
        await pipeline.UntilStatusAsync("deliveries_given_up");
        await pipeline.CommandAsync(0, "resync");
        await pipeline.CommandAsync(1, "wait");

        _api.Respond = (_, _) => "";
        await _server.RunAsync(0, "connector", "replay", _name);
        await pipeline.CommandAsync(0, "wait");

        var (first, again) = (await refused.Task, Assert.Single(_api.Accepted, it => it.Body.Contains("paid")));
        Assert.Equal((first.Body, first.Headers["webhook-id"]), (again.Body, again.Headers["webhook-id"]));
        var tables = new ReceivedTables();
        foreach (var request in _api.Accepted.Where(it => it.Method == "POST"))
            tables.Apply(request.Body);
        Assert.Empty(tables.Lines);
    }

    [Fact]
    public async Task AGapIsAWrongResultUntilItIsAccepted()
    {
        await using var server = _server = await MillraceServer.Start();
        await using var pipeline = await PipelineAsync();
        await pipeline.ReplicateAsync("--on-gap", "resync");
        foreach (var id in new[] { 1, 2 })
        {
            await LoseLogAsync(pipeline, $"INSERT INTO t VALUES ({id})");
            await pipeline.UntilStatusAsync("events_missed");
            await Poll.Until(() => Summary(RowsAt(_api)).Contains($"r{id}"), () => _server.Errors);

            Assert.Contains("events_missed", await pipeline.CommandAsync(1, "wait", "--for", "target"));
            await AcceptAsync(pipeline);
            await pipeline.CommandAsync(0, "wait");
            Assert.Equal("unknown", await TraceAsync(1, id));
        }
        await RunAsync(pipeline, "INSERT INTO t VALUES (3)");
        await pipeline.CommandAsync(0, "wait");
        Assert.Equal("done", await TraceAsync(0, 3));
    }

    [Theory]
    [InlineData("postgresql")]
    [InlineData("mysql")]
    public async Task AReceiverGetsOnlyTheChosenEventsWithTheirOldValues(string product)
    {
        await using var server = _server = await MillraceServer.Start();
        await using var mysql = product == "mysql" ? await PrivateMySql.LeaseAsync(product) : null;
        await using var pipeline = mysql is null ? await PipelineAsync("ALTER TABLE t REPLICA IDENTITY FULL")
            : PipelineOf(await TestDatabase.CreateAsync(mysql, _name));
        await RunAsync(pipeline, [.. mysql is null ? [] : new[] { Table }, "INSERT INTO t VALUES (1, 'new', 'a')"]);
        string[] replicate = ["replicate", pipeline.SourceUrl, pipeline.TargetUrl];
        Assert.Contains("t.stat", await _server.RunAsync(2, [.. replicate, "--changed-columns", "t.stat"]));
        await pipeline.ReplicateAsync(
            "--from-now", "--operations", "insert,update", "--changed-columns", "t.state", "--compatibility", "0.7");
        await RunAsync(pipeline, "UPDATE t SET note = 'b'", "UPDATE t SET state = 'paid'",
            "INSERT INTO t (id) VALUES (2)", "DELETE FROM t WHERE id = 2");
        await pipeline.CommandAsync(0, "wait");
        Assert.Equal("filtered", await TraceAsync(0, 2));
        await pipeline.CommandAsync(0, "resync");
        await RunAsync(pipeline, "INSERT INTO t (id) VALUES (3)");
        await pipeline.CommandAsync(0, "wait");

        var rows = RowsAt(_api).OrderBy(it => (int)it["key"]!["id"]!).ToList();
        Assert.Equal("u1 c2 c3", Summary(rows));
        Assert.Equal("""{"id":1,"state":"new","note":"b"}""", rows[0]["before"]!.ToJsonString());
        Assert.DoesNotContain(_api.Accepted, it => it.Body.Contains("copy."));

        _api.Accepted.Clear();
        await pipeline.CommandAsync(0, "alter", "--from-now=false", "--operations", "*", "--changed-columns", "*");
        await pipeline.CommandAsync(0, "wait");
        Assert.Equal(["r1", "r3"], Summary(RowsAt(_api)).Split(' ').Order());
    }

    [Fact]
    public async Task AnUpdateWithoutOldValuesIsSent()
    {
        await using var pipeline = await PipelineAsync("INSERT INTO t VALUES (1, 'new', 'a')");
        var plan = await pipeline.ReplicateAsync("--changed-columns", "t.state", "--compatibility", "0.7");
        await RunAsync(pipeline, "UPDATE t SET state = NULL", "DELETE FROM t");
        await pipeline.CommandAsync(0, "wait");

        Assert.Contains("REPLICA IDENTITY FULL", plan);
        Assert.Equal("r1 u1 d1", Summary(RowsAt(_api)));
        Assert.All(RowsAt(_api), it => Assert.DoesNotContain("state", $"{it["before"]}"));
    }

    [Theory]
    [InlineData("0.6")]
    [InlineData("0.7")]
    public async Task OldValuesAreHiddenLikeNewOnes(string defaults)
    {
        await using var pipeline = await PipelineAsync(
            "ALTER TABLE t REPLICA IDENTITY FULL, ADD card text, ADD born date",
            "INSERT INTO t VALUES (1, 'new', 'secret', 'secret', '1980-05-06'), (2, 'secret', '', '', NULL)");
        await pipeline.ReplicateAsync("--mask", "t.note", "--exclude-columns", "t.card", "--pseudonym", "t.born:year",
            "--where", "t:state <> 'secret'", "--compatibility", defaults);
        await RunAsync(pipeline, "UPDATE t SET state = 'paid'", "DELETE FROM t WHERE id = 1");
        await pipeline.CommandAsync(0, "wait");

        var update = Assert.Single(RowsAt(_api), it => Summary([it]) == "u1");
        var expected = update["data"]!.ToJsonString().Replace("paid", "new");
        Assert.Equal(defaults == "0.7" ? expected : null, update["before"]?.ToJsonString());
        Assert.DoesNotContain(_api.Accepted, it => it.Body.Contains("secret") || it.Body.Contains("05-06"));
    }

    [Fact]
    public async Task AStreamFromNowNeverGetsOlderRowsAndIsNoTable()
    {
        await using var pipeline = await PipelineAsync("INSERT INTO t VALUES (1, 'old')");
        var topic = $"{_name}.public.t";
        await _server.RunAsync(
            0, "stream", pipeline.SourceUrl, "--name", _name, "--from-now", "--operations", "insert");
        await RunAsync(pipeline, "INSERT INTO t VALUES (2, 'private'), (3, 'c'); DELETE FROM t WHERE id = 2");
        await RunAsync(pipeline, "ALTER TABLE t ADD n float DEFAULT random()", "INSERT INTO t VALUES (4)");
        await pipeline.CommandAsync(0, "wait");
        await pipeline.CommandAsync(0, "resync");
        await RunAsync(pipeline, "TRUNCATE t", "INSERT INTO t VALUES (5)");
        await pipeline.CommandAsync(0, "wait");

        Assert.Equal("c2 c3 c4 c5", Published());
        Assert.Contains("on purpose", await pipeline.CommandAsync(2, "verify"));
        using var http = SecuredHttp.Client($"http://{_server.Http}");
        using var sql = new StringContent($"CREATE TABLE {_name} (id int PRIMARY KEY) WITH (topic = '{topic}')");
        var cancellation = TestContext.Current.CancellationToken;
        using var refusal = await http.PostAsync(new Uri("sql", UriKind.Relative), sql, cancellation);
        Assert.Contains("--from-now", await refusal.Content.ReadAsStringAsync(cancellation));

        await _server.RunAsync(0, "erase", topic, "2", "--execute");
        Assert.DoesNotContain(TopicReader.Read(_server.Bootstrap, [topic]), it => it.AllText.Contains("private"));

        string Published() => string.Join(' ', TopicReader.Read(_server.Bootstrap, [topic])
            .Select(it => $"{JsonNode.Parse(it.Value ?? "{}")!["op"]}{JsonNode.Parse(it.Key ?? "{}")!["id"]}"));
    }

    [Fact(Explicit = true)]
    public async Task WithoutTopicsThreeRowsOf20MegabytesNeedLessThan600()
    {
        await using var server = _server = await MillraceServer.Start();
        await using var pipeline = await PipelineAsync("ALTER TABLE t ALTER note TYPE text");
        await pipeline.ReplicateAsync("--no-topics");

        await SendLargeRowsAsync(pipeline);
    }

    /// <summary>
    /// The collector leaves the rows' former copies until the heap is full. So the peak is the heap's limit, and about
    /// 230 MB for the precompiled program and the runtime. Without a limit, it is over 600 MB.
    /// </summary>
    [Fact(Explicit = true)]
    public async Task WithTopicsThreeRowsOf20MegabytesFitAHeapOf336Mebibytes()
    {
        await using var server = _server = await MillraceServer.Start();
        await server.Terminate();
        server.Environment = ["DOTNET_GCHeapHardLimit=0x15000000"];
        await server.StartAgain();
        await using var pipeline = await PipelineAsync("ALTER TABLE t ALTER note TYPE text");
        await pipeline.ReplicateAsync();

        await SendLargeRowsAsync(pipeline);

        var published = TopicReader.Read(server.Bootstrap, [$"{_name}.public.t"])
            .Select(it => JsonNode.Parse(it.Value!)!["payload"]!["after"]?["note"]?.ToString()).OfType<string>();
        var notes = await pipeline.Source.LinesAsync("SELECT note FROM t");
        Assert.True(published.Order(StringComparer.Ordinal).SequenceEqual(notes), "the topic has other values");
        Assert.DoesNotContain("OutOfMemory", server.Errors);
    }

    /// <summary>Runs the command with which the status says that missed events are accepted.</summary>
    internal static async Task AcceptAsync(TestPipeline pipeline)
    {
        var status = await pipeline.UntilStatusAsync("events_missed:");
        await pipeline.CommandAsync(0, "alter", "--accept", Loss().Match(status).Value);
    }

    private static List<JsonNode> RowsAt(HttpTarget receiver) =>
        [.. receiver.Accepted.Where(it => it.Body.Contains("\"row.")).Select(it => JsonNode.Parse(it.Body)!)];

    /// <summary>Each event's operation and key, without repeats.</summary>
    private static string Summary(IEnumerable<JsonNode> events) =>
        string.Join(' ', events.DistinctBy(it => it.ToJsonString()).Select(it => $"{it["op"]}{it["key"]!["id"]}"));

    [GeneratedRegex(@"events_missed:[\d-]+")]
    private static partial Regex Loss();

    [GeneratedRegex(@"(?<=--changed-columns[\s\S]*?run )ALTER TABLE [^\n]*;")]
    private static partial Regex OldValuesFix();

    private async Task<TestPipeline> PipelineAsync(params string[] statements)
    {
        var source = await TestDatabase.CreateAsync(await servers.PostgresAsync(), _name);
        await source.RunAsync($"CREATE ROLE {_name} LOGIN REPLICATION; ALTER DATABASE {_name} OWNER TO {_name}");
        var pipeline = PipelineOf(source);
        await RunAsync(pipeline, [Table, .. statements]);
        return pipeline;
    }

    private TestPipeline PipelineOf(TestDatabase source) => new(_server, _name, source, source)
    {
        SourceUrl = source.Url.Replace("postgres@", $"{_name}@"),
        TargetUrl = $"{_api.Url}/hook?errors.retry.delay.max.ms=200&delivery.max.attempts=1",
    };

    private Task RunAsync(TestPipeline pipeline, params string[] statements) => pipeline.Source.RunAsync(
        statements.Select(sql => pipeline.Source.IsPostgres ? $"SET LOCAL ROLE {_name}; {sql}" : sql));

    /// <summary>Sends three rows of 20 MB, and requires the server's peak to stay below 600 MB.</summary>
    private async Task SendLargeRowsAsync(TestPipeline pipeline)
    {
        await RunAsync(pipeline, """
            INSERT INTO t SELECT id, '', (SELECT string_agg(md5(id || ' ' || n), '') FROM generate_series(1, 625000) n)
            FROM generate_series(1, 3) id
            """);
        await pipeline.CommandAsync(0, "wait");

        Assert.Equal(3, _api.Accepted.Count(it => it.Body.Length > 20_000_000));
        var peak = File.ReadLines($"/proc/{_server.Process.Id}/status").First(it => it.StartsWith("VmHWM"));
        TestContext.Current.TestOutputHelper?.WriteLine(peak);
        Assert.InRange(long.Parse(peak[6..^2], CultureInfo.InvariantCulture) * 1024, 0, 600_000_000);
    }

    private async Task LoseLogAsync(TestPipeline pipeline, string meanwhile)
    {
        var slots = $"FROM pg_replication_slots WHERE database = '{_name}'";
        await _server.RunAsync(0, "connector", "pause", $"{_name}-source");
        await Poll.Until(
            async () => (await pipeline.Source.LinesAsync($"SELECT 1 {slots} AND active")).Count == 0,
            () => _server.Errors);
        await pipeline.Source.RunAsync($"SELECT pg_drop_replication_slot(slot_name) {slots}", meanwhile);
        await _server.RunAsync(0, "connector", "resume", $"{_name}-source");
    }

    /// <summary>Returns the webhook's state.</summary>
    private async Task<string> TraceAsync(int code, int id)
    {
        var trace = JsonNode.Parse(await _server.RunAsync(code, "trace", "t", $"{id}", "--json"))!;
        return $"{trace["readers"]!.AsArray().Single(it => $"{it!["kind"]}" == "target")!["state"]}";
    }
}
