using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Millrace.Integration.Migrations;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Integration.Sinks.Stores;
using Millrace.Integration.Sql;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Status;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>A pipeline finds by itself that its target is wrong. Its PostgreSQL user is no superuser.</summary>
public sealed class ComparisonTests(PipelineServers servers) : IClassFixture<PipelineServers>
{
    /// <summary>At the lowest share the steady comparison begins so late that only a suspicion reads a table.</summary>
    private const int Rarely = 1, Often = 1000;

    private const string Small = """
        CREATE TABLE a (id int PRIMARY KEY, n int); INSERT INTO a SELECT id, id FROM generate_series(1, 100) id;
        CREATE TABLE b (id int PRIMARY KEY, n int); INSERT INTO b SELECT id, id FROM generate_series(1, 100) id
        """;

    /// <summary>A table of two slices.</summary>
    private const string Large = """
        CREATE TABLE large (region text, id int, n int, PRIMARY KEY (region, id));
        INSERT INTO large SELECT 'secret' || id % 3, id, id FROM generate_series(1, 5200) id
        """;

    private readonly string _name = "c" + Guid.NewGuid().ToString("N")[..8];

    [Fact]
    public async Task AnInvalidModeStopsThePipelineUntilItIsCorrected()
    {
        await using var pipeline = await PipelineAsync(Small);
        await pipeline.ReplicateAsync("--no-topics");
        var route = $"connectors/{_name}/config";

        await pipeline.SendAsync(HttpMethod.Patch, route, new JsonObject { ["pipeline.compare"] = "bad" });
        await pipeline.UntilFailedAsync("must be report, repair or off");

        await pipeline.Source.RunAsync("UPDATE a SET n = -n");
        await pipeline.SendAsync(HttpMethod.Patch, route, new JsonObject { ["pipeline.compare"] = "off" });
        await Poll.Until(async () => $"{(await StatusAsync(pipeline))["state"]}" == "following", () => "following");
        await pipeline.UntilEqualAsync();
    }

    [Fact]
    public async Task VerifySetsTheStatusOfEachTableUntilACutover()
    {
        await using var pipeline = await PipelineAsync(Small);
        await pipeline.ReplicateAsync("--no-topics", "--compare", "off");
        await pipeline.Target.RunAsync("DELETE FROM a WHERE id <= 10; TRUNCATE b; INSERT INTO a VALUES (0, 0)");

        await pipeline.CommandAsync(1, "verify");
        await pipeline.CommandAsync(1, "status");
        Assert.Equal(["target_differs:public.a", "target_differs:public.b", "target_has_extra_rows:public.a"],
            Wrong(await StatusAsync(pipeline)));

        await RunRemedyAsync(pipeline, "target_differs:public.b");
        await UntilWrongAsync(pipeline, "target_differs:public.a", "target_has_extra_rows:public.a");
        await pipeline.Target.RunAsync("INSERT INTO a SELECT id, id FROM generate_series(1, 10) id");
        await pipeline.CommandAsync(1, "verify");
        Assert.Equal(["target_has_extra_rows:public.a"], Wrong(await StatusAsync(pipeline)));
        await RunRemedyAsync(pipeline, "target_has_extra_rows:public.a");
        Assert.Contains("LAST EQUAL", await pipeline.CommandAsync(0, "status"), StringComparison.Ordinal);
        await pipeline.UntilEqualAsync();
        await pipeline.UntilAsync(status => Task.FromResult(
            JsonNode.Parse(status)!["tables"]!.AsArray().All(it => it!["equal_at"] is not null)), () => "equal_at");

        // The cutover's comparison ends a finding, and later ones report none for what the application writes.
        await pipeline.Target.RunAsync("UPDATE b SET n = -n WHERE id = 1");
        await pipeline.CommandAsync(1, "verify");
        await pipeline.Target.RunAsync("UPDATE b SET n = -n WHERE id = 1");
        await pipeline.CommandAsync(0, "cutover");
        await pipeline.Target.RunAsync("UPDATE a SET n = 0");
        await pipeline.CommandAsync(1, "verify");
        Assert.Empty(Wrong(await StatusAsync(pipeline)));
    }

    [Fact]
    public async Task TheSteadyComparisonFindsDamageButNoneInChangesThatAreOnTheirWay()
    {
        await using var pipeline = await PipelineAsync($"""
            {Small}; {Large}; CREATE TABLE people (id int PRIMARY KEY, email text); INSERT INTO people VALUES (1, 'e');
            CREATE TABLE few AS SELECT 1 n; CREATE TABLE many AS SELECT generate_series(0, 20000) n
            """);
        await pipeline.ReplicateAsync("--no-topics", "--set-replica-identity", "--mask", "people.email",
            "--where", "b:id > 50", "--rename", "people=persons");
        await PaceAsync(pipeline, Often);
        await pipeline.Source.RunAsync("ALTER TABLE a ALTER n TYPE bigint USING n * 100");
        var status = await UntilEqualUnderWritesAsync(pipeline, """
            UPDATE large SET n = n + 1 WHERE id % 500 = 0; UPDATE a SET n = n + 1 WHERE id = 1;
            INSERT INTO b SELECT max(id) + 1, 0 FROM b; DELETE FROM b WHERE id = (SELECT max(id) - 1 FROM b)
            """, "public.a", "public.b", "public.few", "public.large", "public.people");
        Assert.DoesNotContain("a comparison has found", status);
        await pipeline.UntilStatusAsync("all rows, because it has no key, and more than 20000 rows");

        await pipeline.Target.RunAsync("""
            UPDATE large SET n = 0 WHERE region = 'secret2' AND id = 5198; DELETE FROM few;
            INSERT INTO a SELECT generate_series(1001, 12000)
            """);
        status = await UntilWrongAsync(
            pipeline, "target_differs:public.few", "target_differs:public.large", "target_has_extra_rows:public.a");
        Assert.DoesNotContain("secret", status);
        await RunRemedyAsync(pipeline, "target_differs:public.few");
        await pipeline.CommandAsync(0, "alter", "--accept", "target_has_extra_rows:public.a");
        await UntilWrongAsync(pipeline, "target_differs:public.large");

        // Its own repair waits while the user accepts extra rows, because a copy would delete them.
        await pipeline.CommandAsync(0, "alter", "--compare", "repair");
        await pipeline.Target.RunAsync("DELETE FROM a WHERE id = 2");
        await UntilWrongAsync(pipeline, "target_differs:public.a", "target_differs:public.large");
        Assert.Equal(["11099"], await pipeline.Target.LinesAsync("SELECT count(*) FROM a"));

        await pipeline.CommandAsync(0, "alter", "--unaccept", "target_has_extra_rows:public.a");
        const string Sums = "SELECT sum(n) FROM large UNION ALL SELECT sum(n) FROM a UNION ALL SELECT sum(n) FROM few";
        var expected = await pipeline.Source.LinesAsync(Sums);
        await pipeline.UntilAsync(
            async _ => expected.SequenceEqual(await pipeline.Target.LinesAsync(Sums)), () => Sums);
        await UntilWrongAsync(pipeline);
    }

    [Fact]
    public async Task AChangeThatFindsNoRowHasItsTableComparedAtOnce()
    {
        await using var pipeline = await PipelineAsync(Small);
        await pipeline.ReplicateAsync("--no-topics");
        await PaceAsync(pipeline, Rarely);

        // Only b is wrong after the source's changes.
        await pipeline.Target.RunAsync("DELETE FROM a WHERE id = 1; DELETE FROM b WHERE id <= 10");
        await pipeline.Source.RunAsync("DELETE FROM a WHERE id = 1; UPDATE b SET n = 0 WHERE id = 1");
        await UntilWrongAsync(pipeline, "rows_missing:public.b", "target_differs:public.b");
        Assert.NotNull(EqualAt(await StatusAsync(pipeline), "public.a"));

        await RunRemedyAsync(pipeline, "target_differs:public.b");
        await UntilWrongAsync(pipeline);
        await pipeline.UntilEqualAsync();
    }

    [Fact]
    public async Task WhatMySqlHasNotLoggedIsFound()
    {
        await using var mysql = await PrivateMySql.StartWithBinlogAsync("mysql");
        var source = await TestDatabase.CreateAsync(mysql, _name);
        await source.RunAsync("CREATE TABLE loose (id int PRIMARY KEY) ENGINE=MyISAM; INSERT INTO loose VALUES (1)",
            "CREATE TABLE parents (name varchar(9) PRIMARY KEY); INSERT INTO parents VALUES ('A'), ('b'), ('C')",
            "CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 1)");
        var target = await TestDatabase.CreateAsync(await servers.PostgresAsync(), _name);
        await using var pipeline = new TestPipeline(await servers.MillraceAsync(), _name, source, target);
        await pipeline.ReplicateAsync("--no-topics");
        await PaceAsync(pipeline, Rarely);

        // A copy of MyISAM has no snapshot, so only that table is compared after it.
        var status = await pipeline.UntilAsync(
            now => Task.FromResult(EqualAt(JsonNode.Parse(now)!, $"{_name}.loose") is not null), () => "loose");
        Assert.Null(EqualAt(JsonNode.Parse(status)!, $"{_name}.t"));
        await PaceAsync(pipeline, Often);
        await source.RunAsync("SET sql_log_bin = 0; DELETE FROM parents WHERE name = 'b'; SET sql_log_bin = 1");
        await UntilWrongAsync(pipeline, $"target_has_extra_rows:{_name}.parents");
        await RunRemedyAsync(pipeline, $"target_has_extra_rows:{_name}.parents");
        await PaceAsync(pipeline, Rarely);

        await source.RunAsync("SET sql_log_bin = 0; UPDATE t SET n = 2; SET sql_log_bin = 1");
        await source.RunAsync("SHUTDOWN");
        await mysql.Process.Exit(TestContext.Current.CancellationToken);
        await mysql.BootAsync();
        Assert.Contains("the source has restarted", await UntilWrongAsync(pipeline, $"target_differs:{_name}.t"));
        await RunRemedyAsync(pipeline, $"target_differs:{_name}.t");
        await UntilWrongAsync(pipeline);
        Assert.Equal(["2|2"], await target.LinesAsync("SELECT n, (SELECT count(*) FROM parents) FROM t"));
    }

    [Fact]
    public async Task ACopyOfMyIsamUnderWritesAndACascadeOverAnotherCaseEndEqual()
    {
        const string Rows = "SELECT count(*), sum(n), (SELECT count(*) FROM children) FROM loose";
        await using var mysql = await PrivateMySql.StartWithBinlogAsync("mysql");
        var source = await TestDatabase.CreateAsync(mysql, _name);
        await source.RunAsync("CREATE TABLE loose (n int) ENGINE=MyISAM; INSERT INTO loose VALUES (0)",
            "CREATE TABLE parents (name varchar(9) PRIMARY KEY); INSERT INTO parents VALUES ('A')",
            "CREATE TABLE children (id int PRIMARY KEY, parent varchar(9), "
            + "FOREIGN KEY (parent) REFERENCES parents (name) ON DELETE CASCADE)");
        var target = await TestDatabase.CreateAsync(await servers.PostgresAsync(), _name);
        await using var pipeline = new TestPipeline(await servers.MillraceAsync(), _name, source, target);
        await pipeline.CreateAsync();
        var copy = pipeline.UntilAsync(
            text => Task.FromResult($"{JsonNode.Parse(text)!["state"]}" == "following"), () => "the copy");
        for (var n = 1; n < 5000 && !copy.IsCompleted; n++)
            await source.RunAsync($"INSERT INTO loose VALUES ({n})");
        await copy;
        await source.RunAsync("INSERT INTO children VALUES (1, 'a')");
        await pipeline.UntilAsync(async _ => await target.LinesAsync("TABLE children") is [_], () => "the child");
        await PaceAsync(pipeline, Often);

        // Timing decides whether the copy has rows that the binlog repeats.
        var expected = await source.LinesAsync(Rows);
        if (!expected.SequenceEqual(await target.LinesAsync(Rows)))
        {
            var status = await pipeline.UntilAsync(
                text => Task.FromResult(Wrong(JsonNode.Parse(text)!).Count > 0), () => "a wrong result");
            await RunRemedyAsync(pipeline, Wrong(JsonNode.Parse(status)!)[0]);
        }
        await UntilWrongAsync(pipeline);
        Assert.Equal(expected, await target.LinesAsync(Rows));

        await source.RunAsync("DELETE FROM parents");
        await UntilWrongAsync(pipeline, $"target_has_extra_rows:{_name}.children");
        await RunRemedyAsync(pipeline, $"target_has_extra_rows:{_name}.children");
        await UntilWrongAsync(pipeline);
        Assert.Equal(await source.LinesAsync(Rows), await target.LinesAsync(Rows));
    }

    [Fact]
    public async Task ClickHouseIsComparedInSlicesAndAtOnceAfterATakeover()
    {
        await using var store = await StoreTarget.StartAsync(new ClickHouseTarget());
        await using var server = await MillraceServer.Start();
        var source = await DatabaseAsync("", $"{Small}; {Large}");
        await using var pipeline = new TestPipeline(server, _name, source, source)
        {
            SourceUrl = UrlOf(source),
            TargetUrl = store.UrlOf(),
        };
        await pipeline.ReplicateAsync("--no-topics");
        await PaceAsync(pipeline, Often);
        var status = await UntilEqualUnderWritesAsync(pipeline,
            "UPDATE large SET n = n + 1 WHERE id % 500 = 0; UPDATE a SET id = id + 100 WHERE n = 1",
            "public.a", "public.large");
        Assert.DoesNotContain("a comparison has found", status);
        await store.QueryAsync("DELETE FROM large WHERE region = 'secret2' AND id = 5198");
        await UntilWrongAsync(pipeline, "target_differs:public.large");
        await RunRemedyAsync(pipeline, "target_differs:public.large", server);
        await UntilWrongAsync(pipeline);
        await PaceAsync(pipeline, Rarely);

        // The row stands for an insert of the former owner that arrives after a truncate.
        await pipeline.Source.RunAsync("TRUNCATE b");
        await pipeline.UntilAsync(async _ => await CountAsync("b") == "0", () => "the truncate");
        Assert.True((await StoredReportAsync(server)).IsRunning, "a crash at this time would go unnoticed");
        await pipeline.CommandAsync(0, "verify"); // It waits for the position, so the truncate is not repeated.
        await server.Kill();
        await store.QueryAsync("INSERT INTO b (id, n) VALUES (1, 1)");
        await server.StartAgain();
        await UntilWrongAsync(pipeline, "target_has_extra_rows:public.b");
        await RunRemedyAsync(pipeline, "target_has_extra_rows:public.b", server);
        Assert.Equal(("0", "5200"), (await CountAsync("b"), await CountAsync("large")));

        async Task<string> CountAsync(string table) =>
            (await store.QueryAsync($"SELECT count() FROM {table} FINAL")).Trim();
    }

    private static async Task<JsonNode> StatusAsync(TestPipeline pipeline) =>
        JsonNode.Parse(await pipeline.UntilStatusAsync(""))!;

    private static DateTimeOffset? EqualAt(JsonNode status, string table) =>
        (DateTimeOffset?)status["tables"]!.AsArray().FirstOrDefault(it => $"{it!["name"]}" == table)?["equal_at"];

    private static string IdOf(JsonNode? finding) => $"{finding!["name"]}:{finding["table"]}";

    private static List<string> Wrong(JsonNode status) =>
    [
        .. status["findings"]!.AsArray().Where(it => (bool?)it!["is_wrong"] == true && (bool?)it["is_accepted"] != true)
            .Select(IdOf).Order(StringComparer.Ordinal),
    ];

    private static Task<string> UntilWrongAsync(TestPipeline pipeline, params string[] ids) => pipeline.UntilAsync(
        text => Task.FromResult(JsonNode.Parse(text) is { } status && $"{status["state"]}" == "following"
            && Wrong(status).SequenceEqual(ids) && (bool)status["is_healthy"]! == (ids.Length == 0)),
        () => $"the wrong results [{string.Join(", ", ids)}]");

    /// <summary>Repeats a transaction until comparisons that began after the first one have shown tables equal.
    /// </summary>
    private static async Task<string> UntilEqualUnderWritesAsync(
        TestPipeline pipeline, string transaction, params string[] tables)
    {
        var start = DateTimeOffset.UtcNow;
        return await pipeline.UntilAsync(async status =>
        {
            await pipeline.Source.RunAsync(transaction);
            return tables.All(table => EqualAt(JsonNode.Parse(status)!, table) > start);
        }, () => "all tables shown equal");
    }

    private async Task PaceAsync(TestPipeline pipeline, int permille)
    {
        await pipeline.SendAsync(HttpMethod.Patch, $"connectors/{_name}/config",
            new JsonObject { ["pipeline.compare.permille"] = $"{permille}" });
        await pipeline.UntilStatusAsync("\"following\"");
    }

    /// <summary>The report that a run would find after a crash. A record's value begins with its seal.</summary>
    private async Task<RunReport> StoredReportAsync(MillraceServer server)
    {
        var notes = await SqlClient.ReadAsync(server.Bootstrap, StateTopic.NameOf(_name));
        var last = notes.Last(note => Encoding.UTF8.GetString(note.Key!) == $"{_name}/{RunReport.Note}");
        var packed = Encoding.ASCII.GetString(last.Value.AsSpan(HMACSHA256.HashSizeInBytes));
        return StoredJson.Read<RunReport>(StoredJson.Unpack(packed));
    }

    /// <summary>Runs the first command that a finding names.</summary>
    private async Task RunRemedyAsync(TestPipeline pipeline, string id, MillraceServer? server = null)
    {
        var finding = (await StatusAsync(pipeline))["findings"]!.AsArray().Single(it => IdOf(it) == id)!;
        var words = $"{finding["cure"]}".Split('\'')[1].Split(' ');
        await (server ?? await servers.MillraceAsync()).RunAsync(0, words[1..]);
    }

    private string UrlOf(TestDatabase database) => database.Url.Replace("//postgres@", $"//{_name}@");

    private async Task<TestPipeline> PipelineAsync(string contents)
    {
        var (source, target) = (await DatabaseAsync("", contents), await DatabaseAsync("_copy", ""));
        return new TestPipeline(await servers.MillraceAsync(), _name, source, target)
        {
            SourceUrl = UrlOf(source),
            TargetUrl = UrlOf(target),
        };
    }

    /// <summary>The first database, which has no suffix, also creates the owner of all.</summary>
    private async Task<TestDatabase> DatabaseAsync(string suffix, string contents)
    {
        var database = await TestDatabase.CreateAsync(await servers.PostgresAsync(), _name + suffix);
        if (suffix.Length == 0)
            await database.RunAsync(
                $"CREATE ROLE {_name} LOGIN REPLICATION; GRANT SET ON PARAMETER session_replication_role TO {_name}");
        await database.RunAsync($"ALTER DATABASE {_name}{suffix} OWNER TO {_name}; SET LOCAL ROLE {_name}; {contents}");
        return database;
    }
}
