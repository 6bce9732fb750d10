using System.Text.Json.Nodes;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Millrace.Base.Owning;
using Millrace.Integration.Connect;
using Millrace.Integration.Migrations;
using Millrace.Integration.Restoring;
using Millrace.Integration.Sql;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary><c>millrace stream</c> for a database's plain owner, judged by librdkafka and by the source.</summary>
public sealed class StreamCommandTests(PipelineServers servers) : IClassFixture<PipelineServers>, IAsyncLifetime
{
    private readonly string _name = "s" + Guid.NewGuid().ToString("N")[..8];
    private readonly int _sqlPort = FreePort.Next();
    private readonly string _file = Path.GetTempFileName();
    private MillraceServer _server = null!;
    private TestDatabase _source = null!;
    private string _url = "";

    private string Orders => $"{_name}.public.orders";

    public async ValueTask InitializeAsync()
    {
        var postgres = await servers.PostgresAsync();
        _server = await MillraceServer.Start("--sql", $"127.0.0.1:{_sqlPort}");
        _source = await TestDatabase.CreateAsync(postgres, _name);
        _url = $"postgresql://{_name}@127.0.0.1:{postgres.Port}/{_name}";
        await _source.RunAsync($"""
            CREATE ROLE {_name} LOGIN REPLICATION; ALTER DATABASE {_name} OWNER TO {_name}; SET LOCAL ROLE {_name};
            CREATE TABLE orders (id int PRIMARY KEY, total numeric(8, 2) NOT NULL, note text);
            CREATE TABLE refunds (id int PRIMARY KEY);
            INSERT INTO orders VALUES (1, 19.90, 'first')
            """);
    }

    public async ValueTask DisposeAsync()
    {
        File.Delete(_file);
        if (_server is not null)
            await _server.DisposeAsync();
    }

    [Fact]
    public async Task AStreamIsCreatedPausedRepairedAndDeleted()
    {
        Assert.Contains("not possible for a stream", await _server.RunAsync(2, "stream", _url, "--no-topics"));
        Assert.Contains($"millrace consume {Orders}", await StreamAsync());
        Assert.Contains($"{_name}.public.refunds", Topics().Select(it => it.Topic));
        Assert.Equal("19.90", Totals());
        Assert.Contains("decimal? Total", await CommandAsync(0, "types", "orders", "--language", "csharp"));
        Assert.Contains("is a stream", await CommandAsync(1, "cutover"));
        Assert.Contains("cannot get --events avro", await CommandAsync(1, "alter", "--events", "avro"));

        await CommandAsync(0, "pause");
        await UntilStatusAsync(status => status["waiting"] is null);
        await _source.RunAsync("INSERT INTO orders VALUES (2, 0.10, NULL)");
        await UntilStatusAsync(status => (long)status["tables"]![0]!["pending_records"]! == 1);
        Assert.Equal("19.90", Totals());
        await StreamAsync();
        await _server.Kill();
        await _source.RunAsync("UPDATE orders SET total = 3 WHERE id = 2");
        await _server.StartAgain();
        await Poll.Until(() => Totals() == "19.90 0.10 3.00", () => _server.Errors);
        await StreamAsync();
        await CommandAsync(0, "resync", "--wait");
        Assert.Equal("19.90 0.10 3.00", Totals());
        Assert.Contains("orders: 2 rows of the source, 0 differ", await CommandAsync(0, "verify"));
        Assert.Contains($"{_name}.migrations", await CommandAsync(0, "status"));

        await _source.RunAsync("ALTER TABLE orders RENAME TO sales", "INSERT INTO sales VALUES (3, 4, NULL)");
        await UntilStatusAsync(status => status["tables"]!.AsArray()
            .Any(it => (string?)it!["name"] == "public.sales" && (string?)it!["topic"] == Orders));
        await CommandAsync(0, "delete");
        await Poll.Until(() => Topics().Count == 0, () => string.Join(' ', Topics().Select(it => it.Topic)));
        Assert.Empty(await SlotsAsync());
    }

    [Fact]
    public async Task ADeclaredStreamSharesItsCaptureWithReadersThatAcceptItsTopics()
    {
        await File.WriteAllTextAsync(_file, $"""
            pipelines:
              {_name}:
                source: {_url}
                target: topics
                partitions: 3
            """, TestContext.Current.CancellationToken);
        await _server.RunAsync(0, "apply", _file);
        await StreamAsync();
        Assert.Equal(3, Topics().Single(it => it.Topic == Orders).Partitions.Count);
        var declared = JsonNode.Parse(await _server.RunAsync(0, "export", "--json"))!["pipelines"]![_name]!;
        Assert.Equal("topics json 3", $"{declared["target"]} {declared["events"]} {declared["partitions"]}");

        var copy = await TestDatabase.CreateAsync(await servers.PostgresAsync(), $"{_name}_copy");
        Assert.Contains("with --name", await _server.RunAsync(1, "replicate", _url, copy.Url, "--events", "avro"));
        await _server.RunAsync(0, "replicate", _url, copy.Url);
        Assert.Equal(["first"], await copy.LinesAsync("SELECT note FROM orders"));
        await Poll.Until(async () => (await SlotsAsync()).Count == 1, () => _server.Errors);
        Assert.Contains("would show orders.note", await CommandAsync(1, "alter", "--mask", "orders.note"));
        Assert.Contains("still writes the topics", await CommandAsync(0, "pause"));
    }

    [Fact]
    public async Task ASourceInSqlTakesTheOptions()
    {
        await using var sql = await SqlOverPort.OpenAsync(_sqlPort);
        await sql.RunAsync(
            $"CREATE SOURCE {_name} FROM '{_url}' FOR ALL TABLES WITH (events = 'json', partitions = 2)");
        await sql.RunAsync("FLUSH");

        Assert.Equal(["first"], await sql.RunAsync("SELECT note FROM orders"));
        Assert.Equal(2, Topics().Single(it => it.Topic == Orders).Partitions.Count);
        Assert.Contains("cannot get", await sql.FailsAsync($"ALTER SOURCE {_name} SET (partitions = 4)"));
        await sql.RunAsync($"DROP SOURCE {_name}");
    }

    [Fact]
    public async Task AWaitAfterATruncateEndsOnlyAfterItsDeletes()
    {
        await StreamAsync();

        await _source.RunAsync("TRUNCATE orders");
        await CommandAsync(0, "wait");

        Assert.Equal(["r", "d"], Events(Orders).Select(it => $"{it["op"]}"));
        RequireLater(Events(Orders)[0], Events(Orders)[1]);
        await Poll.Until(
            () => _server.Errors.Contains("it was truncated", StringComparison.Ordinal), () => _server.Errors);
    }

    [Fact]
    public async Task TheEarlierValuesOfAnExcludedColumnAreFoundUnderItsNameInAvro()
    {
        await _source.RunAsync("ALTER TABLE orders RENAME note TO \"e-mail\"");
        await _server.RunAsync(0, "stream", _url, "--events", "avro");

        await CommandAsync(0, "alter", "--exclude-columns", "orders.e-mail");

        await UntilStatusAsync(status => $"{status}".Contains("now hidden: e_mail", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("json")]
    [InlineData("cloudevents")]
    public async Task AFilledAndARenamedColumnComeFromTheTopic(string format)
    {
        await _server.RunAsync(0, "stream", _url, "--events", format, "--partitions", "3");
        var loaded = Assert.Single(Events(Orders));

        await _source.RunAsync("""
            ALTER TABLE orders ADD fee numeric(4, 2) NOT NULL DEFAULT 1.5; ALTER TABLE orders RENAME note TO remark;
            INSERT INTO orders VALUES (2, 3, NULL, 0)
            """);
        await CommandAsync(0, "wait");

        var refilled = Events(Orders).Last(it => (int)RowOf(it)["id"]! == 1);
        Assert.Equal("""{"id":1,"total":"19.90","remark":"first","fee":"1.50"}""", RowOf(refilled).ToJsonString());
        RequireLater(loaded, refilled);

        // A row that is read from the source again lacks this header.
        Assert.Single(TopicReader.Read(_server.Bootstrap, [Orders]),
            record => record.Headers.Any(it => it.Name == "__millrace.repair"));
        Assert.Equal(3, Events(Orders).Count);
        Assert.Equal(1, Events($"{_name}.transaction").Sum(it => (int?)it["event_count"]));

        static JsonNode RowOf(JsonNode change) => (change["data"] ?? change)["after"]!;
    }

    [Theory]
    [InlineData("json")]
    [InlineData("avro")]
    [InlineData("protobuf")]
    public async Task WithTheNewDefaultsAConstantAndARenameAreOnlyAnnounced(string format)
    {
        await _source.RunAsync("INSERT INTO orders VALUES (2, 1, 'second'), (3, 2, NULL)");
        await _server.RunAsync(0, "stream", _url, "--name", _name, "--events", format, "--compatibility", "0.7");

        await _source.RunAsync("""
            ALTER TABLE orders ADD fee numeric(4, 2) DEFAULT 1.5, ADD due date DEFAULT '2027-03-01', ADD empty int;
            ALTER TABLE orders RENAME note TO remark; UPDATE orders SET fee = NULL WHERE id = 2
            """);
        await CommandAsync(0, "wait");

        var announced = Events($"{_name}.migrations")[^1];
        Assert.Equal("""{"fee":"1.50","due":"2027-03-01","empty":null}""", announced["added"]!.ToJsonString());
        Assert.Equal("""{"note":"remark"}""", announced["renamed"]!.ToJsonString());
        await _server.Kill();
        await _server.StartAgain();
        await MigrateAsync("ALTER TABLE orders RENAME fee TO \"the charge\"");
        Assert.Equal(4, RecordsOfOrders());
        Assert.Contains("3 rows of the source, 0 differ", await CommandAsync(0, "verify"));

        // The old events of a reused name would pass for the new column's.
        await MigrateAsync("ALTER TABLE orders ADD note text DEFAULT 'new'");
        Assert.Equal(7, RecordsOfOrders());
        Assert.Contains("3 rows of the source, 0 differ", await CommandAsync(0, "verify"));
    }

    [Fact]
    public async Task AnAnnouncedConstantIsKeptAndItsRowsComeOnRequest()
    {
        await _server.RunAsync(0, "stream", _url, "--name", _name, "--compatibility", "0.7");
        await MigrateAsync("ALTER TABLE orders ADD fee int DEFAULT 7");
        var config = new AdminClientConfig { BootstrapServers = _server.Bootstrap };
        using var admin = new AdminClientBuilder(config).Build();
        var settings = await admin.DescribeConfigsAsync(
            [new ConfigResource { Type = ResourceType.Topic, Name = $"{_name}.migrations" }]);
        Assert.Equal("-1", settings[0].Entries["retention.ms"].Value);
        Assert.Equal(1, RecordsOfOrders());

        await _server.RunAsync(0, "pipeline", "alter", _name, "--resend-rows");

        await Poll.Until(() => RecordsOfOrders() == 2, () => _server.Errors);
        Assert.Equal(7, (int?)Events(Orders)[1]["after"]!["fee"]);
    }

    [Theory]
    [InlineData("ALTER TABLE orders DROP fee; ALTER TABLE orders ADD fee int")]
    [InlineData("ALTER TABLE orders ADD later int, DROP fee; ALTER TABLE orders RENAME later TO fee")]
    public async Task AColumnGetsNoValueOfANamesakeThatTheCatalogNeverShowed(string replacement)
    {
        await _server.RunAsync(0, "stream", _url, "--name", _name, "--compatibility", "0.7");

        await MigrateAsync($"BEGIN; ALTER TABLE orders ADD fee int; UPDATE orders SET fee = 1; {replacement}; COMMIT");

        Assert.Equal(["t"], await _source.LinesAsync("SELECT left((fee IS NULL)::text, 1) FROM orders"));
        Assert.Null(Events(Orders)[^1]["after"]!["fee"]);
    }

    [Fact]
    public async Task TheRowsAreSentIfTheirAnnouncementIsDeleted()
    {
        await _server.RunAsync(0, "stream", _url, "--name", _name, "--compatibility", "0.7");
        await MigrateAsync("ALTER TABLE orders ADD fee int DEFAULT 7");

        await PipelineCommands.RunAsync(
            0, "topic", "delete", $"{_name}.migrations", "--force", "--bootstrap", _server.Bootstrap);

        await Poll.Until(() => RecordsOfOrders() == 2, () => _server.Errors);
        Assert.Equal(7, (int?)Events(Orders)[1]["after"]!["fee"]);
        await CommandAsync(0, "wait");
        await MigrateAsync("ALTER TABLE orders ADD tax int DEFAULT 8");
        Assert.Equal(2, RecordsOfOrders());
        Assert.Contains("0 differ", await CommandAsync(0, "verify"));
    }

    [Fact]
    public async Task TheFixForEarlierValuesNamesTheTopicThatARenamedTableHasKept()
    {
        await _server.RunAsync(0, "stream", _url, "--name", _name, "--compatibility", "0.7");
        await MigrateAsync("ALTER TABLE orders RENAME TO sales");
        var deletion = $"topic delete {Orders} --force";

        Assert.Contains(deletion, await CommandAsync(0, "alter", "--mask", "sales.note", "--dry-run"));
        await CommandAsync(0, "alter", "--pseudonym", "sales.note:hmac");

        await UntilStatusAsync(status => $"{status["findings"]}".Contains(deletion, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("--mask")]
    [InlineData("--exclude-columns")]
    public async Task ALaterRuleFindsAnAnnouncedConstant(string rule)
    {
        await _server.RunAsync(0, "stream", _url, "--name", _name, "--compatibility", "0.7");
        await MigrateAsync("ALTER TABLE orders ADD token text DEFAULT 'planted'");
        await MigrateAsync("ALTER TABLE orders RENAME token TO secret");
        var deletion = $"topic delete {_name}.migrations --force";

        await CommandAsync(0, "alter", rule, "orders.secret");

        await UntilStatusAsync(status => $"{status["findings"]}".Contains(deletion, StringComparison.Ordinal));
        await CommandAsync(1, "status");
        await PipelineCommands.RunAsync(0, [.. deletion.Split(' '), "--bootstrap", _server.Bootstrap]);
        await CommandAsync(0, "resync", "--wait");
        await UntilStatusAsync(status => (bool)status["is_healthy"]!);
        await MigrateAsync("ALTER TABLE orders ADD fee int DEFAULT 7");
        Assert.DoesNotContain("planted", string.Concat(Events($"{_name}.migrations").Concat(Events(Orders))));
        Assert.Contains("0 differ", await CommandAsync(0, "verify"));
    }

    [Fact]
    public async Task AVerificationFindsARowThatLacksMoreThanAnAnnouncedConstant()
    {
        await _server.RunAsync(0, "stream", _url, "--name", _name, "--compatibility", "0.7");
        await MigrateAsync("ALTER TABLE orders ADD fee int DEFAULT 7");
        await _source.RunAsync("UPDATE orders SET fee = 8");
        await CommandAsync(0, "wait");
        var old = TopicReader.Read(_server.Bootstrap, [Orders])[0];
        var config = new ProducerConfig { BootstrapServers = _server.Bootstrap, ClientId = Ownership.ConnectClient };
        using var producer = new ProducerBuilder<string?, string?>(config).Build();

        await producer.ProduceAsync(
            Orders, new() { Key = old.Key, Value = old.Value }, TestContext.Current.CancellationToken);

        Assert.Contains("1 differ", await CommandAsync(1, "verify"));
    }

    [Theory]
    [InlineData("0.6")]
    [InlineData("0.7")]
    public async Task ARefillOfALongTopicReadsItsTableInstead(string defaults)
    {
        await _server.RunAsync(0, "stream", _url, "--name", _name, "--compatibility", defaults, "--resend-rows");
        await _source.RunAsync("""
            INSERT INTO orders SELECT n, 0 FROM generate_series(2, 100) n; ANALYZE orders;
            DO $$ BEGIN FOR i IN 1..110 LOOP UPDATE orders SET total = i; END LOOP; END $$
            """);
        await CommandAsync(0, "wait");
        var before = RecordsOfOrders();

        await MigrateAsync("ALTER TABLE orders ADD fee int DEFAULT 7");

        Assert.Equal(Enumerable.Repeat(7, 100), Events(Orders).Skip(before).Select(it => (int)it["after"]!["fee"]!));
        Assert.Contains("many more events than it has rows", _server.Errors);
        await CommandAsync(0, "verify");
    }

    [Fact]
    public async Task AnIdleCaptureStaysCurrentWithoutWritingItsJournal()
    {
        await StreamAsync();
        var config = new ConsumerConfig { BootstrapServers = _server.Bootstrap, GroupId = "ends" };
        using var consumer = new ConsumerBuilder<Ignore, Ignore>(config).Build();

        // Each wait needs a mark from after its start. Other databases of the server move the log now and then.
        await Poll.Until(async () =>
        {
            var end = JournalEnd();
            await CommandAsync(0, "wait");
            await CommandAsync(0, "wait");
            return JournalEnd() == end;
        }, () => $"the journal ends at {JournalEnd()}");

        long JournalEnd() => consumer.QueryWatermarkOffsets(new($"{_name}-journal", 0), Librdkafka.Timeout).High;
    }

    [Fact]
    public async Task ARowWithANewKeyHasItsUnchangedLargeValue()
    {
        await _source.RunAsync(
            "ALTER TABLE orders ALTER note SET STORAGE EXTERNAL", "UPDATE orders SET note = repeat('x', 9000)");
        Assert.Contains("REPLICA IDENTITY FULL", await StreamAsync());

        await _source.RunAsync("UPDATE orders SET id = 2");
        await CommandAsync(0, "wait");

        Assert.Equal(["r", "d", "c"], Events(Orders).Select(it => $"{it["op"]}"));
        Assert.Equal(new string('x', 9000), (string?)Events(Orders)[^1]["after"]!["note"]);
    }

    [Fact]
    public async Task AVerificationFindsAForeignTombstoneAndWritesOnlyForARepair()
    {
        await StreamAsync();
        var config = new ProducerConfig { BootstrapServers = _server.Bootstrap };
        using var producer = new ProducerBuilder<string, string?>(config).Build();
        await producer.ProduceAsync(Orders, new() { Key = """{"id":1}""" }, TestContext.Current.CancellationToken);

        Assert.Contains("1 differ", await CommandAsync(1, "verify"));
        Assert.Single(Events(Orders));
        Assert.Contains("1 repaired", await CommandAsync(0, "verify", "--repair"));
        Assert.Equal(2, Events(Orders).Count);
    }

    [Fact]
    public async Task TopicsWithoutTheOptionNameItAndAStreamBesideThemGetsAFreeName()
    {
        await using var sql = await SqlOverPort.OpenAsync(_sqlPort);
        await sql.RunAsync($"CREATE SOURCE {_name} FROM '{_url}' FOR ALL TABLES");
        Assert.Contains("WITH (events = 'json')", sql.Notices);

        Assert.Contains($"from the journal of connector {_name}-source", await _server.RunAsync(0, "stream", _url));
        await _server.RunAsync(0, "stream", _url, "--name", $"{_name}-2");

        Assert.Single(Events($"{_name}_events.public.orders"));
        Assert.Single(Events($"{_name}-2.public.orders"));
        Assert.DoesNotContain("StreamSinkConnector", await _server.RunAsync(0, "connector", "plugins"));
    }

    [Fact]
    public async Task AReaderThatConvertsKeysKeepsItsRowsWhenTheKeyBecomesText()
    {
        await StreamAsync();

        await _source.RunAsync("ALTER TABLE orders ALTER id TYPE text", "UPDATE orders SET total = 1");
        await CommandAsync(0, "wait");

        Assert.Equal(["1|"], StreamedHistories.Fold(Events(Orders)));
        await CommandAsync(0, "verify");
    }

    private static void RequireLater(JsonNode old, JsonNode repair)
    {
        RequireGreater(change => change["iodebeziumlsn"] ?? change["source"]!["lsn"]);
        RequireGreater(change => change["iodebeziumtsms"] ?? change["source"]!["ts_ms"]);
        RequireGreater(change => change["iodebeziumtsus"] ?? change["ts_us"]);

        void RequireGreater(Func<JsonNode, JsonNode?> member) =>
            Assert.True(long.Parse($"{member(repair)}", null) > long.Parse($"{member(old)}", null), $"{old}{repair}");
    }

    private Task<string> StreamAsync() => _server.RunAsync(0, "stream", _url);

    private Task<string> CommandAsync(int code, string verb, params string[] options) =>
        _server.RunAsync(code, ["pipeline", verb, _name, .. options]);

    private Task<List<string>> SlotsAsync() =>
        _source.LinesAsync("SELECT slot_name FROM pg_replication_slots WHERE database = current_database()");

    private async Task UntilStatusAsync(Func<JsonNode, bool> condition)
    {
        using var http = new HttpClient();
        var route = new Uri($"http://{_server.Http}/pipelines/{_name}");
        var status = "";
        await Poll.Until(async () =>
        {
            status = await http.GetStringAsync(route);
            return condition(JsonNode.Parse(status)!);
        }, () => status);
    }

    private List<JsonNode> Events(string topic) =>
    [
        .. TopicReader.Read(_server.Bootstrap, [topic]).Select(it => it.Value).OfType<string>()
            .Select(value => JsonNode.Parse(value)!),
    ];

    /// <summary>Only a poll of the catalog finds a migration that no change of a row follows.</summary>
    private async Task MigrateAsync(string statement)
    {
        var announced = Events($"{_name}.migrations").Count;
        await _source.RunAsync(statement);
        await Poll.Until(() => Events($"{_name}.migrations").Count > announced, () => _server.Errors);
        await CommandAsync(0, "wait");
    }

    private int RecordsOfOrders() => TopicReader.Read(_server.Bootstrap, [Orders]).Count;

    private string Totals() => string.Join(' ',
        Librdkafka.Values(_server.Bootstrap, Orders).Select(it => (string?)JsonNode.Parse(it)!["after"]!["total"]));

    private List<TopicMetadata> Topics()
    {
        var config = new AdminClientConfig { BootstrapServers = _server.Bootstrap };
        using var admin = new AdminClientBuilder(config).Build();
        return admin.GetMetadata(Librdkafka.Timeout).Topics
            .FindAll(it => it.Topic.StartsWith(_name, StringComparison.Ordinal));
    }
}
