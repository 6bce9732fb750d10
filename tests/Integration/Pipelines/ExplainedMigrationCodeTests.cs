using System.Text.Json.Nodes;
using Millrace.Integration.Connect;
using Millrace.Integration.Life.Stores;

namespace Millrace.Integration.Pipelines;

/// <summary>The code and the clause that explain predicts for a copy are those that the status then shows.</summary>
public sealed class ExplainedMigrationCodeTests(Servers servers) : IDisposable
{
    private const string Because = "reads the whole table, because ";
    private const string Schema = """
        CREATE TABLE t (id int PRIMARY KEY, n int, v varchar(9));
        INSERT INTO t SELECT generate_series(1, 50), 1, 'a'
        """;

    private readonly string _file = Path.GetTempFileName();
    private int _lastId = 50;

    public void Dispose() => File.Delete(_file);

    [Fact]
    public async Task ARelationalTargetIsCopiedForTheExplainedReason()
    {
        await using var scene = await StepScene.StartAsync(servers, Schema);
        var target = new OwnedSource(servers.Postgres);
        await target.CreateAsync();
        await scene.ReplicateAsync(target.Url);

        await JudgeAsync(scene, "ALTER TABLE t ALTER n TYPE bigint USING n * 2", "rows_changed");
        await scene.CommandAsync(0, "delete");
    }

    [Theory]
    [InlineData("redis")]
    [InlineData("clickhouse", Explicit = true)]
    [InlineData("mongodb", Explicit = true)]
    public async Task AKeyedTargetIsCopiedForTheExplainedReason(string product)
    {
        await using var shared = new SharedServers();
        await using var store = TargetStores.Of(product, shared);
        await store.StartAsync();
        await using var scene = await StepScene.StartAsync(servers, Schema);
        await scene.ReplicateAsync(store.Url);

        await JudgeAsync(scene, "ALTER TABLE t ALTER n TYPE bigint USING n * 2", "rows_changed");
        await JudgeAsync(scene, "ALTER TABLE t RENAME id TO nr", "key_changed");

        // A slow copy shows its reason in the table's own row too.
        await scene.ChangeAsync("INSERT INTO t SELECT generate_series(100, 10000)");
        await scene.BeginResyncAsync("public.t", rowsPerSecond: 100);
        var table = (await StatusAsync(scene))["tables"]![0]!;
        Assert.Equal(("requested", "a user has requested it"), ($"{table["reason_code"]}", $"{table["reason"]}"));
        await scene.CommandAsync(0, "delete");
    }

    private static async Task<JsonNode> StatusAsync(StepScene scene) =>
        JsonNode.Parse(await scene.CommandAsync(0, "status", "-o", "json"))!;

    private async Task JudgeAsync(StepScene scene, string sql, string code)
    {
        await File.WriteAllTextAsync(_file, sql, TestContext.Current.CancellationToken);
        var cost = JsonNode.Parse(await scene.CommandAsync(1, "explain", _file, "--json"))!["costs"]![0]!;
        Assert.Equal(("copy", code), ($"{cost["step"]}", $"{cost["reason_code"]}"));
        Assert.StartsWith(Because, $"{cost["reason"]}", StringComparison.Ordinal);
        var clause = $"{cost["reason"]}"[Because.Length..];
        Assert.Contains($"{clause} [{code}]", await scene.CommandAsync(1, "explain", _file));

        await scene.ChangeAsync($"{sql}; INSERT INTO t VALUES ({++_lastId})");

        var copy = (await StatusAsync(scene))["history"]!.AsArray().Last(it => it!["reason_code"] is not null)!;
        Assert.Equal((code, $"copying public.t: {clause}"), ($"{copy["reason_code"]}", $"{copy["text"]}"));
        Assert.Contains($"{clause} [{code}]", await scene.CommandAsync(0, "status"));
    }
}
