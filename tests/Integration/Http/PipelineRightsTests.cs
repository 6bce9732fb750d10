using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Admin.Access;
using Millrace.Integration.Connect;
using Millrace.Integration.Pipelines;
using Millrace.Shared;
using static Millrace.Integration.Http.SecuredServer.Running;

namespace Millrace.Integration.Http;

/// <summary>Pipelines and SQL's sources of users who are no administrators, of the server or of the database.</summary>
public sealed class PipelineRightsTests(SecuredServer fixture, Servers servers)
{
    [Fact]
    public async Task TheManualsRightsSufficeForAPipelineFromCreationToDeletion()
    {
        var server = await fixture.StartedAsync();
        await GrantAsync(server, "team");
        var source = await DatabaseAsync("team_from", "CREATE TABLE t (id serial PRIMARY KEY); INSERT INTO t SELECT");
        var target = await DatabaseAsync("team_to");

        await RunAsync(server, "team", 0, "replicate", source, target, "--name", "team");
        await servers.Postgres.SqlAsync("team_from", "ALTER TABLE t ADD n int; INSERT INTO t (n) VALUES (7)");
        foreach (var verb in new[] { "status", "pause", "resume" })
            await RunAsync(server, "team", 0, "pipeline", verb, "team");
        using var client = server.Client("team");
        await Poll.Until(async () => (await client.Send("GET /pipelines/team")).Body.Contains("\"following\""),
            () => server.Server.Errors);
        var data = new Dictionary<string, string[]> { ["data-collections"] = Names(20_001) };
        var signal = JsonSerializer.Serialize(new { type = "execute-snapshot", data });
        Assert.Contains("20000 items", (await client.Send("POST /connectors/team-source/signals", signal)).Body);
        await servers.Postgres.SqlAsync("team_to", "GRANT team_to TO team_from"); // the source's owner moves too
        foreach (var verb in new[] { "verify", "cutover", "delete" })
            await RunAsync(server, "team", 0, "pipeline", verb, "team");

        Assert.Equal("(1,) (2,7)", await servers.Postgres.ScalarAsync<string>(
            "team_to", "SELECT string_agg(t::text, ' ' ORDER BY id) FROM t"));
    }

    [Fact]
    public async Task StatusAndVerifyHaveOnlyWhatTheCallerMaySee()
    {
        var server = await fixture.StartedAsync();
        await GrantAsync(server, "seen");
        var source = await DatabaseAsync("seen_from", "CREATE TABLE seen_t (id int PRIMARY KEY)");
        await RunAsync(server, "team", 0, "replicate", source, await DatabaseAsync("seen_to"), "--name", "seen");
        using var client = server.Client("team");
        var (created, body) =
            await client.Send("POST /sql", $"CREATE SOURCE seen FROM '{source}' FOR ALL TABLES; FLUSH");
        Assert.True(created == HttpStatusCode.OK, body);

        var verified = await RunAsync(server, "team", 0, "verify", "seen");
        Assert.Contains("pipeline seen: equal", verified);
        Assert.Contains("source seen: equal", verified);
        using var stranger = server.Client("reader");
        Assert.DoesNotContain("seen", (await stranger.Send("GET /status")).Body);
        Assert.DoesNotContain("seen", await RunAsync(server, "reader", 5, "status", "sen"));
        Assert.Equal(HttpStatusCode.NotFound, (await stranger.Send("POST /sql/verify?name=seen")).Status);

        // The right to describe a source's tables shows it, but neither its pipeline nor any row.
        await server.Admin.Acls.CreateAsync(
            [Allow("reader", AclOperation.Describe, "seen.")], TestContext.Current.CancellationToken);
        var shown = JsonNode.Parse((await stranger.Send("GET /status")).Body)!.AsArray();
        Assert.Equal(["source"], shown.Where(it => $"{it!["name"]}" == "seen").Select(it => $"{it!["kind"]}"));
        Assert.Contains("not compared", await RunAsync(server, "reader", 4, "verify", "seen"));
        await client.Send("POST /sql", "DROP SOURCE seen CASCADE");
        await RunAsync(server, "team", 0, "pipeline", "delete", "seen");
    }

    [Fact]
    public async Task TheManualsRightsSufficeForReadersOfOneCapture()
    {
        var server = await fixture.StartedAsync();
        await GrantAsync(server, "trio");
        var source = await DatabaseAsync("trio", "CREATE TABLE trio_t (id int PRIMARY KEY)");
        string[] newest = ["--compatibility", "0.7"];

        await RunAsync(server, "team", 0, ["stream", source, .. newest]);
        await RunAsync(server, "team", 0, ["replicate", source, await DatabaseAsync("trio_to"), .. newest]);
        using var client = server.Client("team");
        await servers.Postgres.SqlAsync("trio", "INSERT INTO trio_t VALUES (7)");
        var (created, body) = await client.Send("POST /sql",
            $"CREATE SOURCE trio FROM '{source}' FOR ALL TABLES WITH (compatibility = '0.7'); FLUSH");
        Assert.True(created == HttpStatusCode.OK, body);

        Assert.Equal(1, await servers.Postgres.ScalarAsync<long>(
            "trio", "SELECT count(*) FROM pg_replication_slots WHERE database = 'trio' AND NOT temporary"));
        Assert.Contains("1 rows of the source, 0 differ", await RunAsync(server, "team", 0, "verify", "trio_events"));
        await RunAsync(server, "team", 0, "verify", "trio");
        using var stranger = server.Client("reader");
        Assert.NotEqual(HttpStatusCode.OK, (await stranger.Send("POST /sql", "SELECT * FROM trio_t")).Status);
        await client.Send("POST /sql", "DROP SOURCE trio CASCADE");
        foreach (var name in new[] { "trio", "trio_events" })
            await RunAsync(server, "team", 0, "pipeline", "delete", name);
    }

    [Fact]
    public async Task APipelineRunsWithoutRightsToItsGroup()
    {
        const string Name = "groupless";
        var server = await fixture.StartedAsync();
        await server.Admin.Acls.CreateAsync(
        [
            Allow("team", AclOperation.All, $"/connectors/{Name}"), Allow("team", AclOperation.All, Name),
            Allow("team", AclOperation.Write, $"millrace-connect-{Name}", AclResourceType.TransactionalId),
        ], TestContext.Current.CancellationToken);
        var source = await DatabaseAsync(Name, "CREATE TABLE t (id serial PRIMARY KEY); INSERT INTO t SELECT");

        await RunAsync(server, "team", 0, "replicate", source, await DatabaseAsync($"{Name}_to"), "--name", Name);
        await Poll.Until(() => server.Server.Errors.Contains($"connect-{Name} does not"), () => server.Server.Errors);
        foreach (var verb in new[] { "verify", "delete" })
            await RunAsync(server, "team", 0, "pipeline", verb, Name);
    }

    [Fact]
    public async Task AResetOrReplayNeedsRightsToACaptureThatOthersRead()
    {
        var server = await fixture.StartedAsync();
        await GrantAsync(server, "joint");
        var source = await DatabaseAsync("joint_from", "CREATE TABLE t (id int PRIMARY KEY)");
        foreach (var name in new[] { "joint", "joint2" })
            await RunAsync(server, "team", 0, "replicate", source, await DatabaseAsync($"{name}_to"), "--name", name);
        var denial = Allow("team", AclOperation.Alter, "/connectors/joint-source") with
        {
            Permission = AclPermission.Deny,
        };
        await server.Admin.Acls.CreateAsync([denial], TestContext.Current.CancellationToken);
        using var client = server.Client("team");
        await client.Send("PUT /connectors/joint2/stop");

        Assert.Equal(HttpStatusCode.Forbidden, (await client.Send("DELETE /connectors/joint2/offsets")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await client.Send("POST /connectors/joint2/replay")).Status);
        await RunAsync(server, "admin", 0, "pipeline", "delete", "joint");
        Assert.Equal(HttpStatusCode.OK, (await client.Send("DELETE /connectors/joint2/offsets")).Status);
        await RunAsync(server, "admin", 0, "pipeline", "delete", "joint2");
    }

    [Fact]
    public async Task OneCommandGivesATeamItsOwnPipelinesAndNoOthers()
    {
        var server = await fixture.StartedAsync();
        string[] grant = ["pipeline", "grant", "--user", "second", "--bootstrap", server.Server.Bootstrap,
            "--client-config", ProfileOf(server, "admin"), "--prefix"];
        await PipelineCommands.RunAsync(2, [.. grant, "conn"]);
        await PipelineCommands.RunAsync(0, [.. grant, "second"]);
        var source = await DatabaseAsync("second_from", "CREATE TABLE t (id text PRIMARY KEY, n int)");
        await RunAsync(server, "second", 0, "replicate", source, await DatabaseAsync("second_to"), "--name", "second");
        await RunAsync(server, "second", 0, "pipeline", "alter", "second", "--on-error", "set-aside");
        await server.UntilAudited(it => it is { Action: "AlterPipeline", Principal: "User:second" });

        using var owner = server.Client("second");
        using var stranger = server.Client("writer");
        var sink = JsonNode.Parse((await owner.Send("GET /connectors/second/config")).Body)!.AsObject();
        (sink["name"], sink["connector.principal"]) = ("shop-second", "User:writer");
        var (status, denial) = await stranger.Send("PUT /connectors/shop-second/config", sink.ToJsonString());
        Assert.True(status == HttpStatusCode.Forbidden && denial.Contains("/connectors/second-source"), denial);
        (status, denial) = await owner.Send("PATCH /connectors/second/config", """{"pipeline.source": "second-new"}""");
        Assert.True(status == HttpStatusCode.Forbidden, denial);

        await servers.Postgres.SqlAsync("second_to", "ALTER TABLE t ADD CONSTRAINT small CHECK (n < 1)");
        await servers.Postgres.SqlAsync("second_from", "INSERT INTO t VALUES ('confidential', 1)");
        await Poll.Until(async () => (await owner.Send("GET /pipelines/second")).Body.Contains("confidential"),
            () => server.Server.Errors);
        AclOperation[] looking = [AclOperation.Describe, AclOperation.DescribeConfigs];
        await server.Admin.Acls.CreateAsync(
            [.. looking.Select(it => Allow("writer", it, "/connectors/second"))],
            TestContext.Current.CancellationToken);
        Assert.Contains("are set aside", await RunAsync(server, "second", 1, "pipeline", "cutover", "second"));
        var seen = await RunAsync(server, "writer", 1, "pipeline", "status", "second", "-o", "json");
        Assert.True(seen.Contains("set_aside") && !seen.Contains("confidential"), seen);

        await servers.Postgres.SqlAsync("second_to", "ALTER TABLE t DROP CONSTRAINT small");
        await RunAsync(server, "second", 0, "pipeline", "resync", "second");
        await servers.Postgres.SqlAsync("second_to", "GRANT second_to TO second_from"); // the source's owner moves too
        await RunAsync(server, "second", 0, "pipeline", "cutover", "second");
        await RunAsync(server, "second", 0, "pipeline", "delete", "second");
        await server.UntilAudited(it => it is { Action: "RepairPipeline", Principal: "User:second" });
        Assert.Equal(1, await servers.Postgres.ScalarAsync<long>("second_to", "SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task AFailureThatQuotesARowNeedsRead()
    {
        const string Name = "quoting", Route = $"GET /connectors/{Name}/status";
        var server = await fixture.StartedAsync();
        await GrantAsync(server, Name);
        await server.Admin.Acls.CreateAsync(
            [Allow("writer", AclOperation.Describe, $"/connectors/{Name}")], TestContext.Current.CancellationToken);
        var source = await DatabaseAsync($"{Name}_from", "CREATE TABLE t (id text PRIMARY KEY, n int)");
        await RunAsync(server, "team", 0, "replicate", source, await DatabaseAsync($"{Name}_to"), "--name", Name);
        await servers.Postgres.SqlAsync($"{Name}_to", "ALTER TABLE t ADD CONSTRAINT small CHECK (n < 1)");
        await servers.Postgres.SqlAsync($"{Name}_from", "INSERT INTO t VALUES ('confidential', 1)");
        using var owner = server.Client("team");
        using var observer = server.Client("writer");

        var shown = "";
        await Poll.Until(async () => FailureIn(shown = (await owner.Send(Route)).Body) is not null, () => shown);
        Assert.Contains("confidential", $"{FailureIn(shown)}");

        var hidden = (await observer.Send(Route)).Body;
        Assert.Contains("\"FAILED\"", hidden);
        Assert.Null(FailureIn(hidden));
        Assert.DoesNotContain("confidential", hidden);
        Assert.DoesNotContain("confidential", (await observer.Send("GET /connectors?expand=status")).Body);
        await RunAsync(server, "team", 0, "pipeline", "delete", Name);

        static JsonNode? FailureIn(string status) => JsonNode.Parse(status)?["failure"];
    }

    [Fact]
    public async Task ADenialComesFirstAndDoesNotRevealAHiddenConnector()
    {
        var server = await fixture.StartedAsync();
        using var admin = server.Client("admin");
        using var wide = server.Client("wide");
        var url = NoDatabase(server);
        var connector = JsonSerializer.Serialize(new
        {
            name = "hidden-source",
            initial_state = "STOPPED",
            config = new Dictionary<string, string>
            {
                ["database.hostname"] = "127.0.0.1",
                ["database.port"] = $"{new Uri(url).Port}",
                ["database.user"] = "app",
                ["database.dbname"] = "shop",
                ["topic.prefix"] = "hidden",
            },
        });
        var before = await AnswersAsync();
        Assert.All(before, answer => Assert.Equal(HttpStatusCode.Forbidden, answer.Status));
        Assert.All(before, answer => Assert.Contains("Create on Topic /connectors/hidden-source", answer.Body));
        Assert.Contains("42501", before[0].Body);
        await RunAsync(server, "wide", 4, "replicate", url, url + "2");

        Assert.Equal(HttpStatusCode.Created, (await admin.Send("POST /connectors", connector)).Status);
        Assert.Equal(before, await AnswersAsync());
        await admin.Send("DELETE /connectors/hidden-source");

        async Task<(HttpStatusCode Status, string Body)[]> AnswersAsync() =>
        [
            await wide.Send("POST /sql", $"CREATE SOURCE hidden FROM '{url}' FOR ALL TABLES"),
            await wide.Send("POST /connectors", connector),
            await wide.Send("POST /pipelines?dry_run=true", JsonSerializer.Serialize(
                new { name = "hidden-source", source = url, target = url + "2", tables = Names(8000) })),
        ];
    }

    [Fact]
    public async Task ListsHaveLimits()
    {
        var server = await fixture.StartedAsync();
        using var writer = server.Client("writer");
        var (name, source, target) = ("shop-lists", NoDatabase(server), NoDatabase(server) + "2");
        await RefusesAsync("/pipelines", new { name, source, target, exclude = Names(5001) }, "limit is 5000");
        await RefusesAsync("/pipelines", new { name, source, target, mask = new[] { new string('m', 501) } }, "500");
        var config = new Dictionary<string, string[]> { ["table.include.list"] = Names(20_001) };
        await RefusesAsync("/connectors", new { name, config }, "limit is 20000");

        async Task RefusesAsync(string route, object request, string limit)
        {
            var (status, body) = await writer.Send($"POST {route}", JsonSerializer.Serialize(request));
            Assert.True(status == HttpStatusCode.BadRequest && body.Contains(limit), body);
        }
    }

    [Fact]
    public async Task ASourceRefusesAMaskOnAKey()
    {
        var server = await fixture.StartedAsync();
        await GrantAsync(server, "masks");
        using var client = server.Client("team");
        var url = await DatabaseAsync("masks_from", "CREATE TABLE masks_t (email text PRIMARY KEY, name text); "
            + "INSERT INTO masks_t VALUES ('first', 'a'), ('second', 'b')");
        var create = $"CREATE SOURCE masks FROM '{url}' FOR ALL TABLES";

        var (_, refusal) = await client.Send("POST /sql", $"{create} WITH (mask = 'masks_t.email')");
        Assert.True(refusal.Contains("public.masks_t.email cannot be masked: it is part of the key"), refusal);

        var (_, rows) = await client.Send("POST /sql",
            $"{create} WITH (mask = 'masks_t.name'); FLUSH; SELECT count(*) AS n FROM masks_t WHERE name = '***'");
        Assert.True(rows.Contains("\"n\":2"), rows);

        // The rows come from the source's store, and still need Read on the table's topic.
        await server.Admin.Acls.CreateAsync(
            [Allow("writer", AclOperation.Describe, "masks.")], TestContext.Current.CancellationToken);
        using var other = server.Client("writer");
        var denial = await other.Send("POST /sql", "TABLE masks_t");
        Assert.True(denial.Status == HttpStatusCode.Forbidden && denial.Body.Contains("masks.public"), denial.Body);
        var (status, body) = await client.Send("POST /sql", "DROP SOURCE masks CASCADE");
        Assert.True(status == HttpStatusCode.OK, body);
    }

    [Fact]
    public async Task UnusualNamesAreCopiedAsTheyAre()
    {
        const string Contents = """
            SELECT (SELECT string_agg(indexdef, ';' ORDER BY indexname) FROM pg_indexes
                WHERE tablename IN ('plain', 'parts', 'part')) || (SELECT sum(id) FROM U&"two\000Alines")
            """;
        var source = await DatabaseAsync("odd_from", """
            CREATE TABLE plain (id int PRIMARY KEY, s text);
            CREATE INDEX "a ON ONLY b" ON plain (s);
            CREATE INDEX partial ON plain (id) WHERE s = ' ON ONLY ';
            CREATE TABLE parts (id int PRIMARY KEY, n int) PARTITION BY RANGE (id);
            CREATE TABLE part PARTITION OF parts DEFAULT;
            CREATE UNIQUE INDEX "c"" ON ONLY d" ON parts (n, id);
            CREATE TABLE U&"two\000Alines" (id int PRIMARY KEY);
            INSERT INTO U&"two\000Alines" VALUES (1)
            """);
        await using var server = await MillraceServer.Start();
        await server.RunAsync(0, "replicate", source, await DatabaseAsync("odd_to"), "--name", "odd");
        await servers.Postgres.SqlAsync("odd_from", """
            CREATE INDEX "e ON ONLY f" ON plain (s, id);
            INSERT INTO plain VALUES (1);
            INSERT INTO U&"two\000Alines" VALUES (2)
            """);

        var (expected, found) = (await servers.Postgres.ScalarAsync<string>("odd_from", Contents), "");
        await Poll.Until(
            async () => (found = await servers.Postgres.ScalarAsync<string>("odd_to", Contents)) == expected,
            () => $"{expected}\n{found}\n{server.Errors}");
        await server.RunAsync(0, "pipeline", "verify", "odd");
        await servers.Postgres.SqlAsync("odd_to", """DELETE FROM U&"two\000Alines" WHERE id = 1""");
        await server.RunAsync(1, "pipeline", "verify", "odd");
        await server.RunAsync(0, "pipeline", "delete", "odd");
    }

    [Fact]
    public async Task APipelineWithTheListOfAnEarlierReleaseIsContinued()
    {
        var source = await DatabaseAsync("earlier_from", "CREATE TABLE t (id int PRIMARY KEY)");
        var target = await DatabaseAsync("earlier_to");
        await using var server = await MillraceServer.Start();
        using var client = SecuredHttp.Client($"http://{server.Http}");
        await server.RunAsync(0, "replicate", source, target);
        const string List = """{"table.include.list": "(?!(?:[^.]+\\.millrace_sink_offsets)$)[^.]+\\..*"}""";
        var (status, _) = await client.Send("PATCH /connectors/earlier_from-source/config", List);
        Assert.Equal(HttpStatusCode.OK, status);

        await server.RunAsync(0, "replicate", source, target);
        await server.RunAsync(0, "pipeline", "delete", "earlier_from");
    }

    private static string[] Names(int count) => [.. Enumerable.Range(0, count).Select(number => $"t{number}")];

    /// <summary>The server's own port, so a request that gets as far as connecting has another error.</summary>
    private static string NoDatabase(SecuredServer.Running server) => $"postgresql://app@{server.Server.Bootstrap}/db";

    /// <summary>The rights that the manual of 0.3.0 names, and that a source in SQL needs.</summary>
    private static async Task GrantAsync(SecuredServer.Running server, string name)
    {
        string[] sharedTopics = ["connect-offsets", "millrace-sink-topics"];
        AclOperation[] onShared = [AclOperation.Create, AclOperation.Read, AclOperation.Write];
        await server.Admin.Acls.CreateAsync(
        [
            Allow("team", AclOperation.All, $"/connectors/{name}"), Allow("team", AclOperation.All, name),
            Allow("team", AclOperation.All, $"connect-{name}", AclResourceType.Group),
            Allow("team", AclOperation.Write, $"millrace-connect-{name}", AclResourceType.TransactionalId),
            .. sharedTopics.SelectMany(_ => onShared, (topic, operation) => Allow("team", operation, topic)),
        ], TestContext.Current.CancellationToken);
    }

    private static Task<string> RunAsync(
        SecuredServer.Running server, string user, int code, params string[] command) =>
        PipelineCommands.RunAsync(code, [.. command, "--http", server.Url, "--http-ca", server.Certificates.CaFile,
            "--client-config", ProfileOf(server, user)]);

    private static string ProfileOf(SecuredServer.Running server, string user) => server.Certificates.Write(
        $"pipelines-{user}.properties",
        string.Concat(SecuredHttp.ClientProperties(user).Select(it => $"{it.Key}={it.Value}\n")));

    /// <summary>Creates a database with an owner of the same name, and returns its URL.</summary>
    private async Task<string> DatabaseAsync(string name, string contents = "")
    {
        servers.Require();
        await servers.Postgres.SqlAsync("postgres",
            $"CREATE ROLE {name} LOGIN REPLICATION; GRANT SET ON PARAMETER session_replication_role TO {name}");
        await servers.Postgres.CreateDatabaseAsync(name, $"OWNER {name}");
        await servers.Postgres.SqlAsync(name, $"SET ROLE {name}; {contents}");
        return $"postgresql://{name}@127.0.0.1:{servers.Postgres.Port}/{name}";
    }
}
