using Millrace.Integration.Connect;
using Millrace.Integration.Life.Databases;
using Millrace.Integration.Life.Stores;
using Millrace.Integration.Migrations;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Integration.Sql;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>Each target gets only the rows of an attached partition. PostgreSQL counts the rows that are read.
/// </summary>
public sealed class AttachedPartitionTests(Servers servers)
{
    private const string Nested = """
        PARTITION BY RANGE (id); CREATE TABLE nested_low PARTITION OF nested_new FOR VALUES FROM (0) TO (4);
        CREATE TABLE nested_high PARTITION OF nested_new DEFAULT
        """;

    /// <summary>The id 1 has the remainder 0 of a hash, and the ids 3 to 5 have the remainder 1.</summary>
    private static readonly (string Table, string Key, string OldBounds, string NewBounds)[] Tables =
    [
        ("listed", "LIST (city)", "FOR VALUES IN ('oslo')", "FOR VALUES IN ('lima')"),
        ("hashed", "HASH (id)", "FOR VALUES WITH (MODULUS 2, REMAINDER 0)", "FOR VALUES WITH (MODULUS 2, REMAINDER 1)"),
        ("ranged", "RANGE (city, id)", "FOR VALUES FROM ('n', 0) TO ('p', 0)", "DEFAULT"),
        ("nested", "LIST (city)", "FOR VALUES IN ('oslo')", "FOR VALUES IN ('lima')"),
    ];

    private static readonly string Schema = string.Concat(Tables.Select(it => $"""
        CREATE TABLE {it.Table} (id int, city text, n int, PRIMARY KEY (id, city)) PARTITION BY {it.Key};
        CREATE TABLE {it.Table}_old PARTITION OF {it.Table} {it.OldBounds};
        INSERT INTO {it.Table} VALUES (1, 'oslo', 0);
        """)) + "SELECT";

    [Theory]
    [InlineData("postgresql")]
    [InlineData("postgresql", "--mode", "listed=soft-delete")]
    [InlineData("mariadb", Explicit = true)]
    public async Task ADatabaseGetsTheRowsAndKeepsTheUsers(string product, params string[] options)
    {
        await using var mariadb = product == "mariadb" ? await PrivateMySql.LeaseAsync(product) : null;
        await using var scene = await StepScene.StartAsync(servers, Schema);
        var name = $"{scene.Source.Name}_copy";
        var target = await (mariadb is null
            ? TestDatabase.CreateAsync(servers.Postgres, name) : TestDatabase.CreateAsync(mariadb, name));
        await scene.ReplicateAsync(target.Url, options);
        if (options is [])
            await target.RunAsync("INSERT INTO listed VALUES (-1, 'oslo', 0)");

        await AttachAsync(scene, async table => string.Join(", ", await target.LinesAsync(
            $"SELECT concat('id=', id, ' n=', n) FROM {table} WHERE "
            + (options is [] || table != "listed" ? "id > 0" : "NOT _deleted"))));

        if (options is [])
            Assert.Single(await target.LinesAsync("SELECT 1 FROM listed WHERE id = -1"));
        await scene.CommandAsync(0, "delete");
    }

    [Theory]
    [InlineData("clickhouse")]
    [InlineData("redis", Explicit = true)]
    [InlineData("mongodb", Explicit = true)]
    public async Task AStoreGetsTheRows(string product)
    {
        await using var shared = new SharedServers();
        await using var store = TargetStores.Of(product, shared);
        await store.StartAsync();
        await using var scene = await StepScene.StartAsync(servers, Schema);
        await scene.ReplicateAsync(store.Url);

        await AttachAsync(scene, async table => string.Join(", ",
            (await store.RowsAsync(new Table(0, table, KeyKind.Number)))
                .Select(row => $"id={row["id"]} n={row["n"]}").Order(StringComparer.Ordinal)));
        await scene.CommandAsync(0, "delete");
    }

    [Fact]
    public async Task ASourceInSqlGetsTheRows()
    {
        var port = FreePort.Next();
        await using var scene = await StepScene.StartAsync(servers, Schema, "--sql", $"127.0.0.1:{port}");
        await using var sql = await SqlOverPort.OpenAsync(port);
        await sql.RunAsync($"CREATE SOURCE {scene.Source.Name} FROM '{scene.Source.Url}' FOR ALL TABLES; FLUSH");

        await AttachAsync(scene, async table => string.Join(", ",
            await sql.RunAsync($"SELECT concat('id=', id, ' n=', n) FROM {table} ORDER BY id")));
        await sql.RunAsync($"DROP SOURCE {scene.Source.Name} CASCADE");
    }

    [Fact]
    public async Task ATableWithoutAKeyAndItsTopicGetEachRowOnceAfterADowntime()
    {
        await using var scene = await StepScene.StartAsync(servers, """
            CREATE TABLE e (city text) PARTITION BY LIST (lower(city)); ALTER TABLE e REPLICA IDENTITY FULL;
            CREATE TABLE old PARTITION OF e FOR VALUES IN ('oslo'); ALTER TABLE old REPLICA IDENTITY FULL;
            CREATE INDEX ON e (city); INSERT INTO e VALUES ('Oslo')
            """);
        var target = await TestDatabase.CreateAsync(servers.Postgres, $"{scene.Source.Name}_copy");
        await scene.Server.RunAsync(0, "replicate", scene.Source.Url, target.Url, "--compare", "off");
        await scene.CommandAsync(0, "wait");
        await scene.Server.Kill();
        var read = await scene.Source.RowsReadAsync("old");

        await scene.Source.RunAsync("CREATE TABLE new (LIKE e); ALTER TABLE new REPLICA IDENTITY FULL");
        await scene.Source.RunAsync("TRUNCATE new; INSERT INTO new VALUES ('Lima'), ('Lima')");
        await scene.Source.RunAsync(
            "ALTER TABLE e ATTACH PARTITION new FOR VALUES IN ('lima'); INSERT INTO e VALUES ('Lima'), ('OSLO')");
        await scene.Server.StartAgain();

        await scene.RequireAsync(
            "Lima Lima Lima OSLO Oslo", async () => string.Join(' ', await target.LinesAsync("SELECT city FROM e")));
        await scene.CommandAsync(0, "wait");
        Assert.Equal(3, TopicReader.Read(scene.Server.Bootstrap, [$"{scene.Source.Name}.public.e"])
            .Count(record => record.Value?.Contains("\"Lima\"", StringComparison.Ordinal) == true));
        Assert.True(read == await scene.Source.RowsReadAsync("old"), scene.Server.Errors);
        await scene.CommandAsync(0, "delete");
    }

    /// <summary>Attaches partitions whose rows change at once, and requires that no old partition is read.</summary>
    private static async Task AttachAsync(StepScene scene, Func<string, Task<string>> rowsOf)
    {
        var before = await ReadsAsync();
        await scene.Source.RunAsync(string.Concat(Tables.Select(it => $"""
            CREATE TABLE {it.Table}_new (LIKE {it.Table} INCLUDING ALL) {(it.Table == "nested" ? Nested : "")};
            INSERT INTO {it.Table}_new VALUES (3, 'lima', 0), (4, 'lima', 0), (5, 'lima', 0);
            ALTER TABLE {it.Table} ATTACH PARTITION {it.Table}_new {it.NewBounds};
            UPDATE {it.Table}_new SET n = 7 WHERE id = 4;
            DELETE FROM {it.Table}_new WHERE id = 5;
            """)) + "SELECT");

        foreach (var (table, _, _, _) in Tables)
            await scene.RequireAsync("id=1 n=0, id=3 n=0, id=4 n=7", () => rowsOf(table));
        var after = await ReadsAsync();
        Assert.True(before.SequenceEqual(after), scene.Server.Errors);

        Task<long[]> ReadsAsync() => Task.WhenAll(Tables.Select(it => scene.Source.RowsReadAsync($"{it.Table}_old")));
    }
}
