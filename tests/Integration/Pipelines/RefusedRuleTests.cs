using Millrace.Integration.Migrations;
using Millrace.Integration.Sinks.Jdbc;

namespace Millrace.Integration.Pipelines;

/// <summary>A rule that a pair lacks is refused, and the command that follows its fix copies the table.</summary>
public sealed class RefusedRuleTests(PipelineServers servers) : IClassFixture<PipelineServers>
{
    private readonly string _name = "r" + Guid.NewGuid().ToString("N")[..8];

    [Theory]
    [InlineData("mysql", "--mode people=history", "cannot repeat that with a table with a mode",
        "--exclude visits --mode people=history", "people", "4711")]
    [InlineData("postgresql", "--table-prefix east_", "need --source-name", "--source-name east --table-prefix east_",
        "east_people", "4711")]
    public async Task AFixIsAccepted(string product, string options, string lack, string fix, string table, string card)
    {
        await using var mysql = product == "mysql" ? await PrivateMySql.LeaseAsync(product) : null;
        var (server, postgres) = (await servers.MillraceAsync(), await servers.PostgresAsync());
        var source = mysql is null ? await TestDatabase.CreateAsync(postgres, _name)
            : await TestDatabase.CreateAsync(mysql, _name);
        var target = await TestDatabase.CreateAsync(postgres, $"{_name}_copy");
        await source.RunAsync(
            "CREATE TABLE people (id int PRIMARY KEY, card varchar(20))", "INSERT INTO people VALUES (1, '4711')",
            "CREATE TABLE visits (id int PRIMARY KEY, FOREIGN KEY (id) REFERENCES people (id) ON DELETE CASCADE)");
        await using var pipeline = new TestPipeline(server, _name, source, target);

        var refusal = await server.RunAsync(2, ["replicate", source.Url, target.Url, .. options.Split(' ')]);
        await pipeline.ReplicateAsync(fix.Split(' '));

        Assert.Contains(lack, refusal);
        Assert.Contains(fix.Split(' ')[0], refusal.Split("Fix: ")[1]);
        Assert.Equal([card], await target.LinesAsync($"SELECT card FROM {table}"));
        Assert.Contains("--order-by needs a target that can sort",
            await pipeline.CommandAsync(2, "alter", "--order-by", "people:card"));
    }
}
