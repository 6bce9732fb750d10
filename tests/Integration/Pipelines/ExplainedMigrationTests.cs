using System.Text;
using System.Text.Json.Nodes;
using Millrace.Integration.Migrations;
using Millrace.Integration.MySql.Binlog;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>Each migration is explained and then run, and what the pipeline does judges the prediction.</summary>
[Collection(nameof(BinlogServers))]
public sealed class ExplainedMigrationTests(PipelineServers servers, BinlogServers binlogs)
    : IClassFixture<PipelineServers>, IDisposable
{
    private const int Rows = 1000;
    private const string Schema = "CREATE TABLE t (id int PRIMARY KEY, v varchar(40), n int)";

    private readonly string _name = "x" + Guid.NewGuid().ToString("N")[..8];
    private readonly string _file = Path.GetTempFileName();
    private int _lastId = Rows;

    public void Dispose() => File.Delete(_file);

    [Fact]
    public async Task PostgresCostsWhatWasExplained()
    {
        var postgres = await servers.PostgresAsync();
        await using var pipeline = new TestPipeline(await servers.MillraceAsync(), _name,
            await TestDatabase.CreateAsync(postgres, _name), await TestDatabase.CreateAsync(postgres, $"{_name}_copy"));
        await pipeline.Source.RunAsync(Schema, $"INSERT INTO t SELECT generate_series(1, {Rows}), 'a', 1");
        await pipeline.ReplicateAsync("--compare", "off");
        await LastCopyAsync(pipeline);
        await using (await postgres.HoldAsync(_name, "BEGIN; LOCK t"))
            await ExplainAsync(pipeline, "ALTER TABLE t ADD x int", "alter nothing");

        // These statements scan no row themselves, so the source's counter shows only the pipeline's reads.
        var counters = new SourceCounters(postgres, _name);
        var before = await counters.RowsReadAsync();
        await JudgeAsync(pipeline, "ALTER TABLE t ADD x int", "alter nothing");
        await JudgeAsync(pipeline, "ALTER TABLE t ADD y boolean DEFAULT false", "fill nothing");
        await JudgeAsync(pipeline, "ALTER TABLE t ALTER v TYPE varchar(80) USING v::varchar(80)", "alter nothing");
        await JudgeAsync(pipeline, "ALTER TABLE t RENAME COLUMN v TO w", "alter nothing");
        await JudgeAsync(pipeline, "ALTER TABLE t RENAME TO u", "alter fill", table: "u");
        var server = await servers.MillraceAsync();
        await Poll.Until(() => server.Errors.Contains($"[{_name}-source] copied public.u"), () => server.Errors);
        Assert.InRange(await counters.RowsReadAsync() - before, 0, Rows - 1);

        await JudgeAsync(pipeline, "ALTER TABLE u ALTER n TYPE bigint", "copy copy", table: "u");
        await JudgeDropAsync(pipeline);
    }

    [Fact]
    public async Task MySqlCostsWhatWasExplained()
    {
        var mysql = await binlogs.GetAsync("mysql");
        await using var pipeline = new TestPipeline(await servers.MillraceAsync(), _name,
            await TestDatabase.CreateAsync(mysql, _name), await TestDatabase.CreateAsync(mysql, $"{_name}_copy"));
        await pipeline.Source.RunAsync(Schema, "INSERT INTO t VALUES (1, 'a', 1)");
        await pipeline.ReplicateAsync("--compare", "off", "--no-topics");

        await JudgeAsync(pipeline, "ALTER TABLE `t` ADD `x` int", "alter");
        await JudgeAsync(pipeline, "ALTER TABLE t ADD y bool DEFAULT 0 NOT NULL", "fill");
        await JudgeAsync(pipeline, "CREATE INDEX by_v ON t (v)", "alter");
        await JudgeAsync(pipeline, "ALTER TABLE t MODIFY n bigint", "alter");
        await JudgeAsync(pipeline, "ALTER TABLE t MODIFY v varchar(5)", "copy");
        await JudgeAsync(pipeline, "ALTER TABLE t RENAME TO s", "alter", table: "s");
        await JudgeAsync(pipeline, "ALTER TABLE s RENAME TO r, ADD z int", "copy", table: "r");
        await JudgeAsync(pipeline, "RENAME TABLE r TO u", "alter", table: "u");
        await JudgeDropAsync(pipeline, "stop");

        await File.WriteAllTextAsync(_file, new string(' ', 200_000), TestContext.Current.CancellationToken);
        Assert.Contains("128 KiB", await pipeline.CommandAsync(2, "explain", _file));
    }

    /// <summary>Returns the code of the target's copy; null if it needs none.</summary>
    private async Task<string?> ExplainAsync(TestPipeline pipeline, string sql, string steps)
    {
        await File.WriteAllTextAsync(
            _file, $"-- saved on Windows\r\n{sql};\r\n", Encoding.Unicode, TestContext.Current.CancellationToken);
        var code = steps.Split(' ').Any(step => step is "copy" or "stop") ? 1 : 0;
        var costs = JsonNode.Parse(await pipeline.CommandAsync(code, "explain", _file, "--json"))!["costs"]!.AsArray();
        Assert.Equal(steps, string.Join(' ', costs.Select(cost => $"{cost!["step"]}")));
        Assert.Contains("line 2: ", await pipeline.CommandAsync(code, "explain", _file));
        return (string?)costs[0]!["reason_code"];
    }

    /// <param name="steps">The target's step, and then that of the topics.</param>
    private async Task JudgeAsync(TestPipeline pipeline, string sql, string steps, string table = "t")
    {
        var before = await LastCopyAsync(pipeline);
        var code = await ExplainAsync(pipeline, sql, steps);
        await pipeline.Source.RunAsync(sql, $"INSERT INTO {table} (id) VALUES ({++_lastId})");
        var hasCopied = await LastCopyAsync(pipeline) != before;
        Assert.Single(await pipeline.Target.LinesAsync($"SELECT id FROM {table} WHERE id = {_lastId}"));
        Assert.True(hasCopied == steps.StartsWith("copy", StringComparison.Ordinal), $"{sql}: copied is {hasCopied}");
        var history = JsonNode.Parse(await pipeline.SendAsync(HttpMethod.Get, $"pipelines/{_name}"))!["history"]!;
        var shown = history.AsArray().Select(it => (string?)it!["reason_code"]).Last(it => it is not null);
        Assert.Equal(code, hasCopied ? shown : null);
    }

    private async Task JudgeDropAsync(TestPipeline pipeline, string steps = "stop nothing")
    {
        await pipeline.UntilEqualAsync(withDdl: false);
        await ExplainAsync(pipeline, "ALTER TABLE u DROP COLUMN n", steps);
        await pipeline.Source.RunAsync("ALTER TABLE u DROP COLUMN n");
        await pipeline.UntilFailedAsync("would drop data");
    }

    /// <summary>Waits until the target has caught up, and returns the time of its last copy.</summary>
    private async Task<string> LastCopyAsync(TestPipeline pipeline)
    {
        var status = JsonNode.Parse(await pipeline.SendAsync(HttpMethod.Get, $"pipelines/{_name}?wait=true"))!;
        var copy = status["history"]!.AsArray().LastOrDefault(it => (string?)it!["kind"] == "copied");
        return $"{copy?["time"]}";
    }
}
