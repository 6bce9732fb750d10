using System.Globalization;
using System.Text.RegularExpressions;
using Millrace.Integration.Migrations;
using Millrace.Integration.MySql.Binlog;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>A target gets each key's net change. The source has applied the same changes row by row.</summary>
[Collection(nameof(BinlogServers))]
public sealed partial class FoldingTests(PipelineServers servers, BinlogServers binlogs)
    : IClassFixture<PipelineServers>
{
    private const string Postgres = "postgresql";
    private const string Missing = "found no row in the target";

    private static readonly int Seed =
        int.Parse(Environment.GetEnvironmentVariable("MILLRACE_SEED") ?? "1", CultureInfo.InvariantCulture);

    private static readonly int Rounds = Environment.GetEnvironmentVariable("MILLRACE_FAULTS") == "full" ? 1000 : 50;

    private readonly string _name = "t" + Guid.NewGuid().ToString("N")[..8];

    [Fact]
    public async Task FoldedBatchesLeaveTheSourcesRows()
    {
        await using var pipeline = await NewAsync(Postgres, Postgres);
        await FollowRandomChangesAsync(pipeline);
    }

    [Fact]
    public async Task TheyDoSoBehindAPooler()
    {
        await using var pipeline = await NewAsync(Postgres, Postgres);
        var port = FreePort.Next();
        await using var pooler = await PgBouncer.StartAsync(new Uri(pipeline.TargetUrl), port, resets: true);
        pipeline.TargetUrl = $"postgresql://postgres@127.0.0.1:{port}/pooled";
        await FollowRandomChangesAsync(pipeline);
    }

    [Theory]
    [InlineData("mysql", "mysql")]
    [InlineData("mariadb", Postgres)]
    [InlineData(Postgres, "mariadb")]
    public async Task TheyDoSoBetweenOtherProducts(string from, string to)
    {
        await using var pipeline = await NewAsync(from, to);
        await FollowRandomChangesAsync(pipeline);
    }

    [Theory]
    [InlineData(Postgres)]
    [InlineData("mysql")]
    public async Task ChangesThatFindNoRowAreCountedAndThePrintedCommandRepairsTheTable(string product)
    {
        await using var pipeline = await NewAsync(Postgres, product);
        await pipeline.Source.RunAsync(
            "CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t SELECT id, 0 FROM generate_series(1, 40) id");
        await pipeline.ReplicateAsync("--no-topics");
        await pipeline.Target.RunAsync("DELETE FROM t WHERE id IN (1, 2, 21, 22, 23, 40)");

        await pipeline.Source.RunAsync(
            "DELETE FROM t WHERE id <= 10; INSERT INTO t VALUES (0); DELETE FROM t WHERE id = 0");
        await pipeline.UntilStatusAsync("2 of the updates and deletes of public.t");
        await pipeline.Source.RunAsync("UPDATE t SET n = 1 WHERE id <= 30");
        await pipeline.UntilStatusAsync("5 of the updates and deletes of public.t");

        Assert.Equal(["20"], await pipeline.Target.LinesAsync("SELECT count(*) FROM t WHERE n = 1"));
        var status = await pipeline.CommandAsync(1, "status");
        Assert.Single(Regex.Matches(status, $@"wrong \(rows_missing:public\.t\).*{Missing}"));
        var server = await servers.MillraceAsync();
        await server.RunAsync(0, Command().Match(status).Groups[1].Value.Split(' '));
        await pipeline.UntilEqualAsync(withDdl: false);
        await pipeline.UntilAsync(
            now => Task.FromResult(!now.Contains(Missing, StringComparison.Ordinal)), () => Missing);
    }

    [Fact]
    public async Task AMigrationBetweenCommitsDoesNotRunWithTheirSettings()
    {
        await using var pipeline = await NewAsync(Postgres, Postgres);
        await pipeline.Source.RunAsync("CREATE TABLE t (id int PRIMARY KEY)");
        await pipeline.ReplicateAsync("--no-topics");
        await pipeline.Target.RunAsync("""
            CREATE SCHEMA own;
            CREATE TABLE own.seen (scans text);
            CREATE FUNCTION own.note() RETURNS event_trigger LANGUAGE plpgsql
              AS $$ BEGIN INSERT INTO own.seen VALUES (current_setting('enable_seqscan')); END $$;
            ALTER TABLE t ADD scans text DEFAULT current_setting('enable_seqscan');
            CREATE EVENT TRIGGER note ON ddl_command_end WHEN TAG IN ('ALTER TABLE') EXECUTE FUNCTION own.note();
            ALTER EVENT TRIGGER note ENABLE ALWAYS
            """);

        await pipeline.Source.RunAsync("INSERT INTO t VALUES (1)", "INSERT INTO t VALUES (2)",
            "ALTER TABLE t ADD n int; INSERT INTO t VALUES (3, 3)");

        await pipeline.UntilAsync(
            async _ => await pipeline.Target.LinesAsync("SELECT count(*) FROM t") is ["3"], () => "three rows");
        Assert.Equal(["off"], await pipeline.Target.LinesAsync("SELECT scans FROM t WHERE id = 2"));
        Assert.Equal(["on"], await pipeline.Target.LinesAsync("SELECT DISTINCT scans FROM own.seen"));
    }

    [Theory]
    [InlineData("--no-topics")]
    [InlineData("--where", "t:id > 0")]
    public async Task NaNReachesARequiredDecimalColumn(params string[] options)
    {
        await using var pipeline = await NewAsync(Postgres, Postgres);
        await pipeline.Source.RunAsync("""
            CREATE TABLE t (id int PRIMARY KEY, n numeric(6, 2) NOT NULL, m numeric NOT NULL);
            ALTER TABLE t REPLICA IDENTITY FULL;
            INSERT INTO t VALUES (1, 'NaN', 'Infinity'), (2, 1, 1)
            """);
        await pipeline.ReplicateAsync(options);

        await pipeline.Source.RunAsync("INSERT INTO t VALUES (3, 'NaN', 'NaN'), (4, 'NaN', 4)",
            "UPDATE t SET n = CASE id WHEN 1 THEN 1 ELSE 'NaN'::numeric END", "DELETE FROM t WHERE id = 4");

        await pipeline.UntilEqualAsync();
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(4, false)]
    [InlineData(4, true)]
    public async Task ABacklogIsCommittedAsWholeTransactionsInOrder(int sessions, bool movesUniqueValue)
    {
        await using var pipeline = await NewAsync(Postgres, Postgres);
        await pipeline.Source.RunAsync("""
            CREATE TABLE accounts (id int PRIMARY KEY, balance int, token int UNIQUE);
            CREATE TABLE transfers (id int PRIMARY KEY);
            INSERT INTO accounts SELECT id, 0 FROM generate_series(0, 19999) id
            """);
        await pipeline.ReplicateAsync("--no-topics", "--apply-sessions", $"{sessions}");
        await pipeline.Target.RunAsync(
            "ALTER TABLE transfers ADD writer int DEFAULT pg_backend_pid(), ADD xid bigint DEFAULT txid_current()");
        await pipeline.CommandAsync(0, "pause");
        await pipeline.Source.RunAsync($"""
            DO $$ BEGIN FOR n IN 1..10000 LOOP
              SET LOCAL synchronous_commit = off;
              UPDATE accounts SET balance = balance - n WHERE id = n % 7;
              UPDATE accounts SET balance = balance + n WHERE id = n * 7919 % 20000;
              INSERT INTO transfers VALUES (n);
              IF {movesUniqueValue} AND n % 100 = 0 THEN
                UPDATE accounts SET token = NULL WHERE token = 1;
                UPDATE accounts SET token = 1 WHERE id = n;
              END IF;
              COMMIT;
            END LOOP; END $$
            """);

        await pipeline.CommandAsync(0, "resume");
        await Poll.Until(HasAllTransfersAsync, () => "the target lacks transfers");

        const string Accounts = "SELECT id, balance, token FROM accounts";
        Assert.Equal(await pipeline.Source.LinesAsync(Accounts), await pipeline.Target.LinesAsync(Accounts));
        var writers = await pipeline.Target.LinesAsync("SELECT DISTINCT writer FROM transfers");
        Assert.True(movesUniqueValue || writers.Count >= sessions, $"{writers.Count} sessions have written");
        // One read of the journal has about 1,200 of these transactions.
        var ofSeveralReads =
            await pipeline.Target.LinesAsync("SELECT xid FROM transfers GROUP BY xid HAVING count(*) > 1800");
        Assert.True(sessions > 1 || ofSeveralReads.Count > 0, "each read has had a commit of its own");

        async Task<bool> HasAllTransfersAsync()
        {
            var state = await pipeline.Target.LinesAsync("""
                SELECT CASE WHEN (SELECT sum(balance) FROM accounts) <> 0 OR count(*) < max(id) THEN 'torn'
                  ELSE count(*)::text END FROM transfers
                """);
            Assert.NotEqual(["torn"], state);
            return state is ["10000"];
        }
    }

    private static async Task FollowRandomChangesAsync(TestPipeline pipeline)
    {
        var random = new Random(Seed);
        var changes = new RandomChanges(random, pipeline.Source.IsPostgres);
        await pipeline.Source.RunAsync(changes.Tables);
        await pipeline.ReplicateAsync("--no-topics");
        for (var round = 0; round < Rounds; round++)
        {
            List<string> transactions = [.. Enumerable.Range(0, random.Next(1, 4)).Select(_ => changes.Transaction())];
            await pipeline.Source.RunAsync(transactions);

            var (expected, found) = (await ContentsAsync(pipeline.Source), new List<string>());
            var status = await pipeline.UntilAsync(
                async _ => expected.SequenceEqual(found = await ContentsAsync(pipeline.Target)),
                () => $"seed {Seed}, round {round}: the target lacks {string.Join('\n', expected.Except(found))}\n"
                    + $"and has {string.Join('\n', found.Except(expected))}");

            // A copy would repair what a wrong batch has left.
            Assert.DoesNotContain(Missing, status);
            Assert.DoesNotContain("copied again", status);
        }
    }

    private static async Task<List<string>> ContentsAsync(TestDatabase database) =>
        await database.LinesAsync(string.Join("; ", RandomChanges.Contents));

    [GeneratedRegex("run 'millrace (pipeline resync [^']+)'")]
    private static partial Regex Command();

    private async Task<TestPipeline> NewAsync(string from, string to)
    {
        var (source, target) = (await CreateAsync(from, _name), await CreateAsync(to, $"{_name}_copy"));
        return new TestPipeline(await servers.MillraceAsync(), _name, source, target);

        async Task<TestDatabase> CreateAsync(string product, string name) => await (product == Postgres
            ? TestDatabase.CreateAsync(await servers.PostgresAsync(), name)
            : TestDatabase.CreateAsync(await binlogs.GetAsync(product), name));
    }
}
