using Millrace.Connect;
using Millrace.Connect.Postgres;

namespace Millrace.Integration.Connect.Source;

/// <summary>What the lists choose is captured in snapshot and stream alike, or is named with the reason.</summary>
public sealed class PartitionChoiceTests(Servers servers)
{
    private const string Tree = """
        CREATE TABLE r (id int PRIMARY KEY) PARTITION BY RANGE (id);
        CREATE TABLE low PARTITION OF r FOR VALUES FROM (0) TO (10);
        CREATE TABLE mid PARTITION OF r FOR VALUES FROM (10) TO (30) PARTITION BY RANGE (id);
        CREATE TABLE leaf PARTITION OF mid FOR VALUES FROM (10) TO (20);
        INSERT INTO r VALUES (1), (11);
        """;

    private const string ViaRoot = " publish.via.partition.root=true";
    private const string Leaves = "leaf:c12 leaf:r11 low:c2 low:r1";
    private const string Root = "r:c12 r:c2 r:r1 r:r11";
    private const string AllViaRoot = "ALL TABLES WITH (publish_via_partition_root)";

    [Theory]
    [InlineData("root", "table.include.list=public.r", null, Leaves, null)]
    [InlineData("mid", $"table.include.list=public.mid,public.leaf{ViaRoot}", null, "mid:c12 mid:r11", null)]
    [InlineData("leaf", $"table.include.list=public.low{ViaRoot}", null, "low:c2 low:r1", null)]
    [InlineData("merged", $"table.exclude.list=public.low{ViaRoot}", null, Root, "partition_not_excluded")]
    [InlineData("theirs", "table.include.list=public.r", AllViaRoot, Root, "publication_partition_root")]
    [InlineData("schema", $"table.include.list=public.r{ViaRoot}", "TABLES IN SCHEMA public", Leaves,
        "publication_partition_root")]
    public async Task EveryChosenRowIsCapturedOnce(
        string name, string properties, string? published, string events, string? finding)
    {
        var scene = await CaptureScene.CreateAsync(servers, $"choice_{name}",
            Tree + (published is null ? "" : $"CREATE PUBLICATION dbz_publication FOR {published}"), properties);
        await using var connector = scene.Start();

        Assert.Equal(events, await scene.EventsAsync(connector, "INSERT INTO r VALUES (2), (12)"));
        Assert.Equal(finding, connector.Status.Findings.SingleOrDefault()?.Name);
        if (name is not ("root" or "theirs"))
            return;
        var cancellation = TestContext.Current.CancellationToken;
        var verified = await new PostgresVerification(PostgresConfig.Of(scene.Properties), servers.Bootstrap)
            .RunAsync([], 1000, cancellation).ToListAsync(cancellation);
        Assert.Equal((4, 0), (verified.Sum(t => t.Rows), verified.Sum(t => t.Wrong)));
    }

    [Fact]
    public async Task APartitionThatIsPublishedAsItsRootIsNamed()
    {
        var scene = await CaptureScene.CreateAsync(servers, "choice_hidden",
            $"{Tree}CREATE PUBLICATION dbz_publication FOR {AllViaRoot}", "table.include.list=public.low");
        var found = Assert.Single(await scene.PreflightAsync(), f => f.Severity != Severity.Hint);
        Assert.Equal("partition_published_as_root", found.Name);
        Assert.StartsWith("choose public.r in", found.Cure, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ChildrenAreCapturedAndWhatCannotBeIsNamed()
    {
        var scene = await CaptureScene.CreateAsync(servers, "choice_inherits", """
            CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE child (PRIMARY KEY (id)) INHERITS (parent);
            CREATE TABLE keyless () INHERITS (parent); CREATE UNLOGGED TABLE fast (id int PRIMARY KEY);
            CREATE VIEW seen AS SELECT 1; INSERT INTO child VALUES (1); INSERT INTO keyless VALUES (5)
            """, "table.include.list=public.parent,public.fast,public.seen");
        await using var connector = scene.Start();

        Assert.Equal("child:c2 child:r1",
            await scene.EventsAsync(connector, "INSERT INTO child VALUES (2); UPDATE keyless SET id = 6"));
        await CaptureScene.ReportsAsync(connector, "table_new", "public.keyless");
        await CaptureScene.ReportsAsync(connector, "not_capturable", "public.fast");
        await CaptureScene.ReportsAsync(connector, "not_capturable", "public.seen");
    }

    [Fact]
    public async Task ChangesOfAPartitionThatWasDroppedSinceAreCaptured()
    {
        var scene = await CaptureScene.CreateAsync(servers, "choice_dropped", Tree, "table.include.list=public.r");
        await using (var first = scene.Start())
            await first.StreamingAsync();
        await scene.SqlAsync("INSERT INTO r VALUES (2), (12)");
        await scene.SqlAsync("DROP TABLE low");
        await using var second = scene.Start();
        Assert.Equal(Leaves, await scene.EventsAsync(second));
    }
}
