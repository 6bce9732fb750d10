using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Millrace.Integration.Migrations;
using Millrace.Integration.Restoring;
using Millrace.Integration.Sql;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>The topics that a pipeline writes from its journal, as librdkafka and SQL's views read them.</summary>
public sealed class PipelineTopicsTests(PipelineServers servers) : IClassFixture<PipelineServers>, IAsyncLifetime
{
    private const string Shop = """
        CREATE TABLE customers (id int PRIMARY KEY, name text);
        CREATE TABLE orders (id int PRIMARY KEY, customer int, price numeric(8, 2), note text);
        ALTER TABLE orders ALTER note SET STORAGE EXTERNAL;
        INSERT INTO customers VALUES (1, 'Zoë'), (2, NULL), (3, ',"snapshot":"true"');
        INSERT INTO orders SELECT n, 1 + n % 3, n / 4.0, repeat('n', 1000 * n) FROM generate_series(1, 9) n
        """;

    private const string Spent =
        "SELECT name, count(*), sum(price) FROM orders JOIN customers c ON c.id = customer GROUP BY name";

    private readonly string _name = "t" + Guid.NewGuid().ToString("N")[..8];
    private readonly int _port = FreePort.Next();
    private MillraceServer _server = null!;
    private TestPipeline _pipeline = null!;
    private SqlOverPort _sql = null!;
    private SqlOverPort _postgres = null!;
    private IAdminClient? _admin;

    private string Capture => $"connectors/{_name}-source";

    private string Orders => $"{_name}.public.orders";

    private IAdminClient Admin =>
        _admin ??= new AdminClientBuilder(new AdminClientConfig { BootstrapServers = _server.Bootstrap }).Build();

    public async ValueTask InitializeAsync()
    {
        var postgres = await servers.PostgresAsync();
        _server = await MillraceServer.Start("--sql", $"127.0.0.1:{_port}");
        _pipeline = new TestPipeline(_server, _name,
            await TestDatabase.CreateAsync(postgres, _name), await TestDatabase.CreateAsync(postgres, $"{_name}_copy"));
        _sql = await SqlOverPort.OpenAsync(_port);
        _postgres = await SqlOverPort.OpenAsync(postgres.ConnectionString(_name));
        await _postgres.RunAsync(Shop);
    }

    public async ValueTask DisposeAsync()
    {
        _admin?.Dispose();
        foreach (var part in new IAsyncDisposable?[] { _sql, _postgres, _pipeline, _server }.OfType<IAsyncDisposable>())
            await part.DisposeAsync();
    }

    [Fact]
    public async Task TheyEqualAPlainConnectorsAlsoAfterACrash()
    {
        var plain = $"p{_name[1..]}";
        await CreatePipelineAsync();
        var shown = await _pipeline.SendAsync(HttpMethod.Get, $"{Capture}/config");
        var properties = JsonSerializer.Deserialize<Dictionary<string, string>>(shown.Replace(_name, plain))!
            .Where(property => !property.Key.StartsWith("journal.", StringComparison.Ordinal)).ToDictionary();
        properties["database.dbname"] = _name;
        await _pipeline.SendAsync(HttpMethod.Put, $"connectors/{plain}-source/config", properties);
        await Poll.Until(async () => (await _pipeline.SendAsync(HttpMethod.Get, $"connectors/{plain}-source/offsets"))
            .Contains("\"snapshot_completed\":true"), () => _server.Errors);

        await _postgres.RunAsync("UPDATE orders SET price = 0 WHERE id > 6; DELETE FROM customers WHERE id = 2");
        await _pipeline.UntilEqualAsync();
        await _postgres.RunAsync("UPDATE orders SET id = 10 WHERE id = 1");
        await _server.Kill();
        await _postgres.RunAsync("TRUNCATE customers; INSERT INTO orders VALUES (11, 1, 'NaN', 'the end')");
        await _server.StartAgain();
        await Poll.Until(() => new[] { plain, _name }.All(prefix =>
            Admin.GetMetadata(Librdkafka.Timeout).Topics.Exists(it => it.Topic == $"{prefix}.transaction")
            && Events(prefix, "public.orders")[^1].Contains("the end")
            && Events(prefix, "public.customers")[^1].Contains("\"op\":\"t\"")
            && Events(prefix, "transaction").Count >= 6), () => _server.Errors);

        foreach (var topic in new[] { "public.customers", "public.orders", "transaction" })
        {
            Assert.Equal(string.Join('\n', Events(plain, topic)), string.Join('\n', Events(_name, topic)));
            Assert.Equal(await SettingsAsync($"{plain}.{topic}"), await SettingsAsync($"{_name}.{topic}"));
        }
        Assert.Contains("\"lsn\":", await _pipeline.SendAsync(HttpMethod.Get, $"{Capture}/offsets"));
        Assert.Contains(Orders, await _pipeline.SendAsync(HttpMethod.Get, $"{Capture}/topics"));
        Assert.Contains("10 rows, 0 differences", await _server.RunAsync(0, "connector", "verify", $"{_name}-source"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AViewThatSharesTheCaptureFollowsMigrationsAndRepairs(bool isSqlFirst)
    {
        await (isSqlFirst ? CreateViewAsync() : CreatePipelineAsync());
        await (isSqlFirst ? CreatePipelineAsync() : CreateViewAsync());
        Assert.Single(await _postgres.RunAsync(
            $"SELECT 1 FROM pg_replication_slots WHERE database = '{_name}' AND NOT temporary"));
        await ChangeAndCompareAsync("DELETE FROM orders WHERE id = 1");
        await ChangeAndCompareAsync("ALTER TABLE customers ADD score int DEFAULT (random() * 1e9)::int");
        await ChangeAndCompareAsync("CREATE TABLE gifts (id int PRIMARY KEY); INSERT INTO gifts VALUES (1), (2)");
        Assert.Equal(["1", "2"], await _sql.RunAsync("TABLE gifts"));
        await _pipeline.UntilEqualAsync();

        var before = Events(_name, "public.orders").Count;
        await LoseAsync("DELETE FROM orders WHERE id = 2; UPDATE orders SET price = 7 WHERE id = 3");
        await _pipeline.CommandAsync(0, "resync");
        await CompareAsync();
        Assert.Equal(before + 2, Events(_name, "public.orders").Count);

        await _pipeline.CommandAsync(0, "delete");
        await ChangeAndCompareAsync("DELETE FROM orders WHERE id = 4");
        var failure = await LoseAsync("DELETE FROM orders WHERE id = 5");
        Assert.Contains($"millrace pipeline resync {_name}", failure);
        await _pipeline.CommandAsync(0, "resync");
        await CompareAsync();
        await _sql.RunAsync($"DROP SOURCE {_name} CASCADE");

        // Only the rows that the resync has deleted in the target outlive the capture.
        await Poll.Until(() => RemainingTopics().SequenceEqual([$"{_name}-millrace-removed"]), () => _server.Errors);

        IEnumerable<string> RemainingTopics() =>
            Admin.GetMetadata(Librdkafka.Timeout).Topics.Select(it => it.Topic).Where(topic => topic.Contains(_name));
    }

    [Fact]
    public async Task AnExistingTopicIsRefusedWithTheCommandThatDeletesIt()
    {
        await Admin.CreateTopicsAsync([new() { Name = Orders }]);

        var refusal = await _server.RunAsync(2, "replicate", _pipeline.SourceUrl, _pipeline.TargetUrl);

        Assert.Contains($"'millrace topic delete {Orders}'", refusal);
        await PipelineCommands.RunAsync(0, "topic", "delete", Orders, "--bootstrap", _server.Bootstrap);
        await CreatePipelineAsync();
    }

    [Fact]
    public async Task ARowThatIsTooLargeStopsNothingAndADeletedTopicIsWrittenAgain()
    {
        await CreatePipelineAsync();
        await CreateViewAsync();
        await Admin.AlterConfigsAsync(new()
        {
            [new() { Type = ResourceType.Topic, Name = Orders }] =
                [new() { Name = "max.message.bytes", Value = "100000" }],
        });
        await _postgres.RunAsync("""
            INSERT INTO orders SELECT 20, 1, 1, string_agg(md5(n::text), '') FROM generate_series(1, 20000) n;
            INSERT INTO orders VALUES (21, 1, 1, repeat('compressible', 20000)); DELETE FROM customers WHERE id = 2
            """);
        await _pipeline.UntilEqualAsync();
        Assert.Matches(@"public\.orders with the key \S+:20}: its event has 64\d{4} bytes",
            await _pipeline.UntilStatusAsync("lacks a change"));
        await CompareAsync();
        await _sql.RunAsync("SELECT _offset FROM orders");
        Assert.Contains("row_too_large", _sql.Notices);
        await _sql.RunAsync($"DROP SOURCE {_name} CASCADE");

        Assert.Contains($"pipeline resync {_name} --tables public.orders", await _pipeline.CommandAsync(1, "status"));
        await Admin.AlterConfigsAsync(new()
        {
            [new() { Type = ResourceType.Topic, Name = Orders }] =
                [new() { Name = "max.message.bytes", Value = "1000000" }],
        });
        await _pipeline.CommandAsync(0, "resync", "--tables", "public.orders");
        await _pipeline.UntilAsync(status => Task.FromResult(!status.Contains("row_too_large")), () => "no finding");
        Assert.Contains("11 rows, 0 differences", await _server.RunAsync(0, "connector", "verify", $"{_name}-source"));

        await Admin.DeleteTopicsAsync([Orders]);
        await _postgres.RunAsync("UPDATE orders SET price = 5 WHERE id = 1");
        await Poll.Until(() => Admin.GetMetadata(Librdkafka.Timeout).Topics.Exists(it => it.Topic == Orders)
            && Librdkafka.Read(_server.Bootstrap, Orders).Count == 11, () => _server.Errors);
        Assert.Contains("11 rows, 0 differences", await _server.RunAsync(0, "connector", "verify", $"{_name}-source"));
    }

    [Fact]
    public async Task ValuesFromBeforeAMaskAreAWrongResultUntilTheirTopicIsDeleted()
    {
        await CreatePipelineAsync();
        await UntilTopicAsync(values => values.Length == 9);

        Assert.Contains($"topic delete {Orders}", await _pipeline.CommandAsync(0, "alter", "--mask", "orders.note"));
        await UntilTopicAsync(values => values.Count(IsMasked) >= 9);
        Assert.False(IsMasked(Librdkafka.Values(_server.Bootstrap, Orders)[0]));
        await _pipeline.UntilStatusAsync("values_in_topic");
        Assert.Contains($"topic delete {Orders}", await _pipeline.CommandAsync(1, "status"));

        await Admin.DeleteTopicsAsync([Orders]);
        await UntilTopicAsync(values => values.Length >= 9 && values.All(IsMasked));
        await _pipeline.UntilAsync(status => Task.FromResult(!status.Contains("values_in_topic")), () => "no finding");
        Assert.DoesNotContain("topic delete", await _pipeline.CommandAsync(0, "alter", "--unmask", "orders.note"));

        static bool IsMasked(string value) => value.Contains("\"note\":\"***\"", StringComparison.Ordinal);

        Task UntilTopicAsync(Func<string[], bool> condition) => Poll.Until(
            () => Admin.GetMetadata(Librdkafka.Timeout).Topics.Exists(it => it.Topic == Orders)
                && condition(Librdkafka.Values(_server.Bootstrap, Orders)), () => _server.Errors);
    }

    [Fact]
    public async Task ValuesUnderFormerNamesAreAWrongResultUntilAllTheirTopicsAreDeleted()
    {
        var sales = $"{_name}.public.sales";
        await CreatePipelineAsync();
        await UntilTopicHasAsync(Orders, "\"note\":\"n");
        await _postgres.RunAsync("ALTER TABLE orders RENAME TO sales");
        await UntilTopicHasAsync(sales, "\"note\":\"n");
        await _postgres.RunAsync("ALTER TABLE sales RENAME note TO remark");
        await _postgres.RunAsync("INSERT INTO sales VALUES (10, 1, 1, NULL)");
        await UntilTopicHasAsync(sales, "\"remark\":null");
        await _pipeline.UntilEqualAsync();

        await _pipeline.CommandAsync(0, "alter", "--mask", "sales.remark");
        await _pipeline.UntilStatusAsync($"topic delete {sales}");
        await UntilTopicHasAsync(sales, "\"remark\":\"***");
        await Admin.DeleteTopicsAsync([sales]);
        await _pipeline.UntilStatusAsync($"topic {Orders} has earlier values");

        await Admin.DeleteTopicsAsync([Orders]);
        await _pipeline.CommandAsync(0, "resync", "--tables", "sales");
        await _pipeline.UntilAsync(status => Task.FromResult(!status.Contains("values_in_topic")), () => "no finding");

        Task UntilTopicHasAsync(string topic, string text) => Poll.Until(
            () => Admin.GetMetadata(Librdkafka.Timeout).Topics.Exists(it => it.Topic == topic)
                && Librdkafka.Values(_server.Bootstrap, topic).Any(it => it.Contains(text, StringComparison.Ordinal)),
            () => _server.Errors);
    }

    /// <summary>A tombstone hides the row's earlier events from a new reader, as compaction does after a week.
    /// </summary>
    [Fact]
    public async Task ANewViewHasTheLargeValuesThatItsTopicHasLost()
    {
        const string Notes = "SELECT id, length(note) FROM orders";
        await CreatePipelineAsync();
        await CreateViewAsync();
        var config = new ProducerConfig { BootstrapServers = _server.Bootstrap };
        using var producer = new ProducerBuilder<string, Null>(config).Build();
        await producer.ProduceAsync(Orders, new() { Key = Librdkafka.Read(_server.Bootstrap, Orders)[^1].Message.Key },
            TestContext.Current.CancellationToken);
        await _postgres.RunAsync("UPDATE orders SET price = 0");

        await _sql.RunAsync($"CREATE MATERIALIZED VIEW notes AS {Notes}");

        Assert.Equal(await _postgres.RunAsync(Notes), await _sql.RunAsync("TABLE notes"));
        Assert.Empty(_sql.Notices);
    }

    /// <summary>Leaves out when a connector wrote an event, and when and where it took its snapshot.</summary>
    private static string? Timeless(string? value)
    {
        if (value is null || JsonNode.Parse(value)!["payload"] is not JsonObject payload || !payload.ContainsKey("op"))
            return value;
        string[] times = ["ts_ms", "ts_us", "ts_ns"];
        foreach (var time in times)
            payload[time] = 0;
        foreach (var field in $"{payload["op"]}" == "r" ? times.Concat(["lsn", "txId"]) : [])
            payload["source"]![field] = 0;
        payload["source"]!["sequence"] = 0;
        return payload.Root.ToJsonString();
    }

    private List<string> Events(string prefix, string topic) =>
        Librdkafka.Read(_server.Bootstrap, $"{prefix}.{topic}").ConvertAll(record =>
        {
            var headers = record.Message.Headers.Select(it => it.Key.EndsWith("runId", StringComparison.Ordinal)
                ? it.Key : $"{it.Key}={Encoding.UTF8.GetString(it.GetValueBytes())}");
            return $"{record.Message.Key} {Timeless(record.Message.Value)} {string.Join(' ', headers)}"
                .Replace(prefix, _name);
        });

    private async Task<Dictionary<string, string>> SettingsAsync(string topic) =>
        (await Admin.DescribeConfigsAsync([new() { Type = ResourceType.Topic, Name = topic }]))[0].Entries
            .ToDictionary(setting => setting.Key, setting => setting.Value.Value);

    private async Task CreatePipelineAsync()
    {
        await _pipeline.CreateAsync();
        await _pipeline.UntilEqualAsync();
    }

    private async Task CreateViewAsync()
    {
        await _sql.RunAsync($"CREATE SOURCE {_name} FROM '{_pipeline.SourceUrl}' FOR ALL TABLES");
        await _sql.RunAsync($"CREATE MATERIALIZED VIEW spent AS {Spent}");
        await CompareAsync();
    }

    /// <summary>Makes changes that the capture misses with its slot, and returns its failure.</summary>
    private async Task<string> LoseAsync(string changes)
    {
        await _pipeline.SendAsync(HttpMethod.Put, $"{Capture}/stop");
        await Poll.Until(async () => (await _postgres.RunAsync("SELECT pg_drop_replication_slot(slot_name)::text "
            + $"FROM pg_replication_slots WHERE database = '{_name}' AND NOT active")).Count > 0, () => _server.Errors);
        await _postgres.RunAsync(changes);
        await _pipeline.SendAsync(HttpMethod.Put, $"{Capture}/resume");
        var status = "";
        await Poll.Until(
            async () => (status = await _pipeline.SendAsync(HttpMethod.Get, $"{Capture}/status")).Contains("FAILED"),
            () => status);
        return status;
    }

    private async Task ChangeAndCompareAsync(string changes)
    {
        await _postgres.RunAsync(changes);
        await CompareAsync();
    }

    private async Task CompareAsync()
    {
        await _sql.RunAsync("FLUSH");
        var flushed = _sql.Notices;
        foreach (var (there, here) in new[] { (Spent, "TABLE spent"), ("TABLE customers", "TABLE customers") })
        {
            var (expected, found) = (await _postgres.RunAsync(there), await _sql.RunAsync(here));
            Assert.True(expected.SequenceEqual(found),
                string.Join('\n', [.. expected, "but:", .. found, flushed, _server.Errors]));
        }
    }
}
