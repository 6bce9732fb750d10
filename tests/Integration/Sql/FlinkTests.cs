using Confluent.Kafka;
using Millrace.Shared;
using Millrace.Streams.Values;
using Millrace.Testing;

namespace Millrace.Integration.Sql;

/// <summary>The export of views to Flink and their hand-over, against a broker in memory.</summary>
public sealed class FlinkTests : IAsyncLifetime
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private MillraceBroker _broker = null!;
    private SqlClient _sql = null!;

    public async ValueTask InitializeAsync()
    {
        _broker = await MillraceBroker.StartAsync();
        _sql = new SqlClient(_broker.BootstrapServers);
        await _sql.RunAsync("""
            CREATE TABLE orders (id int PRIMARY KEY, customer int, cents bigint, price numeric(8, 2), extra jsonb);
            INSERT INTO orders (id, customer, cents, price)
                VALUES (1, 7, 100, 1.25), (2, 7, 50, 2.75), (3, 8, 1, 0.01), (4, NULL, 5, 3.33);
            CREATE STREAM clicks (page text, n int, at timestamptz, WATERMARK FOR at AS at) WITH (idle_timeout = 0);
            INSERT INTO clicks VALUES ('a', 1, '2024-01-01 00:00:01.000001'), ('a', 2, '2024-01-01 00:00:59.9999'),
                (NULL, 3, '2024-01-01 00:01:00'), ('b', 4, '2024-01-01 00:01:40'), ('ab', 9, '2024-01-01 01:00:00');
            CREATE MATERIALIZED VIEW spent AS SELECT customer, sum(cents) AS cents FROM orders GROUP BY customer
            """);
    }

    public async ValueTask DisposeAsync()
    {
        await _sql.DisposeAsync();
        await _broker.DisposeAsync();
    }

    [Fact]
    public async Task AScriptNamesTheTopicsAndOnlyTheColumnsThatItUses()
    {
        var script = string.Join('\n', await _sql.RunAsync("EXPORT VIEW spent AS FLINK SQL"));
        Assert.Contains("'topic' = 'orders'", script);
        Assert.Contains("'topic' = 'spent'", script);
        Assert.Contains($"'properties.bootstrap.servers' = '{_broker.BootstrapServers}'", script);
        Assert.Contains("CAST(c2 AS DECIMAL(38, 0))", script);
        Assert.DoesNotContain("extra", script);
        Assert.Contains(_sql.Log, notice => notice.Contains("SET (engine = 'flink')"));
        await _sql.RunAsync("""
            CREATE TABLE files (id int PRIMARY KEY, body bytea) WITH (format = 'debezium-json');
            CREATE MATERIALIZED VIEW bodies AS TABLE files; EXPORT VIEW bodies AS FLINK SQL
            """);
        Assert.Contains(_sql.Log, notice => notice.Contains("REPLICA IDENTITY FULL"));
        Assert.Contains(@"  'properties.bootstrap.servers' = U&'a\0027;\000A',",
            await _sql.RunAsync(@"EXPORT VIEW spent AS FLINK SQL WITH (bootstrap_servers = E'a'';\n')"));
    }

    [Fact]
    public async Task AViewThatCannotBeExportedIsNotHandedOver()
    {
        await _sql.RunAsync("CREATE MATERIALIZED VIEW v AS SELECT id, extra FROM orders");
        foreach (var statement in new[] { "EXPORT VIEW v AS FLINK SQL", "ALTER VIEW v SET (engine = 'flink')" })
        {
            var error = await _sql.FailsAsync(statement);
            Assert.Equal(
                (SqlState.NotSupported, "type jsonb cannot be exported to Flink"), (error.State, error.Message));
        }
        Assert.Equal(["4"], await _sql.RunAsync("SELECT count(*) FROM v"));
    }

    [Fact]
    public async Task AViewThatIsHandedOverShowsWhatOthersWriteUntilItIsTakenBack()
    {
        Assert.Empty(await _sql.RunAsync("ALTER VIEW spent SET (engine = 'flink'); SELECT * FROM spent"));
        Assert.Equal(["9|1"], await _sql.RunAsync("""
            CREATE TABLE writer (customer int PRIMARY KEY, cents bigint) WITH (topic = 'spent');
            INSERT INTO writer VALUES (9, 1);
            INSERT INTO orders (id, customer, cents) VALUES (3, 8, 2);
            ALTER VIEW spent SET (engine = 'flink');
            FLUSH;
            SELECT * FROM spent
            """));
        Assert.Equal(["7|150", "8|2", "|5"], await _sql.RunAsync(
            "ALTER VIEW spent SET (engine = 'millrace'); SELECT * FROM spent ORDER BY 1"));
    }

    [Fact]
    public async Task TakingAViewBackAbortsTheTransactionsOfItsJobAndNoOthers()
    {
        var cancellation = TestContext.Current.CancellationToken;
        await _sql.RunAsync("ALTER VIEW spent SET (engine = 'flink')");
        await _broker.CreateTopicAsync("spent-2");
        using var own = await WriteAsync("spent");
        using var other = await WriteAsync("spent-2");
        Assert.Equal(["7|150", "8|1", "|5"], await _sql.RunAsync(
            "ALTER VIEW spent SET (engine = 'millrace'); SELECT * FROM spent ORDER BY 1"));
        Assert.ThrowsAny<KafkaException>(() => own.CommitTransaction(Timeout));
        other.CommitTransaction(Timeout);

        async Task<IProducer<string, string>> WriteAsync(string topic)
        {
            var producer = new ProducerBuilder<string, string>(new ProducerConfig
            {
                BootstrapServers = _broker.BootstrapServers,
                TransactionalId = $"flink-{topic}-0-1",
                TransactionTimeoutMs = 900_000,
            }).SetLogHandler((_, _) => { }).Build();
            producer.InitTransactions(Timeout);
            producer.BeginTransaction();
            await producer.ProduceAsync(
                topic, new() { Key = """{"customer":1}""", Value = """{"customer":1,"cents":1}""" }, cancellation);
            return producer;
        }
    }

    [Fact]
    public async Task AHandOverNeitherRepeatsNorLosesRowsUnasked()
    {
        await _sql.RunAsync("""
            CREATE MATERIALIZED VIEW big AS SELECT n FROM clicks WHERE n > 3;
            CREATE MATERIALIZED VIEW total AS SELECT sum(n) FROM big
            """);
        const string handOver = "ALTER VIEW big SET (engine = 'flink')";
        Assert.Equal(SqlState.DependentObjects, (await _sql.FailsAsync(handOver)).State);
        Assert.Empty(await _sql.RunAsync($"DROP VIEW total; {handOver}; SELECT * FROM big"));
        Assert.Equal(["4", "9"], await _sql.RunAsync("ALTER VIEW big SET (engine = 'millrace'); SELECT * FROM big"));
        var error = await _sql.FailsAsync(
            "CREATE MATERIALIZED VIEW total AS SELECT sum(n) FROM big; ALTER VIEW total SET (engine = 'flink')");
        Assert.Contains("topic big has lost its first records", error.Message);
        Assert.Empty(await _sql.RunAsync(
            "ALTER VIEW total SET (engine = 'flink', allow_partial = true); SELECT * FROM total"));
    }

    [Fact]
    public async Task TheCommandPrintsTheScript()
    {
        await using var server = new SqlPortServer();
        await server.InitializeAsync();
        var script = await ChildProcess.Run("", MillraceServer.Program,
            "sql", "export", "spent", "--sql", $"127.0.0.1:{server.Port}", "--topic", "copy", "--bounded");
        Assert.Matches(@"(?s)^SET .*'scan.bounded.mode'.*'topic' = 'copy'.*\nINSERT INTO [^\n]*;\n$", script);
        Assert.Matches($"servers' = '(localhost|127.0.0.1):{server.Server.Bootstrap.Split(':')[1]}'", script);
    }
}
