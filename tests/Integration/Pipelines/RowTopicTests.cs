using System.Text.Json;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using Millrace.Integration.Connect;
using Millrace.Integration.Restoring;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>Other programs read a stream's topic through a truncate and migrations, and end with its table.</summary>
public sealed class RowTopicTests(StreamedHistories histories) : IClassFixture<StreamedHistories>
{
    private static readonly string Topic = StreamedHistories.TopicOf("json");

    private string Bootstrap => histories.Server.Bootstrap;

    [Theory]
    [InlineData("json")]
    [InlineData("debezium")]
    [InlineData("avro")]
    [InlineData("protobuf")]
    [InlineData("cloudevents")]
    public async Task EachFormatFollowsItsTableAndANamesakeGetsAnotherTopic(string format)
    {
        await histories.PlayedAsync(format);

        await histories.UntilExistsAsync($"{StreamedHistories.TopicOf(format)}-2");
        var types = Librdkafka.Values(Bootstrap, $"as_{format}.migrations")
            .Select(value => $"{JsonNode.Parse(value)!["type"]}");
        Assert.Superset(new HashSet<string> { "truncate", "alter", "rename" }, types.ToHashSet());
        await UntilStatusAsync($"as_{format}", "is that of an earlier table of this name");
        await histories.Server.RunAsync(0, "pipeline", "verify", $"as_{format}");
    }

    /// <summary>The commits in another table keep the verification's wait for the stream short.</summary>
    [Fact]
    public async Task VerifyReadsTheKeptTopicRightAfterARename()
    {
        PrivatePostgres.Require();
        var shop = await histories.NewDatabaseAsync("renamed");
        await shop.RunAsync(
            "CREATE TABLE t (id int PRIMARY KEY)", "INSERT INTO t VALUES (0)",
            "CREATE TABLE busy (id int PRIMARY KEY, n int)", "INSERT INTO busy VALUES (1, 0)");
        await histories.Server.RunAsync(0, "stream", shop.Url, "--name", "renamed");

        for (var round = 1; round <= 5; round++)
        {
            await shop.RunAsync($"""
                ALTER TABLE t RENAME TO former_{round};
                CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES ({round})
                """);

            var verifying = histories.Server.RunAsync(0, "pipeline", "verify", "renamed");
            while (!verifying.IsCompleted)
                await shop.RunAsync("UPDATE busy SET n = n + 1");
            Assert.Contains(
                $"public.former_{round}: 1 rows of the source, 0 differ", await verifying, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task SystemTextJsonReadsExactValuesAndADeleteHasOnlyItsKey()
    {
        await histories.PlayedAsync("json");
        var records = histories.Read(Topic);
        var events = records.Select(it => JsonNode.Parse(it.Message.Value)!).ToLookup(it => $"{it["op"]}");

        var order = events["c"].Select(it => it["after"].Deserialize<Order>(JsonSerializerOptions.Web)!)
            .Single(it => it.Id == 9007199254740993);

        var seen = new DateTime(2026, 3, 1, 10, 0, 0);
        Assert.Equal((12345678901234567890.90m, new DateOnly(2026, 3, 1)), (order.Total, order.Due));
        Assert.Equal((seen.AddMicroseconds(1), seen.AddHours(-2)), (order.Seen, order.Tz.UtcDateTime));
        Assert.Equal(1, Assert.Single(order.Doc["a"]));
        Assert.All(events["d"], it => Assert.Equal("id", Assert.Single(it["before"]!.AsObject()).Key));
        Assert.Equal(StreamedHistories.Partitions, records.DistinctBy(it => it.Partition).Count());
    }

    [Theory]
    [InlineData("kafkajs", "js", "defaults.mjs")]
    [InlineData("kafka", "py", "defaults.py")]
    public async Task AClientWithItsDefaultsEndsWithTheTable(string client, string folder, string script)
    {
        var program = folder == "js" ? SystemPrograms.RequireNode() : SystemPrograms.RequirePython(client);
        var rows = await StreamedHistories.RowsAsync(await histories.PlayedAsync("json"), "SELECT id, item FROM sales");
        await using var reader =
            ChildProcess.Start(program, [Checkout.File("tests", "Clients", folder, script), client, Bootstrap, Topic]);
        using var deadline = ChildProcess.Deadline();
        var events = new List<JsonNode>();
        while (!StreamedHistories.Fold(events).SequenceEqual(rows))
        {
            var line = await reader.Output.ReadLineAsync(deadline.Token) ?? throw new IOException(reader.Errors);
            Assert.DoesNotContain('\0', line);
            if (line.StartsWith("{\"before\"", StringComparison.Ordinal))
                events.Add(JsonNode.Parse(line)!);
        }
    }

    [Fact(Explicit = true)]
    public async Task FlinkEndsWithTheTable()
    {
        await using var flink = await FlinkProcess.StartAsync();
        var rows = await StreamedHistories.RowsAsync(await histories.PlayedAsync("json"),
            "SELECT id, item, total, due, seen, (tz AT TIME ZONE 'UTC')::date FROM sales");
        var job = await flink.SubmitAsync([$"""
            SET 'table.exec.source.cdc-events-duplicate' = 'true';
            SET 'table.local-time-zone' = 'UTC';
            CREATE TABLE orders (id BIGINT PRIMARY KEY NOT ENFORCED, item STRING, total DECIMAL(22, 2), due DATE,
                seen TIMESTAMP(6), tz TIMESTAMP_LTZ(6), doc STRING) WITH (
                'connector' = 'kafka', 'topic' = '{Topic}', 'properties.bootstrap.servers' = '{Bootstrap}',
                'scan.startup.mode' = 'earliest-offset', 'properties.isolation.level' = 'read_committed',
                'format' = 'debezium-json', 'debezium-json.timestamp-format.standard' = 'ISO-8601');
            CREATE TABLE by_flink (id BIGINT PRIMARY KEY NOT ENFORCED, cells STRING) WITH (
                'connector' = 'upsert-kafka', 'topic' = 'by_flink', 'properties.bootstrap.servers' = '{Bootstrap}',
                'key.format' = 'json', 'value.format' = 'json');
            INSERT INTO by_flink SELECT id, CONCAT_WS('|', CAST(id AS STRING), item, CAST(total AS STRING),
                CAST(due AS STRING), CAST(seen AS STRING), CAST(CAST(tz AS DATE) AS STRING)) FROM orders;
            """]);
        var failure = flink.EndAsync(job);

        var reading = ReadAsync();
        if (await Task.WhenAny(failure, reading) == failure)
            Assert.Fail(await failure);
        await reading;

        async Task ReadAsync()
        {
            await histories.UntilExistsAsync("by_flink");
            await Poll.Until(() => Written().SequenceEqual(rows), () => string.Join('\n', Written()));
        }

        IEnumerable<string> Written() => Librdkafka.Read(Bootstrap, "by_flink").GroupBy(it => it.Message.Key)
            .Select(same => same.Last().Message.Value).OfType<string>()
            .Select(value => $"{JsonNode.Parse(value)!["cells"]}").Order(StringComparer.Ordinal);
    }

    [Fact]
    public async Task WithoutTheOptionARenameNamesTheGroupsThatAreLeftBehind()
    {
        PrivatePostgres.Require();
        var shop = await histories.NewDatabaseAsync("left_shop");
        var copy = await histories.NewDatabaseAsync("left_copy");
        await shop.RunAsync("CREATE TABLE a (id int PRIMARY KEY)", "INSERT INTO a VALUES (1)");
        await histories.Server.RunAsync(0, "replicate", shop.Url, copy.Url, "--name", "left");
        await histories.UntilExistsAsync("left.public.a");
        using var consumer = Librdkafka.Consumer(Bootstrap, "billing");
        Assert.Equal(Offset.Unset.Value, Librdkafka.Committed(Bootstrap, "billing", "left.public.a"));
        consumer.Commit([new TopicPartitionOffset("left.public.a", 0, 0)]);

        await shop.RunAsync("ALTER TABLE a RENAME TO b", "INSERT INTO b VALUES (2)");

        await UntilStatusAsync("left", "get no more of its changes: billing. Fix");
    }

    private async Task UntilStatusAsync(string pipeline, string text)
    {
        using var http = new HttpClient();
        var status = "";
        await Poll.Until(async () =>
        {
            status = await http.GetStringAsync($"http://{histories.Server.Http}/pipelines/{pipeline}");
            return status.Contains(text, StringComparison.Ordinal);
        }, () => status);
    }

    private sealed record Order(
        long Id, decimal Total, DateOnly Due, DateTime Seen, DateTimeOffset Tz, Dictionary<string, int[]> Doc);
}
