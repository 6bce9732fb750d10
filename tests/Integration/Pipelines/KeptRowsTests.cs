using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Millrace.Integration.Migrations;
using Millrace.Integration.MySql.Binlog;
using Millrace.Shared;
using static Millrace.Integration.Pipelines.PipelineCommands;

namespace Millrace.Integration.Pipelines;

/// <summary>What a pipeline must not delete. Its user in PostgreSQL is no superuser.</summary>
[Collection(nameof(BinlogServers))]
public sealed partial class KeptRowsTests(PipelineServers servers, BinlogServers binlogs)
    : IClassFixture<PipelineServers>
{
    private const string Postgres = "postgresql";
    private const string Ids = "SELECT id FROM orders";

    private const string Orders = "CREATE TABLE orders (id serial PRIMARY KEY, item text, note text); "
        + "INSERT INTO orders (item) VALUES ('tea'), ('jam'), ('egg')";

    private const string Log = "CREATE TABLE log (line text); ALTER TABLE log REPLICA IDENTITY FULL; "
        + "INSERT INTO log VALUES ('a'), ('a'), ('b'), (NULL)";

    private readonly string _name = "k" + Guid.NewGuid().ToString("N")[..8];

    [Theory]
    [InlineData(Postgres)]
    [InlineData("mariadb")]
    public async Task AUsersRowOutlivesAMigrationAndIsSavedByAResync(string to)
    {
        await using var pipeline = await NewAsync($"{Orders}; {Log}", to);
        await pipeline.ReplicateAsync("--mask", "orders.note");
        await pipeline.CommandAsync(0, "pause");
        await pipeline.Target.RunAsync("INSERT INTO orders VALUES (9, 'mine', 'secret'); INSERT INTO log VALUES ('a')",
            "ALTER TABLE log ADD seen int", "UPDATE log SET seen = 1 WHERE line = 'b'");
        await pipeline.Source.RunAsync(
            "ALTER TABLE orders ADD r float8 DEFAULT random(); UPDATE orders SET item = 'ham' WHERE id = 2",
            "DELETE FROM orders WHERE id = 1");
        await pipeline.CommandAsync(0, "resume");

        await pipeline.UntilStatusAsync("public.orders has kept 1 row");
        Assert.Equal(["2", "3", "9"], await pipeline.Target.LinesAsync(Ids));

        var printed = await pipeline.CommandAsync(0, "resync", "--wait");
        Assert.Contains("public.orders has deleted 1 row", printed);
        Assert.Contains("public.log has deleted 1 row", printed);
        Assert.Equal(["2", "3"], await pipeline.Target.LinesAsync(Ids));
        Assert.Equal(["NULL|NULL", "a|NULL", "a|NULL", "b|1"], await pipeline.Target.LinesAsync("SELECT * FROM log"));
        var saved = await KafkaAsync("consume", $"{_name}-millrace-removed", "--exit");
        Assert.Contains("mine", saved);
        Assert.Contains("seen", saved);
        Assert.DoesNotContain("secret", saved);
    }

    /// <summary>A row above 1 MB cannot be saved. The migration gives all rows other values or keys.</summary>
    [Theory]
    [InlineData("")]
    [InlineData("PRIMARY KEY")]
    public async Task ACopyAsksBeforeItDeletesUnsavedRowsThatAreNotItsOwn(string key)
    {
        const string Large = "repeat('x', 1100000)";
        const string Migration = "ALTER TABLE orders ALTER id TYPE int USING id + 10";
        await using var pipeline = await NewAsync($"""
            CREATE TABLE orders (id int {key}, note text); ALTER TABLE orders REPLICA IDENTITY FULL;
            INSERT INTO orders VALUES (1, {Large}), (2, ''), (3, '')
            """);
        await pipeline.ReplicateAsync();
        await pipeline.CommandAsync(0, "pause");
        await pipeline.Source.RunAsync(Migration, "INSERT INTO orders VALUES (14)",
            "DELETE FROM orders WHERE id IN (12, 13); INSERT INTO orders VALUES (15)",
            "DELETE FROM orders WHERE id = 15");
        await pipeline.CommandAsync(0, "resume");
        await UntilAsync(pipeline, Ids, "11", "14");

        await pipeline.Target.RunAsync($"INSERT INTO orders VALUES (9, {Large})");
        await pipeline.Source.RunAsync(Migration);

        var status = await pipeline.UntilFailedAsync("would delete 3 rows");
        Assert.Equal(["11", "14", "9"], await pipeline.Target.LinesAsync(Ids));
        await RunFixAsync(status);
        await UntilAsync(pipeline, Ids, "21", "24");
    }

    /// <summary>A row above 1 MB cannot be saved.</summary>
    [Theory]
    [InlineData("--allow-drops=false")]
    [InlineData("--on-drop-partition=stop")]
    [InlineData("--on-drop-partition=default")]
    public async Task TheNewestDefaultsFollowADroppedPartitionOnlyIfItsRowsAreSaved(string option)
    {
        await using var pipeline = await NewAsync("""
            CREATE TABLE orders (id int PRIMARY KEY, note text) PARTITION BY LIST (id);
            CREATE TABLE small PARTITION OF orders FOR VALUES IN (1);
            CREATE TABLE large PARTITION OF orders FOR VALUES IN (2); CREATE TABLE rest PARTITION OF orders DEFAULT;
            INSERT INTO orders VALUES (1, 'of last year'), (2, repeat('x', 1100000)), (3, '')
            """, to: "mariadb");
        await pipeline.ReplicateAsync("--no-topics", option, "--compatibility", "0.7");

        await pipeline.Source.RunAsync("DROP TABLE small");
        if (!option.EndsWith("default", StringComparison.Ordinal))
            await RunFixAsync(await pipeline.UntilFailedAsync("would delete 1 row"));
        await UntilAsync(pipeline, Ids, "2", "3");
        Assert.Contains("of last year", await KafkaAsync("consume", $"{_name}-millrace-removed", "--exit"));

        await pipeline.Source.RunAsync("DROP TABLE large");
        await pipeline.UntilFailedAsync("public.large of public.orders, which would delete 1 row");
        Assert.Equal(["2", "3"], await pipeline.Target.LinesAsync(Ids));
    }

    [Fact]
    public async Task AGapsPolicyIsConsentToDeleteUnsavedRows()
    {
        await using var pipeline = await NewAsync($"{Orders}; UPDATE orders SET note = repeat('x', 1100000)");
        await pipeline.ReplicateAsync("--on-gap", "resync");
        var server = await servers.MillraceAsync();
        var slots = $"FROM pg_replication_slots WHERE database = '{_name}'";
        await server.RunAsync(0, "connector", "pause", $"{_name}-source");
        await Poll.Until(
            async () => !(await pipeline.Source.LinesAsync($"SELECT 1 {slots} AND active")).Any(), () => server.Errors);
        await pipeline.Source.RunAsync(
            $"SELECT pg_drop_replication_slot(slot_name) {slots}", "DELETE FROM orders WHERE id = 1");
        await server.RunAsync(0, "connector", "resume", $"{_name}-source");

        await UntilAsync(pipeline, Ids, "2", "3");
        await pipeline.UntilStatusAsync("has 0 of them");
    }

    [Fact]
    public async Task AMigrationsCopyDeletesWhatTheSourceHasRemovedWithoutEvents()
    {
        await using var pipeline = await NewAsync("""
            CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (1), (2);
            CREATE TABLE parts (id int PRIMARY KEY); INSERT INTO parts VALUES (1), (2);
            CREATE TABLE tags (id int PRIMARY KEY); INSERT INTO tags VALUES (1), (2)
            """, to: "mariadb", from: "mariadb");
        await pipeline.ReplicateAsync();
        await pipeline.CommandAsync(0, "pause");

        // The first migration needs a copy, which then covers the new cascade and the tool's swap too.
        await pipeline.Source.RunAsync(
            "ALTER TABLE orders ADD made datetime DEFAULT CURRENT_TIMESTAMP",
            "ALTER TABLE parts ADD FOREIGN KEY (id) REFERENCES orders (id) ON DELETE CASCADE",
            "DELETE FROM orders WHERE id = 1",
            "CREATE TABLE _tags_new (id int PRIMARY KEY, label text)",
            "INSERT INTO _tags_new VALUES (2, 'new')",
            "RENAME TABLE tags TO _tags_old, _tags_new TO tags");
        await pipeline.CommandAsync(0, "resume");

        await UntilAsync(pipeline, Ids, "2");
        await UntilAsync(pipeline, "SELECT id FROM parts", "2");
        await UntilAsync(pipeline, "SELECT id FROM tags", "2");
    }

    [Theory]
    [InlineData(Postgres, "-source", "skipped.operations", "t", "TRUNCATE")]
    [InlineData("mysql", "-source", "skipped.operations", "d", "DELETE FROM")]
    [InlineData(Postgres, "", "delete.enabled", "false", "DELETE FROM")]
    public async Task NoCopyDeletesInAnArchive(string to, string connector, string property, string value, string verb)
    {
        await using var pipeline = await NewAsync($"{Orders}; {Log}", to);
        await pipeline.ReplicateAsync("--allow-drops");
        await PatchAsync(pipeline, connector, new() { [property] = value });
        await pipeline.Source.RunAsync($"{verb} orders; {verb} log; INSERT INTO log VALUES ('c')");
        await UntilAsync(pipeline, "SELECT line FROM log WHERE line = 'c'", "c");
        await pipeline.Source.RunAsync(
            "ALTER TABLE log ADD n int DEFAULT (random() * 1e9); INSERT INTO log VALUES ('d')");
        await pipeline.UntilStatusAsync("public.log has kept 4 rows");

        await pipeline.CommandAsync(0, "pause");
        await pipeline.Source.RunAsync(
            "INSERT INTO orders VALUES (4)", $"{verb} orders; INSERT INTO orders VALUES (5)");
        await pipeline.CommandAsync(0, "resync");
        await pipeline.CommandAsync(0, "resume");
        await pipeline.UntilStatusAsync("public.orders has kept 4 rows");
        Assert.Equal(["1", "2", "3", "4", "5"], await pipeline.Target.LinesAsync(Ids));
        Assert.Equal(["NULL", "a", "a", "b", "c", "d"], await pipeline.Target.LinesAsync("SELECT line FROM log"));
        Assert.Equal(await pipeline.Source.LinesAsync("TABLE log"),
            await pipeline.Target.LinesAsync("SELECT * FROM log WHERE line > 'b'"));

        await pipeline.Source.RunAsync("ALTER TABLE orders DROP CONSTRAINT orders_pkey, "
            + "ADD k int NOT NULL DEFAULT (random() * 1e9), ADD PRIMARY KEY (id, k); INSERT INTO orders VALUES (6)");
        var status = await pipeline.UntilFailedAsync("(5 in all)");
        await pipeline.Target.RunAsync("DELETE FROM orders");
        await RunFixAsync(status);
        await UntilAsync(pipeline, Ids, "5", "6");
    }

    [Theory]
    [InlineData(Postgres)]
    [InlineData("mariadb")]
    public async Task ACopyRunsTheSnapshotsSelectAndLosesNoChangeOutsideIt(string from)
    {
        const string Overrides = "snapshot.select.statement.overrides";
        const string Tables = $"{Orders}; CREATE TABLE unread (id int PRIMARY KEY); INSERT INTO unread VALUES (1), (2)";
        await using var pipeline = await NewAsync(Tables, from: from);
        var table = $"{(from == Postgres ? "public" : _name)}.orders";
        await pipeline.ReplicateAsync();
        await PatchAsync(pipeline, "-source", new()
        {
            [Overrides] = table,
            [$"{Overrides}.{table}"] = $"SELECT * FROM {table} WHERE id = 3",
            ["snapshot.include.collection.list"] = table,
        });
        await pipeline.CommandAsync(0, "pause");
        await pipeline.Target.RunAsync("UPDATE orders SET item = 'old'; DELETE FROM unread WHERE id = 1");
        await pipeline.Source.RunAsync("DELETE FROM orders WHERE id = 1; INSERT INTO unread VALUES (3)");

        await pipeline.CommandAsync(0, "resync");
        await pipeline.CommandAsync(0, "resume");

        await UntilAsync(pipeline, "SELECT id, item FROM orders", "2|old", "3|egg");
        Assert.Equal(["2", "3"], await pipeline.Target.LinesAsync("TABLE unread"));
    }

    [Fact]
    public async Task ADroppedPartitionNeedsConsentInAnotherProduct()
    {
        await using var pipeline = await NewAsync("""
            CREATE TABLE orders (id int PRIMARY KEY) PARTITION BY LIST (id);
            CREATE TABLE early PARTITION OF orders FOR VALUES IN (1, 2);
            CREATE TABLE late PARTITION OF orders FOR VALUES IN (3); INSERT INTO orders VALUES (1), (2), (3)
            """, to: "mariadb");
        await pipeline.ReplicateAsync();

        await pipeline.Source.RunAsync("DROP TABLE early");

        var status = await pipeline.UntilFailedAsync("would delete 2 rows");
        Assert.Equal(["1", "2", "3"], await pipeline.Target.LinesAsync(Ids));
        await RunFixAsync(status);
        await UntilAsync(pipeline, Ids, "3");
    }

    [Theory]
    [InlineData(Postgres)]
    [InlineData("mariadb")]
    public async Task ATableHasOneOwner(string to)
    {
        await using var eu = await NewAsync($"{Orders}; CREATE TABLE later (id int PRIMARY KEY)", to);
        await using var us = await SecondAsync(await servers.MillraceAsync(), $"{_name}_us", eu);
        await eu.ReplicateAsync();

        var refusal = await (await servers.MillraceAsync())
            .RunAsync(2, "replicate", us.SourceUrl, us.TargetUrl, "--adopt");
        Assert.Contains($"orders belongs to pipeline {_name}, which copies", refusal);
        Assert.DoesNotContain("--adopt", refusal);
        await us.ReplicateAsync("--adopt", "--rename", refusal.Split("--rename ")[1].Split(' ')[0]);
        Assert.Equal(["1", "2", "3"], await eu.Target.LinesAsync(Ids));
        Assert.Equal(["3"], await eu.Target.LinesAsync($"SELECT id FROM {_name}_us_orders"));

        await us.Source.RunAsync(
            $"SET LOCAL ROLE {_name}; CREATE TABLE later (id int PRIMARY KEY); INSERT INTO later VALUES (7)");
        await RunFixAsync(await us.UntilFailedAsync("later belongs to pipeline"));
        await us.SendAsync(HttpMethod.Get, $"pipelines/{_name}_us?wait=true");
        await UntilAsync(us, $"SELECT id FROM {_name}_us_later", "7");
        Assert.Empty(await eu.Target.LinesAsync("SELECT id FROM later"));

        await us.CommandAsync(0, "delete");
        await eu.CommandAsync(0, "alter", "--exclude", "later");
        await eu.SendAsync(HttpMethod.Get, $"pipelines/{_name}?wait=true");
        await us.ReplicateAsync("--tables", "later", "--dry-run");
        await eu.CommandAsync(0, "delete");
        await us.ReplicateAsync("--adopt", "--dry-run");
    }

    [Fact]
    public async Task AnotherServerSeesTheOwnerAlsoUnderTheSameName()
    {
        await using var other = await MillraceServer.Start();
        await using var eu = await NewAsync(Orders);
        await using var us = await SecondAsync(other, $"{_name}_us", eu);
        string[] replicate = ["replicate", us.SourceUrl, us.TargetUrl];
        await eu.ReplicateAsync();
        await eu.CommandAsync(0, "pause");

        Assert.Contains("copies another database", await other.RunAsync(2, [.. replicate, "--name", _name, "--adopt"]));
        await eu.Target.RunAsync($"CREATE SCHEMA us AUTHORIZATION {_name}");
        Assert.Contains("belongs to pipeline",
            await other.RunAsync(2, "replicate", us.SourceUrl, $"{us.TargetUrl}?currentSchema=us", "--adopt"));

        // Release 0.5.0 has stored neither the claim nor the source.
        await eu.Target.RunAsync("DELETE FROM millrace_pipelines WHERE item = 'owns'",
            "UPDATE millrace_pipelines SET content = content::jsonb - 'source' WHERE item = 'state'");
        Assert.Contains("copies another database", await other.RunAsync(2, [.. replicate, "--name", _name]));
        await eu.Target.RunAsync(Release().Match(await other.RunAsync(2, replicate)).Value);
        Assert.Contains("has rows (3 in all)", await other.RunAsync(2, replicate));
        await us.ReplicateAsync("--adopt");

        await eu.CommandAsync(0, "resume");
        await eu.UntilFailedAsync($"belongs to pipeline {_name}_us");
        Assert.Equal(["3"], await eu.Target.LinesAsync(Ids));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ALostPipelineGivesWayToOneThatCopiesAllOfItsRows(bool isOfRelease05)
    {
        await using var pipeline = await NewAsync($"{Orders}; CREATE TABLE later (id int PRIMARY KEY, item text)");
        string[] replicate = ["replicate", pipeline.SourceUrl, pipeline.TargetUrl, "--adopt"];
        await using (var lost = await MillraceServer.Start())
            await lost.RunAsync(0, [.. replicate, "--name", $"{_name}_lost"]);
        await pipeline.Source.RunAsync("DELETE FROM orders WHERE id = 1");
        if (isOfRelease05)
        {
            await pipeline.Target.RunAsync("DELETE FROM millrace_pipelines WHERE item = 'owns'",
                "UPDATE millrace_pipelines SET content = content::jsonb - 'source' WHERE item = 'state'");
        }

        var server = await servers.MillraceAsync();
        string[][] others = [["--where", "orders:id > 2"], ["--tables", "later", "--rename", "later=orders"]];
        foreach (var options in others)
            Assert.Contains("orders belongs to pipeline", await server.RunAsync(2, [.. replicate, .. options]));
        await pipeline.ReplicateAsync("--adopt", "--allow-drops");

        Assert.Equal(["2", "3"], await pipeline.Target.LinesAsync(Ids));
        await pipeline.CommandAsync(0, "resync", "--wait");
        await pipeline.Source.RunAsync("DROP TABLE later; INSERT INTO orders (item) VALUES ('late')");
        await UntilAsync(pipeline, Ids, "2", "3", "4");
        await UntilAsync(pipeline, "SELECT relname FROM pg_class WHERE relname = 'later'");
        Assert.DoesNotContain("belongs to pipeline", await pipeline.CommandAsync(0, "status"));
        await pipeline.Source.RunAsync(
            $"SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name ~ '{_name}_lost'");
    }

    [Fact]
    public async Task ADeletedPipelineLeavesTheUsersPublicationAndTopic()
    {
        await using var pipeline = await NewAsync($"{Orders}; CREATE PUBLICATION mine FOR TABLE orders");
        var topic = $"{_name}.public.orders.enriched";
        await pipeline.ReplicateAsync();
        await KafkaAsync("topic", "create", topic);
        await Commands.InProcess.Try(
            "mine\n", ["produce", topic, "--bootstrap", (await servers.MillraceAsync()).Bootstrap]);
        await pipeline.SendAsync(HttpMethod.Patch, $"connectors/{_name}-source/config",
            new Dictionary<string, string> { ["publication.name"] = "mine" });

        Assert.Contains("publication mine stays", await pipeline.CommandAsync(0, "delete"));

        Assert.Contains("mine", await pipeline.Source.LinesAsync("SELECT pubname FROM pg_publication"));
        var topics = (await KafkaAsync("topic", "list")).Split('\n');
        Assert.Contains(topic, Assert.Single(topics, line => line.Contains(_name, StringComparison.Ordinal)));
    }

    [GeneratedRegex("Fix: .*?'millrace ([^']+)'")]
    private static partial Regex Fix();

    [GeneratedRegex("DELETE FROM .*;")]
    private static partial Regex Release();

    private async Task<string> KafkaAsync(params string[] arguments) =>
        await RunAsync(0, [.. arguments, "--bootstrap", (await servers.MillraceAsync()).Bootstrap]);

    private async Task RunFixAsync(string status)
    {
        var command = Fix().Match($"{JsonNode.Parse(status)!["problem"]}").Groups[1].Value;
        await (await servers.MillraceAsync()).RunAsync(0, command.Split(' '));
    }

    private async Task UntilAsync(TestPipeline pipeline, string query, params string[] rows)
    {
        var server = await servers.MillraceAsync();
        await Poll.Until(
            async () => (await pipeline.Target.LinesAsync(query)).SequenceEqual(rows), () => server.Errors);
    }

    private async Task PatchAsync(TestPipeline pipeline, string suffix, Dictionary<string, string> properties)
    {
        await pipeline.SendAsync(HttpMethod.Patch, $"connectors/{_name}{suffix}/config", properties);
        await pipeline.SendAsync(HttpMethod.Get, $"pipelines/{_name}?wait=true");
    }

    private string UrlOf(TestDatabase database) => database.Url.Replace("//postgres@", $"//{_name}@");

    private async Task<TestPipeline> NewAsync(string contents, string to = Postgres, string from = Postgres)
    {
        var (source, target) = (await CreateAsync(from, _name, contents), await CreateAsync(to, $"{_name}_copy"));
        return new TestPipeline(await servers.MillraceAsync(), _name, source, target)
        {
            SourceUrl = UrlOf(source),
            TargetUrl = UrlOf(target),
        };
    }

    /// <summary>A pipeline to the same target, from a database that has only order 3.</summary>
    private async Task<TestPipeline> SecondAsync(MillraceServer server, string name, TestPipeline first)
    {
        var source = await CreateAsync(Postgres, name, $"{Orders}; DELETE FROM orders WHERE id < 3");
        return new(server, name, source, first.Target) { SourceUrl = UrlOf(source), TargetUrl = first.TargetUrl };
    }

    private async Task<TestDatabase> CreateAsync(string product, string name, string contents = "SELECT 1")
    {
        var database = await (product == Postgres ? TestDatabase.CreateAsync(await servers.PostgresAsync(), name)
            : TestDatabase.CreateAsync(await binlogs.GetAsync(product), name));
        await database.RunAsync(product != Postgres ? contents : $"""
            DO $$BEGIN CREATE ROLE {_name} LOGIN REPLICATION; EXCEPTION WHEN duplicate_object THEN NULL; END$$;
            ALTER DATABASE {name} OWNER TO {_name}; SET LOCAL ROLE {_name}; {contents}
            """);
        return database;
    }
}
