using Millrace.Connect;
using Millrace.Integration.Connect.Source;

namespace Millrace.Integration.Connect.Reads;

/// <summary>The connector needs no more privileges than its work does, and preflight agrees with the start.</summary>
public sealed class MinPrivilegeTests(Servers servers)
{
    private const string Override = "snapshot.select.statement.overrides";

    [Fact]
    public async Task ColumnsThatAreNotCapturedAreNotRead()
    {
        var scene = await CreateAsync("grants", """
            GRANT SELECT (id) ON users TO grants; CREATE TABLE log AS TABLE users;
            ALTER TABLE log REPLICA IDENTITY FULL; GRANT SELECT (id, name) ON log TO grants
            """, "column.exclude.list=.*hash");
        var refused = Assert.Single(await ErrorsAsync(scene));
        const string Grant = """GRANT SELECT ("name") ON "public"."users" TO "grants";""";
        Assert.StartsWith($"{Grant} or keep public.users.name out of", refused.Cure, StringComparison.Ordinal);
        await scene.SqlAsync(Grant);
        scene.Set("column.exclude.list=users.hash");
        Assert.Equal("""GRANT SELECT ("hash") ON "public"."log" TO "grants"; """
            + """GRANT SELECT ("hash") ON "public"."users" TO "grants"; or keep public.log.hash, public.users.hash """
            + "out of the topics with column.exclude.list (it matches schema.table.column)",
            Assert.Single(await ErrorsAsync(scene)).Cure);
        scene.Set("column.exclude.list=.*hash");

        await using var connector = scene.Start();
        await scene.SnapshotAsync(connector, servers, "public.log", "public.users");
        Assert.All(scene.Values(servers, "log").Concat(scene.Values(servers, "users")),
            value => Assert.Contains("""{"id":1,"name":"one"}""", value, StringComparison.Ordinal));
        Assert.Equal((2, 2), (scene.Values(servers, "log").Count, scene.Values(servers, "users").Count));
        Assert.Equal(["public.users: 1 rows, 0 differences"], await scene.VerifyAsync(servers, "public.users"));
    }

    [Fact]
    public async Task AnOverrideMayLackColumnsButNotTheKey()
    {
        var scene = await CreateAsync("fewer",
            "CREATE VIEW v AS SELECT id, name FROM users; GRANT SELECT ON v TO fewer",
            $"column.exclude.list=.*hash {Override}=public.users");
        scene.Properties[$"{Override}.public.users"] = "SELECT name FROM v";
        Assert.Equal("snapshot_select", Assert.Single(await ErrorsAsync(scene)).Name);
        scene.Properties[$"{Override}.public.users"] = "SELECT id FROM v";
        Assert.Contains(await scene.PreflightAsync(), f => f is { Name: "snapshot_select_columns" });

        scene.Properties[$"{Override}.public.users"] = "SELECT name, id FROM v";
        await using var connector = scene.Start();
        Assert.Equal("users:r1", await scene.EventsAsync(connector));
    }

    [Theory]
    [InlineData("unread_no_data", "snapshot.mode=no_data")]
    [InlineData("unread_list", "snapshot.include.collection.list=public.other")]
    public async Task ATableThatIsNotReadNeedsNoPrivilege(string name, string properties)
    {
        var scene = await CreateAsync(name, "SELECT", properties);
        Assert.Empty(await ErrorsAsync(scene));
        await using var connector = scene.Start();
        Assert.Equal("users:c2", await scene.EventsAsync(connector, "INSERT INTO users VALUES (2)"));

        Assert.Null(await connector.AskAsync("execute-snapshot", "public.users"));
        await CaptureScene.ReportsAsync(connector, "snapshot_failed", "may not read public.users");
        Assert.Contains(connector.Status.Findings, f => f is { IsWrong: true, Table: "public.users" });
        await scene.SqlAsync($"GRANT SELECT ON users TO {name}");
        Assert.Null(await connector.AskAsync("execute-snapshot", "public.users"));
        await connector.LoggedAsync("incremental snapshot of public.users: SUCCEEDED");
        Assert.DoesNotContain(connector.Status.Findings, f => f.Name == "snapshot_failed");
    }

    [Fact]
    public async Task APartitionThatIsReadThroughItsRootNeedsThePrivilege()
    {
        var scene = await CreateAsync("unread_partition", """
            CREATE TABLE events (id int PRIMARY KEY) PARTITION BY RANGE (id);
            CREATE TABLE low PARTITION OF events DEFAULT; GRANT SELECT ON events TO unread_partition
            """, "snapshot.include.collection.list=public.events");
        Assert.Contains("public.low", Assert.Single(await ErrorsAsync(scene)).Problem, StringComparison.Ordinal);
    }

    [Fact]
    public async Task RowSecurityIsReportedOnlyIfItMayHideRows()
    {
        var scene = await CreateAsync("policies", """
            GRANT SELECT ON users TO policies; ALTER TABLE users ENABLE ROW LEVEL SECURITY;
            CREATE POLICY other ON users TO postgres USING (true); CREATE POLICY p ON users USING (name IS NULL)
            """, "");
        Assert.Equal("row_security", Assert.Single(await ErrorsAsync(scene)).Name);
        await scene.SqlAsync("ALTER POLICY p ON users USING (name IS NULL OR current_user = 'policies');"
            + "CREATE POLICY r ON users AS RESTRICTIVE USING (id > 1)");
        await using (var refused = scene.Start())
            await Assert.ThrowsAsync<ConnectorException>(() => refused.EndAsync());

        await scene.SqlAsync("ALTER POLICY r ON users USING (true)");
        Assert.Empty(await ErrorsAsync(scene));
        await using var connector = scene.Start();
        await scene.SnapshotAsync(connector, servers, "public.users");
        Assert.Equal("users:r1 users:r1", await scene.EventsAsync(connector));
        await scene.SqlAsync("DROP POLICY p ON users");
        Assert.Contains(
            "row-level security", Assert.Single(await scene.VerifyAsync(servers)), StringComparison.Ordinal);
    }

    private static async Task<List<Finding>> ErrorsAsync(CaptureScene scene) =>
        [.. (await scene.PreflightAsync()).Where(f => f.Severity != Severity.Hint)];

    private Task<CaptureScene> CreateAsync(string name, string sql, string properties) =>
        CaptureScene.CreateAsync(servers, name, $"""
            CREATE ROLE {name} LOGIN REPLICATION; CREATE TABLE users (id int PRIMARY KEY, name text, hash text);
            INSERT INTO users VALUES (1, 'one', 'x'); CREATE PUBLICATION dbz_publication FOR ALL TABLES; {sql}
            """, $"database.user={name} publication.autocreate.mode=disabled {properties}");
}
