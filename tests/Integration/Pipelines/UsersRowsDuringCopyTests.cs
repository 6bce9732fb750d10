using Millrace.Integration.Connect;
using Millrace.Integration.Life.Databases;
using Millrace.Integration.Life.Stores;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>A user adds a row to the target while its table is copied, and the source deletes copied rows.</summary>
public sealed class UsersRowsDuringCopyTests(Servers servers)
{
    private const string Expected = "SELECT concat(count(*) + 1, ' ', sum(n) - 1) FROM ";
    private static readonly string[] Tables = ["a", "b"];

    /// <param name="age">Null for no limit. Without one, a kill interrupts the copy, or nothing does.</param>
    [Theory]
    [InlineData("clickhouse", "2s", false)]
    [InlineData("redis", null, true)]
    [InlineData("redis", "2s", false, Explicit = true)]
    [InlineData("clickhouse", null, true, Explicit = true)]
    [InlineData("opensearch", "2s", false, Explicit = true)]
    [InlineData("opensearch", null, false, Explicit = true)]
    [InlineData("iceberg", null, false, Explicit = true)]
    public async Task AStoreKeepsItInAFirstCopy(string product, string? age, bool kills)
    {
        await using var shared = new SharedServers();
        await using var store = TargetStores.Of(product, shared);
        await store.StartAsync();
        await using var scene = await StepScene.StartAsync(servers, SchemaOf(rows: 6000));
        await using var replicate = Replicate(scene, store.Url, age, rate: 800);
        await Poll.Until(async () => (await store.TablesAsync()).Contains("a"), () => scene.Server.Errors);

        await store.CommitAsync(new Insert(new Table(0, "a", KeyKind.Number), -1, new() { ["n"] = -1 }));
        await ContinueAsync(scene, age, kills);

        await scene.RequireAsync(await scene.Source.TextAsync(Expected + "a"), async () =>
        {
            var rows = await store.RowsAsync(new Table(0, "a", KeyKind.Number));
            return $"{rows.Count} {rows.Sum(row => long.Parse(row["n"]!, null))}";
        });
        await scene.CommandAsync(0, "delete");
    }

    /// <param name="rows">A large table gets its key after its rows.</param>
    [Theory]
    [InlineData(6000, "2s", false)]
    [InlineData(6000, null, false, Explicit = true)]
    [InlineData(45_000, null, true)]
    public async Task PostgresKeepsItInAFirstCopy(int rows, string? age, bool kills)
    {
        await using var scene = await StepScene.StartAsync(servers, SchemaOf(rows));
        var target = new OwnedSource(servers.Postgres);
        await target.CreateAsync();
        await using var replicate = Replicate(scene, target.Url, age, rate: rows / 7);
        await scene.RequireAsync("true", () => target.TextAsync("SELECT (to_regclass('b') IS NOT NULL)::text"));
        await Poll.Until(() => scene.Server.Errors.Contains("copying", StringComparison.Ordinal), () => "no copy");
        if (kills)
            await scene.RequireAsync("true", () => target.TextAsync("SELECT EXISTS (TABLE a UNION ALL TABLE b)::text"));

        await target.RunAsync("INSERT INTO a VALUES (-1); INSERT INTO b VALUES (-1)");
        await ContinueAsync(scene, age, kills);

        foreach (var table in Tables)
        {
            await scene.RequireAsync(await scene.Source.TextAsync(Expected + table),
                () => target.TextAsync($"SELECT concat(count(*), ' ', sum(n)) FROM {table}"));
        }
        await scene.CommandAsync(0, "delete");
    }

    [Theory]
    [InlineData("clickhouse")]
    [InlineData("redis")]
    public async Task AStoreKeepsItInTheCopyForAMigration(string product)
    {
        await using var shared = new SharedServers();
        await using var store = TargetStores.Of(product, shared);
        await store.StartAsync();
        await using var scene = await StepScene.StartAsync(servers, SchemaOf(rows: 3000));
        await scene.ReplicateAsync(store.Url);
        await scene.CommandAsync(0, "alter", "--max-copy-rate", "600");
        await scene.Source.RunAsync("ALTER TABLE a ADD r float8 DEFAULT random()");
        await scene.Source.RunAsync("DELETE FROM a WHERE n = 1");
        await Poll.Until(async () => (await store.TablesAsync()).Exists(it => it is ['m', ..] && it.Contains("_copy_"))
            || (await store.RowsAsync(new Table(0, "a", KeyKind.Number))).Exists(row => row.ContainsKey("r")),
            () => scene.Server.Errors);

        await store.CommitAsync(new Insert(new Table(0, "a", KeyKind.Number), -1, new() { ["n"] = -1 }));
        await Poll.Until(() => scene.Server.Errors.Contains("copied public.a", StringComparison.Ordinal),
            () => scene.Server.Errors);

        await scene.RequireAsync("-1 2 3", async () => string.Join(' ',
            (await store.RowsAsync(new Table(0, "a", KeyKind.Number))).Select(row => long.Parse(row["n"]!, null))
                .Order().Take(3)));
        await scene.CommandAsync(0, "delete");
    }

    private static string SchemaOf(int rows) => string.Concat(Tables.Select(table => $"""
        CREATE TABLE {table} (n int PRIMARY KEY, v text DEFAULT repeat('v', 200));
        INSERT INTO {table} SELECT generate_series(1, {rows}); ANALYZE {table};
        """)) + "SELECT 1";

    /// <summary>No comparison repairs what the copy leaves wrong.</summary>
    private static ChildProcess Replicate(StepScene scene, string target, string? age, int rate) => MillraceServer.Run(
    [
        "replicate", scene.Source.Url, target, "--no-topics", "--compare", "off", "--max-copy-rate", $"{rate}",
        "--jobs", "1", "--http", scene.Server.Http, .. age is null ? [] : new[] { "--max-snapshot-age", age },
    ]);

    /// <summary>Changes the source, interrupts the copy, and waits for its end.</summary>
    private static async Task ContinueAsync(StepScene scene, string? age, bool kills)
    {
        if (kills)
            await scene.Server.Kill();
        foreach (var table in Tables)
            await scene.Source.RunAsync($"DELETE FROM {table} WHERE n % 50 = 1; UPDATE {table} SET n = -n WHERE n = 2");
        if (kills)
            await scene.Server.StartAgain();
        if (age is not null)
            await UntilLoggedAsync("has reached --max-snapshot-age");
        await scene.CommandAsync(0, "alter", "--max-copy-rate", "0");
        await UntilLoggedAsync("the initial copy is finished");

        Task UntilLoggedAsync(string text) =>
            Poll.Until(() => scene.Server.Errors.Contains(text, StringComparison.Ordinal), () => scene.Server.Errors);
    }
}
