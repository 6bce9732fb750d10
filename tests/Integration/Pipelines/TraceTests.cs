using System.Net;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using Millrace.Integration.Connect;
using Millrace.Integration.Sinks.Relays;
using Millrace.Integration.Sql;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>What trace and wait say is checked at once against the target, the receiver and the consumer.</summary>
public sealed class TraceTests
{
    private const string Orders = "shop.public.orders", HttpSink = "io.confluent.connect.http.HttpSinkConnector";
    private const string Note = "SELECT note FROM orders WHERE id = 7";

    private PrivatePostgres _postgres = null!;
    private MillraceServer _server = null!;

    [Fact]
    public async Task ATargetAndAGroupAreDoneOnlyWithTheChange()
    {
        await using var postgres = await LeaseAsync();
        await using var server = _server = await MillraceServer.Start();
        await postgres.SqlAsync("shop", "INSERT INTO lines VALUES (6, 1), (6, 9)");
        await server.RunAsync(
            0, "replicate", Url("shop"), Url("copy"), "--where", "lines:line < 5", "--on-error", "set-aside");
        await postgres.SqlAsync("shop", "UPDATE orders SET note = 'paid'; INSERT INTO lines VALUES (7, 1), (7, 9)");
        await WaitAsync(0);
        Assert.Equal("paid", await postgres.ScalarAsync<string>("copy", Note));
        Assert.Equal("copy update: target done, topic done", await TraceAsync(0, "orders", "7"));
        Assert.Equal("insert: target done, topic done", await TraceAsync(0, "public.lines", "7", "1"));
        Assert.Equal("insert: target filtered, topic done", await TraceAsync(0, "lines", "line=9", "id=7"));
        Assert.Equal("copy: target done, topic done", await TraceAsync(0, "lines", "6", "1"));
        Assert.Equal("copy: target filtered, topic done", await TraceAsync(0, "lines", "6", "9"));
        Assert.Contains("only the last 1 offsets", await server.RunAsync(5, "trace", "orders", "0", "--depth", "1"));
        Assert.Contains("a value for each of its columns", await server.RunAsync(5, "trace", "lines", "7"));
        await server.RunAsync(5, "trace", "missing", "7");
        await WaitAsync(2, "--for", "everybody");
        await WaitAsync(5, "--for", "sink:missing");

        ConsumeUntil("paid");
        await WaitAsync(0, "--for", "group:billing");
        await server.RunAsync(0, "pipeline", "pause", "shop");
        await postgres.SqlAsync("shop", "UPDATE orders SET note = 'shipped'");
        await WaitAsync(0, "--for", "topics");
        Assert.EndsWith("target waiting, topic done, group waiting", await TraceAsync(1, "orders", "7"));
        await UntilBillingIsBehindAsync("groups");

        ConsumeUntil("shipped");
        await server.RunAsync(0, "pipeline", "resume", "shop");
        await WaitAsync(0, "--for", "target", "--for", "groups");
        Assert.Equal("shipped", await postgres.ScalarAsync<string>("copy", Note));
        Assert.EndsWith("target done, topic done, group done", await TraceAsync(0, "orders", "7"));

        await postgres.SqlAsync("copy", "ALTER TABLE orders ADD CHECK (note <> 'lost')");
        await postgres.SqlAsync("shop", "UPDATE orders SET note = 'lost'");
        Assert.Contains("set aside", await WaitAsync(1));
        Assert.Contains("target refused", await TraceAsync(1, "orders", "7"));
    }

    [Theory]
    [InlineData(GroupProtocol.Classic)]
    [InlineData(GroupProtocol.Consumer)]
    public async Task AStoppedGroupIsJudgedByItsLastSubscription(GroupProtocol protocol)
    {
        await using var postgres = await LeaseAsync();
        await using var server = _server = await MillraceServer.Start();
        await server.RunAsync(0, "stream", Url("shop"));
        await postgres.SqlAsync("shop", "INSERT INTO lines VALUES (7, 1); DELETE FROM lines");
        await WaitAsync(0);
        var config = new ConsumerConfig
        {
            BootstrapServers = server.Bootstrap,
            GroupId = "billing",
            GroupProtocol = protocol,
            EnableAutoCommit = false,
            AutoOffsetReset = AutoOffsetReset.Earliest,
        };
        using (var consumer = new ConsumerBuilder<string, string>(config).Build())
        {
            using var deadline = ChildProcess.Deadline();
            consumer.Subscribe([Orders, "shop.public.lines"]);
            var record = consumer.Consume(deadline.Token);
            while (record.Topic != Orders)
                record = consumer.Consume(deadline.Token);
            consumer.Commit(record);
            consumer.Close();
        }
        await server.Kill();
        await server.StartAgain();
        await WaitAsync(0);

        await UntilBillingIsBehindAsync("group:billing");
        Assert.EndsWith("group waiting", await TraceAsync(1, "lines", "7", "1"));
        Assert.EndsWith("group done", await TraceAsync(0, "orders", "7"));
    }

    [Fact]
    public async Task AViewsSinkADeadLetterAndAFailedRow()
    {
        await using var postgres = await LeaseAsync();
        var port = FreePort.Next();
        await using var server = _server = await MillraceServer.Start("--sql", $"127.0.0.1:{port}");
        await using var sql = await SqlOverPort.OpenAsync(port);
        await using var api = await new HttpTarget().StartAsync();
        await server.RunAsync(0, "replicate", Url("shop"), Url("copy"));
        await sql.RunAsync($"CREATE SOURCE live FROM '{Url("shop")}' FOR ALL TABLES");
        await sql.RunAsync("CREATE MATERIALIZED VIEW shares AS SELECT id, line, 4242 / line AS share FROM lines");
        await sql.RunAsync(
            $"CREATE SINK hook FROM shares WITH ('connector.class' = '{HttpSink}', 'http.api.url' = '{api.Url}')");
        using var http = SecuredHttp.Client($"http://{server.Http}");
        var created = await http.Send("PUT /connectors/mail/config", $$"""
            {"connector.class": "{{HttpSink}}", "http.api.url": "{{api.Url}}", "topics": "{{Orders}}",
             "errors.tolerance": "all", "errors.deadletterqueue.topic.name": "letters"}
            """);
        Assert.True(created.Status == HttpStatusCode.Created, created.Body);

        await postgres.SqlAsync("shop", "INSERT INTO lines VALUES (7, 1)");
        await WaitAsync(0);
        Assert.Contains(api.Accepted, it => it.Body.Contains("\"share\":4242", StringComparison.Ordinal));
        Assert.EndsWith("source done, view done, sink done", await TraceAsync(0, "lines", "7", "1"));

        await postgres.SqlAsync("shop", "INSERT INTO orders VALUES (8, 'refuse me'); INSERT INTO lines VALUES (8, 0)");
        await WaitAsync(0, "--for", "target", "--for", "topics");
        Assert.Contains("dead letters", await WaitAsync(1, "--for", "sink:mail"));
        await WaitAsync(1, "--for", "view:shares");
        Assert.EndsWith("sink refused", await TraceAsync(1, "orders", "8"));
        Assert.EndsWith("sink done", await TraceAsync(0, "orders", "7"));
        Assert.EndsWith("view unknown, sink unknown", await TraceAsync(1, "lines", "8", "0"));
    }

    [Fact]
    public async Task ADiscardWithoutADeadLetterFailsAWait()
    {
        await using var postgres = await LeaseAsync();
        await using var server = _server = await MillraceServer.Start();
        await using var api = await new HttpTarget().StartAsync();
        await server.RunAsync(0, "stream", Url("shop"), "--events", "debezium");
        using var http = SecuredHttp.Client($"http://{server.Http}");
        var response = await http.Send("PUT /connectors/mail/config", $$"""
            {"connector.class": "{{HttpSink}}", "http.api.url": "{{api.Url}}", "topics": "{{Orders}}",
             "delivery.ordering": "key"}
            """);
        Assert.True(response.Status == HttpStatusCode.Created, response.Body);
        await WaitAsync(0, "--for", "sink:mail");

        await postgres.SqlAsync("shop", "INSERT INTO orders VALUES (8, 'refuse me')");
        await Poll.Until(
            async () => (response = await http.Send("GET /connectors/mail/deliveries")).Body
                .Contains("status 422", StringComparison.Ordinal),
            () => response.Body + server.Errors);
        var id = $"{JsonNode.Parse(response.Body)!["deliveries"]![0]!["id"]}";
        await server.RunAsync(0, "connector", "discard", "mail", "--id", id);

        Assert.Contains("deliveries_discarded", await WaitAsync(1));
    }

    [Fact]
    public async Task AStreamWithADeletedTopicAbortedRecordsAndARename()
    {
        await using var postgres = await LeaseAsync();
        await using var server = _server = await MillraceServer.Start();
        Assert.Contains("ALTER PUBLICATION", await server.RunAsync(0, "stream", Url("shop")));
        await postgres.SqlAsync("shop", "UPDATE orders SET note = 'paid'");
        await WaitAsync(0, "--for", "target");
        Assert.Equal("copy update: topic done", await TraceAsync(0, "orders", "7"));

        await PipelineCommands.RunAsync(0, "topic", "delete", Orders, "--bootstrap", server.Bootstrap);
        await WaitAsync(0);
        Assert.Contains(
            "paid", await PipelineCommands.RunAsync(0, "consume", Orders, "--exit", "--bootstrap", server.Bootstrap));

        ConsumeUntil("paid");
        using var producer = new ProducerBuilder<string, string>(
            new ProducerConfig { BootstrapServers = server.Bootstrap, TransactionalId = "aborting" }).Build();
        producer.InitTransactions(TimeSpan.FromMinutes(1));
        producer.BeginTransaction();
        using var deadline = ChildProcess.Deadline();
        await producer.ProduceAsync(Orders, new() { Key = """{"id":7}""", Value = "aborted" }, deadline.Token);
        producer.AbortTransaction();
        await WaitAsync(0, "--for", "group:billing");
        Assert.DoesNotContain("aborted", await server.RunAsync(0, "trace", "orders", "7"));

        await postgres.SqlAsync("shop", "ALTER TABLE orders RENAME TO sales");
        await WaitAsync(0);
        await postgres.SqlAsync("shop", "UPDATE sales SET note = 'shipped'");
        await WaitAsync(0);
        Assert.EndsWith("update: topic done, group waiting", await TraceAsync(1, "sales", "7"));

        await postgres.SqlAsync("shop", "INSERT INTO lines VALUES (7, 1)");
        await WaitAsync(0);
        await postgres.SqlAsync("shop", "ALTER TABLE lines ADD amount int DEFAULT 5");
        await WaitAsync(0);
        await postgres.SqlAsync("shop", "TRUNCATE lines");
        await WaitAsync(0);
        Assert.Equal("insert copy truncate delete: topic done", await TraceAsync(0, "lines", "7", "1"));

        await postgres.SqlAsync("shop", """
            SET ROLE app;
            CREATE TABLE late (id int PRIMARY KEY);
            CREATE TABLE early (id int PRIMARY KEY);
            ALTER PUBLICATION millrace_shop ADD TABLE early;
            INSERT INTO early VALUES (3);
            DELETE FROM early;
            RESET ROLE
            """);
        await Poll.Until(() => server.Errors.Contains("any changes of public.late"), () => server.Errors);
        await WaitAsync(0);
        Assert.DoesNotContain("any changes of public.early", server.Errors);
        var events = TopicReader.Read(
            server.Bootstrap, TopicReader.Topics(server.Bootstrap, it => it == "shop.public.early"));
        Assert.Equal("cd", string.Concat(events.Select(it => $"{JsonNode.Parse(it.Value ?? "{}")!["op"]}")));
    }

    [Fact]
    public async Task APlainConnectorsRowIsShownOnlyToTheReadersOfItsTopic()
    {
        await using var postgres = await LeaseAsync();
        await using var server = await MillraceServer.Start(SecuredHttp.Arguments(["admin", "ann"]));
        using var http = SecuredHttp.Client($"http://{server.Http}");
        http.DefaultRequestHeaders.Authorization = SecuredHttp.Basic("admin");
        var response = await http.Send("PUT /connectors/shop/config", $$"""
            {"connector.class": "PostgresConnector", "database.hostname": "127.0.0.1", "database.user": "app",
             "database.port": "{{postgres.Port}}", "database.dbname": "shop", "topic.prefix": "shop",
             "publication.autocreate.mode": "filtered", "table.include.list": "public.orders"}
            """);
        Assert.True(response.Status == HttpStatusCode.Created, response.Body);
        await Poll.Until(IsShownAsync, () => response.Body + server.Errors);

        http.DefaultRequestHeaders.Authorization = SecuredHttp.Basic("ann");
        Assert.False(await IsShownAsync());
        Assert.Equal(HttpStatusCode.NotFound, response.Status);
        await LetAnnReadAsync(server, Orders);
        await Poll.Until(IsShownAsync, () => response.Body);

        async Task<bool> IsShownAsync()
        {
            response = await http.Send("GET /trace?table=orders&key=7");
            return response.Body.Contains("placed", StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task AWaitCountsTheReadersThatItsUserMayNotSee()
    {
        await using var postgres = await LeaseAsync();
        await using var server = await MillraceServer.Start(SecuredHttp.Arguments(["admin", "ann"]));
        await LetAnnReadAsync(server, "/connectors/shop");
        using var http = SecuredHttp.Client($"http://{server.Http}");
        http.DefaultRequestHeaders.Authorization = SecuredHttp.Basic("admin");
        await http.Send("POST /pipelines", $$"""{"source": "{{Url("shop")}}", "target": "{{Url("copy")}}"}""");
        await ExpectAsync("done", "");

        http.DefaultRequestHeaders.Authorization = SecuredHttp.Basic("ann");
        await ExpectAsync("done", "?for=target");
        await ExpectAsync("unknown", "?for=groups");
        Assert.DoesNotContain("orders", await ExpectAsync("unknown", ""));

        async Task<string> ExpectAsync(string state, string query)
        {
            var (_, body) = await http.Send($"GET /pipelines/shop/wait{query}");
            Assert.True($"{JsonNode.Parse(body)!["state"]}" == state, body + server.Errors);
            return body;
        }
    }

    private static Task<string> LetAnnReadAsync(MillraceServer server, string topic) => PipelineCommands.RunAsync(0,
    [
        "acl", "create", "--allow", "User:ann", "--operation", "read", "--topic", topic,
        "--bootstrap", server.Bootstrap,
        .. SecuredHttp.ClientProperties("admin").SelectMany(it => new[] { "-X", $"{it.Key}={it.Value}" }),
    ]);

    private async Task<PrivatePostgres> LeaseAsync()
    {
        PrivatePostgres.Require();
        _postgres = await PrivatePostgres.LeaseAsync();
        await _postgres.SqlAsync("postgres", "CREATE ROLE app LOGIN REPLICATION");
        await _postgres.CreateDatabaseAsync("shop", "OWNER app");
        await _postgres.CreateDatabaseAsync("copy", "OWNER app");
        await _postgres.SqlAsync("shop", """
            SET ROLE app;
            CREATE TABLE orders (id int PRIMARY KEY, note text);
            CREATE TABLE lines (id int, line int, PRIMARY KEY (id, line));
            INSERT INTO orders VALUES (7, 'placed');
            RESET ROLE
            """);
        return _postgres;
    }

    private string Url(string database) => $"postgresql://app@127.0.0.1:{_postgres.Port}/{database}";

    private Task<string> WaitAsync(int code, params string[] options) =>
        _server.RunAsync(code, ["pipeline", "wait", "shop", .. options]);

    /// <summary>Every wait must time out. One that does so before the capture is current names only the capture.
    /// </summary>
    private Task UntilBillingIsBehindAsync(string readers) => Poll.Until(
        async () => (await WaitAsync(7, "--for", readers, "--timeout", "3s"))
            .Contains("billing", StringComparison.Ordinal),
        () => _server.Errors);

    /// <summary>Returns the operations, and each reader's kind and state.</summary>
    private async Task<string> TraceAsync(int code, params string[] row)
    {
        var trace = JsonNode.Parse(await _server.RunAsync(code, ["trace", .. row, "--json"]))!;
        return string.Join(' ', trace["changes"]!.AsArray().Select(it => $"{it!["operation"]}")) + ": "
            + string.Join(", ", trace["readers"]!.AsArray().Select(it => $"{it!["kind"]} {it["state"]}"));
    }

    /// <summary>Commits a record's own offset, which is before its transaction's marker.</summary>
    private void ConsumeUntil(string note)
    {
        using var deadline = ChildProcess.Deadline();
        using var consumer = new ConsumerBuilder<string, string>(new ConsumerConfig
        {
            BootstrapServers = _server.Bootstrap,
            GroupId = "billing",
            EnableAutoCommit = false,
        }).Build();
        consumer.Assign(new TopicPartitionOffset(Orders, 0, Offset.Beginning));
        var record = consumer.Consume(deadline.Token);
        while (record.Message.Value?.Contains(note, StringComparison.Ordinal) != true)
            record = consumer.Consume(deadline.Token);
        consumer.Commit(record);
    }
}
