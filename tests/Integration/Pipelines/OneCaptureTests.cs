using System.Text.Json.Nodes;
using Confluent.Kafka;
using Millrace.Integration.Connect;
using Millrace.Integration.Migrations;
using Millrace.Integration.Restoring;
using Millrace.Integration.Sql;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>
/// <c>replicate</c>, <c>stream</c> and CREATE SOURCE on one database, for its plain owner. The source's catalog counts
/// the slots, librdkafka reads the topics, and the source's own queries give the expected rows.
/// </summary>
public sealed class OneCaptureTests(PipelineServers servers) : IClassFixture<PipelineServers>, IAsyncLifetime
{
    private const string Rows = "SELECT id || ' ' || total FROM orders";

    private readonly string _name = "s" + Guid.NewGuid().ToString("N")[..8];
    private readonly int _sqlPort = FreePort.Next();
    private readonly string _file = Path.GetTempFileName();
    private MillraceServer _server = null!;
    private TestDatabase _source = null!, _copy = null!;
    private string _url = "";

    private string Stream => $"{_name}_events";

    public async ValueTask InitializeAsync()
    {
        var postgres = await servers.PostgresAsync();
        _source = await TestDatabase.CreateAsync(postgres, _name);
        _copy = await TestDatabase.CreateAsync(postgres, $"{_name}_copy");
        _url = $"postgresql://{_name}@127.0.0.1:{postgres.Port}/{_name}";
        await _source.RunAsync($"""
            CREATE ROLE {_name} LOGIN REPLICATION; ALTER DATABASE {_name} OWNER TO {_name}; SET LOCAL ROLE {_name};
            CREATE TABLE people (id int PRIMARY KEY, card text);
            CREATE TABLE orders (id int PRIMARY KEY, person int REFERENCES people, total numeric(8, 2) NOT NULL);
            CREATE TABLE refunds (id int PRIMARY KEY);
            INSERT INTO people VALUES (1, 'card-one'), (2, 'card-two');
            INSERT INTO orders VALUES (1, 1, 0.00), (2, 2, 19.90); INSERT INTO refunds VALUES (1)
            """);
    }

    public async ValueTask DisposeAsync()
    {
        File.Delete(_file);
        if (_server is not null)
            await _server.DisposeAsync();
    }

    [Theory]
    [InlineData("replicate stream source")]
    [InlineData("replicate source stream")]
    [InlineData("stream replicate source")]
    [InlineData("stream source replicate")]
    [InlineData("source replicate stream")]
    [InlineData("source stream replicate")]
    public async Task TheThreeCommandsShareOneSlotWithTheirOwnTables(string order)
    {
        await StartAsync("0.7");
        var (commands, id) = (order.Split(' '), 10);
        foreach (var command in commands)
        {
            Task created = command switch
            {
                "replicate" => ReplicateAsync("--exclude", "refunds"),
                "stream" => StreamAsync("--tables", "orders,people", "--mask", "people.card", "--partitions", "2"),
                _ => SqlAsync($"CREATE SOURCE {_name} FROM '{_url}' FOR TABLES (orders, refunds)"),
            };
            await created;
            await _source.RunAsync($"""
                INSERT INTO people VALUES ({++id}, 'card-{id}'); INSERT INTO orders VALUES ({id}, {id}, {id}.50);
                INSERT INTO refunds VALUES ({id}); UPDATE orders SET total = total + 1 WHERE id = 2
                """);
        }

        await RequireEqualAsync();
        Assert.Equal([$"millrace_{_name}"], await SlotsAsync());
        Assert.Equal([$"{Stream}.public.orders", $"{Stream}.public.people"], TableTopics());
        Assert.Equal(["***"], Events($"{Stream}.public.people").Select(it => $"{it["after"]!["card"]}").Distinct());
        Assert.Equal(["card-one"], await _copy.LinesAsync("SELECT card FROM people WHERE id = 1"));
        Assert.Equal(["4"], await SqlAsync("SELECT count(*) FROM refunds"));
        Assert.Empty(await _copy.LinesAsync("SELECT 1 FROM pg_tables WHERE tablename = 'refunds'"));
        Assert.DoesNotContain("again", await _server.RunAsync(0, "pipeline", "status", _name));

        foreach (var command in commands)
        {
            Assert.Single(await SlotsAsync());
            await (command == "source" ? SqlAsync($"DROP SOURCE {_name}")
                : (Task)_server.RunAsync(0, "pipeline", "delete", command == "stream" ? Stream : _name));
        }
        Assert.Empty(await SlotsAsync());
        await Poll.Until(() => Topics().Count == 0, () => string.Join(' ', Topics()));
    }

    [Fact]
    public async Task WithoutTheSettingAStreamAfterReplicateHasItsOwnTopics()
    {
        await StartAsync(compatibility: null);
        await ReplicateAsync();

        Assert.Contains($"millrace consume {Stream}.public.orders", await StreamAsync());
        await _source.RunAsync("DELETE FROM orders WHERE id = 2", """
            TRUNCATE refunds; ALTER TABLE refunds ADD why text; INSERT INTO refunds VALUES (7, 'late'), (8, 'lost')
            """);
        await _server.Kill();
        await _source.RunAsync("INSERT INTO orders VALUES (3, 1, 3.30)");
        await _server.StartAgain();
        await _server.RunAsync(0, "pipeline", "verify", Stream);

        Assert.Single(await SlotsAsync());
        Assert.Equal(await _source.LinesAsync(Rows), StreamedRows());
        var deleted = Events($"{Stream}.public.orders").Single(it => $"{it["op"]}" == "d");
        Assert.Equal("""{"id":2}""", deleted["before"]!.ToJsonString());
        Assert.Equal("AA==", $"{Events($"{_name}.public.orders")[0]["payload"]!["after"]!["total"]}");
        RequireCountsOfRows($"{Stream}.public.refunds");

        // The pipeline's topics end with it, and the stream continues.
        await _server.RunAsync(0, "pipeline", "delete", _name);
        await _source.RunAsync("INSERT INTO orders VALUES (4, 1, 4.40)");
        await _server.RunAsync(0, "pipeline", "wait", Stream);
        Assert.Equal(await _source.LinesAsync(Rows), StreamedRows());
        Assert.All(TableTopics(), topic => Assert.StartsWith(Stream, topic));
    }

    [Fact]
    public async Task StreamsDifferInTheirFormatsAndArePausedAlone()
    {
        await StartAsync("0.7");
        await StreamAsync("--name", $"{_name}_avro", "--events", "avro", "--tables", "orders");
        await StreamAsync();

        await _server.RunAsync(0, "pipeline", "pause", Stream);
        await _source.RunAsync("INSERT INTO orders VALUES (3, 1, 3.30)");
        await _server.RunAsync(0, "pipeline", "wait", $"{_name}_avro");

        Assert.Equal(3, TopicReader.Read(_server.Bootstrap, [$"{_name}_avro.public.orders"]).Count);
        Assert.Equal(2, StreamedRows().Count);
        Assert.Contains("it is paused", await _server.RunAsync(1, "trace", $"{_name}_avro.public.orders", "3"));
        await _server.RunAsync(0, "pipeline", "resume", Stream);
        await _server.RunAsync(0, "pipeline", "verify", Stream);
        await _server.RunAsync(0, "pipeline", "verify", $"{_name}_avro");
        var status = "";
        await Poll.Until(async () => JsonNode.Parse(status = await _server.RunAsync(0, "status", "-o", "json"))!
            .AsArray().All(it => it!["equal_at"] is not null), () => status);
        Assert.Equal(await _source.LinesAsync(Rows), StreamedRows());
        Assert.Single(await SlotsAsync());
        Assert.Contains("cannot get", await _server.RunAsync(1, "pipeline", "alter", Stream, "--events", "avro"));
    }

    [Fact]
    public async Task RequestedTopicsHaveOnlyTheTablesAndColumnsOfTheirReader()
    {
        await StartAsync("0.7");
        await SqlAsync($"CREATE SOURCE {_name} FROM '{_url}' FOR ALL TABLES");
        await ReplicateAsync("--exclude", "refunds", "--mask", "people.card");
        Assert.Empty(TableTopics());

        await _server.RunAsync(0, "pipeline", "alter", _name, "--events", "json");
        await _source.RunAsync("INSERT INTO people VALUES (3, 'card-three'); INSERT INTO refunds VALUES (2)");
        await _server.RunAsync(0, "pipeline", "wait", _name);

        Assert.Equal([$"{_name}.public.orders", $"{_name}.public.people"], TableTopics());
        Assert.Equal(["***", "***", "***"], Events($"{_name}.public.people").Select(it => $"{it["after"]!["card"]}"));
        Assert.Equal("0.00", $"{Events($"{_name}.public.orders")[0]["after"]!["total"]}");
        Assert.Equal(["card-three"], await SqlAsync("SELECT card FROM people WHERE id = 3"));
        await using (var sql = await SqlOverPort.OpenAsync(_sqlPort))
        {
            Assert.Contains("another format", await sql.FailsAsync($"ALTER SOURCE {_name} SET (no_topics = false)"));
        }
        Assert.Single(await SlotsAsync());

        // Without their reader, the topics would get the source's tables and clear values.
        await _server.RunAsync(0, "pipeline", "delete", _name);
        await _source.RunAsync("INSERT INTO people VALUES (4, 'card-four')");
        Assert.Equal(["4"], await SqlAsync("SELECT count(*) FROM people"));
        await Poll.Until(() => TableTopics().Count == 0, () => string.Join(' ', TableTopics()));

        await SqlAsync($"ALTER SOURCE {_name} SET (no_topics = false)");
        Assert.Equal(4, Events($"{_name}.public.people").Count(it => it["payload"]!["after"] is not null));
    }

    [Fact]
    public async Task TheCapturesTopicsEndWithASourceThatIsTheirLastReader()
    {
        await StartAsync(compatibility: null);
        await SqlAsync($"CREATE SOURCE {_name} FROM '{_url}' FOR ALL TABLES; FLUSH");
        await StreamAsync();
        Assert.Equal(6, TableTopics().Count);

        await SqlAsync($"DROP SOURCE {_name}");

        await Poll.Until(() => TableTopics().Count == 3, () => string.Join(' ', TableTopics()));
        Assert.All(TableTopics(), topic => Assert.StartsWith(Stream, topic));
    }

    [Fact]
    public async Task ARepairOfOneReaderDeletesNothingInAnothersTarget()
    {
        await StartAsync("0.7");
        await ReplicateAsync();
        await StreamAsync();
        await SqlAsync($"CREATE SOURCE {_name} FROM '{_url}' FOR ALL TABLES");
        await _copy.RunAsync("INSERT INTO refunds VALUES (-1)");

        await _server.RunAsync(0, "pipeline", "resync", Stream, "--wait");
        await SqlAsync($"ALTER SOURCE {_name} RESYNC; FLUSH");
        await _source.RunAsync("INSERT INTO refunds VALUES (2)");
        await RequireEqualAsync();
        Assert.Equal(["-1", "1", "2"], await _copy.LinesAsync("TABLE refunds"));

        await _server.RunAsync(0, "pipeline", "resync", _name, "--wait");
        Assert.Equal(["1", "2"], await _copy.LinesAsync("TABLE refunds"));
    }

    [Theory]
    [InlineData("--tables people,staff", "--exclude people,staff")]
    [InlineData("--tables people,staff --mask people.card,staff.card", "--exclude people,staff")]
    [InlineData("--tables people,staff --mask people.card,staff.card", "--tables people,staff,orders")]
    public async Task ASwapOfNamesChangesNoReadersTablesOrMasks(string ofPipeline, string ofStream)
    {
        const string Oids = "SELECT oid::text FROM pg_class WHERE relname IN ('people', 'staff')";
        await _source.RunAsync($"""
            SET LOCAL ROLE {_name};
            CREATE TABLE staff (id int PRIMARY KEY, card text); INSERT INTO staff VALUES (7, 'card-seven')
            """);
        await StartAsync("0.7");
        await ReplicateAsync(ofPipeline.Split(' '));
        await StreamAsync(ofStream.Split(' '));
        await _server.RunAsync(0, "pipeline", "wait", _name);
        await _server.RunAsync(0, "pipeline", "wait", Stream);
        var (tables, topics) = (await _copy.LinesAsync(Oids), TableTopics());

        await _source.RunAsync("""
            ALTER TABLE people RENAME TO aside; ALTER TABLE staff RENAME TO people; ALTER TABLE aside RENAME TO staff;
            INSERT INTO people VALUES (8, 'card-eight')
            """);
        await _source.RunAsync("INSERT INTO staff VALUES (3, 'card-three'); INSERT INTO orders VALUES (3, 3, 3.30)");
        await _server.RunAsync(0, "pipeline", "wait", _name);
        await _server.RunAsync(0, "pipeline", "verify", Stream);

        var card = ofPipeline.Contains("--mask", StringComparison.Ordinal) ? "'***'" : "card";
        foreach (var table in (string[])["people", "staff"])
        {
            Assert.Equal(await _source.LinesAsync($"SELECT id || ' ' || {card} FROM {table}"),
                await _copy.LinesAsync($"SELECT id || ' ' || card FROM {table}"));
        }
        Assert.Equal(tables, await _copy.LinesAsync(Oids));
        Assert.Equal(topics, TableTopics());
    }

    [Fact]
    public async Task WithoutTheSettingAFileGivesAStreamItsOwnTopicsAgain()
    {
        await StartAsync(compatibility: null);
        await ReplicateAsync();
        await StreamAsync();
        await File.WriteAllTextAsync(_file, await _server.RunAsync(0, "export"), TestContext.Current.CancellationToken);
        var topics = TableTopics();
        foreach (var name in new[] { Stream, _name })
            await _server.RunAsync(0, "pipeline", "delete", name);
        await _copy.RunAsync("DROP TABLE orders, people, refunds");
        await Poll.Until(() => Topics().Count == 0, () => string.Join(' ', Topics()));

        await _server.RunAsync(0, "apply", _file);

        await Poll.Until(() => TableTopics().SequenceEqual(topics), () => string.Join(' ', Topics()));
        Assert.Single(await SlotsAsync());
    }

    [Fact]
    public async Task AFileOfRelease060MayDeclareAStreamsMigrations()
    {
        await StartAsync(compatibility: null);
        await StreamAsync();
        var file = $"topics:\n  {_name}.migrations:\n";
        await File.WriteAllTextAsync(_file, file, TestContext.Current.CancellationToken);

        Assert.Contains($"change topic {_name}.migrations", await _server.RunAsync(0, "plan", _file));
    }

    [Fact]
    public async Task SqlKnowsThatAStreamWritesItsTopics()
    {
        await StartAsync("0.7");
        await StreamAsync();
        await using var sql = await SqlOverPort.OpenAsync(_sqlPort);
        var topic = $"topic = '{Stream}.public.orders'";

        Assert.Contains("lacks the migrations", await sql.FailsAsync(
            $"CREATE TABLE rows (id int PRIMARY KEY) WITH ({topic}, format = 'debezium-json')"));
        await sql.RunAsync($"CREATE STREAM changes (op text) WITH ({topic}, format = 'json')");
        await _source.RunAsync("INSERT INTO orders VALUES (3, 1, 3.30)");
        Assert.Equal(["3"], await SqlAsync("SELECT count(*) FROM changes"));

        Assert.Contains("in SQL reads the topics", await _server.RunAsync(1, "pipeline", "delete", Stream));
        await _server.RunAsync(0, "pipeline", "pause", Stream);
        await sql.RunAsync("SELECT count(*) FROM changes");
        Assert.Contains($"connector {Stream} is ", sql.Notices);
    }

    [Fact]
    public async Task ACommandThatCannotShareSaysWhy()
    {
        await StartAsync("0.7");
        await StreamAsync("--on-gap", "resync");

        var output = await ReplicateAsync();

        Assert.Contains("a further replication slot", output);
        Assert.Contains("another value of --on-gap", output);
        Assert.Equal(2, (await SlotsAsync()).Count);
    }

    [Fact]
    public async Task AnErasureReachesEachStreamsTopics()
    {
        await StartAsync("0.7");
        await ReplicateAsync();
        await StreamAsync();
        await StreamAsync("--name", $"{_name}_more", "--events", "cloudevents");
        await _source.RunAsync("ALTER TABLE people REPLICA IDENTITY FULL",
            "DELETE FROM orders WHERE person = 2; DELETE FROM people WHERE id = 2");
        await _server.RunAsync(0, "pipeline", "wait", $"{_name}_more");
        var traced = await _server.RunAsync(0, "trace", $"{_name}_more.public.orders", "2", "--json");
        var operations = JsonNode.Parse(traced)!["changes"]!.AsArray().Select(it => $"{it!["operation"]}");
        Assert.Equal(["copy", "delete"], operations);

        await _server.RunAsync(0, "erase", "people", "2", "--execute");

        var values = string.Join('\n', TopicReader.Read(_server.Bootstrap, TableTopics()).Select(it => it.Value));
        Assert.Equal(6, TableTopics().Count);
        Assert.Contains("card-one", values);
        Assert.DoesNotContain("card-two", values);
        Assert.DoesNotContain("19.90", values);
        Assert.Single(Events($"{_name}_more.public.people"), it => $"{it["iodebeziumop"]}" == "d");
    }

    [Fact]
    public async Task AStreamContinuesOnTheOldDatabaseAfterACutoverWithAWayBack()
    {
        await StartAsync("0.7");
        await ReplicateAsync();
        await StreamAsync();
        await _source.RunAsync($"GRANT SET ON PARAMETER session_replication_role TO {_name}");

        await _server.RunAsync(0, "pipeline", "cutover", _name, "--reverse", "--accept", _name);
        await _copy.RunAsync("INSERT INTO orders VALUES (3, 1, 3.30)");
        await _server.RunAsync(0, "pipeline", "wait", $"{_name}-back");
        await _server.RunAsync(0, "pipeline", "wait", Stream);

        Assert.Equal(await _copy.LinesAsync(Rows), await _source.LinesAsync(Rows));
        Assert.Equal(await _copy.LinesAsync(Rows), StreamedRows());
        Assert.All(TableTopics(), topic => Assert.StartsWith(Stream, topic));
    }

    [Theory]
    [InlineData(null, "0.7", true)]
    [InlineData("0.7", null, false)]
    public async Task APipelineKeepsItsDefaultsThroughExportAndApply(string? first, string? second, bool hasTopics)
    {
        await StartAsync(first);
        await ReplicateAsync();
        await SqlAsync($"CREATE SOURCE {_name} FROM '{_url}' FOR ALL TABLES");
        await File.WriteAllTextAsync(_file, await _server.RunAsync(0, "export"), TestContext.Current.CancellationToken);

        await _server.Kill();
        _server.Environment = [$"MILLRACE_COMPATIBILITY={second ?? "current"}"];
        await _server.StartAgain();
        await ReplicateAsync();
        await _server.RunAsync(0, "plan", "--check", _file);
        Assert.Equal(hasTopics, TableTopics().Count > 0);

        await SqlAsync($"DROP SOURCE {_name}");
        await _server.RunAsync(0, "pipeline", "delete", _name);
        await _copy.RunAsync("DROP TABLE orders, people, refunds");
        await Poll.Until(() => Topics().Count == 0, () => string.Join(' ', Topics()));
        await _server.RunAsync(0, "apply", _file);
        await _server.RunAsync(0, "pipeline", "verify", _name);
        await _server.RunAsync(0, "plan", "--check", _file);
        Assert.Equal(hasTopics, TableTopics().Count > 0);
        Assert.Single(await SlotsAsync());
    }

    private async Task StartAsync(string? compatibility)
    {
        _server = MillraceServer.At($"127.0.0.1:{FreePort.Next()}", "--sql", $"127.0.0.1:{_sqlPort}");
        _server.Environment = compatibility is null ? [] : [$"MILLRACE_COMPATIBILITY={compatibility}"];
        await _server.StartAgain();
    }

    private async Task RequireEqualAsync()
    {
        await _server.RunAsync(0, "pipeline", "wait", _name);
        await _server.RunAsync(0, "pipeline", "wait", Stream);
        var expected = await _source.LinesAsync(Rows);
        Assert.Equal(expected, await _copy.LinesAsync(Rows));
        Assert.Equal(expected, (await SqlAsync(Rows)).Order(StringComparer.Ordinal));
        Assert.Equal(expected, StreamedRows());
    }

    /// <summary>A reader that waits for a transaction's count must find that many events, numbered from 1.</summary>
    private void RequireCountsOfRows(string topic)
    {
        var places = Events(topic).Select(it => it["transaction"]).OfType<JsonObject>().ToList();
        var id = $"{places[0]["id"]}".Split(':')[0];
        var end = Events($"{Stream}.transaction")
            .Single(it => $"{it["status"]}" == "END" && $"{it["id"]}".Split(':')[0] == id);
        Assert.Equal([1, 2], places.Select(it => (int)it["data_collection_order"]!));
        Assert.Equal([1, 2], places.Select(it => (int)it["total_order"]!));
        Assert.Equal(2, (int)end["event_count"]!);
        Assert.Equal(2, (int)Assert.Single(end["data_collections"]!.AsArray())!["event_count"]!);
    }

    private Task<string> ReplicateAsync(params string[] options) =>
        _server.RunAsync(0, ["replicate", _url, _copy.Url, .. options]);

    private Task<string> StreamAsync(params string[] options) => _server.RunAsync(0, ["stream", _url, .. options]);

    private async Task<List<string>> SqlAsync(string statement)
    {
        await using var sql = await SqlOverPort.OpenAsync(_sqlPort);
        await sql.RunAsync("FLUSH");
        return await sql.RunAsync(statement);
    }

    private Task<List<string>> SlotsAsync() => _source.LinesAsync(
        "SELECT slot_name FROM pg_replication_slots WHERE database = current_database() AND NOT temporary");

    private List<JsonNode> Events(string topic) =>
    [
        .. TopicReader.Read(_server.Bootstrap, [topic]).Select(it => it.Value).OfType<string>()
            .Select(value => JsonNode.Parse(value)!),
    ];

    private List<string> StreamedRows()
    {
        var rows =
            from change in Events($"{Stream}.public.orders")
            group change by (int)(change["after"] ?? change["before"])!["id"]! into ofKey
            where ofKey.Last()["after"] is not null
            select $"{ofKey.Key} {ofKey.Last()["after"]!["total"]}";
        return [.. rows.Order(StringComparer.Ordinal)];
    }

    private List<string> TableTopics() => Topics().FindAll(it => it.Contains(".public.", StringComparison.Ordinal));

    private List<string> Topics()
    {
        var config = new AdminClientConfig { BootstrapServers = _server.Bootstrap };
        using var admin = new AdminClientBuilder(config).Build();
        return
        [
            .. admin.GetMetadata(Librdkafka.Timeout).Topics.Select(it => it.Topic)
                .Where(it => it.StartsWith(_name, StringComparison.Ordinal)).Order(StringComparer.Ordinal),
        ];
    }
}
