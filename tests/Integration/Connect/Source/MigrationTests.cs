using System.Text.Json.Nodes;
using Confluent.Kafka;
using Millrace.Connect.Runtime;

namespace Millrace.Integration.Connect.Source;

/// <summary>A connector waits for the first migration, and captures what later ones add.</summary>
public sealed class MigrationTests(Servers servers)
{
    private const string A = "CREATE TABLE a (id int PRIMARY KEY); ";
    private const string B = "CREATE TABLE b (id int PRIMARY KEY); INSERT INTO b VALUES (1); ";
    private const string Root = "CREATE TABLE r (id int PRIMARY KEY) PARTITION BY RANGE (id); "
        + "CREATE TABLE r_1 PARTITION OF r FOR VALUES FROM (0) TO (10); INSERT INTO r VALUES (1); ";

    [Theory]
    [InlineData("late_table", "snapshot.mode=no_data", "no table matches")]
    [InlineData("late_publication", "publication.autocreate.mode=disabled",
        "publication dbz_publication does not exist")]
    public async Task TheConnectorWaitsAndSaysForWhat(string name, string properties, string awaited)
    {
        var scene = await CaptureScene.CreateAsync(servers, name, null, properties);
        await using var connector = scene.Start();
        await connector.LoggedAsync($"database {name} does not exist");
        await servers.Postgres.CreateDatabaseAsync(name);
        if (name == "late_publication")
            await scene.SqlAsync(B);
        await connector.LoggedAsync(awaited);
        await scene.SqlAsync(name == "late_table" ? B : "CREATE PUBLICATION dbz_publication FOR TABLE b");
        Assert.Equal("b:r1", await scene.EventsAsync(connector));
    }

    [Fact]
    public async Task ANewTableIsCapturedOnceItsWritesAreSafe()
    {
        var scene = await CaptureScene.CreateAsync(servers, "new_table", A);
        await using (var first = scene.Start())
        {
            await first.StreamingAsync();
            await scene.SqlAsync($"{B}CREATE TABLE keyless (id int); INSERT INTO keyless VALUES (2)");
            await first.LoggedAsync("now capturing public.b");
            await CaptureScene.ReportsAsync(first, "table_new", "public.keyless");
            Assert.Equal("b:r1", await scene.EventsAsync(first, "UPDATE keyless SET id = 3"));
        }
        await using var second = scene.Start();
        await second.StreamingAsync();
        await scene.SqlAsync("ALTER TABLE keyless ADD PRIMARY KEY (id)");
        await second.LoggedAsync("incremental snapshot of public.keyless: SUCCEEDED");
        Assert.Equal("b:c4 b:r1 keyless:r3", await scene.EventsAsync(second, "INSERT INTO b VALUES (4)"));
        await second.UntilAsync(() => second.Status.Findings.Count == 0);
    }

    [Theory]
    [InlineData("new_leaves", "false", "r_1:r1 r_2:r11 r_3:r21")]
    [InlineData("new_root", "true", "r:c11 r:r1 r:r21")]
    public async Task CreatedAndAttachedPartitionsAreCapturedWithTheirRows(string name, string viaRoot, string events)
    {
        var scene = await CaptureScene.CreateAsync(
            servers, name, Root, $"table.include.list=public.r publish.via.partition.root={viaRoot}");
        await using var connector = scene.Start();
        await connector.StreamingAsync();
        await scene.SqlAsync("""
            CREATE TABLE r_2 PARTITION OF r FOR VALUES FROM (10) TO (20); INSERT INTO r VALUES (11);
            CREATE TABLE r_3 (id int PRIMARY KEY); INSERT INTO r_3 VALUES (21);
            ALTER TABLE r ATTACH PARTITION r_3 FOR VALUES FROM (20) TO (30)
            """);
        await connector.LoggedAsync("public.r_3; the existing rows are read");
        await connector.LoggedAsync(": SUCCEEDED");
        Assert.Equal(events, await scene.EventsAsync(connector));
        Assert.Empty(connector.Status.Gaps);
    }

    [Fact]
    public async Task ANewTableIsFilteredAsInTheInitialSnapshot()
    {
        const string Overrides = "snapshot.select.statement.overrides";
        var scene = await CaptureScene.CreateAsync(servers, "new_filtered", A, "snapshot.include.collection.list="
            + $"public.b {Overrides}=public.b {Overrides}.public.b=SELECT/**/*/**/FROM/**/b/**/WHERE(id>1)");
        await using var connector = scene.Start();
        await connector.StreamingAsync();
        await scene.SqlAsync($"{B}INSERT INTO b VALUES (2); CREATE TABLE c (id int PRIMARY KEY); "
            + "INSERT INTO c VALUES (3)");
        await connector.LoggedAsync("public.c; the existing rows are not read");
        await connector.LoggedAsync("incremental snapshot of public.b: SUCCEEDED");
        Assert.Equal("b:r2 c:c4", await scene.EventsAsync(connector, "INSERT INTO c VALUES (4)"));
    }

    [Fact]
    public async Task OnlyWhatWasNotAlwaysInThePublishedSchemaIsRead()
    {
        var scene = await CaptureScene.CreateAsync(servers, "new_schema",
            $"{A}CREATE SCHEMA staging; CREATE PUBLICATION dbz_publication FOR TABLES IN SCHEMA public",
            "schema.include.list=public");
        await using var connector = scene.Start();
        await connector.StreamingAsync();
        await scene.SqlAsync($"{B}CREATE TABLE staging.c (id int PRIMARY KEY); INSERT INTO staging.c VALUES (2); "
            + "ALTER TABLE staging.c SET SCHEMA public");
        await connector.LoggedAsync("incremental snapshot of public.c: SUCCEEDED");
        Assert.Equal("b:c1 c:r2", await scene.EventsAsync(connector));
    }

    [Fact]
    public async Task ATableThatTheRoleMayNotPublishIsAFindingUntilItsOwnerDoes()
    {
        var scene = await CaptureScene.CreateAsync(servers, "new_denied", $"{A}CREATE ROLE new_denied LOGIN "
            + "REPLICATION IN ROLE pg_read_all_data; CREATE PUBLICATION dbz_publication FOR TABLE a",
            "database.user=new_denied");
        await using var connector = scene.Start();
        await connector.StreamingAsync();
        await scene.SqlAsync(B);
        await CaptureScene.ReportsAsync(connector, "table_new", "lacks permission to add public.b");
        Assert.Equal(ConnectorState.Streaming, connector.Status.State);
        Assert.True(connector.Status.Findings.Single() is { IsWrong: true, Table: "public.b" });
        await scene.SqlAsync(connector.Status.Findings.Single().Cure.Split("as their owner: ")[1]);
        await connector.LoggedAsync("incremental snapshot of public.b: SUCCEEDED");
        Assert.Equal("b:r1", await scene.EventsAsync(connector));
    }

    /// <summary>A crash leaves a prefix of the offsets topic. In none may the table count as read and be in no queue.
    /// </summary>
    [Fact]
    public async Task TheSnapshotOfANewTableIsStoredBeforeTheTableCountsAsCaptured()
    {
        var scene = await CaptureScene.CreateAsync(servers, "new_order", A);
        await using var connector = scene.Start();
        await connector.StreamingAsync();
        await scene.SqlAsync(B);
        await connector.LoggedAsync("incremental snapshot of public.b: SUCCEEDED");
        await scene.EventsAsync(connector);

        var stored = Stored("new_order");
        Assert.InRange(stored.FindIndex(s => s["incremental_snapshot"]?["tables"]?.AsArray().Count > 0),
            0, stored.FindIndex(s => s["Coverage"]?["Tables"]?.AsArray().Count == 2) - 1);
    }

    /// <summary>The table is published and the state does not say so, as after a crash between the two. The state is
    /// one of the previous release, which has no coverage.</summary>
    [Fact]
    public async Task ATableThatWasPublishedWhileTheConnectorWasDownIsRead()
    {
        var scene = await CaptureScene.CreateAsync(servers, "new_down", $"{A}INSERT INTO a VALUES (7)");
        await using (var first = scene.Start())
            await scene.EventsAsync(first);
        var state = Stored("new_down").FindLast(s => s["Members"] is not null)!.AsObject();
        foreach (var added in new[] { "Coverage", "AllTables", "ViaRoot", "Generated", "IsRecreated" })
            Assert.True(state.Remove(added));
        using (var producer = new ProducerBuilder<string, string>(
            new ProducerConfig { BootstrapServers = servers.Bootstrap }).Build())
            await producer.ProduceAsync("offsets-new_down", new Message<string, string>
            {
                Key = """["new_down",{"server":"new_down","publication":true}]""",
                Value = state.ToJsonString(),
            }, TestContext.Current.CancellationToken);
        await scene.SqlAsync($"{B}ALTER PUBLICATION dbz_publication ADD TABLE b");

        await using var second = scene.Start();
        Assert.Equal("a:r7 b:r1", await scene.EventsAsync(second));
    }

    private List<JsonNode> Stored(string name) =>
        TopicReader.Read(servers.Bootstrap, [$"offsets-{name}"]).ConvertAll(r => JsonNode.Parse(r.Value!)!);
}
