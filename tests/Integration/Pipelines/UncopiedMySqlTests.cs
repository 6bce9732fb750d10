using Millrace.Integration.Migrations;
using Millrace.Integration.MySql.Binlog;

namespace Millrace.Integration.Pipelines;

/// <summary>Migrations from or to MySQL. A copy would repair a value that the test has changed in the target.</summary>
[Collection(nameof(BinlogServers))]
public sealed class UncopiedMySqlTests(PipelineServers servers, BinlogServers binlogs) : IClassFixture<PipelineServers>
{
    private readonly string _name = "u" + Guid.NewGuid().ToString("N")[..8];

    [Fact]
    public async Task TablesAreMigratedBesideACopy()
    {
        await using var pipeline = await StartAsync("mysql", "mysql", "other", "busy", "quiet", "late");
        await pipeline.CommandAsync(0, "pause");
        await pipeline.Source.RunAsync("ALTER TABLE other MODIFY v varchar(5)",
            "INSERT INTO busy VALUES (2, 'b')", "ALTER TABLE busy ADD n int NOT NULL DEFAULT 7",
            "INSERT INTO busy VALUES (3, 'c', 8)", "CREATE INDEX by_n ON busy (n)",
            "ALTER TABLE quiet RENAME COLUMN v TO w", "INSERT INTO quiet VALUES (2, 'b')",
            "INSERT INTO late VALUES (2, 'b')", "ALTER TABLE late RENAME COLUMN v TO w");

        await pipeline.CommandAsync(0, "resume");

        await RequireAsync(pipeline, "SELECT * FROM late", "1|a 2|b");
        await RequireAsync(pipeline, "SELECT * FROM busy", "1|mine|7 2|b|7 3|c|8");
        await RequireAsync(pipeline, "SELECT * FROM quiet", "1|mine 2|b");
        await pipeline.Source.RunAsync("UPDATE busy SET v = 'z'", "UPDATE quiet SET w = 'z'");
        await pipeline.UntilEqualAsync();
    }

    [Theory]
    [InlineData("mysql", "postgresql", "SELECT count(*) FROM pg_indexes WHERE indexname = 'by_v'")]
    [InlineData("postgresql", "mysql",
        "SELECT count(*) FROM information_schema.statistics WHERE table_schema = DATABASE() AND index_name = 'by_v'")]
    public async Task AnotherProductGetsAPlainIndex(string source, string target, string count)
    {
        await using var pipeline = await StartAsync(source, target, "t");

        await pipeline.Source.RunAsync("CREATE INDEX by_v ON t (v)");
        await RequireAsync(pipeline, count, "1");
        await pipeline.Source.RunAsync("INSERT INTO t VALUES (2, 'b')");
        await RequireAsync(pipeline, "SELECT * FROM t", "1|mine 2|b");

        // A copy drops only an index that is known to have come from the source.
        await pipeline.Source.RunAsync(source == "mysql" ? "DROP INDEX by_v ON t" : "DROP INDEX by_v");
        await RequireAsync(pipeline, count, "0");
    }

    [Fact]
    public async Task VerifyCountsTheRowsOfAnEmptyTableWithoutChecksums()
    {
        var original = await CreateAsync("postgresql", _name);
        var copy = await CreateAsync("mysql", $"{_name}_copy");
        await original.RunAsync("CREATE TABLE t (id interval PRIMARY KEY)");
        var server = await servers.MillraceAsync();
        await server.RunAsync(0, ["replicate", original.Url, copy.Url, "--compare", "off", "--no-topics"]);
        await using var pipeline = new TestPipeline(server, _name, original, copy);
        Assert.Contains("checksums cannot compare", await pipeline.CommandAsync(0, "verify"));

        await copy.RunAsync("INSERT INTO t VALUES ('PT10H')");

        Assert.Contains("not in the source", await pipeline.CommandAsync(1, "verify"));
    }

    private static async Task RequireAsync(TestPipeline pipeline, string query, string expected)
    {
        var found = "";
        await pipeline.UntilAsync(
            async _ => (found = string.Join(' ', await pipeline.Target.LinesAsync(query))) == expected,
            () => $"{query} returns {found}, not {expected}");
    }

    private async Task<TestPipeline> StartAsync(string source, string target, params string[] tables)
    {
        var (original, copy) = (await CreateAsync(source, _name), await CreateAsync(target, $"{_name}_copy"));
        await original.RunAsync(tables.Select(table => $"CREATE TABLE {table} (id int PRIMARY KEY, v varchar(40))"));
        await original.RunAsync(tables.Select(table => $"INSERT INTO {table} VALUES (1, 'a')"));
        var server = await servers.MillraceAsync();
        await server.RunAsync(0, ["replicate", original.Url, copy.Url, "--compare", "off", "--no-topics"]);
        await copy.RunAsync(tables.Select(table => $"UPDATE {table} SET v = 'mine'"));
        return new TestPipeline(server, _name, original, copy);
    }

    private async Task<TestDatabase> CreateAsync(string product, string name) => product == "mysql"
        ? await TestDatabase.CreateAsync(await binlogs.GetAsync(product), name)
        : await TestDatabase.CreateAsync(await servers.PostgresAsync(), name);
}
