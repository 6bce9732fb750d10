using Millrace.Connect;
using Millrace.Shared;

namespace Millrace.Integration.Connect.Source;

/// <summary>A publication may have other readers, and provisioning tools repeat their statements on it.</summary>
public sealed class SharedPublicationTests(Servers servers)
{
    private const string Tables = "CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (id int PRIMARY KEY); ";
    private const string Create = "CREATE PUBLICATION dbz_publication FOR TABLE a";

    [Theory]
    [InlineData("shared_default", "")]
    [InlineData("shared_filtered", "publication.autocreate.mode=filtered")]
    public async Task TwoConnectorsThatStartTogetherBothGetTheirRows(string name, string mode)
    {
        var scene = await CaptureScene.CreateAsync(servers, name, Tables, $"table.include.list=public.a {mode}");
        await using var first = scene.Start();
        scene.Set($"name={name}2 slot.name={name}2 topic.prefix={name}2 table.include.list=public.b");
        await using var second = scene.Start();
        await second.StreamingAsync();

        Assert.Equal("a:c1", await scene.EventsAsync(first, "INSERT INTO a VALUES (1); INSERT INTO b VALUES (2)"));
        Assert.Equal("b:c2", await scene.EventsAsync(second, prefix: $"{name}2"));
        Assert.Empty(first.Status.Gaps.Concat(second.Status.Gaps));
    }

    [Fact]
    public async Task APublicationWithMoreThanNeededIsUsedAsItIsByARoleThatDoesNotOwnIt()
    {
        var scene = await CaptureScene.CreateAsync(servers, "shared_owned", $"{Tables}{Create}, b; "
            + "CREATE ROLE shared_owned LOGIN REPLICATION; GRANT SELECT ON a TO shared_owned",
            "table.include.list=public.a database.user=shared_owned");
        await using var connector = scene.Start();
        Assert.Equal("a:c1", await scene.EventsAsync(connector, "INSERT INTO a VALUES (1); INSERT INTO b VALUES (2)"));
        Assert.Equal("a b", await scene.PublishedAsync());
    }

    [Fact]
    public async Task OptionsStayAndATableThatTheyWouldBreakIsRefused()
    {
        var scene = await CaptureScene.CreateAsync(servers, "shared_options",
            $"{Tables}CREATE TABLE log (line text); {Create}",
            "table.include.list=public.log skipped.operations=u,d,t");
        Assert.Equal("replica_identity",
            Assert.Single(await scene.PreflightAsync(), f => f.Severity != Severity.Hint).Name);
        await using var connector = scene.Start();
        await Assert.ThrowsAsync<ConnectorException>(() => connector.UntilAsync(() => false));
        Assert.Equal("a", await scene.PublishedAsync());
    }

    /// <summary>A subscription fails at the first change of a table that it does not have.</summary>
    [Fact]
    public async Task NoTableIsAddedToThePublicationOfASubscription()
    {
        const string Name = "shared_subscribed";
        var scene = await CaptureScene.CreateAsync(servers, Name, Tables + Create, "table.include.list=public.b");
        await scene.SqlAsync("SELECT pg_create_logical_replication_slot('subscriber', 'pgoutput')");
        var subscriber = await CaptureScene.CreateAsync(servers, "subscriber", "CREATE TABLE a (id int PRIMARY KEY); "
            + $"CREATE SUBSCRIPTION subscriber CONNECTION 'host=127.0.0.1 port={servers.Postgres.Port} dbname={Name} "
            + "user=postgres' PUBLICATION dbz_publication WITH (create_slot = false, copy_data = false)");
        await scene.SqlAsync("INSERT INTO a VALUES (1)");
        await Poll.Until(async () => await subscriber.ScalarAsync("SELECT count(*)::text FROM a") == "1", () => Name);

        await using var connector = scene.Start();
        var refused = await Assert.ThrowsAsync<ConnectorException>(() => connector.UntilAsync(() => false));
        Assert.Contains("is read by a subscription (slot subscriber)", refused.Problem, StringComparison.Ordinal);
        Assert.Equal("a", await scene.PublishedAsync());
        await subscriber.SqlAsync("DROP SUBSCRIPTION subscriber");
    }

    [Fact]
    public async Task FilteredKeepsWhatAnIdleSlotMayNeed()
    {
        var scene = await CaptureScene.CreateAsync(servers, "shared_idle", $"{Tables}{Create}, b",
            "table.include.list=public.a publication.autocreate.mode=filtered");
        await scene.SqlAsync("SELECT pg_create_logical_replication_slot('shared_idle_other', 'pgoutput')");
        await using var connector = scene.Start();
        await CaptureScene.ReportsAsync(connector, "publication_not_narrowed", "shared_idle_other");
        await connector.StreamingAsync();
        Assert.Equal("a b", await scene.PublishedAsync());
    }

    [Theory]
    [InlineData("publication_altered", "fail", "ALTER PUBLICATION dbz_publication SET (publish = 'insert, delete')")]
    [InlineData("publication_recreated", "resync",
        $"DROP PUBLICATION dbz_publication; {Create} WITH (publish = 'insert, delete')")]
    [InlineData("table_readded", "warn",
        "ALTER PUBLICATION dbz_publication DROP TABLE a; ALTER PUBLICATION dbz_publication ADD TABLE a")]
    public async Task ARepeatedStatementIsReportedAndCostsNoSnapshot(string gap, string policy, string sql)
    {
        var scene = await CaptureScene.CreateAsync(servers, $"repeat_{gap}",
            $"{Tables}INSERT INTO a VALUES (1); {Create} WITH (publish = 'insert, delete')",
            $"table.include.list=public.a publication.autocreate.mode=disabled gap.policy={policy}");
        await using var connector = scene.Start();
        await connector.StreamingAsync();
        await scene.SqlAsync(sql);
        await connector.LoggedAsync(gap);

        Assert.Equal("a:c2 a:r1", await scene.EventsAsync(connector, "INSERT INTO a VALUES (2)"));
        Assert.Equal(new(gap, 1), Assert.Single(connector.Status.Gaps));
        Assert.Equal(gap != "publication_recreated", connector.Status.Findings.Any(f => f.IsWrong && f.Name == gap));
    }

    [Theory]
    [InlineData("too_many_tables", "guardrail.collections.max=1 guardrail.collections.limit.action=fail")]
    [InlineData("row_state_operations", "skipped.operations=d row.state.include.list=public.a row.state.directory=.")]
    [InlineData("slot_older_than_publication", "snapshot.mode=no_data")]
    public async Task PreflightFindsWhatEndsTheStart(string finding, string properties)
    {
        var name = $"ends_{finding}";
        var scene = await CaptureScene.CreateAsync(servers, name, Tables, properties);
        if (finding == "slot_older_than_publication")
            await scene.SqlAsync($"SELECT pg_create_logical_replication_slot('{name}', 'pgoutput')");
        await scene.SqlAsync("INSERT INTO a VALUES (1)");

        Assert.Equal(finding, Assert.Single(await scene.PreflightAsync(), f => f.Severity != Severity.Hint).Name);
        await using var connector = scene.Start();
        await Assert.ThrowsAsync<ConnectorException>(() => connector.UntilAsync(() => false));
    }
}
