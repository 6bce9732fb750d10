using System.Text.Json.Nodes;
using Millrace.Integration.Migrations;
using Millrace.Integration.MySql.Binlog;

namespace Millrace.Integration.Pipelines;

/// <summary>What a target's readers see of a transaction whose migration needs a copy. No user is a superuser.
/// </summary>
[Collection(nameof(BinlogServers))]
public sealed class AtomicMigrationTests(PipelineServers servers, BinlogServers binlogs)
    : IClassFixture<PipelineServers>
{
    private const string Seen = "SELECT (SELECT count(*) FROM schema_migrations), count(*), sum(v) FROM b";
    private const string Retype = "ALTER TABLE b ALTER v TYPE bigint USING v * 100";
    private const string InParts = "migration_in_parts";

    private static readonly string[] Migrations =
    [
        $"{Retype}; UPDATE b SET v = 7 WHERE id = 1",
        """
        CREATE TABLE moved (id int PRIMARY KEY, v bigint); INSERT INTO moved SELECT * FROM b WHERE id > 150;
        DELETE FROM b WHERE id > 150
        """,
        "ALTER TABLE b ADD u uuid NOT NULL DEFAULT gen_random_uuid()",
        """
        CREATE TABLE next (id int PRIMARY KEY, v bigint); INSERT INTO next SELECT id, v + 1 FROM b;
        DROP TABLE b; ALTER TABLE next RENAME TO b
        """,

        // No statement of the target can give the rows these keys.
        "ALTER TABLE b ALTER id TYPE text USING 'k' || id, ALTER v TYPE numeric USING v * 2",
    ];

    private readonly string _name = "a" + Guid.NewGuid().ToString("N")[..8];

    [Fact]
    public async Task PostgresShowsNothingOrAllOfAMigration()
    {
        await using var pipeline = await NewAsync("postgresql", rows: 300);
        var (source, target) = (pipeline.Source, pipeline.Target);

        // At this rate, reading a table takes long enough for many looks at the target.
        await pipeline.ReplicateAsync("--no-topics", "--allow-drops", "--max-copy-rate", "100");
        foreach (var (version, migration) in Migrations.Index())
        {
            var (before, seen) = (await target.LinesAsync(Seen), new List<string>());
            await MigrateAsync(pipeline, migration, version);
            await pipeline.UntilAsync(async status =>
            {
                Assert.DoesNotContain(InParts, status);
                return !(seen = await target.LinesAsync(Seen)).SequenceEqual(before);
            }, () => migration);

            Assert.Equal(await source.ContentsAsync(withDdl: false), await target.ContentsAsync(withDdl: false));
            Assert.Equal(await source.LinesAsync(Seen), seen);
            await pipeline.UntilEqualAsync();
        }

        await target.RunAsync("INSERT INTO moved VALUES (1000, 1)");
        await MigrateAsync(pipeline, "ALTER TABLE moved ALTER v TYPE numeric USING v * 3; DELETE FROM moved", 9);
        await pipeline.UntilAsync(
            async _ => await target.LinesAsync("SELECT id FROM moved") is ["1000"], () => "only the user's row");
    }

    [Theory]
    [InlineData("postgresql", 210_000)]
    [InlineData("mariadb", 2000, Explicit = true)]
    public async Task APartOfAMigrationIsUnhealthyUntilItsCopyEnds(string product, int rows)
    {
        await using var pipeline = await NewAsync(product, rows);
        await pipeline.ReplicateAsync("--no-topics");
        await pipeline.CommandAsync(0, "alter", "--max-copy-rate", $"{rows / 20}");
        await MigrateAsync(pipeline, Retype, version: 1);

        await pipeline.UntilAsync(async status => status.Contains(InParts, StringComparison.Ordinal)
            && await pipeline.Target.LinesAsync("SELECT data_type FROM information_schema.columns WHERE table_name = "
                + $"'b' AND column_name = 'v' AND table_schema IN ('public', '{_name}_copy')") is ["bigint"],
            () => "the new type");
        Assert.Contains("a part of a migration of public.b", await pipeline.CommandAsync(1, "status"));
        Assert.NotEqual(await pipeline.Source.LinesAsync(Seen), await pipeline.Target.LinesAsync(Seen));

        await pipeline.CommandAsync(0, "alter", "--max-copy-rate", "0");
        await pipeline.UntilAsync(status => Task.FromResult(status.Contains("\"public.b\"", StringComparison.Ordinal)
            && (bool?)JsonNode.Parse(status)?["is_healthy"] == true), () => "a healthy status with the table");
        Assert.Equal(await pipeline.Source.LinesAsync(Seen), await pipeline.Target.LinesAsync(Seen));
    }

    private Task MigrateAsync(TestPipeline pipeline, string sql, int version) =>
        pipeline.Source.RunAsync($"SET LOCAL ROLE {_name}; {sql}; INSERT INTO schema_migrations VALUES ({version})");

    private async Task<TestPipeline> NewAsync(string product, int rows)
    {
        var (postgres, copy) = (await servers.PostgresAsync(), $"{_name}_copy");
        var source = await TestDatabase.CreateAsync(postgres, _name);
        var target = product == "postgresql" ? await TestDatabase.CreateAsync(postgres, copy)
            : await TestDatabase.CreateAsync(await binlogs.GetAsync(product), copy);
        await source.RunAsync($"""
            CREATE ROLE {_name} LOGIN REPLICATION; ALTER DATABASE {_name} OWNER TO {_name}; SET LOCAL ROLE {_name};
            CREATE TABLE schema_migrations (version int PRIMARY KEY); CREATE TABLE b (id int PRIMARY KEY, v int);
            INSERT INTO b SELECT n, n FROM generate_series(1, {rows}) n; ANALYZE b
            """);
        await target.RunAsync(target.IsPostgres ? $"ALTER DATABASE {copy} OWNER TO {_name}"
            : $"CREATE USER {_name} IDENTIFIED BY '{PipelineCommands.Password}'; GRANT ALL ON {copy}.* TO {_name}");
        return new TestPipeline(await servers.MillraceAsync(), _name, source, target)
        {
            SourceUrl = $"postgresql://{_name}@{source.Url.Split('@')[1]}",
            TargetUrl = $"{product}://{_name}:{PipelineCommands.Password}@{target.Url.Split('@')[1]}",
        };
    }
}
