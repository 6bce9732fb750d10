using System.Text;
using Confluent.Kafka;
using Millrace.Integration.Connect;
using Millrace.Integration.Migrations;
using Millrace.Integration.MySql.Binlog;
using Millrace.Integration.Sinks;
using Millrace.Protocol.Records;
using Millrace.Shared;
using Npgsql;

namespace Millrace.Integration.Pipelines;

/// <summary>The journal in whole pipelines: its size, its owner, and the clusters it works on.</summary>
[Collection(nameof(BinlogServers))]
public sealed class JournalPipelineTests(PipelineServers servers, BinlogServers binlogs)
    : IClassFixture<PipelineServers>
{
    private readonly string _name = "j" + Guid.NewGuid().ToString("N")[..8];

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("postgresql")]
    [InlineData("mysql")]
    public async Task ATransactionOfOneSmallRowTakesAtMost300Bytes(string product)
    {
        var server = await servers.MillraceAsync();
        var (source, target) = await DatabasesAsync(product);
        await using var pipeline = new TestPipeline(server, _name, source, target);
        await pipeline.ReplicateAsync("--no-topics");
        await InsertAsync(10);
        var before = BatchSizes(server).Count;
        for (var id = 11; id < 16; id++)
            await InsertAsync(id);

        // The median of the five largest, because marks are smaller and a checkpoint is larger.
        var sizes = BatchSizes(server)[before..];
        Assert.True(sizes.Count >= 5 && sizes.OrderDescending().ElementAt(2) <= 300, string.Join(' ', sizes));

        async Task InsertAsync(int id)
        {
            await source.RunAsync($"INSERT INTO t VALUES ({id}, md5('{id}'))");
            await pipeline.UntilEqualAsync(withDdl: false);
        }
    }

    [Fact]
    public async Task AKillWhileALargeTransactionEntersTheTargetShowsNoPartOfIt()
    {
        const string Digest = "SELECT count(*), sum(hashtext(id || v)) FROM t";
        await using var server = await MillraceServer.Start();
        var (source, target) = await DatabasesAsync("postgresql");
        await server.RunAsync(0, "replicate", source.Url, target.Url, "--no-topics");

        // The target's session stops at a row in the middle, until the server is dead.
        var postgres = await servers.PostgresAsync();
        await using var blocker = new NpgsqlConnection(postgres.ConnectionString($"{_name}_copy"));
        await blocker.OpenAsync(Cancellation);
        await using var blocking = new NpgsqlCommand("BEGIN; INSERT INTO t VALUES (60000)", blocker);
        await blocking.ExecuteNonQueryAsync(Cancellation);
        await source.RunAsync("INSERT INTO t SELECT n, repeat(md5(n::text), 4) FROM generate_series(2, 300000) n");
        await Poll.Often(async () => await target.LinesAsync("SELECT 1 FROM pg_stat_activity "
            + "WHERE datname = current_database() AND wait_event = 'transactionid'") is [_], () => server.Errors);
        await server.Kill();
        await blocker.CloseAsync();

        Assert.Equal(["1"], await target.LinesAsync("SELECT count(*) FROM t"));
        await server.StartAgain();
        await Poll.Until(
            async () => await target.LinesAsync("SELECT count(*) FROM t") is not ["1"], () => server.Errors);
        Assert.Equal(await source.LinesAsync(Digest), await target.LinesAsync(Digest));
        await server.RunAsync(0, "pipeline", "delete", _name);
    }

    [Fact]
    public async Task RecordsOfOtherProducersDoNothing()
    {
        const string Table = """
            {"schema":"public","name":"t","columns":[{"id":1,"name":"id","type":"integer"}],"key":["id"]}
            """;
        const string Header = $$"""
            {"product":"PostgreSQL","before":{{Table}},"after":{{Table}},
             "prerequisites":["CREATE TABLE public.from_header AS SELECT 1 AS id"]}
            """;
        var server = await servers.MillraceAsync();
        var (source, target) = await DatabasesAsync("postgresql");
        await using var pipeline = new TestPipeline(server, _name, source, target);
        await pipeline.ReplicateAsync();
        await Poll.Until(() => TopicReader.Topics(server.Bootstrap, it => it == $"{_name}.public.t").Count > 0,
            () => server.Errors);

        var settings = new ProducerConfig { BootstrapServers = server.Bootstrap };
        using var producer = new ProducerBuilder<string, string>(settings).Build();
        var migration = new Message<string, string>
        {
            Key = """{"schema":null,"payload":null}""",
            Value = """{"schema":null,"payload":{"op":"m","after":null,"source":{"schema":"public","table":"t"}}}""",
            Headers = [new Header("__millrace.migration", Encoding.UTF8.GetBytes(Header))],
        };
        await producer.ProduceAsync($"{_name}.public.t", migration, Cancellation);
        await producer.ProduceAsync($"{_name}-journal", migration, Cancellation);
        await source.RunAsync("INSERT INTO t VALUES (2, 'b')");

        await pipeline.UntilEqualAsync();
        await pipeline.UntilStatusAsync("was not written by this capture");
        Assert.Empty(await target.LinesAsync("SELECT 1 FROM pg_class WHERE relname = 'from_header'"));
    }

    [Fact]
    public async Task APipelineWithALargeRowRunsOnApacheKafka()
    {
        const string Digest = "SELECT id, md5(v) FROM t ORDER BY id";
        await using var kafka = await PeerKafka.StartAsync();
        var (source, target) = await DatabasesAsync("postgresql");
        var worker = await SinkWorker.StartAsync(kafka.Bootstrap, _name);
        await using var process = worker.Process;
        await PipelineCommands.RunAsync(0, "replicate", source.Url, target.Url, "--http", worker.Address);

        await source.RunAsync("INSERT INTO t SELECT 2, string_agg(md5(n::text), '') FROM generate_series(1, 200000) n",
            "DELETE FROM t WHERE id = 1");
        var expected = await source.LinesAsync(Digest);
        await Poll.Until(async () => expected.SequenceEqual(await target.LinesAsync(Digest)), () => process.Errors);
        await PipelineCommands.RunAsync(0, "pipeline", "delete", _name, "--http", worker.Address);
    }

    /// <summary>The size of each batch in the journal's file, for each of its commits.</summary>
    private List<int> BatchSizes(MillraceServer server)
    {
        var folder = Directory.GetDirectories(server.Data, $"{_name}-journal-0", SearchOption.AllDirectories).Single();
        var sizes = new List<int>();
        var batches = RecordBatch.Enumerate(File.ReadAllBytes(Path.Combine(folder, "00000000000000000000.log")));
        while (batches.MoveNext())
            sizes.Add(batches.Current.SizeInBytes / batches.Current.Count);
        return sizes;
    }

    private async Task<(TestDatabase Source, TestDatabase Target)> DatabasesAsync(string product)
    {
        var postgres = await servers.PostgresAsync();
        var source = await (product == "postgresql" ? TestDatabase.CreateAsync(postgres, _name)
            : TestDatabase.CreateAsync(await binlogs.GetAsync(product), _name));
        await source.RunAsync("CREATE TABLE t (id int PRIMARY KEY, v text)", "INSERT INTO t VALUES (1, 'a')");
        return (source, await TestDatabase.CreateAsync(postgres, $"{_name}_copy"));
    }
}
