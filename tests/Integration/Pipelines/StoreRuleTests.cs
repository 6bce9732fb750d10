using Millrace.Integration.Connect;
using Millrace.Integration.Migrations;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Integration.Sinks.Objects;
using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>Row ids, casts, layouts and cascades, as the target's own client reads them.</summary>
public sealed class StoreRuleTests(Servers servers)
{
    private const string Schema = """
        CREATE TABLE t (id int PRIMARY KEY, n int, made date NOT NULL, ends date, price numeric, m int DEFAULT 1);
        CREATE TABLE log (line text, n int);
        ALTER TABLE log REPLICA IDENTITY FULL;
        INSERT INTO t VALUES (1, -5, '2024-01-02', '9999-12-31', 9);
        INSERT INTO log VALUES ('a', 1), ('a', 1), ('a', 1), ('b', NULL)
        """;

    private static readonly string[] Options =
    [
        "--row-ids", "--partition-by", "t:month(made)", "--cast", "column t.ends to text",
        "--cast", "type numeric to decimal(12,2)",
    ];

    [Fact]
    public async Task ClickHouseGetsKeylessTablesCastsAndLayouts()
    {
        await using var scene = await StepScene.StartAsync(servers, Schema);
        await using var target = await StoreTarget.StartAsync(new ClickHouseTarget());
        Assert.Contains("--row-ids", await scene.Server.RunAsync(2, "replicate", scene.Source.Url, target.UrlOf()));
        Assert.Contains("--row-ids has no effect", await scene.Server.RunAsync(
            0, "replicate", scene.Source.Url, target.UrlOf(), "--tables", "t", "--row-ids", "--dry-run"));
        await scene.ReplicateAsync(target.UrlOf(), [.. Options, "--order-by", "t:made"]);

        await ChangeAsync(scene);

        Assert.Equal("a\na\nc\nd", await target.QueryAsync("SELECT line FROM log FINAL ORDER BY line"));
        Assert.Equal("9999-12-31", await target.QueryAsync("SELECT ends FROM t FINAL WHERE id = 1"));
        Assert.Matches(@"toYYYYMM\(made\).*\tmade, id", await target.QueryAsync(
            "SELECT partition_key, sorting_key FROM system.tables WHERE database = 'copy' AND name = 't'"));
        await scene.CommandAsync(0, "alter", "--cast", "column t.n to text");
        await scene.RequireAsync("Nullable(String)", () => target.QueryAsync("SELECT toTypeName(n) FROM t LIMIT 1"));
        await target.QueryAsync("DELETE FROM log WHERE line = 'd'");
        await scene.CommandAsync(1, "verify");
        await scene.CommandAsync(0, "delete");
    }

    [Fact]
    public async Task PyIcebergFiltersByCastAndWidenedColumns()
    {
        await using var scene = await StepScene.StartAsync(servers, Schema);
        await using var lake = await PrivateSeaweed.StartAsync();
        await scene.ReplicateAsync(
            UrlOf(lake) + "&iceberg.tables.auto-create-props.write.metadata.metrics.column.n=full", Options);

        await ChangeAsync(scene);
        await scene.ChangeAsync(
            "ALTER TABLE t ALTER n TYPE bigint, ALTER m TYPE bigint; UPDATE t SET n = 5000000000 WHERE id = 2");

        var shown = await lake.PythonAsync("""
            t = catalog.load_table('lake.t')
            ids = lambda condition: t.scan(condition).to_arrow()['id'].to_pylist()
            lines = ''.join(sorted(catalog.load_table('lake.log').scan().to_arrow()['line'].to_pylist()))
            oldest = min(t.snapshots(), key=lambda it: it.sequence_number).snapshot_id
            assert len(t.scan('m = 1', snapshot_id=oldest).to_arrow()) == 1
            facts = [lines, ids("price > '50.00'"), ids('n < 0'), t.spec().fields[0].transform]
            show([[' '.join(map(str, facts))]])
            """);
        Assert.Equal("aacd [2] [1] month", $"{shown[0][0]}");
        await scene.CommandAsync(0, "delete");
    }

    [Fact]
    public async Task TheChecksNameIcebergsAwkwardColumnsAndTheOptionsThatRepairThem()
    {
        await using var scene = await StepScene.StartAsync(servers, """
            CREATE TABLE t (id int PRIMARY KEY, price numeric, tax numeric, fixed numeric(9, 2), gone numeric, at time,
              "soldBy" text DEFAULT 'Ann');
            INSERT INTO t VALUES (1, 9, 1, 1, 1, '12:00')
            """);
        await using var lake = await PrivateSeaweed.StartAsync();
        string[] options = ["--no-topics", "--cast", "column t.tax to decimal(38,9)", "--exclude-columns", "t.gone"];
        string[] advised =
        [
            "iceberg.tables.decimal-scale=9", "iceberg.tables.time-as-string=true",
            "iceberg.tables.auto-create-props.write.metadata.metrics.default=truncate(16)",
        ];

        var checks = await scene.Server.RunAsync(
            0, ["replicate", scene.Source.Url, UrlOf(lake), "--dry-run", .. options]);
        Assert.Matches(@"greater than 100: \S*t \(price\)", checks);
        Assert.Matches(@"type time: \S*t \(at\)", checks);
        Assert.Matches(@"every file: \S*t \(id\)", checks);
        Assert.All(advised, parameter => Assert.Contains(parameter, checks));

        var url = string.Join('&', advised.Prepend(UrlOf(lake)))
            + "&iceberg.tables.lower-case-columns=true&iceberg.tables.schema-case-insensitive=true";
        Assert.DoesNotMatch("greater than 100|type time|every file",
            await scene.Server.RunAsync(0, ["replicate", scene.Source.Url, url, .. options]));
        await scene.ChangeAsync("INSERT INTO t VALUES (5, 100, 1, 1, 1, '13:00')");
        var shown = await lake.PythonAsync("""
            t = catalog.load_table('lake.t')
            files = [len(list(t.scan(condition).plan_files())) for condition in ('id > 0', 'id = 5')]
            dear = t.scan("price > '50.000000000'").to_arrow()['id'].to_pylist()
            show([[' '.join(map(str, [files, dear, t.schema().find_type('at'), t.schema().column_names[-1]]))]])
            """);
        Assert.Equal("[2, 1] [5] string soldby", $"{shown[0][0]}");
        await scene.CommandAsync(0, "delete");
    }

    [Fact]
    public async Task MySqlsCascadesAndVersionsReachClickHouseAndIceberg()
    {
        await using var mysql = await PrivateMySql.LeaseAsync("mysql");
        await using var target = await StoreTarget.StartAsync(new ClickHouseTarget());
        await using var lake = await PrivateSeaweed.StartAsync();
        await using var server = await MillraceServer.Start();
        var source = await TestDatabase.CreateAsync(mysql, "mart");
        await source.RunAsync(
            "CREATE TABLE p (id int PRIMARY KEY, n int)",
            "CREATE TABLE c (id int PRIMARY KEY, p int, FOREIGN KEY (p) REFERENCES p (id) ON DELETE CASCADE)",
            "CREATE TABLE g (id int PRIMARY KEY, c int, note text NOT NULL, spare int, "
                + "FOREIGN KEY (c) REFERENCES c (id) ON DELETE SET NULL)",
            "INSERT INTO p VALUES (1, 0), (2, 0); INSERT INTO c VALUES (1, 1), (2, 2)",
            "INSERT INTO g VALUES (1, 1, 'x', NULL), (2, 2, 'y', NULL)");
        Dictionary<string, string> urls = new() { ["house"] = target.UrlOf(), ["lake"] = UrlOf(lake) };
        foreach (var (name, url) in urls)
        {
            await server.RunAsync(0, "replicate", source.Url, url,
                "--name", name, "--no-topics", "--follow-cascades", "--mode", "p=history");
        }

        await source.RunAsync("UPDATE p SET n = 1 WHERE id = 1", "UPDATE p SET n = 2 WHERE id = 1",
            "BEGIN; INSERT INTO c VALUES (3, 1); DELETE FROM p WHERE id = 1; INSERT INTO p VALUES (1, 3); "
                + "INSERT INTO c VALUES (4, 1); COMMIT",
            "SET foreign_key_checks = 0; DELETE FROM p WHERE id = 2; SET foreign_key_checks = 1");
        foreach (var name in urls.Keys)
            await server.RunAsync(0, "pipeline", "verify", name);

        Assert.Equal("2\n4", await target.QueryAsync("SELECT id FROM c FINAL ORDER BY id"));
        Assert.Equal("x", await target.QueryAsync("SELECT note FROM g FINAL WHERE c IS NULL"));
        Assert.Equal("0\n1\n2\n3", await target.QueryAsync("SELECT n FROM p FINAL WHERE id = 1 ORDER BY _valid_to"));
        var shown = await lake.PythonAsync(
            "show([sorted(catalog.load_table('lake.c').scan().to_arrow()['id'].to_pylist())])");
        Assert.Equal("[2,4]", shown[0].ToJsonString());
        Assert.False(server.Errors.Contains("cascades link it", StringComparison.Ordinal), server.Errors);
    }

    [Fact]
    public async Task MySqlTenantsShareATableWithItsCastsAndLayout()
    {
        await using var mysql = await PrivateMySql.LeaseAsync("mysql");
        await using var target = await StoreTarget.StartAsync(new ClickHouseTarget());
        await using var server = await MillraceServer.Start();
        foreach (var name in (string[])["east", "west"])
        {
            var source = await TestDatabase.CreateAsync(mysql, name);
            await source.RunAsync("CREATE TABLE t (id int PRIMARY KEY, made date NOT NULL, n int)",
                "INSERT INTO t VALUES (1, '2024-01-02', 7), (2, '2024-01-03', 8)");
            await server.RunAsync(0, "replicate", source.Url, target.UrlOf(), "--name", name, "--source-name", name,
                "--no-topics", "--order-by", "t:made", "--cast", "column t.n to text");
            await source.RunAsync("ALTER TABLE t ADD extra int", "DELETE FROM t WHERE id = 2",
                "UPDATE t SET made = '2024-05-06', extra = 1");
            await server.RunAsync(0, "pipeline", "verify", name);
        }

        Assert.Equal("east\t2024-05-06\tNullable(String)\nwest\t2024-05-06\tNullable(String)",
            await target.QueryAsync("SELECT _source, made, toTypeName(n) FROM t FINAL ORDER BY _source"));
        Assert.Equal("made, _source, id", await target.QueryAsync(
            "SELECT sorting_key FROM system.tables WHERE database = 'copy' AND name = 't'"));
        Assert.Contains("may not hold the earlier values",
            await server.RunAsync(2, "pipeline", "alter", "east", "--cast", "column t.n to bigint"));
        Assert.Contains("--row-ids has no effect", await server.RunAsync(2, "pipeline", "alter", "east", "--row-ids"));
    }

    private static string UrlOf(PrivateSeaweed lake) =>
        $"iceberg://{new Uri(lake.Properties["iceberg.catalog.uri"]).Authority}/lake?sslmode=disable"
        + string.Concat(lake.Properties.Where(it => it.Key.StartsWith("iceberg.catalog.s3.", StringComparison.Ordinal))
            .Select(it => $"&{it.Key}={it.Value}")) + "&iceberg.control.commit.interval-ms=500";

    private static async Task ChangeAsync(StepScene scene)
    {
        await scene.ChangeAsync("""
            INSERT INTO t VALUES (2, 7, '2024-02-03', NULL, 100.5);
            INSERT INTO log VALUES ('d', 1), ('d', 1);
            DELETE FROM log WHERE ctid IN (SELECT min(ctid) FROM log WHERE n = 1 GROUP BY line)
            """);
        await scene.CommandAsync(0, "pause");
        await scene.CommandAsync(0, "resume");
        await scene.ChangeAsync("ALTER TABLE log ADD more int; UPDATE log SET line = 'c' WHERE line = 'b'");
        Assert.False(scene.Server.Errors.Contains("the old row", StringComparison.Ordinal), scene.Server.Errors);
    }
}
