using Millrace.Integration.Connect;
using Millrace.Integration.Life.Databases;
using Millrace.Integration.Life.Stores;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>Several sources in one target, as the target's own client reads them.</summary>
public sealed class StoreTenantTests(Servers servers)
{
    private const string Schema = """
        CREATE TABLE t (id int PRIMARY KEY, note text NOT NULL UNIQUE, n int, body text DEFAULT repeat('x', 9000));
        ALTER TABLE t ALTER body SET STORAGE EXTERNAL;
        CREATE TABLE s (id int PRIMARY KEY);
        INSERT INTO t VALUES (1, 'p'), (2, 'q')
        """;

    private static readonly string[] Names = ["a", "b", "c"];
    private static readonly string[] Shown = ["note", "title", "n", "extra"];

    private readonly string _name = "t" + Guid.NewGuid().ToString("N")[..8];

    [Theory]
    [InlineData("postgresql")]
    [InlineData("clickhouse")]
    [InlineData("iceberg")]
    public async Task EachSourceChangesOnlyItsOwnRows(string product)
    {
        await CreateAsync();
        await using var shared = new SharedServers();
        await using Store target =
            product == "postgresql" ? Database.Of(product, Side.Target) : TargetStores.Of(product, shared);
        await target.StartAsync();
        await using var server = await MillraceServer.Start();
        await ApplyAsync(server, target);
        await ExpectAsync(server, target, "a1 note=p, a2 note=q, b1 note=p, b2 note=q");
        string[] third = ["replicate", UrlOf("c"), target.Url, "--no-topics"];
        Assert.Contains("public.s without the column _current",
            await server.RunAsync(2, [.. third, "--source-name", "c", "--mode", "s=history"]));

        await SqlAsync("a", "ALTER TABLE t ADD extra int, ALTER n TYPE bigint");
        await SqlAsync("a", "UPDATE t SET id = 3, extra = 7, n = 5000000000 WHERE id = 1; DELETE FROM t WHERE id = 2");
        await SqlAsync("b", "ALTER TABLE t RENAME note TO title; INSERT INTO s VALUES (1)");
        const string OfA = "a3 note=p n=5000000000 extra=7";
        await ExpectAsync(server, target, $"{OfA}, b1 note=p title=p, b2 note=q title=q");
        if (target is SqlDatabase relational)
            await ExpectSavedRowAsync(server, relational);
        await server.RunAsync(0, "pipeline", "alter", $"{_name}b", "--allow-drops");
        await server.RunAsync(0, "pipeline", "resync", $"{_name}b");
        await ExpectAsync(server, target, $"{OfA}, b1 title=p, b2 title=q");

        await SqlAsync("b", "ALTER TABLE t ADD extra int, DROP n");
        await SqlAsync("b", "TRUNCATE t, s; INSERT INTO t (id, title, extra) VALUES (3, 'r', 8)");
        await server.RunAsync(0, "pipeline", "resync", $"{_name}a");
        await ExpectAsync(server, target, $"{OfA}, b3 title=r extra=8");
        var deleted = Assert.Single(await target.RowsAsync(TableOf("s")));
        Assert.Matches("^b (t|true|True)$", $"{deleted["_source"]} {deleted["_deleted"]}");

        Assert.Contains("delete the other's rows", await server.RunAsync(2, [.. third, "--source-name", "a"]));
        Assert.Contains("without the column _valid_to",
            await server.RunAsync(2, [.. third, "--source-name", "c", "--mode", "t=history"]));
        Assert.Contains("cannot change",
            await server.RunAsync(2, "pipeline", "alter", $"{_name}a", "--source-name", "c"));
        string[] place = target is Database ? ["--source-name", "c", "--target-schema", "own"] : [];
        await server.RunAsync(0, [.. third, "--table-prefix", "c_", .. place]);
        Assert.Equal(2, (await target.RowsAsync(TableOf(target is Database ? "own.c_t" : "c_t"))).Count);

        foreach (var tenant in Names)
            await server.RunAsync(0, "pipeline", "delete", _name + tenant);
        Assert.Equal(2, (await target.RowsAsync(TableOf("t"))).Count);
    }

    [Theory]
    [InlineData("postgresql")]
    [InlineData("clickhouse")]
    public async Task AnErasureSparesTheSameKeyOfAnotherSource(string product)
    {
        await CreateAsync();
        await using var shared = new SharedServers();
        await using Store target =
            product == "postgresql" ? Database.Of(product, Side.Target) : TargetStores.Of(product, shared);
        await target.StartAsync();
        await using var server = await MillraceServer.Start();
        await ApplyAsync(server, target);
        await ExpectAsync(server, target, "a1 note=p, a2 note=q, b1 note=p, b2 note=q");
        foreach (var tenant in Names[..2])
        {
            await SqlAsync(tenant, "INSERT INTO s VALUES (1), (2)");
            await SqlAsync(tenant, "DELETE FROM s");
            await server.RunAsync(0, "pipeline", "verify", _name + tenant);
        }

        // The journal's replaced files outlast the timeout.
        var report = await server.RunAsync(7, "erase", $"{_name}a.public.s", "1", "--execute", "--timeout", "1s");

        var found = "";
        await Poll.Until(async () =>
        {
            var rows = await target.RowsAsync(TableOf("s"));
            found = string.Join(' ', rows.Select(row => $"{row["_source"]}{row["id"]}").Order());
            return found == "a2 b1 b2";
        }, () => $"{found}\n{report}\n{server.Errors}");
        foreach (var tenant in Names[..2])
            await server.RunAsync(0, "pipeline", "delete", _name + tenant);
    }

    [Theory]
    [InlineData("postgresql")]
    [InlineData("clickhouse")]
    [InlineData("iceberg")]
    public async Task AConstantFillsOnlyCurrentRowsOfItsSourceAndReadsNone(string product)
    {
        const int Rows = 100;
        const string History = "CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t VALUES (1, 'p')";
        await using var scene = await StepScene.StartAsync(
            servers, $"{History}; INSERT INTO t SELECT generate_series(2, {Rows}), 'p'");
        var other = new OwnedSource(servers.Postgres);
        await other.CreateAsync();
        await other.RunAsync(History);
        await using var shared = new SharedServers();
        await using Store target =
            product == "postgresql" ? Database.Of(product, Side.Target) : TargetStores.Of(product, shared);
        await target.StartAsync();
        await scene.ReplicateAsync(target.Url, "--source-name", "a", "--mode", "t=history");
        await scene.Server.RunAsync(
            0, "replicate", other.Url, target.Url, "--no-topics", "--source-name", "b", "--mode", "t=history");
        var before = await scene.Source.RowsReadAsync("t");

        await scene.Source.RunAsync("""
            SET enable_seqscan = off; DELETE FROM t WHERE id = 2;
            ALTER TABLE t ADD x int DEFAULT 7; UPDATE t SET x = NULL WHERE id = 3;
            ALTER TABLE t ADD y text NOT NULL DEFAULT 'y'; UPDATE t SET v = 'q' WHERE id = 4
            """);

        await scene.RequireAsync("a1p a1p7y a2p a2p a3p a3py a4p a4q7y b1p", async () => string.Join(' ',
            (await target.RowsAsync(TableOf("t"))).Where(row => row["id"] is "1" or "2" or "3" or "4")
                .Select(LineOf).Order(StringComparer.Ordinal)));
        var read = await scene.Source.RowsReadAsync("t") - before;
        Assert.True(read < Rows, $"the source has read {read} rows\n{scene.Server.Errors}");
        await scene.CommandAsync(0, "verify");
        await scene.CommandAsync(0, "delete");
        await scene.Server.RunAsync(0, "pipeline", "delete", other.Name);

        static string LineOf(Dictionary<string, string?> row) =>
            $"{row["_source"]}{row["id"]}{row["v"]}{row.GetValueOrDefault("x")}{row.GetValueOrDefault("y")}";
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AReusedColumnNameIsAWrongResultUntilItIsAccepted(bool isOneMigration)
    {
        const string Rename = "ALTER TABLE t RENAME note TO title";
        const string Reuse = "ALTER TABLE t ADD note text; UPDATE t SET note = 'new'";
        await using var scene = await StepScene.StartAsync(
            servers, "CREATE TABLE t (id int PRIMARY KEY, note text); INSERT INTO t VALUES (1, 'old')");
        await using Store target = Database.Of("postgresql", Side.Target);
        await target.StartAsync();
        await scene.ReplicateAsync(target.Url, "--source-name", "a", "--mode", "t=history");
        if (!isOneMigration)
        {
            await scene.ChangeAsync(Rename);
            await scene.CommandAsync(0, "status");
        }

        await scene.Source.RunAsync(isOneMigration ? $"{Rename}; {Reuse}" : Reuse);

        await scene.RequireAsync("old new", async () => (await target.RowsAsync(TableOf("t")))
            .Where(row => row["_current"] is "t" or "True")
            .Select(row => $"{row.GetValueOrDefault("title")} {row["note"]}").Single());
        Assert.Contains("the values of title under the name note", await scene.CommandAsync(1, "status"));
        await scene.CommandAsync(0, "alter", "--accept", "column_name_reused:public.t");
        await scene.CommandAsync(0, "verify");
        await scene.CommandAsync(0, "status");
        await scene.CommandAsync(0, "delete");
    }

    [Fact]
    public async Task ATooLongOrTakenNameAsksForAnother()
    {
        var longest = new string('n', 63);
        await using var scene = await StepScene.StartAsync(
            servers, $"{Schema}; CREATE TABLE {longest} (id int PRIMARY KEY)");
        await using Store target = Database.Of("postgresql", Side.Target);
        await target.StartAsync();
        string[] place = ["--source-name", "a", "--target-schema", "own", "--table-prefix", "a_"];

        Assert.Matches("(?s)is too long.*--rename",
            await scene.Server.RunAsync(2, ["replicate", scene.Source.Url, target.Url, "--no-topics", .. place]));
        await scene.ReplicateAsync(target.Url, [.. place, "--rename", $"{longest}=n"]);

        await scene.Source.RunAsync(
            "CREATE SCHEMA crm; CREATE TABLE crm.t (id int PRIMARY KEY); INSERT INTO crm.t VALUES (1)");
        await Poll.Until(() => scene.Server.Errors.Contains("would both be copied", StringComparison.Ordinal),
            () => scene.Server.Errors);
        Assert.DoesNotContain("under this source's name", scene.Server.Errors);
        Assert.Equal(2, (await target.RowsAsync(TableOf("own.a_t"))).Count);
        await scene.CommandAsync(0, "delete");
    }

    private static Table TableOf(string name) => new(0, name, KeyKind.Number);

    private async Task ApplyAsync(MillraceServer server, Store target)
    {
        var file = Path.Combine(server.Data, "tenants.yaml");
        await File.WriteAllTextAsync(file, $$"""
            pipelines:
              {{_name}}${each.key}:
                for_each: [a, b]
                source: {{UrlOf("${each.key}")}}
                source_name: ${each.key}
                target: {{target.Url}}
                no_topics: true
                mode: {s: soft-delete}
            """);
        await server.RunAsync(0, "apply", file);
    }

    private async Task ExpectAsync(MillraceServer server, Store target, string expected)
    {
        var found = "no table";
        await Poll.Until(async () =>
        {
            if (!(await target.TablesAsync()).Contains("t"))
                return false;
            found = string.Join(", ", (await target.RowsAsync(TableOf("t"))).Select(LineOf).Order());
            return found == expected;
        }, () => $"Expected {expected}, but found {found}\n{server.Errors}");
        await server.RunAsync(0, "pipeline", "verify", $"{_name}a");
        await server.RunAsync(0, "pipeline", "verify", $"{_name}b");

        static string LineOf(Dictionary<string, string?> row) => $"{row["_source"]}{row["id"]}"
            + string.Concat(Shown.Where(it => row.GetValueOrDefault(it) is not null).Select(it => $" {it}={row[it]}"))
            + (row["body"]?.Length == 9000 ? "" : " without its body");
    }

    private async Task ExpectSavedRowAsync(MillraceServer server, SqlDatabase target)
    {
        await target.QueryAsync("UPDATE t SET id = 9 WHERE _source = 'a'");
        await server.RunAsync(0, "pipeline", "resync", $"{_name}a");
        await Poll.Until(() => server.Errors.Contains("that only the target had", StringComparison.Ordinal),
            () => server.Errors);
    }

    private string UrlOf(string tenant) => $"postgresql://{_name}@127.0.0.1:{servers.Postgres.Port}/{_name}{tenant}";

    private Task SqlAsync(string tenant, string sql) => servers.Postgres.SqlAsync(_name + tenant, sql);

    private async Task CreateAsync()
    {
        servers.Require();
        await servers.Postgres.SqlAsync("postgres", $"CREATE USER {_name} REPLICATION");
        foreach (var tenant in Names)
        {
            await servers.Postgres.CreateDatabaseAsync(_name + tenant, $"OWNER {_name}");
            await SqlAsync(tenant, $"SET ROLE {_name}; {Schema}; RESET ROLE");
        }
    }
}
