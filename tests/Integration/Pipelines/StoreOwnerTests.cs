using System.Text.RegularExpressions;
using Millrace.Integration.Connect;
using Millrace.Integration.Life.Stores;
using Millrace.Integration.Sinks.Stores;
using Millrace.Integration.Sinks.Warehouses;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>Two databases have a table of one name, and their pipelines meet in one store.</summary>
public sealed class StoreOwnerTests(Servers servers)
{
    private const string Owned = "belongs to pipeline ";

    [Theory]
    [InlineData("redis")]
    [InlineData("clickhouse")]
    [InlineData("opensearch", Explicit = true)]
    [InlineData("iceberg", Explicit = true)]
    public async Task ASecondServerIsRefusedUntilTheOwnerIsDeleted(string product)
    {
        await using var shared = new SharedServers();
        await using var store = TargetStores.Of(product, shared);
        await store.StartAsync();
        await using var eu = await StepScene.StartAsync(servers, SchemaOf(1));
        await using var us = await StepScene.StartAsync(servers, SchemaOf(2));
        await eu.ReplicateAsync(store.Url);
        await eu.CommandAsync(0, "resync", "--wait");

        Assert.DoesNotContain("--adopt", await RefusedAsync(us, store.Url));
        Assert.Contains("another --name", await RefusedAsync(us, store.Url, "--adopt", "--name", eu.Source.Name));
        var refusal = await RefusedAsync(us, store.Url, "--adopt");
        await us.ReplicateAsync(store.Url, "--adopt", "--rename", refusal.Split("--rename ")[1].Split(' ')[0]);
        await us.RequireAsync(store, $"{us.Source.Name}_t", "id=2");

        // A later table has no check before its copy.
        await eu.ChangeAsync("CREATE TABLE u (id int PRIMARY KEY); INSERT INTO u VALUES (1)");
        await us.Source.RunAsync("CREATE TABLE u (id int PRIMARY KEY); INSERT INTO u VALUES (2)");
        await Poll.Until(() => us.Server.Errors.Contains(Owned, StringComparison.Ordinal), () => us.Server.Errors);
        await eu.RequireAsync(store, "t", "id=1");
        await eu.RequireAsync(store, "u", "id=1");

        await eu.CommandAsync(0, "alter", "--exclude", "u");
        await eu.CommandAsync(0, "verify");
        await us.CommandAsync(0, "resume");
        await us.RequireAsync(store, "u", "id=2");

        await us.CommandAsync(0, "delete");
        await eu.CommandAsync(0, "delete");
        await us.ReplicateAsync(store.Url, "--adopt");
        await us.RequireAsync(store, "t", "id=2");
        await us.CommandAsync(0, "delete");
    }

    [Fact]
    public async Task OneServerKnowsATableUnderAnotherAddress()
    {
        await using var target = await StoreTarget.StartAsync(new ClickHouseTarget());
        await using var eu = await StepScene.StartAsync(servers, SchemaOf(1));
        var us = await NewSourceAsync();
        await eu.ReplicateAsync(target.UrlOf());
        var alias = target.UrlOf().Replace("127.0.0.1", "localhost", StringComparison.Ordinal);

        Assert.Contains(Owned, await eu.Server.RunAsync(2, "replicate", us.Url, alias, "--adopt"));
        string[] same = ["replicate", us.Url, target.UrlOf(), "--adopt", "--no-topics"];
        Assert.Contains(Owned, await eu.Server.RunAsync(2, [.. same, "--compatibility", "0.7"]));
        await eu.Server.RunAsync(0, same);
        await eu.CommandAsync(0, "resync", "--wait");

        Assert.Equal("1\n2", await target.QueryAsync("SELECT id FROM t FINAL ORDER BY id"));
        await eu.Server.RunAsync(0, "pipeline", "delete", us.Name);
        await eu.CommandAsync(0, "delete");
    }

    [Theory]
    [InlineData("redis")]
    [InlineData("clickhouse")]
    [InlineData("opensearch", Explicit = true)]
    public async Task TheRefusalSaysHowToRemoveTheClaimOfALostServer(string product)
    {
        await using StoreTarget target = product switch
        {
            "redis" => await StoreTarget.StartAsync(new RedisTarget()),
            "clickhouse" => await StoreTarget.StartAsync(new ClickHouseTarget()),
            _ => await StoreTarget.StartAsync(new SearchTarget()),
        };
        var url = (target as ClickHouseTarget)?.UrlOf()
            ?? $"{product}://127.0.0.1:{target.Port}{(target is SearchTarget ? "/shop?sslmode=disable" : "")}";
        await using var eu = await StepScene.StartAsync(servers, SchemaOf(1));
        await using var us = await StepScene.StartAsync(servers, SchemaOf(2));
        await eu.ReplicateAsync(url);
        await eu.Server.Kill();
        await DropSlotsAsync(eu.Source);
        await us.Server.RunAsync(0, "replicate", eu.Source.Url, url, "--adopt", "--no-topics", "--dry-run");

        var removal = Regex.Match(await RefusedAsync(us, url, "--adopt"), "run in this target: (.*)").Groups[1].Value;
        var words = removal.Trim().Split(' ', 3);
        await (target switch
        {
            RedisTarget redis => redis.Database.ExecuteAsync(words[0], words[1]),
            SearchTarget search => search.SendAsync(new HttpMethod(words[0]), words[1].TrimStart('/'), words[2]),
            _ => (Task)((ClickHouseTarget)target).QueryAsync(removal),
        });

        await us.ReplicateAsync(url, "--adopt");
        await us.CommandAsync(0, "verify");
        await us.CommandAsync(0, "delete");
    }

    /// <summary>Without its claims, the target is as an earlier release has left it.</summary>
    [Fact]
    public async Task ARunningPipelineGainsItsClaims()
    {
        await using var target = await StoreTarget.StartAsync(new ClickHouseTarget());
        await using var eu = await StepScene.StartAsync(servers, SchemaOf(1));
        var us = await NewSourceAsync();
        await eu.ReplicateAsync(target.UrlOf());
        await eu.CommandAsync(0, "pause");
        await target.QueryAsync("DELETE FROM millrace_sink_offsets WHERE connector LIKE 'millrace-owner-%'");
        await eu.CommandAsync(0, "resume");
        await eu.ChangeAsync("INSERT INTO t VALUES (3)");

        var alias = target.UrlOf().Replace("127.0.0.1", "localhost", StringComparison.Ordinal);
        Assert.Contains(Owned, await eu.Server.RunAsync(2, "replicate", us.Url, alias, "--adopt"));
        await eu.CommandAsync(0, "delete");
    }

    [Theory(Explicit = true)]
    [InlineData("bigquery")]
    [InlineData("snowflake")]
    public async Task AWarehouseHasTheClaimInItsTable(string product)
    {
        await using var warehouse = new FakeWarehouse();
        await using FakeCloud fake =
            product == "bigquery" ? new FakeBigQuery() : new FakeSnowflake { Warehouse = warehouse };
        await fake.StartAsync();
        var url = fake is FakeBigQuery
            ? $"bigquery://:{Uri.EscapeDataString(fake.Properties["keyfile"])}@shop-1/data"
                + $"?bigquery.endpoint={fake.Url}&mergeIntervalMs=100"
            : $"snowflake://loader:{Uri.EscapeDataString(FakeCloud.PrivateKey)}@{new Uri(fake.Url).Authority}/shop/data"
                + $"?snowflake.url.name={fake.Url}&snowflake.merge.warehouse=w&snowflake.merge.interval.ms=100";
        await using var eu = await StepScene.StartAsync(servers, SchemaOf(1));
        await using var us = await StepScene.StartAsync(servers, SchemaOf(2));
        await eu.ReplicateAsync(url);
        await eu.CommandAsync(0, "resync", "--wait");

        Assert.Contains("remove the line", await RefusedAsync(us, url, "--adopt"));
        await eu.CommandAsync(0, "delete");
        await us.ReplicateAsync(url, "--adopt", "--dry-run");
    }

    private static string SchemaOf(int id) => $"CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES ({id})";

    private static async Task<string> RefusedAsync(StepScene scene, string url, params string[] options)
    {
        var refusal = await scene.Server.RunAsync(2, ["replicate", scene.Source.Url, url, "--no-topics", .. options]);
        Assert.Contains(Owned, refusal);
        return refusal;
    }

    private async Task<OwnedSource> NewSourceAsync()
    {
        var source = new OwnedSource(servers.Postgres);
        await source.CreateAsync();
        await source.RunAsync(SchemaOf(2));
        return source;
    }

    private static async Task DropSlotsAsync(OwnedSource source)
    {
        var slots = $"FROM pg_replication_slots WHERE database = '{source.Name}'";
        await Poll.Until(async () => await source.TextAsync($"SELECT bool_or(active)::text {slots}") == "false",
            () => "the slot is active");
        await source.RunAsync($"SELECT pg_drop_replication_slot(slot_name) {slots}");
    }
}
